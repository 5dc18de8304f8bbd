//! Orders with attributes (stops, icebergs, expiry, minimum quantity, self-trade prevention), and the book's
//! invariants.

use engine::Engine;
use engine::command::*;
use engine::event::{CancelReason, MassCancelResponse};
use engine::event::{Event, RejectReason};
use engine::limits::FRAME_STEPS_MAX;
use proptest::prelude::*;

const DAY: TimeInForce = TimeInForce::Day;
const GTC: TimeInForce = TimeInForce::GoodTillCancel;
const GTD: TimeInForce = TimeInForce::GoodTillDate;
const IOC: TimeInForce = TimeInForce::ImmediateOrCancel;
const FOK: TimeInForce = TimeInForce::FillOrKill;

fn new_engine() -> Engine {
    let mut engine = Engine::new();
    let size = Decimal { mantissa: 1, exponent: -2 };
    let terms = Instrument { id: 1, symbol: *b"OAK\0\0\0\0\0\0\0\0\0\0\0\0\0", tick_size: size, lot_size: size };
    engine.apply(0, &Command::DefineInstrument(terms), &mut Vec::new());
    engine
}

fn order(cl_ord_id: u64, side: Side, quantity: i64, price: Option<i64>, time_in_force: TimeInForce) -> ExtendedOrder {
    let ord_type = if price.is_some() { OrdType::Limit } else { OrdType::Market };
    let order = NewOrder { cl_ord_id, price, quantity, instrument: 1, account: 0, side, ord_type, time_in_force };
    ExtendedOrder { order, attributes: Attributes::NONE }
}

fn buy(cl_ord_id: u64, quantity: i64, price: i64) -> ExtendedOrder {
    order(cl_ord_id, Side::Buy, quantity, Some(price), GTC)
}

fn sell(cl_ord_id: u64, quantity: i64, price: i64) -> ExtendedOrder {
    order(cl_ord_id, Side::Sell, quantity, Some(price), GTC)
}

fn stop(mut order: ExtendedOrder, stop_price: i64) -> ExtendedOrder {
    order.attributes.stop_price = Some(stop_price).into();
    order.order.ord_type = if order.order.price.is_some() { OrdType::StopLimit } else { OrdType::Stop };
    order
}

fn iceberg(mut order: ExtendedOrder, display_quantity: i64) -> ExtendedOrder {
    order.attributes.display_quantity = Some(display_quantity).into();
    order
}

fn good_till(mut order: ExtendedOrder, expire_time_ns: i64) -> ExtendedOrder {
    order.order.time_in_force = GTD;
    order.attributes.expire_time_ns = Some(expire_time_ns).into();
    order
}

fn with_prevention(mut order: ExtendedOrder, prevention: SelfTradePrevention) -> ExtendedOrder {
    order.attributes.self_trade_prevention = prevention;
    order
}

fn post_only(mut order: ExtendedOrder) -> ExtendedOrder {
    order.attributes.instructions.set_post_only(true);
    order
}

/// Describes each event in a short line.
fn describe(events: &[Event]) -> Vec<String> {
    let line = |event: &Event| match event {
        Event::Accepted(accepted) => format!("{} accepted", accepted.cl_ord_id),
        Event::AcceptedExtended(accepted) => format!("{} accepted", accepted.cl_ord_id),
        Event::Rejected(rejected) => format!("{:?}", rejected.reason),
        Event::Filled(fill) => {
            format!("{} takes {} @ {} of {}", fill.taker.cl_ord_id, fill.quantity, fill.price, fill.maker.cl_ord_id)
        }
        Event::Cancelled(cancelled) => {
            format!("{} loses {}: {:?}", cancelled.cl_ord_id, cancelled.quantity, cancelled.reason)
        }
        Event::Reduced(reduced) => format!("{} reduced to {}", reduced.cl_ord_id, reduced.leaves),
        Event::Triggered(triggered) => format!("{} triggered", triggered.cl_ord_id),
        Event::Refreshed(refreshed) => {
            format!("{} shows {} of {}", refreshed.cl_ord_id, refreshed.shown, refreshed.leaves)
        }
        Event::Replaced(replaced) => format!("{} replaced, kept {}", replaced.cl_ord_id, replaced.priority_kept),
        Event::MassCancelled(mass_cancel) => format!("{} cancelled, {:?}", mass_cancel.affected, mass_cancel.response),
        other => format!("{other:?}"),
    };
    events.iter().map(line).collect()
}

fn enter(engine: &mut Engine, session: u32, order: ExtendedOrder) -> Vec<String> {
    apply(engine, session, &Command::NewExtended(order))
}

fn apply(engine: &mut Engine, session: u32, command: &Command) -> Vec<String> {
    let mut events = Vec::new();
    engine.apply(session, command, &mut events);
    describe(&events)
}

fn tick(engine: &mut Engine, time_ns: i64) -> Vec<String> {
    let mut events = Vec::new();
    engine.set_time(time_ns);
    engine.tick(&mut events);
    describe(&events)
}

#[test]
fn a_stop_triggers_when_its_price_trades_and_moves_the_last_price() {
    let mut engine = new_engine();
    enter(&mut engine, 1, sell(1, 1, 105));
    enter(&mut engine, 1, sell(2, 1, 110));
    let buy_stop = |id, price| stop(order(id, Side::Buy, 1, None, GTC), price);
    assert_eq!(enter(&mut engine, 2, buy_stop(10, 104)), ["10 accepted"]);
    assert_eq!(enter(&mut engine, 2, buy_stop(11, 106)), ["11 accepted"]);
    assert_eq!(engine.levels(1, Side::Buy, 9).count(), 0, "untriggered stops are not displayed");
    assert_eq!(engine.live_orders(), 4);
    enter(&mut engine, 1, sell(3, 1, 104));
    let events = enter(&mut engine, 3, buy(20, 1, 104));
    assert_eq!(events[1..], ["20 takes 1 @ 104 of 3", "10 triggered", "10 takes 1 @ 105 of 1"]);
    enter(&mut engine, 1, sell(4, 2, 106));
    let events = enter(&mut engine, 3, buy(21, 1, 106));
    assert_eq!(events[1..], ["21 takes 1 @ 106 of 4", "11 triggered", "11 takes 1 @ 106 of 4"]);
}

#[test]
fn stops_at_one_price_trigger_by_age_even_after_a_replace() {
    let mut engine = new_engine();
    for (id, price) in [(1, 108), (2, 104)] {
        enter(&mut engine, 2, stop(order(id, Side::Buy, 1, None, GTC), price));
    }
    let replace = ReplaceOrder { cl_ord_id: 1, orig_cl_ord_id: 1, price: 104, quantity: 1 };
    assert_eq!(apply(&mut engine, 2, &Command::Replace(replace)), ["1 replaced, kept true"]);
    enter(&mut engine, 1, sell(3, 1, 104));
    let events = enter(&mut engine, 3, buy(20, 1, 104));
    assert_eq!(events[2..], ["1 triggered", "1 loses 1: Unfilled", "2 triggered", "2 loses 1: Unfilled"]);
}

#[test]
fn stops_beyond_the_step_budget_are_triggered_by_ticks() {
    let mut engine = new_engine();
    for id in 1..=u64::from(FRAME_STEPS_MAX) + 44 {
        enter(&mut engine, 2, stop(order(id, Side::Sell, 1, None, IOC), 100));
    }
    enter(&mut engine, 1, sell(1, 1, 100));
    let triggered = |events: Vec<String>| events.iter().filter(|event| event.ends_with("triggered")).count();
    assert_eq!(triggered(enter(&mut engine, 3, buy(1, 1, 100))), FRAME_STEPS_MAX as usize);
    assert_eq!(engine.next_due(), Some(i64::MIN));
    assert_eq!(triggered(tick(&mut engine, 1)), 44);
    assert_eq!((engine.next_due(), engine.live_orders()), (None, 0));
}

#[test]
fn an_iceberg_loses_priority_with_each_slice() {
    let mut engine = new_engine();
    enter(&mut engine, 1, iceberg(sell(1, 7, 100), 3));
    enter(&mut engine, 1, sell(2, 2, 100));
    assert_eq!(engine.levels(1, Side::Sell, 9).collect::<Vec<_>>(), [(100, 5, 2)]);
    let events = enter(&mut engine, 2, order(3, Side::Buy, 9, Some(100), FOK));
    assert_eq!(
        events[1..],
        [
            "3 takes 3 @ 100 of 1",
            "1 shows 3 of 4",
            "3 takes 2 @ 100 of 2",
            "3 takes 3 @ 100 of 1",
            "1 shows 1 of 1",
            "3 takes 1 @ 100 of 1"
        ]
    );
    assert_eq!(engine.live_orders(), 0);
}

#[test]
fn an_expired_order_does_not_trade_and_the_next_tick_cancels_it() {
    let mut engine = new_engine();
    enter(&mut engine, 1, good_till(sell(1, 1, 100), 10));
    enter(&mut engine, 1, good_till(sell(2, 1, 101), 9));
    assert_eq!(engine.next_due(), Some(9));
    engine.set_time(10);
    assert_eq!(enter(&mut engine, 2, order(3, Side::Buy, 1, Some(101), FOK))[1..], ["3 loses 1: Unfilled"]);
    assert_eq!(enter(&mut engine, 2, post_only(buy(4, 1, 100))), ["4 accepted", "1 loses 1: Expired"]);
    let replace = ReplaceOrder { cl_ord_id: 2, orig_cl_ord_id: 2, price: 99, quantity: 1 };
    assert_eq!(apply(&mut engine, 1, &Command::Replace(replace)), ["UnknownOrder"]);
    assert_eq!(
        enter(&mut engine, 2, order(5, Side::Buy, 1, None, GTC))[1..],
        ["2 loses 1: Expired", "5 loses 1: Unfilled"]
    );
    enter(&mut engine, 1, good_till(sell(6, 1, 102), 12));
    enter(&mut engine, 1, good_till(sell(7, 1, 102), 11));
    assert_eq!(tick(&mut engine, 20), ["7 loses 1: Expired", "6 loses 1: Expired"]);
    assert_eq!(engine.next_due(), None);
}

#[test]
fn an_order_is_cancelled_unless_its_minimum_quantity_trades() {
    let mut engine = new_engine();
    enter(&mut engine, 1, sell(1, 3, 100));
    let mut taker = buy(2, 9, 100);
    taker.attributes.minimum_quantity = Some(4).into();
    assert_eq!(enter(&mut engine, 2, taker)[1..], ["2 loses 9: MinimumNotMet"]);
    taker.attributes.minimum_quantity = Some(3).into();
    assert_eq!(enter(&mut engine, 2, taker)[1..], ["2 takes 3 @ 100 of 1"]);
    assert_eq!(engine.levels(1, Side::Buy, 9).collect::<Vec<_>>(), [(100, 6, 1)]);
}

#[test]
fn the_takers_mode_resolves_a_self_trade() {
    use SelfTradePrevention::*;
    let events_for = |prevention| {
        let mut engine = new_engine();
        enter(&mut engine, 1, iceberg(sell(1, 5, 100), 2));
        enter(&mut engine, 2, sell(2, 5, 100));
        enter(&mut engine, 1, with_prevention(buy(3, 8, 100), prevention))[1..].to_vec()
    };
    assert_eq!(events_for(CancelNewest), ["3 loses 8: SelfTrade"]);
    assert_eq!(events_for(CancelOldest), ["1 loses 5: SelfTrade", "3 takes 5 @ 100 of 2"]);
    assert_eq!(events_for(CancelBoth), ["1 loses 5: SelfTrade", "3 loses 8: SelfTrade"]);
    assert_eq!(events_for(Decrement), ["1 loses 5: SelfTrade", "3 reduced to 3", "3 takes 3 @ 100 of 2"]);
}

#[test]
fn decremented_quantity_does_not_count_as_filled() {
    let mut engine = new_engine();
    enter(&mut engine, 1, sell(1, 5, 100));
    enter(&mut engine, 1, with_prevention(buy(2, 8, 100), SelfTradePrevention::Decrement));
    let replace = |quantity| Command::Replace(ReplaceOrder { cl_ord_id: 2, orig_cl_ord_id: 2, price: 99, quantity });
    assert_eq!(apply(&mut engine, 1, &replace(1)), ["2 replaced, kept false"]);
}

#[test]
fn a_post_only_order_is_rejected_if_it_would_trade() {
    let mut engine = new_engine();
    enter(&mut engine, 1, sell(1, 1, 100));
    assert_eq!(enter(&mut engine, 2, post_only(buy(2, 1, 100))), ["WouldTrade"]);
    assert_eq!(enter(&mut engine, 2, post_only(buy(2, 1, 99))), ["2 accepted"]);
    let replace = ReplaceOrder { cl_ord_id: 3, orig_cl_ord_id: 2, price: 100, quantity: 1 };
    assert_eq!(apply(&mut engine, 2, &Command::Replace(replace)), ["WouldTrade"]);
    assert!(engine.queue_position(2, 2).is_some(), "nothing has changed");
}

#[test]
fn a_long_mass_cancel_continues_in_ticks_and_skips_newer_orders() {
    let mut engine = new_engine();
    for id in 1..=u64::from(FRAME_STEPS_MAX) + 4 {
        let mut order = buy(id, 1, 100);
        order.order.account = (id % 2) as u32;
        enter(&mut engine, 1, order);
    }
    // Selects all orders of account 1, which is every second one.
    let all = MassCancel { instrument: None, side: OptionalSide::Both, account: Some(1) };
    assert_eq!(apply(&mut engine, 1, &Command::MassCancel(all)).last().expect("an event"), "128 cancelled, Accepted");
    // Cancel the order at the task's cursor.
    apply(&mut engine, 1, &Command::Cancel(CancelOrder { orig_cl_ord_id: u64::from(FRAME_STEPS_MAX) + 1 }));
    let mut newer_order = buy(1_000, 1, 100);
    newer_order.order.account = 1;
    enter(&mut engine, 1, newer_order);
    assert_eq!(tick(&mut engine, 1), ["259 loses 1: Requested", "129 cancelled, Completed"]);
    assert_eq!(engine.live_orders(), u64::from(FRAME_STEPS_MAX) / 2 + 3);
}

#[test]
fn logic_version_2_rejects_the_newer_order_types() {
    let mut engine = new_engine();
    assert!(engine.set_logic_version(2));
    let plain = |ord_type, time_in_force| {
        Command::New(NewOrder { ord_type, ..order(1, Side::Buy, 1, Some(1), time_in_force).order })
    };
    assert_eq!(apply(&mut engine, 1, &plain(OrdType::Limit, DAY)), ["InvalidTimeInForce"]);
    assert_eq!(apply(&mut engine, 1, &plain(OrdType::StopLimit, GTC)), ["InvalidOrdType"]);
    assert_eq!(enter(&mut engine, 1, buy(1, 1, 1)), ["UnknownCommand"]);
}

fn any_order() -> impl Strategy<Value = ExtendedOrder> {
    let terms = (1u64..12, any::<bool>(), 1i64..9, 95i64..105, 0u32..3);
    let kinds = (0..4, prop::sample::select(vec![DAY, GTC, GTC, GTD, IOC, FOK]), 0u8..5, 0u32..3);
    let attributes = (prop::option::of(1i64..4), prop::option::weighted(0.1, 1i64..4), any::<bool>(), 1i64..40);
    (terms, kinds, attributes).prop_map(|(terms, kinds, (display, minimum, is_post_only, time_ns))| {
        let (id, is_buy, quantity, price, account) = terms;
        let (kind, time_in_force, prevention, group) = kinds;
        let side = if is_buy { Side::Buy } else { Side::Sell };
        let mut extended = order(id, side, quantity, (kind != 1).then_some(price), time_in_force);
        extended.order.account = account;
        extended.attributes.self_trade_prevention = prevention.into();
        extended.attributes.self_trade_group = group;
        // `kind` is 0 for limit, 1 for market, 2 for stop-limit and 3 for stop.
        if kind > 1 {
            extended = stop(extended, price + 1);
        }
        if kind == 3 {
            (extended.order.price, extended.order.ord_type) = (None, OrdType::Stop);
        }
        let can_rest = !matches!(time_in_force, IOC | FOK) && extended.order.price.is_some();
        extended.attributes.display_quantity = display.filter(|_| can_rest).into();
        extended.attributes.minimum_quantity = minimum.filter(|_| kind < 2).into();
        extended.attributes.instructions.set_post_only(is_post_only && can_rest && kind == 0 && minimum.is_none());
        extended.attributes.expire_time_ns = (time_in_force == GTD).then_some(time_ns).into();
        extended
    })
}

fn any_command() -> impl Strategy<Value = Command> {
    let replace = (1u64..12, 1u64..12, 95i64..105, 1i64..9);
    prop_oneof![
        8 => any_order().prop_map(Command::NewExtended),
        1 => (1u64..12).prop_map(|orig_cl_ord_id| Command::Cancel(CancelOrder { orig_cl_ord_id })),
        1 => (1u64..12, 1i64..5).prop_map(|(orig_cl_ord_id, quantity)| {
            Command::Reduce(ReduceOrder { orig_cl_ord_id, quantity })
        }),
        3 => replace.prop_map(|(cl_ord_id, orig_cl_ord_id, price, quantity)| {
            Command::Replace(ReplaceOrder { cl_ord_id, orig_cl_ord_id, price, quantity })
        }),
    ]
}

proptest! {
    /// Invariants: the book is not crossed after a tick, each level equals the sum of its queue, no expired order
    /// survives a tick, and a final mass cancel removes every order.
    #[test]
    fn book_invariants_hold_for_any_commands(steps in prop::collection::vec((1u32..4, any_command(), 0i64..3), 1..120)) {
        let mut engine = new_engine();
        let mut events = Vec::new();
        let mut now_ns = 0;
        for (session, command, after_ns) in steps {
            now_ns += after_ns;
            engine.set_time(now_ns);
            engine.apply(session, &command, &mut events);
            let mut queued = 0;
            for side in [Side::Buy, Side::Sell] {
                let levels: Vec<_> = engine.levels(1, side, usize::MAX).collect();
                for (price, quantity, orders) in levels {
                    let queue: Vec<_> = engine.queue(1, side, price).collect();
                    prop_assert_eq!(queue.iter().map(|order| order.leaves).sum::<i64>(), quantity);
                    prop_assert_eq!(queue.len(), orders as usize);
                    prop_assert!(queue.iter().all(|order| order.leaves > 0));
                    queued += queue.len();
                }
            }
            prop_assert!(queued as u64 <= engine.live_orders());
            if after_ns == 2 {
                engine.tick(&mut events);
                prop_assert!(engine.next_due().is_none_or(|time_ns| time_ns > now_ns));
                let best = |side| engine.levels(1, side, 1).next();
                if let (Some(bid), Some(ask)) = (best(Side::Buy), best(Side::Sell)) {
                    prop_assert!(bid.0 < ask.0);
                }
            }
        }
        let has_empty_cancel =
            events.iter().any(|event| matches!(event, Event::Cancelled(cancel) if cancel.quantity == 0));
        prop_assert!(!has_empty_cancel, "no cancel has quantity 0");
        let is_known = |event: &Event| !matches!(event, Event::Rejected(rejected) if rejected.reason == RejectReason::UnknownCommand);
        prop_assert!(events.iter().all(is_known));
        for session in 1..4 {
            let all = MassCancel { instrument: None, side: OptionalSide::Both, account: None };
            engine.apply(session, &Command::MassCancel(all), &mut events);
        }
        prop_assert!(matches!(events.last(), Some(Event::MassCancelled(mass_cancel)) if mass_cancel.response == MassCancelResponse::Completed));
        prop_assert_eq!(engine.live_orders(), 0);
        prop_assert_eq!(engine.next_due(), None);
        prop_assert!(events.iter().all(|event| !matches!(event, Event::Cancelled(cancel) if cancel.reason == CancelReason::Collar)));
    }
}
