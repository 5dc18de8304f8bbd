//! Random scenarios with every kind of command. Prices, instruments and ids are few, so that orders interact.

use crate::venue::{INSTRUMENTS, PublishingEngine, SESSIONS, definition};
use engine::command::{
    Attributes, BustTrade, CancelOn, CancelOrder, ClearSchedule, Command, ConfigureSession, ExecInst, ExtendedOrder,
    MassCancel, NewOrder, Optional, OptionalSide, OrdType, ReduceOrder, ReplaceOrder, ReportTrade, RiskScope,
    SchedulePhase, SelfTradePrevention, SessionEnd, SetHalt, SetInstrumentRules, SetKillSwitch, SetLimits, SetPhase,
    SetPosition, Side, TimeInForce, TradingPhase,
};
use engine::event::Event;
use proptest::prelude::*;

/// Short enough for some grace periods to end within a step or two.
const GRACE_NS: i64 = 400_000_000;

/// An action, and its delay after the previous frame.
#[derive(Clone, Debug)]
pub struct Step {
    after_ns: i64,
    session: u32,
    action: Action,
}

/// The action of a step. Times in commands are relative to their frame.
#[derive(Clone, Debug)]
enum Action {
    Command(Command),
    /// Enters this many passive orders, one per frame.
    Burst(u64),
    End(SessionEnd),
    Tick,
}

impl Step {
    /// Executes the step and calls `on_frame` after each frame.
    pub fn perform(&self, venue: &mut PublishingEngine, mut on_frame: impl FnMut(&mut PublishingEngine)) {
        let (after_ns, session) = (self.after_ns, self.session);
        match self.action {
            Action::Tick => drop(venue.frame(after_ns, |engine, events| engine.tick(events))),
            Action::End(end) => {
                venue.frame(after_ns, |engine, events| engine.session_closed(session, end, events));
            }
            Action::Command(command) => {
                let command = with_absolute_times(command, venue.now_ns + after_ns);
                venue.frame(after_ns, |engine, events| engine.apply(session, &command, events));
            }
            Action::Burst(count) => {
                for id in 0..count {
                    let order = passive_order(session, id);
                    venue.frame(0, |engine, events| engine.apply(session, &order, events));
                    on_frame(venue);
                }
            }
        }
        on_frame(venue);
    }
}

fn with_absolute_times(mut command: Command, now_ns: i64) -> Command {
    match &mut command {
        Command::NewExtended(ExtendedOrder { attributes, .. }) => {
            attributes.expire_time_ns = attributes.expire_time_ns.get().map(|after_ns| now_ns + after_ns).into();
        }
        Command::SchedulePhase(scheduled) => scheduled.time_ns += now_ns,
        _ => {}
    }
    command
}

fn passive_order(session: u32, id: u64) -> Command {
    let (side, price) = if id.is_multiple_of(2) { (Side::Buy, 80) } else { (Side::Sell, 120) };
    let time_in_force = if id.is_multiple_of(3) { TimeInForce::GoodTillCancel } else { TimeInForce::Day };
    Command::New(NewOrder {
        cl_ord_id: 1_000 + id,
        price: Some(price),
        quantity: 1,
        instrument: session % INSTRUMENTS,
        account: 5,
        side,
        ord_type: OrdType::Limit,
        time_in_force,
    })
}

/// Defines all instruments, then takes `count` random steps.
pub fn scenario(count: usize) -> impl Strategy<Value = Vec<Step>> {
    let listed = (0..INSTRUMENTS).map(|id| {
        let action = Action::Command(Command::DefineInstrument(definition(id)));
        Step { after_ns: 0, session: 0, action }
    });
    let listed: Vec<_> = listed.collect();
    prop::collection::vec(step(), count).prop_map(move |steps| [listed.clone(), steps].concat())
}

fn step() -> impl Strategy<Value = Step> {
    let ends = prop::sample::select(vec![SessionEnd::Logoff, SessionEnd::Disconnected, SessionEnd::Expired]);
    let action = prop_oneof![
        100 => orders().prop_map(Action::Command),
        14 => controls().prop_map(Action::Command),
        8 => Just(Action::Tick),
        1 => ends.prop_map(Action::End),
        1 => prop::sample::select(vec![20, 300]).prop_map(Action::Burst),
    ];
    // The longest delay exceeds the longest interval for which an auction indication is conflated.
    let after = prop::sample::select(vec![0, 0, 1, 1_000, 50_000, 200_000_000]);
    (after, 0..SESSIONS, action).prop_map(|(after_ns, session, action)| Step { after_ns, session, action })
}

fn orders() -> impl Strategy<Value = Command> {
    prop_oneof![
        12 => plain_order().prop_map(Command::New),
        16 => extended_order().prop_map(Command::NewExtended),
        8 => iceberg().prop_map(Command::NewExtended),
        8 => stop().prop_map(Command::NewExtended),
        5 => id().prop_map(|id| Command::Cancel(CancelOrder { orig_cl_ord_id: id })),
        5 => (id(), 1i64..6).prop_map(|(id, quantity)| Command::Reduce(ReduceOrder { orig_cl_ord_id: id, quantity })),
        12 => (id(), prop::option::weighted(0.3, id()), price(), 1i64..20).prop_map(|(old, new, price, quantity)| {
            Command::Replace(ReplaceOrder { cl_ord_id: new.unwrap_or(old), orig_cl_ord_id: old, price, quantity })
        }),
        1 => mass_cancel().prop_map(Command::MassCancel),
    ]
}

fn id() -> impl Strategy<Value = u64> {
    1u64..16
}

fn price() -> impl Strategy<Value = i64> {
    97i64..104
}

fn plain_order() -> impl Strategy<Value = NewOrder> {
    use TimeInForce::{Day, FillOrKill, GoodTillCancel, ImmediateOrCancel};
    let time_in_force =
        prop::sample::select(vec![GoodTillCancel, GoodTillCancel, Day, Day, ImmediateOrCancel, FillOrKill]);
    let prices = prop::option::weighted(0.9, price());
    (
        id(),
        prop::sample::select(vec![0, 0, 1]),
        prices,
        1i64..9,
        any::<bool>(),
        prop::sample::select(vec![0, 5]),
        time_in_force,
    )
        .prop_map(|(cl_ord_id, instrument, price, quantity, is_buy, account, time_in_force)| NewOrder {
            cl_ord_id,
            price,
            quantity,
            instrument,
            account,
            side: if is_buy { Side::Buy } else { Side::Sell },
            ord_type: if price.is_some() { OrdType::Limit } else { OrdType::Market },
            time_in_force,
        })
}

/// Generates order attributes, including some that are invalid for the order.
fn attributes() -> impl Strategy<Value = Attributes> {
    use SelfTradePrevention::{CancelBoth, CancelNewest, CancelOldest, Decrement, None};
    let modes = prop::sample::select(vec![None, None, CancelNewest, CancelOldest, CancelBoth, Decrement, Decrement]);
    let minimum = prop::option::weighted(0.05, 1i64..4);
    (modes, prop::sample::select(vec![0, 0, 3]), minimum, prop::bool::weighted(0.1)).prop_map(
        |(self_trade_prevention, self_trade_group, minimum, post_only)| {
            let mut instructions = ExecInst::default();
            instructions.set_post_only(post_only);
            let minimum_quantity = minimum.into();
            Attributes { minimum_quantity, self_trade_group, instructions, self_trade_prevention, ..Attributes::NONE }
        },
    )
}

fn extended_order() -> impl Strategy<Value = ExtendedOrder> {
    let expires = prop::option::weighted(0.3, prop::sample::select(vec![1, 1_000, 60_000, 300_000_000, 900_000_000]));
    (plain_order(), attributes(), expires).prop_map(|(mut order, mut attributes, expires)| {
        if expires.is_some() {
            order.time_in_force = TimeInForce::GoodTillDate;
            attributes.expire_time_ns = expires.into();
        }
        ExtendedOrder { order, attributes }
    })
}

fn iceberg() -> impl Strategy<Value = ExtendedOrder> {
    (extended_order(), price(), 5i64..25, 1i64..5).prop_map(|(mut extended, price, quantity, display)| {
        let order = &mut extended.order;
        (order.price, order.ord_type, order.quantity) = (Some(price), OrdType::Limit, quantity);
        if matches!(order.time_in_force, TimeInForce::ImmediateOrCancel | TimeInForce::FillOrKill) {
            order.time_in_force = TimeInForce::Day;
        }
        extended.attributes.display_quantity = Some(display).into();
        extended.attributes.minimum_quantity = Optional::NONE;
        extended
    })
}

/// Generates stop orders, including iceberg stops.
fn stop() -> impl Strategy<Value = ExtendedOrder> {
    let kinds = prop_oneof![3 => extended_order(), 2 => iceberg()];
    (kinds, price()).prop_map(|(mut extended, stop_price)| {
        extended.attributes.stop_price = Some(stop_price).into();
        extended.attributes.minimum_quantity = Optional::NONE;
        extended.attributes.instructions = ExecInst::default();
        extended.order.ord_type = if extended.order.price.is_some() { OrdType::StopLimit } else { OrdType::Stop };
        extended
    })
}

fn mass_cancel() -> impl Strategy<Value = MassCancel> {
    let sides = prop::sample::select(vec![OptionalSide::Both, OptionalSide::Buy, OptionalSide::Sell]);
    (prop::option::of(0..INSTRUMENTS), sides, prop::option::weighted(0.2, Just(5)))
        .prop_map(|(instrument, side, account)| MassCancel { instrument, side, account })
}

fn phase() -> impl Strategy<Value = TradingPhase> {
    use TradingPhase::{Closed, ClosingAuction, Continuous, Halt, OpeningAuction, PreOpen};
    prop_oneof![
        8 => Just(Continuous),
        3 => Just(OpeningAuction),
        2 => Just(ClosingAuction),
        1 => prop::sample::select(vec![PreOpen, Halt, Closed]),
    ]
}

fn controls() -> impl Strategy<Value = Command> {
    let delays_ns = prop::sample::select(vec![1, 60_000, 300_000_000]);
    let all_or_one = prop::option::weighted(0.7, 0..INSTRUMENTS);
    let risk_owners = || {
        (any::<bool>(), 0..SESSIONS).prop_map(|(is_session, session)| {
            if is_session { (RiskScope::Session, session) } else { (RiskScope::Account, 5) }
        })
    };
    prop_oneof![
        16 => (phase(), all_or_one)
            .prop_map(|(phase, instrument)| Command::SetPhase(SetPhase { instrument, phase })),
        4 => (prop::option::weighted(0.5, 0..INSTRUMENTS), prop::bool::weighted(0.3))
            .prop_map(|(instrument, on)| Command::SetHalt(SetHalt { instrument, on: Some(on) })),
        4 => (phase(), 0..INSTRUMENTS, delays_ns).prop_map(|(phase, instrument, time_ns)| {
            Command::SchedulePhase(SchedulePhase { instrument, time_ns, interval_ns: 0, phase })
        }),
        1 => (0..INSTRUMENTS).prop_map(|instrument| Command::ClearSchedule(ClearSchedule { instrument })),
        4 => rules().prop_map(Command::SetInstrumentRules),
        3 => risk_owners().prop_flat_map(limits).prop_map(Command::SetLimits),
        1 => (risk_owners(), -3i64..4).prop_map(|((scope, id), position)| {
            Command::SetPosition(SetPosition { scope, id, instrument: 0, position })
        }),
        5 => (risk_owners(), prop::bool::weighted(0.3)).prop_map(|((scope, id), engaged)| {
            Command::SetKillSwitch(SetKillSwitch { scope, id, engaged: Some(engaged) })
        }),
        2 => (0u8..4, prop::option::of(1i64..GRACE_NS)).prop_map(|(bits, grace_ns)| {
            Command::ConfigureSession(ConfigureSession { cancel_on: CancelOn(bits), grace_ns: grace_ns.into() })
        }),
        4 => (0u32..2, 95i64..105, 0u8..3, 1u8..5).prop_map(|(instrument, price, aggressor, kind)| {
            let (aggressor, kind) = (aggressor.into(), kind.into());
            Command::ReportTrade(ReportTrade { instrument, price, quantity: 3, aggressor, kind, price_offset: 0 })
        }),
        8 => (1u64..40).prop_map(|trade_id| Command::BustTrade(BustTrade { trade_id })),
    ]
}

fn rules() -> impl Strategy<Value = SetInstrumentRules> {
    let optional = |probability, values| prop::option::weighted(probability, values).prop_map(Optional::from);
    (0..INSTRUMENTS, optional(0.2, 96i64..98), optional(0.3, 1i64..5), optional(0.6, 97i64..104)).prop_map(
        |(instrument, band_low, collar, reference_price)| SetInstrumentRules {
            instrument,
            band_low,
            band_high: Optional::NONE,
            collar,
            reference_price,
            order_quantity_max: Optional::NONE,
            order_value_max: Optional::NONE,
        },
    )
}

fn limits((scope, id): (RiskScope, u32)) -> impl Strategy<Value = SetLimits> {
    let position = prop::option::weighted(0.2, 20i64..60).prop_map(Optional::from);
    (position, prop::option::weighted(0.1, 4u32..20), 0u8..4).prop_map(move |(position_max, open_orders_max, bits)| {
        SetLimits {
            scope,
            id,
            order_quantity_max: Optional::NONE,
            order_value_max: Optional::NONE,
            position_max,
            rate_interval_ns: 0,
            messages_max: None,
            open_orders_max,
            cancel_on: CancelOn(bits),
        }
    })
}

/// Labels events by kind and reason, for the coverage test.
pub fn event_labels(events: &[Event]) -> Vec<String> {
    let label = |event: &Event| match event {
        Event::Cancelled(order) => format!("Cancelled {:?}", order.reason),
        Event::Reduced(order) => format!("Reduced {:?}", order.reason),
        Event::PhaseChanged(change) => format!("PhaseChanged {:?}", change.phase),
        Event::MassCancelled(mass_cancel) => format!("MassCancelled {:?}", mass_cancel.response),
        Event::Filled(fill) if fill.auction && !fill.is_reported() => "Filled in an auction".into(),
        Event::Replaced(order) if order.priority_kept => "Replaced in place".into(),
        other => format!("{other:?}").split('(').next().unwrap_or_default().into(),
    };
    events.iter().map(label).collect()
}
