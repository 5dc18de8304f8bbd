//! A read in progress: a query, a session's history, a stream, or the wait for a reply.
//!
//! The simulator compiles this file too, with its own `Link` and `Handle`.

use super::request::SIGNAL_INTERVAL_NS;
use super::{Handle, Link, raise};
use crate::python::bus::SelectionHandle;
use crate::python::client::read_values::{Form, StartPosition, output_to_python, raise_read_error};
use client::reader::{self, Content, Freshness, Output, ReadId, Subscriber};
use client::wait::{Goal, Wait};
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

type StatusFields = (u64, String, bool, Option<u64>, [u8; 16]);

#[pyclass(frozen, module = "seriatim._core.client")]
pub struct Read {
    pub(super) handle: Arc<Handle>,
    #[pyo3(get)]
    pub(super) id: ReadId,
    goal: Goal,
    /// Set by another thread to end a wait.
    pub(super) is_woken: AtomicBool,
}

impl Read {
    pub(super) fn for_reply(handle: &Arc<Handle>, id: ReadId) -> Self {
        Self { handle: Arc::clone(handle), id, goal: Goal::Reply(id), is_woken: false.into() }
    }

    fn start(Link(handle): &Link, read: reader::Read) -> PyResult<Self> {
        let id = handle.with(|link, now_ns| link.start_read(read, now_ns))?;
        Ok(Self { handle: Arc::clone(handle), id, goal: Goal::Read(id), is_woken: false.into() })
    }

    fn next<'py>(&self, py: Python<'py>, polls: bool) -> PyResult<Option<Bound<'py, PyAny>>> {
        let output = self.handle.with(|link, now_ns| {
            let is_ready = !polls || link.poll_read(self.id, now_ns);
            Ok(if is_ready { link.take_read(self.id) } else { Ok(None::<Output>) })
        })?;
        output.map_err(raise_read_error)?.map(|output| output_to_python(py, output)).transpose()
    }
}

#[pymethods]
impl Read {
    #[staticmethod]
    fn state(link: &Link, what: String, symbol: &str, timeout_s: f64) -> PyResult<Self> {
        let symbol = crate::python::client::link::padded(symbol)?;
        Self::start(link, reader::Read::state(what, symbol, link.0.nanoseconds(timeout_s)))
    }

    #[staticmethod]
    fn query(
        link: &Link,
        what: String,
        forms: Vec<Form>,
        freshness: &str,
        timeout_s: f64,
        has_no_deadline: bool,
    ) -> PyResult<Self> {
        let freshness = match freshness {
            "recorded" => Freshness::Recorded,
            "cluster" => Freshness::Cluster,
            "node" => Freshness::Node,
            _ => return Err(PyValueError::new_err(format!("unknown freshness {freshness:?}"))),
        };
        let variants = forms.into_iter().map(TryFrom::try_from).collect::<PyResult<_>>()?;
        let read = reader::Read::query(what, variants, freshness, link.0.nanoseconds(timeout_s));
        Self::start(link, if has_no_deadline { read.without_deadline() } else { read })
    }

    #[staticmethod]
    fn history(link: &Link, session: u32, first: u64, last: u64, timeout_s: f64) -> PyResult<Self> {
        Self::start(link, reader::Read::history(session, first, last, link.0.nanoseconds(timeout_s)))
    }

    #[staticmethod]
    fn follow(
        link: &Link,
        content: &str,
        start: StartPosition,
        timeout_s: f64,
        has_long_timeouts: bool,
    ) -> PyResult<Self> {
        let content = match content {
            "order" => Content::Commands,
            "events" | "attributed events" => Content::Events { is_attributed: content != "events" },
            _ => return Err(PyValueError::new_err(format!("unknown content {content:?}"))),
        };
        let read = reader::Read::stream(content, start.into(), link.0.nanoseconds(timeout_s));
        Self::start(link, if has_long_timeouts { read.with_long_timeouts() } else { read })
    }

    #[staticmethod]
    fn subscribe(
        link: &Link,
        selection: &SelectionHandle,
        with_events: bool,
        is_private: bool,
        from_time_ns: i64,
        start: StartPosition,
        timeout_s: f64,
    ) -> PyResult<Self> {
        let selection = Some(selection.0.clone());
        let content = Content::Messages(Subscriber { selection, with_events, is_private, from_time_ns });
        Self::start(link, reader::Read::stream(content, start.into(), link.0.nanoseconds(timeout_s)))
    }

    fn poll<'py>(&self, py: Python<'py>) -> PyResult<Option<Bound<'py, PyAny>>> {
        self.next(py, true)
    }

    fn take<'py>(&self, py: Python<'py>) -> PyResult<Option<Bound<'py, PyAny>>> {
        self.next(py, false)
    }

    fn wait(&self, py: Python, timeout_s: f64) -> PyResult<bool> {
        let Self { handle, is_woken, .. } = self;
        let mut wait = Wait::new(self.goal, handle.nanoseconds(timeout_s), handle.link.now_ns());
        while !is_woken.swap(false, Ordering::Relaxed)
            && !py.detach(|| handle.link.wait(&mut wait, SIGNAL_INTERVAL_NS)).map_err(raise)?
        {
            py.check_signals()?;
            handle.with(|_, _| Ok(()))?; // a simulated link runs its alarms here
        }
        self.is_ready()
    }

    #[getter]
    fn is_ready(&self) -> PyResult<bool> {
        self.handle.with(|link, _| Ok(link.is_read_ready(self.id)))
    }

    fn status(&self) -> PyResult<StatusFields> {
        let status = self.handle.with(|link, _| Ok(link.stream_status(self.id).unwrap_or_default()))?;
        Ok((status.end_seq, status.channel, status.is_served, status.caught_up_seq, status.journal))
    }

    fn acknowledge(&self, seq: u64, is_new: bool) -> PyResult<()> {
        self.handle.with(|link, now_ns| {
            link.await_reply(self.id, seq, is_new, now_ns);
            Ok(())
        })
    }

    fn no_reply_error(&self, topic: &str, waited_s: f64) -> PyResult<PyErr> {
        let waited_ns = crate::python::client::nanoseconds(waited_s);
        self.handle.with(|link, _| Ok(link.no_reply_error(self.id, topic, waited_ns))).map(raise_read_error)
    }

    fn close(&self) {
        _ = self.handle.link.lock().map(|mut link| link.end_read(self.id));
    }
}

impl Read {
    pub(super) fn set_waker(&self, waker: std::task::Waker) -> PyResult<()> {
        self.handle.with(|link, _| {
            link.set_waker(self.id, waker);
            Ok(())
        })
    }
}

impl Drop for Read {
    fn drop(&mut self) {
        self.close();
    }
}
