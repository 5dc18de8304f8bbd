//! A test fixture: a feed reader, and scripted publishers of one feed, in virtual time.

use crate::venue::definition;
use marketdata::lag::{HEARTBEAT_BYTES, LagReport};
use marketdata::message::{END_OF_EVENT, Side, TradingPhase};
use marketdata::packet::{HEADER_BYTES, Packet, PacketBuffer};
use marketdata::reader::books::FeedBooks;
use marketdata::reader::queues::{Port, QueueTransport};
use marketdata::reader::transport::{LineChannels, Stream};
use marketdata::reader::{FeedChanged, FeedReader};
use marketdata::snapshot::SNAPSHOT_HEADER_BYTES;
use marketdata::update::UpdateKind;
use marketdata::{Book, EventPosition, Message, Packetizer, snapshot};
use messages::ReadBuf;
use messages::market_request_codec::MarketRequestDecoder;
use messages::market_request_end::MarketRequestEnd;
use std::collections::VecDeque;
use std::rc::Rc;

pub const MS_NS: i64 = 1_000_000;
pub const STEP_NS: i64 = 10 * MS_NS;

/// A publisher's treatment of requests for messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Service {
    Serves,
    Ignores,
    Refuses,
}

pub struct Publisher {
    pub port: Rc<Port>,
    pub service: Service,
    pub is_silent: bool,
    pub session_id: i32,
    /// The responses that it sends per step.
    pub pace: usize,
    /// The first number and the count of each request; zeros for a snapshot.
    pub requests: Vec<(u64, u64)>,
    unsent: VecDeque<Vec<u8>>,
}

pub struct Scene {
    pub reader: FeedReader<QueueTransport>,
    pub books: FeedBooks,
    pub publishers: Vec<Publisher>,
    pub packets: Packetizer,
    pub now_ns: i64,
    /// The numbers of the updates so far, except snapshots.
    pub numbers: Vec<u64>,
    book: Book,
    position: EventPosition,
    log: Vec<Vec<u8>>,
}

/// The first publisher has a control address, and the others send to an endpoint.
pub fn line(index: usize) -> LineChannels {
    let channel = format!("aeron:udp?{}=host-{index}:1", if index == 0 { "control" } else { "endpoint" });
    LineChannels { requests: Some(channel.clone()), channel, response: None }
}

impl Scene {
    /// Returns a scene whose reader is current, with one instrument.
    pub fn new(publishers: usize, gap_max: Option<u64>) -> Self {
        let mut scene = Self::unread(publishers, gap_max);
        scene.run_until(1_000, Self::is_current);
        scene.publishers.iter_mut().for_each(|publisher| publisher.requests.clear());
        scene
    }

    /// Returns a scene whose reader has not been polled.
    pub fn unread(publishers: usize, gap_max: Option<u64>) -> Self {
        let mut transport = QueueTransport::default();
        let publisher = |index| Publisher {
            port: transport.port(&line(index).channel),
            service: Service::Serves,
            is_silent: false,
            session_id: 1,
            pace: usize::MAX,
            requests: Vec::new(),
            unsent: VecDeque::new(),
        };
        let (lines, publishers) = ((0..publishers).map(line).collect(), (0..publishers).map(publisher).collect());
        let (books, numbers, book, position, log) = Default::default();
        let (reader, packets) = (FeedReader::new(transport, lines, gap_max), Packetizer::new(7));
        let mut scene = Self { reader, books, publishers, packets, now_ns: STEP_NS, numbers, book, position, log };
        let terms = definition(0);
        let (symbol, tick_size, lot_size) = (terms.symbol, terms.tick_size, terms.lot_size);
        scene.publish([Message::InstrumentListed { symbol, tick_size, lot_size }], false);
        scene
    }

    /// Publishes messages that change no book. Unless they are delivered, they reach only the log.
    pub fn chatter(&mut self, count: u64, is_delivered: bool) {
        self.publish((0..count).map(|_| Message::MarketPhase { phase: TradingPhase::Continuous }), is_delivered);
    }

    /// Adds orders that no reader sees live.
    pub fn add_orders(&mut self, count: u64) {
        let order = |order_id| Message::OrderAdded { order_id, price: 100, shown: 1, side: Side::Buy };
        self.publish((1..=count).map(order), false);
    }

    fn publish(&mut self, messages: impl IntoIterator<Item = Message>, is_delivered: bool) {
        for message in messages {
            let (seq, time_ns) = (self.position.seq + 1, self.now_ns);
            self.position = EventPosition { seq, time_ns, index: 0, instrument: 0, flags: END_OF_EVENT };
            self.book.apply(&self.position, &message).expect("the message is valid");
            self.packets.push(&self.position, &message);
        }
        for packet in split(self.packets.close()) {
            for publisher in self.publishers.iter().filter(|publisher| is_delivered && !publisher.is_silent) {
                publisher.port.send(Stream::Messages, publisher.session_id, &packet);
            }
            self.log.push(packet);
        }
        self.packets.clear();
    }

    /// Lets time pass, in which each publisher serves its requests and sends a heartbeat.
    pub fn run_publishers(&mut self, duration_ns: i64) {
        self.now_ns += duration_ns;
        let mut heartbeat = [0; HEARTBEAT_BYTES];
        self.packets.heartbeat(heartbeat.first_chunk_mut::<HEADER_BYTES>().expect("it begins with a header"));
        LagReport { lag_ns: 0, uptime_ns: self.now_ns }.write(&mut heartbeat);
        for index in 0..self.publishers.len() {
            let requests = self.publishers[index].port.take_requests();
            if !self.publishers[index].is_silent {
                requests.iter().for_each(|request| self.serve(index, request));
                let Publisher { port, unsent, pace, session_id, .. } = &mut self.publishers[index];
                unsent.drain(..unsent.len().min(*pace)).for_each(|response| port.respond(&response));
                port.send(Stream::Messages, *session_id, &heartbeat);
            }
        }
    }

    fn serve(&mut self, index: usize, request: &[u8]) {
        let fields = MarketRequestDecoder::default().wrap(ReadBuf::new(request), 8, 0, u16::MAX);
        let (from, count, publisher) = (fields.from_number(), u64::from(fields.count()), &mut self.publishers[index]);
        publisher.requests.push((from, count));
        let mut reason = MarketRequestEnd::Done;
        match publisher.service {
            _ if count == 0 => {
                let mut pieces = PacketBuffer::new(SNAPSHOT_HEADER_BYTES);
                snapshot(&self.book, &self.packets, &self.position, 0, &mut pieces);
                publisher.unsent.extend(split(&pieces));
            }
            Service::Serves => publisher.unsent.extend(self.log.iter().filter_map(|bytes| {
                let packet = Packet::read(bytes)?;
                (packet.next_number() > from && packet.first_number < from + count).then(|| bytes.clone())
            })),
            Service::Ignores => return,
            Service::Refuses => reason = MarketRequestEnd::Gone,
        }
        let mut ended = [0; 32];
        let length = engine::message!(market_request_ended_codec::MarketRequestEndedEncoder, ended, |encoder| encoder
            .correlation_id(fields.correlation_id())
            .number(from)
            .reason(reason));
        publisher.unsent.push_back(ended[..length].into());
    }

    /// Polls the reader, and returns the number of updates.
    pub fn poll(&mut self) -> Result<usize, FeedChanged> {
        self.reader.poll(&mut self.books, self.now_ns)?;
        let updates = self.books.receiver.updates();
        self.numbers.extend(updates.iter().filter(|it| it.kind() != UpdateKind::Snapshot).map(|it| it.number));
        let count = updates.len();
        self.books.receiver.drop_updates(count);
        Ok(count)
    }

    /// Runs the publishers and the reader once, and returns the number of updates.
    pub fn step(&mut self) -> usize {
        self.run_publishers(STEP_NS);
        self.poll().expect("the feed is the same")
    }

    pub fn run(&mut self, duration_ms: i64) {
        (0..duration_ms * MS_NS / STEP_NS).for_each(|_| _ = self.step());
    }

    /// Runs at least one step, and until the condition holds. Returns the time that this took.
    #[track_caller]
    pub fn run_until(&mut self, limit_ms: i64, condition: impl Fn(&Self) -> bool) -> i64 {
        let start_ns = self.now_ns;
        loop {
            self.step();
            let elapsed_ms = (self.now_ns - start_ns) / MS_NS;
            if condition(self) {
                return elapsed_ms;
            }
            assert!(elapsed_ms < limit_ms, "the condition does not hold after {limit_ms} ms");
        }
    }

    pub fn is_current(&self) -> bool {
        self.reader.liveness().is_current(self.books.current_lag_ns(self.now_ns), self.now_ns)
    }

    pub fn has_caught_up(&self) -> bool {
        self.is_current() && self.books.receiver.next_number() == self.packets.next_number()
    }

    pub fn has_skipped(&self) -> bool {
        self.books.receiver.counts().skipped > 0
    }

    /// Asserts that the reader has applied every message since the listing, once.
    #[track_caller]
    pub fn assert_complete(&self) {
        assert!(self.numbers.iter().copied().eq(2..self.packets.next_number()));
        assert!(!self.has_skipped());
    }
}

fn split(buffer: &PacketBuffer) -> Vec<Vec<u8>> {
    buffer.bounds().iter().map(|bounds| buffer.bytes()[bounds.offset..][..bounds.length].to_vec()).collect()
}
