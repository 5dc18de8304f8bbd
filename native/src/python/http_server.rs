//! `seriatim._core.http_server`: the HTTP gateway's main port. The event loop calls the [`Dispatcher`] directly when a
//! socket or the link is readable, so an order passes no other thread and runs no Python code.

mod cycle;
mod sessions;

use super::callback::call_python;
use super::client::link::Link;
use super::client::{disconnected_error, raise};
use super::http_orders::{OrderCodec, OrderTracker};
use client::link::Slot;
use client_io::shared::SharedLink;
use gateways_io::traffic::Traffic;
use http_io::client::{Client, Context, Route, SocketClient, Stream};
use http_io::drops::{DropSummary, Drops};
use http_io::life_cycle::EVICTED;
use pyo3::intern;
use pyo3::prelude::*;
use sequencer_io::clock::steady_ns;
use sessions::{Grant, Session, Sessions};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::mem::{replace, take};
use std::net::{IpAddr, SocketAddr};
use std::os::fd::RawFd;
use web::trading::batches::{BatchId, ClientId};

#[pymodule(submodule)]
pub mod http_server {
    #[pymodule_export]
    use super::{Dispatcher, Strangers, Throttle};

    #[pymodule_export]
    const BODY_BYTES_MAX: usize = web::limits::BODY_BYTES_MAX;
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
#[derive(Default)]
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

/// A client, and its asyncio protocol.
struct Peer {
    client: Client,
    protocol: Py<PyAny>,
    /// The methods `write` and `is_closing` of its transport, after any TLS handshake.
    transport: Option<[Py<PyAny>; 2]>,
    /// `None` once the connection is lost.
    socket: Option<RawFd>,
    address: SocketAddr,
    /// True once Python has no more use for it.
    is_released: bool,
}

struct Hooks {
    call_soon: Py<PyAny>,
    poll: Py<PyAny>,
    on_results: Py<PyAny>,
}

#[pyclass(module = "seriatim._core.http_server")]
pub struct Dispatcher {
    link: SharedLink,
    #[pyo3(get, set)]
    link_connection: Option<u64>,
    codec: Py<OrderCodec>,
    sessions: Sessions,
    context: Context,
    peers: BTreeMap<ClientId, Peer>,
    last_id: ClientId,
    strangers: Strangers,
    drops: Drops,
    /// The clients that the next cycle advances.
    ready: Vec<ClientId>,
    /// The clients that have had an incomplete order since the last tick.
    incomplete: BTreeSet<ClientId>,
    hooks: Option<Hooks>,
    is_scheduled: bool,
}

type This<'py> = PyRefMut<'py, Dispatcher>;

/// Has the event loop run a cycle after it has read all its ready sockets, so that their commands share one message.
fn schedule(mut this: This<'_>) -> PyResult<()> {
    let py = this.py();
    let Some(call_soon) = this.hooks.as_ref().map(|hooks| hooks.call_soon.bind(py).clone()) else { return Ok(()) };
    if !this.ready.is_empty() && !replace(&mut this.is_scheduled, true) {
        let dispatcher = this.into_pyobject(py)?;
        call_python(&call_soon, (dispatcher.getattr(intern!(py, "run"))?,))?;
    }
    Ok(())
}

/// Changes a client, unless it is gone, and schedules it.
fn update(mut this: This<'_>, id: ClientId, change: impl FnOnce(&mut Client, &Context)) -> PyResult<()> {
    let Dispatcher { peers, ready, context, .. } = &mut *this;
    if let Some(peer) = peers.get_mut(&id) {
        change(&mut peer.client, context);
        ready.push(id);
    }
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
    /// Counts a connected client as a stranger, and evicts one if there are too many.
    fn add_stranger(&mut self, id: ClientId) {
        let Some(peer) = self.peers.get(&id).filter(|peer| peer.socket.is_some()) else { return };
        if let Some(evicted) = self.strangers.0.add(id, peer.address.ip()) {
            self.peers.entry(evicted).and_modify(|peer| peer.client.stream.abort(EVICTED));
            self.ready.push(evicted);
        }
    }
}

#[pymethods]
impl Dispatcher {
    #[new]
    fn new(link: &Link, codec: Py<OrderCodec>, call_soon: Py<PyAny>, poll: Py<PyAny>, on_results: Py<PyAny>) -> Self {
        Self {
            link: link.shared(),
            link_connection: None,
            codec,
            sessions: Sessions::default(),
            context: Context::default(),
            peers: BTreeMap::new(),
            last_id: 0,
            strangers: Strangers::default(),
            drops: Drops::default(),
            ready: Vec::new(),
            incomplete: BTreeSet::new(),
            hooks: Some(Hooks { call_soon, poll, on_results }),
            is_scheduled: false,
        }
    }

    fn run(this: &Bound<'_, Self>) -> PyResult<()> {
        this.try_borrow_mut()?.is_scheduled = false;
        cycle::run(this, false)
    }

    fn on_link_readable(this: &Bound<'_, Self>) -> PyResult<()> {
        cycle::run(this, true)
    }

    fn set_silence(&mut self, silence_s: f64) {
        self.context.silence_ns = (silence_s * 1e9) as i64;
    }

    fn tick(mut this: PyRefMut<'_, Self>) -> PyResult<()> {
        let Self { context, ready, incomplete, peers, .. } = &mut *this;
        (context.date, context.now_ns) = (http_io::date(), steady_ns());
        ready.extend(take(incomplete));
        for (id, Peer { client, socket, .. }) in peers {
            if socket.is_some_and(|socket| client.check_timeouts(context, || Traffic::of(socket))) {
                ready.push(*id);
            }
        }
        schedule(this)
    }

    fn take_drops(&mut self) -> Vec<DropSummary> {
        self.drops.take()
    }

    fn set_latency_bounds(&mut self, bounds_ns: Vec<i64>) {
        self.context.counts.bounds_ns = bounds_ns;
    }

    fn take_counts(&mut self) -> BTreeMap<(u16, usize), (u64, i64)> {
        take(&mut self.context.counts.totals)
    }

    fn shut_down(mut this: PyRefMut<'_, Self>) -> PyResult<()> {
        let Self { context, ready, peers, .. } = &mut *this;
        context.is_stopping = true;
        ready.extend(peers.keys());
        schedule(this)
    }

    fn is_settled(&self) -> bool {
        let now_ns = steady_ns();
        let is_settled = |peer: &Peer| peer.socket.is_none_or(|fd| peer.client.is_settled(now_ns, || Traffic::of(fd)));
        self.peers.values().all(is_settled)
    }

    fn close(&mut self) {
        (self.hooks, self.link_connection, self.peers, self.sessions) = Default::default();
    }

    fn add_session(&mut self, slot: Slot, tracker: Py<OrderTracker>) {
        let session = Session { tracker, is_watched: false, epoch: 0, is_used: false, keys: Default::default() };
        self.sessions.by_slot.insert(slot, session);
    }

    fn remove_session(&mut self, slot: Slot) {
        self.sessions.remove(slot);
    }

    fn watch(&mut self, slot: Slot) {
        self.sessions.by_slot.entry(slot).and_modify(|session| session.is_watched = true);
    }

    fn grant(&mut self, route: Route, throttles: [Py<Throttle>; 2]) {
        let (api_key, slot) = route;
        if let Some(session) = self.sessions.by_slot.get_mut(&slot) {
            session.keys.insert(api_key);
            self.sessions.grants.insert(api_key, Grant { slot, throttles });
        }
    }

    fn revoke_grant(&mut self, api_key: [u8; 32]) {
        self.sessions.grants.remove(&api_key);
    }

    fn take_used(&mut self) -> Vec<Slot> {
        self.sessions.take_used()
    }

    fn revoke_grants(&mut self) {
        self.sessions.grants.clear();
    }

    fn send_batch(&self, slot: Slot, tracker: &OrderTracker, batch: BatchId) -> PyResult<(usize, usize)> {
        let send = self.link.lock().and_then(|mut link| {
            if !link.is_writable(slot, self.link.now_ns())? {
                return Err(disconnected_error());
            }
            let counts = sessions::push(&mut link, slot, tracker, batch, steady_ns());
            link.flush();
            Ok(counts)
        });
        send.map_err(raise)
    }

    fn deliver(mut this: PyRefMut<'_, Self>, tracker: &OrderTracker) -> PyResult<()> {
        this.context.now_ns = steady_ns();
        this.sessions.completed.append(&mut tracker.batches().completed);
        this.complete_batches(0);
        schedule(this)
    }

    fn add_client(
        mut this: PyRefMut<'_, Self>,
        protocol: Py<PyAny>,
        socket: RawFd,
        host: &str,
        port: u16,
    ) -> PyResult<ClientId> {
        this.last_id += 1;
        let (id, client, address) = (this.last_id, Client::new(steady_ns()), SocketAddr::new(parse_host(host)?, port));
        let peer = Peer { client, protocol, transport: None, socket: Some(socket), address, is_released: false };
        this.peers.insert(id, peer);
        this.add_stranger(id);
        schedule(this).map(|()| id)
    }

    fn set_transport(&mut self, client: ClientId, write: Py<PyAny>, is_closing: Py<PyAny>) {
        self.peers.entry(client).and_modify(|peer| peer.transport = Some([write, is_closing]));
    }

    fn trust(&mut self, client: ClientId) {
        self.strangers.remove(client);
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
        this.peers.entry(client).and_modify(|peer| (peer.socket, peer.is_released) = (None, is_released));
        this.strangers.remove(client);
        update(this, client, |client, _| client.stream.is_closed = true)
    }

    fn relay(this: PyRefMut<'_, Self>, client: ClientId, is_ready: bool) -> PyResult<()> {
        update(this, client, |client, _| client.relay(is_ready))
    }

    fn end_relay(mut this: PyRefMut<'_, Self>, client: ClientId) -> PyResult<()> {
        this.add_stranger(client);
        update(this, client, |client, _| client.stream.close())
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
        this.context.now_ns = steady_ns();
        let headers = Vec::from_iter(headers.iter().map(|(name, value)| (&name[..], &value[..])));
        update(this, client, |client, context| client.http.respond(status, &headers, body, &mut client.stream, context))
    }

    fn upgrade(mut this: PyRefMut<'_, Self>, client: ClientId, ping_s: f64) -> PyResult<()> {
        this.context.now_ns = steady_ns();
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
