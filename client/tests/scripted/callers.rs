//! Each caller of a session gets its own response or error, also while missed events are outstanding.

use super::*;
use client::error::NOT_SENT;
use client::event_queue::{Position, Reservation};
use messages::outcome_kind::OutcomeKind;
use sequencer::throttle::message::Priority;

const CANCELLED: u8 = messages::cancelled_codec::SBE_TEMPLATE_ID as u8;
const OUTCOME: u8 = messages::outcome_codec::SBE_TEMPLATE_ID as u8;
const MISSED: u8 = messages::events_missed_codec::SBE_TEMPLATE_ID as u8;
/// The slot of the only session.
const SLOT: Slot = 0;

impl Script {
    /// Returns a client that has missed this many events, and whose recorder is silent.
    fn returning(missed: u64) -> (Self, SharedWire) {
        let mut script = Self::new(Config { recorders: 1, ..Config::default() });
        let wire = script.accept(NODE, None);
        script.log_on(&wire, 1, missed, None);
        (script, wire)
    }

    fn idle(&mut self, wire: &SharedWire, seconds: i64) {
        for _ in 0..10 * seconds {
            heartbeat(wire);
            self.now_ns += 99 * MS_NS;
            self.run(1);
        }
    }

    fn submit(&mut self) -> u64 {
        self.link.push_body(SLOT, &[0; 8]).unwrap().unwrap()
    }

    fn call(&mut self) -> (Wait, Reservation) {
        let number = self.submit();
        let reservation = self.link.reserve(SLOT, number);
        (self.wait(Goal::Response(SLOT, reservation)), reservation)
    }

    fn wait(&self, goal: Goal) -> Wait {
        Wait::new(goal, 10 * SECOND_NS, self.now_ns)
    }

    fn check(&mut self, mut wait: Wait) -> Result<bool, Error> {
        wait.check(&mut self.link, self.now_ns)
    }

    fn finish(&mut self, (wait, reservation): (Wait, Reservation)) -> Vec<(EventRow, Position)> {
        assert_eq!(self.check(wait), Ok(true));
        let mut taken = Vec::new();
        self.link.take_reserved(SLOT, reservation, |row, position| taken.push((*row, position)));
        taken
    }

    /// Polls, and returns each row's kind and command number.
    fn polled(&mut self) -> Vec<(u8, u64)> {
        self.poll(SLOT).unwrap().iter().map(|row| (row.kind, row.number)).collect()
    }

    fn last_event(&self) -> u64 {
        self.link.session(SLOT).events().last_taken().number
    }

    fn log_on_again(&mut self, wire: &SharedWire, next_event: u64) {
        self.link.close_session(SLOT);
        self.link.log_on(SLOT, self.now_ns).unwrap();
        open(wire, 1, next_event, None);
        self.run(2);
    }
}

/// Sends one event for each command number; 0 for an unsolicited one.
fn respond(wire: &SharedWire, numbers: &[u64]) {
    wire.borrow_mut().responses.extend(numbers.iter().map(|number| cancelled(1, *number)));
}

fn unknown(result: Result<bool, Error>) -> (u64, u64) {
    match result {
        Err(Error::OutcomeUnknown { commands, .. }) => (commands.first, commands.last),
        other => panic!("{other:?}"),
    }
}

#[test]
fn results_pass_a_gap_whose_recorder_is_away_but_polled_events_do_not() {
    let (mut script, wire) = Script::returning(5);
    let (first, _, interrupted) = (script.call(), script.submit(), script.call());
    respond(&wire, &[0, 1, 2, 3, 0]);
    script.idle(&wire, 3);
    assert_eq!(script.check(first.0), Ok(false), "the recorder may be about to respond");
    script.idle(&wire, 3);
    assert!(matches!(script.finish(first)[..], [(EventRow { kind: CANCELLED, number: 1, .. }, _)]));
    let taken = script.finish(interrupted);
    script.link.put_back(SLOT, taken.into_iter());
    assert_eq!((script.polled(), script.last_event()), (vec![(OUTCOME, 2)], 0));
    script.idle(&wire, 30);
    assert_eq!(script.polled(), [(MISSED, 0), (CANCELLED, 0), (CANCELLED, 2), (CANCELLED, 3), (CANCELLED, 0)]);
    assert_eq!(script.last_event(), 10);
}

#[test]
fn without_early_outcomes_a_response_waits_for_the_gap() {
    let (mut script, wire) = Script::returning(5);
    script.link.has_early_outcomes = false;
    respond(&wire, &[script.submit()]);
    script.idle(&wire, 8);
    assert_eq!(script.polled(), []);
}

#[test]
fn held_events_outlast_a_second_logon_unless_a_crash_has_undone_them() {
    for (next_event, expected) in [(11, vec![(MISSED, 5), (CANCELLED, 0), (MISSED, 3)]), (4, vec![(MISSED, 3)])] {
        let (mut script, wire) = Script::returning(5);
        let call = script.call();
        respond(&wire, &[1, 0]);
        script.idle(&wire, 6);
        script.finish(call);
        script.log_on_again(&wire, next_event);
        script.idle(&wire, 31);
        let rows: Vec<_> = script.poll(SLOT).unwrap().iter().map(|row| (row.kind, row.quantity)).collect();
        assert_eq!((rows, script.last_event()), (expected, next_event - 1));
    }
}

#[test]
fn a_timeout_names_the_callers_command_and_close_still_reports_the_others() {
    let (mut script, wire) = Script::returning(0);
    let (_, second, third) = (script.submit(), script.call(), script.call());
    script.idle(&wire, 11);
    assert_eq!([second, third].map(|(wait, _)| unknown(script.check(wait))), [(2, 2), (3, 3)]);
    assert_eq!(unknown(script.check(Wait::new(Goal::Delivered(SLOT), 0, script.now_ns))).0, 1);
    assert_eq!(script.link.is_writable(SLOT, script.now_ns), Err(Error::NotConnected), "it is closing");
}

#[test]
fn an_outage_gives_each_call_its_own_command_or_says_that_it_was_not_sent() {
    let (mut script, wire) = Script::returning(0);
    let (calls, unsent) = ([script.call(), script.call()], script.wait(Goal::Capacity(SLOT, Priority::Normal)));
    wire.borrow_mut().is_abandoned = true;
    assert_eq!(script.check(unsent), Ok(false));
    script.now_ns += 31 * SECOND_NS;
    assert!(matches!(script.check(unsent), Err(Error::Disconnected(text)) if text.ends_with(NOT_SENT)));
    assert_eq!(calls.map(|(wait, _)| unknown(script.check(wait))), [(1, 1), (2, 2)]);
}

#[test]
fn all_queries_get_the_outcome_of_a_timed_out_command_that_the_node_has_forgotten() {
    let (mut script, wire) = Script::returning(0);
    let (wait, reservation) = script.call();
    script.idle(&wire, 11);
    unknown(script.check(wait));
    script.link.release(SLOT, reservation);
    respond(&wire, &[1]);
    let queries = [(); 2].map(|()| script.link.reserve_outcome(SLOT, 1));
    let body =
        encoded(64, |buffer| message!(outcome_codec::OutcomeEncoder, buffer, |it| it.kind(OutcomeKind::Forgotten)));
    wire.borrow_mut().responses.push_back(event(1, 1, &body));
    for query in queries {
        let (row, _) = script.finish((script.wait(Goal::Outcome(SLOT, query)), query))[0];
        assert_eq!((row.outcome, row.order_id), (OutcomeKind::Accepted as u8, 1));
    }
    assert_eq!(script.polled(), [(CANCELLED, 1)]);
}

#[test]
fn a_call_from_before_a_close_does_not_get_the_response_to_its_reused_number() {
    let (mut script, wire) = Script::returning(0);
    let (earlier, _) = script.call();
    script.log_on_again(&wire, 1);
    let later = script.call();
    respond(&wire, &[1]);
    assert_eq!(script.check(earlier), Err(Error::NotConnected));
    assert_eq!(script.finish(later).len(), 1);
}

#[test]
fn close_keeps_the_events_in_the_inbox_and_in_the_connection() {
    let (mut script, wire) = Script::returning(0);
    respond(&wire, &[0]);
    script.run(2);
    respond(&wire, &[0]);
    script.link.close();
    assert_eq!((script.polled().len(), script.last_event()), (2, 2));
}

#[test]
fn the_slot_of_a_removed_ready_session_is_skipped_or_reported_once_for_its_successor() {
    let (mut script, wire, slots) = two_sessions();
    slots.into_iter().for_each(|slot| script.link.remove_session(slot));
    for session in [3, 4] {
        let slot = script.log_on(&wire, session, 0, None);
        wire.borrow_mut().responses.push_back(cancelled(session, 0));
        script.run(2);
        assert_eq!((script.link.take_ready(), script.link.take_ready()), (Some(slot), None));
    }
}
