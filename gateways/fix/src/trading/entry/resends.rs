//! PossResend (97): a request that the venue has already carried out is not repeated; the response is the order's
//! status.

use super::changes::{live_order, order_ref_of};
use crate::session::CLOCK_SKEW_NS_MAX;
use crate::trading::client_id::numeric_id;
use crate::trading::instruments::{Instruments, symbol, symbol_of};
use crate::trading::order_fields::{account_of, increments_of, side_of};
use crate::trading::order_tags::*;
use crate::trading::orders::{IdUse, Order, Orders};
use crate::wire::message::Message;
use crate::wire::time::read_time;

/// Returns the order that an earlier copy of this request was about.
pub(super) fn already_received<'a>(
    message: &Message,
    orders: &'a Orders,
    instruments: &Instruments,
) -> Option<&'a Order> {
    let id = message.get(CL_ORD_ID)?;
    let cl_ord_id = numeric_id(id);
    // After a reset the id may belong to a new request. One that is indistinguishable from a copy counts as a copy, so
    // that nothing trades twice.
    let is_copy = |earlier: &IdUse| {
        !earlier.is_before_reset
            || has_same_terms(message, earlier, instruments)
                && (earlier.outlived_reset || may_have_existed(message, earlier.origin.time_ns))
    };
    let mut copied = orders.assignments(cl_ord_id).filter(is_copy).map(|earlier| earlier.order);
    match message.kind() {
        NEW_ORDER => copied.next(),
        REPLACE_REQUEST => copied
            .find(|order| is_replace_of(message, cl_ord_id, order, orders))
            .or_else(|| earlier_target(message, id, orders)),
        CANCEL_REQUEST => earlier_target(message, id, orders),
        _ => None,
    }
}

/// Returns false if TransactTime (60) shows that the request was created after `time_ns`, however far ahead the
/// client's clock may be.
fn may_have_existed(message: &Message, time_ns: i64) -> bool {
    let created_ns = message.get(TRANSACT_TIME).and_then(read_time);
    created_ns.is_none_or(|created_ns| created_ns <= time_ns.saturating_add(CLOCK_SKEW_NS_MAX))
}

/// Returns the order that an earlier copy of this cancel or rejected replace was about, unless the request can still
/// act on that order. Another order may have reused OrigClOrdID (41) since.
fn earlier_target<'a>(message: &Message, id: &[u8], orders: &'a Orders) -> Option<&'a Order> {
    let order_ref = order_ref_of(message).ok()?;
    let is_named = |order: &Order| match message.get(ORIG_CL_ORD_ID) {
        Some(original_id) if order_ref.order_id == 0 => {
            order.cl_ord_id == order_ref.orig_cl_ord_id || orders.had_cl_ord_id(order, original_id)
        }
        _ => order.order_id == order_ref.order_id,
    };
    let earlier = orders.requests(id).find(|earlier| {
        let received_ns = earlier.origin;
        is_named(earlier.order) && (!earlier.is_before_reset || may_have_existed(message, received_ns))
    })?;
    let target = live_order(&order_ref, orders).map(|order| order.order_id);
    (target != Some(earlier.order.order_id)).then_some(earlier.order)
}

/// Returns true if the replace names the order that has, or had, its new ClOrdID. A replace that keeps the ClOrdID
/// cannot be recognised.
fn is_replace_of(message: &Message, cl_ord_id: u64, order: &Order, orders: &Orders) -> bool {
    let Ok(order_ref) = order_ref_of(message) else { return false };
    order.is_replaced
        && order_ref.orig_cl_ord_id != cl_ord_id
        && [0, order.order_id].contains(&order_ref.order_id)
        && message.get(ORIG_CL_ORD_ID).is_none_or(|original_id| orders.had_cl_ord_id(order, original_id))
}

/// Compares symbol, side, account, quantity and price with those of the earlier request.
fn has_same_terms(message: &Message, earlier: &IdUse, instruments: &Instruments) -> bool {
    let IdUse { order, origin, .. } = earlier;
    let Some(instrument) = instruments.get(order.instrument) else { return true };
    let price_tag = if message.get(PRICE).is_some() { PRICE } else { STOP_PX };
    symbol_of(message) == Some(symbol(instrument))
        && side_of(message).is_ok_and(|side| side as u8 == order.side)
        && (message.get(ACCOUNT).is_none() || account_of(message) == Ok(order.account))
        && increments_of(message, ORDER_QTY, instrument.lot_size) == Ok(Some(origin.quantity))
        && (origin.price.is_none() || increments_of(message, price_tag, instrument.tick_size) == Ok(origin.price.get()))
}
