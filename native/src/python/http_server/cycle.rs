//! The duty cycle: read the link, advance the clients, flush the link, and then write and notify.

use super::Dispatcher;
use super::sessions::Entry;
use crate::python::call::catch_panic;
use crate::python::callback::call_python;
use crate::python::client::raise;
use crate::python::http_orders::OrderCodec;
use client_io::shared::AeronLink;
use http_io::client::Event;
use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;
use pyo3::types::PyTuple;
use sequencer_io::clock::steady_ns;
use std::mem::take;

/// A function and its arguments. It is called once nothing is locked or borrowed, because it may call back.
type Call<'py> = (Bound<'py, PyAny>, Bound<'py, PyTuple>);

/// Runs one cycle. `is_woken` is true if the link's descriptor is readable.
pub fn run(dispatcher: &Bound<'_, Dispatcher>, is_woken: bool) -> PyResult<()> {
    let calls = {
        let mut state = dispatcher.try_borrow_mut()?;
        let needs_poll = state.work(dispatcher.py(), is_woken)?;
        state.calls(dispatcher.py(), needs_poll)?
    };
    let mut result = Ok(());
    for (function, arguments) in calls {
        result = result.and(call_python(&function, arguments).map(drop)); // one failure must not stall other clients
    }
    result
}

impl Dispatcher {
    /// Returns true if Python must poll the link itself.
    fn work(&mut self, py: Python<'_>, is_woken: bool) -> PyResult<bool> {
        let (shared, codec) = (self.link.clone(), self.codec.bind(py).try_borrow()?);
        self.context.now_ns = steady_ns();
        let Some(connection) = self.link_connection else {
            self.advance_clients(py, &codec, None);
            return Ok(is_woken);
        };
        let (mut link, link_ns) = (shared.lock().map_err(raise)?, shared.now_ns());
        let is_ready = link.poll_ready(link_ns).unwrap_or(false);
        let is_current = |link: &AeronLink| link.is_connected() && link.connections == connection;
        if is_woken || is_ready {
            link.clear();
        }
        if is_current(&link) {
            self.sessions.receive(&mut link, &codec, link_ns);
        }
        self.advance_clients(py, &codec, Some(&mut *link).filter(|link| is_current(link)));
        link.flush();
        if is_woken || is_ready {
            let timeout_ns = if link.has_ready() { 0 } else { i64::MAX };
            link.arm(timeout_ns, link_ns);
        }
        Ok(!is_current(&link) || !self.sessions.unread.is_empty())
    }

    fn advance_clients(&mut self, py: Python<'_>, codec: &OrderCodec, mut link: Option<&mut AeronLink>) {
        let mut next = 0;
        loop {
            self.complete_batches(next);
            let Some(&id) = self.ready.get(next) else { return };
            next += 1;
            let Some(peer) = self.peers.get_mut(&id) else { continue };
            let (sessions, link, now_ns) = (&mut self.sessions, link.as_deref_mut(), self.context.now_ns);
            let advance = || {
                peer.client.advance(&mut Entry { py, client: id, sessions, codec, link, now_ns }, &self.context);
                Ok(())
            };
            if catch_panic(advance).is_err() {
                peer.client.stream.close();
                peer.client.stream.events.push(Event::End);
            }
            if peer.client.http.awaits_body() {
                self.incomplete.insert(id);
            }
        }
    }

    /// Passes the completed batches to their clients, and lists those in `ready` at or after index `next`.
    pub(super) fn complete_batches(&mut self, next: usize) {
        for (id, batch, completion) in self.sessions.completed.drain(..) {
            let Some(peer) = self.peers.get_mut(&id) else { continue };
            peer.client.complete(batch, completion, &mut self.context);
            if self.ready[next..].last() != Some(&id) {
                self.ready.push(id);
            }
        }
    }

    fn calls<'py>(&mut self, py: Python<'py>, needs_poll: bool) -> PyResult<Vec<Call<'py>>> {
        let mut calls = Vec::with_capacity(self.ready.len());
        for id in self.ready.drain(..) {
            let Some(peer) = self.peers.get_mut(&id) else { continue };
            let stream = &mut peer.client.stream;
            // A closed transport raises on a write, even before it reports its end.
            if let Some([write, is_closing]) = &peer.transport
                && !stream.output.is_empty()
                && !call_python(is_closing.bind(py), ())?.is_truthy()?
            {
                calls.push((write.bind(py).clone(), (&stream.output[..],).into_pyobject(py)?));
            }
            stream.clear_output();
            if take(&mut stream.has_shown_key) {
                self.strangers.0.remove(id);
            }
            if let Some(reason) = stream.drop_reason.take() {
                self.drops.add(&reason, peer.address);
            }
            for event in stream.events.drain(..) {
                calls.push(event_call(peer.protocol.bind(py), event)?);
            }
            if peer.is_released && !peer.client.http.awaits_venue() {
                self.peers.remove(&id);
            }
        }
        let Some(hooks) = &self.hooks else { return Ok(calls) };
        for results in self.sessions.results.drain(..) {
            calls.push((hooks.on_results.bind(py).clone(), results.into_pyobject(py)?));
        }
        if needs_poll {
            calls.push((hooks.poll.bind(py).clone(), (take(&mut self.sessions.unread),).into_pyobject(py)?));
        }
        Ok(calls)
    }
}

/// Returns the call of the method of `connection.Connection` that handles an event.
fn event_call<'py>(protocol: &Bound<'py, PyAny>, event: Event) -> PyResult<Call<'py>> {
    let py = protocol.py();
    let (name, arguments) = match event {
        Event::Request { head, is_counted } => {
            let (headers, version) = (Vec::from_iter(head.headers()), if head.is_http_1_1 { "1.1" } else { "1.0" });
            let fields = (head.method(), head.target(), version, headers, head.is_websocket(), is_counted);
            ("on_request", (fields,).into_bound_py_any(py))
        }
        Event::Body { part, has_more } => ("on_body", (part, has_more).into_bound_py_any(py)),
        Event::Message { text, age_ns } => ("on_message", (text, age_ns).into_bound_py_any(py)),
        Event::Blocked(batch) => ("on_blocked", (batch,).into_bound_py_any(py)),
        Event::End => ("on_end", ().into_bound_py_any(py)),
        Event::Pause(is_paused) => ("on_pause", (is_paused,).into_bound_py_any(py)),
        Event::Close => ("on_close", ().into_bound_py_any(py)),
        Event::Abort(resets) => ("on_abort", (resets,).into_bound_py_any(py)),
    };
    Ok((protocol.getattr(name)?, arguments?.cast_into()?))
}
