//! Subscribers that apply their updates end up with the venue's books and see no trade twice, however slowly they read.

use engine::Engine;
use engine::command::{
    AmendInstrument, BustTrade, CancelOrder, Command, Decimal, DelistInstrument, Instrument, NewOrder, OrdType, Side,
    TimeInForce,
};
use engine::event::Event;
use marketdata::{Builder, Packetizer, Receiver};
use proptest::prelude::*;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::rc::Rc;
use web::market::cache::{MarketCache, MarketView};
use web::market::query::{MarketQuery, run_query};
use web::market::registry::SubscriberRegistry;
use web::market::request::SubscribeRequest;
use web::market::subscription::Subscription;
use web::market::topic::SharedFrame;

const START_NS: i64 = 1_800_000_000_000_000_000;
const SECOND_NS: i64 = 1_000_000_000;
const SYMBOLS: [&str; 2] = ["OAK", "ELM"];

fn terms(id: u32, name: &str) -> Instrument {
    let mut symbol = [0; 16];
    symbol[..name.len()].copy_from_slice(name.as_bytes());
    let (tick_size, lot_size) = (Decimal { mantissa: 1, exponent: -2 }, Decimal { mantissa: 1, exponent: 0 });
    Instrument { id, symbol, tick_size, lot_size }
}

/// An engine, and a gateway that follows its public messages.
struct MarketFixture {
    engine: Engine,
    builder: Builder,
    packets: Packetizer,
    receiver: Receiver,
    cache: MarketCache,
    registry: SubscriberRegistry,
    now_ns: i64,
    /// The time up to which the published messages are complete.
    complete_ns: i64,
    seq: u64,
    next_id: u64,
    events: Vec<Event>,
}

impl MarketFixture {
    fn new() -> Self {
        let mut venue = Self {
            engine: Engine::new(),
            builder: Builder::default(),
            packets: Packetizer::new(77),
            receiver: Receiver::default(),
            cache: MarketCache::default(),
            registry: SubscriberRegistry::new(|text| Rc::from(text)),
            now_ns: START_NS,
            complete_ns: 0,
            seq: 0,
            next_id: 1,
            events: Vec::new(),
        };
        for (id, name) in (1..).zip(SYMBOLS) {
            venue.execute(&Command::DefineInstrument(terms(id, name)));
        }
        venue.publish();
        venue
    }

    fn execute(&mut self, command: &Command) {
        self.seq += 1;
        self.now_ns += 1_000;
        self.events.clear();
        self.engine.set_time(self.now_ns);
        self.engine.apply(1, command, &mut self.events);
        let messages =
            self.builder.on_frame(self.seq, self.now_ns, &self.events).expect("the builder accepts the events");
        messages.iter().for_each(|(position, message)| self.packets.push(position, message));
    }

    fn order(&mut self, instrument: u32, side: Side, quantity: i64, price: i64) {
        let cl_ord_id = self.next_id;
        self.next_id += 1;
        self.execute(&Command::New(NewOrder {
            cl_ord_id,
            price: Some(price),
            quantity,
            instrument,
            account: 0,
            side,
            ord_type: OrdType::Limit,
            time_in_force: TimeInForce::GoodTillCancel,
        }));
    }

    fn trade(&mut self, instrument: u32, quantity: i64, price: i64) {
        [Side::Buy, Side::Sell].into_iter().for_each(|side| self.order(instrument, side, quantity, price));
    }

    /// Delivers the pending public messages to the gateway.
    fn publish(&mut self) {
        self.builder.on_block_end(|_| None).iter().for_each(|(position, message)| self.packets.push(position, message));
        let batch = self.packets.close();
        for bounds in batch.bounds() {
            self.receiver.receive(0, &batch.bytes()[bounds.offset..][..bounds.length]);
        }
        self.packets.clear();
        self.complete_ns = self.now_ns;
        self.poll();
    }

    /// Runs one duty cycle of the gateway.
    fn poll(&mut self) {
        self.cache.follow(&mut self.receiver, self.now_ns - self.complete_ns, self.now_ns);
        let view = MarketView { cache: &self.cache, book: self.receiver.book() };
        self.registry.poll(view, self.now_ns);
    }

    fn query(&self, query: MarketQuery, symbol: &str) -> Value {
        let view = MarketView { cache: &self.cache, book: self.receiver.book() };
        let text = run_query(query, symbol.as_bytes(), view).expect("the symbol is listed");
        serde_json::from_slice(&text).expect("JSON")
    }
}

/// A client's state of one instrument.
#[derive(Clone, Debug, Default, PartialEq)]
struct InstrumentState {
    sides: [BTreeMap<i64, String>; 2],
    statistics: Value,
    phase: Value,
    number: u64,
    trades: Vec<u64>,
    skipped: u64,
}

struct Client {
    subscription: Subscription,
    instruments: BTreeMap<String, InstrumentState>,
}

fn ticks(price: &Value) -> i64 {
    price.as_str().expect("a text").replace('.', "").parse().expect("a number")
}

impl Client {
    fn new(venue: &mut MarketFixture, request: &Value) -> Self {
        let request = SubscribeRequest::parse(&request.to_string(), 10).expect("the request is valid");
        let view = MarketView { cache: &venue.cache, book: venue.receiver.book() };
        let subscription = venue.registry.join(&request, view).expect("the symbols are listed");
        Self { subscription, instruments: BTreeMap::new() }
    }

    /// Reads and applies all pending messages. Returns their number.
    fn read(&mut self, venue: &mut MarketFixture) -> usize {
        self.messages(venue).len()
    }

    /// Waits for the next round. Returns the symbol, retirement, volume and trade prices of each message.
    fn next_round(&mut self, venue: &mut MarketFixture) -> Value {
        venue.now_ns += SECOND_NS;
        venue.publish();
        let outline = |message: &Value| {
            let prices = Vec::from_iter(message["trades"].as_array().into_iter().flatten().map(|it| &it["price"]));
            let retirement = message.get("renamed_to").or(message.get("delisted"));
            json!([message["instrument"], retirement, message["statistics"]["volume"], prices])
        };
        self.messages(venue).iter().map(outline).collect()
    }

    fn messages(&mut self, venue: &mut MarketFixture) -> Vec<Value> {
        let view = MarketView { cache: &venue.cache, book: venue.receiver.book() };
        let mut frames: Vec<SharedFrame> = Vec::new();
        if venue.registry.has_updates(&self.subscription) {
            venue.registry.deliver(&mut self.subscription, view, &mut |frame| frames.push(frame));
        }
        let messages: Vec<Value> = frames.iter().map(|frame| serde_json::from_slice(frame).expect("JSON")).collect();
        messages.iter().for_each(|message| self.apply_message(message));
        messages
    }

    fn apply_message(&mut self, message: &Value) {
        let state = self.instruments.entry(message["instrument"].as_str().expect("a symbol").to_owned()).or_default();
        if message["whole"] == true {
            state.sides = Default::default();
        }
        for (side, name) in state.sides.iter_mut().zip(["bids", "asks"]) {
            for level in message[name].as_array().into_iter().flatten() {
                match level[1].as_str().expect("a quantity") {
                    "0" => assert!(side.remove(&ticks(&level[0])).is_some(), "a removed level must exist"),
                    quantity => drop(side.insert(ticks(&level[0]), quantity.to_owned())),
                }
            }
        }
        let number = message["number"].as_u64().expect("a number");
        assert!(number >= state.number);
        state.number = number;
        for (part, name) in [(&mut state.statistics, "statistics"), (&mut state.phase, "phase")] {
            if !message[name].is_null() {
                *part = message[name].clone();
            }
        }
        state.skipped += message["trades_skipped"].as_u64().unwrap_or_default();
        let trades = message["trades"].as_array().into_iter().flatten();
        state.trades.extend(trades.map(|trade| trade["trade_id"].as_u64().expect("an id")));
    }
}

#[derive(Clone, Debug)]
enum Step {
    Order {
        instrument: u32,
        is_buy: bool,
        quantity: i64,
        price: i64,
    },
    Cancel(u64),
    Publish,
    Wait(i64),
    /// One of the clients reads.
    Read(usize),
    /// One of the clients resubscribes after the last trades that it has.
    Resubscribe(usize),
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        8 => (1u32..3, any::<bool>(), 1i64..30, 90i64..110)
            .prop_map(|(instrument, is_buy, quantity, price)| Step::Order { instrument, is_buy, quantity, price }),
        4 => (1u64..200).prop_map(Step::Cancel),
        4 => Just(Step::Publish),
        3 => prop::sample::select(vec![1_000, 20_000_000, 100_000_000]).prop_map(Step::Wait),
        4 => (0usize..3).prop_map(Step::Read),
        1 => (0usize..3).prop_map(Step::Resubscribe),
    ]
}

fn requests() -> [Value; 3] {
    [json!({}), json!({"subscribe": ["OAK"], "depth": 3, "per_second": 50}), json!({"subscribe": ["ELM", "OAK"]})]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    #[test]
    fn applying_the_updates_reproduces_the_venues_books(steps in prop::collection::vec(step(), 1..200)) {
        let mut venue = MarketFixture::new();
        let mut clients = requests().map(|request| Client::new(&mut venue, &request));
        for step in &steps {
            match *step {
                Step::Order { instrument, is_buy, quantity, price } => {
                    venue.order(instrument, if is_buy { Side::Buy } else { Side::Sell }, quantity, price);
                }
                Step::Cancel(id) => venue.execute(&Command::Cancel(CancelOrder { orig_cl_ord_id: id })),
                Step::Publish => venue.publish(),
                Step::Wait(wait_ns) => venue.now_ns += wait_ns,
                Step::Read(index) => {
                    clients[index].read(&mut venue);
                }
                Step::Resubscribe(index) => {
                    let client = &mut clients[index];
                    let mut request = requests()[index].clone();
                    let after = client.instruments.iter().map(|(symbol, state)| (symbol.clone(), json!(state.number)));
                    request["after"] = Value::Object(after.collect());
                    venue.registry.leave(&client.subscription);
                    let instruments = std::mem::take(&mut client.instruments);
                    *client = Client { instruments, ..Client::new(&mut venue, &request) };
                }
            }
        }
        for _ in 0..2 {
            venue.now_ns += SECOND_NS;
            venue.publish();
            clients.iter_mut().for_each(|client| {
                client.read(&mut venue);
            });
        }
        for (client, depth) in clients.iter().zip([20, 3, 20]) {
            for (symbol, state) in &client.instruments {
                let (book, statistics) = (venue.query(MarketQuery::Book(depth), symbol), venue.query(MarketQuery::Statistics, symbol));
                for (side, name) in state.sides.iter().zip(["bids", "asks"]) {
                    let levels = book[name].as_array().expect("levels").iter();
                    let levels: BTreeMap<_, _> =
                        levels.map(|level| (ticks(&level[0]), level[1].as_str().expect("a text").to_owned())).collect();
                    prop_assert_eq!(side, &levels);
                }
                prop_assert_eq!(&state.phase, "continuous");
                prop_assert_eq!(&state.statistics["volume"], &statistics["volume"]);
                let trades = venue.query(MarketQuery::Trades(0), symbol);
                let trades = trades.as_array().expect("trades").iter().map(|trade| trade["trade_id"].as_u64());
                let trades: Vec<_> = trades.map(|id| id.expect("an id")).collect();
                prop_assert_eq!(state.trades.len() as u64 + state.skipped, trades.len() as u64);
                let mut rest = trades.iter();
                prop_assert!(state.trades.iter().all(|id| rest.any(|trade| trade == id)), "trades arrive once and in order");
            }
        }
        prop_assert_eq!(clients[0].instruments.len(), 2);
    }
}

#[test]
fn a_message_is_encoded_once_per_conflation_group() {
    let mut venue = MarketFixture::new();
    let mut clients: Vec<_> = (0..3).map(|_| Client::new(&mut venue, &json!({"subscribe": ["OAK"]}))).collect();
    let mut deliver_all = |venue: &mut MarketFixture| {
        let view = MarketView { cache: &venue.cache, book: venue.receiver.book() };
        let mut frames: Vec<SharedFrame> = Vec::new();
        for client in &mut clients {
            venue.registry.deliver(&mut client.subscription, view, &mut |frame| frames.push(frame));
        }
        frames
    };
    for quantity in 1..4 {
        venue.order(1, Side::Buy, quantity, 50);
        venue.now_ns += SECOND_NS;
        venue.publish();
        let frames = deliver_all(&mut venue);
        assert_eq!(frames.len(), 3);
        assert!(frames.iter().all(|frame| Rc::ptr_eq(frame, &frames[0])));
    }
}

#[test]
fn a_client_that_resumes_between_two_rounds_gets_each_missed_trade_once() {
    let mut venue = MarketFixture::new();
    Client::new(&mut venue, &json!({}));
    venue.poll();
    for _ in 0..30 {
        venue.order(1, Side::Buy, 1, 50);
        venue.order(1, Side::Sell, 1, 50);
    }
    venue.publish();
    let trades = venue.query(MarketQuery::Trades(0), "OAK");
    let clients = [2, 25].map(|known: usize| {
        let mut client = Client::new(&mut venue, &json!({"after": {"OAK": trades[known - 1]["number"]}}));
        client.read(&mut venue);
        (known as u64, client)
    });
    venue.now_ns += SECOND_NS;
    venue.publish();
    for (known, mut client) in clients {
        client.read(&mut venue);
        assert_eq!(client.instruments["OAK"].trades, (known + 1..=30).collect::<Vec<u64>>());
    }
}

#[test]
fn a_resuming_client_gets_its_snapshot_even_if_nothing_has_changed() {
    let mut venue = MarketFixture::new();
    Client::new(&mut venue, &json!({"subscribe": ["OAK"]}));
    venue.poll();
    venue.order(2, Side::Buy, 1, 50);
    venue.publish();
    let mut client = Client::new(&mut venue, &json!({"subscribe": ["OAK"], "after": {"OAK": u64::MAX}}));
    let view = MarketView { cache: &venue.cache, book: venue.receiver.book() };
    assert!(venue.registry.poll(view, venue.now_ns + SECOND_NS));
    assert_eq!(client.read(&mut venue), 1);
}

#[test]
fn books_are_cleared_while_the_feed_is_stale() {
    let mut venue = MarketFixture::new();
    let mut client = Client::new(&mut venue, &json!({"subscribe": ["OAK"]}));
    venue.order(1, Side::Buy, 5, 50);
    venue.now_ns += SECOND_NS;
    venue.publish();
    client.read(&mut venue);
    assert_eq!((client.instruments["OAK"].sides[0].len(), &client.instruments["OAK"].phase), (1, &json!("continuous")));
    venue.now_ns += 3 * SECOND_NS;
    venue.poll();
    client.read(&mut venue);
    assert_eq!((client.instruments["OAK"].sides[0].len(), &client.instruments["OAK"].phase), (0, &json!("unknown")));
    venue.now_ns += SECOND_NS;
    venue.publish();
    client.read(&mut venue);
    assert_eq!((client.instruments["OAK"].sides[0].len(), &client.instruments["OAK"].phase), (1, &json!("continuous")));
    venue.now_ns += SECOND_NS;
    venue.publish();
    assert_eq!(client.read(&mut venue), 0, "nothing has changed");
}

#[test]
fn books_that_were_cleared_for_lag_return_only_well_below_the_limit() {
    let mut venue = MarketFixture::new();
    let mut client = Client::new(&mut venue, &json!({"subscribe": ["OAK"]}));
    for (lag_ms, phase) in
        [(0, "continuous"), (1_900, "continuous"), (2_000, "unknown"), (1_900, "unknown"), (900, "continuous")]
    {
        venue.now_ns += 3 * SECOND_NS;
        venue.complete_ns = venue.now_ns - lag_ms * 1_000_000;
        venue.poll();
        client.read(&mut venue);
        assert_eq!(client.instruments["OAK"].phase, json!(phase), "at a lag of {lag_ms} ms");
    }
}

#[test]
fn a_duplicate_symbol_shows_the_book_of_the_lowest_instrument_id() {
    let mut venue = MarketFixture::new();
    venue.engine.set_logic_version(6);
    let size = Decimal { mantissa: 1, exponent: 0 };
    for id in [9, 5, 7] {
        let symbol = *b"YEW\0\0\0\0\0\0\0\0\0\0\0\0\0";
        venue.execute(&Command::DefineInstrument(Instrument { id, symbol, tick_size: size, lot_size: size }));
        venue.order(id, Side::Buy, 1, id.into());
    }
    venue.publish();
    assert_eq!(venue.query(MarketQuery::Book(5), "YEW")["bids"], json!([["5", "1"]]));
    let mut client = Client::new(&mut venue, &json!({}));
    venue.poll();
    assert_eq!(client.read(&mut venue), SYMBOLS.len() + 1);
    assert_eq!(client.instruments["YEW"].sides[0].keys().collect::<Vec<_>>(), [&5]);
}

#[test]
fn trades_and_statistics_continue_through_an_amendment_and_an_earlier_trade_can_be_busted() {
    let mut venue = MarketFixture::new();
    let mut client = Client::new(&mut venue, &json!({"subscribe": ["OAK"]}));
    client.next_round(&mut venue);
    venue.trade(1, 3, 1_001);
    let (tick_size, lot_size) = (Decimal { mantissa: 5, exponent: -3 }, Decimal { mantissa: 10, exponent: 0 });
    let successor = Instrument { tick_size, lot_size, ..terms(9, "OAK") };
    venue.execute(&Command::AmendInstrument(AmendInstrument { instrument: 1, successor }));
    venue.trade(9, 2, 2_001);
    assert_eq!(client.next_round(&mut venue), json!([["OAK", null, "23", ["10.01", "10.005"]]]));
    assert_eq!(venue.query(MarketQuery::Statistics, "OAK")["high"], "10.01");
    venue.execute(&Command::BustTrade(BustTrade { trade_id: 1 }));
    assert_eq!(client.next_round(&mut venue), json!([["OAK", null, "20", ["10.01"]]]));
    assert_eq!(venue.query(MarketQuery::Statistics, "OAK")["high"], "10.005");
    assert_eq!(venue.query(MarketQuery::Trades(0), "OAK")[2]["busted"], true);
}

#[test]
fn an_instrument_that_takes_an_old_symbol_gets_neither_its_subscribers_nor_its_trades() {
    let mut venue = MarketFixture::new();
    let [mut oak, mut all] = [json!({"subscribe": ["OAK"]}), json!({})].map(|it| Client::new(&mut venue, &it));
    oak.next_round(&mut venue);
    all.next_round(&mut venue);
    venue.trade(1, 3, 1_001);
    venue.execute(&Command::AmendInstrument(AmendInstrument { instrument: 1, successor: terms(9, "OAKS") }));
    venue.execute(&Command::DefineInstrument(terms(0, "OAK")));
    venue.trade(0, 5, 700);
    let renamed = json!(["OAK", "OAKS", "3", ["10.01"]]);
    assert_eq!(oak.next_round(&mut venue), json!([renamed]));
    assert_eq!(all.next_round(&mut venue), json!([renamed, ["OAK", null, "5", ["7.00"]], ["OAKS", null, "3", []]]));
    let mut oaks = Client::new(&mut venue, &json!({"subscribe": ["OAKS"]}));
    assert_eq!(oaks.next_round(&mut venue), json!([["OAKS", null, "3", ["10.01"]]]));
    venue.execute(&Command::BustTrade(BustTrade { trade_id: 1 }));
    for (client, symbol) in [(&mut oak, "OAK"), (&mut oaks, "OAKS"), (&mut all, "OAKS")] {
        assert_eq!(client.next_round(&mut venue), json!([[symbol, null, "0", ["10.01"]]]));
    }
    let snapshots = Client::new(&mut venue, &json!({})).messages(&mut venue);
    let ids = Value::from_iter(snapshots.iter().map(|message| json!([message["instrument"], message["first_id"]])));
    assert_eq!(ids, json!([["ELM", 2], ["OAK", 0], ["OAKS", 1]]));
    venue.execute(&Command::DelistInstrument(DelistInstrument { instrument: 0 }));
    assert_eq!(all.next_round(&mut venue), json!([["OAK", true, "5", []]]));
    venue.execute(&Command::BustTrade(BustTrade { trade_id: 2 }));
    assert_eq!(all.next_round(&mut venue), json!([["OAK", null, "0", ["7.00"]]]));
}

#[test]
fn the_bars_of_an_unknown_symbol_do_not_wait_for_the_price_history() {
    let (venue, query) = (MarketFixture::new(), MarketQuery::Bars { interval_s: 60, after: 0 });
    let view = MarketView { cache: &venue.cache, book: venue.receiver.book() };
    assert_eq!([b"OAK", b"FIR"].map(|symbol| query.is_ready(symbol, view)), [false, true]);
}
