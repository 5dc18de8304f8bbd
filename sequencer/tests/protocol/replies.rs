//! A node forwards replies to the connection that awaits them.

use crate::harness::{TestSequencer, body, command, logoff, new_order};
use crate::publish::{keyed, reply};
use engine::message;
use engine::rows::EventRow;
use messages::durability::Durability::{self, Fsync, Quorum};
use messages::logon_codec::LogonDecoder;
use messages::roles::Roles;
use messages::{ReadBuf, state_report_codec};
use sequencer::client::egress_frames::{EgressFrame, frames};
use sequencer::client::reply::Reply;
use sequencer::client::rows::RowCallback;
use sequencer::client::{ClientSession, FrameOutput, Logon};
use sequencer::egress::envelope::Envelope;
use sequencer::egress::long_frame::{LongFrame, PendingEvent};
use sequencer::egress::outbox::Outbox;
use sequencer::egress::{Egress, Outboxes, PendingLogon};
use sequencer::ingress::intake::{Attached, Claim, ConnectionId};
use sequencer::limits::{PAYLOAD_BYTES_MAX, REPLY_BACKLOG_BYTES_MAX};
use sequencer::log::frame::{MESSAGE_HEADER_BYTES, MessageHeader};
use sequencer::node::ingress::{Ingress, PollAction};
use sequencer::node::responses::{Connect, FlushState, ResponseStreams};
use sequencer::node::{Journal, Node};
use sequencer::session::users::{ALL_ROLES, User, UserName};
use std::collections::BTreeMap;
use std::rc::Rc;

const CALLER: ConnectionId = 1;
const SERVICE: ConnectionId = 2;
const OTHER: ConnectionId = 3;
const SERVICE_USER: UserName = *b"sixteen-letters.";

/// Production outboxes, which only the test empties.
struct Unread([Outbox; 3]);

impl Unread {
    fn of(&mut self, connection: ConnectionId) -> Option<&mut Outbox> {
        self.0.get_mut((connection as usize).wrapping_sub(1))
    }
}

#[rustfmt::skip]
impl Outboxes for Unread {
    fn push(&mut self, id: ConnectionId, bytes_max: usize, write: impl FnOnce(&mut [u8]) -> usize) -> bool {
        self.of(id).map(|outbox| outbox.push(bytes_max, write)).is_some()
    }
    fn push_engine_event(
        &mut self, id: ConnectionId, header: &Envelope, durability: Durability, write: impl FnOnce(&mut [u8]) -> usize,
    ) -> bool {
        self.of(id).map(|outbox| outbox.push_engine_event(header, durability, write)).is_some()
    }
    fn push_event(&mut self, _: ConnectionId, _: &Rc<LongFrame>, _: PendingEvent) -> bool { unreachable!() }
    fn drop_events(&mut self, _: &Rc<LongFrame>) {}
    fn push_to_all(&mut self, _: usize, _: impl Fn(&mut [u8]) -> usize) {}
    fn end_message(&mut self, _: ConnectionId) {}
    fn is_full_for_replies(&self, id: ConnectionId) -> bool {
        self.0[id as usize - 1].queued_bytes() >= REPLY_BACKLOG_BYTES_MAX
    }
}

#[rustfmt::skip]
impl ResponseStreams for Unread {
    fn add(&mut self, _: ConnectionId, _: i64) {}
    fn connect(&mut self, _: ConnectionId, _: &Connect) -> bool { true }
    fn authenticate(&mut self, _: ConnectionId, _: &LogonDecoder, _: &[u8]) -> Option<User> { Some(User::default()) }
    fn user(&self, _: UserName) -> Option<User> { None }
    fn flush(&mut self, _: &mut Vec<ConnectionId>) -> FlushState { FlushState::Sent }
    fn cut(&mut self, _: ConnectionId) {}
    fn remove(&mut self, _: ConnectionId) {}
}

/// The streams of the three connections, one of which may have a message.
struct Arrival<'a>(ConnectionId, &'a [u8]);

#[rustfmt::skip]
impl Ingress for Arrival<'_> {
    fn refresh(&mut self) -> usize { 3 }
    fn stream_id(&self, index: usize) -> i64 { index as i64 }
    fn receive(&mut self, index: usize, on_message: &mut dyn FnMut(&[u8]) -> PollAction) -> Result<usize, String> {
        Ok(usize::from(index + 1 == self.0 as usize && on_message(self.1) != PollAction::Abort))
    }
}

/// A journal that persists when the test says so.
#[derive(Default)]
struct SlowJournal {
    written: u64,
    persisted: u64,
}

#[rustfmt::skip]
impl Journal for SlowJournal {
    fn persisted(&mut self) -> u64 { self.persisted }
    fn is_free(&self) -> bool { self.written == self.persisted }
    fn write(&mut self, index: u64, _: &[u8]) { self.written = index }
    fn is_stopped(&self) -> bool { false }
}

struct Venue {
    node: Node<Unread>,
    journal: SlowJournal,
    now_ns: i64,
    numbers: BTreeMap<u32, u64>,
    caller: Attached,
    service: Attached,
}

impl Venue {
    fn new(durability: Durability) -> Self {
        let TestSequencer { sequencer, now_ns, .. } = TestSequencer::new(durability);
        let mut outboxes = Unread([(); 3].map(|()| Outbox::new(32 << 10)));
        outboxes.0.iter_mut().for_each(|outbox| outbox.allows_short_frames = true);
        let mut node = Node::new(sequencer, Egress::new(outboxes, durability));
        for (index, connection) in [CALLER, SERVICE, OTHER].into_iter().enumerate() {
            assert_eq!(node.streams.connection(index as i64, index, &mut node.egress.connections), connection);
        }
        let (journal, numbers) = Default::default();
        let nobody = Attached { session: 0, epoch: 0, replaced: 0, is_moved: false };
        let mut venue = Self { node, journal, now_ns, numbers, caller: nobody, service: nobody };
        venue.caller = venue.log_on(Claim::default(), CALLER);
        venue.service =
            venue.log_on(Claim { user: User { name: SERVICE_USER, roles: ALL_ROLES }, ..Claim::default() }, SERVICE);
        venue.read(CALLER);
        venue
    }

    fn log_on(&mut self, claim: Claim, connection: ConnectionId) -> Attached {
        let attached @ Attached { session, epoch, .. } = self.node.sequencer.open_session(claim, connection).unwrap();
        let logon = PendingLogon { session, epoch, connection, correlation_id: 1, resend_from: None };
        match attached.is_moved {
            true => self.node.egress.expect_move(logon, self.node.sequencer.positions().stamped),
            false => self.node.egress.expect_logon(logon),
        }
        self.settle();
        attached
    }

    fn receive(&mut self, connection: ConnectionId, message: &[u8]) {
        self.node.duty_cycle(self.now_ns, &mut Arrival(connection, message), &mut self.journal, &mut ()).unwrap();
    }

    fn settle(&mut self) {
        for _ in 0..5 {
            self.journal.persisted = self.journal.written;
            self.receive(0, &[]);
        }
        assert!(self.node.is_finished());
    }

    fn await_replies(&mut self, connection: ConnectionId, Attached { session, epoch, .. }: Attached) {
        let write = |buffer: &mut [u8]| {
            message!(await_replies_codec::AwaitRepliesEncoder, buffer, |it| it.session(session).session_epoch(epoch))
        };
        self.receive(connection, &body(write));
    }

    /// Stamps a command, and returns its seq.
    fn send(&mut self, connection: ConnectionId, logon: Attached, body: &[u8]) -> u64 {
        let number = *self.numbers.entry(logon.session).and_modify(|number| *number += 1).or_insert(1);
        self.receive(connection, &command(logon, number, body));
        self.node.sequencer.positions().stamped
    }

    fn reply(&mut self, reply_to: u64) -> u64 {
        self.send(SERVICE, self.service, &reply(reply_to, self.caller.session, b"echo", b"odd"))
    }

    fn read(&mut self, connection: ConnectionId) -> Vec<Vec<u8>> {
        let outbox = self.node.egress.connections.of(connection).unwrap();
        std::iter::from_fn(|| outbox.first().map(<[u8]>::to_vec).inspect(|_| outbox.sent())).collect()
    }

    /// Executes everything, and returns `reply_to` of each reply that a connection has not read yet.
    fn forwarded(&mut self, connection: ConnectionId) -> Vec<u64> {
        self.settle();
        replies(&self.read(connection)).map(|reply| reply.reply_to).collect()
    }
}

fn replies(messages: &[Vec<u8>]) -> impl Iterator<Item = Reply<'_>> {
    let all = messages.iter().flat_map(|message| frames(message));
    all.filter(|(kind, _)| *kind == EgressFrame::Reply).map(|(_, frame)| Reply::read(frame).unwrap())
}

#[test]
fn a_reply_is_forwarded_once_it_is_awaited_and_released() {
    for durability in [Fsync, Quorum] {
        let mut venue = Venue::new(durability);
        venue.reply(1);
        assert_eq!(venue.forwarded(CALLER), []);
        venue.await_replies(CALLER, venue.caller);
        assert!(venue.node.is_finished(), "the request is not logged");
        let seq = venue.reply(2);
        assert!(venue.read(CALLER).is_empty());
        venue.settle();
        let (recipient, sender, time_ns) = (venue.caller.session, venue.service.session, venue.now_ns);
        let body = &reply(2, recipient, b"echo", b"odd");
        let expected =
            Reply { seq, time_ns, reply_to: 2, recipient, sender, user: SERVICE_USER, body, ..Reply::default() };
        assert_eq!(Vec::from_iter(replies(&venue.read(CALLER))), [expected]);
        assert_eq!(venue.forwarded(SERVICE), []);
    }
}

#[test]
fn rejects_duplicates_and_other_messages_are_not_forwarded() {
    let mut venue = Venue::new(Fsync);
    let trader =
        Claim { user: User { name: SERVICE_USER, roles: *Roles::default().set_trade(true) }, ..Claim::default() };
    let (trader, caller) = (venue.log_on(trader, OTHER), venue.caller.session);
    venue.await_replies(CALLER, venue.caller);
    venue.send(OTHER, trader, &reply(1, caller, b"echo", b""));
    let once = keyed(&reply(2, caller, b"echo", b""));
    let others = [reply(3, caller, b"", b""), reply(4, trader.session, b"echo", b""), reply(0, 0, b"echo", b"")];
    for body in [&once, &once].into_iter().chain(&others) {
        venue.send(SERVICE, venue.service, body);
    }
    assert_eq!(venue.forwarded(CALLER), [2]);
}

#[test]
fn only_the_connection_and_the_epoch_of_the_logon_can_await_replies() {
    let mut venue = Venue::new(Fsync);
    venue.await_replies(OTHER, venue.caller);
    venue.await_replies(CALLER, Attached { epoch: 2, ..venue.caller });
    venue.await_replies(CALLER, Attached { session: 99, ..venue.caller });
    venue.reply(1);
    assert_eq!([CALLER, OTHER].map(|connection| venue.forwarded(connection)), [[], []]);
    venue.receive(CALLER, &message::header(8, messages::await_replies_codec::SBE_TEMPLATE_ID));
    assert_eq!(venue.node.counts.bad_frames, 1);
}

#[test]
fn forwarding_ends_when_the_logon_moves_is_replaced_or_ends() {
    let mut venue = Venue::new(Fsync);
    let session = venue.caller.session;
    venue.await_replies(CALLER, venue.caller);
    for (connection, resumes) in [(OTHER, true), (CALLER, true), (CALLER, false)] {
        venue.caller = venue.log_on(Claim { session, resumes, ..Claim::default() }, connection);
        assert_eq!(venue.caller.is_moved, resumes);
        venue.reply(1);
        assert_eq!([CALLER, OTHER].map(|connection| venue.forwarded(connection)), [[], []]);
        venue.await_replies(connection, venue.caller);
        venue.reply(2);
        assert_eq!(venue.forwarded(connection), [2]);
    }
    venue.send(CALLER, venue.caller, &logoff());
    venue.reply(3);
    assert_eq!(venue.forwarded(CALLER), []);
}

#[test]
fn every_reply_after_the_seq_of_a_later_state_report_is_forwarded() {
    for durability in [Fsync, Quorum] {
        let mut venue = Venue::new(durability);
        let executed = venue.reply(1);
        venue.settle();
        venue.reply(2);
        venue.await_replies(CALLER, venue.caller);
        let logon = body(|buffer| message!(logon_codec::LogonEncoder, buffer, |it| it.correlation_id(5)));
        let query = body(|buffer| message!(state_query_codec::StateQueryEncoder, buffer, |it| it.symbol(&[0; 16])));
        venue.receive(CALLER, &[logon, query].concat());
        venue.reply(3);
        venue.settle();
        let messages = venue.read(CALLER);
        let is_report =
            |frame: &&[u8]| MessageHeader::read(frame).unwrap().template == state_report_codec::SBE_TEMPLATE_ID;
        let report = messages.iter().flat_map(|it| frames(it)).map(|(_, frame)| frame).find(is_report).unwrap();
        let fields = state_report_codec::StateReportDecoder::default();
        assert_eq!(fields.wrap(ReadBuf::new(report), MESSAGE_HEADER_BYTES, 0, 0).seq(), executed);
        assert_eq!(Vec::from_iter(replies(&messages).map(|reply| reply.reply_to)), [2, 3]);
    }
}

#[test]
fn replies_lie_between_events_in_log_order_and_change_neither_those_nor_the_state() {
    let run = |awaits: bool| {
        let mut venue = Venue::new(Fsync);
        if awaits {
            venue.await_replies(CALLER, venue.caller);
        }
        for cl_ord_id in 1..=9 {
            venue.send(CALLER, venue.caller, &new_order(cl_ord_id));
            if cl_ord_id % 3 == 0 {
                venue.reply(cl_ord_id);
            }
        }
        venue.settle();
        let (messages, mut rows) = (venue.read(CALLER), Vec::new());
        let logon = Logon { session: venue.caller.session, next_number: 1, next_event: 1, ..Logon::default() };
        let mut client = ClientSession::new(logon);
        client.read(&messages.concat(), 0, &mut RowCallback::new(|row: &EventRow| rows.push(*row)));
        let letter = |(kind, frame): (EgressFrame, &[u8])| match kind {
            EgressFrame::Reply => 'R',
            _ if sequencer::short_frames::split(frame).is_some() => 's',
            _ => 'E',
        };
        let kinds = String::from_iter(frames(&messages.concat()).map(letter));
        (kinds, (rows, client.last_event().number, venue.node.sequencer.replica().state_hash()))
    };
    let ((kinds, with), (_, without)) = (run(true), run(false));
    assert_eq!((kinds.as_str(), with.0.len()), ("EssREssREssR", 9));
    assert_eq!(with, without);
}

#[test]
fn a_flood_of_replies_ends_the_forwarding_with_one_notice() {
    let mut venue = Venue::new(Fsync);
    let (recipient, count) = (venue.caller.session, 2 * REPLY_BACKLOG_BYTES_MAX / PAYLOAD_BYTES_MAX);
    venue.await_replies(CALLER, venue.caller);
    for reply_to in 1..=count as u64 {
        venue.send(SERVICE, venue.service, &reply(reply_to, recipient, b"echo", &[0; PAYLOAD_BYTES_MAX]));
        venue.settle();
    }
    let messages = venue.read(CALLER);
    assert!(messages.concat().len() < REPLY_BACKLOG_BYTES_MAX + 2 * PAYLOAD_BYTES_MAX);
    let mut sent = Vec::from_iter(replies(&messages));
    assert_eq!(sent.pop(), Some(Reply { recipient, ..Reply::default() }));
    assert!(sent.len() > count / 3 && sent.iter().map(|reply| reply.reply_to).eq(1..=sent.len() as u64));
    venue.reply(1);
    assert_eq!(venue.forwarded(CALLER), []);
    venue.await_replies(CALLER, venue.caller);
    venue.reply(2);
    assert_eq!(venue.forwarded(CALLER), [2]);
}
