//! A test fixture that runs an engine and publishes its market data block by block.

use crate::ledger::Ledger;
use engine::Engine;
use engine::command::{
    CancelOrder, Command, Decimal, Instrument, MassCancel, NewOrder, OptionalSide, OrdType, ReduceOrder, ReplaceOrder,
    Side, TimeInForce,
};
use engine::event::Event;
use marketdata::packet::PacketBuffer;
use marketdata::snapshot::SNAPSHOT_HEADER_BYTES;
use marketdata::{Book, Builder, HistorySnapshot, Indication, Packetizer, Receiver, snapshot};
use proptest::prelude::*;
use std::io::Write;

pub const INSTRUMENTS: u32 = 3;
pub const SESSIONS: u32 = 3;
pub const FEED: u64 = 77;

/// An engine, its public messages and their packets.
pub struct PublishingEngine {
    pub engine: Engine,
    pub builder: Builder,
    pub packets: Packetizer,
    pub seq: u64,
    pub now_ns: i64,
    pub ledger: Ledger,
    events: Vec<Event>,
}

impl PublishingEngine {
    pub fn new() -> Self {
        let (engine, builder) = (Engine::new(), Builder::default());
        let (packets, ledger) = (Packetizer::new(FEED), Ledger::default());
        Self { engine, builder, packets, seq: 0, now_ns: 0, ledger, events: Vec::new() }
    }

    /// Creates a venue with all instruments defined.
    pub fn listed() -> Self {
        let mut venue = Self::new();
        (0..INSTRUMENTS).for_each(|id| venue.execute(1, &Command::DefineInstrument(definition(id))));
        venue
    }

    /// Executes one command; its messages go into the open packets.
    pub fn execute(&mut self, session: u32, command: &Command) {
        self.frame(10, |engine, events| engine.apply(session, command, events));
    }

    /// Executes one frame, `after_ns` after the previous one.
    pub fn frame(&mut self, after_ns: i64, execute: impl FnOnce(&mut Engine, &mut Vec<Event>)) -> &[Event] {
        self.seq += 1;
        self.now_ns += after_ns;
        self.events.clear();
        self.engine.set_time(self.now_ns);
        execute(&mut self.engine, &mut self.events);
        self.ledger.apply(self.now_ns, &self.events);
        let messages = self.builder.on_frame(self.seq, self.now_ns, &self.events).expect("the events are consistent");
        for (position, message) in messages {
            self.packets.push(position, message);
        }
        &self.events
    }

    /// Ends the block and returns its packets.
    pub fn end_block(&mut self) -> Vec<Vec<u8>> {
        for (position, message) in self.builder.on_block_end(|instrument| indication(&self.engine, instrument)) {
            self.packets.push(position, message);
        }
        let packets = split(self.packets.close());
        self.packets.clear();
        self.restart();
        packets
    }

    /// Periodically saves and restores the publisher, so that every test covers restarts.
    fn restart(&mut self) {
        if !self.seq.is_multiple_of(5) {
            return;
        }
        let saved = marketdata::save(&self.builder, &self.packets, b"replica");
        let (mut builder, packets, replica) =
            marketdata::load(&saved, self.packets.feed()).expect("a saved snapshot loads");
        builder.link_amendments(&self.engine).expect("the books match the engine");
        assert_eq!(replica, b"replica");
        assert_eq!(marketdata::save(&builder, &packets, b"replica"), saved, "after seq {}", self.seq);
        (self.builder, self.packets) = (builder, packets);
    }

    /// Returns the packets of an instrument's snapshot.
    pub fn snapshot(&self, instrument: u32) -> Vec<Vec<u8>> {
        let mut pieces = PacketBuffer::new(SNAPSHOT_HEADER_BYTES);
        snapshot(self.builder.book(), &self.packets, &self.builder.position(), instrument, &mut pieces);
        split(&pieces)
    }

    /// Asserts that the statistics, and the bars that a gateway would get, match the ledger's.
    pub fn check_prices(&self) {
        let saved = HistorySnapshot::save(self.builder.history(), &self.packets);
        let history = HistorySnapshot::load(&saved).expect("a saved history loads").history;
        for listing in self.builder.book().listings() {
            assert_eq!(listing.statistics, self.ledger.statistics(listing.instrument), "after seq {}", self.seq);
            self.ledger.check_bars(listing.instrument, &history);
        }
    }

    /// Executes two orders that trade with each other, and returns the trade's id.
    pub fn trade(&mut self, after_ns: i64, instrument: u32, price: i64, quantity: i64) -> u64 {
        let (price, ord_type, time_in_force) = (Some(price), OrdType::Limit, TimeInForce::GoodTillCancel);
        for (session, side, after_ns) in [(1, Side::Buy, after_ns), (2, Side::Sell, 0)] {
            let order =
                NewOrder { cl_ord_id: 1, price, quantity, instrument, account: 0, side, ord_type, time_in_force };
            self.frame(after_ns, |engine, events| engine.apply(session, &Command::New(order), events));
        }
        self.engine.last_trade_id()
    }

    /// Returns the events of the last frame.
    pub fn events(&self) -> &[Event] {
        &self.events
    }

    /// Returns the engine's indicative auction result.
    pub fn indication(&self, instrument: u32) -> Option<Indication> {
        indication(&self.engine, instrument)
    }

    pub fn heartbeat(&self) -> Vec<u8> {
        let mut bytes = [0; marketdata::packet::HEADER_BYTES];
        self.packets.heartbeat(&mut bytes);
        bytes.to_vec()
    }

    /// Asserts that `book` matches the engine's, order by order.
    pub fn assert_matches(&self, book: &Book) {
        for instrument in 0..INSTRUMENTS {
            for side in [Side::Buy, Side::Sell] {
                let levels: Vec<_> = self.engine.levels(instrument, side, usize::MAX).collect();
                let shown: Vec<_> =
                    book.levels(instrument, side).map(|level| (level.price, level.quantity, level.orders)).collect();
                assert_eq!(levels, shown, "levels of {instrument} after seq {}", self.seq);
                let queues = levels.iter().flat_map(|&(price, ..)| {
                    let queue = self.engine.queue(instrument, side, price);
                    queue.map(move |order| (order.order_id, price, order.leaves))
                });
                let orders: Vec<_> =
                    book.queue(instrument, side).map(|order| (order.order_id, order.price, order.shown)).collect();
                assert_eq!(queues.collect::<Vec<_>>(), orders, "queues of {instrument} after seq {}", self.seq);
            }
        }
    }
}

fn indication(engine: &Engine, instrument: u32) -> Option<Indication> {
    let uncross = engine.indicative(instrument)?;
    Some(Indication { price: uncross.price, volume: uncross.volume, surplus: uncross.surplus })
}

fn split(pieces: &PacketBuffer) -> Vec<Vec<u8>> {
    let packet_at =
        |bounds: &marketdata::packet::PacketBounds| pieces.bytes()[bounds.offset..][..bounds.length].to_vec();
    pieces.bounds().iter().map(packet_at).collect()
}

/// Asserts that a receiver's listings match the builder's.
pub fn check_listings(venue: &PublishingEngine, receiver: &Receiver) {
    for listing in venue.builder.book().listings() {
        let actual = receiver.book().listing(listing.instrument).expect("it is current");
        assert_eq!((actual.terms, actual.phase), (listing.terms, listing.phase));
        assert_eq!(actual.predecessor, listing.predecessor);
        assert_eq!((actual.statistics, actual.indication), (listing.statistics, listing.indication));
    }
}

/// Generates `count` commands with their sessions.
pub fn commands(count: usize) -> impl Strategy<Value = Vec<(u32, Command)>> {
    prop::collection::vec((0..SESSIONS, command()), count)
}

fn command() -> impl Strategy<Value = Command> {
    prop_oneof![
        1 => (0..INSTRUMENTS).prop_map(|id| Command::DefineInstrument(definition(id))),
        20 => new_order().prop_map(Command::New),
        5 => (1u64..60).prop_map(|id| Command::Cancel(CancelOrder { orig_cl_ord_id: id })),
        3 => (1u64..60, 1i64..30)
            .prop_map(|(id, quantity)| Command::Reduce(ReduceOrder { orig_cl_ord_id: id, quantity })),
        6 => (1u64..60, 1u64..60, 95i64..105, 1i64..40).prop_map(|(new, old, price, quantity)| {
            Command::Replace(ReplaceOrder { cl_ord_id: new, orig_cl_ord_id: old, price, quantity })
        }),
        1 => prop::option::of(0..INSTRUMENTS)
            .prop_map(|instrument| Command::MassCancel(MassCancel { instrument, side: OptionalSide::Both, account: None })),
    ]
}

fn new_order() -> impl Strategy<Value = NewOrder> {
    let (ids, prices) = ((1u64..60, 0..INSTRUMENTS), prop::option::weighted(0.9, 95i64..105));
    let time_in_force = prop_oneof![
        4 => Just(TimeInForce::GoodTillCancel),
        1 => Just(TimeInForce::ImmediateOrCancel),
        1 => Just(TimeInForce::FillOrKill)
    ];
    (ids, prices, 1i64..40, any::<bool>(), time_in_force).prop_map(
        |((id, instrument), price, quantity, is_buy, time_in_force)| NewOrder {
            cl_ord_id: id,
            price,
            quantity,
            instrument,
            account: 0,
            side: if is_buy { Side::Buy } else { Side::Sell },
            ord_type: if price.is_some() { OrdType::Limit } else { OrdType::Market },
            time_in_force,
        },
    )
}

pub fn definition(id: u32) -> Instrument {
    let size = Decimal { mantissa: 1, exponent: -2 };
    let mut symbol = [0; 16];
    write!(&mut symbol[..], "OAK{id}").expect("an id has ten digits at most");
    Instrument { id, symbol, tick_size: size, lot_size: size }
}
