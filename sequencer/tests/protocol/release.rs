//! Release of stamped frames under each durability, and timestamps.

use crate::harness::{SECOND_NS, TestSequencer, command, new_order};
use messages::durability::Durability::{Fsync, Relaxed};
use sequencer::limits::{RELAXED_COMMIT_DELAY_NS, TIME_JUMP_NS_MAX};
use sequencer::replica::Replica;
use std::panic::{AssertUnwindSafe, catch_unwind};

#[test]
fn with_fsync_nothing_is_executed_before_its_block_is_committed() {
    let mut node = TestSequencer::new(Fsync);
    let logon = node.log_on();
    node.send(&command(logon, 1, &new_order(1)));
    assert_eq!(node.execute(), 0);
    let (index, _) = node.sequencer.next_block().expect("due at once");
    assert_eq!(node.execute(), 0, "handed over is not committed");
    node.send(&command(logon, 2, &new_order(2)));
    node.sequencer.persisted(index);
    assert_eq!(node.execute(), 3, "epoch, logon, first order; the second order came later");
    let positions = node.sequencer.positions();
    assert_eq!((positions.stamped, positions.released, positions.persisted, positions.executed), (4, 3, 3, 3));
}

#[test]
fn relaxed_executes_at_once_and_the_journal_follows_at_its_own_pace() {
    let mut node = TestSequencer::new(Relaxed);
    assert!(node.commit(), "the epoch");
    let logon = node.log_on();
    node.send(&command(logon, 1, &new_order(1)));
    assert_eq!(node.execute(), 3);
    assert!(node.sequencer.next_block().is_none(), "too young to be worth a commit");
    node.sequencer.advance_time(node.now_ns + RELAXED_COMMIT_DELAY_NS).expect("a small step");
    assert!(node.commit());
    assert_eq!(node.sequencer.positions().persisted, 3);
}

#[test]
fn a_relaxed_block_ages_while_the_clock_is_behind_the_log() {
    let mut node = TestSequencer::new(Relaxed);
    node.sequencer.advance_time(node.now_ns + SECOND_NS).expect("a small step");
    node.settle();
    let mut node = node.restarted(Relaxed); // its clock shows a second less than the last stamp
    assert!(node.commit(), "the epoch");
    node.log_on();
    assert!(!node.commit(), "too young");
    node.sequencer.advance_time(node.now_ns + RELAXED_COMMIT_DELAY_NS - 1).expect("a small step");
    assert!(!node.commit());
    node.sequencer.advance_time(node.now_ns + RELAXED_COMMIT_DELAY_NS).expect("a small step");
    assert!(node.commit());
    assert_eq!(node.sequencer.positions().persisted, node.sequencer.positions().stamped);
}

#[test]
fn even_relaxed_executes_nothing_before_the_epoch_opening_is_persisted() {
    let mut node = TestSequencer::new(Relaxed);
    let logon = node.log_on();
    node.send(&command(logon, 1, &new_order(1)));
    assert_eq!(node.execute(), 0);
    assert!(node.commit(), "due at once, however young");
    assert_eq!(node.execute(), 3);
}

#[test]
fn timestamps_never_decrease_and_an_idle_interval_stamps_a_tick() {
    let mut node = TestSequencer::new(Fsync);
    let logon = node.log_on();
    node.sequencer.advance_time(node.now_ns + SECOND_NS).expect("a small step");
    assert_eq!(node.sequencer.positions().stamped, 3, "a tick");
    node.sequencer.advance_time(node.now_ns - SECOND_NS).expect("an earlier time is ignored");
    node.send(&command(logon, 1, &new_order(1)));
    node.settle();
    assert_eq!(node.sequencer.replica().position().time_ns, node.now_ns + SECOND_NS);
}

#[test]
fn a_jump_of_the_clock_is_an_error() {
    let mut node = TestSequencer::new(Fsync);
    let jump = node.sequencer.advance_time(node.now_ns + TIME_JUMP_NS_MAX + 1).unwrap_err();
    assert_eq!(jump.from_ns, node.now_ns);
}

#[test]
fn a_restart_opens_a_new_epoch_without_moving_time_backwards() {
    let mut node = TestSequencer::new(Fsync);
    node.sequencer.advance_time(node.now_ns + 50 * SECOND_NS).expect("a small step");
    node.settle();
    let mut node = node.restarted(Fsync);
    node.settle();
    let position = node.sequencer.replica().position();
    assert_eq!((position.epoch, position.time_ns), (2, node.now_ns + 50 * SECOND_NS));
}

#[test]
#[should_panic(expected = "the journal went back from block 2 to 1")]
fn a_journal_that_goes_back_stops_the_sequencer() {
    let mut node = TestSequencer::new(Fsync);
    node.commit();
    node.log_on();
    node.commit();
    node.sequencer.persisted(1);
}

#[test]
#[should_panic(expected = "reported block 1 before it was given that block")]
fn a_commit_of_a_block_that_was_never_written_stops_the_sequencer() {
    TestSequencer::new(Fsync).sequencer.persisted(1);
}

#[test]
fn only_a_panic_within_a_command_leaves_its_seq_unfinished() {
    let mut node = TestSequencer::new(Fsync);
    let logon = node.log_on();
    node.send(&command(logon, 1, &new_order(1)));
    node.settle();
    assert_eq!(node.sequencer.replica().unfinished_seq(), None);

    let mut replica = Replica::default();
    replica.set_probe(|_| panic!("a fault in the engine"));
    let replay = || node.log.iter().all(|block| replica.apply_block(block, |_, _, _| {}).is_ok());
    assert!(catch_unwind(AssertUnwindSafe(replay)).is_err());
    assert_eq!(replica.unfinished_seq(), Some(3), "epoch, logon, order");
}
