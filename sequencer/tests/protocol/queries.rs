//! Outcome queries. A query of a command that has not arrived *closes* its number: that command is never executed.

use crate::client::{Frames, logon, outcome};
use crate::harness::{CONNECTION, TestSequencer, command, new_order, takeover};
use messages::durability::Durability::{Fsync, Relaxed};
use messages::outcome_kind::OutcomeKind;
use messages::refusal_reason::RefusalReason;
use sequencer::client::rows::RowCallback;
use sequencer::client::{ClientSession, Logon};
use sequencer::ingress::intake::{Attached, Verdict};
use sequencer::limits::SESSION_WINDOW;
use sequencer::replica::Applied;
use sequencer::session::outcome::Outcome;

/// Returns the frame with which this logon queries a command number.
pub fn query(logon: Attached, number: u64) -> Vec<u8> {
    let Attached { session, epoch, .. } = logon;
    let mut client = ClientSession::new(Logon {
        session,
        epoch,
        next_number: u64::MAX,
        window: 1,
        next_event: 1,
        ..Logon::default()
    });
    let mut out = Frames::default();
    assert!(client.query(number, &mut out));
    let mut frame = out.0.remove(0);
    let acked_through = 8 + 8..8 + 16; // this client has acknowledged nothing
    frame[acked_through].fill(0);
    frame
}

fn query_results(node: &TestSequencer) -> Vec<(u64, Outcome)> {
    let executed = node.executed.0.iter();
    executed
        .filter_map(|(_, applied, _)| match applied {
            Applied::Queried { number, outcome } => Some((*number, *outcome)),
            _ => None,
        })
        .collect()
}

#[test]
fn a_query_of_an_executed_command_gives_its_outcome() {
    let mut node = TestSequencer::new(Fsync);
    let logon = node.log_on();
    node.send(&command(logon, 1, &new_order(11)));
    assert_eq!(node.send(&query(logon, 1)), Verdict::Stamp, "stamped after the command, so it finds it executed");
    node.settle();
    let (number, outcome) = query_results(&node)[0];
    assert_eq!((number, outcome.kind, outcome.seq, outcome.cl_ord_id), (1, OutcomeKind::Rejected, 3, 11));
    assert_eq!(outcome.events, 1);
}

#[test]
fn not_executed_closes_the_number_permanently_before_and_after_the_query_is_executed() {
    let mut node = TestSequencer::new(Fsync);
    let logon = node.log_on();
    assert_eq!(node.send(&query(logon, 1)), Verdict::Stamp);
    assert_eq!(node.send(&command(logon, 1, &new_order(1))), Verdict::InFlight, "the query's outcome is its response");
    assert_eq!(node.send(&command(logon, 2, &new_order(2))), Verdict::Stamp, "the closed number is skipped");
    node.advance_and_settle();
    assert_eq!(query_results(&node)[0].1.kind, OutcomeKind::NotExecuted);
    let Verdict::Repeat(outcome) = node.send(&command(logon, 1, &new_order(1))) else { panic!("no outcome") };
    assert_eq!((outcome.kind, outcome.seq), (OutcomeKind::NotExecuted, 3), "the seq of the query");
    assert_eq!(node.send(&query(logon, 1)), Verdict::Stamp);
    node.settle();
    assert_eq!(query_results(&node)[1], (1, outcome), "a second query gives the same outcome");
}

#[test]
fn querying_a_future_number_closes_only_that_number() {
    let mut node = TestSequencer::new(Fsync);
    let logon = node.log_on();
    assert_eq!(node.send(&query(logon, 3)), Verdict::Stamp);
    assert_eq!(node.send(&command(logon, 1, &new_order(1))), Verdict::Stamp);
    node.advance_and_settle();
    let mut node = node.restarted(Fsync);
    let logon = node.sequencer.open_session(takeover(logon.session), CONNECTION).expect("known");
    assert_eq!(node.send(&command(logon, 2, &new_order(2))), Verdict::Stamp);
    assert_eq!(node.send(&command(logon, 3, &new_order(3))), Verdict::InFlight);
    assert_eq!(node.send(&command(logon, 4, &new_order(4))), Verdict::Stamp);
    node.settle();
    let session = node.sequencer.replica().sessions().get(logon.session).expect("known").clone();
    assert_eq!(session.next_number, 5);
    let kinds: Vec<_> = (1..=4).map(|number| session.outcome(number).map(|outcome| outcome.kind)).collect();
    let rejected = Some(OutcomeKind::Rejected);
    assert_eq!(kinds, [rejected, rejected, Some(OutcomeKind::NotExecuted), rejected]);
    assert_eq!(node.replayed().state_hash(), node.sequencer.replica().state_hash());
}

#[test]
fn a_command_is_refused_explicitly_after_a_query_has_closed_the_refused_number() {
    let mut node = TestSequencer::new(Fsync);
    let logon = node.log_on();
    assert!(matches!(node.send(&command(logon, 2, &new_order(2))), Verdict::Refuse { expected: 1, .. }));
    (1..=2).for_each(|number| assert_eq!(node.send(&query(logon, number)), Verdict::Stamp));
    assert!(matches!(node.send(&command(logon, 4, &new_order(4))), Verdict::Refuse { expected: 3, .. }));
}

/// Sends all frames over one connection, and returns their verdicts.
fn deliver(out: &mut Frames, node: &mut TestSequencer) -> Vec<Verdict> {
    out.0.drain(..).map(|frame| node.send(&frame)).collect()
}

#[test]
fn a_query_lost_in_a_relaxed_crash_is_repeated_and_the_closed_command_is_never_resent() {
    let mut node = TestSequencer::new(Relaxed);
    node.advance_and_settle();
    let attached = node.log_on();
    node.advance_and_settle();
    let mut client = ClientSession::new(logon(attached, 1));
    let mut out = Frames::default();
    for id in 1..=3 {
        client.send(&new_order(id), &mut out);
    }
    out.0.clear(); // none of them arrives
    assert!(client.query(2, &mut out));
    assert_eq!(deliver(&mut out, &mut node), [Verdict::Stamp]);
    assert!(node.execute() > 0, "executed before it is persisted");
    client.read(&outcome(attached.session, 2, OutcomeKind::NotExecuted), 0, &mut RowCallback::new(|_| {}));
    let mut node = node.restarted(Relaxed);
    let attached = node.sequencer.open_session(takeover(attached.session), CONNECTION).expect("known");
    client.resume(logon(attached, 1), &mut out).expect("no acknowledged command is lost");
    assert_eq!(deliver(&mut out, &mut node), [Verdict::Stamp; 3], "the query, 1 and 3");
    node.settle();
    let session = node.sequencer.replica().sessions().get(attached.session).expect("known");
    assert_eq!(session.next_number, 4);
    assert_eq!(session.outcome(2).map(|outcome| outcome.kind), Some(OutcomeKind::NotExecuted));
}

#[test]
fn an_acknowledged_outcome_is_reported_as_forgotten() {
    let mut node = TestSequencer::new(Fsync);
    let logon = node.log_on();
    node.send(&command(logon, 1, &new_order(1)));
    node.send(&crate::harness::acknowledging(logon, 2, 1, &new_order(2)));
    node.send(&query(logon, 1));
    node.settle();
    assert_eq!(query_results(&node)[0].1.kind, OutcomeKind::Forgotten);
}

#[test]
fn an_invalid_query_is_refused_and_suppresses_no_later_refusal() {
    let mut node = TestSequencer::new(Fsync);
    let logon = node.log_on();
    let beyond = query(logon, SESSION_WINDOW + 1);
    let full = Verdict::Refuse { reason: RefusalReason::WindowFull, expected: 1 };
    assert_eq!(node.send(&beyond), full);
    let no_query = command(logon, 0, &new_order(1));
    assert_eq!(node.send(&no_query), Verdict::Refuse { reason: RefusalReason::BadFrame, expected: 1 });
    let gap = Verdict::Refuse { reason: RefusalReason::Gap, expected: 1 };
    assert_eq!(node.send(&command(logon, 2, &new_order(2))), gap);
    node.sequencer.set_intake_stopped(true);
    assert_eq!(
        node.send(&query(logon, 1)),
        Verdict::Refuse { reason: RefusalReason::IntakeStopped, expected: 1 },
        "it would have to be stamped"
    );
}

#[test]
fn a_query_from_a_replaced_logon_is_refused() {
    let mut node = TestSequencer::new(Fsync);
    let old = node.log_on();
    node.sequencer.open_session(takeover(old.session), CONNECTION).expect("known");
    let stale = Verdict::Refuse { reason: RefusalReason::StaleEpoch, expected: 1 };
    assert_eq!(node.send(&query(old, 1)), stale);
}
