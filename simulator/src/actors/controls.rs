//! Generates commands other than orders: session settings and venue administration.

use crate::actors::users::{gateway, user};
use crate::environment::random::Random;
use engine::UserName;
use engine::command::UserAction;
use engine::message;
use messages::boolean::Boolean;
use messages::{cancel_on::CancelOn, risk_scope::RiskScope, trading_phase::TradingPhase};

/// Instruments 1 to this id are defined. Commands occasionally name the next id, which is undefined.
pub const INSTRUMENTS: u32 = 2;
const BODY_BYTES_MAX: usize = 96;
const SCHEDULE_DELAY_NS: (i64, i64) = (-1_000_000, 30_000_000);
/// About as long as a client needs to log on again.
const GRACE_NS: (i64, i64) = (100_000, 6_000_000);
/// Range of the session ids and accounts that commands name; most of them exist.
const IDS: (i64, i64) = (1, 5);
const PHASES: [TradingPhase; 6] = [
    TradingPhase::Closed,
    TradingPhase::PreOpen,
    TradingPhase::OpeningAuction,
    TradingPhase::Continuous,
    TradingPhase::Halt,
    TradingPhase::ClosingAuction,
];

/// Generator of control commands. It remembers what it has stopped, in order to resume it soon.
#[derive(Default)]
pub struct Controls {
    phase_set: bool,
    halted: bool,
    killed: Option<(RiskScope, u32)>,
    stopped_user: Option<UserName>,
}

impl Controls {
    /// Returns a command that configures the sending session.
    pub fn session_command(&mut self, random: &mut Random) -> Vec<u8> {
        if random.one_in(3) {
            return configure_session(random);
        }
        let (session, on) = (id(random), if random.one_in(4) { Boolean::False } else { Boolean::True });
        body(|bytes| message!(drop_copy_codec::DropCopyEncoder, bytes, |copy| copy.session(session).on(on)))
    }

    /// Returns an administration command.
    pub fn admin_command(&mut self, random: &mut Random, now_ns: i64) -> Vec<u8> {
        if self.phase_set && random.one_in(2) {
            self.phase_set = false;
            return set_phase(None, TradingPhase::Continuous);
        }
        if self.halted && random.one_in(2) {
            self.halted = false;
            return set_halt(None, false);
        }
        if let (Some((scope, id)), true) = (self.killed, random.one_in(2)) {
            self.killed = None;
            return set_kill_switch(scope, id, false);
        }
        if let Some(name) = self.stopped_user.take() {
            let action = if random.one_in(4) { UserAction::Release } else { UserAction::Enable };
            self.stopped_user = (action == UserAction::Release).then_some(name);
            return set_user_status(&name, action);
        }
        match random.below(12) {
            0..=2 => {
                self.phase_set = true;
                let instrument_id = instrument(random);
                set_phase(
                    (!random.one_in(3)).then_some(instrument_id),
                    random.pick(&PHASES).unwrap_or(TradingPhase::Halt),
                )
            }
            3 => schedule_phase(random, now_ns),
            4 => {
                let instrument_id = instrument(random);
                body(|bytes| {
                    message!(clear_schedule_codec::ClearScheduleEncoder, bytes, |clear| clear.instrument(instrument_id))
                })
            }
            5 => bust_trade(random.below(200)),
            6 => {
                let (scope, id) = (scope(random), id(random));
                self.killed = Some((scope, id));
                set_kill_switch(scope, id, true)
            }
            7 => set_limits(random),
            8 => set_position(random),
            9 => {
                self.halted = true;
                let instrument_id = instrument(random);
                set_halt((!random.one_in(3)).then_some(instrument_id), true)
            }
            10 => {
                let name = random.pick(&[user(1), user(2), gateway()]).unwrap_or_else(gateway).name;
                self.stopped_user = Some(name);
                set_user_status(&name, if random.one_in(2) { UserAction::Disable } else { UserAction::Kill })
            }
            _ => set_rules(random),
        }
    }
}

/// Returns a `Logoff`.
pub fn logoff() -> Vec<u8> {
    message::header(messages::logoff_codec::SBE_BLOCK_LENGTH, messages::logoff_codec::SBE_TEMPLATE_ID).to_vec()
}

/// Returns the message that `write` encodes.
pub fn body(write: impl FnOnce(&mut [u8]) -> usize) -> Vec<u8> {
    let mut bytes = vec![0; BODY_BYTES_MAX];
    let length = write(&mut bytes);
    bytes.truncate(length);
    bytes
}

/// Half of the sessions that cancel on disconnect get a grace period. Some reconnect within it, others too late.
fn configure_session(random: &mut Random) -> Vec<u8> {
    let cancel_on = CancelOn(random.below(4) as u8);
    let grace_ns = maybe_between(random, GRACE_NS.0, GRACE_NS.1).filter(|_| cancel_on.get_disconnect());
    body(|bytes| {
        message!(configure_session_codec::ConfigureSessionEncoder, bytes, |configure| {
            configure.grace_opt(grace_ns).cancel_on(cancel_on)
        })
    })
}

fn instrument(random: &mut Random) -> u32 {
    random.between(1, i64::from(INSTRUMENTS) + i64::from(random.clone().one_in(20))) as u32
}

fn id(random: &mut Random) -> u32 {
    random.between(IDS.0 - i64::from(random.clone().one_in(20)), IDS.1) as u32
}

fn scope(random: &mut Random) -> RiskScope {
    if random.one_in(2) { RiskScope::Session } else { RiskScope::Account }
}

/// Returns a random value half of the time.
fn maybe_between(random: &mut Random, low: i64, high: i64) -> Option<i64> {
    random.one_in(2).then(|| random.between(low, high))
}

/// Returns a `BustTrade`.
pub fn bust_trade(trade_id: u64) -> Vec<u8> {
    body(|bytes| message!(bust_trade_codec::BustTradeEncoder, bytes, |bust| bust.trade_id(trade_id)))
}

/// Returns a `SetPhase` for one instrument, or for all.
pub fn set_phase(instrument: Option<u32>, phase: TradingPhase) -> Vec<u8> {
    body(|bytes| message!(set_phase_codec::SetPhaseEncoder, bytes, |set| set.instrument_opt(instrument).phase(phase)))
}

fn set_halt(instrument: Option<u32>, on: bool) -> Vec<u8> {
    let on = if on { Boolean::True } else { Boolean::False };
    body(|bytes| message!(set_halt_codec::SetHaltEncoder, bytes, |set| set.instrument_opt(instrument).on(on)))
}

/// Mostly schedules continuous trading, so that a schedule does not stop the venue permanently.
fn schedule_phase(random: &mut Random, now_ns: i64) -> Vec<u8> {
    let (instrument_id, time_ns) =
        (instrument(random), now_ns + random.between(SCHEDULE_DELAY_NS.0, SCHEDULE_DELAY_NS.1));
    let interval_ns = if random.one_in(4) { 1_000_000_000 } else { 0 };
    let random_phase = random.pick(&PHASES).unwrap_or(TradingPhase::Halt);
    let phase = if random.one_in(2) { random_phase } else { TradingPhase::Continuous };
    body(|bytes| {
        message!(schedule_phase_codec::SchedulePhaseEncoder, bytes, |entry| {
            entry.instrument(instrument_id).time(time_ns).interval(interval_ns).phase(phase)
        })
    })
}

fn set_kill_switch(scope: RiskScope, id: u32, engaged: bool) -> Vec<u8> {
    let engaged = if engaged { Boolean::True } else { Boolean::False };
    body(|bytes| {
        message!(set_kill_switch_codec::SetKillSwitchEncoder, bytes, |switch| switch
            .scope(scope)
            .id(id)
            .engaged(engaged))
    })
}

fn set_user_status(name: &UserName, action: UserAction) -> Vec<u8> {
    body(|bytes| {
        message!(set_user_status_codec::SetUserStatusEncoder, bytes, |set| set.user(name).session(0).action(action))
    })
}

/// Half of these commands remove all limits.
fn set_limits(random: &mut Random) -> Vec<u8> {
    let (scope, id, removes_all) = (scope(random), id(random), random.one_in(2));
    let mut limit = |low, high| maybe_between(random, low, high).filter(|_| !removes_all);
    let (quantity, value, position) = (limit(5, 20), limit(500, 2_000), limit(50, 500));
    let (messages, orders) = (limit(5, 50), limit(5, 400));
    let rate_interval_ns = if messages.is_some() { 1_000_000 } else { 0 };
    let bits = random.below(4) as u8;
    let cancel_on = CancelOn(if scope == RiskScope::Session { bits } else { 0 });
    body(|bytes| {
        message!(set_limits_codec::SetLimitsEncoder, bytes, |limits| {
            limits
                .scope(scope)
                .id(id)
                .max_order_qty_opt(quantity)
                .max_order_value_opt(value)
                .max_position_opt(position);
            limits.rate_interval(rate_interval_ns).max_messages_opt(messages.map(|count| count as u32));
            limits.max_open_orders_opt(orders.map(|count| count as u32)).cancel_on(cancel_on)
        })
    })
}

fn set_position(random: &mut Random) -> Vec<u8> {
    let (scope, id, instrument_id, position) =
        (scope(random), id(random), instrument(random), random.between(-100, 100));
    body(|bytes| {
        message!(set_position_codec::SetPositionEncoder, bytes, |set| {
            set.scope(scope).id(id).instrument(instrument_id).position(position)
        })
    })
}

/// Half of these commands remove all rules.
fn set_rules(random: &mut Random) -> Vec<u8> {
    let (instrument_id, removes_all) = (instrument(random), random.one_in(2));
    let mut rule = |low, high| maybe_between(random, low, high).filter(|_| !removes_all);
    let (low, high, collar, reference) = (rule(1, 99), rule(101, 250), rule(2, 40), rule(95, 105));
    let (quantity, value) = (rule(5, 20), rule(500, 2_000));
    if let Some(maximum) = quantity.filter(|lots| lots % 2 == 0) {
        return body(|bytes| {
            message!(set_instrument_rules_extended_codec::SetInstrumentRulesExtendedEncoder, bytes, |rules| {
                rules.instrument(instrument_id).band_low_opt(low).band_high_opt(high).collar_opt(collar);
                rules.reference_price_opt(reference).max_order_qty_opt(quantity).max_order_value_opt(value);
                rules.min_order_qty_opt(Some(maximum / 4)).min_order_value_opt(value.map(|value| value / 4))
            })
        });
    }
    body(|bytes| {
        message!(set_instrument_rules_codec::SetInstrumentRulesEncoder, bytes, |rules| {
            rules.instrument(instrument_id).band_low_opt(low).band_high_opt(high).collar_opt(collar);
            rules.reference_price_opt(reference).max_order_qty_opt(quantity).max_order_value_opt(value)
        })
    })
}
