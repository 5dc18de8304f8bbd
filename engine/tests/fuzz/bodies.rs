//! Encodes every kind of command.

use engine::command::*;
use engine::limits::COMMAND_BODY_BYTES_MAX;
use engine::message;
use messages::boolean::Boolean;

/// Returns the SBE body of a command, header included.
pub fn body(command: &Command) -> Vec<u8> {
    let mut buffer = [0; COMMAND_BODY_BYTES_MAX];
    let length = match command {
        Command::New(_)
        | Command::NewExtended(_)
        | Command::Cancel(_)
        | Command::CancelExtended(_)
        | Command::ReplaceExtended(_)
        | Command::Reduce(_)
        | Command::Replace(_)
        | Command::ReportTrade(_)
        | Command::ReportExecution(_)
        | Command::SetLastPrice(_)
        | Command::ReportAggressor(_)
        | Command::MassCancel(_) => engine::encode_order_command(command, &mut buffer),
        Command::Customer(command) => return command.encode(),
        Command::Funds(command) => return command.encode(),
        Command::SetLimits(limits) => set_limits(limits, &mut buffer),
        Command::DefineInstrument(terms) => define_instrument(terms, &mut buffer),
        Command::AmendInstrument(amend) => amend_instrument(amend, &mut buffer),
        Command::DelistInstrument(delist) => {
            message!(delist_instrument_codec::DelistInstrumentEncoder, &mut buffer, |message| {
                message.instrument(delist.instrument)
            })
        }
        Command::SetInstrumentRules(rules) => set_instrument_rules(rules, &mut buffer),
        Command::SetPhase(_) | Command::SetHalt(_) | Command::SchedulePhase(_) | Command::ClearSchedule(_) => {
            phase(command, &mut buffer)
        }
        _ => control(command, &mut buffer),
    };
    buffer[..length].to_vec()
}

fn boolean_of(value: bool) -> Boolean {
    if value { Boolean::True } else { Boolean::False }
}

fn define_instrument(terms: &Instrument, buffer: &mut [u8]) -> usize {
    message!(define_instrument_codec::DefineInstrumentEncoder, buffer, |message| {
        message.instrument(terms.id).symbol(&terms.symbol);
        let mut tick = message.tick_size_encoder();
        tick.mantissa(terms.tick_size.mantissa).exponent(terms.tick_size.exponent);
        let mut lot = tick.parent().expect("a composite is inside a message").lot_size_encoder();
        lot.mantissa(terms.lot_size.mantissa).exponent(terms.lot_size.exponent)
    })
}

fn amend_instrument(amend: &AmendInstrument, buffer: &mut [u8]) -> usize {
    let Instrument { id, symbol, tick_size, lot_size } = amend.successor;
    message!(amend_instrument_codec::AmendInstrumentEncoder, buffer, |message| {
        message.instrument(amend.instrument).successor(id).symbol(&symbol);
        let mut tick = message.tick_size_encoder();
        tick.mantissa(tick_size.mantissa).exponent(tick_size.exponent);
        let mut lot = tick.parent().expect("a composite is inside a message").lot_size_encoder();
        lot.mantissa(lot_size.mantissa).exponent(lot_size.exponent)
    })
}

fn set_instrument_rules(rules: &SetInstrumentRules, buffer: &mut [u8]) -> usize {
    message!(set_instrument_rules_codec::SetInstrumentRulesEncoder, buffer, |message| {
        message.instrument(rules.instrument).band_low_opt(rules.band_low.get()).band_high_opt(rules.band_high.get());
        message.collar_opt(rules.collar.get()).reference_price_opt(rules.reference_price.get());
        message.max_order_qty_opt(rules.order_quantity_max.get()).max_order_value_opt(rules.order_value_max.get())
    })
}

fn set_limits(limits: &SetLimits, buffer: &mut [u8]) -> usize {
    message!(set_limits_codec::SetLimitsEncoder, buffer, |message| {
        message.scope(limits.scope).id(limits.id).max_order_qty_opt(limits.order_quantity_max.get());
        message.max_order_value_opt(limits.order_value_max.get()).max_position_opt(limits.position_max.get());
        message.rate_interval(limits.rate_interval_ns).max_messages_opt(limits.messages_max);
        message.max_open_orders_opt(limits.open_orders_max).cancel_on(limits.cancel_on)
    })
}

fn phase(command: &Command, buffer: &mut [u8]) -> usize {
    match command {
        Command::SetPhase(set) => message!(set_phase_codec::SetPhaseEncoder, buffer, |message| {
            message.instrument_opt(set.instrument).phase(set.phase)
        }),
        Command::SetHalt(set) => message!(set_halt_codec::SetHaltEncoder, buffer, |message| {
            message.instrument_opt(set.instrument).on(set.on.map_or(Boolean::NullVal, boolean_of))
        }),
        Command::SchedulePhase(entry) => message!(schedule_phase_codec::SchedulePhaseEncoder, buffer, |message| {
            message.instrument(entry.instrument).time(entry.time_ns).interval(entry.interval_ns).phase(entry.phase)
        }),
        Command::ClearSchedule(clear) => message!(clear_schedule_codec::ClearScheduleEncoder, buffer, |message| {
            message.instrument(clear.instrument)
        }),
        _ => unreachable!("not a phase command"),
    }
}

fn control(command: &Command, buffer: &mut [u8]) -> usize {
    match command {
        Command::ConfigureSession(set) => {
            message!(configure_session_codec::ConfigureSessionEncoder, buffer, |message| {
                message.grace_opt(set.grace_ns.get()).cancel_on(set.cancel_on)
            })
        }
        Command::DropCopy(copy) => message!(drop_copy_codec::DropCopyEncoder, buffer, |message| {
            message.session(copy.session).on(boolean_of(copy.on))
        }),
        Command::BustTrade(bust) => {
            message!(bust_trade_codec::BustTradeEncoder, buffer, |message| message.trade_id(bust.trade_id))
        }
        Command::SetPosition(set) => message!(set_position_codec::SetPositionEncoder, buffer, |message| {
            message.scope(set.scope).id(set.id).instrument(set.instrument).position(set.position)
        }),
        Command::SetKillSwitch(set) => message!(set_kill_switch_codec::SetKillSwitchEncoder, buffer, |message| {
            message.scope(set.scope).id(set.id).engaged(set.engaged.map_or(Boolean::NullVal, boolean_of))
        }),
        _ => unreachable!("not a control command"),
    }
}
