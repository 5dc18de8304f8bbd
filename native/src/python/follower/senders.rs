//! The classes `Outbox` and `LiveStream`, which send on publications that Python has opened.

use crate::aeron::NativePublication;
use crate::python::buffer::Buffer;
use crate::python::bus::SelectionHandle;
use crate::python::tls::tls::Tunnel;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use recorder_io::follower::live_stream::{LiveStream, Subscription};
use recorder_io::follower::outbox::{MarketOutbox, Publication};
use sequencer::session::users::UserName;
use std::sync::Arc;

/// Takes over the sending on a publication of `seriatim.aeron`, given the address of its gate.
fn publication(gate_address: usize) -> PyResult<Box<dyn Publication>> {
    // SAFETY: the Python caller holds the publication, and so its gate, during this call.
    let publication = unsafe { NativePublication::new(gate_address) };
    Ok(Box::new(publication.ok_or_else(|| PyValueError::new_err("expected a publication"))?))
}

#[pyclass(frozen, name = "Outbox", module = "seriatim._core.follower")]
pub struct OutboxHandle(pub Arc<MarketOutbox>);

#[pymethods]
impl OutboxHandle {
    #[new]
    fn new(gate_address: usize) -> PyResult<Self> {
        Ok(Self(Arc::new(MarketOutbox::new(publication(gate_address)?))))
    }

    fn send(&self, py: Python<'_>, data: Buffer<'_, u8>, offsets: Buffer<'_, u64>, lengths: Buffer<'_, u64>) {
        let (data, bounds) = (&*data, offsets.iter().zip(lengths.iter()));
        py.detach(|| self.0.send_all(bounds.map(|(&offset, &length)| &data[offset as usize..][..length as usize])));
    }

    fn flush(&self) -> bool {
        self.0.flush()
    }

    #[getter]
    fn sent(&self) -> usize {
        self.0.sent()
    }

    #[getter]
    fn dropped(&self) -> usize {
        self.0.dropped()
    }

    #[getter]
    fn has_failed(&self) -> bool {
        self.0.has_failed()
    }
}

/// The fields of `Subscription` in `recorder/replay/session.py`.
#[derive(FromPyObject)]
struct SubscriptionFields {
    user: UserName,
    has_key: bool,
    wants_events: bool,
    wants_attribution: bool,
    wants_commands: bool,
    selection: Option<Py<SelectionHandle>>,
    schema_version: u16,
    is_selective: bool,
    is_private: bool,
}

impl From<SubscriptionFields> for Subscription {
    fn from(fields: SubscriptionFields) -> Self {
        Self {
            user: fields.user,
            has_key: fields.has_key,
            wants_events: fields.wants_events,
            wants_attribution: fields.wants_attribution,
            wants_commands: fields.wants_commands,
            selection: fields.selection.map(|selection| selection.get().0.clone()),
            schema_version: fields.schema_version,
            is_selective: fields.is_selective,
            is_private: fields.is_private,
        }
    }
}

#[pyclass(frozen, name = "LiveStream", module = "seriatim._core.follower")]
pub struct LiveStreamHandle(pub Arc<LiveStream>);

#[pymethods]
impl LiveStreamHandle {
    #[new]
    fn new(
        gate_address: usize,
        tunnel: Option<&Tunnel>,
        subscription: SubscriptionFields,
        next_seq: u64,
    ) -> PyResult<Self> {
        let tunnel = tunnel.map(|tunnel| Arc::clone(&tunnel.0));
        Ok(Self(Arc::new(LiveStream::new(publication(gate_address)?, tunnel, subscription.into(), next_seq))))
    }

    #[getter]
    fn next_seq(&self) -> u64 {
        self.0.next_seq()
    }

    #[getter]
    fn is_attached(&self) -> bool {
        self.0.is_attached()
    }

    fn send(&self, message: &[u8]) {
        self.0.send(message);
    }

    fn take_sent_bytes(&self) -> usize {
        self.0.take_sent_bytes()
    }

    fn set_quota(&self, quota_bytes: usize) {
        self.0.set_quota(quota_bytes);
    }

    fn detach(&self) -> Option<Vec<Vec<u8>>> {
        self.0.detach()
    }
}
