//! Black-box tests of trading phases, auctions, schedules, instrument rules and busts.

use engine::command::*;
use engine::event::*;
use engine::fees::FillFees;
use engine::limits::{FRAME_STEPS_MAX, SCHEDULE_MAX, TRADES_KEPT};
use engine::{Engine, Uncross};
use proptest::prelude::*;

const SECOND: i64 = 1_000_000_000;

const NO_RULES: SetInstrumentRules = SetInstrumentRules {
    instrument: 1,
    band_low: Optional::NONE,
    band_high: Optional::NONE,
    collar: Optional::NONE,
    reference_price: Optional::NONE,
    order_quantity_max: Optional::NONE,
    order_value_max: Optional::NONE,
};

fn new_engine(instruments: u32) -> Engine {
    let size = Decimal { mantissa: 1, exponent: -2 };
    let mut engine = Engine::new();
    for id in 1..=instruments {
        let symbol = format!("A{id:\0<15}").into_bytes().try_into().expect("sixteen bytes");
        let terms = Instrument { id, symbol, tick_size: size, lot_size: size };
        engine.apply(0, &Command::DefineInstrument(terms), &mut Vec::new());
    }
    engine
}

fn order(cl_ord_id: u64, side: Side, quantity: i64, price: Option<i64>) -> NewOrder {
    NewOrder {
        cl_ord_id,
        price,
        quantity,
        instrument: 1,
        account: 0,
        side,
        ord_type: if price.is_some() { OrdType::Limit } else { OrdType::Market },
        time_in_force: TimeInForce::GoodTillCancel,
    }
}

fn apply(engine: &mut Engine, session: u32, command: Command) -> Vec<Event> {
    let mut events = Vec::new();
    engine.apply(session, &command, &mut events);
    events
}

fn enter(engine: &mut Engine, cl_ord_id: u64, side: Side, quantity: i64, price: i64) -> Vec<Event> {
    apply(engine, 7, Command::New(order(cl_ord_id, side, quantity, Some(price))))
}

fn set_phase(engine: &mut Engine, phase: TradingPhase) -> Vec<Event> {
    apply(engine, 9, Command::SetPhase(SetPhase { instrument: Some(1), phase }))
}

fn reason(events: &[Event]) -> Option<RejectReason> {
    match events {
        [Event::Rejected(rejection)] => Some(rejection.reason),
        _ => None,
    }
}

fn phases(events: &[Event]) -> Vec<(u32, TradingPhase)> {
    let changed = |event: &Event| match event {
        Event::PhaseChanged(changed) => Some((changed.instrument, changed.phase)),
        _ => None,
    };
    events.iter().filter_map(changed).collect()
}

fn fills(events: &[Event]) -> Vec<(u64, u64, i64, i64)> {
    let filled = |event: &Event| match event {
        Event::Filled(fill) => Some((fill.taker.order_id, fill.maker.order_id, fill.quantity, fill.price)),
        _ => None,
    };
    events.iter().filter_map(filled).collect()
}

fn tick(engine: &mut Engine, time_ns: i64) -> Vec<Event> {
    let mut events = Vec::new();
    engine.set_time(time_ns);
    engine.tick(&mut events);
    events
}

#[test]
fn an_auction_collects_orders_and_ends_at_one_price() {
    let mut engine = new_engine(1);
    set_phase(&mut engine, TradingPhase::OpeningAuction);
    for (id, side, quantity, price) in [
        (1, Side::Sell, 4, 100),
        (2, Side::Buy, 3, 103),
        (3, Side::Sell, 5, 101),
        (4, Side::Buy, 9, 102),
        (5, Side::Buy, 1, 103),
    ] {
        assert!(matches!(enter(&mut engine, id, side, quantity, price)[..], [Event::Accepted(_)]));
    }
    assert_eq!(engine.indicative(1), Some(Uncross { price: 102, volume: 9, surplus: 4 }));
    let events = set_phase(&mut engine, TradingPhase::Continuous);
    let uncrossed = Uncrossed { instrument: 1, price: 102, volume: 9, session: 9 };
    assert_eq!(events[0], Event::Uncrossed(uncrossed));
    assert_eq!(fills(&events), [(2, 1, 3, 102), (5, 1, 1, 102), (4, 3, 5, 102)], "by price, then time");
    assert!(matches!(&events[1], Event::Filled(fill) if fill.auction && fill.taker_side == Side::Buy));
    assert_eq!(phases(&events), [(1, TradingPhase::Continuous)]);
    assert!(matches!(events.last(), Some(Event::PhaseChanged(_))), "the phase changes last");
    assert_eq!(engine.levels(1, Side::Buy, 9).collect::<Vec<_>>(), [(102, 4, 1)]);
    assert_eq!(engine.indicative(1), None);
}

#[test]
fn a_halted_auction_stays_crossed_until_continuous_trading_begins() {
    let mut engine = new_engine(1);
    set_phase(&mut engine, TradingPhase::ClosingAuction);
    enter(&mut engine, 1, Side::Sell, 4, 100);
    enter(&mut engine, 2, Side::Buy, 4, 101);
    assert_eq!(fills(&set_phase(&mut engine, TradingPhase::Halt)), []);
    assert_eq!(fills(&set_phase(&mut engine, TradingPhase::Continuous)), [(2, 1, 4, 100)]);
    set_phase(&mut engine, TradingPhase::PreOpen);
    enter(&mut engine, 1, Side::Sell, 4, 100);
    enter(&mut engine, 2, Side::Buy, 4, 101);
    assert_eq!(fills(&set_phase(&mut engine, TradingPhase::OpeningAuction)), [], "an auction begins crossed");
    assert_eq!(fills(&set_phase(&mut engine, TradingPhase::Closed)), [(4, 3, 4, 100)], "and ends uncrossed");
}

#[test]
fn a_halt_overrides_the_phase_and_lifting_it_uncrosses_the_book() {
    let mut engine = new_engine(1);
    let halt = |on| Command::SetHalt(SetHalt { instrument: Some(1), on });
    set_phase(&mut engine, TradingPhase::OpeningAuction);
    enter(&mut engine, 1, Side::Sell, 4, 100);
    enter(&mut engine, 2, Side::Buy, 4, 101);
    assert_eq!(phases(&apply(&mut engine, 9, halt(Some(true)))), [(1, TradingPhase::Halt)]);
    assert_eq!(set_phase(&mut engine, TradingPhase::Continuous).len(), 1, "nothing trades");
    assert_eq!(fills(&apply(&mut engine, 9, halt(Some(false)))), [(2, 1, 4, 100)]);
    assert_eq!(reason(&apply(&mut engine, 9, halt(None))), Some(RejectReason::InvalidPhase));
    assert!(engine.set_logic_version(3));
    assert_eq!(reason(&apply(&mut engine, 9, halt(Some(true)))), Some(RejectReason::UnknownCommand));
}

#[test]
fn the_phase_determines_which_orders_are_accepted() {
    let mut engine = new_engine(1);
    let market = Command::New(order(2, Side::Buy, 1, None));
    let ioc =
        Command::New(NewOrder { time_in_force: TimeInForce::ImmediateOrCancel, ..order(3, Side::Buy, 1, Some(100)) });
    enter(&mut engine, 1, Side::Sell, 5, 200);
    let replace = |price| Command::Replace(ReplaceOrder { cl_ord_id: 1, orig_cl_ord_id: 1, price, quantity: 5 });
    for phase in [TradingPhase::PreOpen, TradingPhase::OpeningAuction, TradingPhase::ClosingAuction] {
        set_phase(&mut engine, phase);
        assert_eq!(reason(&apply(&mut engine, 7, market)), Some(RejectReason::WrongPhase));
        assert_eq!(reason(&apply(&mut engine, 7, ioc)), Some(RejectReason::WrongPhase));
        assert!(matches!(apply(&mut engine, 7, replace(150))[..], [Event::Replaced(_)]));
    }
    for (phase, rejection) in
        [(TradingPhase::Closed, RejectReason::WrongPhase), (TradingPhase::Halt, RejectReason::Halted)]
    {
        set_phase(&mut engine, phase);
        assert_eq!(reason(&enter(&mut engine, 4, Side::Buy, 1, 100)), Some(rejection));
        assert_eq!(reason(&apply(&mut engine, 7, replace(160))), Some(rejection));
        let reduce = Command::Reduce(ReduceOrder { orig_cl_ord_id: 1, quantity: 1 });
        assert!(matches!(apply(&mut engine, 7, reduce)[..], [Event::Reduced(_)]));
    }
    let cancel = Command::Cancel(CancelOrder { orig_cl_ord_id: 1 });
    assert!(matches!(apply(&mut engine, 7, cancel)[..], [Event::Cancelled(_)]));
}

#[test]
fn an_unchanged_phase_is_acknowledged_and_an_unknown_one_is_rejected() {
    let mut engine = new_engine(1);
    assert_eq!(set_phase(&mut engine, TradingPhase::Continuous).len(), 1);
    assert_eq!(reason(&set_phase(&mut engine, TradingPhase::NullVal)), Some(RejectReason::InvalidPhase));
    let other = Command::SetPhase(SetPhase { instrument: Some(2), phase: TradingPhase::Halt });
    assert_eq!(reason(&apply(&mut engine, 9, other)), Some(RejectReason::UnknownInstrument));
    let all = Command::SetPhase(SetPhase { instrument: None, phase: TradingPhase::Halt });
    assert_eq!(reason(&apply(&mut Engine::new(), 9, all)), Some(RejectReason::UnknownInstrument));
}

#[test]
fn a_phase_change_of_all_instruments_continues_in_ticks() {
    let mut engine = new_engine(2 * FRAME_STEPS_MAX + 1);
    let all = Command::SetPhase(SetPhase { instrument: None, phase: TradingPhase::Halt });
    let ids = |events: Vec<Event>| phases(&events).into_iter().map(|(id, _)| id).collect::<Vec<_>>();
    assert_eq!(ids(apply(&mut engine, 9, all)), (1..=FRAME_STEPS_MAX).collect::<Vec<_>>());
    assert_eq!(engine.next_due(), Some(i64::MIN));
    assert_eq!(ids(tick(&mut engine, 0)), (FRAME_STEPS_MAX + 1..=2 * FRAME_STEPS_MAX).collect::<Vec<_>>());
    assert_eq!(ids(tick(&mut engine, 0)), [2 * FRAME_STEPS_MAX + 1]);
    assert_eq!(engine.next_due(), None);
    let mut exact = new_engine(FRAME_STEPS_MAX);
    assert_eq!(apply(&mut exact, 9, all).len(), FRAME_STEPS_MAX as usize);
    assert_eq!(exact.next_due(), None, "a task that uses exactly the step budget is finished");
}

#[test]
fn the_latest_elapsed_schedule_entry_wins() {
    let [one, two] = [1, 2];
    assert_scheduled_phases(5, &[(one, TradingPhase::Closed), (two, TradingPhase::Halt)]);
    let all_entries = [(one, TradingPhase::Halt), (one, TradingPhase::Closed), (one, TradingPhase::PreOpen)];
    assert_scheduled_phases(4, &[&all_entries[..], &[(two, TradingPhase::Halt)]].concat());
}

/// Schedules four entries on two instruments, and ticks after all have elapsed.
fn assert_scheduled_phases(logic_version: u32, expected: &[(u32, TradingPhase)]) {
    let mut engine = new_engine(2);
    assert!(engine.set_logic_version(logic_version));
    engine.set_time(SECOND);
    let schedule = |instrument, time_ns, interval_ns, phase| {
        Command::SchedulePhase(SchedulePhase { instrument, time_ns, interval_ns, phase })
    };
    for (instrument, time_ns, interval_ns, phase) in [
        (2, 3 * SECOND, 0, TradingPhase::Halt),
        (1, 3 * SECOND, 2 * SECOND, TradingPhase::Closed),
        (1, 3 * SECOND, 0, TradingPhase::PreOpen),
        (1, 2 * SECOND, 0, TradingPhase::Halt),
    ] {
        let events = apply(&mut engine, 9, schedule(instrument, time_ns, interval_ns, phase));
        assert!(matches!(events[..], [Event::Administered(Administered { template: 63, session: 9, .. })]));
    }
    assert_eq!(engine.next_due(), Some(2 * SECOND));
    assert_eq!(tick(&mut engine, 2 * SECOND - 1), []);
    assert_eq!(phases(&tick(&mut engine, 6 * SECOND)), expected);
    assert_eq!(engine.next_due(), Some(7 * SECOND), "advanced by whole intervals");
    let cleared = apply(&mut engine, 9, Command::ClearSchedule(ClearSchedule { instrument: 1 }));
    assert!(matches!(cleared[..], [Event::Administered(Administered { template: 64, id: 1, .. })]));
    assert_eq!(engine.next_due(), None);
}

#[test]
fn a_schedule_rejects_invalid_and_excess_entries() {
    let mut engine = new_engine(1);
    engine.set_time(SECOND);
    let mut rejection = |instrument, time_ns, interval_ns, phase| {
        let entry = SchedulePhase { instrument, time_ns, interval_ns, phase };
        reason(&apply(&mut engine, 9, Command::SchedulePhase(entry)))
    };
    let phase = TradingPhase::Halt;
    assert_eq!(rejection(2, 0, 1, TradingPhase::NullVal), Some(RejectReason::UnknownInstrument));
    assert_eq!(rejection(1, 2 * SECOND, 0, TradingPhase::NullVal), Some(RejectReason::InvalidPhase));
    assert_eq!(rejection(1, SECOND, 0, phase), Some(RejectReason::InvalidPhase));
    assert_eq!(rejection(1, 2 * SECOND, SECOND - 1, phase), Some(RejectReason::InvalidPhase));
    assert_eq!(rejection(1, 2 * SECOND, -SECOND, phase), Some(RejectReason::InvalidPhase));
    for _ in 0..SCHEDULE_MAX {
        assert_eq!(rejection(1, i64::MAX, i64::MAX, phase), None);
    }
    assert_eq!(rejection(1, 2 * SECOND, 0, phase), Some(RejectReason::ScheduleFull));
    assert_eq!(phases(&tick(&mut engine, i64::MAX)), [(1, phase)]);
    assert_eq!(engine.next_due(), None, "the next time would overflow");
}

#[test]
fn instrument_rules_limit_price_quantity_and_value() {
    let mut engine = new_engine(1);
    let optional = |value| Optional::from(Some(value));
    let rules = SetInstrumentRules {
        band_low: optional(90),
        band_high: optional(110),
        collar: optional(5),
        reference_price: optional(100),
        order_quantity_max: optional(50),
        order_value_max: optional(4_000),
        ..NO_RULES
    };
    let set = apply(&mut engine, 9, Command::SetInstrumentRules(rules));
    assert!(matches!(set[..], [Event::Administered(Administered { template: 61, id: 1, .. })]));
    let mut rejection =
        |side, quantity, price| reason(&apply(&mut engine, 7, Command::New(order(1, side, quantity, price))));
    assert_eq!(rejection(Side::Buy, 51, Some(89)), Some(RejectReason::OutsidePriceBand));
    assert_eq!(rejection(Side::Sell, 51, Some(111)), Some(RejectReason::OutsidePriceBand));
    assert_eq!(rejection(Side::Buy, 51, Some(106)), Some(RejectReason::OutsideCollar));
    assert_eq!(rejection(Side::Sell, 51, Some(94)), Some(RejectReason::OutsideCollar));
    assert_eq!(rejection(Side::Buy, 51, Some(105)), Some(RejectReason::QuantityAboveMaximum));
    assert_eq!(rejection(Side::Buy, 39, Some(105)), Some(RejectReason::ValueAboveMaximum));
    assert_eq!(rejection(Side::Buy, 41, None), Some(RejectReason::ValueAboveMaximum), "at the reference");
    assert_eq!(rejection(Side::Buy, 40, None), None);
    assert_eq!(rejection(Side::Sell, 38, Some(105)), None);
    set_phase(&mut engine, TradingPhase::PreOpen);
    assert_eq!(reason(&enter(&mut engine, 2, Side::Sell, 1, 90)), None, "a collar only applies in continuous trading");
    apply(&mut engine, 9, Command::SetInstrumentRules(NO_RULES));
    assert_eq!(reason(&enter(&mut engine, 3, Side::Sell, 1_000, 1)), None);
}

#[test]
fn the_last_price_moves_the_collar() {
    let mut engine = new_engine(1);
    let optional = |value| Optional::from(Some(value));
    let rules = SetInstrumentRules { collar: optional(5), reference_price: optional(100), ..NO_RULES };
    apply(&mut engine, 9, Command::SetInstrumentRules(rules));
    enter(&mut engine, 1, Side::Sell, 1, 105);
    enter(&mut engine, 2, Side::Buy, 1, 105);
    assert_eq!(reason(&enter(&mut engine, 3, Side::Buy, 1, 110)), None);
    assert_eq!(reason(&enter(&mut engine, 4, Side::Buy, 1, 111)), Some(RejectReason::OutsideCollar));
}

#[test]
fn invalid_instrument_rules_are_rejected() {
    let mut engine = new_engine(1);
    let optional = |value| Optional::from(Some(value));
    let mut rejection = |rules| reason(&apply(&mut engine, 9, Command::SetInstrumentRules(rules)));
    let unknown = SetInstrumentRules { instrument: 2, band_low: optional(0), ..NO_RULES };
    assert_eq!(rejection(unknown), Some(RejectReason::UnknownInstrument));
    for rules in [
        SetInstrumentRules { band_low: optional(0), ..NO_RULES },
        SetInstrumentRules { band_high: optional(1_000_000_000_001), ..NO_RULES },
        SetInstrumentRules { band_low: optional(2), band_high: optional(1), ..NO_RULES },
        SetInstrumentRules { collar: optional(-1), ..NO_RULES },
        SetInstrumentRules { reference_price: optional(0), ..NO_RULES },
        SetInstrumentRules { order_quantity_max: optional(1_000_000_000_001), ..NO_RULES },
        SetInstrumentRules { order_value_max: optional(0), ..NO_RULES },
    ] {
        assert_eq!(rejection(rules), Some(RejectReason::InvalidRules));
    }
    assert_eq!(rejection(SetInstrumentRules { order_value_max: optional(i64::MAX), ..NO_RULES }), None);
}

#[test]
fn a_recent_trade_can_be_busted_once() {
    let mut engine = new_engine(1);
    let bust = |engine: &mut Engine, trade_id| apply(engine, 9, Command::BustTrade(BustTrade { trade_id }));
    assert_eq!(reason(&bust(&mut engine, 0)), Some(RejectReason::UnknownTrade));
    assert_eq!(reason(&bust(&mut engine, 1)), Some(RejectReason::UnknownTrade));
    let trades = TRADES_KEPT as u64 + 1;
    apply(&mut engine, 8, Command::New(order(5, Side::Sell, trades as i64, Some(100))));
    for id in 1..=trades {
        enter(&mut engine, id, Side::Buy, 1, 100);
    }
    assert_eq!(reason(&bust(&mut engine, 1)), Some(RejectReason::UnknownTrade), "too long ago");
    assert_eq!(reason(&bust(&mut engine, trades + 1)), Some(RejectReason::UnknownTrade));
    let busted = TradeBusted {
        trade_id: trades,
        first: BustedParty { order_id: trades + 1, cl_ord_id: trades, session: 7 },
        second: BustedParty { order_id: 1, cl_ord_id: 5, session: 8 },
        price: 100,
        quantity: 1,
        instrument: 1,
        first_side: Side::Buy,
        fees: FillFees::NONE,
    };
    assert_eq!(bust(&mut engine, trades), [Event::TradeBusted(busted)]);
    assert_eq!(reason(&bust(&mut engine, trades)), Some(RejectReason::UnknownTrade), "already busted");
    assert_eq!(bust(&mut engine, 2).len(), 1, "the oldest bustable trade");
}

proptest! {
    #[test]
    fn an_uncross_trades_its_volume_in_price_time_priority(
        orders in prop::collection::vec((any::<bool>(), 1i64..8, 95i64..106), 1..40),
    ) {
        let mut engine = new_engine(1);
        set_phase(&mut engine, TradingPhase::OpeningAuction);
        for (id, &(is_buy, quantity, price)) in (1..).zip(&orders) {
            enter(&mut engine, id, if is_buy { Side::Buy } else { Side::Sell }, quantity, price);
        }
        let expected = engine.indicative(1);
        let events = set_phase(&mut engine, TradingPhase::Continuous);
        let fills = fills(&events);
        prop_assert_eq!(fills.iter().map(|fill| fill.2).sum::<i64>(), expected.map_or(0, |uncross| uncross.volume));
        prop_assert!(fills.iter().all(|fill| Some(fill.3) == expected.map(|uncross| uncross.price)));
        let order_by_id = |id: u64| orders[id as usize - 1];
        prop_assert!(fills.is_sorted_by_key(|fill| (-order_by_id(fill.0).2, fill.0)), "buys by price, then time");
        prop_assert!(fills.is_sorted_by_key(|fill| (order_by_id(fill.1).2, fill.1)), "sells too");
        let best = |side| engine.levels(1, side, 1).next().map(|level| level.0);
        prop_assert!(best(Side::Buy).zip(best(Side::Sell)).is_none_or(|(bid, ask)| bid < ask));
    }
}
