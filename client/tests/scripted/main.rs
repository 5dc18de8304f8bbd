//! Tests of the link against scripted servers, for situations that a real or simulated venue does not produce.

mod callers;
mod discovery;
mod failover;
mod reads;
mod replies;

use client::config::{Claim, Config, EVENTS_KEPT_MAX, MS_NS, SECOND_NS};
use client::error::Error;
use client::link::{Link, Slot};
use client::transport::{Connection, Endpoint, Status, Traffic, Transport};
use client::wait::{Goal, Wait};
use engine::message;
use engine::rows::EventRow;
use messages::boolean::Boolean;
use messages::durability::Durability;
use messages::event_flags::EventFlags;
use messages::follow_end::FollowEnd;
use messages::missed_reason::MissedReason;
use messages::refusal_reason::RefusalReason;
use messages::{connect_codec, disconnect_codec, event_codec, logon_codec};
use sequencer::client::FrameOutput;
use sequencer::client::missed::{LastEvent, Missed};
use sequencer::log::frame::{MESSAGE_HEADER_BYTES, MessageHeader, aligned};
use sequencer::node::responses::FlushState;
use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;

/// The server's end of a connection.
#[derive(Default)]
struct Wire {
    requests: Vec<Vec<u8>>,
    responses: VecDeque<Vec<u8>>,
    is_closed: bool,
    /// True once the server has closed its subscription.
    is_abandoned: bool,
}

type SharedWire = Rc<RefCell<Wire>>;

struct ClientEnd(SharedWire);

#[derive(Default)]
struct Wires {
    opened: Vec<(Endpoint, SharedWire)>,
    members: Vec<String>,
    last_random: u64,
}

impl Transport for Wires {
    type Connection = ClientEnd;

    fn set_routes(&mut self, members: &[String], _: &[String]) {
        self.members = members.to_vec();
    }

    fn open(&mut self, endpoint: Endpoint) -> ClientEnd {
        let wire = SharedWire::default();
        self.opened.push((endpoint, Rc::clone(&wire)));
        ClientEnd(wire)
    }

    fn random(&mut self) -> u64 {
        self.last_random += 2;
        self.last_random
    }

    fn do_work(&mut self, _: i64) {}
}

impl Drop for ClientEnd {
    fn drop(&mut self) {
        self.0.borrow_mut().is_closed = true;
    }
}

impl FrameOutput for ClientEnd {
    fn push(&mut self, bytes_max: usize, write: impl FnOnce(&mut [u8]) -> usize) {
        self.0.borrow_mut().requests.push(encoded(bytes_max, write));
    }
}

impl Connection for ClientEnd {
    fn status(&mut self) -> Status {
        if self.0.borrow().is_abandoned { Status::Unconnected } else { Status::Connected }
    }

    fn response_stream(&self) -> (&str, i32) {
        ("aeron:ipc", 1)
    }

    fn push_message(&mut self, message: &[u8]) {
        self.0.borrow_mut().requests.push(message.into());
    }

    fn flush(&mut self) -> FlushState {
        FlushState::Sent
    }

    fn queued_bytes(&self) -> usize {
        0
    }

    fn poll(&mut self, mut on_message: impl FnMut(&[u8]) -> bool) -> usize {
        let responses = &mut self.0.borrow_mut().responses;
        let count = responses.iter().take_while(|message| on_message(message)).count();
        responses.drain(..count).count()
    }

    fn traffic(&self) -> Traffic {
        Traffic::default()
    }
}

fn encoded(bytes_max: usize, write: impl FnOnce(&mut [u8]) -> usize) -> Vec<u8> {
    let mut bytes = vec![0; aligned(bytes_max)];
    let length = write(&mut bytes);
    bytes.truncate(aligned(length));
    bytes
}

/// Returns the correlation ids of the requests of this template.
fn requests(wire: &SharedWire, template: u16) -> Vec<u64> {
    let wire = wire.borrow();
    let matching = wire.requests.iter().filter(|bytes| MessageHeader::read(bytes).unwrap().template == template);
    matching.map(|bytes| u64::from_le_bytes(*bytes[MESSAGE_HEADER_BYTES..].first_chunk().unwrap())).collect()
}

fn challenge(wire: &SharedWire, correlation_id: u64, follows: Option<u64>) {
    let refusal = |leader| {
        encoded(64, |buffer| {
            message!(refused_codec::RefusedEncoder, buffer, |refused| {
                refused.number(correlation_id).expected(leader).reason(RefusalReason::NotLeader)
            })
        })
    };
    let challenge = encoded(64, |buffer| {
        message!(challenge_codec::ChallengeEncoder, buffer, |fields| fields
            .correlation_id(correlation_id)
            .nonce(&[1; 32]))
    });
    wire.borrow_mut().responses.push_back([follows.map(refusal).unwrap_or_default(), challenge].concat());
}

fn heartbeat(wire: &SharedWire) {
    let heartbeat = encoded(64, |buffer| message!(heartbeat_codec::HeartbeatEncoder, buffer, |fields| fields.seq(1)));
    wire.borrow_mut().responses.push_back(heartbeat);
}

fn event(session: u32, number: u64, body: &[u8]) -> Vec<u8> {
    let mut flags = EventFlags::default();
    flags.set_last(true);
    let header = encoded(MESSAGE_HEADER_BYTES + usize::from(event_codec::SBE_BLOCK_LENGTH), |buffer| {
        message!(event_codec::EventEncoder, buffer, |event| {
            event
                .session(session)
                .number(number)
                .body_length(body.len() as u16)
                .durability(Durability::Fsync)
                .flags(flags)
        })
    });
    [&header, body].concat()
}

fn cancelled(session: u32, number: u64) -> Vec<u8> {
    event(
        session,
        number,
        &encoded(128, |buffer| message!(cancelled_codec::CancelledEncoder, buffer, |fields| fields.order_id(1))),
    )
}

/// Responds to the last logon. `block_length` shortens the response to that of an earlier release.
fn open(wire: &SharedWire, session: u32, next_event: u64, block_length: Option<u16>) {
    open_with_copies(wire, session, next_event, block_length, Boolean::False);
}

fn open_with_copies(
    wire: &SharedWire,
    session: u32,
    next_event: u64,
    block_length: Option<u16>,
    takes_copies: Boolean,
) {
    let correlation_id = *requests(wire, logon_codec::SBE_TEMPLATE_ID).last().expect("a logon");
    let mut body = encoded(128, |buffer| {
        message!(session_opened_codec::SessionOpenedEncoder, buffer, |opened| {
            opened
                .session(session)
                .session_epoch(1)
                .next_number(1)
                .window(8)
                .next_event(next_event)
                .takes_copies(takes_copies)
                .correlation_id(correlation_id)
        })
    });
    block_length.inspect(|length| body[..2].copy_from_slice(&length.to_le_bytes()));
    wire.borrow_mut().responses.push_back(event(session, 0, &body));
}

struct Script {
    link: Link<Wires>,
    now_ns: i64,
}

impl Script {
    fn new(config: Config) -> Self {
        let members = vec!["node".into(); if config.is_cluster { 3 } else { 1 }];
        let config = Config { members, timeout_ns: 10 * SECOND_NS, reconnect_ns: 30 * SECOND_NS, ..config };
        let mut script = Self { link: Link::new(config, Wires::default()), now_ns: 0 };
        script.link.open(0);
        script.run(1);
        script
    }

    fn run(&mut self, milliseconds: i64) {
        for _ in 0..milliseconds {
            self.now_ns += MS_NS;
            self.link.do_work(self.now_ns);
        }
    }

    fn wires(&self, endpoint: Endpoint) -> impl DoubleEndedIterator<Item = &SharedWire> {
        let wires = self.link.transport.opened.iter();
        wires.filter(move |(other, wire)| *other == endpoint && !wire.borrow().is_closed).map(|(_, wire)| wire)
    }

    /// Responds to the last `Connect` on the newest connection to `endpoint`, and returns that connection.
    fn accept(&mut self, endpoint: Endpoint, follows: Option<u64>) -> SharedWire {
        let wire = Rc::clone(self.wires(endpoint).next_back().expect("a connection"));
        challenge(&wire, *requests(&wire, connect_codec::SBE_TEMPLATE_ID).last().expect("a connect"), follows);
        self.run(1);
        wire
    }

    fn log_on(&mut self, wire: &SharedWire, session: u32, missed: u64, block_length: Option<u16>) -> Slot {
        let slot = self.link.add_session(Claim::new(1), Some(LastEvent::default()));
        self.link.log_on(slot, self.now_ns).unwrap();
        open(wire, session, missed + 1, block_length);
        self.run(1);
        slot
    }

    fn poll(&mut self, slot: Slot) -> Result<Vec<EventRow>, Error> {
        let (count, mut rows) = (self.link.poll(slot, 2 * EVENTS_KEPT_MAX, self.now_ns)?, Vec::new());
        self.link.take(slot, count, |row, _| rows.push(*row));
        Ok(rows)
    }
}

const NODE: Endpoint = Endpoint::Member(0);

#[test]
fn a_connect_is_repeated_and_only_the_challenge_to_the_latest_counts() {
    let mut script = Script::new(Config::default());
    script.run(1_500);
    let wire = Rc::clone(script.wires(NODE).next().unwrap());
    let [first, second] = requests(&wire, connect_codec::SBE_TEMPLATE_ID)[..] else { panic!("not two connects") };
    challenge(&wire, first, None);
    script.run(1);
    assert!(!script.link.is_connected());
    challenge(&wire, second, None);
    script.run(1);
    assert!(script.link.is_connected());
}

#[test]
fn a_link_to_a_node_without_session_routing_carries_one_session() {
    let mut script = Script::new(Config { is_shared: true, ..Config::default() });
    let wire = script.accept(NODE, None);
    let [first, second] = [1, 2].map(|session| script.log_on(&wire, session, 0, Some(20)));
    assert_eq!(script.poll(second), Err(Error::SingleSessionNode));
    wire.borrow_mut().responses.push_back(cancelled(7, 0));
    assert_eq!(script.poll(first).unwrap().len(), 1, "a drop copy goes to the only session");
}

#[test]
fn the_old_path_stays_open_until_the_logon_has_moved_and_its_last_events_are_read() {
    let mut script = Script::new(Config { has_fallback: true, ..Config::default() });
    let udp = script.accept(NODE, None);
    let slot = script.log_on(&udp, 1, 0, None);
    script.run(2_600);
    let grpc = script.accept(Endpoint::FallbackNode, None);
    open(&grpc, 1, 2, None);
    grpc.borrow_mut().responses.push_back(cancelled(1, 0));
    script.run(500);
    assert!(!udp.borrow().is_closed);
    udp.borrow_mut().responses.push_back(cancelled(1, 0));
    script.run(3);
    assert!(udp.borrow().is_closed);
    let rows = [script.poll(slot).unwrap(), script.poll(slot).unwrap()].concat();
    assert_eq!((rows.len(), script.link.session(slot).events().last_taken().number), (2, 2));
}

#[test]
fn a_link_limits_its_concurrent_recorder_connections() {
    let mut script = Script::new(Config { is_shared: true, recorders: 1, ..Config::default() });
    let wire = script.accept(NODE, None);
    (1..=30).for_each(|session| _ = script.log_on(&wire, session, 5, None));
    script.run(10);
    assert_eq!(script.wires(Endpoint::Recorder(0)).count(), 8);
}

#[test]
fn sessions_reuse_a_recorder_connection_once_the_previous_response_has_ended() {
    let mut script = Script::new(Config { is_shared: true, recorders: 1, ..Config::default() });
    let node = script.accept(NODE, None);
    let first = script.log_on(&node, 1, 1, None);
    let recorder = script.accept(Endpoint::Recorder(0), None);
    let respond = |message: Vec<u8>| recorder.borrow_mut().responses.push_back(message);
    let requested = || requests(&recorder, messages::events_request_codec::SBE_TEMPLATE_ID).len();
    let events = |session: u32| {
        let mut row = [0; size_of::<EventRow>()];
        row[std::mem::offset_of!(EventRow, session)..][..4].copy_from_slice(&session.to_le_bytes());
        let mut header = encoded(64, |buffer| {
            message!(session_events_codec::SessionEventsEncoder, buffer, |it| {
                it.first_event(1).session(session).rows(1).row_bytes(row.len() as u32).crc(crc32c::crc32c(&row))
            })
        });
        header.truncate(MESSAGE_HEADER_BYTES + usize::from(messages::session_events_codec::SBE_BLOCK_LENGTH));
        [&header, &row[..]].concat()
    };
    let complete = encoded(64, |buffer| {
        message!(follow_ended_codec::FollowEndedEncoder, buffer, |it| it.reason(FollowEnd::Complete))
    });
    respond(events(1));
    let second = script.log_on(&node, 2, 1, None);
    script.run(10);
    assert_eq!((script.poll(first).unwrap().len(), requested()), (1, 1), "the recorder would ignore a request");
    respond(complete.clone());
    script.run(1);
    assert_eq!((script.link.session(second).is_catching_up(), requested()), (true, 2));
    respond(events(2));
    respond(complete);
    let third = script.log_on(&node, 3, 1, None);
    respond(events(3));
    script.run(1);
    assert_eq!([second, third].map(|slot| script.poll(slot).unwrap().len()), [1, 1]);
    assert_eq!((script.wires(Endpoint::Recorder(0)).count(), requested()), (1, 3));
    script.run(2_100);
    assert!(recorder.borrow().is_closed);
}

#[test]
fn catch_up_abandons_a_recorder_that_makes_no_progress() {
    let mut script = Script::new(Config { recorders: 1, ..Config::default() });
    let node = script.accept(NODE, None);
    let slot = script.log_on(&node, 1, 5, None);
    script.run(1);
    let recorder = script.accept(Endpoint::Recorder(0), None);
    let position = encoded(64, |buffer| {
        message!(follow_position_codec::FollowPositionEncoder, buffer, |fields| fields.end_seq(9))
    });
    for _ in 0..31 {
        assert_eq!(script.poll(slot), Ok(Vec::new()));
        heartbeat(&node);
        recorder.borrow_mut().responses.push_back(position.clone());
        script.run(990);
    }
    let [missed] = script.poll(slot).unwrap()[..] else { panic!("not one row") };
    assert_eq!((missed.quantity, missed.reason), (5, MissedReason::NoRecorder as u8));
}

#[test]
fn a_late_challenge_to_the_first_connect_counts_because_a_recorder_sends_no_other() {
    let mut script = Script::new(Config { recorders: 1, ..Config::default() });
    let node = script.accept(NODE, None);
    script.log_on(&node, 1, 5, None);
    script.run(750);
    let recorder = Rc::clone(script.wires(Endpoint::Recorder(0)).next().unwrap());
    let [first, _] = requests(&recorder, connect_codec::SBE_TEMPLATE_ID)[..] else { panic!("not two connects") };
    challenge(&recorder, first, None);
    script.run(1);
    assert_eq!(requests(&recorder, messages::events_request_codec::SBE_TEMPLATE_ID), [first]);
}

#[test]
fn a_default_recorder_that_has_subscribed_is_waited_for_until_it_is_gone() {
    let mut script = Script::new(Config { recorders: 1, uses_default_recorder: true, ..Config::default() });
    let node = script.accept(NODE, None);
    let slot = script.log_on(&node, 1, 5, None);
    script.run(4_000);
    assert_eq!(script.poll(slot), Ok(Vec::new()), "its challenge is late");
    script.wires(Endpoint::Recorder(0)).next().unwrap().borrow_mut().is_abandoned = true;
    script.run(1);
    let [missed] = script.poll(slot).unwrap()[..] else { panic!("not one row") };
    assert_eq!((missed.quantity, missed.reason), (5, MissedReason::NoRecorder as u8));
}

#[test]
fn a_program_that_calls_but_never_polls_learns_how_many_events_were_dropped() {
    let mut script = Script::new(Config::default());
    let wire = script.accept(NODE, None);
    let slot = script.log_on(&wire, 1, 0, None);
    for others in [EVENTS_KEPT_MAX + 10, 5] {
        let number = script.link.push_body(slot, &[0; 8]).unwrap().unwrap();
        let reservation = script.link.reserve(slot, number);
        wire.borrow_mut().responses.extend([cancelled(1, 0).repeat(others), cancelled(1, number)]);
        assert_eq!(
            Wait::new(Goal::Response(slot, reservation), SECOND_NS, script.now_ns)
                .check(&mut script.link, script.now_ns),
            Ok(true)
        );
        script.link.take_reserved(slot, reservation, |row, _| assert_eq!(row.number, number));
    }
    assert_eq!(script.link.session(slot).events().last_taken().number, 0, "a restart recovers them");
    let rows = script.poll(slot).unwrap();
    assert_eq!(rows[0].reason, MissedReason::NotPolled as u8);
    assert_eq!(rows[0].quantity as usize + rows.len() - 1, EVENTS_KEPT_MAX + 15);
    assert!(rows.len() <= EVENTS_KEPT_MAX);
}

#[test]
fn drop_copies_that_are_never_polled_do_not_pile_up_over_reconnects() {
    let mut script = Script::new(Config::default());
    let mut wire = script.accept(NODE, None);
    let slot = script.log_on(&wire, 1, 0, None);
    let copy_to = encoded(64, |buffer| message!(copy_to_codec::CopyToEncoder, buffer, |fields| fields.session(1)));
    let copy = [copy_to, cancelled(7, 0)].concat();
    for _ in 0..3 {
        wire.borrow_mut().responses.push_back(copy.repeat(EVENTS_KEPT_MAX / 2));
        while !wire.borrow().is_closed {
            script.run(10); // until the node counts as silent
        }
        script.run(200);
        wire = script.accept(NODE, None);
        open_with_copies(&wire, 1, 1, None, Boolean::True);
        script.run(1);
    }
    let rows = script.poll(slot).unwrap();
    assert!(rows.len() <= EVENTS_KEPT_MAX + 1, "{} rows", rows.len());
    assert_eq!(rows[0].reason, MissedReason::NotPolled as u8);
}

#[test]
fn a_drop_copy_with_the_same_command_number_is_not_mistaken_for_the_response() {
    let mut script = Script::new(Config::default());
    let wire = script.accept(NODE, None);
    let slot = script.log_on(&wire, 1, 0, None);
    let number = script.link.push_body(slot, &[0; 8]).unwrap().unwrap();
    let reservation = script.link.reserve(slot, number);
    wire.borrow_mut().responses.extend([cancelled(7, number), cancelled(1, number)]);
    let mut wait = Wait::new(Goal::Response(slot, reservation), SECOND_NS, script.now_ns);
    assert_eq!(wait.check(&mut script.link, script.now_ns), Ok(true));
    script.link.take_reserved(slot, reservation, |row, _| assert_eq!(row.session, 1));
    assert_eq!(script.poll(slot).unwrap().len(), 1);
}

#[test]
fn other_events_do_not_prolong_the_wait_for_an_outcome() {
    let mut script = Script::new(Config::default());
    let wire = script.accept(NODE, None);
    let slot = script.log_on(&wire, 1, 0, None);
    let reservation = script.link.reserve_outcome(slot, 1);
    let mut wait = Wait::new(Goal::Outcome(slot, reservation), SECOND_NS, script.now_ns);
    let error = (0..11).find_map(|_| {
        script.run(100);
        wire.borrow_mut().responses.push_back(cancelled(1, 0));
        wait.check(&mut script.link, script.now_ns).err()
    });
    assert!(matches!(error, Some(Error::OutcomeUnknown { .. })), "{error:?}");
}

#[test]
fn a_program_that_works_through_a_backlog_does_not_make_its_link_miss_heartbeats() {
    let mut script = Script::new(Config { is_shared: true, ..Config::default() });
    let wire = script.accept(NODE, None);
    let slot = script.log_on(&wire, 1, 0, None);
    wire.borrow_mut().responses.push_back(cancelled(1, 0).repeat(6_000));
    for _ in 0..6_000 {
        heartbeat(&wire);
        script.run(1);
        assert_eq!(script.link.poll(slot, 1, script.now_ns + MS_NS / 2), Ok(1));
        script.link.take(slot, 1, |_, _| {});
    }
    assert!(!wire.borrow().is_closed);
}

#[test]
fn the_largest_last_event_and_poll_limit_do_not_overflow() {
    let mut script = Script::new(Config::default());
    let wire = script.accept(NODE, None);
    let slot = script.link.add_session(Claim::new(1), Some(LastEvent { number: u64::MAX, epoch: 0 }));
    script.link.log_on(slot, script.now_ns).unwrap();
    open(&wire, 1, 1, None);
    script.run(2);
    assert_eq!(script.poll(slot).unwrap()[0].reason, MissedReason::TakenBack as u8);
    let number = script.link.push_body(slot, &[0; 8]).unwrap().unwrap();
    script.link.reserve(slot, number);
    wire.borrow_mut().responses.push_back(cancelled(1, number));
    (0..2).for_each(|_| assert_eq!(script.link.poll(slot, usize::MAX, script.now_ns), Ok(0)));
}

#[test]
fn a_logon_that_is_denied_because_the_node_restarted_is_retried() {
    let mut script = Script::new(Config::default());
    let wire = script.accept(NODE, None);
    let slot = script.link.add_session(Claim::new(1), None);
    script.link.log_on(slot, script.now_ns).unwrap();
    // The new node reads the stream from its start, and responds to both requests in one message.
    challenge(&wire, requests(&wire, connect_codec::SBE_TEMPLATE_ID)[0], None);
    let logon = requests(&wire, logon_codec::SBE_TEMPLATE_ID)[0];
    wire.borrow_mut().responses[0].extend(encoded(64, |buffer| {
        message!(refused_codec::RefusedEncoder, buffer, |it| it.number(logon).reason(RefusalReason::LogonDenied))
    }));
    script.run(100);
    assert_eq!(script.poll(slot), Ok(Vec::new()));
    let wire = script.accept(NODE, None);
    assert_eq!(requests(&wire, logon_codec::SBE_TEMPLATE_ID).len(), 1);
}

/// Returns a shared link, its connection, and the slots of sessions 1 and 2.
fn two_sessions() -> (Script, SharedWire, [Slot; 2]) {
    let mut script = Script::new(Config { is_shared: true, ..Config::default() });
    let wire = script.accept(NODE, None);
    let slots = [1, 2].map(|session| script.log_on(&wire, session, 0, None));
    (script, wire, slots)
}

fn refuse(wire: &SharedWire, session: u32, number: u64, reason: RefusalReason) {
    wire.borrow_mut().responses.push_back(encoded(64, |buffer| {
        message!(refused_codec::RefusedEncoder, buffer, |fields| fields.session(session).number(number).reason(reason))
    }));
}

#[test]
fn each_session_reads_its_own_events_and_is_reported_ready_once() {
    let (mut script, wire, [first, second]) = two_sessions();
    wire.borrow_mut().responses.push_back([cancelled(2, 0), cancelled(1, 0), cancelled(2, 0)].concat());
    assert_eq!(script.poll(first).unwrap().len(), 1);
    assert_eq!((script.link.take_ready(), script.link.take_ready()), (Some(second), None));
    assert_eq!(script.poll(second).unwrap().len(), 2);
}

#[test]
fn a_drop_copy_goes_to_the_subscriber_and_takes_no_event_number() {
    let (mut script, wire, [source, subscriber]) = two_sessions();
    let copy_to = encoded(64, |buffer| message!(copy_to_codec::CopyToEncoder, buffer, |fields| fields.session(2)));
    wire.borrow_mut().responses.push_back([cancelled(1, 0), copy_to, cancelled(1, 0)].concat());
    for (slot, last_event) in [(source, 1), (subscriber, 0)] {
        let [row] = script.poll(slot).unwrap()[..] else { panic!("not one row") };
        assert_eq!((row.session, script.link.session(slot).events().last_taken().number), (1, last_event));
    }
}

#[test]
fn only_the_slow_consumer_is_cut_off_and_its_next_logon_reports_the_missed_events() {
    let (mut script, wire, [slow, other]) = two_sessions();
    let mut body = cancelled(1, 0).split_off(event(1, 0, &[]).len());
    body.resize(60_000, 0);
    wire.borrow_mut().responses.extend([event(1, 0, &body).repeat(1_200), cancelled(2, 0)]);
    assert_eq!(script.poll(other).unwrap().len(), 1);
    let kept = script.poll(slow).unwrap().len();
    assert!((1..1_200).contains(&kept));
    assert_eq!([slow, other].map(|slot| script.link.session(slot).is_logged_on()), [false, true]);
    script.run(1);
    open(&wire, 1, 1_201, None);
    script.run(2);
    assert_eq!(script.poll(slow).unwrap()[0].quantity as usize, 1_200 - kept);
}

#[test]
fn refusals_go_to_the_logon_or_the_session_that_they_name() {
    let (mut script, wire, [first, second]) = two_sessions();
    let third = script.link.add_session(Claim::new(1), None);
    script.link.log_on(third, script.now_ns).unwrap();
    refuse(&wire, 0, *requests(&wire, logon_codec::SBE_TEMPLATE_ID).last().unwrap(), RefusalReason::LogonDenied);
    refuse(&wire, 2, 0, RefusalReason::StaleEpoch);
    script.run(2);
    assert_eq!(script.poll(third), Err(Error::LogonRefused(RefusalReason::LogonDenied)));
    assert_eq!((script.poll(first), script.poll(second)), (Ok(Vec::new()), Err(Error::TakenOver(2))));
}

#[test]
fn the_later_of_two_logons_to_a_session_on_one_link_takes_it_over() {
    let (mut script, wire, [earlier, _]) = two_sessions();
    let later = script.log_on(&wire, 1, 0, None);
    assert_eq!(script.poll(earlier), Err(Error::TakenOver(1)));
    script.link.remove_session(earlier);
    wire.borrow_mut().responses.push_back(cancelled(1, 0));
    assert_eq!(script.poll(later).unwrap().len(), 1, "removing the old slot does not affect the new one");
}

#[test]
fn the_logon_of_a_removed_session_is_ended_and_does_not_take_over_its_reused_slot() {
    let (mut script, wire, _) = two_sessions();
    let removed = script.link.add_session(Claim::new(1), None);
    script.link.log_on(removed, script.now_ns).unwrap();
    open(&wire, 3, 1, None);
    wire.borrow_mut().responses.push_back(cancelled(3, 0));
    script.link.remove_session(removed);
    assert_eq!(script.log_on(&wire, 4, 0, None), removed, "the slot is reused");
    script.run(1);
    assert_eq!((script.poll(removed), script.link.session(removed).logon().unwrap().session), (Ok(Vec::new()), 4));
    assert_eq!(requests(&wire, disconnect_codec::SBE_TEMPLATE_ID).len(), 1);
}

#[test]
fn a_session_without_catch_up_gives_its_owner_the_missed_range_before_any_new_event() {
    let mut script = Script::new(Config { is_shared: true, recorders: 1, ..Config::default() });
    let old = script.accept(NODE, None);
    let slot = script.link.add_session_without_catch_up(Claim::new(1));
    script.link.log_on(slot, script.now_ns).unwrap();
    open(&old, 1, 5, None);
    script.run(1);
    assert_eq!(script.link.take_ready(), Some(slot));
    assert_eq!(script.link.take_logon(slot).map(|(logon, missed)| (logon.next_event, missed)), Some((5, None)));
    old.borrow_mut().responses.push_back(cancelled(1, 0));
    assert_eq!(script.poll(slot).unwrap().len(), 1);

    old.borrow_mut().responses.push_back(cancelled(1, 0));
    challenge(&old, 0, None);
    script.run(100);
    let new = script.accept(NODE, None);
    open(&new, 1, 9, None);
    new.borrow_mut().responses.push_back(cancelled(1, 0));
    script.run(5);
    assert_eq!((script.link.take_ready(), script.poll(slot)), (Some(slot), Ok(Vec::new())));
    assert_eq!(script.link.take_logon(slot).unwrap().1, Some(Missed { first: 6, last: 8, epoch: 0 }));
    assert_eq!((script.link.take_logon(slot), script.link.take_ready()), (None, Some(slot)));
    assert_eq!((script.poll(slot).unwrap().len(), script.link.session(slot).events().last_taken().number), (1, 9));
    assert_eq!(script.wires(Endpoint::Recorder(0)).count(), 0);
}
