//! Runs a market data client's byte stream against a gateway.

use crate::client_book::ClientBook;
use crate::node::START_NS;
use engine::Engine;
use engine::command::{Command, Decimal, Instrument, NewOrder, OrdType, Side, TimeInForce};
use fix::client::Profile;
use fix::market::Subscriber;
use fix::market::feed::Feed;
use fix::wire::frames::{ScanResult, find};
use fix::wire::message::Parser;
use fix::wire::tags::{MSG_SEQ_NUM, POSS_DUP};
use marketdata::{Builder, Packetizer, Receiver};
use std::collections::BTreeMap;

const MD_REQ_ID: i32 = 262;
const SYMBOL: i32 = 55;
const SECOND_NS: i64 = 1_000_000_000;

thread_local! {
    /// The feed's packets from before the client connects, and from after it has sent its stream.
    static FEED_PACKETS: [Vec<Vec<u8>>; 2] = feed_packets();
}

fn feed_packets() -> [Vec<Vec<u8>>; 2] {
    let (mut engine, mut builder, mut packets) = (Engine::new(), Builder::default(), Packetizer::new(1));
    let (mut seq, mut events) = (0, Vec::new());
    let mut execute = |packets: &mut Packetizer, command: Command| {
        seq += 1;
        events.clear();
        engine.apply(1, &command, &mut events);
        let published = builder.on_frame(seq, START_NS, &events).expect("the builder follows");
        published.iter().for_each(|(position, message)| packets.push(position, message));
    };
    let order = |number: u64, side, price| {
        let (ord_type, time_in_force) = (OrdType::Limit, TimeInForce::GoodTillCancel);
        let (cl_ord_id, price, quantity, instrument, account) = (number, Some(price), number as i64, 1, 0);
        Command::New(NewOrder { cl_ord_id, price, quantity, instrument, account, side, ord_type, time_in_force })
    };
    let cent = Decimal { mantissa: 1, exponent: -2 };
    for (id, symbol) in [(1, *b"OAK\0\0\0\0\0\0\0\0\0\0\0\0\0"), (2, *b"ELM\0\0\0\0\0\0\0\0\0\0\0\0\0")] {
        execute(&mut packets, Command::DefineInstrument(Instrument { id, symbol, tick_size: cent, lot_size: cent }));
    }
    [1..8, 8..20].map(|numbers| {
        for number in numbers {
            let side = if number % 3 == 0 { Side::Sell } else { Side::Buy };
            execute(&mut packets, order(number, side, 90 + number as i64));
        }
        let batch = packets.close();
        let encoded = batch.bounds().iter().map(|bounds| batch.bytes()[bounds.offset..][..bounds.length].to_vec());
        let encoded = encoded.collect();
        packets.clear();
        encoded
    })
}

/// The gateway, with one client.
struct Gateway {
    receiver: Receiver,
    feed: Feed,
    subscriber: Subscriber,
    sent: Vec<u8>,
}

impl Gateway {
    fn cycle(&mut self, packets: &[Vec<u8>], now_ns: i64) {
        let (Self { receiver, feed, subscriber, sent }, mut requests) = (self, Vec::new());
        packets.iter().for_each(|packet| receiver.receive(0, packet));
        feed.apply_updates(receiver, 0, now_ns);
        subscriber.request_books(feed, now_ns, &mut requests);
        feed.copy_books(receiver.book(), &mut requests);
        subscriber.tick(feed, now_ns);
        subscriber.poll(feed, now_ns);
        sent.extend_from_slice(subscriber.output());
        subscriber.on_written(subscriber.output().len());
    }

    /// Returns the number of bytes consumed.
    fn receive(&mut self, stream: &[u8], now_ns: i64) -> usize {
        self.subscriber.receive(stream, &self.feed, now_ns)
    }
}

/// Sends a stream in chunks that end at these offsets, and returns everything that the client is sent over the next
/// seconds.
pub fn exchange(stream: &[u8], ends: &[usize], profile: &Profile) -> Vec<u8> {
    let (receiver, subscriber) = (Receiver::default(), Subscriber::new(profile, START_NS));
    let mut gateway = Gateway { receiver, feed: Feed::default(), subscriber, sent: Vec::new() };
    let [before, after] = FEED_PACKETS.with(Clone::clone);
    gateway.cycle(&before, START_NS);
    let mut consumed = 0;
    for end in ends.iter().copied().chain([stream.len()]) {
        while consumed < end {
            match gateway.receive(&stream[consumed..end], START_NS) {
                0 => break,
                length => consumed += length,
            }
        }
    }
    for seconds in 1..10 {
        let now_ns = START_NS + seconds * SECOND_NS;
        gateway.cycle(if seconds == 3 { &after } else { &[] }, now_ns);
        consumed += gateway.receive(&stream[consumed..], now_ns);
    }
    gateway.sent
}

/// Checks that sequence numbers are consecutive, and that each update applies to the book that the client has.
pub fn check_updates(mut sent: &[u8]) {
    let (mut parser, mut last, mut books) = (Parser::default(), 0, BTreeMap::<_, ClientBook>::new());
    while let ScanResult::Message(bytes) = find(sent) {
        sent = &sent[bytes.len()..];
        let message = parser.read(bytes).expect("fields");
        if !message.is_set(POSS_DUP) {
            let number = message.number(MSG_SEQ_NUM).expect("a number");
            assert!(number == last + 1 || number == 1, "{number} after {last}");
            last = number;
        }
        if [b"W", b"X"].contains(&message.kind().try_into().unwrap_or(b"0")) {
            let book = [MD_REQ_ID, SYMBOL].map(|tag| message.get(tag).expect("it names its book").to_vec());
            books.entry(book).or_default().apply(bytes);
        }
    }
}
