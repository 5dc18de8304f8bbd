//! Creates and loads replicas, applies blocks to them, and reports their state.

use super::fault_injection;
use engine::snapshot::SnapshotError;
use pyo3::prelude::*;
use sequencer::log::frame::SequencedFrame;
use sequencer::replica::snapshot::ClusterId;
use sequencer::replica::{LogPosition, Replica};
use sequencer_io::error::Error;
use sequencer_io::secret::secret;
use std::ffi::c_int;

/// A replica's position and hashes.
#[derive(Clone, Copy, Default)]
#[pyclass(frozen, get_all, module = "seriatim._core.replica")]
pub struct State {
    seq: u64,
    time_ns: i64,
    index: u64,
    outcome_hash: u64,
    state_hash: u64,
    live_orders: u64,
    last_order_id: u64,
    epoch: u32,
    sessions: u32,
    logic_version: u32,
    header_hash: [u8; 32],
    generation: u32,
}

impl State {
    /// Captures the state of a replica that has executed the log up to position `log`.
    pub fn of(replica: &Replica, log: LogPosition) -> Self {
        let position = replica.position();
        Self {
            seq: position.seq,
            time_ns: position.time_ns,
            index: log.index,
            outcome_hash: replica.engine().outcome_hash(),
            state_hash: replica.state_hash(),
            live_orders: replica.engine().live_orders(),
            last_order_id: replica.engine().last_order_id(),
            epoch: position.epoch,
            sessions: replica.sessions().count(),
            logic_version: replica.logic_version(),
            header_hash: log.hash,
            generation: replica.generation(),
        }
    }
}

/// Returns an empty replica, before the first block.
pub fn new_replica() -> Replica {
    for_this_process(Replica::default())
}

/// Restores a replica from a snapshot of this cluster's log.
pub fn loaded_replica(bytes: &[u8], cluster: &ClusterId) -> Result<Replica, SnapshotError> {
    Replica::load(bytes, cluster).map(for_this_process)
}

/// Like [`loaded_replica`], and also returns the encoded ledger if the snapshot has one.
pub fn loaded_with_ledger<'a>(
    bytes: &'a [u8],
    cluster: &ClusterId,
) -> Result<(Replica, Option<&'a [u8]>), SnapshotError> {
    Replica::load_with_ledger(bytes, cluster).map(|(replica, ledger)| (for_this_process(replica), ledger))
}

fn for_this_process(mut replica: Replica) -> Replica {
    replica.set_hash_secret(secret());
    if fault_injection::is_armed() {
        replica.set_probe(fault_injection::probe);
    }
    replica
}

/// Executes the next block; `on_frame` sees each frame and the replica right after it. Returns how many frames there
/// were.
pub fn apply_block(
    replica: &mut Replica,
    bytes: &[u8],
    mut on_frame: impl FnMut(&SequencedFrame, &Replica),
) -> Result<c_int, Error> {
    let applied = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
        replica.apply_block(bytes, |frame, _, replica| on_frame(frame, replica))
    }));
    match applied {
        Ok(Ok(count)) => Ok(count as c_int),
        Ok(Err(error)) => Err(Error::bad_block(replica, error)),
        // The position advances only after a frame, so the next seq is the one that panicked.
        Err(panic) => Err(Error::poison(replica.position().seq + 1, &*panic)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replica_has_a_hash_secret() {
        let loaded = loaded_replica(&Replica::default().save(&[7; 16]), &[7; 16]).unwrap();
        assert!(new_replica().engine().has_hash_secret() && loaded.engine().has_hash_secret());
    }
}
