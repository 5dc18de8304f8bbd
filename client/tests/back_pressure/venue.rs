//! The production node and links over pipes in memory, with a reader of a given speed, in virtual time.

use client::config::{Claim, Config, MS_NS, SECOND_NS};
use client::link::{Link, Slot};
use client::transport::{Connection, Endpoint, Status, Traffic, Transport};
use engine::message;
use messages::durability::Durability;
use messages::logon_codec::{self, LogonDecoder};
use messages::throttle_codec;
use sequencer::client::FrameOutput;
use sequencer::egress::long_frame::{LongFrame, PendingEvent};
use sequencer::egress::{Egress, Outboxes};
use sequencer::ingress::intake::ConnectionId;
use sequencer::limits::THROTTLE_INTERVAL_NS;
use sequencer::log::frame::{MessageHeader, aligned};
use sequencer::node::ingress::{Ingress, PollAction};
use sequencer::node::responses::{Connect, FlushState, ResponseStreams, greet};
use sequencer::node::{Journal, Node};
use sequencer::replica::Replica;
use sequencer::sequencer::{KeyLimits, Sequencer, SequencerConfig};
use sequencer::session::users::{User, UserName};
use sequencer::throttle::reader_pace::{ReaderPace, Sample};
use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;

const MESSAGE_BYTES_MAX: usize = 16 * 1024;

/// One direction of a connection.
#[derive(Default)]
struct Pipe {
    messages: VecDeque<Vec<u8>>,
    is_open: bool,
}

impl FrameOutput for Pipe {
    fn push(&mut self, bytes_max: usize, write: impl FnOnce(&mut [u8]) -> usize) {
        if !self.is_open || self.messages.back().is_none_or(|last| last.len() > MESSAGE_BYTES_MAX) {
            self.messages.push_back(Vec::new());
        }
        self.is_open = true;
        let message = self.messages.back_mut().unwrap();
        let start = message.len();
        message.resize(start + aligned(bytes_max), 0);
        let length = write(&mut message[start..]);
        message.truncate(start + aligned(length));
    }
}

#[derive(Default)]
pub struct Wire {
    up: Pipe,
    down: Pipe,
    /// If set, the node sees this schema version in the client's logons.
    pub schema_version: Option<u16>,
    /// Number of `Throttle` messages that the node has sent.
    pub throttles: usize,
}

/// Both ends of all connections. A connection's id is its index plus 1.
#[derive(Clone, Default)]
pub struct Network(Rc<RefCell<Vec<Rc<RefCell<Wire>>>>>);

impl Network {
    pub fn wire(&self, connection: ConnectionId) -> Rc<RefCell<Wire>> {
        Rc::clone(&self.0.borrow()[connection as usize - 1])
    }
}

pub struct ClientEnd(Rc<RefCell<Wire>>);

impl Transport for Network {
    type Connection = ClientEnd;

    fn set_routes(&mut self, _: &[String], _: &[String]) {}

    fn open(&mut self, _: Endpoint) -> ClientEnd {
        let wire = Rc::default();
        self.0.borrow_mut().push(Rc::clone(&wire));
        ClientEnd(wire)
    }

    fn random(&mut self) -> u64 {
        thread_local!(static LAST: std::cell::Cell<u64> = const { std::cell::Cell::new(0) });
        LAST.replace(LAST.get() + 2)
    }

    fn do_work(&mut self, _: i64) {}
}

impl FrameOutput for ClientEnd {
    fn push(&mut self, bytes_max: usize, write: impl FnOnce(&mut [u8]) -> usize) {
        self.0.borrow_mut().up.push(bytes_max, write);
    }
}

impl Connection for ClientEnd {
    fn status(&mut self) -> Status {
        Status::Connected
    }

    fn response_stream(&self) -> (&str, i32) {
        ("aeron:ipc", 1)
    }

    fn push_message(&mut self, message: &[u8]) {
        let up = &mut self.0.borrow_mut().up;
        up.messages.push_back(message.into());
        up.is_open = false;
    }

    fn flush(&mut self) -> FlushState {
        self.0.borrow_mut().up.is_open = false;
        FlushState::Sent
    }

    fn queued_bytes(&self) -> usize {
        0
    }

    fn poll(&mut self, mut on_message: impl FnMut(&[u8]) -> bool) -> usize {
        let down = &mut self.0.borrow_mut().down;
        down.is_open = false;
        let count = down.messages.iter().take_while(|message| on_message(message)).count();
        down.messages.drain(..count).count()
    }

    fn traffic(&self) -> Traffic {
        Traffic::default()
    }
}

impl Ingress for Network {
    fn refresh(&mut self) -> usize {
        self.0.borrow().len()
    }

    fn stream_id(&self, index: usize) -> i64 {
        index as i64 + 1
    }

    fn receive(&mut self, index: usize, on_message: &mut dyn FnMut(&[u8]) -> PollAction) -> Result<usize, String> {
        let (wire, mut count) = (self.wire(index as ConnectionId + 1), 0);
        loop {
            let Some(mut message) = wire.borrow_mut().up.messages.pop_front() else { return Ok(count) };
            let is_logon = MessageHeader::read(&message).unwrap().template == logon_codec::SBE_TEMPLATE_ID;
            if let (true, Some(version)) = (is_logon, wire.borrow().schema_version) {
                message[6..8].copy_from_slice(&version.to_le_bytes());
            }
            match on_message(&message) {
                PollAction::Continue => count += 1,
                PollAction::Break => return Ok(count + 1),
                PollAction::Abort => {
                    wire.borrow_mut().up.messages.push_front(message);
                    return Ok(count);
                }
            }
        }
    }
}

impl Outboxes for Network {
    fn push(&mut self, connection: ConnectionId, bytes_max: usize, write: impl FnOnce(&mut [u8]) -> usize) -> bool {
        if connection != 0 {
            let wire = self.wire(connection);
            let Wire { down, throttles, .. } = &mut *wire.borrow_mut();
            down.push(bytes_max, |frame| {
                let length = write(frame);
                *throttles +=
                    usize::from(MessageHeader::read(frame).unwrap().template == throttle_codec::SBE_TEMPLATE_ID);
                length
            });
        }
        connection != 0
    }

    fn push_event(&mut self, connection: ConnectionId, frame: &Rc<LongFrame>, event: PendingEvent) -> bool {
        Outboxes::push(self, connection, 256, |bytes| frame.write(event, bytes))
    }

    fn drop_events(&mut self, _: &Rc<LongFrame>) {}

    fn push_to_all(&mut self, bytes_max: usize, write: impl Fn(&mut [u8]) -> usize) {
        self.0.borrow().iter().for_each(|wire| wire.borrow_mut().down.push(bytes_max, &write));
    }

    fn end_message(&mut self, connection: ConnectionId) {
        self.wire(connection).borrow_mut().down.is_open = false;
    }
}

impl ResponseStreams for Network {
    fn add(&mut self, _: ConnectionId, _: i64) {}

    fn connect(&mut self, connection: ConnectionId, request: &Connect) -> bool {
        greet(&mut self.wire(connection).borrow_mut().down, request.correlation_id, true, &[1; 32]);
        true
    }

    fn authenticate(&mut self, _: ConnectionId, _: &LogonDecoder, _: &[u8]) -> Option<User> {
        Some(User::default())
    }

    fn user(&self, _: UserName) -> Option<User> {
        None
    }

    fn flush(&mut self, _: &mut Vec<ConnectionId>) -> FlushState {
        FlushState::Sent
    }

    fn cut(&mut self, _: ConnectionId) {}

    fn remove(&mut self, _: ConnectionId) {}
}

/// A journal that persists each block at once.
struct InstantJournal(u64);

impl Journal for InstantJournal {
    fn persisted(&mut self) -> u64 {
        self.0
    }

    fn is_free(&self) -> bool {
        true
    }

    fn write(&mut self, index: u64, _: &[u8]) {
        self.0 = index;
    }

    fn is_stopped(&self) -> bool {
        false
    }
}

/// A session: the index of its link, and its slot there.
pub type Trader = (usize, Slot);

pub struct Venue {
    pub node: Node<Network>,
    pub network: Network,
    pub links: Vec<Link<Network>>,
    pub now_ns: i64,
    /// The reader's speed, and its position.
    pub reads_per_ms: u64,
    pub reader_seq: u64,
    pace: ReaderPace,
    journal: InstantJournal,
}

impl Venue {
    /// Starts a venue that trades instrument 1. Its first link is the operator's.
    pub fn new(reads_per_ms: u64) -> (Self, Trader) {
        let (durability, logic_version) = (Durability::Fsync, engine::LOGIC_VERSION);
        let config = SequencerConfig {
            durability,
            tick_interval_ns: SECOND_NS,
            session_expiry_ns: 0,
            key_limits: KeyLimits::DEFAULT,
            logic_version,
        };
        let network = Network::default();
        let node = Node::new(Sequencer::new(config, Replica::default(), 0), Egress::new(network.clone(), durability));
        let pace = ReaderPace::new(Sample { time_ns: 0, reader_seq: 1, log_seq: 1 });
        let (links, journal) = (Vec::new(), InstantJournal(0));
        let mut venue = Self { node, network, links, now_ns: 0, reads_per_ms, reader_seq: 1, pace, journal };
        let operator = venue.client();
        const ONE: [u8; 9] = [1, 0, 0, 0, 0, 0, 0, 0, 0];
        let (length, template) =
            (messages::define_instrument_codec::SBE_BLOCK_LENGTH, messages::define_instrument_codec::SBE_TEMPLATE_ID);
        let header = message::header(length, template);
        venue.call(
            operator,
            &[header.as_slice(), &1_u32.to_le_bytes(), b"OAK\0\0\0\0\0\0\0\0\0\0\0\0\0", &ONE, &ONE].concat(),
        );
        (venue, operator)
    }

    /// Opens a link, and returns its index. Its connection's id is that index plus 1.
    pub fn link(&mut self, is_shared: bool) -> usize {
        let (timeout_ns, reconnect_ns) = (10 * SECOND_NS, 30 * SECOND_NS);
        let config = Config { members: vec!["node".into()], is_shared, timeout_ns, reconnect_ns, ..Config::default() };
        self.links.push(Link::new(config, self.network.clone()));
        self.links.last_mut().unwrap().open(self.now_ns);
        self.run(5, |_| {});
        self.links.len() - 1
    }

    /// Logs a session on, for a gateway's `tenant` unless that is empty.
    pub fn log_on(&mut self, link: usize, tenant: &str) -> Trader {
        let mut claim = Claim::new(self.now_ns as u64);
        claim.tenant[..tenant.len()].copy_from_slice(tenant.as_bytes());
        let slot = self.links[link].add_session(claim, None);
        self.links[link].log_on(slot, self.now_ns).unwrap();
        self.run(3, |_| {});
        assert!(self.links[link].session(slot).is_logged_on());
        (link, slot)
    }

    /// Logs on a client with a connection of its own.
    pub fn client(&mut self) -> Trader {
        let link = self.link(false);
        self.log_on(link, "")
    }

    /// Advances by a millisecond at a time, and calls `programs` before each.
    pub fn run(&mut self, milliseconds: usize, mut programs: impl FnMut(&mut Self)) {
        for _ in 0..milliseconds {
            programs(self);
            self.now_ns += MS_NS;
            for _ in 0..4 {
                self.node.duty_cycle(self.now_ns, &mut self.network, &mut self.journal, &mut ()).unwrap();
            }
            let log_seq = self.node.sequencer.positions().persisted;
            self.reader_seq = log_seq.min(self.reader_seq + self.reads_per_ms);
            if self.now_ns % THROTTLE_INTERVAL_NS == 0 {
                let sample = Sample { time_ns: self.now_ns, reader_seq: self.reader_seq, log_seq };
                self.node.throttler.intake_limit = self.pace.update(sample);
            }
            self.links.iter_mut().for_each(|link| _ = link.do_work(self.now_ns));
        }
    }

    /// Reads a session's events, and returns the number of its commands that have their responses.
    pub fn poll(&mut self, (link, slot): Trader) -> u64 {
        let link = &mut self.links[link];
        while let count @ 1.. = link.poll(slot, 1 << 14, self.now_ns).unwrap() {
            link.take(slot, count, |_, _| {});
        }
        link.session(slot).acked_through().unwrap()
    }

    /// Sends a command, and checks that neither the sending nor the response is delayed.
    pub fn call(&mut self, trader: Trader, body: &[u8]) {
        let number = self.links[trader.0].push_body(trader.1, body).unwrap().expect("capacity");
        self.links[trader.0].flush();
        self.run(1, |_| {});
        assert_eq!(self.poll(trader), number);
    }

    /// Returns the time that the reader needs for its backlog.
    pub fn lag_ms(&self) -> u64 {
        (self.node.sequencer.positions().persisted - self.reader_seq) / self.reads_per_ms
    }
}
