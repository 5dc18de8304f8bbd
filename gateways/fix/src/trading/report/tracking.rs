//! Updates the order index for events that change what a ClOrdID refers to: sequence resets, rejected orders, cancels,
//! mass cancels and rejected replaces.

use super::{CANCELS, ORDER_EVENTS, REPLACES, Report, apply};
use crate::trading::cancel_reject::Target;
use crate::trading::client_id::{ClientOrderId, firm_in};
use crate::trading::commands;
use crate::trading::order_tags::{CANCEL_REJECT, CL_ORD_ID};
use crate::trading::orders::{Order, Orders, State};
use crate::wire::fields::field;
use crate::wire::tags::{BUSINESS_REJECT, BUSINESS_REJECT_REF_ID, Tag};
use engine::LOGIC_VERSION;
use engine::command::{Attributes, Command, ExtendedOrder};
use engine::event::RejectReason;
use engine::rows::EventRow;
use messages::{administered_codec, cancelled_codec, mass_cancelled_codec, rejected_codec};

/// Applies an event as [`ReportGenerator::report`](super::ReportGenerator::report) does, without building its message.
pub fn apply_without_report(event: &EventRow, command: &[u8], orders: &mut Orders) {
    if ORDER_EVENTS.contains(&event.kind.into()) {
        apply(event, commands::fix_fields(command), orders).ok(); // the event of an unknown order changes nothing
    }
    track(event, command, orders);
}

/// Records the ids that later requests may refer to. `command` is the session's own command that caused the event.
pub(super) fn track(event: &EventRow, command: &[u8], orders: &mut Orders) {
    orders.format = orders.format.after(command);
    let fix_fields = || commands::fix_fields(command);
    match u16::from(event.kind) {
        administered_codec::SBE_TEMPLATE_ID if commands::resets_sequence(command) => {
            let resets_both = commands::numbers_set(command).is_none_or(|set| set.inbound && set.outbound);
            if resets_both {
                orders.reset(event);
            }
        }
        administered_codec::SBE_TEMPLATE_ID => match Report::parse(fix_fields()) {
            Some(Report { kind: CANCEL_REJECT, .. }) => track_rejected_request(event, CL_ORD_ID, fix_fields(), orders),
            Some(Report { kind: BUSINESS_REJECT, .. }) => {
                track_rejected_request(event, BUSINESS_REJECT_REF_ID, fix_fields(), orders);
            }
            _ => {}
        },
        cancelled_codec::SBE_TEMPLATE_ID if CANCELS.contains(&commands::template(command)) => {
            if let Some(id) = field(fix_fields(), CL_ORD_ID) {
                orders.add_request(id, event.order_id, event);
            }
        }
        mass_cancelled_codec::SBE_TEMPLATE_ID => {
            if let Some(id) = field(fix_fields(), CL_ORD_ID) {
                orders.add_mass_cancel(firm_in(fix_fields()), id, event);
            }
        }
        rejected_codec::SBE_TEMPLATE_ID if CANCELS.contains(&event.template) || REPLACES.contains(&event.template) => {
            track_rejected_request(event, CL_ORD_ID, fix_fields(), orders);
        }
        rejected_codec::SBE_TEMPLATE_ID if !fix_fields().is_empty() => track_rejected_order(event, command, orders),
        _ => {}
    }
}

/// Links a rejected request's ClOrdID, which is in the field `id_tag`, to the order that it targeted.
fn track_rejected_request(event: &EventRow, id_tag: Tag, fields: &[u8], orders: &mut Orders) {
    let order_id = Target::of(fields, orders).order.map(|order| order.order_id);
    if let Some((id, order_id)) = field(fields, id_tag).zip(order_id) {
        orders.add_request(id, order_id, event);
    }
}

/// Records a rejected order, so that a resend of it is not submitted again. A live order with the same id keeps the id.
fn track_rejected_order(event: &EventRow, command: &[u8], orders: &mut Orders) {
    let Some(order) = rejected_order(event, command) else { return };
    let fix_fields = commands::fix_fields(command);
    let is_taken = if commands::predates_schema_6(command) {
        orders.by_any_cl_ord_id(order.cl_ord_id).is_some()
    } else {
        orders.find(firm_in(fix_fields), None, Some(order.id.text())).is_some_and(|other| other.state == State::Live)
    };
    if !is_taken && RejectReason::from(event.reason) != RejectReason::DuplicateClOrdId {
        orders.add_rejected(order, fix_fields, event);
    }
}

/// Returns the new order that this event rejects, if it rejects one.
pub(super) fn rejected_order(event: &EventRow, command: &[u8]) -> Option<Order> {
    let order = match engine::decode(command, LOGIC_VERSION).ok()? {
        Command::New(order) => ExtendedOrder { order, attributes: Attributes::NONE },
        Command::NewExtended(order) => order,
        _ => return None,
    };
    let id = field(commands::fix_fields(command), CL_ORD_ID).and_then(ClientOrderId::new);
    Some(Order::rejected(&order, id.unwrap_or(ClientOrderId::of_number(event.cl_ord_id))))
}
