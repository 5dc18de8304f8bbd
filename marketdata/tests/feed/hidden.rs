//! The public messages for stops, icebergs, phases and auctions, and the data that stays hidden.

use engine::command::{
    Attributes, Decimal, ExecInst, Instrument, OrdType, SelfTradePrevention, Side, TimeInForce, TradingPhase,
};
use engine::event::{
    AcceptedExtended, Administered, BustedParty, CancelReason, Cancelled, Event, Fill, InstrumentDefined, Party,
    PhaseChanged, Reduced, Refreshed, Replaced, TradeBusted, Triggered, Uncrossed,
};
use engine::fees::FillFees;
use marketdata::message::{AUCTION, OptionalSide};
use marketdata::{Builder, Indication, Message, Statistics};

const ONE: Decimal = Decimal { mantissa: 1, exponent: 0 };

/// A builder with one instrument, and the seq of the last command.
struct Fixture {
    builder: Builder,
    seq: u64,
}

impl Fixture {
    fn new() -> Self {
        let mut feed = Self { builder: Builder::default(), seq: 0 };
        let instrument = Instrument { id: 1, symbol: [b'X'; 16], tick_size: ONE, lot_size: ONE };
        feed.publish(&[Event::InstrumentDefined(InstrumentDefined { instrument, session: 1 })]);
        feed
    }

    /// Returns the messages for one command's events, without levels and statistics.
    fn publish(&mut self, events: &[Event]) -> Vec<Message> {
        let messages = self.publish_all(events);
        messages
            .into_iter()
            .filter(|message| !matches!(message, Message::LevelChanged { .. } | Message::Statistics(_)))
            .collect()
    }

    fn publish_all(&mut self, events: &[Event]) -> Vec<Message> {
        self.seq += 1;
        let messages = self
            .builder
            .on_frame(self.seq, self.seq as i64 * 1_000_000_000, events)
            .expect("the events are consistent");
        messages.iter().map(|(_, message)| *message).collect()
    }

    fn statistics(&self) -> Statistics {
        self.builder.book().listing(1).expect("it is listed").statistics
    }

    fn shown(&self, side: Side) -> Vec<(u64, i64, i64)> {
        self.builder.book().queue(1, side).map(|order| (order.order_id, order.price, order.shown)).collect()
    }
}

fn accepted(order_id: u64, side: Side, quantity: i64, price: Option<i64>, display: Option<i64>) -> AcceptedExtended {
    AcceptedExtended {
        order_id,
        cl_ord_id: 7,
        price: price.into(),
        quantity,
        attributes: Attributes {
            stop_price: None.into(),
            display_quantity: display.into(),
            minimum_quantity: None.into(),
            expire_time_ns: None.into(),
            self_trade_group: 0,
            instructions: ExecInst::default(),
            self_trade_prevention: SelfTradePrevention::None,
        },
        session: 1,
        instrument: 1,
        account: 9,
        side,
        ord_type: OrdType::Limit,
        time_in_force: TimeInForce::GoodTillCancel,
    }
}

fn order(order_id: u64, side: Side, quantity: i64, price: i64, display: Option<i64>) -> Event {
    Event::AcceptedExtended(accepted(order_id, side, quantity, Some(price), display))
}

fn stop(order_id: u64, side: Side, quantity: i64, limit: Option<i64>) -> Event {
    let ord_type = if limit.is_some() { OrdType::StopLimit } else { OrdType::Stop };
    Event::AcceptedExtended(AcceptedExtended { ord_type, ..accepted(order_id, side, quantity, limit, None) })
}

fn fill(trade_id: u64, taker: (u64, i64), maker: (u64, i64), quantity: i64, price: i64, auction: bool) -> Event {
    let party = |(order_id, leaves)| Party { order_id, cl_ord_id: 7, leaves, session: 1, account: 0 };
    let (taker, maker) = (party(taker), party(maker));
    Event::Filled(Fill {
        taker,
        maker,
        price,
        quantity,
        instrument: 1,
        taker_side: Side::Buy,
        auction,
        trade_id,
        kind: engine::command::TradeKind::Matched,
        price_offset: 0,
        fees: FillFees::NONE,
    })
}

fn refreshed(order_id: u64, shown: i64, leaves: i64) -> Event {
    Event::Refreshed(Refreshed { order_id, cl_ord_id: 7, shown, leaves, session: 1, instrument: 1 })
}

fn cancelled(order_id: u64, quantity: i64, reason: CancelReason) -> Event {
    Event::Cancelled(Cancelled { order_id, cl_ord_id: 7, quantity, session: 1, instrument: 1, reason })
}

fn phase(phase: TradingPhase) -> Event {
    Event::PhaseChanged(PhaseChanged { instrument: 1, phase, session: 1 })
}

#[test]
fn an_iceberg_shows_one_slice_at_a_time_and_hides_its_reserve() {
    let mut feed = Fixture::new();
    let added = Message::OrderAdded { order_id: 1, price: 100, shown: 10, side: Side::Sell };
    assert_eq!(feed.publish(&[order(1, Side::Sell, 25, 100, Some(10))]), [added]);
    feed.publish(&[order(2, Side::Sell, 5, 100, None)]);
    let events = [
        order(3, Side::Buy, 12, 100, None),
        fill(1, (3, 2), (1, 15), 10, 100, false),
        refreshed(1, 10, 15),
        fill(2, (3, 0), (2, 3), 2, 100, false),
    ];
    let traded = |trade_id, quantity| Message::Traded { trade_id, price: 100, quantity, aggressor: OptionalSide::Buy };
    assert_eq!(
        feed.publish(&events),
        [
            traded(1, 10),
            Message::OrderExecuted { order_id: 1, trade_id: 1, quantity: 10, shown: 0 },
            Message::OrderRefreshed { order_id: 1, price: 100, shown: 10, side: Side::Sell, priority_kept: false },
            traded(2, 2),
            Message::OrderExecuted { order_id: 2, trade_id: 2, quantity: 2, shown: 3 },
        ]
    );
    assert_eq!(feed.shown(Side::Sell), [(2, 100, 3), (1, 100, 10)]);
    // A reduction of the reserve is not published.
    let reduced = |leaves| {
        let (reason, quantity) = (CancelReason::Requested, 1);
        let reduced = Reduced { order_id: 1, cl_ord_id: 7, quantity, leaves, session: 1, instrument: 1, reason };
        [Event::Reduced(reduced)]
    };
    assert_eq!(feed.publish_all(&reduced(12)), []);
    assert_eq!(feed.publish(&reduced(4)), [Message::OrderReduced { order_id: 1, shown: 4 }]);
}

#[test]
fn a_new_or_replaced_iceberg_shows_a_slice_of_its_remainder() {
    let mut feed = Fixture::new();
    feed.publish(&[order(1, Side::Sell, 5, 100, None)]);
    let events = [order(2, Side::Buy, 25, 100, Some(8)), fill(1, (2, 20), (1, 0), 5, 100, false)];
    assert!(feed.publish(&events).contains(&Message::OrderAdded {
        order_id: 2,
        price: 100,
        shown: 8,
        side: Side::Buy
    }));
    let (price, quantity, leaves, priority_kept) = (99, 11, 6, false);
    let replaced = Replaced {
        order_id: 2,
        cl_ord_id: 8,
        orig_cl_ord_id: 7,
        price,
        quantity,
        leaves,
        session: 1,
        instrument: 1,
        priority_kept,
    };
    let shown = Message::OrderReplaced { order_id: 2, price: 99, shown: 6, priority_kept: false };
    assert_eq!(feed.publish(&[Event::Replaced(replaced)]), [shown]);
}

#[test]
fn a_stop_order_is_invisible_until_it_trades_or_rests() {
    let mut feed = Fixture::new();
    assert_eq!(feed.publish_all(&[stop(1, Side::Buy, 5, Some(102))]), []);
    assert_eq!(feed.publish_all(&[stop(2, Side::Buy, 5, None)]), []);
    assert_eq!(feed.publish_all(&[cancelled(2, 5, CancelReason::Requested)]), []);
    feed.publish(&[order(3, Side::Sell, 2, 101, None)]);
    let trigger = Event::Triggered(Triggered { order_id: 1, cl_ord_id: 7, session: 1, instrument: 1 });
    let events = [
        order(4, Side::Buy, 1, 101, None),
        fill(1, (4, 0), (3, 1), 1, 101, false),
        trigger,
        fill(2, (1, 4), (3, 0), 1, 101, false),
    ];
    let added = Message::OrderAdded { order_id: 1, price: 102, shown: 4, side: Side::Buy };
    assert_eq!(feed.publish(&events).last(), Some(&added));
}

#[test]
fn an_auction_is_published_and_icebergs_keep_their_priority() {
    let mut feed = Fixture::new();
    assert_eq!(
        feed.publish(&[phase(TradingPhase::OpeningAuction)]),
        [Message::MarketPhase { phase: TradingPhase::OpeningAuction }]
    );
    feed.publish(&[order(1, Side::Buy, 30, 101, Some(10))]);
    feed.publish(&[order(2, Side::Buy, 5, 101, None)]);
    feed.publish(&[order(3, Side::Sell, 24, 100, None)]);
    let indication = Indication { price: 101, volume: 24, surplus: 11 };
    let indicated: Vec<_> =
        feed.builder.on_block_end(|_| Some(indication)).iter().map(|(_, message)| *message).collect();
    assert_eq!(indicated, [Message::Indicative(Some(indication))]);
    assert!(feed.builder.on_block_end(|_| Some(indication)).is_empty(), "published once");
    let uncrossed = Event::Uncrossed(Uncrossed { instrument: 1, price: 101, volume: 24, session: 1 });
    let events =
        [uncrossed, fill(1, (1, 6), (3, 0), 24, 101, true), refreshed(1, 6, 6), phase(TradingPhase::Continuous)];
    assert_eq!(
        feed.publish(&events),
        [
            Message::AuctionResult { price: 101, volume: 24 },
            Message::Traded { trade_id: 1, price: 101, quantity: 24, aggressor: OptionalSide::Both },
            Message::OrderExecuted { order_id: 1, trade_id: 1, quantity: 24, shown: 6 },
            Message::OrderExecuted { order_id: 3, trade_id: 1, quantity: 24, shown: 0 },
            Message::MarketPhase { phase: TradingPhase::Continuous },
        ]
    );
    assert_eq!(feed.shown(Side::Buy), [(1, 101, 6), (2, 101, 5)]);
    assert_eq!(feed.builder.book().listing(1).expect("listed").indication, None);
    // Only the messages of the fills have the AUCTION flag, so the last message does not.
    let position = feed.builder.position();
    assert_eq!(position.flags & AUCTION, 0);
}

#[test]
fn indications_are_throttled_by_book_size_and_eventually_published() {
    let mut feed = Fixture::new();
    feed.publish(&[phase(TradingPhase::OpeningAuction)]);
    for id in 1..=40 {
        feed.publish(&[order(id, Side::Buy, 1, 100, None)]);
    }
    let mut indications_published = |after_ns: i64, volume: i64| {
        let resting = order(100 + volume as u64, Side::Sell, 1, 100, None);
        let start_ns = 1_000_000_000_000;
        feed.builder
            .on_frame(1, start_ns + after_ns, if volume > 3 { &[] } else { std::slice::from_ref(&resting) })
            .expect("the events are consistent");
        feed.builder.on_block_end(|_| Some(Indication { price: 100, volume, surplus: 0 })).len()
    };
    assert_eq!(
        (
            indications_published(0, 1),
            indications_published(30_000, 2),
            indications_published(40_999, 3),
            indications_published(41_000, 4)
        ),
        (1, 0, 0, 1)
    );
}

#[test]
fn a_bust_reduces_the_volume_and_a_new_day_keeps_only_the_last_price() {
    let mut feed = Fixture::new();
    feed.publish(&[order(1, Side::Sell, 9, 100, None)]);
    feed.publish(&[order(2, Side::Buy, 4, 100, None), fill(1, (2, 0), (1, 5), 4, 100, false)]);
    feed.publish(&[order(3, Side::Buy, 1, 100, None), fill(2, (3, 0), (1, 4), 1, 100, false)]);
    let party = |order_id| BustedParty { order_id, cl_ord_id: 7, session: 1 };
    let (first, second, first_side) = (party(2), party(1), Side::Buy);
    let busted = TradeBusted {
        trade_id: 1,
        first,
        second,
        price: 100,
        quantity: 4,
        instrument: 1,
        first_side,
        fees: FillFees::NONE,
    };
    let broken = Message::TradeBroken { trade_id: 1, price: 100, quantity: 4 };
    assert_eq!(feed.publish(&[Event::TradeBusted(busted)]), [broken]);
    assert_eq!((feed.statistics().volume, feed.statistics().trades), (1, 1));
    feed.publish(&[phase(TradingPhase::Closed)]);
    assert_eq!(feed.statistics().open, Some(100));
    feed.publish(&[phase(TradingPhase::PreOpen)]);
    assert_eq!(feed.statistics(), Statistics { last: Some(100), ..Statistics::default() });
}

#[test]
fn busting_an_earlier_days_trade_does_not_change_the_statistics() {
    let mut feed = Fixture::new();
    feed.publish(&[order(1, Side::Sell, 9, 100, None)]);
    feed.publish(&[order(2, Side::Buy, 4, 100, None), fill(1, (2, 0), (1, 5), 4, 100, false)]);
    feed.publish(&[phase(TradingPhase::Closed)]);
    feed.publish(&[phase(TradingPhase::Continuous)]);
    feed.publish(&[order(3, Side::Buy, 1, 100, None), fill(2, (3, 0), (1, 4), 1, 100, false)]);
    let party = |order_id| BustedParty { order_id, cl_ord_id: 7, session: 1 };
    let (first, second, first_side) = (party(2), party(1), Side::Buy);
    let busted = TradeBusted {
        trade_id: 1,
        first,
        second,
        price: 100,
        quantity: 4,
        instrument: 1,
        first_side,
        fees: FillFees::NONE,
    };
    assert_eq!(
        feed.publish_all(&[Event::TradeBusted(busted)]),
        [Message::TradeBroken { trade_id: 1, price: 100, quantity: 4 }]
    );
    assert_eq!((feed.statistics().volume, feed.statistics().trades), (1, 1));
}

#[test]
fn the_indication_is_recomputed_when_hidden_quantity_or_the_reference_price_changes() {
    let mut feed = Fixture::new();
    feed.publish(&[phase(TradingPhase::OpeningAuction)]);
    feed.publish(&[order(1, Side::Buy, 30, 101, Some(10))]);
    let computations = |feed: &mut Fixture| {
        let requests = std::cell::Cell::new(0);
        feed.builder.on_block_end(|_| {
            requests.set(requests.get() + 1);
            None
        });
        requests.get()
    };
    assert_eq!((computations(&mut feed), computations(&mut feed)), (1, 0), "no recomputation without a change");
    let (reason, session) = (CancelReason::Requested, 1);
    let reduced = Reduced { order_id: 1, cl_ord_id: 7, quantity: 5, leaves: 25, session, instrument: 1, reason };
    assert_eq!(feed.publish_all(&[Event::Reduced(reduced)]), []);
    assert_eq!(computations(&mut feed), 1);
    let template = messages::set_instrument_rules_codec::SBE_TEMPLATE_ID;
    assert_eq!(feed.publish_all(&[Event::Administered(Administered { template, id: 1, session })]), []);
    assert_eq!(computations(&mut feed), 1);
    let other = Administered { template, id: 2, session };
    assert_eq!((feed.publish_all(&[Event::Administered(other)]), computations(&mut feed)), (vec![], 0));
}
