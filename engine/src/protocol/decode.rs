//! Decodes commands. Lengths are checked here, because the generated decoders trust them; values are validated later.

use crate::logic::{
    CUSTOMERS, EXTENSIONS, FUNDS, HALTS, LAST_PRICES, ORDER_ADDRESSING, ORDER_MINIMUMS, REPORTED_TRADES, VENUE_CONTROLS,
};
use crate::protocol::command::{CalendarCommand, CancelOrder, Command, CustomerCommand, FundsCommand};
use crate::protocol::command_fields::Fields;
use crate::protocol::event::{RejectReason, Rejected};
use crate::protocol::message::current;
use messages::name_account_codec;
use messages::{
    ReadBuf, SBE_SCHEMA_ID, amend_instrument_codec, bust_trade_codec, cancel_order_codec, cancel_order_extended_codec,
    clear_schedule_codec, configure_session_codec, define_asset_codec, define_instrument_codec,
    delist_instrument_codec, drop_copy_codec, mass_cancel_codec, message_header_codec, new_order_codec,
    new_order_extended_codec, reduce_order_codec, replace_order_codec, replace_order_extended_codec,
    report_aggressor_codec, report_execution_codec, report_trade_codec, schedule_phase_codec, set_halt_codec,
    set_instrument_rules_codec, set_instrument_rules_extended_codec, set_kill_switch_codec, set_last_price_codec,
    set_limits_codec, set_phase_codec, set_position_codec, set_user_status_codec, transfer_codec,
};

/// Block length of `MassCancel` in schema versions 0 and 1, without an account.
const MASS_CANCEL_BLOCK_MIN: u16 = 5;

/// Block length of `ConfigureSession` before schema version 5, without a grace period.
const CONFIGURE_SESSION_BLOCK_MIN: u16 = 1;

/// The rejection of a command or of undecodable bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rejection {
    /// Template id from the header; 0 if the header is truncated.
    pub template: u16,
    /// Client order id that the command addressed; 0 if none.
    pub cl_ord_id: u64,
    /// Reject reason.
    pub reason: RejectReason,
}

impl Rejection {
    /// Rejects a command. `cl_ord_id` is that of the new order, or of the live order that the command addressed.
    pub fn of(command: &Command, reason: RejectReason) -> Self {
        Self {
            template: command.template(),
            cl_ord_id: command.prefetch_hint(0).map_or(0, |hint| hint.cl_ord_id),
            reason,
        }
    }

    /// Rejects a command that the logic version in effect does not have.
    pub fn unknown(template: u16) -> Self {
        Self { template, cl_ord_id: 0, reason: RejectReason::UnknownCommand }
    }

    /// Returns the reject event for `session`.
    pub fn rejected(&self, session: u32) -> Rejected {
        Rejected { cl_ord_id: self.cl_ord_id, session, template: self.template, reason: self.reason }
    }
}

/// Decodes a cancel that has exactly the block length of the current schema.
#[inline(always)]
pub(crate) fn decode_cancel(body: &[u8]) -> Option<CancelOrder> {
    let message = current(body, cancel_order_codec::SBE_BLOCK_LENGTH, cancel_order_codec::SBE_TEMPLATE_ID)?;
    Some(Fields::current(message).cancel())
}

/// Decodes one command that exists in `logic_version`. Trailing bytes are ignored. A longer block is from a newer
/// schema, whose leading fields are the same.
pub fn decode(body: &[u8], logic_version: u32) -> Result<Command, Rejection> {
    let reject = |template, reason| Err(Rejection { template, cl_ord_id: 0, reason });
    if body.len() < message_header_codec::ENCODED_LENGTH {
        return reject(0, RejectReason::Malformed);
    }
    let bytes = ReadBuf::new(body);
    let (block, template, schema) = (bytes.get_u16_at(0), bytes.get_u16_at(2), bytes.get_u16_at(4));
    if schema != SBE_SCHEMA_ID {
        return reject(template, RejectReason::Malformed);
    }
    let Some(block_min) = block_min(template, logic_version) else {
        return Err(Rejection::unknown(template));
    };
    if block < block_min || body.len() - message_header_codec::ENCODED_LENGTH < usize::from(block) {
        let is_engine_command = template != drop_copy_codec::SBE_TEMPLATE_ID; // only the sequencer knows DropCopy
        return reject(
            template,
            if is_engine_command { RejectReason::Malformed } else { RejectReason::UnknownCommand },
        );
    }
    let fields = Fields { bytes, block, version: bytes.get_u16_at(6) };
    match template {
        new_order_codec::SBE_TEMPLATE_ID => Ok(Command::New(fields.new_order())),
        cancel_order_codec::SBE_TEMPLATE_ID => Ok(Command::Cancel(fields.cancel())),
        reduce_order_codec::SBE_TEMPLATE_ID => Ok(Command::Reduce(fields.reduce())),
        replace_order_codec::SBE_TEMPLATE_ID => Ok(Command::Replace(fields.replace())),
        mass_cancel_codec::SBE_TEMPLATE_ID => Ok(Command::MassCancel(fields.mass_cancel())),
        define_instrument_codec::SBE_TEMPLATE_ID => match fields.define_instrument() {
            Ok(terms) => Ok(Command::DefineInstrument(terms)),
            Err(_) => reject(template, RejectReason::Malformed),
        },
        amend_instrument_codec::SBE_TEMPLATE_ID => match fields.amend_instrument() {
            Ok(amend) => Ok(Command::AmendInstrument(amend)),
            Err(_) => reject(template, RejectReason::Malformed),
        },
        define_asset_codec::SBE_TEMPLATE_ID..=transfer_codec::SBE_TEMPLATE_ID => {
            match FundsCommand::decode(template, &fields) {
                Some(command) => Ok(Command::Funds(command)),
                None => reject(template, RejectReason::Malformed),
            }
        }
        _ if CustomerCommand::block_length(template).is_some() => match CustomerCommand::decode(template, &fields) {
            Some(command) => Ok(Command::Customer(command)),
            None => reject(template, RejectReason::Malformed),
        },
        _ => Ok(decode_extended(template, &fields)),
    }
}

/// Decodes a command introduced with [`VENUE_CONTROLS`] or later.
fn decode_extended(template: u16, fields: &Fields) -> Command {
    match template {
        new_order_extended_codec::SBE_TEMPLATE_ID => Command::NewExtended(fields.new_order_extended()),
        cancel_order_extended_codec::SBE_TEMPLATE_ID => Command::CancelExtended(fields.cancel_extended()),
        replace_order_extended_codec::SBE_TEMPLATE_ID => Command::ReplaceExtended(fields.replace_extended()),
        configure_session_codec::SBE_TEMPLATE_ID => Command::ConfigureSession(fields.configure_session()),
        drop_copy_codec::SBE_TEMPLATE_ID => Command::DropCopy(fields.drop_copy()),
        set_instrument_rules_codec::SBE_TEMPLATE_ID => Command::SetInstrumentRules(fields.set_instrument_rules()),
        set_instrument_rules_extended_codec::SBE_TEMPLATE_ID => {
            Command::SetInstrumentRulesExtended(fields.set_instrument_rules(), fields.order_minimums())
        }
        delist_instrument_codec::SBE_TEMPLATE_ID => Command::DelistInstrument(fields.delist_instrument()),
        set_phase_codec::SBE_TEMPLATE_ID => Command::SetPhase(fields.set_phase()),
        set_halt_codec::SBE_TEMPLATE_ID => Command::SetHalt(fields.set_halt()),
        schedule_phase_codec::SBE_TEMPLATE_ID => Command::SchedulePhase(fields.schedule_phase()),
        clear_schedule_codec::SBE_TEMPLATE_ID => Command::ClearSchedule(fields.clear_schedule()),
        bust_trade_codec::SBE_TEMPLATE_ID => Command::BustTrade(fields.bust_trade()),
        report_trade_codec::SBE_TEMPLATE_ID => Command::ReportTrade(fields.report_trade()),
        report_execution_codec::SBE_TEMPLATE_ID => Command::ReportExecution(fields.report_execution()),
        set_last_price_codec::SBE_TEMPLATE_ID => Command::SetLastPrice(fields.set_last_price()),
        report_aggressor_codec::SBE_TEMPLATE_ID => Command::ReportAggressor(fields.report_aggressor()),
        name_account_codec::SBE_TEMPLATE_ID => fields.name_account(),
        set_limits_codec::SBE_TEMPLATE_ID => Command::SetLimits(fields.set_limits()),
        set_position_codec::SBE_TEMPLATE_ID => Command::SetPosition(fields.set_position()),
        set_user_status_codec::SBE_TEMPLATE_ID => Command::SetUserStatus(fields.set_user_status()),
        _ if CalendarCommand::has_template(template) => Command::Calendar(CalendarCommand::decode(template, fields)),
        _ => Command::SetKillSwitch(fields.set_kill_switch()),
    }
}

/// Returns the minimum block length of a command, or `None` if `logic_version` does not have it.
fn block_min(template: u16, logic_version: u32) -> Option<u16> {
    Some(match template {
        new_order_codec::SBE_TEMPLATE_ID => new_order_codec::SBE_BLOCK_LENGTH,
        cancel_order_codec::SBE_TEMPLATE_ID => cancel_order_codec::SBE_BLOCK_LENGTH,
        reduce_order_codec::SBE_TEMPLATE_ID => reduce_order_codec::SBE_BLOCK_LENGTH,
        replace_order_codec::SBE_TEMPLATE_ID => replace_order_codec::SBE_BLOCK_LENGTH,
        mass_cancel_codec::SBE_TEMPLATE_ID => MASS_CANCEL_BLOCK_MIN,
        define_instrument_codec::SBE_TEMPLATE_ID => define_instrument_codec::SBE_BLOCK_LENGTH,
        _ if logic_version < VENUE_CONTROLS => return None,
        new_order_extended_codec::SBE_TEMPLATE_ID => new_order_extended_codec::SBE_BLOCK_LENGTH,
        configure_session_codec::SBE_TEMPLATE_ID => CONFIGURE_SESSION_BLOCK_MIN,
        drop_copy_codec::SBE_TEMPLATE_ID => drop_copy_codec::SBE_BLOCK_LENGTH,
        set_instrument_rules_codec::SBE_TEMPLATE_ID => set_instrument_rules_codec::SBE_BLOCK_LENGTH,
        set_phase_codec::SBE_TEMPLATE_ID => set_phase_codec::SBE_BLOCK_LENGTH,
        schedule_phase_codec::SBE_TEMPLATE_ID => schedule_phase_codec::SBE_BLOCK_LENGTH,
        clear_schedule_codec::SBE_TEMPLATE_ID => clear_schedule_codec::SBE_BLOCK_LENGTH,
        bust_trade_codec::SBE_TEMPLATE_ID => bust_trade_codec::SBE_BLOCK_LENGTH,
        set_limits_codec::SBE_TEMPLATE_ID => set_limits_codec::SBE_BLOCK_LENGTH,
        set_position_codec::SBE_TEMPLATE_ID => set_position_codec::SBE_BLOCK_LENGTH,
        set_kill_switch_codec::SBE_TEMPLATE_ID => set_kill_switch_codec::SBE_BLOCK_LENGTH,
        _ if logic_version < HALTS => return None,
        set_halt_codec::SBE_TEMPLATE_ID => set_halt_codec::SBE_BLOCK_LENGTH,
        _ if logic_version < ORDER_ADDRESSING => return None,
        cancel_order_extended_codec::SBE_TEMPLATE_ID => cancel_order_extended_codec::SBE_BLOCK_LENGTH,
        replace_order_extended_codec::SBE_TEMPLATE_ID => replace_order_extended_codec::SBE_BLOCK_LENGTH,
        set_user_status_codec::SBE_TEMPLATE_ID => set_user_status_codec::SBE_BLOCK_LENGTH,
        amend_instrument_codec::SBE_TEMPLATE_ID => amend_instrument_codec::SBE_BLOCK_LENGTH,
        delist_instrument_codec::SBE_TEMPLATE_ID => delist_instrument_codec::SBE_BLOCK_LENGTH,
        _ if logic_version >= CUSTOMERS && CustomerCommand::block_length(template).is_some() => {
            return CustomerCommand::block_length(template);
        }
        set_instrument_rules_extended_codec::SBE_TEMPLATE_ID if logic_version >= ORDER_MINIMUMS => {
            set_instrument_rules_extended_codec::SBE_BLOCK_LENGTH
        }
        name_account_codec::SBE_TEMPLATE_ID if logic_version >= EXTENSIONS => name_account_codec::SBE_BLOCK_LENGTH,
        report_trade_codec::SBE_TEMPLATE_ID if logic_version >= REPORTED_TRADES => report_trade_codec::SBE_BLOCK_LENGTH,
        report_execution_codec::SBE_TEMPLATE_ID if logic_version >= REPORTED_TRADES => {
            report_execution_codec::SBE_BLOCK_LENGTH
        }
        set_last_price_codec::SBE_TEMPLATE_ID if logic_version >= LAST_PRICES => set_last_price_codec::SBE_BLOCK_LENGTH,
        report_aggressor_codec::SBE_TEMPLATE_ID if logic_version >= LAST_PRICES => {
            report_aggressor_codec::SBE_BLOCK_LENGTH
        }
        define_asset_codec::SBE_TEMPLATE_ID.. if logic_version >= FUNDS => FundsCommand::block_length(template)?,
        _ => return CalendarCommand::block_length(template),
    })
}
