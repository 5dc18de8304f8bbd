//! Test harness: an engine, its market data feed, and subscribers.

use crate::client_book::ClientBook;
use engine::Engine;
use engine::command::{Command, Decimal, Instrument, NewOrder, OrdType, Side, TimeInForce};
use engine::event::Event;
use fix::client::Profile;
use fix::market::Subscriber;
use fix::market::book_copy::CopyRequest;
use fix::market::feed::Feed;
use fix::session::dictionary::Dictionary;
use fix::trading::execution::Version;
use fix::wire::frames::{ScanResult, find};
use fix::wire::write::{CompIds, Header, Writer};
use marketdata::message::{END_OF_EVENT, EventPosition, Message, OptionalSide};
use marketdata::{Book, Builder, Indication, Packetizer, Receiver};
use std::rc::Rc;

pub const START_NS: i64 = 1_800_000_000_000_000_000;
pub const SECOND_NS: i64 = 1_000_000_000;

thread_local! {
    static PROFILES: [Profile; 3] = [
        profile(Version::Fix42, "FIX.4.2", include_str!("../../dictionaries/fix42.txt")),
        profile(Version::Fix44, "FIX.4.4", include_str!("../../dictionaries/fix44.txt")),
        profile(Version::Fix50, "FIXT.1.1", include_str!("../../dictionaries/fix50sp2.txt")),
    ];
}

fn profile(version: Version, name: &str, dictionary: &str) -> Profile {
    let dictionary = Rc::new(Dictionary::read(dictionary).expect("a dictionary"));
    let [name, sender, target] = [name, "VENUE", "CLIENT"].map(|text| text.as_bytes().into());
    let comp_ids = CompIds { version: name, sender, target, ..CompIds::default() };
    Profile {
        comp_ids,
        version,
        dictionary,
        messages_per_s: 0,
        market_port: 0,
        cancel_after_ns: 0,
        day_began_ns: 0,
        options: Default::default(),
    }
}

/// An engine and the gateway's view of its feed.
pub struct MarketFixture {
    pub engine: Engine,
    builder: Builder,
    packets: Packetizer,
    pub receiver: Receiver,
    pub feed: Feed,
    pub now_ns: i64,
    published_ns: i64,
    seq: u64,
    next_id: u64,
    events: Vec<Event>,
}

impl MarketFixture {
    /// Creates a fixture with one instrument, OAK, with a tick of 0.01 and a lot of 1.
    pub fn new() -> Self {
        let mut fixture = Self {
            engine: Engine::new(),
            builder: Builder::default(),
            packets: Packetizer::new(77),
            receiver: Receiver::default(),
            feed: Feed::default(),
            now_ns: START_NS,
            published_ns: 0,
            seq: 0,
            next_id: 1,
            events: Vec::new(),
        };
        fixture.define(1, b"OAK");
        fixture
    }

    pub fn define(&mut self, id: u32, name: &[u8]) {
        let mut symbol = [0; 16];
        symbol[..name.len()].copy_from_slice(name);
        let (tick_size, lot_size) = (Decimal { mantissa: 1, exponent: -2 }, Decimal { mantissa: 1, exponent: 0 });
        self.execute(&Command::DefineInstrument(Instrument { id, symbol, tick_size, lot_size }));
        self.publish();
    }

    pub fn execute(&mut self, command: &Command) {
        self.seq += 1;
        self.now_ns += 1_000;
        self.events.clear();
        self.engine.set_time(self.now_ns);
        self.engine.apply(1, command, &mut self.events);
        let received = self.builder.on_frame(self.seq, self.now_ns, &self.events).expect("the builder follows");
        for (position, message) in received {
            self.packets.push(position, message);
        }
    }

    /// Enters an order for OAK, at a price in ticks.
    pub fn order(&mut self, side: Side, quantity: i64, price: i64) {
        let cl_ord_id = self.next_id;
        self.next_id += 1;
        self.execute(&Command::New(NewOrder {
            cl_ord_id,
            price: Some(price),
            quantity,
            instrument: 1,
            account: 0,
            side,
            ord_type: OrdType::Limit,
            time_in_force: TimeInForce::GoodTillCancel,
        }));
    }

    /// Publishes `count` synthetic trades.
    pub fn trade(&mut self, count: u64) {
        let position =
            EventPosition { seq: self.seq, time_ns: self.now_ns, index: 0, instrument: 1, flags: END_OF_EVENT };
        for trade_id in 0..count {
            let aggressor = OptionalSide::Buy;
            self.packets.push(&position, &Message::Traded { trade_id, price: 5_000, quantity: 1, aggressor });
        }
        self.publish();
    }

    /// Delivers the pending packets to the gateway.
    pub fn publish(&mut self) {
        let engine = &self.engine;
        let indication = |instrument| {
            let auction = engine.indicative(instrument)?;
            Some(Indication { price: auction.price, volume: auction.volume, surplus: auction.surplus })
        };
        for (position, message) in self.builder.on_block_end(indication) {
            self.packets.push(position, message);
        }
        let batch = self.packets.close();
        for bounds in batch.bounds() {
            self.receiver.receive(0, &batch.bytes()[bounds.offset..][..bounds.length]);
        }
        self.packets.clear();
        self.published_ns = self.now_ns;
    }

    pub fn wait(&mut self, wait_ns: i64) {
        self.now_ns += wait_ns;
    }

    pub fn book(&self) -> &Book {
        self.builder.book()
    }
}

/// A connected client.
pub struct Client {
    pub subscriber: Subscriber,
    pub book: ClientBook,
    profile: Profile,
    /// Sequence number of its next message.
    pub number: u64,
    partial: Vec<u8>,
}

impl Client {
    /// Connects and logs on.
    pub fn new(version: Version, fixture: &mut MarketFixture) -> Self {
        let mut client = Self::connected(version, fixture);
        client.send(fixture, "35=A 98=0 108=30 141=Y");
        assert_eq!(client.cycle(fixture, usize::MAX)[0][..5], *b"35=A\x01");
        client
    }

    pub fn connected(version: Version, fixture: &MarketFixture) -> Self {
        let profile =
            PROFILES.with(|all| all.iter().find(|profile| profile.version == version).cloned()).expect("a profile");
        let subscriber = Subscriber::new(&profile, fixture.now_ns);
        Self { subscriber, book: ClientBook::default(), profile, number: 1, partial: Vec::new() }
    }

    /// Sends a message, given as space-separated fields with `MsgType` first.
    pub fn send(&mut self, fixture: &mut MarketFixture, message: &str) {
        let (kind, fields) = message.split_once(' ').unwrap_or((message, ""));
        let mut fields = fields.replace(' ', "\x01").into_bytes();
        fields.push(1);
        let CompIds { version, sender, target, sub_ids } = self.profile.comp_ids.clone();
        let is_fixt = *version == *b"FIXT.1.1" && kind == "35=A";
        let (comp_ids, mut writer) = (CompIds { version, sender: target, target: sender, sub_ids }, Writer::default());
        let (kind, sending_ns) = (&kind.as_bytes()[3..], fixture.now_ns);
        let header = Header { kind, number: self.number, sending_ns, original_ns: None, route: &[] };
        writer.message(&comp_ids, &header, |body| {
            body.fields(&fields);
            if is_fixt {
                body.field(1137, b"9");
            }
        });
        self.number += 1;
        assert_eq!(self.subscriber.receive(writer.bytes(), &fixture.feed, fixture.now_ns), writer.bytes().len());
    }

    /// Runs one duty cycle, reads up to `bytes` bytes, and returns the complete messages received, from `MsgType` on.
    pub fn cycle(&mut self, fixture: &mut MarketFixture, bytes: usize) -> Vec<Vec<u8>> {
        self.poll(fixture, &mut Vec::new());
        let out = self.subscriber.output();
        let length = out.len().min(bytes);
        self.partial.extend(&out[..length]);
        self.subscriber.on_written(length);
        self.read()
    }

    /// Runs one duty cycle of the gateway, and returns the time of the next update if it is known.
    pub fn poll(&mut self, fixture: &mut MarketFixture, requests: &mut Vec<CopyRequest>) -> Option<i64> {
        let MarketFixture { feed, receiver, published_ns, now_ns, .. } = fixture;
        feed.apply_updates(receiver, *now_ns - *published_ns, *now_ns);
        self.subscriber.request_books(feed, *now_ns, requests);
        feed.copy_books(receiver.book(), requests);
        let next_ns = self.subscriber.poll(feed, *now_ns);
        feed.drop_trades(self.subscriber.trade_position());
        next_ns
    }

    fn read(&mut self) -> Vec<Vec<u8>> {
        let mut received = Vec::new();
        while let ScanResult::Message(message) = find(&self.partial) {
            let length = message.len();
            let body = message.windows(4).position(|at| at == b"\x0135=").expect("a type") + 1;
            self.book.apply(message);
            received.push(message[body..].to_vec());
            self.partial.drain(..length);
        }
        received
    }

    /// Runs until idle, and returns all messages received.
    pub fn settle(&mut self, fixture: &mut MarketFixture) -> Vec<String> {
        let mut received = Vec::new();
        for _ in 0..3 {
            fixture.wait(SECOND_NS / 4);
            fixture.publish();
            received.extend(self.cycle(fixture, usize::MAX));
        }
        received.iter().map(|message| text(message)).collect()
    }
}

/// Formats a message without its standard header, entry times and checksum.
pub fn text(message: &[u8]) -> String {
    let text = String::from_utf8_lossy(message).replace('\x01', "|");
    let kind = text.split('|').next().expect("a type").to_owned();
    let fields = text.split('|').filter(|field| {
        let tag = field.split('=').next().unwrap_or_default();
        !["35", "34", "49", "52", "56", "10", "273", ""].contains(&tag)
    });
    [kind].into_iter().chain(fields.map(str::to_owned)).collect::<Vec<_>>().join("|")
}
