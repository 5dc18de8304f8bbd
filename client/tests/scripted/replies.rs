//! Tests of the wait for a request's reply.

use super::reads::{chunk, ended, last_request, report, send};
use super::*;
use client::reader::{Output, ReadError, ReadId};
use messages::{await_replies_codec, follow_request_codec, replies_request_codec};
use sequencer::client::reply::Reply;
use sequencer::log::publish::Publish;

const RECORDER: Endpoint = Endpoint::Recorder(0);
const SESSION: u32 = 1;

/// Returns the frame of the reply `seq`; with 0, a frame without a body.
fn reply(seq: u64, reply_to: u64) -> Vec<u8> {
    reply_on("a", false, seq, reply_to)
}

fn reply_on(topic: &str, needs_same_topic: bool, seq: u64, reply_to: u64) -> Vec<u8> {
    let (message, mut body) = (Publish { topic, payload: &[0; 16_000], reply_to, recipient: SESSION }, vec![0; 17_000]);
    let length = if seq == 0 { 0 } else { message.write(&mut body) };
    encoded(17_000, |it| {
        Reply { seq, reply_to, recipient: SESSION, needs_same_topic, body: &body[..length], ..Reply::default() }
            .write(it)
    })
}

struct Requester {
    script: Script,
    node: SharedWire,
    slot: Slot,
}

impl Requester {
    fn new(node_version: u16) -> Self {
        let mut script = Script::new(Config { recorders: 1, ..Config::default() });
        let node = script.accept_as(NODE, node_version);
        Self { slot: script.log_on(&node, SESSION, 0, None), script, node }
    }

    fn expect(&mut self) -> ReadId {
        self.script.link.expect_reply(self.slot, "a").unwrap()
    }

    fn acknowledge(&mut self, id: ReadId, seq: u64, is_new: bool) {
        self.script.link.await_reply(id, seq, is_new, self.script.now_ns);
    }

    fn request(&mut self, seq: u64, is_new: bool) -> ReadId {
        let id = self.expect();
        self.acknowledge(id, seq, is_new);
        id
    }

    fn forward(&mut self, frame: Vec<u8>) {
        send(&self.node, [frame]);
        self.script.run(1);
    }

    fn reply_seq(&mut self, id: ReadId) -> Option<u64> {
        self.script.output(id).unwrap().map(|it| if let Output::Reply(it) = it { it.seq } else { panic!("{it:?}") })
    }

    /// Serves a lookup over a new connection, and returns the number of its requests.
    fn serve_lookup(&mut self, found: &[Vec<u8>]) -> usize {
        report(&self.node, 100);
        self.script.run(2);
        let recorder = self.script.accept(RECORDER, None);
        assert_eq!(requests(&recorder, replies_request_codec::SBE_TEMPLATE_ID).len(), 1);
        send(&recorder, [chunk(&found.concat(), 0), ended(FollowEnd::Complete, 0)]);
        self.script.run(1);
        usize::from(
            last_request(&recorder)[MESSAGE_HEADER_BYTES + usize::from(replies_request_codec::SBE_BLOCK_LENGTH)],
        ) / 12
    }

    fn times_asked(&self) -> usize {
        requests(&self.node, await_replies_codec::SBE_TEMPLATE_ID).len()
    }
}

#[test]
fn a_new_request_gets_the_first_forwarded_reply_even_before_its_ack_and_needs_no_recorder() {
    let mut it = Requester::new(8);
    let (early, late) = (it.expect(), it.request(6, true));
    it.forward([reply(7, 5), reply(8, 5), reply(9, 6)].concat());
    it.acknowledge(early, 5, true);
    assert_eq!([early, late].map(|id| it.reply_seq(id)), [Some(7), Some(9)]);
    assert_eq!((it.times_asked(), it.script.wires(RECORDER).count()), (1, 0));
}

#[test]
fn a_repeated_request_takes_a_forwarded_reply_only_if_a_recorder_has_no_earlier_one() {
    for (found, expected) in [(vec![reply(7, 5)], 7), (vec![], 101)] {
        let mut it = Requester::new(8);
        let id = it.request(5, false);
        it.forward(reply(101, 5));
        assert_eq!(it.reply_seq(id), None);
        it.serve_lookup(&found);
        assert_eq!(it.reply_seq(id), Some(expected));
    }
}

#[test]
fn after_a_reconnect_the_waiting_requests_share_one_lookup_and_then_wait_for_the_node() {
    let mut it = Requester::new(8);
    let ids = [5, 6, 7].map(|seq| it.request(seq, true));
    challenge(&it.node, 0, None);
    it.script.run(100);
    it.node = it.script.accept(NODE, None);
    open(&it.node, SESSION, 1, None);
    it.script.run(1);
    assert_eq!((it.times_asked(), it.serve_lookup(&[reply(9, 6), reply(0, 7)])), (1, 3));
    assert_eq!([ids[0], ids[1]].map(|id| it.reply_seq(id)), [None, Some(9)]);
    assert!(matches!(it.script.output(ids[2]), Err(ReadError::Gone { .. })));
    it.forward(reply(101, 5));
    assert_eq!(it.reply_seq(ids[0]), Some(101));
}

#[test]
fn a_node_that_stops_forwarding_is_asked_again_and_the_gap_is_looked_up() {
    let mut it = Requester::new(8);
    let (id, unacknowledged) = (it.request(5, true), it.expect());
    it.forward(reply(0, 0));
    assert_eq!((it.times_asked(), it.serve_lookup(&[reply(7, 5)])), (2, 1));
    assert_eq!(it.reply_seq(id), Some(7));
    it.forward(reply(102, 6));
    it.acknowledge(unacknowledged, 6, true);
    assert_eq!(it.reply_seq(unacknowledged), None, "an earlier reply may have been dropped");
}

#[test]
fn a_flood_of_replies_before_an_ack_is_dropped_and_that_request_is_looked_up() {
    let mut it = Requester::new(8);
    let id = it.expect();
    (5..1_200).for_each(|seq| it.forward(reply(seq + 2_000, seq)));
    it.acknowledge(id, 5, true);
    it.serve_lookup(&[reply(2_005, 5)]);
    assert_eq!(it.reply_seq(id), Some(2_005));
}

#[test]
fn the_replies_of_an_older_venue_come_in_one_stream_that_ends_when_it_is_idle() {
    let mut it = Requester::new(7);
    let first = it.request(5, true);
    let recorder = it.script.accept_as(RECORDER, 7);
    let second = it.request(6, true);
    assert_eq!((it.times_asked(), requests(&recorder, follow_request_codec::SBE_TEMPLATE_ID).len()), (0, 1));
    assert_eq!(last_request(&recorder)[16..24], 5_u64.to_le_bytes());
    it.script.run(3_500);
    assert!(!recorder.borrow().is_closed);
    [first, second].into_iter().for_each(|id| it.script.link.end_read(id));
    send(&recorder, [super::reads::position(5, 4)]);
    it.script.run(3_100);
    assert!(recorder.borrow().is_closed);
}

#[test]
fn a_lookup_at_an_older_recorder_becomes_a_stream() {
    let mut it = Requester::new(8);
    it.request(5, false);
    report(&it.node, 100);
    it.script.run(2);
    it.script.accept_as(RECORDER, 7);
    it.script.run(2);
    assert_eq!(requests(&it.script.accept_as(RECORDER, 7), follow_request_codec::SBE_TEMPLATE_ID).len(), 1);
}

#[test]
fn closing_a_session_ends_its_waits_and_wakes_them() {
    struct Woken(std::sync::atomic::AtomicBool);
    impl std::task::Wake for Woken {
        fn wake(self: std::sync::Arc<Self>) {
            self.0.store(true, std::sync::atomic::Ordering::Relaxed);
        }
    }
    let (mut it, woken) = (Requester::new(8), std::sync::Arc::new(Woken(false.into())));
    let ids = [it.request(5, true), it.expect()];
    it.script.link.set_waker(ids[0], woken.clone().into());
    it.script.link.close_session(it.slot);
    assert!(woken.0.load(std::sync::atomic::Ordering::Relaxed));
    for id in ids {
        assert!(matches!(it.script.output(id), Err(ReadError::Client(Error::Disconnected(_)))));
    }
}

#[test]
fn a_message_that_precedes_a_request_is_not_its_reply() {
    let mut it = Requester::new(8);
    let id = it.expect();
    it.forward([reply(10, 11), reply(12, 11)].concat());
    it.acknowledge(id, 11, true);
    assert_eq!(it.reply_seq(id), Some(12));
}

#[test]
fn a_reply_reaches_its_sender_although_a_repetition_was_acknowledged_first() {
    let mut it = Requester::new(8);
    let (first, _repeated) = (it.expect(), it.request(5, false));
    it.forward(reply(7, 5));
    it.acknowledge(first, 5, true);
    assert_eq!(it.reply_seq(first), Some(7));
}

#[test]
fn a_stream_of_replies_waits_for_a_full_recorder() {
    let mut it = Requester::new(7);
    let id = it.request(5, true);
    send(&it.script.accept_as(RECORDER, 7), [ended(FollowEnd::TooMany, 0)]);
    it.script.run(300);
    assert_eq!(it.reply_seq(id), None);
    assert_eq!(requests(&it.script.accept_as(RECORDER, 7), follow_request_codec::SBE_TEMPLATE_ID).len(), 1);
}

#[test]
fn a_stream_serves_the_other_requests_after_the_one_that_needed_it_has_ended() {
    let mut it = Requester::new(8);
    let (_new, repeated) = (it.request(6, true), it.request(5, false));
    report(&it.node, 100);
    it.script.run(2);
    let recorder = Rc::clone(it.script.wires(RECORDER).next_back().unwrap());
    challenge(&recorder, *requests(&recorder, connect_codec::SBE_TEMPLATE_ID).last().unwrap(), None);
    recorder.borrow_mut().responses.back_mut().unwrap()[6..8].copy_from_slice(&7_u16.to_le_bytes());
    it.script.link.poll_reads(it.script.now_ns);
    it.script.link.end_read(repeated);
    it.script.run(2);
    assert_eq!(last_request(&it.script.accept_as(RECORDER, 7))[16..24], 6_u64.to_le_bytes());
}

#[test]
fn a_reply_on_another_topic_is_skipped_only_with_reservations_also_before_the_ack() {
    for (has_reservations, expected) in [(false, [7, 8]), (true, [9, 10])] {
        let mut it = Requester::new(8);
        let (early, late) = (it.expect(), it.request(6, true));
        for (topic, seq, reply_to) in [("b", 7, 5), ("b", 8, 6), ("a", 9, 5), ("a", 10, 6), ("a", 11, 5)] {
            it.forward(reply_on(topic, has_reservations, seq, reply_to));
        }
        it.acknowledge(early, 5, true);
        assert_eq!([early, late].map(|id| it.reply_seq(id)), expected.map(Some));
    }
}

#[test]
fn a_reply_on_another_topic_that_is_forwarded_during_a_lookup_is_skipped() {
    let mut it = Requester::new(8);
    let id = it.request(5, false);
    it.forward(reply_on("b", true, 101, 5));
    it.serve_lookup(&[]);
    assert_eq!(it.reply_seq(id), None);
    it.forward(reply_on("a", true, 102, 5));
    assert_eq!(it.reply_seq(id), Some(102));
}

#[test]
fn a_stream_that_reaches_a_current_recorder_gives_way_to_a_current_node_and_a_lookup() {
    let mut it = Requester::new(8);
    let id = it.request(5, false);
    report(&it.node, 100);
    it.script.run(2);
    it.script.accept_as(RECORDER, 7);
    it.script.run(2);
    let stream = it.script.accept(RECORDER, None);
    it.script.run(2);
    assert!(stream.borrow().is_closed);
    assert_eq!((it.times_asked(), it.serve_lookup(&[reply(7, 5)])), (2, 1));
    assert_eq!(it.reply_seq(id), Some(7));
}

#[test]
fn the_stream_of_an_older_node_stays_with_a_current_recorder() {
    let mut it = Requester::new(7);
    it.request(5, true);
    let stream = it.script.accept(RECORDER, None);
    it.script.run(2);
    assert!(!stream.borrow().is_closed);
}
