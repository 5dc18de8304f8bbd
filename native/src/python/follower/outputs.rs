//! The classes `EventOutput` and `MarketOutput`.

use super::capture::CaptureHandle;
use super::records::{BacklogHandle, SealedRecordFields, record_fields};
use super::senders::{LiveStreamHandle, OutboxHandle};
use crate::python::call::detached;
use crate::python::ledger::LedgerHandle;
use crate::python::marketdata::MarketHandle;
use crate::python::recording::RecordingHandle;
use crate::python::replica::ReplicaHandle;
use pyo3::prelude::*;
use recorder_io::follower::event_output::{EventOutput, Position};
use recorder_io::follower::market_output::MarketOutput;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

type Checkpoints = (Vec<SealedRecordFields>, Vec<(u32, u64)>, CaptureHandle);

#[pyclass(frozen, name = "EventOutput", module = "seriatim._core.follower")]
pub struct EventOutputHandle(pub Arc<EventOutput>);

#[pymethods]
impl EventOutputHandle {
    #[new]
    fn new(recording: &RecordingHandle, ledger: &LedgerHandle, backlog: &BacklogHandle) -> Self {
        Self(Arc::new(EventOutput::new(recording.recording.share(), ledger.0.share(), Arc::clone(&backlog.0))))
    }

    fn open_ring(&self, py: Python<'_>, folder: PathBuf, last_seq: u64) -> PyResult<()> {
        Ok(py.detach(|| self.0.open_ring(&folder, last_seq))?)
    }

    fn close_ring(&self, py: Python<'_>) {
        py.detach(|| self.0.close_ring());
    }

    fn take_records(&self, py: Python<'_>) -> PyResult<Vec<SealedRecordFields>> {
        detached(py, || Ok(record_fields(self.0.take_records())))
    }

    #[pyo3(signature = (replica, *, of_all))]
    fn capture_checkpoints(&self, py: Python<'_>, replica: &ReplicaHandle, of_all: bool) -> PyResult<Checkpoints> {
        let (records, sessions, capture) = detached(py, || self.0.capture_checkpoints(&replica.shared, of_all))?;
        Ok((record_fields(records), sessions, CaptureHandle(capture)))
    }

    fn add_stream(&self, py: Python<'_>, stream: &LiveStreamHandle) {
        py.detach(|| self.0.add_stream(Arc::clone(&stream.0)));
    }

    fn wake_at(&self, py: Python<'_>, replica: &ReplicaHandle, awaited: Vec<Position>) {
        py.detach(|| self.0.wake_at(&replica.shared, awaited));
    }

    fn take_wakeups(&self) -> (Vec<Position>, bool) {
        self.0.take_wakeups()
    }

    #[getter]
    fn events(&self, py: Python<'_>) -> usize {
        py.detach(|| self.0.events())
    }
}

#[pyclass(frozen, name = "MarketOutput", module = "seriatim._core.follower")]
pub struct MarketOutputHandle(pub Arc<MarketOutput>);

#[pymethods]
impl MarketOutputHandle {
    #[new]
    #[pyo3(signature = (market, backlog, heartbeat_interval_s, *, index, spins))]
    fn new(market: &MarketHandle, backlog: &BacklogHandle, heartbeat_interval_s: f64, index: u64, spins: bool) -> Self {
        let interval = Duration::try_from_secs_f64(heartbeat_interval_s).unwrap_or(Duration::MAX);
        Self(Arc::new(MarketOutput::new(market.0.share(), Arc::clone(&backlog.0), interval, index, spins)))
    }

    fn mark_end(&self, py: Python<'_>, index: u64, seen_ns: i64) {
        py.detach(|| self.0.mark_end(index, seen_ns));
    }

    fn set_in_sync_until(&self, py: Python<'_>, time_ns: i64) {
        py.detach(|| self.0.set_in_sync_until(time_ns));
    }

    #[getter]
    fn lag_ns(&self, py: Python<'_>) -> i64 {
        py.detach(|| self.0.lag_ns())
    }

    fn set_outboxes(&self, py: Python<'_>, outboxes: Vec<Py<OutboxHandle>>) {
        let outboxes = outboxes.iter().map(|outbox| Arc::clone(&outbox.get().0)).collect();
        py.detach(|| self.0.set_outboxes(outboxes));
    }

    #[pyo3(signature = (*, sends_heartbeats))]
    fn maintain(&self, py: Python<'_>, sends_heartbeats: bool) -> f64 {
        py.detach(|| self.0.maintain(sends_heartbeats).as_secs_f64())
    }

    fn take_records(&self, py: Python<'_>) -> Vec<SealedRecordFields> {
        py.detach(|| record_fields(self.0.take_records()))
    }
}
