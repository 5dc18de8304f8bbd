//! Black-box tests of risk limits, positions, kill switches and cancel on disconnect.

use engine::Engine;
use engine::command::*;
use engine::event::*;
use engine::limits::{FRAME_STEPS_MAX, POSITION_MAX_LOTS, RISK_ENTRIES_MAX, RISK_ENTRIES_OWN_MAX};

const MILLISECOND: i64 = 1_000_000;
const DISCONNECT: CancelOn = CancelOn(1);
const LOGOFF: CancelOn = CancelOn(2);

const NO_LIMITS: SetLimits = SetLimits {
    scope: RiskScope::Session,
    id: 7,
    order_quantity_max: Optional::NONE,
    order_value_max: Optional::NONE,
    position_max: Optional::NONE,
    rate_interval_ns: 0,
    messages_max: None,
    open_orders_max: None,
    cancel_on: CancelOn(0),
};

fn new_engine() -> Engine {
    let size = Decimal { mantissa: 1, exponent: -2 };
    let mut engine = Engine::new();
    for id in 1..3 {
        let symbol = format!("A{id:\0<15}").into_bytes().try_into().expect("sixteen bytes");
        let terms = Instrument { id, symbol, tick_size: size, lot_size: size };
        engine.apply(0, &Command::DefineInstrument(terms), &mut Vec::new());
    }
    engine
}

fn apply(engine: &mut Engine, session: u32, command: Command) -> Vec<Event> {
    let mut events = Vec::new();
    engine.apply(session, &command, &mut events);
    events
}

fn order(cl_ord_id: u64, account: u32, side: Side, quantity: i64) -> NewOrder {
    NewOrder {
        cl_ord_id,
        price: Some(100),
        quantity,
        instrument: 1,
        account,
        side,
        ord_type: OrdType::Limit,
        time_in_force: TimeInForce::GoodTillCancel,
    }
}

fn session_options(cancel_on: CancelOn) -> ConfigureSession {
    ConfigureSession { cancel_on, grace_ns: Optional::NONE }
}

fn buy(engine: &mut Engine, session: u32, cl_ord_id: u64, quantity: i64) -> Vec<Event> {
    apply(engine, session, Command::New(order(cl_ord_id, 3, Side::Buy, quantity)))
}

fn sell(engine: &mut Engine, session: u32, cl_ord_id: u64, quantity: i64) -> Vec<Event> {
    apply(engine, session, Command::New(order(cl_ord_id, 4, Side::Sell, quantity)))
}

fn replace(engine: &mut Engine, cl_ord_id: u64, quantity: i64) -> Vec<Event> {
    let replace = ReplaceOrder { cl_ord_id, orig_cl_ord_id: cl_ord_id, price: 100, quantity };
    apply(engine, 7, Command::Replace(replace))
}

fn set_limits(engine: &mut Engine, limits: SetLimits) {
    let actual = apply(engine, 9, Command::SetLimits(limits));
    assert_eq!(actual, [Event::Administered(Administered { template: 66, id: limits.id, session: 9 })]);
}

fn kill(engine: &mut Engine, scope: RiskScope, id: u32, engaged: bool) -> Vec<Event> {
    apply(engine, 9, Command::SetKillSwitch(SetKillSwitch { scope, id, engaged: Some(engaged) }))
}

fn close(engine: &mut Engine, end: SessionEnd) -> Vec<Event> {
    let mut events = Vec::new();
    engine.session_closed(7, end, &mut events);
    events
}

fn tick(engine: &mut Engine) -> Vec<Event> {
    let mut events = Vec::new();
    engine.tick(&mut events);
    events
}

fn reason(events: &[Event]) -> Option<RejectReason> {
    match events {
        [Event::Rejected(rejected)] => Some(rejected.reason),
        _ => None,
    }
}

fn cancelled(events: &[Event]) -> Vec<(u32, u64, CancelReason)> {
    let cancel = |event: &Event| match event {
        Event::Cancelled(cancel) => Some((cancel.session, cancel.cl_ord_id, cancel.reason)),
        _ => None,
    };
    events.iter().filter_map(cancel).collect()
}

#[test]
fn session_limits_are_checked_before_account_limits() {
    let mut engine = new_engine();
    set_limits(&mut engine, SetLimits { order_value_max: Some(1_000).into(), ..NO_LIMITS });
    let account = SetLimits { scope: RiskScope::Account, id: 3, ..NO_LIMITS };
    set_limits(&mut engine, SetLimits { order_quantity_max: Some(5).into(), ..account });
    assert_eq!(reason(&buy(&mut engine, 7, 1, 11)), Some(RejectReason::ValueAboveMaximum));
    assert_eq!(reason(&buy(&mut engine, 7, 1, 6)), Some(RejectReason::QuantityAboveMaximum));
    assert_eq!(reason(&buy(&mut engine, 7, 1, 5)), None);
    assert_eq!(reason(&buy(&mut engine, 8, 1, 6)), Some(RejectReason::QuantityAboveMaximum), "from any session");
    assert_eq!(reason(&sell(&mut engine, 8, 1, 6)), None);
    assert_eq!(reason(&replace(&mut engine, 1, 6)), Some(RejectReason::UnknownOrder), "order 1 is filled");
}

#[test]
fn the_rate_limit_counts_accepted_and_rejected_messages() {
    let mut engine = new_engine();
    let rate = SetLimits { rate_interval_ns: MILLISECOND, messages_max: Some(2), ..NO_LIMITS };
    set_limits(&mut engine, SetLimits { order_quantity_max: Some(5).into(), ..rate });
    let mut send_at = |time_ns, quantity| {
        engine.set_time(time_ns);
        reason(&buy(&mut engine, 7, time_ns as u64, quantity))
    };
    assert_eq!(send_at(10, 6), Some(RejectReason::QuantityAboveMaximum));
    assert_eq!(send_at(11, 5), None);
    assert_eq!(send_at(10 + MILLISECOND - 1, 5), Some(RejectReason::RateExceeded));
    assert_eq!(send_at(10 + MILLISECOND, 5), None);
    assert_eq!(send_at(11 + MILLISECOND, 0), Some(RejectReason::InvalidQuantity), "an invalid order is not counted");
    assert_eq!(send_at(12 + MILLISECOND, 5), None);
    assert_eq!(send_at(13 + MILLISECOND, 5), Some(RejectReason::RateExceeded));
    set_limits(&mut engine, rate);
    assert_eq!(reason(&replace(&mut engine, 11, 4)), None, "new limits reset the window");
}

#[test]
fn a_new_open_order_limit_counts_existing_orders() {
    let mut engine = new_engine();
    (1..4).for_each(|id| drop(buy(&mut engine, 7, id, 1)));
    set_limits(&mut engine, SetLimits { open_orders_max: Some(3), ..NO_LIMITS });
    assert_eq!(reason(&buy(&mut engine, 7, 4, 1)), Some(RejectReason::TooManyOpenOrders));
    let ioc = NewOrder { time_in_force: TimeInForce::ImmediateOrCancel, ..order(4, 3, Side::Buy, 1) };
    assert_eq!(reason(&apply(&mut engine, 7, Command::New(ioc))), None, "an IOC order never rests");
    assert_eq!(reason(&replace(&mut engine, 3, 2)), None);
    sell(&mut engine, 8, 1, 1);
    assert_eq!(reason(&buy(&mut engine, 7, 4, 1)), None, "a fill has freed a slot");
}

#[test]
fn the_position_limit_includes_open_orders() {
    let mut engine = new_engine();
    set_limits(&mut engine, SetLimits { position_max: Some(10).into(), ..NO_LIMITS });
    buy(&mut engine, 7, 1, 6);
    assert_eq!(reason(&buy(&mut engine, 7, 2, 5)), Some(RejectReason::PositionAboveMaximum));
    assert_eq!(reason(&replace(&mut engine, 1, 10)), None, "a replace releases the old quantity");
    assert_eq!(reason(&replace(&mut engine, 1, 11)), Some(RejectReason::PositionAboveMaximum));
    sell(&mut engine, 8, 1, 4);
    assert_eq!(reason(&replace(&mut engine, 1, 10)), None, "filled lots are counted only once");
    assert_eq!(reason(&replace(&mut engine, 1, 11)), Some(RejectReason::PositionAboveMaximum));
    apply(&mut engine, 7, Command::Cancel(CancelOrder { orig_cl_ord_id: 1 }));
    assert_eq!(reason(&sell(&mut engine, 7, 3, 15)), Some(RejectReason::PositionAboveMaximum));
    assert_eq!(reason(&sell(&mut engine, 7, 3, 14)), None, "from 4 long to 10 short");
    let set = SetPosition { scope: RiskScope::Session, id: 7, instrument: 1, position: -10 };
    apply(&mut engine, 9, Command::SetPosition(set));
    assert_eq!(reason(&sell(&mut engine, 7, 4, 1)), Some(RejectReason::PositionAboveMaximum));
    assert_eq!(reason(&buy(&mut engine, 7, 5, 20)), None);
    let other_instrument = NewOrder { instrument: 2, ..order(6, 3, Side::Sell, 10) };
    assert_eq!(reason(&apply(&mut engine, 7, Command::New(other_instrument))), None);
}

#[test]
fn a_bust_reverses_positions() {
    let mut engine = new_engine();
    set_limits(&mut engine, SetLimits { position_max: Some(4).into(), ..NO_LIMITS });
    buy(&mut engine, 7, 1, 4);
    sell(&mut engine, 8, 1, 4);
    assert_eq!(reason(&buy(&mut engine, 7, 2, 1)), Some(RejectReason::PositionAboveMaximum));
    apply(&mut engine, 9, Command::BustTrade(BustTrade { trade_id: 1 }));
    assert_eq!(reason(&buy(&mut engine, 7, 2, 4)), None);
}

#[test]
fn a_kill_switch_cancels_incrementally_and_blocks_new_orders() {
    let mut engine = new_engine();
    let orders = u64::from(FRAME_STEPS_MAX) + 2;
    (1..=orders).for_each(|id| drop(buy(&mut engine, 7, id, 1)));
    let actual = kill(&mut engine, RiskScope::Session, 7, true);
    assert_eq!(actual[0], Event::Administered(Administered { template: 68, id: 7, session: 9 }));
    let cancels = cancelled(&actual);
    assert_eq!(cancels.len(), FRAME_STEPS_MAX as usize);
    assert_eq!((cancels[0], engine.next_due()), ((7, 1, CancelReason::KillSwitch), Some(i64::MIN)));
    assert_eq!(reason(&buy(&mut engine, 7, 1, 1)), Some(RejectReason::Killed));
    assert_eq!(reason(&replace(&mut engine, orders, 2)), Some(RejectReason::Killed));
    kill(&mut engine, RiskScope::Session, 7, false);
    assert_eq!(reason(&buy(&mut engine, 7, 1, 1)), None);
    let last = cancelled(&tick(&mut engine));
    let expected = [orders - 1, orders].map(|id| (7, id, CancelReason::KillSwitch));
    assert_eq!(last, expected, "releasing does not stop the task, and newer orders stay");
    assert_eq!((engine.next_due(), engine.live_orders()), (None, 1));
}

#[test]
fn an_accounts_kill_switch_scans_all_orders_by_session_then_age() {
    let mut engine = new_engine();
    for id in 1..=150 {
        for session in [30, 10, 20] {
            let account = if id % 2 == 0 { 3 } else { 5 };
            apply(&mut engine, session, Command::New(order(id, account, Side::Buy, 1)));
        }
    }
    let mut cancels = cancelled(&kill(&mut engine, RiskScope::Account, 3, true));
    assert_eq!(cancels.len(), FRAME_STEPS_MAX as usize / 2, "every second order scanned");
    // Before the task continues, the orders at its cursor are cancelled and a new one arrives.
    apply(&mut engine, 20, Command::Cancel(CancelOrder { orig_cl_ord_id: 107 }));
    apply(&mut engine, 20, Command::Cancel(CancelOrder { orig_cl_ord_id: 108 }));
    kill(&mut engine, RiskScope::Account, 3, false);
    apply(&mut engine, 40, Command::New(order(1, 3, Side::Buy, 1)));
    cancels.extend(cancelled(&tick(&mut engine)));
    let expected: Vec<_> = [10, 20, 30]
        .into_iter()
        .flat_map(|session| (1..=75).map(move |pair| (session, pair * 2, CancelReason::KillSwitch)))
        .filter(|&(session, id, _)| (session, id) != (20, 108))
        .collect();
    assert_eq!(cancels, expected);
    assert_eq!((engine.next_due(), engine.live_orders()), (None, 225));
}

#[test]
fn the_end_of_a_logon_cancels_as_configured_by_the_session_or_its_limits() {
    let ends = [SessionEnd::Logoff, SessionEnd::Disconnected, SessionEnd::Replaced, SessionEnd::Expired];
    for (by_session, by_limits, reasons) in [
        (CancelOn(0), CancelOn(0), [None; 4]),
        (LOGOFF, CancelOn(0), [Some(CancelReason::LoggedOff), None, None, None]),
        (
            CancelOn(0),
            DISCONNECT,
            [None, Some(()), Some(()), Some(())].map(|end| end.map(|()| CancelReason::Disconnected)),
        ),
    ] {
        for (end, reason) in ends.into_iter().zip(reasons) {
            let mut engine = new_engine();
            let configured = apply(&mut engine, 7, Command::ConfigureSession(session_options(by_session)));
            assert_eq!(configured, [Event::Administered(Administered { template: 16, id: 7, session: 7 })]);
            set_limits(&mut engine, SetLimits { cancel_on: by_limits, ..NO_LIMITS });
            buy(&mut engine, 7, 1, 1);
            buy(&mut engine, 8, 1, 1);
            let expected: Vec<_> = reason.into_iter().map(|reason| (7, 1, reason)).collect();
            assert_eq!(cancelled(&close(&mut engine, end)), expected);
        }
    }
}

#[test]
fn cancel_on_disconnect_is_incremental_and_skips_newer_orders() {
    let mut engine = new_engine();
    apply(&mut engine, 7, Command::ConfigureSession(session_options(CancelOn(3))));
    (1..=300).for_each(|id| drop(buy(&mut engine, 7, id, 1)));
    assert_eq!(close(&mut engine, SessionEnd::Disconnected).len(), FRAME_STEPS_MAX as usize);
    buy(&mut engine, 7, 301, 1);
    assert_eq!(tick(&mut engine).len(), 300 - FRAME_STEPS_MAX as usize);
    assert_eq!(engine.live_orders(), 1);
}

#[test]
fn invalid_limits_are_rejected() {
    let mut engine = new_engine();
    let mut rejected = |limits| reason(&apply(&mut engine, 9, Command::SetLimits(limits)));
    for invalid in [
        SetLimits { scope: RiskScope::NullVal, ..NO_LIMITS },
        SetLimits { id: 0, ..NO_LIMITS },
        SetLimits { order_quantity_max: Some(0).into(), ..NO_LIMITS },
        SetLimits { order_value_max: Some(-1).into(), ..NO_LIMITS },
        SetLimits { position_max: Some(1_000_000_000_001).into(), ..NO_LIMITS },
        SetLimits { rate_interval_ns: MILLISECOND, ..NO_LIMITS },
        SetLimits { messages_max: Some(1), ..NO_LIMITS },
        SetLimits { rate_interval_ns: MILLISECOND, messages_max: Some(0), ..NO_LIMITS },
        SetLimits { rate_interval_ns: MILLISECOND - 1, messages_max: Some(1), ..NO_LIMITS },
        SetLimits { cancel_on: CancelOn(4), ..NO_LIMITS },
        SetLimits { scope: RiskScope::Account, cancel_on: DISCONNECT, ..NO_LIMITS },
    ] {
        assert_eq!(rejected(invalid), Some(RejectReason::InvalidLimits), "{invalid:?}");
    }
    assert_eq!(rejected(SetLimits { open_orders_max: Some(0), ..NO_LIMITS }), None);
    let mut set = |instrument, position| {
        let set = SetPosition { scope: RiskScope::Account, id: 7, instrument, position };
        reason(&apply(&mut engine, 9, Command::SetPosition(set)))
    };
    assert_eq!(set(3, i64::MAX), Some(RejectReason::UnknownInstrument));
    assert_eq!(set(1, POSITION_MAX_LOTS + 1), Some(RejectReason::InvalidLimits));
    assert_eq!(set(1, -POSITION_MAX_LOTS), None);
    let invalid_switch = SetKillSwitch { scope: RiskScope::Session, id: 7, engaged: None };
    assert_eq!(
        reason(&apply(&mut engine, 9, Command::SetKillSwitch(invalid_switch))),
        Some(RejectReason::InvalidLimits)
    );
    let unknown = Command::ConfigureSession(session_options(CancelOn(7)));
    assert_eq!(reason(&apply(&mut engine, 7, unknown)), Some(RejectReason::InvalidLimits));
}

#[test]
fn a_full_risk_table_rejects_new_entries_but_updates_existing_ones() {
    let mut engine = new_engine();
    for id in 1..=RISK_ENTRIES_MAX as u32 {
        kill(&mut engine, RiskScope::Account, id, false);
    }
    let configure = Command::ConfigureSession(session_options(LOGOFF));
    assert_eq!(reason(&apply(&mut engine, 7, configure)), Some(RejectReason::TooManyLimits));
    set_limits(&mut engine, SetLimits { scope: RiskScope::Account, id: 7, ..NO_LIMITS });
}

#[test]
fn each_user_gets_half_of_the_remaining_risk_entries() {
    let mut engine = new_engine();
    assert!(engine.set_logic_version(8), "its table is smaller");
    let mut entries_granted = |first: u32, user: u8| {
        let sessions = first..first + RISK_ENTRIES_OWN_MAX as u32;
        sessions
            .take_while(|&session| {
                engine.session_opened(session, [user; 16]);
                let actual = apply(&mut engine, session, Command::ConfigureSession(session_options(DISCONNECT)));
                reason(&actual).inspect(|&reason| assert_eq!(reason, RejectReason::TooManyLimits)).is_none()
            })
            .count()
    };
    assert_eq!(
        [entries_granted(1, b'a'), entries_granted(100_000, b'b'), entries_granted(200_000, b'c')],
        [16_384, 8_192, 4_096]
    );
    assert_eq!(entries_granted(300_000, 0), 4_096, "the operator may have the rest");
}
