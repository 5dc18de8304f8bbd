//! `seriatim._core.recording`: records the events of blocks as rows, and filters them by session.

use super::buffer::{Buffer, lend, row_bytes};
use super::call::{ForkAwareMutex, detached, lock};
use super::engine::class::Rows;
use super::ledger::LedgerHandle;
use super::replica::ReplicaHandle;
use super::tables::from_later_release;
use dataset::attribution::{Attributor, funds_of};
use engine::rows::EventRow;
use pyo3::ffi;
use pyo3::prelude::*;
use pyo3::types::PyTuple;
use recorder_io::recording::{Recorded, Recording};
use sequencer::event_log::session_commands::commands_of_events;
use sequencer::event_log::session_events::IndirectResponse;
use std::ffi::c_int;
use std::sync::{Arc, Mutex};

/// The memory of rows that Python no longer uses. The mutex is locked only while the GIL is held.
type Spare = Arc<Mutex<Vec<EventRow>>>;

/// Lends rows to NumPy without a copy, and returns their memory to the recording when the last view is gone.
#[pyclass(module = "seriatim._core.recording")]
struct EventRows {
    rows: Vec<EventRow>,
    spare: Spare,
}

#[pymethods]
impl EventRows {
    unsafe fn __getbuffer__(slf: Bound<'_, Self>, view: *mut ffi::Py_buffer, flags: c_int) -> PyResult<()> {
        let rows = &raw mut *slf.try_borrow_mut()?.rows;
        // SAFETY: Rust does not touch the rows until this object is dropped.
        unsafe { lend(slf.as_any(), rows, true, view, flags) }
    }
}

impl Drop for EventRows {
    fn drop(&mut self) {
        self.rows.clear();
        *lock(&self.spare) = std::mem::take(&mut self.rows);
    }
}

#[pyclass(frozen, name = "Recording", module = "seriatim._core.recording")]
pub struct RecordingHandle {
    pub recording: ForkAwareMutex<Recording>,
    spare: Spare,
}

#[pymethods]
impl RecordingHandle {
    #[new]
    fn new() -> Self {
        Self { recording: ForkAwareMutex::new(Recording::new()), spare: Spare::default() }
    }

    fn attribute(&self, py: Python<'_>, replica: &ReplicaHandle, ledger: &LedgerHandle) -> PyResult<()> {
        let recording = self.recording.get(py)?;
        replica.call(py, |replica| {
            replica.record_postings();
            Ok(())
        })?;
        ledger.call_with(py, replica, |ledger, replica| {
            lock(recording).attributor = Some(Attributor::new(replica, ledger));
        })
    }

    fn record<'py>(
        &self,
        py: Python<'py>,
        replica: &ReplicaHandle,
        blocks: Buffer<'_, u8>,
    ) -> PyResult<Bound<'py, PyTuple>> {
        let recording = self.recording.get(py)?;
        let (blocks, events) = (&*blocks, std::mem::take(&mut *lock(&self.spare)));
        let (commands, out) = replica.call(py, |replica| lock(recording).record(replica, blocks, events))?;
        let (events, terms) = (EventRows { rows: out.events, spare: self.spare.clone() }, row_bytes(py, &out.terms));
        let Recorded { sessions, first_events, eventless, gateway_commands, attribution, .. } = out;
        (commands, events, terms, sessions, first_events, eventless, gateway_commands, attribution).into_pyobject(py)
    }

    fn hash_at(&self, py: Python<'_>, seq: u64) -> PyResult<Option<u64>> {
        let recording = self.recording.get(py)?;
        Ok(py.detach(|| lock(recording).hash(seq)))
    }
}

#[pymodule(submodule)]
pub mod recording {
    use super::*;

    #[pymodule_export]
    use super::RecordingHandle;

    #[pyfunction]
    fn has_funds(py: Python<'_>, replica: &ReplicaHandle) -> PyResult<bool> {
        replica.call(py, |replica| Ok(replica.engine().has_funds()))
    }

    #[pyfunction]
    fn funds_changes<'a>(
        py: Python<'_>,
        attribution: &'a [u8],
        rows: Buffer<'_, EventRow>,
    ) -> PyResult<Vec<(usize, &'a str)>> {
        let rows = &*rows;
        detached(py, || funds_of(attribution, rows).ok_or_else(from_later_release))
    }

    #[pyfunction]
    fn session_events<'py>(
        py: Python<'py>,
        rows: Buffer<'_, EventRow>,
        eventless: Vec<(u64, u32, u64)>,
        session: u32,
    ) -> Rows<'py> {
        let response = |(seq, session, number)| IndirectResponse { seq, number, session, reserved: 0 };
        let (rows, eventless, mut events) = (&*rows, Vec::from_iter(eventless.into_iter().map(response)), Vec::new());
        detached(py, || {
            sequencer::event_log::session_events::session_events(rows, &eventless, session, |row| events.push(row));
            Ok(())
        })?;
        Ok(row_bytes(py, &events))
    }

    #[pyfunction]
    fn answered_commands(
        py: Python<'_>,
        commands: Buffer<'_, u8>,
        rows: Buffer<'_, EventRow>,
        bytes_max: usize,
    ) -> PyResult<(usize, Vec<u8>)> {
        let (commands, rows) = (&*commands, &*rows);
        detached(py, || {
            let mut selected = vec![0; commands.len().min(bytes_max)];
            let (row_count, length) = commands_of_events(commands, rows, &mut selected);
            selected.truncate(length);
            Ok((row_count, selected))
        })
    }
}
