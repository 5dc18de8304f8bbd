//! Snapshots and checkpoints, captured at one position while the follower continues. See [`crate::forked`].

use crate::FixLedger;
use crate::forked::{self, Job, Parts};
use crate::market::Market;
use crate::shared_replica::{SharedReplica, closed};
use recorder::instrument_rows::RowWithMinimums;
use sequencer::replica::Replica;
use sequencer::replica::snapshot::ClusterId;
use sequencer_io::error::Error;
use sequencer_io::lock::lock;
use std::ops::Range;
use std::sync::{Arc, Mutex};

/// The state that a service's snapshot holds beside the replica.
pub enum Attachment {
    /// A recorder's. It must precede a market, because it is locked first.
    Ledger(Arc<Mutex<FixLedger>>),
    /// A publisher's.
    Market(Arc<Mutex<Market>>),
}

/// The encoded parts of the state at one position. For a live replica, a forked child may encode them.
pub struct Capture<S> {
    /// The caller's summary of the replica at that position.
    pub summary: S,
    /// `None` after a failure.
    job: Mutex<Option<Job>>,
}

impl<S: for<'a> From<&'a Replica>> Capture<S> {
    fn start(replica: &Replica, forks: bool, work: impl Fn() -> Parts) -> Self {
        Self { summary: replica.into(), job: Mutex::new(Some(Job::start(forks, work))) }
    }

    /// Captures the checkpoints of `sessions`, and after them those of the venue: its instruments, ledger and funds.
    pub(super) fn checkpoints(
        replica: &Replica,
        ledger: &FixLedger,
        sessions: &[(u32, u64)],
        of_venue: bool,
        forks: bool,
    ) -> Self {
        Self::start(replica, forks, || {
            let mut parts = Vec::from_iter(sessions.iter().map(|(session, _)| ledger.checkpoint(*session)));
            if of_venue {
                let rows = RowWithMinimums::all(replica.engine());
                let instruments = rows.iter().flat_map(RowWithMinimums::to_le_bytes).collect();
                parts.extend([instruments, ledger.encode(false), dataset::funds_changes::checkpoint(replica).into()]);
            }
            parts
        })
    }

    /// Captures one snapshot for each attachment, with one encoding of the engine.
    pub fn snapshots(
        replica: &SharedReplica,
        cluster_id: &ClusterId,
        attachments: &[Option<Attachment>],
    ) -> Result<Self, Error> {
        let (forks, replica) = (replica.is_live(), replica.lock());
        let replica = replica.as_deref().ok_or_else(closed)?;
        let locked = Vec::from_iter(attachments.iter().map(|attachment| match attachment {
            Some(Attachment::Ledger(ledger)) => {
                let mut ledger = lock(ledger);
                ledger.prune(replica);
                (Some(ledger), None)
            }
            Some(Attachment::Market(market)) => (None, Some(lock(market))),
            None => (None, None),
        }));
        Ok(Self::start(replica, forks, || {
            let engine = replica.engine().snapshot();
            Vec::from_iter(locked.iter().map(|(ledger, market)| {
                let ledger = ledger.as_ref().map(|ledger| ledger.encode(true));
                let snapshot = replica.save_around(cluster_id, &engine, ledger.as_deref());
                market.as_ref().map(|market| market.save(&snapshot)).unwrap_or(snapshot)
            }))
        }))
    }

    /// Waits for these parts, and moves them out. Fails if the child has died or hangs.
    pub fn take(&self, indices: Range<usize>) -> Result<Parts, Error> {
        let mut job = lock(&self.job);
        let mut parts = job.take().ok_or_else(forked::child_died)?.finish()?;
        let taken = parts[indices].iter_mut().map(std::mem::take).collect();
        *job = Some(Job::Done(parts));
        Ok(taken)
    }
}
