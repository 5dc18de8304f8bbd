//! Turns the output of a duty cycle into calls of Python's transports and protocols.

use super::Dispatcher;
use crate::python::callback::call_python;
use crate::python::client::raise;
use crate::python::http_orders::result_fields;
use http_io::client::Event;
use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;
use pyo3::types::PyTuple;
use std::mem::take;
use web::auth::bearer_key;

/// A client's asyncio protocol.
pub struct Protocol {
    pub protocol: Py<PyAny>,
    /// The methods `write` and `is_closing` of its transport, after any TLS handshake.
    pub transport: Option<[Py<PyAny>; 2]>,
}

pub struct Hooks {
    pub call_soon: Py<PyAny>,
    pub poll: Py<PyAny>,
    pub on_results: Py<PyAny>,
}

/// A function and its arguments. It is called once nothing is locked or borrowed, because it may call back.
type Call<'py> = (Bound<'py, PyAny>, Bound<'py, PyTuple>);

/// Runs one cycle. `is_woken` is true if the link's descriptor is readable.
pub fn run_cycle(dispatcher: &Bound<'_, Dispatcher>, is_woken: bool) -> PyResult<()> {
    let calls = calls(&mut *dispatcher.try_borrow_mut()?, dispatcher.py(), is_woken)?;
    let mut result = Ok(());
    for (function, arguments) in calls {
        result = result.and(call_python(&function, arguments).map(drop)); // one failure must not stall other clients
    }
    result
}

fn calls<'py>(dispatcher: &mut Dispatcher, py: Python<'py>, is_woken: bool) -> PyResult<Vec<Call<'py>>> {
    let Dispatcher { inner, link, codec, hooks, .. } = dispatcher;
    let needs_poll = inner.do_work(link, &codec.try_borrow(py)?.0, is_woken).map_err(raise)?;
    let mut calls = Vec::with_capacity(inner.ready_count());
    inner.drain(|Protocol { protocol, transport }, output, events| {
        // A closed transport raises on a write, even before it reports its end.
        if let Some([write, is_closing]) = transport
            && !output.is_empty()
            && !call_python(is_closing.bind(py), ())?.is_truthy()?
        {
            calls.push((write.bind(py).clone(), (output,).into_pyobject(py)?));
        }
        for event in events {
            calls.push(event_call(protocol.bind(py), event)?);
        }
        PyResult::Ok(())
    })?;
    let Some(hooks) = hooks else { return Ok(calls) };
    for (slot, results) in inner.sessions.results.drain(..) {
        calls.push((hooks.on_results.bind(py).clone(), (slot, results.map(result_fields)).into_pyobject(py)?));
    }
    if needs_poll {
        calls.push((hooks.poll.bind(py).clone(), (take(&mut inner.sessions.unread),).into_pyobject(py)?));
    }
    Ok(calls)
}

/// Returns the call of the method of `connection.Connection` that handles an event.
fn event_call<'py>(protocol: &Bound<'py, PyAny>, event: Event) -> PyResult<Call<'py>> {
    let py = protocol.py();
    let (name, arguments) = match event {
        Event::Request(head) => {
            let (headers, version) = (Vec::from_iter(head.headers()), if head.is_http_1_1 { "1.1" } else { "1.0" });
            let fields = (head.method(), head.target(), version, headers, head.is_websocket(), bearer_key(&head));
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
