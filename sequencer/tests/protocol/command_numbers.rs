//! Command numbers, session epochs and duplicates.

use crate::harness::{CONNECTION, TestSequencer, acknowledging, cancel, command, logoff, new_order, takeover};
use messages::durability::Durability::Fsync;
use messages::outcome_kind::OutcomeKind;
use messages::refusal_reason::RefusalReason;
use messages::session_end::SessionEnd;
use sequencer::ingress::intake::Verdict;
use sequencer::limits::SESSION_WINDOW;
use sequencer::replica::Applied;

fn refused(reason: RefusalReason, expected: u64) -> Verdict {
    Verdict::Refuse { reason, expected }
}

#[test]
fn the_next_number_is_stamped_and_a_higher_one_is_a_gap_that_consumes_nothing() {
    let mut node = TestSequencer::new(Fsync);
    let logon = node.log_on();
    assert_eq!(node.send(&command(logon, 2, &new_order(2))), refused(RefusalReason::Gap, 1));
    assert_eq!(node.send(&command(logon, 1, &new_order(1))), Verdict::Stamp);
    assert_eq!(node.send(&command(logon, 2, &new_order(2))), Verdict::Stamp);
}

#[test]
fn only_the_first_command_of_a_burst_after_a_gap_is_refused_explicitly() {
    let mut node = TestSequencer::new(Fsync);
    let logon = node.log_on();
    assert_eq!(node.send(&command(logon, 5, &new_order(5))), refused(RefusalReason::Gap, 1));
    assert_eq!(node.send(&command(logon, 6, &new_order(6))), Verdict::Drop);
    assert_eq!(node.send(&command(logon, 5, &new_order(5))), refused(RefusalReason::Gap, 1));
}

#[test]
fn a_duplicate_waits_until_the_original_is_executed_and_then_gets_its_outcome() {
    let mut node = TestSequencer::new(Fsync);
    let logon = node.log_on();
    let order = command(logon, 1, &new_order(1));
    assert_eq!(node.send(&order), Verdict::Stamp);
    assert_eq!(node.send(&order), Verdict::InFlight);
    node.commit();
    assert_eq!(node.send(&order), Verdict::InFlight, "committed is not yet executed");
    node.execute();
    let Verdict::Repeat(outcome) = node.send(&order) else { panic!("no outcome") };
    assert_eq!((outcome.kind, outcome.events, outcome.cl_ord_id), (OutcomeKind::Rejected, 1, 1), "no such instrument");
}

#[test]
fn a_number_used_for_another_body_is_refused_before_and_after_execution() {
    let mut node = TestSequencer::new(Fsync);
    let logon = node.log_on();
    node.send(&command(logon, 1, &new_order(1)));
    assert_eq!(node.send(&command(logon, 1, &cancel(1))), refused(RefusalReason::NumberReused, 2));
    node.commit();
    node.execute();
    assert_eq!(node.send(&command(logon, 1, &cancel(1))), refused(RefusalReason::NumberReused, 2));
}

#[test]
fn an_acknowledged_outcome_is_forgotten() {
    let mut node = TestSequencer::new(Fsync);
    let logon = node.log_on();
    node.send(&command(logon, 1, &new_order(1)));
    node.send(&acknowledging(logon, 2, 1, &new_order(2)));
    node.commit();
    node.execute();
    assert_eq!(node.send(&command(logon, 1, &new_order(1))), refused(RefusalReason::OutcomeForgotten, 3));
    assert!(matches!(node.send(&command(logon, 2, &new_order(2))), Verdict::Repeat(_)));
}

#[test]
fn a_new_logon_ends_the_old_one() {
    let mut node = TestSequencer::new(Fsync);
    let old = node.log_on();
    let new = node.sequencer.open_session(takeover(old.session), CONNECTION).expect("known");
    assert_eq!((new.epoch, new.replaced), (old.epoch + 1, CONNECTION));
    assert_eq!(node.send(&command(old, 1, &new_order(1))), refused(RefusalReason::StaleEpoch, 1));
    assert_eq!(node.send(&command(new, 1, &new_order(1))), Verdict::Stamp);
}

#[test]
fn a_command_from_another_connection_is_refused() {
    let mut node = TestSequencer::new(Fsync);
    let logon = node.log_on();
    let bytes = command(logon, 1, &new_order(1));
    let checked = node.sequencer.on_command(CONNECTION + 1, &bytes).expect("a frame");
    assert_eq!(checked.verdict, refused(RefusalReason::NotLoggedOn, 1));
}

#[test]
fn only_a_refusal_sent_to_the_same_connection_suppresses_the_rest_of_a_burst() {
    let mut node = TestSequencer::new(Fsync);
    let logon = node.log_on();
    let verdict_of = |node: &mut TestSequencer, connection, number| {
        let checked = node.sequencer.on_command(connection, &command(logon, number, &new_order(number)));
        checked.expect("a frame").verdict
    };
    let unknown = refused(RefusalReason::NotLoggedOn, 1);
    let verdicts =
        [(8, 3), (8, 4), (9, 5), (9, 6)].map(|(connection, number)| verdict_of(&mut node, connection, number));
    assert_eq!(verdicts, [unknown, Verdict::Drop, unknown, Verdict::Drop]);
    let gap = refused(RefusalReason::Gap, 1);
    assert_eq!([2, 3].map(|number| verdict_of(&mut node, CONNECTION, number)), [gap, Verdict::Drop]);
    node.sequencer.mark_refusal_unsent(logon.session);
    assert_eq!([7, 8].map(|number| verdict_of(&mut node, 9, number)), [unknown, Verdict::Drop]);
    assert_eq!([4, 5].map(|number| verdict_of(&mut node, CONNECTION, number)), [gap, Verdict::Drop]);
}

#[test]
fn unknown_sessions_and_corrupt_bodies_are_refused() {
    let mut node = TestSequencer::new(Fsync);
    let logon = node.log_on();
    let mut corrupt = command(logon, 1, &new_order(1));
    *corrupt.last_mut().expect("bytes") ^= 1;
    assert_eq!(node.send(&corrupt), refused(RefusalReason::BadCrc, 1));
    let unknown_session = sequencer::ingress::intake::Attached { session: 99, ..logon };
    assert_eq!(node.send(&command(unknown_session, 1, &new_order(1))), refused(RefusalReason::NotLoggedOn, 0));
    assert_eq!(node.sequencer.open_session(takeover(99), CONNECTION).unwrap_err(), RefusalReason::UnknownSession);
}

#[test]
fn unacknowledged_commands_are_bounded_by_the_window() {
    let mut node = TestSequencer::new(Fsync);
    let logon = node.log_on();
    for number in 1..=SESSION_WINDOW {
        assert_eq!(node.send(&command(logon, number, &new_order(number))), Verdict::Stamp);
        if number % 4096 == 0 {
            while node.commit() || node.execute() > 0 {}
        }
    }
    let next = SESSION_WINDOW + 1;
    assert_eq!(node.send(&command(logon, next, &new_order(next))), refused(RefusalReason::WindowFull, next));
    assert_eq!(node.send(&acknowledging(logon, next, 1, &new_order(next))), Verdict::Stamp);
}

#[test]
fn a_stopped_intake_refuses_new_commands_and_still_responds_to_duplicates() {
    let mut node = TestSequencer::new(Fsync);
    let logon = node.log_on();
    node.send(&command(logon, 1, &new_order(1)));
    while node.commit() || node.execute() > 0 {}
    node.sequencer.set_intake_stopped(true);
    assert_eq!(node.send(&command(logon, 2, &new_order(2))), refused(RefusalReason::IntakeStopped, 2));
    assert!(matches!(node.send(&command(logon, 1, &new_order(1))), Verdict::Repeat(_)));
    node.sequencer.set_intake_stopped(false);
    assert_eq!(node.send(&command(logon, 2, &new_order(2))), Verdict::Stamp);
}

#[test]
fn no_command_is_accepted_after_a_logoff() {
    let mut node = TestSequencer::new(Fsync);
    let logon = node.log_on();
    assert_eq!(node.send(&command(logon, 1, &logoff())), Verdict::Stamp);
    assert_eq!(node.send(&command(logon, 2, &new_order(2))), refused(RefusalReason::NotLoggedOn, 2));
    node.settle();
    let end = SessionEnd::Logoff;
    let closed = Applied::SessionClosed { session: logon.session, epoch: logon.epoch, end };
    assert!(node.executed.0.iter().any(|(_, applied, _)| *applied == closed));
}

#[test]
fn a_lost_connection_ends_each_of_its_logons_once() {
    let mut node = TestSequencer::new(Fsync);
    let logons = [node.log_on(), node.log_on(), node.log_on()];
    assert!(node.sequencer.disconnect(CONNECTION));
    assert!(node.sequencer.disconnect(CONNECTION));
    node.settle();
    let ends =
        node.executed.0.iter().filter(|(_, applied, _)| matches!(applied, Applied::SessionClosed { .. })).count();
    assert_eq!(ends, logons.len());
}

#[test]
fn command_numbers_and_stored_outcomes_survive_a_restart() {
    let mut node = TestSequencer::new(Fsync);
    let logon = node.log_on();
    node.send(&command(logon, 1, &new_order(1)));
    node.settle();
    let mut node = node.restarted(Fsync);
    assert_eq!(node.send(&command(logon, 2, &new_order(2))), refused(RefusalReason::NotLoggedOn, 2));
    let new_logon = node.sequencer.open_session(takeover(logon.session), CONNECTION).expect("known");
    assert_eq!(new_logon.epoch, logon.epoch + 1);
    assert!(matches!(node.send(&command(new_logon, 1, &new_order(1))), Verdict::Repeat(_)));
    assert_eq!(node.send(&command(new_logon, 2, &new_order(2))), Verdict::Stamp);
    let fresh = node.log_on();
    assert_eq!(fresh.session, logon.session + 1, "an id is never reused");
}

#[test]
fn a_command_that_acknowledges_itself_is_refused_because_its_outcome_would_be_lost() {
    let mut node = TestSequencer::new(Fsync);
    let logon = node.log_on();
    assert_eq!(node.send(&acknowledging(logon, 1, 1, &new_order(1))), refused(RefusalReason::BadFrame, 1));
    assert_eq!(node.send(&command(logon, 1, &new_order(1))), Verdict::Stamp);
}
