//! Converts the arguments, the outputs and the errors of reads.

use super::{message_rejected, raise};
use crate::python::call::lock;
use crate::python::callback::call_in_module;
use crate::python::error::exception;
use client::reader::{Batch, Message, NodeState, Output, Position, ReadError, ReadId, Request, SessionBatch, Variant};
use pyo3::IntoPyObjectExt;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::PyByteArray;
use std::sync::{Arc, Mutex};
use std::task::{Wake, Waker};

/// A request's oldest schema version, its encoding, the offset of its proof, and its trailer.
#[derive(FromPyObject)]
pub struct Form(u16, Vec<u8>, usize, Vec<u8>);

impl TryFrom<Form> for Variant {
    type Error = PyErr;

    fn try_from(Form(schema_version_min, message, proof_offset, trailer): Form) -> PyResult<Self> {
        let request =
            Request::new(message, proof_offset).ok_or_else(|| PyValueError::new_err("the request has no proof"))?;
        Ok(Self { schema_version_min, request, trailer })
    }
}

/// The fields of a [`Position`].
#[derive(FromPyObject)]
pub struct StartPosition([u8; 16], u64, u32, u32, Option<i64>);

impl From<StartPosition> for Position {
    fn from(StartPosition(journal, next_seq, next_index, epoch, time_ns): StartPosition) -> Self {
        Self { journal, next_seq, next_index, epoch, time_ns }
    }
}

pub fn output_to_python(py: Python<'_>, output: Output) -> PyResult<Bound<'_, PyAny>> {
    let array = |bytes: Vec<u8>| PyByteArray::new(py, &bytes);
    match output {
        Output::State(NodeState { seq, instrument, matches, stamp }) => {
            (seq, instrument, matches, stamp).into_bound_py_any(py)
        }
        Output::Response(it) => (it.variant, it.header, array(it.payload)).into_bound_py_any(py),
        Output::Reply(Message { seq, time_ns, topic, payload, session, user, reply_to, .. }) => {
            (seq, time_ns, topic, payload, session, user, reply_to).into_bound_py_any(py)
        }
        Output::SessionEvents(SessionBatch { epoch, rows, commands }) => (epoch, rows, commands).into_bound_py_any(py),
        Output::Complete | Output::Opened => true.into_bound_py_any(py),
        Output::Batch(Batch { first_seq, blocks, rows, terms, attribution, commands, end }) => {
            let end = (end.journal, end.next_seq, end.next_index, end.epoch, end.time_ns);
            (end, first_seq, blocks, array(rows), array(terms), attribution, commands).into_bound_py_any(py)
        }
        Output::Interrupted(reason) => reason.into_bound_py_any(py),
    }
}

#[cold]
pub fn raise_read_error(error: ReadError) -> PyErr {
    match error {
        ReadError::Client(error) => raise(error),
        ReadError::NoRecorder(text) => exception("NoRecorder", (text,)),
        ReadError::Refused { reason, message: text } => Python::attach(|py| {
            let reason = call_in_module(py, "seriatim.schemas", "FollowEnd", (u8::from(reason),));
            reason.map_or_else(|error| error, |reason| exception("FollowRefused", (text, reason.unbind())))
        }),
        ReadError::Gone { oldest: first, message: text } => exception("PositionGone", (text, first)),
        ReadError::Rewound(seq) => exception("LogRewound", (seq,)),
        ReadError::Rejected(reason) => message_rejected(reason.into()),
        other => exception("SeriatimError", (other.to_string(),)),
    }
}

/// The ids of the reads that have become ready.
#[derive(Default)]
pub struct WokenReads(Arc<Mutex<Vec<ReadId>>>);

struct QueueWaker(Arc<Mutex<Vec<ReadId>>>, ReadId);

impl Wake for QueueWaker {
    fn wake(self: Arc<Self>) {
        lock(&self.0).push(self.1);
    }
}

impl WokenReads {
    pub fn waker(&self, id: ReadId) -> Waker {
        Arc::new(QueueWaker(Arc::clone(&self.0), id)).into()
    }

    pub fn take(&self) -> Vec<ReadId> {
        std::mem::take(&mut lock(&self.0))
    }
}
