//! A snapshot taken after any block, plus the rest of the log, gives the same state as the whole log.

use crate::drop_copies::drop_copy;
use crate::harness::{TestSequencer, command, instrument, logoff, new_order, sell_order};
use crate::queries::query;
use engine::snapshot::{SnapshotError, SnapshotFault};
use messages::durability::Durability::Fsync;
use sequencer::replica::Replica;

const CLUSTER: [u8; 16] = *b"sixteen letters.";

fn replayed(log: &[Vec<u8>], mut replica: Replica) -> Replica {
    for block in log {
        replica.apply_block(block, |_, _, _| {}).expect("a block that follows");
    }
    replica
}

/// Asserts that a snapshot after any block of `log`, plus the later blocks, gives the same state as a full replay.
pub fn assert_snapshots_match_replay(log: &[Vec<u8>]) {
    let complete = replayed(log, Replica::default());
    for cut in 0..=log.len() {
        let saved = replayed(&log[..cut], Replica::default()).save(&CLUSTER);
        let loaded = Replica::load(&saved, &CLUSTER).expect("what was saved can be loaded");
        assert!(loaded.save(&CLUSTER) == saved);
        let rest = replayed(&log[cut..], loaded);
        assert_eq!(rest.state_hash(), complete.state_hash());
        assert_eq!(rest.engine().outcome_hash(), complete.engine().outcome_hash());
        assert!(rest.save(&CLUSTER) == complete.save(&CLUSTER));
    }
}

/// Returns a restarted sequencer with two sessions that have traded. One subscribes to the other, which has queried a
/// command number that it never used, and has logged off.
fn restarted_node() -> TestSequencer {
    let mut node = TestSequencer::new(Fsync);
    let (subscriber, source) = (node.log_on(), node.log_on());
    node.advance_and_settle();
    for (number, body) in (1..).zip([instrument(), new_order(1), new_order(2), drop_copy(source.session, true)]) {
        let _ = node.send(&command(subscriber, number, &body));
        node.advance_and_settle();
    }
    let _ = node.send(&command(source, 1, &sell_order(1)));
    let _ = node.send(&query(source, 5));
    node.advance_and_settle();
    let _ = node.send(&command(source, 2, &logoff()));
    node.advance_and_settle();
    node.settle();
    node.restarted(Fsync)
}

#[test]
fn a_replica_loaded_after_any_block_has_the_hashes_of_a_replay() {
    let mut node = restarted_node();
    node.advance_and_settle();
    node.settle();
    let replica = node.replayed();
    assert_eq!(replica.sessions().copies().iter().count(), 1);
    assert_eq!(replica.engine().live_orders(), 1);
    assert_snapshots_match_replay(&node.log);
}

#[test]
fn a_snapshot_of_another_journal_is_refused() {
    let saved = restarted_node().replayed().save(&CLUSTER);
    let refused = Replica::load(&saved, b"another cluster.").err();
    let offset = 40;
    assert_eq!(
        refused,
        Some(SnapshotError {
            section: *b"PLAC",
            offset,
            fault: SnapshotFault::Value("the snapshot belongs to another journal")
        })
    );
}

#[test]
fn a_corrupt_or_truncated_snapshot_is_refused() {
    let saved = restarted_node().replayed().save(&CLUSTER);
    for offset in 0..saved.len() {
        let mut bytes = saved.clone();
        bytes[offset] ^= 1;
        assert!(Replica::load(&bytes, &CLUSTER).is_err());
        assert!(Replica::load(&bytes[..offset], &CLUSTER).is_err());
    }
    assert!(Replica::load(&[saved, vec![0]].concat(), &CLUSTER).is_err());
}

#[test]
fn the_listing_seq_of_a_loaded_replica_is_that_of_its_snapshot() {
    let replica = restarted_node().replayed();
    assert!((1..replica.position().seq).contains(&replica.listing_seq()));
    let loaded = Replica::load(&replica.save(&CLUSTER), &CLUSTER).unwrap();
    assert_eq!(loaded.listing_seq(), replica.position().seq);
}
