//! Creates and loads replicas for this process, and applies blocks to them.

mod fault_injection;

use crate::error::Error;
use crate::secret::secret;
use engine::snapshot::SnapshotError;
use sequencer::log::frame::SequencedFrame;
use sequencer::replica::Replica;
use sequencer::replica::snapshot::ClusterId;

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
) -> Result<i32, Error> {
    let applied = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
        replica.apply_block(bytes, |frame, _, replica| on_frame(frame, replica))
    }));
    match applied {
        Ok(Ok(count)) => Ok(count as i32),
        Ok(Err(error)) => Err(Error::bad_block(replica, error)),
        Err(panic) => Err(Error::of_panic(Some(replica), &*panic)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::error::Code;
    use engine::{LOGIC_VERSION, message};
    use messages::durability::Durability;
    use sequencer::log::block::{Block, Stamp};

    #[test]
    fn a_panic_between_two_frames_blames_no_command() {
        let mut block = Block::default();
        block.clear();
        block.append_node_command(Stamp { seq: 1, time_ns: 1, epoch: 1 }, |body| {
            message!(open_epoch_codec::OpenEpochEncoder, body, |open| {
                open.epoch(1).logic_version(LOGIC_VERSION).durability(Durability::Fsync);
                open.first_session(1).session_expiry(0).keys_max_opt(None).default_key_life_opt(None)
            })
        });
        block.seal(1, 1, &Default::default());
        let error = apply_block(&mut new_replica(), block.bytes(), |_, _| panic!("a reader's fault")).unwrap_err();
        assert_eq!(error.code, Code::Panic, "{}", error.message);
    }

    #[test]
    fn a_replica_has_a_hash_secret() {
        let loaded = loaded_replica(&Replica::default().save(&[7; 16]), &[7; 16]).unwrap();
        assert!(new_replica().engine().has_hash_secret() && loaded.engine().has_hash_secret());
    }
}
