//! A node that starts on a backup reuses no id from the log's lost tail, and recognises clients that saw that tail.

use crate::harness::{CONNECTION, SECOND_NS, TestSequencer, body, command, instrument, new_order, sell_order};
use crate::snapshots::assert_snapshots_match_replay;
use engine::event::Event;
use engine::message;
use messages::boolean::Boolean;
use messages::durability::Durability::{self, Fsync, Relaxed};
use sequencer::ingress::intake::{Attached, Claim};
use sequencer::replica::Replica;
use sequencer::replica::generation::IDS_PER_GENERATION;
use std::collections::BTreeSet;

const START_NS: i64 = 1_000 * SECOND_NS;
const YEAR_NS: i64 = 365 * 86_400 * SECOND_NS;

fn replayed(log: &[Vec<u8>]) -> Replica {
    let mut replica = Replica::default();
    for block in log {
        replica.apply_block(block, |_, _, _| {}).expect("a block that follows");
    }
    replica
}

/// Restores the backup of a year-old journal, `delay_ns` after the backup was taken.
fn restored(backup: &[Vec<u8>], durability: Durability, delay_ns: i64) -> TestSequencer {
    let mut replica = replayed(backup);
    replica.plan_generation(START_NS - YEAR_NS, START_NS + delay_ns).expect("ids are left");
    TestSequencer::recovered(durability, replica, backup.to_vec())
}

/// Opens a session that trades with itself.
fn trade(node: &mut TestSequencer) -> Attached {
    let logon = node.log_on();
    for (number, body) in (1..).zip([instrument(), new_order(1), sell_order(2)]) {
        let _ = node.send(&command(logon, number, &body));
    }
    node.advance_and_settle();
    node.advance_and_settle();
    logon
}

fn bust(node: &mut TestSequencer, trade_id: u64) -> bool {
    let logon = node.log_on();
    let bust = body(|bytes| message!(bust_trade_codec::BustTradeEncoder, bytes, |bust| { bust.trade_id(trade_id) }));
    let _ = node.send(&command(logon, 1, &bust));
    node.advance_and_settle();
    matches!(node.executed.0.last().expect("a frame").2[..], [Event::TradeBusted(_)])
}

fn claim_after_event(session: u32, last_event: u64) -> Claim {
    Claim { session, last_event: Some(last_event), ..Claim::default() }
}

#[test]
fn no_id_repeats_whichever_backup_is_restored_and_however_often() {
    for durability in [Fsync, Relaxed] {
        let mut node = TestSequencer::new(durability);
        let (mut backups, mut issued) = (Vec::new(), BTreeSet::new());
        for (round, chosen) in (1..).zip([0, 0, 2, 1, 5, 3, 8, 0]) {
            for _ in 0..2 {
                assert!(issued.insert(("session", u64::from(trade(&mut node).session))));
                let engine = node.sequencer.replica().engine();
                assert!(
                    issued.insert(("order", engine.last_order_id()))
                        && issued.insert(("trade", engine.last_trade_id()))
                );
                backups.push(node.log.clone());
            }
            let generation = node.sequencer.replica().generation();
            node = restored(&backups[chosen], durability, round * 10 * SECOND_NS);
            node.advance_and_settle();
            // A `relaxed` epoch reserves more session ids than the clock allows for in ten seconds.
            assert!(durability == Relaxed || node.sequencer.replica().generation() > generation);
        }
    }
}

#[test]
fn a_restart_keeps_the_generation_and_consecutive_ids() {
    let mut node = restored(&[], Fsync, SECOND_NS);
    let session = trade(&mut node).session;
    let (generation, order_id) = (node.sequencer.epoch(), node.sequencer.replica().engine().last_order_id());
    assert_eq!((session, order_id), (generation, u64::from(generation) * IDS_PER_GENERATION + 2));
    let mut node = node.restarted(Fsync);
    assert_eq!(trade(&mut node).session, session + 1);
    let replica = node.sequencer.replica();
    assert_eq!((replica.generation(), replica.engine().last_order_id()), (generation, order_id + 2));
}

#[test]
fn ids_stay_below_2_to_the_53_and_a_clock_that_is_behind_still_raises_them() {
    let mut node = restored(&[], Fsync, 134 * YEAR_NS);
    trade(&mut node);
    assert!(node.sequencer.replica().engine().last_trade_id() < 1 << 53);
    let generation = node.sequencer.epoch();
    assert!(replayed(&node.log).plan_generation(0, -YEAR_NS) > Some(generation + 1));
    assert_eq!(replayed(&node.log).plan_generation(0, 200 * YEAR_NS), None);
}

#[test]
fn trades_before_a_restore_can_be_busted_and_snapshots_match_a_replay() {
    let mut node = TestSequencer::new(Fsync);
    trade(&mut node);
    let mut node = restored(&node.log, Fsync, SECOND_NS);
    trade(&mut node);
    let trade_id = node.sequencer.replica().engine().last_trade_id();
    assert!(!bust(&mut node, 2) && !bust(&mut node, trade_id - 1), "skipped ids");
    assert!(bust(&mut node, 1) && bust(&mut node, trade_id));
    assert_snapshots_match_replay(&node.log);
}

#[test]
fn only_a_client_that_is_ahead_of_the_backup_has_lost_its_position() {
    let mut node = TestSequencer::new(Fsync);
    let session = trade(&mut node).session;
    let events = node.sequencer.replica().sessions().get(session).expect("the session").event_count;
    assert_eq!(node.sequencer.lost_position(&claim_after_event(session, events + 1)), None, "there was no restore");
    let mut node = restored(&node.log, Fsync, SECOND_NS);
    let named_claim = Claim { name: Some([b'a'; 64]), ..claim_after_event(0, 1) };
    for stage in ["before the epoch is executed", "after it", "after a restart"] {
        let lost = |claim: Claim| node.sequencer.lost_position(&claim);
        assert_eq!(lost(claim_after_event(session, events)), None, "{stage}");
        assert_eq!(lost(claim_after_event(session, events + 1)), Some(events), "{stage}");
        assert_eq!(lost(Claim { resumes: true, instance: 9, ..claim_after_event(session, 2) }), Some(2), "{stage}");
        assert_eq!((lost(claim_after_event(session + 1, 1)), lost(named_claim)), (Some(0), Some(0)), "{stage}");
        node.advance_and_settle();
        if stage == "after it" {
            node = node.restarted(Fsync);
        }
    }
    node.sequencer.open_session(claim_after_event(session, events), CONNECTION).expect("a logon");
    node.advance_and_settle();
    assert_eq!(
        node.sequencer.lost_position(&claim_after_event(session, events + 1)),
        None,
        "an event of this generation"
    );
}

#[test]
fn gateway_numbers_are_stale_from_a_restore_until_they_restart() {
    let mut node = TestSequencer::new(Fsync);
    let old = trade(&mut node).session;
    let is_stale = |node: &TestSequencer, id| node.sequencer.replica().sessions().get(id).expect("it").numbers.is_stale;
    assert!(!is_stale(&node, old));
    let mut node = restored(&node.log, Fsync, SECOND_NS);
    let new = node.log_on();
    for (number, restarts) in [(1, Boolean::False), (2, Boolean::True)] {
        let set = body(|bytes| {
            message!(set_numbers_codec::SetNumbersEncoder, bytes, |set| { set.next_in(1).restarts(restarts) })
        });
        let _ = node.send(&command(new, number, &set));
        node.advance_and_settle();
        assert_eq!((is_stale(&node, old), is_stale(&node, new.session)), (true, restarts == Boolean::False));
    }
}
