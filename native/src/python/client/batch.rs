//! A batch of messages in progress. Python iterates over the payloads, so that no lock is held while user code runs.

use super::raise;
use super::request::{NextStep, Request};
use super::session::OwnedSlot;
use crate::python::bus::invalid_message;
use crate::python::callback::call_python;
use crate::python::client::message_rejected;
use client::error::{Error, PublishError};
use client::publish::{self, TimedKey};
use client::wait::Goal;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::sync::PyOnceLock;
use pyo3::types::PyBytes;
use std::sync::Arc;

#[pyclass(module = "seriatim._core.client")]
pub struct Batch {
    session: Arc<OwnedSlot>,
    batch: publish::Batch,
}

impl Batch {
    pub(super) fn begin(session: &Arc<OwnedSlot>, topic: &str, key: Option<TimedKey>) -> PyResult<Self> {
        let batch = session.handle.with(|link, _| Ok(publish::Batch::begin(link, session.slot, topic, key)))?;
        Ok(Self { session: Arc::clone(session), batch: batch.map_err(invalid_message)? })
    }

    fn request(&self, goal: Goal) -> Request {
        Request::for_session(&self.session, goal, self.session.handle.timeout_ns, NextStep::Nothing)
    }
}

pub(super) fn publish_error(error: PublishError) -> PyErr {
    match error {
        PublishError::Rejected(reason) => message_rejected(reason.into()),
        PublishError::Client(Error::InvalidArgument(text)) => PyValueError::new_err(text),
        PublishError::Client(error) => raise(error),
    }
}

#[pymethods]
impl Batch {
    #[pyo3(signature = (payload, /))]
    fn push(&mut self, payload: &Bound<PyAny>) -> PyResult<Option<Request>> {
        static PAYLOAD_BYTES: PyOnceLock<Py<PyAny>> = PyOnceLock::new();
        let converted;
        let bytes = if let Ok(bytes) = payload.cast_exact::<PyBytes>() {
            bytes.as_bytes()
        } else {
            let convert = PAYLOAD_BYTES.import(payload.py(), "seriatim.client._messages", "payload_bytes")?;
            converted = call_python(convert, (payload,))?;
            converted.cast::<PyBytes>()?.as_bytes()
        };
        let goal = self.session.handle.with(|link, now_ns| Ok(self.batch.push(link, bytes, now_ns)))?;
        Ok(goal.map_err(publish_error)?.map(|goal| self.request(goal)))
    }

    fn all_responses(&self) -> Request {
        self.request(self.batch.all_responses())
    }

    fn last_seq(&self) -> PyResult<u64> {
        self.session.handle.with(|link, _| Ok(self.batch.last_seq(link)))?.map_err(publish_error)
    }

    fn progress(&self) -> PyResult<(String, u64, u64, u64)> {
        let progress = self.session.handle.with(|link, _| Ok(self.batch.progress(link)))?;
        Ok((progress.to_string(), progress.published, progress.sent, progress.rejected))
    }

    fn end(&self) {
        if let Ok(mut link) = self.session.handle.link.lock() {
            self.batch.end(&mut link);
        }
    }
}

impl Drop for Batch {
    fn drop(&mut self) {
        self.end();
    }
}
