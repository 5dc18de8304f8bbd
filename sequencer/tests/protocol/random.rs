//! For any interleaving of two clients' commands and queries, each command number has one outcome, and a replay of the
//! journal agrees.

use crate::harness::{CONNECTION, SECOND_NS, TestSequencer, acknowledging, new_order, takeover};
use crate::queries::query;
use crate::snapshots::assert_snapshots_match_replay;
use messages::durability::Durability::{self, Fsync, Relaxed};
use messages::outcome_kind::OutcomeKind;
use messages::refusal_reason::RefusalReason;
use proptest::prelude::*;
use sequencer::ingress::intake::Attached;
use sequencer::log::frame::SequencedFrame;
use sequencer::replica::{Applied, Replica};
use sequencer::session::outcome::Outcome;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Debug)]
enum Step {
    Send { client: usize, number: u64, salt: u64 },
    Query { client: usize, number: u64 },
    Disconnect,
    Wait { seconds: i64 },
    Commit,
    Execute,
    Restart,
    Crash,
    LogOnAgain { client: usize },
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        8 => (0..2_usize, 1..12_u64, 0..3_u64).prop_map(|(client, number, salt)| Step::Send { client, number, salt }),
        2 => (0..2_usize, 1..14_u64).prop_map(|(client, number)| Step::Query { client, number }),
        1 => Just(Step::Disconnect),
        1 => (1..40_i64).prop_map(|seconds| Step::Wait { seconds }),
        3 => Just(Step::Commit),
        3 => Just(Step::Execute),
        1 => Just(Step::Restart),
        1 => Just(Step::Crash),
        1 => (0..2_usize).prop_map(|client| Step::LogOnAgain { client }),
    ]
}

fn run(durability: Durability, steps: &[Step]) {
    let mut node = TestSequencer::new(durability);
    let mut logons = [node.log_on(), node.log_on()];
    node.advance_and_settle();
    let mut announced = BTreeSet::new();
    for step in steps {
        match step {
            Step::Send { client, number, salt } => {
                let logon = logons[*client];
                let acked = if *salt == 2 { number - 1 } else { 0 };
                let _ = node.send(&acknowledging(logon, *number, acked, &new_order(number * 10 + salt)));
            }
            Step::Query { client, number } => {
                let _ = node.send(&query(logons[*client], *number));
            }
            Step::Disconnect => drop(node.sequencer.disconnect(CONNECTION)),
            Step::Wait { seconds } => {
                node.now_ns += seconds * SECOND_NS;
                node.sequencer.advance_time(node.now_ns).expect("less than a minute");
            }
            Step::Commit => drop(node.commit()),
            Step::Execute => drop(node.execute()),
            Step::Restart | Step::Crash => {
                if matches!(step, Step::Restart) {
                    node.advance_and_settle();
                }
                announced.extend(node.opened_sessions());
                node = node.restarted(durability);
                let ids = logons.map(|logon| logon.session);
                logons = logons.map(|logon| node.log_on_again(logon));
                let fresh = logons.iter().map(|logon| logon.session).filter(|id| !ids.contains(id));
                assert!(fresh.into_iter().all(|id| !announced.contains(&id)), "an id was given twice");
            }
            Step::LogOnAgain { client } => {
                logons[*client] = node.log_on_again(logons[*client]);
            }
        }
    }
    node.settle();
    let replayed = node.replayed();
    assert_eq!(replayed.state_hash(), node.sequencer.replica().state_hash());
    assert_eq!(replayed.position(), node.sequencer.replica().position());
    assert_sessions_agree(&replayed, node.sequencer.replica());
    assert_outcomes_are_final(&node);
    assert_snapshots_match_replay(&node.log);
}

impl TestSequencer {
    /// Logs on to the session again, or to a new one if it has expired or was lost in a crash.
    fn log_on_again(&mut self, old: Attached) -> Attached {
        self.sequencer.open_session(takeover(old.session), CONNECTION).unwrap_or_else(|refused| {
            assert!(matches!(refused, RefusalReason::SessionExpired | RefusalReason::UnknownSession), "{refused:?}");
            self.log_on()
        })
    }

    /// Iterates over the sessions whose logon was executed.
    fn opened_sessions(&self) -> impl Iterator<Item = u32> {
        self.executed.0.iter().filter_map(|(_, applied, _)| match applied {
            Applied::SessionOpened { session, .. } => Some(*session),
            _ => None,
        })
    }
}

fn assert_sessions_agree(left: &Replica, right: &Replica) {
    assert_eq!(left.sessions().count(), right.sessions().count());
    for ((id, a), (right_id, b)) in left.sessions().iter().zip(right.sessions().iter()) {
        assert_eq!((id, a.epoch, a.open, a.expired), (right_id, b.epoch, b.open, b.expired));
        assert_eq!((a.next_number, a.outcome_count()), (b.next_number, b.outcome_count()));
        assert!((1..a.next_number + 20).all(|number| a.outcome(number) == b.outcome(number)));
    }
}

/// Checks that no number is executed twice, and that a reported outcome never changes.
fn assert_outcomes_are_final(node: &TestSequencer) {
    let mut results: BTreeMap<(u32, u64), (u64, OutcomeKind)> = BTreeMap::new();
    let mut replica = Replica::default();
    for block in &node.log {
        let check = |frame: &SequencedFrame, applied: Applied, after: &Replica| {
            let (session, seq) = (frame.command.session, frame.seq);
            match applied {
                Applied::Command => {
                    let kind = Outcome::of(seq, frame.time_ns, 0, after.events()).kind;
                    let before = results.insert((session, frame.command.number), (seq, kind));
                    assert_eq!(before, None, "executed twice, or after it was closed");
                }
                Applied::Queried { outcome, .. } if outcome.kind == OutcomeKind::Forgotten => {}
                Applied::Queried { number, outcome } => {
                    let result = (outcome.seq, outcome.kind);
                    assert_eq!(*results.entry((session, number)).or_insert(result), result);
                }
                _ => {}
            }
        };
        replica.apply_block(block, check).expect("a block that follows");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 256, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn every_number_has_one_outcome_and_replay_gives_the_same_sessions(
        steps in prop::collection::vec(step(), 1..80), fsync: bool,
    ) {
        run(if fsync { Fsync } else { Relaxed }, &steps);
    }

    #[test]
    fn decoding_arbitrary_bytes_never_panics(bytes in prop::collection::vec(any::<u8>(), 0..256)) {
        let _ = sequencer::log::frame::CommandFrame::read(&bytes);
        let _ = sequencer::log::frame::SequencedFrame::read(&bytes);
        let _ = sequencer::log::block::SealedBlock::read(&bytes);
    }
}
