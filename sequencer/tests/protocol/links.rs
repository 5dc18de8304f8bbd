//! Many sessions of a client over one connection, against a sequencer, exchanging only bytes.

use crate::client::{Frames, refused};
use crate::drop_copies::drop_copy;
use crate::egress_harness::{CORRELATION_ID, EgressHarness};
use crate::harness::{TestSequencer, instrument, new_order, sell_order, takeover};
use engine::rows::EventRow;
use messages::durability::Durability::Fsync;
use messages::refusal_reason::RefusalReason;
use messages::{accepted_codec, filled_codec};
use sequencer::client::link::{Link, LogonResponse, SessionSlot};
use sequencer::client::rows::RowCallback;
use sequencer::client::{Logon, SessionError};
use sequencer::ingress::intake::Claim;

const CONNECTION: u32 = 1;
const ACCEPTED: u8 = accepted_codec::SBE_TEMPLATE_ID as u8;
const FILLED: u8 = filled_codec::SBE_TEMPLATE_ID as u8;

struct LinkHarness {
    harness: EgressHarness,
    link: Link,
    out: Frames,
}

impl LinkHarness {
    /// Creates a link with `sessions` logged-on sessions, and returns it with their slots.
    fn new(sessions: usize) -> (Self, Vec<SessionSlot>) {
        let mut client = Self {
            harness: EgressHarness::new(TestSequencer::new(Fsync)),
            link: Link::default(),
            out: Frames::default(),
        };
        let slots = (0..sessions).map(|_| client.log_on(Claim::default())).collect();
        (client, slots)
    }

    fn log_on(&mut self, claim: Claim) -> SessionSlot {
        self.link.expect(CORRELATION_ID, None);
        self.harness.log_on(claim, CONNECTION);
        self.execute_and_dispatch(None);
        let Some(LogonResponse::Opened(opened)) = self.link.take_response(CORRELATION_ID) else {
            panic!("no logon response")
        };
        self.link.adopt(opened.logon, None)
    }

    fn send(&mut self, slot: SessionSlot, body: &[u8]) {
        self.link.core_mut(slot).send(body, &mut self.out);
        for frame in std::mem::take(&mut self.out.0) {
            self.harness.send(CONNECTION, &frame);
        }
    }

    /// Executes everything, dispatches the events, and returns the rows of the session at `reader`.
    fn execute_and_dispatch(&mut self, reader: Option<SessionSlot>) -> Vec<EventRow> {
        self.harness.run_for(1);
        let mut rows = Vec::new();
        for frame in self.harness.frames(CONNECTION) {
            self.link.read(&frame, 0, reader, &mut RowCallback::new(|row| rows.push(*row)));
        }
        rows
    }

    fn inbox(&mut self, slot: SessionSlot) -> Vec<EventRow> {
        let mut rows = Vec::new();
        self.link.read_inbox(slot, 0, &mut RowCallback::new(|row| rows.push(*row)));
        rows
    }
}

fn kinds(rows: &[EventRow]) -> Vec<u8> {
    rows.iter().map(|row| row.kind).collect()
}

#[test]
fn each_session_reads_its_own_events_and_is_reported_ready_once() {
    let (mut client, slots) = LinkHarness::new(3);
    client.send(slots[0], &instrument());
    client.send(slots[0], &new_order(1));
    client.execute_and_dispatch(None);
    client.inbox(slots[0]);
    assert_eq!(client.link.take_ready(), None, "its inbox is empty");
    client.send(slots[2], &sell_order(1));
    let rows = client.execute_and_dispatch(Some(slots[0]));
    assert_eq!((kinds(&rows), rows[0].number), (vec![FILLED], 0), "the taker's side belongs to another session");
    assert_eq!((client.link.take_ready(), client.link.take_ready()), (Some(slots[2]), None));
    let rows = client.inbox(slots[2]);
    assert_eq!((kinds(&rows), client.link.core(slots[2]).acked_through()), (vec![ACCEPTED, FILLED], 1));
    assert!(client.inbox(slots[1]).is_empty());
}

#[test]
fn a_drop_copy_goes_to_the_subscriber_and_not_to_the_source() {
    let (mut client, slots) = LinkHarness::new(3);
    client.send(slots[0], &instrument());
    let session = client.link.core(slots[0]).id();
    client.send(slots[1], &drop_copy(session, true));
    client.execute_and_dispatch(None);
    slots.iter().for_each(|slot| _ = client.inbox(*slot));
    client.send(slots[0], &new_order(1));
    client.execute_and_dispatch(None);
    let (own, copy) = (client.inbox(slots[0]), client.inbox(slots[1]));
    assert_eq!((own[0].kind, own[0].session, own[0].number, own.len()), (ACCEPTED, session, 2, 1));
    assert_eq!((copy[0].kind, copy[0].session, copy[0].number, copy.len()), (ACCEPTED, session, 0, 1));
    assert_eq!(
        client.link.core(slots[1]).last_event().number,
        1,
        "the copy does not advance the subscriber's event number"
    );
}

#[test]
fn only_the_slow_consumer_is_cut_off_and_its_next_logon_reports_the_missed_events() {
    let (mut client, slots) = LinkHarness::new(2);
    client.link.inbox_bytes_max = 200;
    client.send(slots[0], &instrument());
    (1..=5).for_each(|id| client.send(slots[0], &new_order(id)));
    client.send(slots[1], &new_order(1));
    client.execute_and_dispatch(None);
    assert_eq!(client.link.take_error(slots[0]), None, "buffered frames are read first");
    assert_eq!((client.inbox(slots[0]).len(), client.inbox(slots[1]).len()), (3, 1));
    assert_eq!(client.link.take_error(slots[0]), Some(SessionError::LoggedOff));
    assert_eq!(client.link.take_error(slots[1]), None);
    let (session, last_received) = (client.link.core(slots[0]).id(), client.link.core(slots[0]).last_event());
    client.link.expect(CORRELATION_ID, Some(slots[0]));
    client.harness.log_on(takeover(session), CONNECTION);
    client.execute_and_dispatch(None);
    let Some(LogonResponse::Opened(opened)) = client.link.take_response(CORRELATION_ID) else {
        panic!("no logon response")
    };
    client.link.core_mut(slots[0]).resume(opened.logon, &mut client.out).expect("nothing is lost");
    assert_eq!(client.link.take_error(slots[0]), None);
    let missed = client.link.core_mut(slots[0]).take_missed().expect("a gap in the event numbers");
    assert_eq!((last_received.number, missed.first, missed.last), (3, 4, 6));
}

#[test]
fn refusals_go_to_the_logon_or_the_session_that_they_name() {
    let (mut client, slots) = LinkHarness::new(2);
    client.link.expect(99, None);
    let mut discard = RowCallback::new(|_| {});
    client.link.read(&refused(0, 99, 0, RefusalReason::LogonDenied), 0, None, &mut discard);
    assert_eq!(client.link.take_response(99), Some(LogonResponse::Refused(RefusalReason::LogonDenied)));
    let session = client.link.core(slots[1]).id();
    client.link.read(&refused(session, 0, 0, RefusalReason::StaleEpoch), 0, None, &mut discard);
    client.inbox(slots[1]);
    assert_eq!(client.link.take_error(slots[1]), Some(SessionError::TakenOver));
    assert_eq!(client.link.take_error(slots[0]), None);
}

#[test]
fn the_later_of_two_logons_to_a_session_on_one_link_takes_it_over() {
    let (mut client, slots) = LinkHarness::new(1);
    let session = client.link.core(slots[0]).id();
    let new_slot = client.log_on(takeover(session));
    assert_eq!(client.link.take_error(slots[0]), Some(SessionError::TakenOver));
    client.send(new_slot, &instrument());
    assert_eq!(client.execute_and_dispatch(Some(new_slot)).len(), 1);
    client.link.remove(slots[0]);
    client.send(new_slot, &new_order(1));
    assert_eq!(
        client.execute_and_dispatch(Some(new_slot)).len(),
        1,
        "removing the old slot does not affect the new one"
    );
}

#[test]
fn a_logon_response_for_a_removed_session_does_not_take_over_its_reused_slot() {
    let (mut client, slots) = LinkHarness::new(2);
    let session = client.link.core(slots[0]).id();
    client.link.expect(CORRELATION_ID, Some(slots[0]));
    client.harness.log_on(takeover(session), CONNECTION);
    client.link.remove(slots[0]);
    let next = Logon { session: 77, next_number: 1, ..Logon::default() };
    assert_eq!(client.link.adopt(next, None), slots[0], "the slot is reused");
    client.execute_and_dispatch(None);
    assert!(matches!(client.link.take_response(CORRELATION_ID), Some(LogonResponse::Opened(_))));
    client.link.read(&refused(session, 0, 0, RefusalReason::StaleEpoch), 0, None, &mut RowCallback::new(|_| {}));
    assert!(!client.link.has_unread(slots[0]), "the removed session's frames do not reach the new one");
}

#[test]
fn with_a_node_of_an_earlier_release_all_events_go_to_the_single_session() {
    let (mut client, slots) = LinkHarness::new(1);
    let (mut old_link, mut discard) = (Link::default(), RowCallback::new(|_| {}));
    old_link.expect(5, None);
    client.harness.log_on(Claim::default(), CONNECTION);
    client.harness.run_for(1);
    let mut opened = client.harness.frames(CONNECTION).remove(0);
    (opened[44], opened[48]) = (28, 20); // body length and block length in that release
    opened.truncate(48 + 28);
    old_link.read(&opened, 0, None, &mut discard);
    let Some(LogonResponse::Opened(response)) = old_link.take_response(5) else { panic!("no logon response") };
    assert_eq!((response.correlation_id, response.takes_copies, response.logon.next_event), (None, false, 0));
    let slot = old_link.adopt(response.logon, None);
    client.send(slots[0], &instrument());
    client.harness.run_for(1);
    let frame = client.harness.frames(CONNECTION).remove(0);
    let mut rows = Vec::new();
    old_link.read(&frame, 0, Some(slot), &mut RowCallback::new(|row| rows.push(*row)));
    assert_eq!(
        (rows.len(), rows[0].session),
        (1, client.link.core(slots[0]).id()),
        "another session's event is delivered to the only one"
    );
}
