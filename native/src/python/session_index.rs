//! `seriatim._core.session_index`: writes and reads the event log's session index.

use super::buffer::{Buffer, row_bytes, rows_of, slice_bytes};
use super::bus::SelectionHandle;
use super::journal::file_call;
use super::pages::DerivedSegmentHandle;
use engine::rows::EventRow;
use pyo3::prelude::*;
use pyo3::types::PyByteArray;
use recorder::ledger::Record;
use recorder::session_index::{Anchor, Entry, IndexWriter, MessagePlan, RecordIndex};
use recorder_io::stored_index::StoredIndex;
use sequencer::event_log::session_events::{IndirectResponse, session_events};
use std::io;
use std::sync::Arc;

#[derive(Clone)]
#[pyclass(frozen, name = "RecordIndex", module = "seriatim._core.session_index")]
pub struct RecordIndexHandle(pub Arc<RecordIndex>);

#[pymethods]
impl RecordIndexHandle {
    #[new]
    fn new(
        seqs: (u64, u64),
        epoch: u32,
        rows: Buffer<'_, EventRow>,
        first_events: Vec<(u32, u64)>,
        eventless: Vec<(u64, u32, u64)>,
        commands: &[u8],
    ) -> Self {
        let record = Record { rows: &rows, eventless: &eventless, commands, epoch };
        Self(Arc::new(RecordIndex::new(seqs.0..seqs.1, record, slice_bytes(&rows), first_events)))
    }

    #[getter]
    fn size_bytes(&self) -> usize {
        self.0.size_bytes()
    }

    fn record_entry(&self, key: &[u8]) -> Option<Entry> {
        self.0.record_entry(key)
    }

    fn request_entries(&self) -> Vec<Entry> {
        self.0.request_entries().to_vec()
    }
}

#[pyclass(name = "IndexWriter", module = "seriatim._core.session_index")]
pub struct IndexWriterHandle(IndexWriter);

#[pymethods]
impl IndexWriterHandle {
    #[new]
    fn new() -> Self {
        Self(IndexWriter::default())
    }

    fn append(&mut self, py: Python<'_>, records: Vec<Py<RecordIndexHandle>>) -> PyResult<Vec<Entry>> {
        file_call(py, || Ok(self.0.append(&Vec::from_iter(records.iter().map(|record| &*record.get().0)))))
    }

    fn append_part(&mut self, py: Python<'_>, chunks: Vec<Entry>, seqs: (u64, u64)) -> PyResult<Vec<Entry>> {
        file_call(py, || self.0.append_part(&chunks, seqs.0..seqs.1).map_err(io::Error::other))
    }
}

#[pyclass(name = "MessagePlan", module = "seriatim._core.session_index")]
pub struct MessagePlanHandle(MessagePlan);

/// The fields of a `PlannedRows`.
type Planned<'py> = (u32, Vec<u64>, Bound<'py, PyByteArray>, Vec<u8>);

#[pymethods]
impl MessagePlanHandle {
    #[staticmethod]
    fn of(
        py: Python<'_>,
        segment: &DerivedSegmentHandle,
        selection: &SelectionHandle,
        seqs: (u64, u64),
    ) -> PyResult<Option<Self>> {
        let plan = segment.read(py, |segment| {
            MessagePlan::new(&StoredIndex(segment), &selection.0, seqs.0..seqs.1).map_err(io::Error::other)
        })?;
        Ok(plan.map(Self))
    }

    #[getter]
    fn end_seq(&self) -> u64 {
        self.0.end_seq
    }

    fn read<'py>(
        &mut self,
        py: Python<'py>,
        segment: &DerivedSegmentHandle,
        bytes_max: usize,
    ) -> PyResult<Option<Planned<'py>>> {
        let found =
            segment.read(py, |segment| self.0.read(&StoredIndex(segment), bytes_max).map_err(io::Error::other))?;
        Ok(found.map(|found| (found.epoch, found.records, PyByteArray::new(py, &found.rows), found.commands)))
    }
}

/// The fields of a `SessionEventBatch`.
type Batch<'py> = (u64, u32, Bound<'py, PyByteArray>, Vec<u8>);

#[pymodule(submodule)]
pub mod session_index {
    use super::*;

    #[pymodule_export]
    use super::{IndexWriterHandle, MessagePlanHandle, RecordIndexHandle};

    #[pyfunction]
    fn read_events<'py>(
        py: Python<'py>,
        segment: &DerivedSegmentHandle,
        session: u32,
        anchor: [u8; 9],
        event: u64,
        bytes_max: usize,
    ) -> PyResult<Option<Batch<'py>>> {
        let found = segment.read(py, |segment| {
            Anchor::new(session, anchor).read(&StoredIndex(segment), event, bytes_max).map_err(io::Error::other)
        })?;
        Ok(found.map(|found| {
            let (rows, mut events) = (rows_of::<EventRow>(&found.rows), Vec::new());
            let response =
                |(row, number): (usize, u64)| IndirectResponse { seq: rows[row].seq, number, session, reserved: 0 };
            let indirect = Vec::from_iter(found.indirect.into_iter().map(response));
            session_events(&rows, &indirect, session, |event| events.push(event));
            (found.events.start, found.epoch, row_bytes(py, &events), found.commands)
        }))
    }

    #[pyfunction]
    fn record_of_command(
        py: Python<'_>,
        segment: &DerivedSegmentHandle,
        session: u32,
        anchor: [u8; 9],
        number: u64,
    ) -> PyResult<u64> {
        segment.read(py, |segment| {
            Anchor::new(session, anchor).record_of_command(&StoredIndex(segment), number).map_err(io::Error::other)
        })
    }
}
