//! `seriatim._core.http_server`: the HTTP gateway's main port, as asyncio's event loop calls it.

mod calls;

use super::callback::call_python;
use super::client::link::Link;
use super::client::{disconnected_error, raise};
use super::http_orders::{OrderCodec, OrderTracker, ProblemFields, problem_fields};
use calls::{Hooks, Protocol};
use client::link::Slot;
use client_io::shared::SharedLink;
use http_io::client::{Client, Context, Route, SocketClient, Stream};
use http_io::dispatcher::{self, Sessions};
use http_io::drops::DropSummary;
use pyo3::intern;
use pyo3::prelude::*;
use sequencer_io::clock::steady_ns;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::mem::{replace, take};
use std::net::{IpAddr, SocketAddr};
use std::os::fd::RawFd;
use std::sync::Arc;
use web::auth::{ApiKey, KeyHash, RateLimits, Refusal};
use web::trading::batches::{BatchId, ClientId};

#[pymodule(submodule)]
pub mod http_server {
    #[pymodule_export]
    use super::{Dispatcher, Strangers, Throttle, message_key};

    #[pymodule_export]
    const BODY_BYTES_MAX: usize = web::limits::BODY_BYTES_MAX;
}

#[pyfunction]
fn message_key(secret: &str) -> KeyHash {
    web::auth::message_key(secret)
}

#[pyclass(module = "seriatim._core.http_server")]
pub struct Throttle(web::throttle::Throttle);

#[pymethods]
impl Throttle {
    #[new]
    fn new(per_second: u32) -> Self {
        Self(web::throttle::Throttle::new(per_second))
    }

    #[pyo3(signature = (count=1))]
    fn take(&mut self, count: u32) -> f64 {
        self.0.take(count, steady_ns()) as f64 / 1e9
    }
}

#[pyclass(module = "seriatim._core.http_server")]
pub struct Strangers(gateways_io::strangers::Strangers);

#[pymethods]
impl Strangers {
    #[new]
    fn new(capacity: usize) -> Self {
        Self(gateways_io::strangers::Strangers::new(capacity))
    }

    fn add(&mut self, connection: u64, host: &str) -> PyResult<Option<u64>> {
        Ok(self.0.add(connection, parse_host(host)?))
    }

    fn remove(&mut self, connection: u64) {
        self.0.remove(connection);
    }
}

/// Parses an IP address, without the zone that a link-local one has.
fn parse_host(host: &str) -> PyResult<IpAddr> {
    Ok(host.split('%').next().unwrap_or(host).parse()?)
}

/// A [`Refusal`], with its time in seconds; `None` if the check has passed.
type RefusalFields = Option<(ProblemFields, f64)>;

#[pyclass(module = "seriatim._core.http_server")]
pub struct Dispatcher {
    inner: dispatcher::Dispatcher<Protocol>,
    link: SharedLink,
    codec: Py<OrderCodec>,
    hooks: Option<Hooks>,
    is_scheduled: bool,
}

type This<'py> = PyRefMut<'py, Dispatcher>;

/// Has the event loop run a cycle after it has read all its ready sockets, so that their commands share one message.
fn schedule(mut this: This<'_>) -> PyResult<()> {
    let py = this.py();
    let Some(call_soon) = this.hooks.as_ref().map(|hooks| hooks.call_soon.bind(py).clone()) else { return Ok(()) };
    if this.inner.ready_count() > 0 && !replace(&mut this.is_scheduled, true) {
        let dispatcher = this.into_pyobject(py)?;
        call_python(&call_soon, (dispatcher.getattr(intern!(py, "run"))?,))?;
    }
    Ok(())
}

fn update(mut this: This<'_>, id: ClientId, change: impl FnOnce(&mut Client, &Context)) -> PyResult<()> {
    this.inner.update(id, change);
    schedule(this)
}

fn update_socket(this: This<'_>, id: ClientId, change: impl FnOnce(&mut SocketClient, &mut Stream)) -> PyResult<()> {
    update(this, id, |client, _| {
        if let Some(socket) = &mut client.socket {
            change(socket, &mut client.stream);
        }
    })
}

impl Dispatcher {
    fn check(&mut self, key: Option<KeyHash>, check: impl FnOnce(&mut ApiKey) -> Result<(), Refusal>) -> RefusalFields {
        let refusal = self.inner.sessions.keys.authenticate(key.as_ref()).and_then(check).err()?;
        Some((problem_fields(refusal.problem), refusal.retry_after_ns as f64 / 1e9))
    }
}

#[pymethods]
impl Dispatcher {
    #[new]
    fn new(link: &Link, codec: Py<OrderCodec>, call_soon: Py<PyAny>, poll: Py<PyAny>, on_results: Py<PyAny>) -> Self {
        let hooks = Some(Hooks { call_soon, poll, on_results });
        Self { inner: dispatcher::Dispatcher::default(), link: link.shared(), codec, hooks, is_scheduled: false }
    }

    #[getter]
    fn link_connection(&self) -> Option<u64> {
        self.inner.link_connection
    }

    #[setter]
    fn set_link_connection(&mut self, connection: Option<u64>) {
        self.inner.link_connection = connection;
    }

    fn run(this: &Bound<'_, Self>) -> PyResult<()> {
        this.try_borrow_mut()?.is_scheduled = false;
        calls::run_cycle(this, false)
    }

    fn on_link_readable(this: &Bound<'_, Self>) -> PyResult<()> {
        calls::run_cycle(this, true)
    }

    fn set_silence(&mut self, silence_s: f64) {
        self.inner.context.silence_ns = (silence_s * 1e9) as i64;
    }

    fn tick(mut this: PyRefMut<'_, Self>) -> PyResult<()> {
        this.inner.tick(steady_ns());
        schedule(this)
    }

    fn take_drops(&mut self) -> Vec<DropSummary> {
        self.inner.drops.take()
    }

    fn set_latency_bounds(&mut self, bounds_ns: Vec<i64>) {
        self.inner.context.counts.bounds_ns = bounds_ns;
    }

    fn take_counts(&mut self) -> BTreeMap<(u16, usize), (u64, i64)> {
        take(&mut self.inner.context.counts.totals)
    }

    fn shut_down(mut this: PyRefMut<'_, Self>) -> PyResult<()> {
        this.inner.shut_down();
        schedule(this)
    }

    fn is_settled(&self) -> bool {
        self.inner.is_settled(steady_ns())
    }

    fn close(&mut self) {
        self.hooks = None;
        self.inner.close();
    }

    fn set_key(&mut self, api_key: KeyHash, scopes: Vec<String>, requests_per_second: u32, orders_per_second: u32) {
        let limits = RateLimits::new(requests_per_second, orders_per_second);
        self.inner.sessions.keys.insert(api_key, ApiKey { scopes, limits });
    }

    fn remove_key(&mut self, api_key: KeyHash) {
        self.inner.sessions.remove_key(&api_key);
    }

    fn authenticate(&mut self, api_key: Option<KeyHash>) -> RefusalFields {
        self.check(api_key, |_| Ok(()))
    }

    fn check_scope(&mut self, api_key: KeyHash, scope: &str) -> RefusalFields {
        self.check(Some(api_key), |key| key.check_scope(scope))
    }

    fn take_request(&mut self, api_key: KeyHash) -> RefusalFields {
        self.check(Some(api_key), |key| key.limits.take_request(steady_ns()))
    }

    fn take_orders(&mut self, api_key: KeyHash, count: u32) -> RefusalFields {
        self.check(Some(api_key), |key| key.limits.take_orders(count, steady_ns()))
    }

    fn add_session(&mut self, slot: Slot, tracker: &OrderTracker) {
        self.inner.sessions.add(slot, Arc::clone(&tracker.orders));
    }

    fn remove_session(&mut self, slot: Slot) {
        self.inner.sessions.remove(slot);
    }

    fn watch(&mut self, slot: Slot) {
        self.inner.sessions.watch(slot);
    }

    fn grant(&mut self, route: Route) {
        self.inner.sessions.grant(route);
    }

    fn revoke_grants(&mut self) {
        self.inner.sessions.revoke_grants();
    }

    fn take_used(&mut self) -> Vec<Slot> {
        self.inner.sessions.take_used()
    }

    fn send_batch(&self, slot: Slot, tracker: &OrderTracker, batch: BatchId) -> PyResult<(usize, usize)> {
        let counts = Sessions::send_batch(&self.link, slot, &tracker.orders, batch);
        counts.and_then(|counts| counts.ok_or_else(disconnected_error)).map_err(raise)
    }

    fn send_follow_ups(&self, py: Python<'_>, slot: Slot, tracker: &OrderTracker) -> PyResult<()> {
        let sent =
            self.inner.sessions.send_follow_ups(&self.link, slot, &tracker.orders, &self.codec.try_borrow(py)?.0);
        sent.and_then(|sent| sent.ok_or_else(disconnected_error)).map_err(raise)
    }

    fn deliver(mut this: PyRefMut<'_, Self>, tracker: &OrderTracker) -> PyResult<()> {
        this.inner.deliver(&tracker.orders, steady_ns());
        schedule(this)
    }

    fn add_client(
        mut this: PyRefMut<'_, Self>,
        protocol: Py<PyAny>,
        socket: RawFd,
        host: &str,
        port: u16,
    ) -> PyResult<ClientId> {
        let address = SocketAddr::new(parse_host(host)?, port);
        let id = this.inner.add_client(Protocol { protocol, transport: None }, socket, address, steady_ns());
        schedule(this).map(|()| id)
    }

    fn set_transport(&mut self, client: ClientId, write: Py<PyAny>, is_closing: Py<PyAny>) {
        if let Some(handle) = self.inner.handle(client) {
            handle.transport = Some([write, is_closing]);
        }
    }

    fn trust(&mut self, client: ClientId) {
        self.inner.trust(client);
    }

    fn report(this: PyRefMut<'_, Self>, client: ClientId, reason: &str) -> PyResult<()> {
        update(this, client, |client, _| client.stream.report(reason))
    }

    fn receive(this: PyRefMut<'_, Self>, client: ClientId, data: Cow<'_, [u8]>) -> PyResult<()> {
        update(this, client, |client, _| client.stream.receive(&data))
    }

    fn end_input(this: PyRefMut<'_, Self>, client: ClientId) -> PyResult<()> {
        update(this, client, |client, _| client.stream.has_input_ended = true)
    }

    fn pause_writing(this: PyRefMut<'_, Self>, client: ClientId, is_paused: bool) -> PyResult<()> {
        update(this, client, |client, _| client.stream.is_write_paused = is_paused)
    }

    fn disconnect(mut this: PyRefMut<'_, Self>, client: ClientId, is_released: bool) -> PyResult<()> {
        this.inner.disconnect(client, is_released);
        schedule(this)
    }

    fn relay(this: PyRefMut<'_, Self>, client: ClientId, is_ready: bool) -> PyResult<()> {
        update(this, client, |client, _| client.relay(is_ready))
    }

    fn end_relay(mut this: PyRefMut<'_, Self>, client: ClientId) -> PyResult<()> {
        this.inner.end_relay(client);
        schedule(this)
    }

    fn request_body(this: PyRefMut<'_, Self>, client: ClientId) -> PyResult<()> {
        update(this, client, |client, _| client.http.request_body(&mut client.stream))
    }

    fn respond(
        mut this: PyRefMut<'_, Self>,
        client: ClientId,
        status: u16,
        headers: Vec<(Vec<u8>, Vec<u8>)>,
        body: &[u8],
    ) -> PyResult<()> {
        this.inner.context.now_ns = steady_ns();
        let headers = Vec::from_iter(headers.iter().map(|(name, value)| (&name[..], &value[..])));
        update(this, client, |client, context| client.http.respond(status, &headers, body, &mut client.stream, context))
    }

    fn upgrade(mut this: PyRefMut<'_, Self>, client: ClientId, ping_s: f64) -> PyResult<()> {
        this.inner.context.now_ns = steady_ns();
        update(this, client, |client, context| client.upgrade((ping_s * 1e9) as i64, context))
    }

    fn set_receiving(this: PyRefMut<'_, Self>, client: ClientId, is_receiving: bool) -> PyResult<()> {
        update_socket(this, client, |socket, _| socket.is_receiving = is_receiving)
    }

    fn set_route(this: PyRefMut<'_, Self>, client: ClientId, route: Route) -> PyResult<()> {
        update_socket(this, client, |socket, _| socket.route = Some(route))
    }

    fn expect(this: PyRefMut<'_, Self>, client: ClientId, batch: BatchId) -> PyResult<()> {
        update_socket(this, client, |socket, _| socket.expect(batch))
    }

    fn send_text(this: PyRefMut<'_, Self>, client: ClientId, text: &str) -> PyResult<()> {
        update_socket(this, client, |socket, stream| socket.send(text.as_bytes(), stream))
    }

    fn send_close(this: PyRefMut<'_, Self>, client: ClientId, code: u16, reason: &str) -> PyResult<()> {
        update_socket(this, client, |socket, stream| socket.close(code, reason, stream))
    }
}
