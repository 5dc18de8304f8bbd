//! Order tracking and account responses, driven by the events of a real engine.

use engine::Engine;
use engine::command::{
    BustTrade, CancelOrder, Command, Decimal, Instrument, MassCancel, NewOrder, OptionalSide, OrdType, ReplaceOrder,
    Side, TimeInForce,
};
use engine::event::Event;
use engine::rows::EventRow;
use gateways::instruments::Instruments;
use messages::event_flags::EventFlags;
use proptest::prelude::*;
use recorder::checkpoint::{LiveOrder, SessionCheckpoint};
use sequencer::replica::recipients::for_each_recipient;
use web::limits::RESUMABLE_EVENTS;
use web::request::Head;
use web::trading::account::{AccountQuery, QueryError, changes, run_query, snapshot};
use web::trading::body::Body;
use web::trading::commands::{replace, replaces_before_busts};
use web::trading::history::{Filter, HistoryPage};
use web::trading::http_request::OrderHead;
use web::trading::order_filter::OrderFilter;
use web::trading::orders::{CommandResult, OrderTracker};
use web::trading::timeline::ResumePoint;

const OWNER: u32 = 1;
const OTHER: u32 = 2;
const OPERATOR: u32 = 3;
const START_NS: i64 = 1_798_106_400_000_000_000;

/// A venue with one book, in cents.
struct TradingFixture {
    engine: Engine,
    instruments: Instruments,
    orders: OrderTracker,
    results: Vec<CommandResult>,
    events: Vec<EventRow>,
    seq: u64,
    time_ns: i64,
}

impl TradingFixture {
    fn new() -> Self {
        let size = |exponent| Decimal { mantissa: 1, exponent };
        let symbol = *b"OAK\0\0\0\0\0\0\0\0\0\0\0\0\0";
        let oak = Instrument { id: 7, symbol, tick_size: size(-2), lot_size: size(0) };
        let (instruments, orders) = (Instruments::default(), OrderTracker::default());
        let mut venue = Self {
            engine: Engine::new(),
            instruments,
            orders,
            results: Vec::new(),
            events: Vec::new(),
            seq: 0,
            time_ns: START_NS,
        };
        venue.apply(OPERATOR, Command::DefineInstrument(oak));
        venue.instruments.define(oak);
        venue
    }

    /// Executes a command and delivers the owner's events.
    fn apply(&mut self, session: u32, command: Command) {
        let mut events = Vec::new();
        self.engine.apply(session, &command, &mut events);
        self.deliver(session, &events);
    }

    /// Continues deferred work.
    fn tick(&mut self) {
        let mut events = Vec::new();
        self.engine.tick(&mut events);
        self.deliver(0, &events);
    }

    fn deliver(&mut self, session: u32, events: &[Event]) {
        self.seq += 1;
        let mut output = Vec::new();
        for_each_recipient(events, session, |to, index, recipient| {
            if to == OWNER {
                let number = if session == OWNER { self.seq } else { 0 };
                let row = EventRow::from_event(&events[index], number, index as u32).for_recipient(recipient);
                output.push(EventRow { seq: self.seq, time_ns: self.time_ns, ..row });
            }
        });
        if let Some(last) = output.last_mut() {
            last.flags = EventFlags::default().set_last(true).0;
        }
        assert!(self.orders.on_events(&output, &mut self.results));
        self.events.extend(output);
    }

    fn order(&mut self, session: u32, side: Side, quantity: i64, price: i64) {
        self.apply(
            session,
            Command::New(NewOrder {
                cl_ord_id: self.seq,
                instrument: 7,
                account: 0,
                side,
                ord_type: OrdType::Limit,
                time_in_force: TimeInForce::GoodTillCancel,
                price: Some(price),
                quantity,
            }),
        );
    }

    /// Fills a new order of the owner, which produces two events, and returns the execution's cursor.
    fn trade(&mut self) -> ResumePoint {
        self.order(OTHER, Side::Sell, 1, 10_000);
        self.order(OWNER, Side::Buy, 1, 10_000);
        self.cursor()
    }

    fn cursor(&self) -> ResumePoint {
        let last = self.orders.timeline.last();
        ResumePoint { number: last.number, time_ns: Some(last.time_ns) }
    }

    fn query(&self, query: AccountQuery) -> String {
        text(run_query(query, &self.orders, &self.instruments).expect("the query succeeds"))
    }

    fn live(&self) -> String {
        text(OrderFilter::default().live_orders(None, &self.orders, &self.instruments).expect("the query succeeds"))
    }

    /// Returns selected fields of an order.
    fn state(&self, query: AccountQuery) -> String {
        let text: serde_json::Value = serde_json::from_str(&self.query(query)).expect("JSON");
        ["status", "quantity", "filled", "left", "price", "average_price", "reason"]
            .iter()
            .map(|name| text[name].as_str().unwrap_or("-"))
            .collect::<Vec<_>>()
            .join(" ")
    }
}

fn after(number: u64) -> ResumePoint {
    ResumePoint { number, time_ns: None }
}

fn text(json: Vec<u8>) -> String {
    String::from_utf8(json).expect("text")
}

#[test]
fn an_order_has_a_current_state_and_a_state_at_entry() {
    let mut venue = TradingFixture::new();
    venue.order(OTHER, Side::Sell, 2, 10_000);
    venue.order(OWNER, Side::Buy, 9, 10_001);
    assert_eq!(
        venue.live(),
        concat!(
            r#"[{"id":2,"instrument":"OAK","side":"buy","status":"open","quantity":"9","filled":"2","left":"7","#,
            r#""time_in_force":"gtc","account":0,"time":"2026-12-24T10:00:00.000000Z","type":"limit","#,
            r#""price":"100.01","post_only":false,"self_trade_prevention":"none","self_trade_group":0,"#,
            r#""average_price":"100.00"}]"#,
        )
    );
    venue.order(OTHER, Side::Sell, 1, 10_001);
    assert_eq!(venue.state(AccountQuery::Order(2)), "open 9 3 6 100.01 100.00333333 -");
    let orig_cl_ord_id = venue.orders.find(2).expect("it is live").now.cl_ord_id;
    let change = ReplaceOrder { cl_ord_id: 77, orig_cl_ord_id, price: 9_999, quantity: 5 };
    venue.apply(OWNER, Command::Replace(change));
    assert_eq!(venue.state(AccountQuery::Order(2)), "open 5 3 2 99.99 100.00333333 -");
    venue.apply(OPERATOR, Command::BustTrade(BustTrade { trade_id: 1 }));
    assert_eq!(venue.state(AccountQuery::Order(2)), "open 3 1 2 99.99 100.01 -");
    venue.apply(OWNER, Command::Cancel(CancelOrder { orig_cl_ord_id: 77 }));
    assert_eq!(venue.state(AccountQuery::Order(2)), "cancelled 3 1 0 99.99 100.01 requested");
    assert_eq!(venue.state(AccountQuery::Entered(2)), "open 9 2 7 100.01 100.00 -");
    assert_eq!(venue.live(), "[]");
    assert_eq!(Vec::from_iter(venue.orders.positions.values()), [&1]);
    let executions: serde_json::Value =
        serde_json::from_str(&venue.query(AccountQuery::Executions(after(2)))).expect("JSON");
    let busted: Vec<_> =
        executions.as_array().expect("a list").iter().map(|execution| execution["busted"].as_bool()).collect();
    assert_eq!(busted, [Some(false), Some(true)]);
}

#[test]
fn each_command_has_one_result() {
    let mut venue = TradingFixture::new();
    venue.order(OTHER, Side::Sell, 2, 10_000);
    venue.order(OWNER, Side::Buy, 1, 10_000);
    venue.order(OWNER, Side::Buy, 5, 10_000);
    venue.apply(OWNER, Command::Cancel(CancelOrder { orig_cl_ord_id: 1_000 }));
    venue.order(OTHER, Side::Sell, 1, 10_000);
    let output: Vec<_> =
        venue.results.iter().map(|result| (result.number, result.order_id, result.kind, result.reason)).collect();
    // A kind is a template id: 40 is `Accepted`, and 41 is `Rejected`.
    assert_eq!(output[..2], [(3, 2, 40, 0), (4, 3, 40, 0)]);
    assert_eq!((output.len(), output[2].0, output[2].2), (3, 5, 41));
}

#[test]
fn a_mass_cancel_has_its_result_only_when_complete() {
    let mut venue = TradingFixture::new();
    for _ in 0..600 {
        venue.order(OWNER, Side::Buy, 1, 10_000);
    }
    venue.results.clear();
    let all = MassCancel { instrument: None, side: OptionalSide::Both, account: None };
    venue.apply(OWNER, Command::MassCancel(all));
    venue.order(OWNER, Side::Buy, 1, 9_999);
    assert_eq!(venue.results.iter().filter(|result| result.cancelled > 0).count(), 0);
    for _ in 0..5 {
        venue.tick();
    }
    let cancelled: Vec<_> = venue.results.iter().map(|result| result.cancelled).filter(|count| *count > 0).collect();
    assert_eq!((cancelled, venue.orders.live().count()), (vec![600], 1));
}

#[test]
fn a_snapshot_is_split_into_bounded_messages() {
    let mut venue = TradingFixture::new();
    venue.order(OTHER, Side::Sell, 20_000, 10_000);
    for _ in 0..12_000 {
        venue.order(OWNER, Side::Buy, 1, 10_000);
    }
    for _ in 0..1_500 {
        venue.order(OWNER, Side::Buy, 1, 1);
    }
    let output = |number: Option<u64>| {
        text(snapshot(&venue.orders, number.map(after), &venue.instruments).expect("the snapshot succeeds"))
    };
    let messages = output(Some(21_000));
    let messages: Vec<serde_json::Value> =
        messages.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
    let count = |name: &str| -> Vec<_> {
        messages.iter().map(|message| message[name].as_array().expect("a list").len()).collect()
    };
    assert_eq!((count("orders"), count("executions")), (vec![1_000, 500], vec![1_000, 500]));
    assert_eq!(messages[0]["number"], messages[0]["executions"][999]["number"]);
    assert_eq!(messages[1]["number"], venue.orders.timeline.last_event());
    assert_eq!((&messages[0]["whole"], &messages[1]["whole"]), (&true.into(), &serde_json::Value::Null));
    assert!(output(Some(10)).starts_with(r#"{"whole":true,"executions_skipped":true,"number""#));
    assert_eq!(output(None).lines().count(), 2);
    assert_eq!(
        run_query(AccountQuery::Executions(after(10)), &venue.orders, &venue.instruments),
        Err(QueryError::Gone)
    );
    assert!(run_query(AccountQuery::Executions(after(0)), &venue.orders, &venue.instruments).is_ok());
}

#[test]
fn changes_list_each_order_once_and_expire() {
    let mut venue = TradingFixture::new();
    venue.order(OWNER, Side::Buy, 9_000, 10_000);
    let first = venue.orders.timeline.last_event();
    for _ in 0..1_500 {
        venue.order(OTHER, Side::Sell, 1, 10_000);
    }
    let (until, output) = changes(&venue.orders, first, &venue.instruments).expect("the events are retained");
    let output: serde_json::Value = serde_json::from_slice(&output).expect("JSON");
    let count = |name: &str| output[name].as_array().expect("a list").len();
    assert_eq!((until - first, count("orders"), count("executions")), (1_000, 1, 1_000));
    for _ in 0..9_000 {
        venue.order(OWNER, Side::Buy, 1, 1);
    }
    assert_eq!(changes(&venue.orders, first, &venue.instruments), Err(QueryError::Gone));
    assert!(changes(&venue.orders, venue.orders.timeline.last_event() - 10_000, &venue.instruments).is_ok());
    assert_eq!(changes(&venue.orders, first + 1_000_000, &venue.instruments), Err(QueryError::Gone));
}

#[test]
fn a_resume_point_is_invalid_on_a_diverged_history() {
    let mut lost = TradingFixture::new();
    let (kept, ahead) = (lost.trade(), lost.trade());
    let [copied, restored, restored_again] = [(1, false), (2, true), (3, true)].map(|(seconds, is_restored)| {
        let mut venue = TradingFixture::new();
        venue.trade();
        assert_eq!(venue.orders.is_on_history(after(ahead.number)), Some(false));
        (venue.time_ns, venue.orders.timeline.is_restored) = (START_NS + seconds * 1_000_000_000, is_restored);
        venue.trade();
        assert!(venue.orders.can_resume(kept) && venue.orders.can_resume(after(kept.number)));
        assert_eq!(venue.orders.is_on_history(ahead), Some(false));
        assert_eq!(venue.orders.is_on_history(after(ahead.number)), Some(!is_restored));
        venue
    });
    assert_eq!(copied.cursor().number, ahead.number);
    assert!(ahead.number < restored.cursor().number && restored_again.cursor().number < 1 << 53);
    assert_eq!(restored_again.orders.is_on_history(after(restored.cursor().number)), Some(false));
    let (_, update) = changes(&restored.orders, kept.number, &restored.instruments).expect("the events are retained");
    let update: serde_json::Value = serde_json::from_slice(&update).expect("JSON");
    let cursor = format!("{}-{}", restored.cursor().number, restored.time_ns);
    assert_eq!((&update["cursor"], &update["executions"][0]["cursor"]), (&cursor.as_str().into(), &cursor.into()));
}

#[test]
fn an_old_resume_point_is_valid_only_if_it_is_an_execution_or_a_plain_number() {
    for is_restored in [false, true] {
        let mut venue = TradingFixture::new();
        venue.orders.timeline.is_restored = is_restored;
        let execution = venue.trade();
        venue.order(OWNER, Side::Buy, 1, 1);
        let other = venue.cursor();
        (0..=RESUMABLE_EVENTS).for_each(|_| venue.orders.timeline.push(START_NS));
        assert!(venue.orders.can_resume(execution) && venue.orders.can_resume(after(0)));
        assert_eq!(venue.orders.is_on_history(ResumePoint { time_ns: Some(1), ..execution }), Some(false));
        assert_eq!(
            run_query(AccountQuery::Executions(other), &venue.orders, &venue.instruments),
            Err(QueryError::Gone)
        );
        assert_eq!(venue.orders.can_resume(after(other.number)), !is_restored);
    }
}

#[test]
fn positions_are_partial_if_the_first_trades_are_lost() {
    let checkpoint = SessionCheckpoint { last_event: 9, last_evicted: 9, is_partial: true, ..Default::default() };
    let orders = OrderTracker::from_checkpoint(&checkpoint, u32::MAX);
    let query = |query| run_query(query, &orders, &Instruments::default());
    assert!(orders.is_partial);
    assert_eq!(query(AccountQuery::Executions(after(8))), Err(QueryError::Gone));
    assert!(query(AccountQuery::Executions(after(9))).is_ok());
}

#[test]
fn queries_fail_until_the_instrument_is_known() {
    let mut venue = TradingFixture::new();
    venue.order(OWNER, Side::Buy, 1, 10_000);
    let no_instruments = Instruments::default();
    let filter = OrderFilter { symbol: Some("ELM"), ..OrderFilter::default() };
    assert_eq!(filter.live_orders(None, &venue.orders, &no_instruments), Err(QueryError::UnknownInstrument));
    assert_eq!(run_query(AccountQuery::Order(1), &venue.orders, &no_instruments), Err(QueryError::UnknownInstrument));
    assert_eq!(snapshot(&venue.orders, None, &no_instruments), Err(QueryError::UnknownInstrument));
}

proptest! {
    #[test]
    fn corrupt_requests_do_not_panic_and_are_read_alike_in_fragments(
        changes in prop::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 0..4),
        fragment_bytes in 1usize..40,
        is_chunked: bool,
    ) {
        let order = r#"{"instrument":"OAK","side":"buy","quantity":3,"price":"1.25"}"#;
        let rest = match is_chunked {
            true => format!("Transfer-Encoding: chunked\r\n\r\n3d;x\r\n{order}\r\n0\r\nX: y\r\n\r\n"),
            false => format!("Content-Length: 61\r\n\r\n{order}"),
        };
        let mut data = format!("POST /orders HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer k\r\n{rest}").into_bytes();
        let instruments = TradingFixture::new().instruments;
        prop_assert_eq!(order_body(&data, fragment_bytes), Some(order.into()));
        for (index, byte) in changes {
            let index = index.index(data.len());
            data[index] = byte;
        }
        let whole = order_body(&data, data.len());
        prop_assert_eq!(&order_body(&data, fragment_bytes), &whole);
        if let Some(Ok(Body::One(body))) = whole.as_deref().map(Body::parse)
            && let Ok(order) = body.resolve(&instruments)
        {
            prop_assert_ne!(order.order.side, Side::NullVal);
        }
    }
}

/// Returns the body of an order request that arrives in fragments of this size.
fn order_body(data: &[u8], fragment_bytes: usize) -> Option<Vec<u8>> {
    let (mut head, mut decoder, mut unread, mut body) = (Head::default(), None, Vec::new(), Vec::new());
    for fragment in data.chunks(fragment_bytes) {
        unread.extend_from_slice(fragment);
        let mut input = &unread[..];
        if decoder.is_none() {
            decoder = head.parse(&mut input).ok()?;
        }
        if let Some(decoder) = &mut decoder {
            decoder.decode(&mut input, &mut body).ok()?;
        }
        unread = input.to_vec();
    }
    OrderHead::read(&head).and(decoder)?.is_complete().then_some(body)
}

#[test]
fn a_search_by_client_order_id_finds_a_bust_although_its_replay_starts_after_the_order() {
    let mut venue = TradingFixture::new();
    venue.order(OTHER, Side::Sell, 1, 10_000);
    let empty_message = [0, 0, messages::SBE_SCHEMA_ID, 0].map(u16::to_le_bytes).concat();
    venue.orders.record_command(venue.seq + 1, &[&empty_message[..], b"oid=mine"].concat());
    venue.order(OWNER, Side::Buy, 1, 10_000);
    venue.apply(OPERATOR, Command::BustTrade(BustTrade { trade_id: 1 }));
    let (instruments, side, order_id, is_filled) = Default::default();
    let (times_ns, client_order_id) = (0..i64::MAX, Some("mine".into()));
    let filter = Filter { wants_executions: true, times_ns, instruments, side, order_id, client_order_id, is_filled };
    let mut page = HistoryPage::new(filter, 1..2, 10, true);
    page.use_busts_of(&venue.orders);
    page.replay(&venue.events[2..], std::iter::empty());
    assert!(text(page.entries(&venue.instruments).unwrap()).contains(r#""busted":true"#));
}

#[test]
fn busts_before_a_checkpoint_still_apply_to_retries_and_to_closed_orders() {
    let restarted = |orders: &OrderTracker| {
        let live = |now| LiveOrder { now, entered: None, seq: 0, time_ns: 0, fields: [].into() };
        let (gateway, orders) = (orders.holdings.encode(), orders.live().map(|order| live(order.now)).collect());
        OrderTracker::from_checkpoint(&SessionCheckpoint { orders, gateway, ..SessionCheckpoint::default() }, u32::MAX)
    };
    let mut venue = TradingFixture::new();
    venue.order(OWNER, Side::Buy, 15, 10_000);
    [1, 2, 4].into_iter().for_each(|lots| venue.order(OTHER, Side::Sell, lots, 10_000));
    (1..=2).for_each(|trade_id| venue.apply(OPERATOR, Command::BustTrade(BustTrade { trade_id })));
    let retries = |orders: &OrderTracker| replaces_before_busts(1, br#"{"quantity":9}"#, orders, &venue.instruments);
    assert_eq!(retries(&venue.orders).len(), 5);
    assert_eq!(retries(&restarted(&venue.orders)), retries(&venue.orders));

    venue.order(OTHER, Side::Sell, 8, 10_000);
    let until_filled = venue.events.clone();
    venue.apply(OPERATOR, Command::BustTrade(BustTrade { trade_id: 3 }));
    let (wants_executions, instruments, side, order_id, client_order_id, is_filled) = Default::default();
    let times_ns = 0..i64::MAX;
    let filter = Filter { wants_executions, times_ns, instruments, side, order_id, client_order_id, is_filled };
    let mut page = HistoryPage::new(filter, 1..u64::MAX, 10, true);
    page.use_busts_of(&restarted(&venue.orders));
    page.replay(&until_filled, std::iter::empty());
    assert!(text(page.entries(&venue.instruments).unwrap()).contains(r#""filled":"8""#));
}

#[test]
fn a_replace_has_its_quantity_if_a_bust_overtakes_it() {
    let (mut venue, mut events) = (TradingFixture::new(), Vec::new());
    venue.order(OWNER, Side::Buy, 100, 10_000);
    [40, 20, 5].into_iter().for_each(|lots| venue.order(OTHER, Side::Sell, lots, 10_000));
    venue.apply(OPERATOR, Command::BustTrade(BustTrade { trade_id: 1 }));
    let command = replace(1, br#"{"quantity":90}"#, &venue.orders, &venue.instruments, u32::MAX).unwrap();
    venue.apply(OPERATOR, Command::BustTrade(BustTrade { trade_id: 2 }));
    venue.engine.execute(OWNER, &command, &mut events);
    venue.deliver(OWNER, &events);
    assert_eq!(Vec::from_iter(venue.orders.live().map(|order| (order.now.quantity, order.now.leaves))), [(90, 85)]);
}

#[test]
fn a_retry_is_recognised_if_an_earlier_release_left_busts_out_of_its_checkpoint() {
    const BODY: &[u8] = br#"{"quantity":90}"#;
    let mut venue = TradingFixture::new();
    venue.order(OWNER, Side::Buy, 31, 10_000);
    [1, 2, 4, 8].into_iter().for_each(|lots| venue.order(OTHER, Side::Sell, lots, 10_000));
    let mut sent = Vec::new();
    for trade_id in 1..=3 {
        sent.splice(..0, [9, 8].map(|logic| replace(1, BODY, &venue.orders, &venue.instruments, logic).unwrap()));
        venue.apply(OPERATOR, Command::BustTrade(BustTrade { trade_id }));
        if trade_id == 1 {
            venue.orders.holdings.busts.clear();
        }
    }
    sent.push(replace(1, BODY, &venue.orders, &venue.instruments, 8).unwrap());
    assert_eq!(replaces_before_busts(1, BODY, &venue.orders, &venue.instruments), sent);

    venue.order(OTHER, Side::Sell, 16, 10_000);
    venue.apply(OPERATOR, Command::BustTrade(BustTrade { trade_id: 4 }));
    assert_eq!(replaces_before_busts(1, BODY, &venue.orders, &venue.instruments), sent);
}

#[test]
fn a_position_may_exceed_64_bits_as_in_the_ledger() {
    let held = |account| recorder::checkpoint::Position { account, instrument: 7, lots: i64::MAX.into() };
    let checkpoint = SessionCheckpoint { positions: vec![held(1), held(2)], ..SessionCheckpoint::default() };
    let mut orders = OrderTracker::from_checkpoint(&checkpoint, u32::MAX);
    let kind = messages::filled_codec::SBE_TEMPLATE_ID as u8;
    let fill = EventRow { kind, instrument: 7, side: Side::Buy as u8, quantity: 3, price: 1, ..EventRow::default() };
    orders.on_events(&[fill], &mut Vec::new());
    assert_eq!(orders.positions[&7].to_string(), "18446744073709551617");
}
