//! A client of an earlier release gets only the reasons that it knows.

use engine::downgrade::downgrade_row;
use engine::event::{CancelReason, Cancelled, Event, Reduced, RejectReason, Rejected};
use engine::rows::EventRow;
use engine::{Recipient, message};
use messages::SBE_SCHEMA_VERSION;
use sequencer::client::FrameOutput;
use sequencer::client::egress_frames::{EgressFrame, frames};
use sequencer::egress::outbox::Outbox;

const HEADER_BYTES: usize = 48;

/// Returns each release's schema version, with its reject and cancel codes.
fn releases() -> [(u16, Vec<u8>, Vec<u8>); 4] {
    [
        (3, (1..=39).collect(), (1..=10).collect()),
        (5, (1..=44).collect(), (1..=11).collect()),
        (6, (1..=53).chain(60..=62).collect(), (1..=12).chain(20..=21).collect()),
        (SBE_SCHEMA_VERSION, (1..255).collect(), (1..255).collect()),
    ]
}

/// Returns a body as the client receives it, which must be the same as an event and as a drop copy, in an open and in
/// a queued message, and after back pressure.
fn received(version: u16, write: impl Fn(&mut [u8]) -> usize) -> Vec<u8> {
    let mut outbox = Outbox::new(500);
    outbox.schema_version = version;
    for index in 0..9 {
        if index % 2 == 1 {
            outbox.push(16, |frame| message!(copy_to_codec::CopyToEncoder, frame, |copy| copy.session(2)));
        }
        outbox.push(150, |frame| {
            let length = write(&mut frame[HEADER_BYTES..]);
            length + message!(event_codec::EventEncoder, frame, |event| event.body_length(length as u16))
        });
        outbox.first();
    }
    let mut bodies = Vec::new();
    while let Some(message) = outbox.first() {
        let events = frames(message).filter(|(kind, _)| matches!(kind, EgressFrame::Session(_)));
        bodies.extend(events.map(|(_, frame)| frame[HEADER_BYTES..].to_vec()));
        outbox.sent();
    }
    assert_eq!(bodies, vec![bodies[0].clone(); 9]);
    bodies.remove(0)
}

/// Checks an event as a node and as a recorder send it, and returns its reason.
fn check(event: Event, version: u16, known: &[u8]) -> u8 {
    let exact = EventRow::from_event(&event, 0, 0);
    let row = EventRow::from_body(&received(version, |body| engine::encode(&event, Recipient::Owner, body))).unwrap();
    assert!(known.contains(&row.reason), "{event:?} in version {version}");
    assert_eq!(row, if known.contains(&exact.reason) { exact } else { EventRow { reason: row.reason, ..exact } });
    assert_eq!(row, downgrade_row(&exact, version));
    row.reason
}

#[test]
fn rejects_and_outcomes_have_a_known_reason() {
    for (version, known, _) in releases() {
        let outcome = |code| move |body: &mut [u8]| message!(outcome_codec::OutcomeEncoder, body, |it| it.reason(code));
        for reason in (1..255).map(RejectReason::from).filter(|reason| *reason != RejectReason::NullVal) {
            let rejected = Rejected { session: 0, cl_ord_id: u64::MAX, template: 163, reason };
            let code = check(Event::Rejected(rejected), version, &known);
            assert_eq!(received(version, outcome(reason as u8)), received(SBE_SCHEMA_VERSION, outcome(code)));
        }
        assert_eq!(received(version, outcome(u8::MAX)).last(), Some(&u8::MAX));
    }
}

#[test]
fn cancels_and_reductions_have_a_known_reason() {
    let (session, instrument, order_id, cl_ord_id, quantity) = (0, u32::MAX, 3, 4, 5);
    for (version, _, known) in releases() {
        for reason in (1..255).map(CancelReason::from).filter(|reason| *reason != CancelReason::NullVal) {
            let cancelled = Cancelled { session, instrument, order_id, cl_ord_id, quantity, reason };
            let reduced = Reduced { session, instrument, order_id, cl_ord_id, quantity, leaves: 1, reason };
            check(Event::Cancelled(cancelled), version, &known);
            check(Event::Reduced(reduced), version, &known);
        }
    }
}
