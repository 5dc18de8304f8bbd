//! Reads the fields of commands with the generated decoders.

use crate::protocol::command::*;
use messages::boolean::Boolean;
use messages::{
    ReadBuf, SBE_SCHEMA_VERSION, SbeResult, amend_instrument_codec, bust_trade_codec, cancel_order_codec,
    cancel_order_extended_codec, clear_schedule_codec, configure_session_codec, define_instrument_codec,
    delist_instrument_codec, drop_copy_codec, mass_cancel_codec, message_header_codec, new_order_codec,
    new_order_extended_codec, reduce_order_codec, replace_order_codec, replace_order_extended_codec,
    report_aggressor_codec, report_execution_codec, report_trade_codec, schedule_phase_codec, set_halt_codec,
    set_instrument_rules_codec, set_instrument_rules_extended_codec, set_kill_switch_codec, set_last_price_codec,
    set_limits_codec, set_phase_codec, set_position_codec, set_user_status_codec,
};

/// A message whose length has been checked.
pub struct Fields<'a> {
    pub bytes: ReadBuf<'a>,
    /// Block length from the SBE header, in bytes.
    pub block: u16,
    pub version: u16,
}

/// Returns `None` for an invalid boolean.
pub(super) fn flag(value: Boolean) -> Option<bool> {
    match value {
        Boolean::False => Some(false),
        Boolean::True => Some(true),
        Boolean::NullVal => None,
    }
}

macro_rules! wrap {
    ($decoder:ty, $fields:expr) => {
        <$decoder>::default().wrap($fields.bytes, message_header_codec::ENCODED_LENGTH, $fields.block, $fields.version)
    };
}
pub(super) use wrap;

impl<'a> Fields<'a> {
    /// Wraps a complete message of the current schema version.
    #[inline(always)]
    pub fn current(message: &'a [u8]) -> Self {
        let block = (message.len() - message_header_codec::ENCODED_LENGTH) as u16;
        Self { bytes: ReadBuf::new(message), block, version: SBE_SCHEMA_VERSION }
    }

    #[inline(always)]
    pub fn new_order(&self) -> NewOrder {
        let message = wrap!(new_order_codec::NewOrderDecoder, self);
        NewOrder {
            cl_ord_id: message.cl_ord_id(),
            price: message.price(),
            quantity: message.order_qty(),
            instrument: message.instrument(),
            account: message.account(),
            side: message.side(),
            ord_type: message.ord_type(),
            time_in_force: message.time_in_force(),
        }
    }

    #[inline]
    pub fn cancel(&self) -> CancelOrder {
        CancelOrder { orig_cl_ord_id: wrap!(cancel_order_codec::CancelOrderDecoder, self).orig_cl_ord_id() }
    }

    #[inline]
    pub fn reduce(&self) -> ReduceOrder {
        let message = wrap!(reduce_order_codec::ReduceOrderDecoder, self);
        ReduceOrder { orig_cl_ord_id: message.orig_cl_ord_id(), quantity: message.reduce_qty() }
    }

    #[inline]
    pub fn replace(&self) -> ReplaceOrder {
        let message = wrap!(replace_order_codec::ReplaceOrderDecoder, self);
        ReplaceOrder {
            cl_ord_id: message.cl_ord_id(),
            orig_cl_ord_id: message.orig_cl_ord_id(),
            price: message.price(),
            quantity: message.order_qty(),
        }
    }

    pub fn mass_cancel(&self) -> MassCancel {
        // Schema versions 0 and 1 had no account. The block length decides: the header's version was never validated,
        // so a logged command may carry any version.
        let version = if self.block < mass_cancel_codec::SBE_BLOCK_LENGTH { 0 } else { SBE_SCHEMA_VERSION };
        let fields = Fields { bytes: self.bytes, block: self.block, version };
        let message = wrap!(mass_cancel_codec::MassCancelDecoder, fields);
        MassCancel { instrument: message.instrument(), side: message.side(), account: message.account() }
    }

    pub fn new_order_extended(&self) -> ExtendedOrder {
        let message = wrap!(new_order_extended_codec::NewOrderExtendedDecoder, self);
        let order = NewOrder {
            cl_ord_id: message.cl_ord_id(),
            price: message.price(),
            quantity: message.order_qty(),
            instrument: message.instrument(),
            account: message.account(),
            side: message.side(),
            ord_type: message.ord_type(),
            time_in_force: message.time_in_force(),
        };
        let attributes = Attributes {
            stop_price: message.stop_px().into(),
            display_quantity: message.display_qty().into(),
            minimum_quantity: message.min_qty().into(),
            expire_time_ns: message.expire_time().into(),
            self_trade_group: message.self_trade_group(),
            instructions: message.instructions(),
            self_trade_prevention: message.self_trade_prevention(),
        };
        ExtendedOrder { order, attributes }
    }

    pub fn cancel_extended(&self) -> OrderRef {
        let message = wrap!(cancel_order_extended_codec::CancelOrderExtendedDecoder, self);
        OrderRef {
            order_id: message.order_id(),
            orig_cl_ord_id: message.orig_cl_ord_id(),
            instrument: message.instrument(),
            side: message.side(),
        }
    }

    pub fn replace_extended(&self) -> ExtendedReplace {
        let message = wrap!(replace_order_extended_codec::ReplaceOrderExtendedDecoder, self);
        ExtendedReplace {
            order: OrderRef {
                order_id: message.order_id(),
                orig_cl_ord_id: message.orig_cl_ord_id(),
                instrument: message.instrument(),
                side: message.side(),
            },
            cl_ord_id: message.cl_ord_id(),
            price: message.price().into(),
            stop_price: message.stop_px().into(),
            quantity: message.order_qty().into(),
            expected: ExpectedTerms {
                display_quantity: message.display_qty().into(),
                expire_time_ns: message.expire_time().into(),
                account: message.account().into(),
                self_trade_group: message.self_trade_group().into(),
                ord_type: message.ord_type().map(OrdType::from),
                time_in_force: message.time_in_force().map(TimeInForce::from),
                instructions: message.instructions().map(ExecInst),
                self_trade_prevention: message.self_trade_prevention().map(SelfTradePrevention::from),
            },
        }
    }

    pub fn configure_session(&self) -> ConfigureSession {
        // Schema versions before 5 had no grace period. As in `mass_cancel`, the block length decides.
        let version = if self.block < configure_session_codec::SBE_BLOCK_LENGTH { 0 } else { SBE_SCHEMA_VERSION };
        let fields = Fields { bytes: self.bytes, block: self.block, version };
        let message = wrap!(configure_session_codec::ConfigureSessionDecoder, fields);
        ConfigureSession { cancel_on: message.cancel_on(), grace_ns: message.grace().into() }
    }

    pub fn drop_copy(&self) -> DropCopy {
        let message = wrap!(drop_copy_codec::DropCopyDecoder, self);
        DropCopy { session: message.session(), on: message.on() != Boolean::False }
    }

    pub fn set_instrument_rules(&self) -> SetInstrumentRules {
        let message = wrap!(set_instrument_rules_codec::SetInstrumentRulesDecoder, self);
        SetInstrumentRules {
            instrument: message.instrument(),
            band_low: message.band_low().into(),
            band_high: message.band_high().into(),
            collar: message.collar().into(),
            reference_price: message.reference_price().into(),
            order_quantity_max: message.max_order_qty().into(),
            order_value_max: message.max_order_value().into(),
        }
    }

    /// Returns the fields that `SetInstrumentRulesExtended` appends to those of `SetInstrumentRules`.
    pub fn order_minimums(&self) -> OrderMinimums {
        let message = wrap!(set_instrument_rules_extended_codec::SetInstrumentRulesExtendedDecoder, self);
        OrderMinimums { quantity: message.min_order_qty().into(), value: message.min_order_value().into() }
    }

    pub fn set_phase(&self) -> SetPhase {
        let message = wrap!(set_phase_codec::SetPhaseDecoder, self);
        SetPhase { instrument: message.instrument(), phase: message.phase() }
    }

    pub fn set_halt(&self) -> SetHalt {
        let message = wrap!(set_halt_codec::SetHaltDecoder, self);
        SetHalt { instrument: message.instrument(), on: flag(message.on()) }
    }

    pub fn schedule_phase(&self) -> SchedulePhase {
        let message = wrap!(schedule_phase_codec::SchedulePhaseDecoder, self);
        SchedulePhase {
            instrument: message.instrument(),
            time_ns: message.time(),
            interval_ns: message.interval(),
            phase: message.phase(),
        }
    }

    pub fn clear_schedule(&self) -> ClearSchedule {
        ClearSchedule { instrument: wrap!(clear_schedule_codec::ClearScheduleDecoder, self).instrument() }
    }

    pub fn bust_trade(&self) -> BustTrade {
        BustTrade { trade_id: wrap!(bust_trade_codec::BustTradeDecoder, self).trade_id() }
    }

    pub fn report_trade(&self) -> ReportTrade {
        let message = wrap!(report_trade_codec::ReportTradeDecoder, self);
        ReportTrade {
            instrument: message.instrument(),
            price: message.last_px(),
            quantity: message.last_qty(),
            aggressor: message.aggressor(),
            kind: message.kind(),
            price_offset: message.price_offset(),
        }
    }

    pub fn report_execution(&self) -> ReduceOrder {
        let message = wrap!(report_execution_codec::ReportExecutionDecoder, self);
        ReduceOrder { orig_cl_ord_id: message.orig_cl_ord_id(), quantity: message.quantity() }
    }

    pub fn set_last_price(&self) -> SetLastPrice {
        let message = wrap!(set_last_price_codec::SetLastPriceDecoder, self);
        let (instrument, price) = (message.instrument(), message.last_px());
        SetLastPrice { instrument, price, uncross_quantity: message.uncross_qty() }
    }

    pub fn report_aggressor(&self) -> ReportAggressor {
        let message = wrap!(report_aggressor_codec::ReportAggressorDecoder, self);
        ReportAggressor {
            cl_ord_id: message.cl_ord_id(),
            price: message.price(),
            quantity: message.order_qty(),
            instrument: message.instrument(),
            side: message.side(),
            self_trade_prevention: message.self_trade_prevention(),
        }
    }

    pub fn set_limits(&self) -> SetLimits {
        let message = wrap!(set_limits_codec::SetLimitsDecoder, self);
        SetLimits {
            scope: message.scope(),
            id: message.id(),
            order_quantity_max: message.max_order_qty().into(),
            order_value_max: message.max_order_value().into(),
            position_max: message.max_position().into(),
            rate_interval_ns: message.rate_interval(),
            messages_max: message.max_messages(),
            open_orders_max: message.max_open_orders(),
            cancel_on: message.cancel_on(),
        }
    }

    pub fn name_account(&self) -> Command {
        let message = wrap!(messages::name_account_codec::NameAccountDecoder, self);
        Command::NameAccount(message.owner(), AccountName(message.name_digest()))
    }

    pub fn set_position(&self) -> SetPosition {
        let message = wrap!(set_position_codec::SetPositionDecoder, self);
        SetPosition {
            scope: message.scope(),
            id: message.id(),
            instrument: message.instrument(),
            position: message.position(),
        }
    }

    pub fn set_kill_switch(&self) -> SetKillSwitch {
        let message = wrap!(set_kill_switch_codec::SetKillSwitchDecoder, self);
        SetKillSwitch { scope: message.scope(), id: message.id(), engaged: flag(message.engaged()) }
    }

    pub fn set_user_status(&self) -> SetUserStatus {
        let message = wrap!(set_user_status_codec::SetUserStatusDecoder, self);
        SetUserStatus { user: message.user(), session: message.session(), action: message.action() }
    }

    pub fn delist_instrument(&self) -> DelistInstrument {
        DelistInstrument { instrument: wrap!(delist_instrument_codec::DelistInstrumentDecoder, self).instrument() }
    }

    pub fn amend_instrument(&self) -> SbeResult<AmendInstrument> {
        let message = wrap!(amend_instrument_codec::AmendInstrumentDecoder, self);
        let (instrument, id, symbol) = (message.instrument(), message.successor(), message.symbol());
        let mut tick = message.tick_size_decoder();
        let tick_size = Decimal { mantissa: tick.mantissa(), exponent: tick.exponent() };
        let lot = tick.parent()?.lot_size_decoder();
        let lot_size = Decimal { mantissa: lot.mantissa(), exponent: lot.exponent() };
        Ok(AmendInstrument { instrument, successor: Instrument { id, symbol, tick_size, lot_size } })
    }

    pub fn define_instrument(&self) -> SbeResult<Instrument> {
        let message = wrap!(define_instrument_codec::DefineInstrumentDecoder, self);
        let (id, symbol) = (message.instrument(), message.symbol());
        let mut tick = message.tick_size_decoder();
        let tick_size = Decimal { mantissa: tick.mantissa(), exponent: tick.exponent() };
        let lot = tick.parent()?.lot_size_decoder();
        let lot_size = Decimal { mantissa: lot.mantissa(), exponent: lot.exponent() };
        Ok(Instrument { id, symbol, tick_size, lot_size })
    }
}
