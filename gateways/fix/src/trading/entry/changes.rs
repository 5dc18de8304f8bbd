//! Cancels and replaces. The command identifies the target order and its expected terms, and the engine checks both on
//! execution.

use super::CommandEncoder;
use super::hubs::acting_firm;
use crate::trading::account::{Account, allows_account, is_name};
use crate::trading::mismatch;
use crate::trading::order_fields::*;
use crate::trading::order_tags::*;
use crate::trading::orders::{Order, Orders, State};
use crate::trading::symbols::symbol_of;
use crate::wire::message::{Message, read_number};
use crate::wire::tags::Tag;
use crate::wire::write::Body;
use engine::command::{Attributes, Command, ExpectedTerms, ExtendedReplace, Instrument, Optional, OrdType, OrderRef};
use engine::event::RejectReason;
use engine::logic::ORDER_ADDRESSING;
use gateways::addressing::for_logic_version;
use gateways::instruments::Instruments;

/// Returns true if a replace depends on something that the engine does not keep: the quantity that was busted, the
/// minimum quantity, or the type and stop price of a stop-limit order, which may have been triggered.
pub(super) fn needs_order(message: &Message, orders: &Orders) -> bool {
    orders.has_live_order_with_bust()
        || message.get(ORD_TYPE) == Some(b"4")
        || message.get(MIN_QTY).is_some_and(|quantity| quantity != b"0")
}

/// Returns true if a cancel's Account (1) is absent or matches that of its live target order. The engine does not check
/// the account of a cancel.
pub(super) fn account_matches(message: &Message, orders: &Orders) -> bool {
    let order = || order_ref_of(message, orders).ok().and_then(|named| live_order(&named, orders));
    message.get(ACCOUNT).is_none() || order().is_some_and(|order| allows_account(message, order, orders))
}

/// Returns true if a request and its live target order have different names in Account (1).
pub(super) fn has_other_account_name(message: &Message, orders: &Orders) -> bool {
    message.get(ACCOUNT).filter(|text| is_name(text)).is_some_and(|name| {
        let order = order_ref_of(message, orders).ok().and_then(|named| live_order(&named, orders));
        order.and_then(|order| orders.echo_of(order).get(ACCOUNT)).is_some_and(|other| other != name && is_name(other))
    })
}

impl CommandEncoder {
    pub(super) fn cancel(
        &mut self,
        message: &Message,
        next_in: u64,
        orders: &Orders,
        instruments: &Instruments,
    ) -> Result<(), RequestError> {
        let (id, mut named) = (required_id(message, CL_ORD_ID)?, order_ref_of(message, orders)?);
        if symbol_of(message).is_some() {
            named.instrument = Some(expected_instrument(message, &named, orders, instruments)?.id);
        }
        if !account_matches(message, orders) && live_order(&named, orders).is_some() {
            return Err(RequestError::Invalid(RejectReason::TermsMismatch, "Account (1) does not match the order"));
        }
        self.write_change(Command::CancelExtended(named), &named, id, message, next_in, orders)
    }

    pub(super) fn replace(
        &mut self,
        message: &Message,
        next_in: u64,
        orders: &Orders,
        instruments: &Instruments,
    ) -> Result<(), RequestError> {
        let (id, mut named) = (required_id(message, CL_ORD_ID)?, order_ref_of(message, orders)?);
        let instrument = expected_instrument(message, &named, orders, instruments)?;
        named.instrument = Some(instrument.id);
        let ord_type = if message.get(ORD_TYPE).is_some() { ord_type_of(message)? } else { OrdType::Limit };
        let attributes = attributes_of(message, instrument)?;
        let price = price_of(message, ord_type, &attributes, instrument)?;
        let mut lots = required_increments(message, ORDER_QTY, instrument.lot_size)?;
        let mut replace = ExtendedReplace {
            cl_ord_id: orders.engine_id(acting_firm(message, orders), id),
            price,
            stop_price: attributes.stop_price,
            expected: expected_terms_of(message, ord_type, &attributes)?,
            ..ExtendedReplace::of(named)
        };
        replace.expected.account = self.expected_account(message, &named, orders)?.map(i64::from).into();
        self.extensions.known_busts = Some(0);
        let order = needs_order(message, orders).then(|| live_order(&named, orders)).flatten();
        if let Some(order) = order.filter(|order| order.instrument == instrument.id) {
            check_original_terms(&mut replace, &attributes, order)?;
            // The engine counts busted trades as filled; OrderQty (38) does not include them.
            lots = lots.saturating_add(order.busted);
            self.extensions.known_busts = Some(order.busted);
        }
        replace.quantity = Some(lots).into();
        self.write_change(Command::ReplaceExtended(replace), &named, id, message, next_in, orders)
    }

    /// Returns the account that a replace expects. The engine resolves a name unless the order is known to have it: an
    /// order that predates [`engine::logic::EXTENSIONS`] may have another number than its name has now.
    fn expected_account(
        &mut self,
        message: &Message,
        named: &OrderRef,
        orders: &Orders,
    ) -> Result<Option<u32>, RequestError> {
        let Some(account) = Account::of(message)? else { return Ok(None) };
        match live_order(named, orders).and_then(|order| Some((account.is_name_of(order, orders)?, order))) {
            Some((true, order)) => Ok(Some(order.account)),
            Some((false, _)) => Err(RequestError::Invalid(RejectReason::TermsMismatch, mismatch::ACCOUNT_CHANGED)),
            None => Ok(Some(self.state_account(account))),
        }
    }

    /// Writes the command in the form that the node executes, followed by the request's ids.
    fn write_change(
        &mut self,
        mut command: Command,
        named: &OrderRef,
        id: &[u8],
        message: &Message,
        next_in: u64,
        orders: &Orders,
    ) -> Result<(), RequestError> {
        if self.logic_version < ORDER_ADDRESSING {
            command = for_logic_version(command, self.logic_version, live_order(named, orders)).map_err(|reason| {
                let order =
                    orders.find(acting_firm(message, orders), Some(named.order_id), message.get(ORIG_CL_ORD_ID));
                let (reason, text) = mismatch::explain(reason, Some(&command), order);
                RequestError::Invalid(reason, text)
            })?;
        }
        self.write(&command, next_in, &[(CL_ORD_ID, id)]);
        let mut body = Body::new(&mut self.command);
        if named.order_id != 0 {
            body.number(ORDER_ID, named.order_id);
        }
        if let Some(original_id) = message.get(ORIG_CL_ORD_ID) {
            body.field(ORIG_CL_ORD_ID, original_id);
        }
        Ok(())
    }
}

/// Returns the ids and the side that a request states. Clients send `NONE` or `0` as the OrderID (37) of an order that
/// has none yet.
pub(super) fn order_ref_of(message: &Message, orders: &Orders) -> Result<OrderRef, RequestError> {
    let (firm, original_id) = (acting_firm(message, orders), message.get(ORIG_CL_ORD_ID));
    let orig_cl_ord_id = original_id.map_or(0, |id| orders.engine_id(firm, id));
    let order_id = match message.get(ORDER_ID) {
        None | Some(b"NONE" | b"0") if orig_cl_ord_id == 0 => return Err(RequestError::Missing(ORIG_CL_ORD_ID)),
        None | Some(b"NONE" | b"0") => 0,
        Some(text) => read_number(text)
            .filter(|order_id| *order_id != 0)
            .ok_or(RequestError::Invalid(RejectReason::ClOrdIdMismatch, "no order has this OrderID (37)"))?,
    };
    let side = optional_side_of(message)?;
    let named = OrderRef { order_id, orig_cl_ord_id, instrument: None, side };
    // The engine lets a session address any of its orders by OrderID. Another firm's counts as unknown.
    if firm.is_some() && order_id != 0 && orders.get_for(firm, order_id, original_id).is_none() {
        let (command, own) = (Command::CancelExtended(named), orders.find(firm, None, original_id));
        let (reason, text) = mismatch::explain(RejectReason::UnknownOrder, Some(&command), own);
        return Err(RequestError::Invalid(reason, text));
    }
    Ok(named)
}

/// Returns the gateway's view of the order, looked up as the engine does.
pub(super) fn live_order<'a>(named: &OrderRef, orders: &'a Orders) -> Option<&'a Order> {
    match named.order_id {
        0 => orders.live_by_cl_ord_id(named.orig_cl_ord_id),
        order_id => orders.get(order_id).filter(|order| order.state == State::Live),
    }
}

/// Returns the instrument of Symbol (55). A symbol that several instruments share resolves to the lowest id,
/// unless the order is in one of the others.
fn expected_instrument<'a>(
    message: &Message,
    named: &OrderRef,
    orders: &Orders,
    instruments: &'a Instruments,
) -> Result<&'a Instrument, RequestError> {
    let instrument = instrument_of(message, instruments)?;
    let order = instruments.has_duplicates().then(|| live_order(named, orders)).flatten();
    let order_instrument = order.and_then(|order| instruments.get(order.instrument));
    Ok(order_instrument.filter(|terms| terms.symbol == instrument.symbol).unwrap_or(instrument))
}

/// Returns the new limit price; a stop order has none.
fn price_of(
    message: &Message,
    ord_type: OrdType,
    attributes: &Attributes,
    instrument: &Instrument,
) -> Result<Optional, RequestError> {
    match ord_type {
        OrdType::Market => Err(RequestError::Invalid(RejectReason::TermsMismatch, mismatch::ORD_TYPE_CHANGED)),
        OrdType::Stop if attributes.stop_price.is_none() => Err(RequestError::Missing(STOP_PX)),
        OrdType::Stop if message.get(PRICE).is_some() => {
            Err(RequestError::Invalid(RejectReason::InvalidPrice, "a stop order has no Price (44)"))
        }
        OrdType::Stop => Ok(Optional::NONE),
        _ => Ok(Some(required_increments(message, PRICE, instrument.tick_size)?).into()),
    }
}

/// Returns the terms other than the account that a replace states and cannot change. Those that it omits are kept.
fn expected_terms_of(
    message: &Message,
    ord_type: OrdType,
    attributes: &Attributes,
) -> Result<ExpectedTerms, RequestError> {
    let has = |tag: Tag| message.get(tag).is_some();
    Ok(ExpectedTerms {
        display_quantity: attributes.display_quantity,
        expire_time_ns: attributes.expire_time_ns,
        account: Optional::NONE,
        self_trade_group: has(SELF_TRADE_GROUP).then_some(i64::from(attributes.self_trade_group)).into(),
        ord_type: Some(ord_type),
        time_in_force: (has(TIME_IN_FORCE) || message.get(ORD_TYPE) == Some(LIMIT_ON_CLOSE))
            .then_some(time_in_force_of(message)?),
        instructions: has(EXEC_INST).then_some(attributes.instructions),
        self_trade_prevention: has(SELF_TRADE_PREVENTION).then_some(attributes.self_trade_prevention),
    })
}

/// Checks the terms that the engine does not keep: the minimum quantity, and a stop-limit order's type and stop price.
/// The last two are then left out of the command, so that it does not matter whether the order is triggered meanwhile.
fn check_original_terms(
    replace: &mut ExtendedReplace,
    attributes: &Attributes,
    order: &Order,
) -> Result<(), RequestError> {
    let rejected = |text| Err(RequestError::Invalid(RejectReason::TermsMismatch, text));
    let differs = |stated: Optional, original: Optional| !stated.is_none() && stated != original;
    if differs(attributes.minimum_quantity, order.minimum_quantity) {
        return rejected("a replace cannot change MinQty (110)");
    }
    if replace.expected.ord_type == Some(OrdType::StopLimit) && order.ord_type == OrdType::StopLimit as u8 {
        if differs(replace.stop_price, order.stop_price) {
            return rejected(mismatch::STOP_PRICE_CHANGED);
        }
        (replace.expected.ord_type, replace.stop_price) = (None, Optional::NONE);
    }
    Ok(())
}
