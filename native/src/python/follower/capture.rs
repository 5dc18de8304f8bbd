//! The class `Capture`.

use super::agent::AgentHandle;
use crate::python::call::detached;
use crate::python::ledger::LedgerHandle;
use crate::python::marketdata::MarketHandle;
use crate::python::replica::ReplicaHandle;
use crate::python::replica_state::State;
use pyo3::prelude::*;
use recorder_io::follower::capture::{Attachment, Capture};
use recorder_io::forked::{self, Parts};
use sequencer::replica::snapshot::ClusterId;

#[derive(FromPyObject)]
enum AttachmentHandle {
    Ledger(Py<LedgerHandle>),
    Market(Py<MarketHandle>),
}

impl AttachmentHandle {
    fn attachment(&self) -> Attachment {
        match self {
            Self::Ledger(ledger) => Attachment::Ledger(ledger.get().0.share()),
            Self::Market(market) => Attachment::Market(market.get().0.share()),
        }
    }
}

#[pyclass(frozen, name = "Capture", module = "seriatim._core.follower")]
pub struct CaptureHandle(pub Capture<State>);

#[pymethods]
impl CaptureHandle {
    #[staticmethod]
    fn snapshots(
        py: Python<'_>,
        agent: &AgentHandle,
        replica: &ReplicaHandle,
        cluster_id: ClusterId,
        attachments: Vec<Option<AttachmentHandle>>,
    ) -> PyResult<Self> {
        let attachments = Vec::from_iter(attachments.iter().map(|it| it.as_ref().map(AttachmentHandle::attachment)));
        let capture = || Capture::snapshots(&replica.shared, &cluster_id, &attachments);
        detached(py, || agent.0.between_records(capture)).map(Self)
    }

    #[staticmethod]
    fn allow_forks() {
        forked::allow();
    }

    #[staticmethod]
    fn take_fork_failure() -> Option<u64> {
        forked::take_failure().map(|pause| pause.as_secs())
    }

    #[getter]
    fn state(&self) -> State {
        self.0.summary
    }

    fn take(&self, py: Python<'_>, start: usize, end: usize) -> PyResult<Parts> {
        detached(py, || self.0.take(start..end))
    }
}
