//! Snapshots and checkpoints, captured at one position while the follower continues. See [`crate::forked`].

use super::agent::Agent;
use crate::forked::{self, Job, Parts};
use crate::python::buffer::slice_bytes;
use crate::python::call::{detached, lock};
use crate::python::ledger::{FixLedger, LedgerHandle};
use crate::python::marketdata::MarketHandle;
use crate::python::replica::{ReplicaHandle, closed};
use crate::sequencer::replica::State;
use pyo3::prelude::*;
use recorder::instrument_rows::RowWithMinimums;
use sequencer::replica::Replica;
use sequencer::replica::snapshot::ClusterId;
use std::sync::Mutex;

#[pyclass(frozen, module = "seriatim._core.follower")]
pub struct Capture {
    #[pyo3(get)]
    state: State,
    /// `None` after a failure.
    job: Mutex<Option<Job>>,
}

impl Capture {
    fn start(replica: &Replica, forks: bool, work: impl Fn() -> Parts) -> Self {
        Self { state: State::of(replica, replica.log_position()), job: Mutex::new(Some(Job::start(forks, work))) }
    }

    /// Captures the checkpoints of `sessions`, and after them those of the venue: its instruments, ledger and funds.
    pub fn checkpoints(
        replica: &Replica,
        ledger: &FixLedger,
        sessions: &[(u32, u64)],
        of_venue: bool,
        forks: bool,
    ) -> Self {
        Self::start(replica, forks, || {
            let mut parts = Vec::from_iter(sessions.iter().map(|(session, _)| ledger.checkpoint(*session)));
            if of_venue {
                let instruments = slice_bytes(&RowWithMinimums::all(replica.engine())).to_vec();
                parts.extend([instruments, ledger.encode(false), dataset::funds_changes::checkpoint(replica).into()]);
            }
            parts
        })
    }
}

/// The state that a service's snapshot holds beside the replica.
#[derive(FromPyObject)]
enum Attachment {
    Ledger(Py<LedgerHandle>),
    Market(Py<MarketHandle>),
}

#[pymethods]
impl Capture {
    #[staticmethod]
    fn snapshots(
        py: Python<'_>,
        agent: &Agent,
        replica: &ReplicaHandle,
        cluster_id: ClusterId,
        attachments: Vec<Option<Attachment>>,
    ) -> PyResult<Self> {
        let capture = || {
            let (forks, replica) = (replica.is_live(), replica.lock());
            let replica = replica.as_deref().ok_or_else(closed)?;
            let locked = Vec::from_iter(attachments.iter().map(|attachment| match attachment {
                Some(Attachment::Ledger(ledger)) => {
                    let mut ledger = ledger.get().lock();
                    ledger.prune(replica);
                    (Some(ledger), None)
                }
                Some(Attachment::Market(market)) => (None, Some(market.get().lock())),
                None => (None, None),
            }));
            Ok(Self::start(replica, forks, || {
                let engine = replica.engine().snapshot();
                Vec::from_iter(locked.iter().map(|(ledger, market)| {
                    let ledger = ledger.as_ref().map(|ledger| ledger.encode(true));
                    let snapshot = replica.save_around(&cluster_id, &engine, ledger.as_deref());
                    market.as_ref().map(|market| market.save(&snapshot)).unwrap_or(snapshot)
                }))
            }))
        };
        // After a restore a log is cut between two records, and must still reach the newest valid snapshot.
        detached(py, || agent.between_records(capture))
    }

    #[staticmethod]
    fn allow_forks() {
        forked::allow();
    }

    #[staticmethod]
    fn take_fork_failure() -> Option<u64> {
        forked::take_failure().map(|pause| pause.as_secs())
    }

    fn take(&self, py: Python<'_>, start: usize, end: usize) -> PyResult<Parts> {
        detached(py, || {
            let mut job = lock(&self.job);
            let mut parts = job.take().ok_or_else(forked::child_died)?.finish()?;
            let taken = parts[start..end].iter_mut().map(std::mem::take).collect();
            *job = Some(Job::Done(parts));
            Ok(taken)
        })
    }
}
