//! Resent requests. One that the venue has already executed is not repeated; the response is the order's status.

use super::changes::{live_order, order_ref_of};
use super::hubs::acting_firm;
use super::{CommandEncoder, STATUS_REQUEST_TAGS};
use crate::session::CLOCK_SKEW_NS_MAX;
use crate::trading::account::allows_account;
use crate::trading::client_id::ClientOrderId;
use crate::trading::order_fields::{echoable, increments_of, side_of};
use crate::trading::order_tags::*;
use crate::trading::orders::{IdUse, Order, Orders};
use crate::trading::symbols::symbol_of;
use crate::wire::message::Message;
use crate::wire::tags::{ORIG_SENDING_TIME, POSS_DUP, POSS_RESEND, SENDING_TIME};
use crate::wire::time::read_time;
use gateways::instruments::{Instruments, symbol};

const TOO_OLD: &str = "the resent request is too old to check whether it was executed; check your reports, and send a new one if it was not";
const AMBIGUOUS: &str =
    "a request with these ids has already reached a firm's order; to change the newer order, state its OrderID (37)";

impl CommandEncoder {
    /// Returns true unless the session layer proves that the message is new. It does for a PossDup (43) message that
    /// fills a gap, and whose OrigSendingTime (122) could be compared with the last reset. FIX lets a client that has
    /// lost that time repeat SendingTime (52).
    pub(super) fn may_be_copy(&self, message: &Message) -> bool {
        let is_new = || self.fills_gap && message.get(ORIG_SENDING_TIME) != message.get(SENDING_TIME);
        message.is_set(POSS_RESEND) || (message.is_set(POSS_DUP) && !is_new())
    }

    /// Returns the response to a resent request, or None if it is to be executed.
    pub(super) fn respond_to_copy(
        &mut self,
        message: &Message,
        next_in: u64,
        orders: &Orders,
        instruments: &Instruments,
    ) -> Option<&[u8]> {
        if let Some(order) = already_received(message, orders, instruments) {
            let order_id = ClientOrderId::of_number(order.order_id);
            let value = |tag| if tag == ORDER_ID { Some(order_id.text()) } else { echoable(message, tag) };
            return Some(self.responder.status_request(&STATUS_REQUEST_TAGS.map(|tag| (tag, value(tag))), next_in));
        }
        if message.kind() == MASS_CANCEL_REQUEST && is_executed_mass_cancel(message, orders) {
            return Some(self.responder.repeated_mass_cancel(message, next_in));
        }
        if matches!(message.kind(), CANCEL_REQUEST | REPLACE_REQUEST) && may_have_reached_firm(message, orders) {
            return Some(self.responder.business_reject(message, AMBIGUOUS, next_in));
        }
        let changes_orders =
            matches!(message.kind(), NEW_ORDER | CANCEL_REQUEST | REPLACE_REQUEST | MASS_CANCEL_REQUEST);
        let is_too_old =
            changes_orders && message.get(TRANSACT_TIME).and_then(read_time)? <= orders.forgotten_until_ns()?;
        is_too_old.then(|| self.responder.business_reject(message, TOO_OLD, next_in))
    }
}

/// Returns true if a hub's own cancel or replace may have acted on a firm's order, before another order took its
/// OrigClOrdID (41). The log does not show whether the hub or the firm sent that request.
fn may_have_reached_firm(message: &Message, orders: &Orders) -> bool {
    let (Some(id), Some(original_id)) = (message.get(CL_ORD_ID), message.get(ORIG_CL_ORD_ID)) else { return false };
    if message.get(ON_BEHALF_OF_COMP_ID).is_some() || message.number(ORDER_ID).is_some_and(|order_id| order_id != 0) {
        return false;
    }
    let acting = acting_firm(message, orders);
    let Some(target) = orders.assignments(acting, original_id).next() else { return false };
    orders.firms().map(Some).filter(|firm| *firm != acting).any(|firm| {
        let replaces = orders.assignments(firm, id).filter(|earlier| orders.is_replace(earlier));
        let cancels = orders.requests(firm, id).map(|earlier| (earlier.order, earlier.origin));
        replaces.map(|earlier| (earlier.order, earlier.origin.time_ns)).chain(cancels).any(|(order, time_ns)| {
            (order.id.text() == original_id || orders.had_cl_ord_id(order, original_id))
                && time_ns <= target.origin.time_ns
                && may_have_existed(message, time_ns)
        })
    })
}

fn is_executed_mass_cancel(message: &Message, orders: &Orders) -> bool {
    let earlier = message.get(CL_ORD_ID).and_then(|id| orders.last_mass_cancel(message.get(ON_BEHALF_OF_COMP_ID), id));
    let is_supported = matches!(message.get(MASS_CANCEL_REQUEST_TYPE), Some(b"1" | b"7"));
    is_supported
        && earlier.is_some_and(|(time_ns, is_before_reset)| !is_before_reset || may_have_existed(message, time_ns))
}

/// Returns the order that an earlier copy of this request was about.
fn already_received<'a>(message: &Message<'a>, orders: &'a Orders, instruments: &Instruments) -> Option<&'a Order> {
    let id = message.get(CL_ORD_ID)?;
    // After a reset the id may belong to a new request. One that is indistinguishable from a copy counts as a copy, so
    // that nothing trades twice.
    let is_copy = |earlier: &IdUse| {
        !earlier.is_before_reset
            || has_same_terms(message, earlier, orders, instruments)
                && (earlier.outlived_reset || may_have_existed(message, earlier.origin.time_ns))
    };
    let mut copied = orders.assignments(acting_firm(message, orders), id).filter(is_copy);
    match message.kind() {
        NEW_ORDER => copied.next().map(|earlier| earlier.order),
        REPLACE_REQUEST => copied
            .find(|earlier| is_same_replace(message, earlier, orders, instruments))
            .map(|earlier| earlier.order)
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
fn earlier_target<'a>(message: &Message<'a>, id: &[u8], orders: &'a Orders) -> Option<&'a Order> {
    let order_ref = order_ref_of(message, orders).ok()?;
    let is_named = |order: &Order| match message.get(ORIG_CL_ORD_ID) {
        Some(original_id) if order_ref.order_id == 0 => {
            order.cl_ord_id == order_ref.orig_cl_ord_id
                || order.id.text() == original_id
                || orders.had_cl_ord_id(order, original_id)
        }
        _ => order.order_id == order_ref.order_id,
    };
    let earlier = orders.requests(acting_firm(message, orders), id).find(|earlier| {
        let received_ns = earlier.origin;
        is_named(earlier.order) && (!earlier.is_before_reset || may_have_existed(message, received_ns))
    })?;
    let target = live_order(&order_ref, orders).map(|order| order.order_id);
    (target != Some(earlier.order.order_id)).then_some(earlier.order)
}

/// Returns true if the replace names the order that `earlier` gave its new ClOrdID. A replace that keeps the ClOrdID
/// is recognised by its terms and time.
fn is_same_replace(message: &Message, earlier: &IdUse, orders: &Orders, instruments: &Instruments) -> bool {
    let (Ok(order_ref), order) = (order_ref_of(message, orders), earlier.order) else { return false };
    let is_repeated = || {
        orders.is_replace(earlier)
            && has_same_terms(message, earlier, orders, instruments)
            && may_have_existed(message, earlier.origin.time_ns)
    };
    order.is_replaced
        && (message.get(ORIG_CL_ORD_ID) != message.get(CL_ORD_ID) || is_repeated())
        && [0, order.order_id].contains(&order_ref.order_id)
        && message.get(ORIG_CL_ORD_ID).is_none_or(|original_id| orders.had_cl_ord_id(order, original_id))
}

/// Compares symbol, side, account, quantity and price with those of the earlier request.
fn has_same_terms(message: &Message, earlier: &IdUse, orders: &Orders, instruments: &Instruments) -> bool {
    let IdUse { order, origin, .. } = earlier;
    let Some(instrument) = instruments.get(order.instrument) else { return true };
    let price_tag = if message.get(PRICE).is_some() { PRICE } else { STOP_PX };
    symbol_of(message) == Some(symbol(instrument))
        && side_of(message).is_ok_and(|side| side as u8 == order.side)
        && allows_account(message, order, orders)
        && increments_of(message, ORDER_QTY, instrument.lot_size) == Ok(Some(origin.quantity))
        && (origin.price.is_none() || increments_of(message, price_tag, instrument.tick_size) == Ok(origin.price.get()))
}
