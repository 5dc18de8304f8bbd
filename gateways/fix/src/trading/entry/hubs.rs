//! Requests through a hub. Each firm, identified by OnBehalfOfCompID (115), has its own ClOrdIDs and reaches only its
//! own orders. A request without that field is from the hub, which reaches all of them.

use crate::trading::client_id::Firm;
use crate::trading::order_tags::*;
use crate::trading::orders::Orders;
use crate::wire::message::Message;

/// Returns the firm for which a request acts. The hub's request about a firm's order acts for that firm, so that the
/// firm gets the response and keeps the order.
pub(super) fn acting_firm<'a>(message: &Message<'a>, orders: &'a Orders) -> Firm<'a> {
    let stated = message.get(ON_BEHALF_OF_COMP_ID);
    if stated.is_some() || !orders.has_firms() {
        return stated;
    }
    let id = match message.kind() {
        CANCEL_REQUEST | REPLACE_REQUEST => message.get(ORIG_CL_ORD_ID),
        STATUS_REQUEST => message.get(CL_ORD_ID),
        _ => return None,
    };
    match orders.find(None, message.number(ORDER_ID), id) {
        Some(order) => orders.firm_of(order),
        None => orders.only_firm_with(id?),
    }
}

/// Returns true if commands in flight may decide whose order a request of a hub's session names.
pub(super) fn is_owner_uncertain(message: &Message, orders: &Orders) -> bool {
    let (kind, firm) = (message.kind(), message.get(ON_BEHALF_OF_COMP_ID));
    if firm.is_none() {
        return matches!(kind, CANCEL_REQUEST | REPLACE_REQUEST | STATUS_REQUEST);
    }
    let is_unknown = |order_id| order_id != 0 && orders.get(order_id).is_none();
    let has_shared_id = |tag| message.get(tag).is_some_and(|id| orders.live_with_shared_id(firm, id).is_some());
    message.number(ORDER_ID).is_some_and(is_unknown) || has_shared_id(CL_ORD_ID) || has_shared_id(ORIG_CL_ORD_ID)
}
