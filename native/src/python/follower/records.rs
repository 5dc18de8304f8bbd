//! The classes `SealedRecord` and `Backlog`.

use crate::python::session_index::RecordIndexHandle;
use crate::python::waiter::Waiter;
use pyo3::prelude::*;
use recorder_io::follower::records::{Backlog, SealedRecord};
use std::sync::Arc;

#[pyclass(frozen, get_all, name = "SealedRecord", module = "seriatim._core.follower")]
pub struct SealedRecordFields {
    index: u64,
    first_seq: u64,
    next_seq: u64,
    size_bytes: usize,
    data: Vec<u8>,
    sessions: Vec<(u32, u64)>,
    first_events: Vec<(u32, u64)>,
    session_index: Option<RecordIndexHandle>,
    eventless: Vec<(u64, u32, u64)>,
    gateway_commands: Vec<u8>,
    attribution: Vec<u8>,
    checkpoints: Vec<(u32, u64, Vec<u8>)>,
}

pub fn record_fields(records: Vec<SealedRecord>) -> Vec<SealedRecordFields> {
    let fields = |record: SealedRecord| SealedRecordFields {
        index: record.index,
        first_seq: record.first_seq,
        next_seq: record.next_seq,
        size_bytes: record.size_bytes,
        data: record.data,
        sessions: record.sessions,
        first_events: record.first_events,
        session_index: record.session_index.map(Arc::new).map(RecordIndexHandle),
        eventless: record.eventless,
        gateway_commands: record.gateway_commands,
        attribution: record.attribution,
        checkpoints: record.checkpoints,
    };
    records.into_iter().map(fields).collect()
}

#[pyclass(frozen, name = "Backlog", module = "seriatim._core.follower")]
pub struct BacklogHandle(pub Arc<Backlog>);

#[pymethods]
impl BacklogHandle {
    #[new]
    fn new(due_bytes: usize, bytes_max: usize, waiter: &Waiter) -> Self {
        Self(Arc::new(Backlog::new(due_bytes, bytes_max, waiter.wakeup())))
    }

    #[getter]
    fn block_bytes(&self) -> usize {
        self.0.block_bytes()
    }

    fn is_due(&self) -> bool {
        self.0.is_due()
    }

    fn is_full(&self) -> bool {
        self.0.is_full()
    }

    fn release(&self, size_bytes: usize) {
        self.0.release(size_bytes);
    }
}
