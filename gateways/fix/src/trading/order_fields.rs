//! Conversion of an order's FIX fields to the engine's values, and the errors that the gateway detects itself.

use crate::trading::client_id::ID_BYTES_MAX;
use crate::trading::field_rules::Unsupported;
use crate::trading::order_tags::*;
use crate::trading::symbols::symbol_of;
use crate::wire::message::{Message, read_number};
use crate::wire::tags::Tag;
use crate::wire::time::{read_end_of_day, read_time};
use engine::command::{
    Attributes, ExecInst, Instrument, Optional, OptionalSide, OrdType, SelfTradePrevention, Side, TimeInForce,
};
use engine::event::RejectReason;
use gateways::decimal::{Decimal, Size};
use gateways::instruments::Instruments;

/// The reason for which the gateway rejects a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestError {
    /// A conditionally required field is missing.
    Missing(Tag),
    /// An id is longer than [`ID_BYTES_MAX`].
    TooLong(Tag),
    /// A price or quantity is not a whole number of ticks or lots, or is out of range.
    NotMultiple(Tag, Size),
    /// The request is invalid for this reason, with this `Text` (58).
    Invalid(RejectReason, &'static str),
    /// The symbol is unknown, but may have been listed since a recorder last responded.
    SymbolUnverified,
    /// A field requests something that the venue does not support.
    Unsupported(Unsupported),
}

/// `OrdType` (40) Limit On Close. FIX 4.2 has no `TimeInForce` (59) for the closing auction and uses this instead.
pub const LIMIT_ON_CLOSE: &[u8] = b"B";

const DAY_NS: i64 = 86_400_000_000_000;

/// Returns the instrument of `Symbol` (55) or `SecurityID` (48).
pub fn instrument_of<'a>(message: &Message, instruments: &'a Instruments) -> Result<&'a Instrument, RequestError> {
    match symbol_of(message).map(|symbol| instruments.find(symbol)) {
        Some(Some(instrument)) => Ok(instrument),
        Some(None) if instruments.is_unverified => Err(RequestError::SymbolUnverified),
        _ => Err(RequestError::Invalid(RejectReason::UnknownInstrument, "unknown Symbol (55)")),
    }
}

/// Returns an optional id, after checking its length.
pub fn optional_id<'a>(message: &Message<'a>, tag: Tag) -> Result<Option<&'a [u8]>, RequestError> {
    let id = message.get(tag);
    if id.is_some_and(|id| id.len() > ID_BYTES_MAX) { Err(RequestError::TooLong(tag)) } else { Ok(id) }
}

/// Returns a required id, after checking its length.
pub fn required_id<'a>(message: &Message<'a>, tag: Tag) -> Result<&'a [u8], RequestError> {
    optional_id(message, tag)?.ok_or(RequestError::Missing(tag))
}

/// Returns an optional price in ticks, or quantity in lots.
pub fn increments_of(message: &Message, tag: Tag, size: Size) -> Result<Option<i64>, RequestError> {
    // A command encodes an absent value as `i64::MIN`, so that number is out of range.
    let count = |text| Decimal::read(text)?.to_increments(size).filter(|count| *count != Optional::NONE.raw());
    message.get(tag).map(|text| count(text).ok_or(RequestError::NotMultiple(tag, size))).transpose()
}

/// Returns a required price in ticks, or quantity in lots.
pub fn required_increments(message: &Message, tag: Tag, size: Size) -> Result<i64, RequestError> {
    increments_of(message, tag, size)?.ok_or(RequestError::Missing(tag))
}

/// Returns the number of an `Account` (1) that is not a name.
pub fn numeric_account(text: &[u8]) -> Option<u32> {
    read_number(text).and_then(|account| u32::try_from(account).ok())
}

/// Returns true if the engine's account number does not reproduce this `Account` (1).
pub fn is_account_text(text: &[u8]) -> bool {
    matches!(text, [b'0', _, ..]) || numeric_account(text).is_none()
}

/// Returns `Side` (54). For the engine a short sale is a sale.
pub fn side_of(message: &Message) -> Result<Side, RequestError> {
    match message.get(SIDE) {
        Some(b"1") => Ok(Side::Buy),
        Some(b"2" | b"5" | b"6") => Ok(Side::Sell),
        _ => Err(RequestError::Invalid(RejectReason::InvalidSide, "Side (54) must be 1, 2, 5 or 6")),
    }
}

/// Returns `Side` (54), or both sides if it is absent.
pub fn optional_side_of(message: &Message) -> Result<OptionalSide, RequestError> {
    Ok(match message.get(SIDE) {
        None => OptionalSide::Both,
        Some(_) if side_of(message)? == Side::Buy => OptionalSide::Buy,
        Some(_) => OptionalSide::Sell,
    })
}

/// Returns `OrdType` (40).
pub fn ord_type_of(message: &Message) -> Result<OrdType, RequestError> {
    match message.get(ORD_TYPE) {
        Some(b"1") => Ok(OrdType::Market),
        Some(b"2" | LIMIT_ON_CLOSE) => Ok(OrdType::Limit),
        Some(b"3") => Ok(OrdType::Stop),
        Some(b"4") => Ok(OrdType::StopLimit),
        _ => Err(RequestError::Invalid(RejectReason::InvalidOrdType, "OrdType (40) must be 1, 2, 3, 4 or B")),
    }
}

/// Returns `TimeInForce` (59); the default is Day.
pub fn time_in_force_of(message: &Message) -> Result<TimeInForce, RequestError> {
    let is_on_close = message.get(ORD_TYPE) == Some(LIMIT_ON_CLOSE);
    match message.get(TIME_IN_FORCE) {
        None | Some(b"0" | b"7") if is_on_close => Ok(TimeInForce::AtTheClose),
        _ if is_on_close => {
            Err(RequestError::Invalid(RejectReason::InvalidTimeInForce, "OrdType (40) B needs TimeInForce (59) 0"))
        }
        None | Some(b"0") => Ok(TimeInForce::Day),
        Some(b"1") => Ok(TimeInForce::GoodTillCancel),
        Some(b"2") => Ok(TimeInForce::AtTheOpening),
        Some(b"3") => Ok(TimeInForce::ImmediateOrCancel),
        Some(b"4") => Ok(TimeInForce::FillOrKill),
        Some(b"6") => Ok(TimeInForce::GoodTillDate),
        Some(b"7") => Ok(TimeInForce::AtTheClose),
        _ => Err(RequestError::Invalid(
            RejectReason::InvalidTimeInForce,
            "TimeInForce (59) must be 0, 1, 2, 3, 4, 6 or 7",
        )),
    }
}

/// Returns the optional attributes, which most orders do not have.
pub fn attributes_of(message: &Message, instrument: &Instrument) -> Result<Attributes, RequestError> {
    let unscaled = unscaled_attributes_of(message)?;
    Ok(Attributes {
        stop_price: increments_of(message, STOP_PX, instrument.tick_size)?.into(),
        display_quantity: display_quantity_of(message, instrument)?.into(),
        minimum_quantity: increments_of(message, MIN_QTY, instrument.lot_size)?.filter(|lots| *lots != 0).into(),
        ..unscaled
    })
}

/// Returns the attributes that are neither prices nor quantities.
#[inline]
pub fn unscaled_attributes_of(message: &Message) -> Result<Attributes, RequestError> {
    let rejected = |text| RequestError::Invalid(RejectReason::InvalidInstructions, text);
    let number = |tag| message.get(tag).map(read_number);
    let self_trade_group = match number(SELF_TRADE_GROUP).map(|group| u32::try_from(group?).ok()) {
        None => 0,
        Some(group) => group.ok_or(rejected("SelfMatchPreventionID (2362) must be a number below 4294967296"))?,
    };
    let self_trade_prevention = match number(SELF_TRADE_PREVENTION) {
        None => SelfTradePrevention::None,
        Some(Some(mode @ 0..=4)) => SelfTradePrevention::from(mode as u8),
        _ => return Err(rejected("SelfMatchPreventionInstruction (2964) must be 0, 1, 2, 3 or 4")),
    };
    Ok(Attributes {
        expire_time_ns: expire_time_of(message)?.into(),
        self_trade_group,
        instructions: instructions_of(message)?,
        self_trade_prevention,
        ..Attributes::NONE
    })
}

/// Returns `ExecInst` (18), of which only post-only has an effect. These values are accepted and ignored: not held,
/// held, do not increase, do not reduce, and external routing allowed or not.
fn instructions_of(message: &Message) -> Result<ExecInst, RequestError> {
    let mut instructions = ExecInst(0);
    let Some(values) = message.get(EXEC_INST) else { return Ok(instructions) };
    for value in values.split(|byte| *byte == b' ') {
        match value {
            b"6" => _ = instructions.set_post_only(true),
            b"1" | b"5" | b"E" | b"F" | b"g" | b"h" => {}
            _ => {
                let text = "ExecInst (18) must be 6 (post-only), 1, 5, E, F, g or h";
                return Err(RequestError::Invalid(RejectReason::InvalidInstructions, text));
            }
        }
    }
    Ok(instructions)
}

/// Returns ExpireTime (126), or the end of ExpireDate (432) in UTC. If both are given they must agree.
fn expire_time_of(message: &Message) -> Result<Option<i64>, RequestError> {
    let rejected = |text| Err(RequestError::Invalid(RejectReason::InvalidExpireTime, text));
    match (message.get(EXPIRE_TIME).map(read_time), message.get(EXPIRE_DATE).map(read_end_of_day)) {
        (Some(None), _) | (_, Some(None)) => rejected("ExpireTime (126) or ExpireDate (432) is not a valid time"),
        (Some(Some(time_ns)), Some(Some(end_ns))) if !(end_ns.saturating_sub(DAY_NS)..=end_ns).contains(&time_ns) => {
            rejected("ExpireTime (126) is not on ExpireDate (432) in UTC; send one of them")
        }
        (time_ns, end_ns) => Ok(time_ns.or(end_ns).flatten()),
    }
}

/// Returns an iceberg's display quantity: `DisplayQty` (1138) of FIX 5.0, or the older `MaxFloor` (111).
fn display_quantity_of(message: &Message, instrument: &Instrument) -> Result<Option<i64>, RequestError> {
    let lots = |tag| increments_of(message, tag, instrument.lot_size);
    match (lots(DISPLAY_QTY)?, lots(MAX_FLOOR)?) {
        (Some(display), Some(floor)) if display != floor => {
            let text = "MaxFloor (111) and DisplayQty (1138) differ; send one of them";
            Err(RequestError::Invalid(RejectReason::InvalidDisplayQuantity, text))
        }
        (display, floor) => Ok(display.or(floor)),
    }
}

/// Returns a field's value if it is short enough to echo in a response.
pub fn echoable<'a>(message: &Message<'a>, tag: Tag) -> Option<&'a [u8]> {
    message.get(tag).filter(|text| text.len() <= ID_BYTES_MAX)
}
