//! The client session core against a sequencer, exchanging only bytes.

use crate::harness::{CONNECTION, TestSequencer, new_order, takeover};
use engine::message;
use messages::durability::Durability::Fsync;
use messages::outcome_kind::OutcomeKind;
use messages::refusal_reason::RefusalReason;
use messages::{challenge_codec, event_codec, event_flags::EventFlags, refused_codec};
use sequencer::client::rows::{RowCallback, RowSink};
use sequencer::client::{
    ClientSession, FrameOutput, Logon, RESEND_DELAY_NS, RESPONSE_TIMEOUT_NS, SessionError, TIMEOUT_RETRIES_MAX,
};
use sequencer::ingress::intake::{Attached, Verdict};
use sequencer::log::frame::{CommandFrame, MESSAGE_HEADER_BYTES, aligned};

/// The frames that a client has sent.
#[derive(Default)]
pub struct Frames(pub Vec<Vec<u8>>);

impl FrameOutput for Frames {
    fn push(&mut self, bytes_max: usize, write: impl FnOnce(&mut [u8]) -> usize) {
        let mut frame = vec![0; bytes_max];
        let length = write(&mut frame);
        frame.truncate(length);
        self.0.push(frame);
    }
}

impl Frames {
    fn numbers(&self) -> Vec<u64> {
        self.0.iter().map(|frame| CommandFrame::read(frame).expect("a frame").number).collect()
    }

    fn take(&mut self) -> Vec<u64> {
        let numbers = self.numbers();
        self.0.clear();
        numbers
    }
}

/// Returns a sink that discards all rows.
fn discard() -> impl RowSink {
    RowCallback::new(|_| {})
}

pub fn logon(attached: Attached, next_number: u64) -> Logon {
    Logon {
        session: attached.session,
        epoch: attached.epoch,
        next_number,
        window: 8,
        next_event: 1,
        ..Logon::default()
    }
}

pub fn refused(session: u32, number: u64, expected: u64, reason: RefusalReason) -> Vec<u8> {
    let mut buffer = vec![0; aligned(MESSAGE_HEADER_BYTES + refused_codec::SBE_BLOCK_LENGTH as usize)];
    message!(refused_codec::RefusedEncoder, buffer, |refused| {
        refused.number(number).expected(expected).session(session).reason(reason)
    });
    buffer
}

/// Returns an `Outcome` event, the response to a duplicate or a query.
pub fn outcome(session: u32, number: u64, kind: OutcomeKind) -> Vec<u8> {
    let header = MESSAGE_HEADER_BYTES + event_codec::SBE_BLOCK_LENGTH as usize;
    let mut buffer = vec![0; 128];
    let body = &mut buffer[header..];
    let length = message!(outcome_codec::OutcomeEncoder, body, |response| {
        response.cl_ord_id(number).order_id(0).events(1).kind(kind).reason(1)
    });
    let mut flags = EventFlags::default();
    flags.set_last(true).set_repeated(true);
    message!(event_codec::EventEncoder, buffer, |event| {
        event.seq(number).time(1).number(number).session(session).epoch(1).index(0);
        event.body_length(length as u16).durability(Fsync).flags(flags)
    });
    buffer.truncate(aligned(header + length));
    buffer
}

fn logged_on_client(node: &mut TestSequencer) -> (Attached, ClientSession, Frames) {
    let attached = node.log_on();
    (attached, ClientSession::new(logon(attached, 1)), Frames::default())
}

#[test]
fn frames_are_stamped_in_the_order_sent() {
    let mut node = TestSequencer::new(Fsync);
    let (_, mut client, mut out) = logged_on_client(&mut node);
    for id in 1..=3 {
        client.send(&new_order(id), &mut out);
    }
    assert_eq!(out.numbers(), [1, 2, 3]);
    assert!(out.0.iter().all(|frame| node.send(frame) == Verdict::Stamp));
    assert_eq!((client.next_number(), client.acked_through(), client.window_remaining()), (4, 0, 5));
}

#[test]
fn a_gap_triggers_a_resend_from_the_expected_number() {
    let mut node = TestSequencer::new(Fsync);
    let (attached, mut client, mut out) = logged_on_client(&mut node);
    for id in 1..=4 {
        client.send(&new_order(id), &mut out);
    }
    out.take();
    client.read(
        &refused(attached.session, 3, 2, RefusalReason::Gap),
        10,
        &mut RowCallback::new(|_| panic!("no event")),
    );
    client.tick(10, &mut out);
    assert_eq!(out.take(), [2, 3, 4]);
    client.tick(1_000, &mut out);
    assert!(out.take().is_empty(), "once for each refusal");
}

#[test]
fn commands_refused_for_capacity_are_resent_after_a_delay() {
    let mut node = TestSequencer::new(Fsync);
    let (attached, mut client, mut out) = logged_on_client(&mut node);
    client.send(&new_order(1), &mut out);
    out.take();
    for reason in [RefusalReason::WindowFull, RefusalReason::IntakeStopped] {
        client.read(&refused(attached.session, 1, 1, reason), 50, &mut RowCallback::new(|_| panic!("no event")));
        client.tick(50 + RESEND_DELAY_NS - 1, &mut out);
        assert!(out.take().is_empty());
        client.tick(50 + RESEND_DELAY_NS, &mut out);
        assert_eq!(out.take(), [1]);
        assert_eq!(client.take_error(), None);
    }
}

#[test]
fn an_error_that_resending_cannot_repair_is_reported_once() {
    let mut node = TestSequencer::new(Fsync);
    let (attached, mut client, _) = logged_on_client(&mut node);
    let number_reused = SessionError::Refused { number: 1, reason: RefusalReason::NumberReused };
    for (reason, error) in [
        (RefusalReason::StaleEpoch, SessionError::TakenOver),
        (RefusalReason::NotLoggedOn, SessionError::LoggedOff),
        (RefusalReason::NumberReused, number_reused),
    ] {
        client.read(&refused(attached.session, 1, 2, reason), 0, &mut RowCallback::new(|_| panic!("no event")));
        assert_eq!(client.take_error(), Some(error));
        assert_eq!(client.take_error(), None);
    }
}

#[test]
fn a_new_logon_resends_exactly_the_pending_commands() {
    let mut node = TestSequencer::new(Fsync);
    let (attached, mut client, mut out) = logged_on_client(&mut node);
    for id in 1..=3 {
        client.send(&new_order(id), &mut out);
    }
    let mut rows = Vec::new();
    client.read(
        &outcome(attached.session, 1, OutcomeKind::Rejected),
        0,
        &mut RowCallback::new(|row| rows.push((row.number, row.cl_ord_id))),
    );
    assert_eq!((rows, client.acked_through()), (vec![(1, 1)], 1));
    out.take();
    let new_logon = node.sequencer.open_session(takeover(attached.session), CONNECTION).expect("known");
    assert_eq!(client.resume(logon(new_logon, 2), &mut out), Ok(()));
    assert_eq!(out.numbers(), [2, 3]);
    assert!(out.0.iter().all(|frame| CommandFrame::read(frame).expect("a frame").session_epoch == new_logon.epoch));
    let lost = client.resume(logon(new_logon, 1), &mut out);
    assert_eq!(lost, Err(SessionError::Lost { first: 1, last: 1 }), "an acknowledged command is lost");
}

/// Advances time to `end_ns` in steps of 0.1 s, and returns the command numbers sent meanwhile.
fn run_until(client: &mut ClientSession, out: &mut Frames, now_ns: &mut i64, end_ns: i64) -> Vec<u64> {
    while *now_ns < end_ns {
        *now_ns += RESPONSE_TIMEOUT_NS / 10;
        client.tick(*now_ns, out);
    }
    out.take()
}

#[test]
fn timeouts_resend_with_exponential_backoff_and_then_report_an_unknown_outcome() {
    let mut node = TestSequencer::new(Fsync);
    let (_, mut client, mut out) = logged_on_client(&mut node);
    let mut now_ns = 1_000 * RESPONSE_TIMEOUT_NS;
    client.tick(now_ns, &mut out);
    client.send(&new_order(1), &mut out);
    client.send(&new_order(2), &mut out);
    out.take();
    client.tick(now_ns, &mut out);
    let start_ns = now_ns;
    for retry in 0..TIMEOUT_RETRIES_MAX {
        let due_ns = start_ns + RESPONSE_TIMEOUT_NS * ((2 << retry) - 1);
        assert_eq!(run_until(&mut client, &mut out, &mut now_ns, due_ns), [1, 2]);
        assert_eq!(client.take_error(), None);
    }
    run_until(&mut client, &mut out, &mut now_ns, start_ns + RESPONSE_TIMEOUT_NS * ((2 << TIMEOUT_RETRIES_MAX) - 1));
    assert_eq!(client.take_error(), Some(SessionError::OutcomeUnknown { first: 1, last: 2 }));
    let until_ns = now_ns + RESPONSE_TIMEOUT_NS;
    assert_eq!(run_until(&mut client, &mut out, &mut now_ns, until_ns), [1, 2], "resending continues");
}

#[test]
fn a_response_resets_the_timeout_and_an_idle_client_sends_nothing() {
    let mut node = TestSequencer::new(Fsync);
    let (attached, mut client, mut out) = logged_on_client(&mut node);
    client.send(&new_order(1), &mut out);
    client.send(&new_order(2), &mut out);
    out.take();
    let mut now_ns = 0;
    client.tick(now_ns, &mut out);
    assert!(run_until(&mut client, &mut out, &mut now_ns, RESPONSE_TIMEOUT_NS * 9 / 10).is_empty());
    client.read(&outcome(attached.session, 1, OutcomeKind::Accepted), now_ns, &mut discard());
    assert!(run_until(&mut client, &mut out, &mut now_ns, RESPONSE_TIMEOUT_NS * 18 / 10).is_empty());
    assert_eq!(run_until(&mut client, &mut out, &mut now_ns, RESPONSE_TIMEOUT_NS * 2), [2]);
    client.read(&outcome(attached.session, 2, OutcomeKind::Accepted), now_ns, &mut discard());
    assert!(run_until(&mut client, &mut out, &mut now_ns, RESPONSE_TIMEOUT_NS * 100).is_empty());
    client.send(&new_order(3), &mut out);
    assert_eq!(
        run_until(&mut client, &mut out, &mut now_ns, RESPONSE_TIMEOUT_NS * 1009 / 10),
        [3],
        "the timeout starts with the command"
    );
}

#[test]
fn a_new_challenge_reports_the_logon_as_lost() {
    let mut node = TestSequencer::new(Fsync);
    let (_, mut client, _) = logged_on_client(&mut node);
    let mut challenge = vec![0; MESSAGE_HEADER_BYTES + challenge_codec::SBE_BLOCK_LENGTH as usize];
    message!(challenge_codec::ChallengeEncoder, challenge, |challenge_fields| challenge_fields
        .correlation_id(1)
        .nonce(&[7; 32]));
    client.read(&challenge, 0, &mut discard());
    assert_eq!(client.take_error(), Some(SessionError::LoggedOff));
}

#[test]
fn a_query_is_resent_until_its_response_arrives() {
    let mut node = TestSequencer::new(Fsync);
    let (attached, mut client, mut out) = logged_on_client(&mut node);
    assert!(!client.query(1, &mut out), "no command has had this number");
    client.send(&new_order(1), &mut out);
    assert!(client.query(1, &mut out));
    assert_eq!(out.take(), [1, 0]);
    let new_logon = node.sequencer.open_session(takeover(attached.session), CONNECTION).expect("known");
    client.resume(logon(new_logon, 1), &mut out).expect("nothing lost");
    assert_eq!(CommandFrame::read(&out.0[1]).expect("a frame").queried(), Some(1));
    assert_eq!(out.take(), [1, 0]);
    let mut outcomes = Vec::new();
    client.read(
        &outcome(attached.session, 1, OutcomeKind::Accepted),
        0,
        &mut RowCallback::new(|row| outcomes.push(row.outcome)),
    );
    assert_eq!(outcomes, [OutcomeKind::Accepted as u8]);
    client.resume(logon(new_logon, 2), &mut out).expect("nothing lost");
    assert!(out.take().is_empty());
}

#[test]
fn a_closed_number_is_not_resent_and_does_not_acknowledge_earlier_ones() {
    let mut node = TestSequencer::new(Fsync);
    let (attached, mut client, mut out) = logged_on_client(&mut node);
    for id in 1..=3 {
        client.send(&new_order(id), &mut out);
    }
    out.take();
    client.read(&outcome(attached.session, 2, OutcomeKind::NotExecuted), 0, &mut discard());
    assert_eq!(client.acked_through(), 0);
    client.read(&refused(attached.session, 1, 1, RefusalReason::Gap), 0, &mut RowCallback::new(|_| panic!("no event")));
    client.tick(0, &mut out);
    assert_eq!(out.take(), [1, 3]);
    client.read(&outcome(attached.session, 1, OutcomeKind::Accepted), 0, &mut discard());
    assert_eq!(client.acked_through(), 2);
    client.read(&outcome(attached.session, 1, OutcomeKind::Forgotten), 0, &mut discard());
    client.read(&outcome(attached.session, 3, OutcomeKind::Accepted), 0, &mut discard());
    assert_eq!((client.acked_through(), client.window_remaining()), (3, 8));
}

#[test]
fn a_new_logon_queries_closed_numbers_again_and_waits_for_the_log_to_confirm_them() {
    let mut node = TestSequencer::new(Fsync);
    let (attached, mut client, mut out) = logged_on_client(&mut node);
    for id in 1..=4 {
        client.send(&new_order(id), &mut out);
    }
    out.take();
    client.read(&outcome(attached.session, 2, OutcomeKind::NotExecuted), 0, &mut discard());
    let new_logon = node.sequencer.open_session(takeover(attached.session), CONNECTION).expect("known");
    client.resume(logon(new_logon, 1), &mut out).expect("nothing lost");
    assert_eq!(CommandFrame::read(&out.0[0]).expect("a frame").queried(), Some(2));
    assert_eq!(out.take(), [0, 1, 3, 4], "the query precedes the later commands");
    client.read(&outcome(attached.session, 1, OutcomeKind::Accepted), 0, &mut discard());
    assert_eq!(client.acked_through(), 1, "this log may not know yet that 2 is closed");
    client.read(
        &refused(attached.session, 0, 2, RefusalReason::IntakeStopped),
        0,
        &mut RowCallback::new(|_| panic!("no event")),
    );
    client.tick(RESEND_DELAY_NS, &mut out);
    assert_eq!(out.take(), [0, 3, 4], "the query is resent until it has a response");
    client.read(&outcome(attached.session, 2, OutcomeKind::NotExecuted), 0, &mut discard());
    assert_eq!(client.acked_through(), 2);
    client.resume(logon(new_logon, 3), &mut out).expect("nothing lost");
    assert_eq!(out.take(), [3, 4]);
}

#[test]
fn a_refusal_does_not_keep_a_skipped_command_from_being_resent() {
    for is_refused_first in [true, false] {
        let mut node = TestSequencer::new(Fsync);
        let (attached, mut client, mut out) = logged_on_client(&mut node);
        for id in 1..=3 {
            client.send(&new_order(id), &mut out);
        }
        out.take();
        let refusal = refused(attached.session, 3, 3, RefusalReason::IntakeStopped);
        let response = outcome(attached.session, 2, OutcomeKind::Accepted);
        for message in if is_refused_first { [&refusal, &response] } else { [&response, &refusal] } {
            client.read(message, 0, &mut discard());
        }
        client.tick(RESEND_DELAY_NS, &mut out);
        assert_eq!(out.take(), [1, 2, 3]);
    }
}

#[test]
fn a_gap_at_an_acknowledged_command_reports_it_as_lost() {
    let mut node = TestSequencer::new(Fsync);
    let (attached, mut client, mut out) = logged_on_client(&mut node);
    for id in 1..=3 {
        client.send(&new_order(id), &mut out);
    }
    out.take();
    for number in 1..=2 {
        client.read(&outcome(attached.session, number, OutcomeKind::Accepted), 0, &mut discard());
    }
    client.read(
        &refused(attached.session + 1, 3, 2, RefusalReason::Gap),
        0,
        &mut RowCallback::new(|_| panic!("no event")),
    );
    assert_eq!(client.take_error(), None, "the refusal is for another session");
    client.tick(0, &mut out);
    out.take();
    client.read(&refused(attached.session, 3, 2, RefusalReason::Gap), 0, &mut RowCallback::new(|_| panic!("no event")));
    assert_eq!(client.take_error(), Some(SessionError::Lost { first: 2, last: 2 }));
    client.tick(0, &mut out);
    assert!(out.take().is_empty(), "resending cannot repair the loss");
}

#[test]
fn corrupt_or_truncated_messages_cause_no_panic() {
    let mut node = TestSequencer::new(Fsync);
    let (attached, mut client, mut out) = logged_on_client(&mut node);
    client.send(&new_order(1), &mut out);
    let complete = [outcome(attached.session, 1, OutcomeKind::Accepted), refused(1, 1, 1, RefusalReason::Gap)].concat();
    for length in 0..complete.len() {
        for offset in 0..length {
            let mut bytes = complete[..length].to_vec();
            bytes[offset] ^= 0xff;
            client.read(&bytes, 0, &mut discard());
        }
    }
}

#[test]
fn an_out_of_order_response_is_ignored_and_triggers_a_resend() {
    let mut node = TestSequencer::new(Fsync);
    let (attached, mut client, mut out) = logged_on_client(&mut node);
    for id in 1..=3 {
        client.send(&new_order(id), &mut out);
    }
    out.take();
    client.read(&outcome(attached.session, 2, OutcomeKind::Accepted), 0, &mut discard());
    assert_eq!(client.acked_through(), 0);
    client.tick(RESEND_DELAY_NS, &mut out);
    assert_eq!(out.take(), [1, 2, 3]);
    for number in 1..=3 {
        client.read(&outcome(attached.session, number, OutcomeKind::Accepted), 0, &mut discard());
    }
    assert_eq!(client.acked_through(), 3);
}
