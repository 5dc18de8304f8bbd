//! The base class of the venues in virtual time: their clock, their clients and their log.

use super::Owned;
use crate::python::call::{catch_panic, lock};
use crate::python::callback::call_in_module;
use crate::python::client::{self as real, nanoseconds};
use crate::python::error::native_error;
use client::error::Error;
use pyo3::prelude::*;
use pyo3::types::PyBytes;
use simulator::host::{self, Poller};
use std::any::Any;
use std::sync::{Arc, Mutex};

/// A wait returns after this many steps, so that Python's signal handlers can run.
pub(super) const STEPS_PER_SLICE: usize = 1_000;
const VIOLATED: &str = "the venue has violated an invariant: ";

pub(super) struct Running {
    pub host: Box<dyn host::Host>,
    pub poller: Poller,
    /// True while a program has functions in executors, which must run on during its blocking calls.
    pub has_threads: bool,
}

/// Holds `None` once the venue is closed. No Python code runs while the mutex is held.
#[pyclass(frozen, subclass, module = "seriatim._core.simulator")]
pub struct Host(pub(super) Arc<Mutex<Owned<Option<Running>>>>);

pub(super) fn ended() -> Error {
    Error::System("this venue has ended; use it and its clients only inside its `with` block".into())
}

pub(super) fn check_invariants(host: &dyn host::Host) -> Result<(), Error> {
    host.violation().map_or(Ok(()), |violation| Err(Error::System(format!("{VIOLATED}{violation}"))))
}

pub(super) fn raise(error: Error) -> PyErr {
    match error {
        Error::System(text) if text.starts_with(VIOLATED) => Python::attach(|py| {
            call_in_module(py, "seriatim.simulator", "InvariantViolation", (text,))
                .map_or_else(|error| error, PyErr::from_value)
        }),
        error => real::raise(error),
    }
}

impl Host {
    pub(super) fn new(host: Box<dyn host::Host>) -> Self {
        Self(Arc::new(Mutex::new(Owned(Some(Running { host, poller: Poller::default(), has_threads: false })))))
    }

    /// Returns another handle of the same host.
    pub(super) fn share(&self) -> Self {
        Self(Arc::clone(&self.0))
    }

    /// Runs `work`, and turns its panic into an error.
    pub(super) fn with<T>(&self, work: impl FnOnce(&mut Running) -> T) -> PyResult<T> {
        catch_panic(|| Ok(lock(&self.0).0.as_mut().map(work))).map_err(native_error)?.ok_or_else(|| raise(ended()))
    }

    /// Like [`Host::with`], for the subclass that has created the host.
    pub(super) fn with_as<H: host::Host, T>(&self, work: impl FnOnce(&mut H) -> T) -> PyResult<T> {
        self.with(|it| work((&mut *it.host as &mut dyn Any).downcast_mut().expect("the subclass knows its host")))
    }
}

#[pymethods]
impl Host {
    #[classattr]
    const LOG: i64 = host::LOG;

    fn close(&self) {
        lock(&self.0).0 = None;
    }

    pub(super) fn now_ns(&self) -> PyResult<i64> {
        self.with(|it| it.host.now_ns())
    }

    fn violation(&self) -> PyResult<Option<String>> {
        self.with(|it| it.host.violation().map(str::to_owned))
    }

    #[pyo3(signature = (has_fallback, timeout_s, reconnect_s = None))]
    fn add_client(&self, has_fallback: bool, timeout_s: f64, reconnect_s: Option<f64>) -> PyResult<usize> {
        self.with(|Running { host, .. }| {
            let [timeout_ns, reconnect_ns] =
                [timeout_s, reconnect_s.unwrap_or(timeout_s)].map(|it| nanoseconds(it * host.clock_rate() as f64));
            host.add_client(has_fallback, timeout_ns, reconnect_ns)
        })
    }

    pub(super) fn poll(&self, until_ns: i64, blocks: Option<usize>) -> PyResult<(Vec<i64>, i64, bool)> {
        let result = self.with(|Running { host, poller, .. }| {
            let ready = poller.poll(&mut **host, until_ns, blocks, STEPS_PER_SLICE);
            check_invariants(&**host).map(|()| (ready, host.now_ns(), host.is_alarm_due()))
        });
        result?.map_err(raise)
    }

    fn set_has_threads(&self, has_threads: bool) -> PyResult<()> {
        self.with(|it| it.has_threads = has_threads)
    }

    fn arm(&self, client: usize) -> PyResult<()> {
        self.with(|Running { host, poller, .. }| poller.arm(&mut **host, client, i64::MAX))
    }

    fn is_armed(&self, client: usize) -> PyResult<bool> {
        self.with(|it| it.poller.is_armed(client))
    }

    fn block_count(&self) -> PyResult<usize> {
        self.with(|it| it.host.block_count())
    }

    #[pyo3(signature = (skipped, count_max = None))]
    fn blocks<'py>(
        &self,
        py: Python<'py>,
        skipped: usize,
        count_max: Option<usize>,
    ) -> PyResult<Vec<Bound<'py, PyBytes>>> {
        // Creating bytes runs no Python code.
        self.with(|Running { host, .. }| {
            let indices = (skipped..host.block_count()).take(count_max.unwrap_or(usize::MAX));
            indices.map(|index| PyBytes::new(py, host.block(index))).collect()
        })
    }
}
