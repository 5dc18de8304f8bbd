//! The order-state model, for readers of the event log that keep their orders elsewhere between batches.

use crate::python::buffer::Plain;
use engine::Recipient;
use engine::command::Optional;
use engine::event::CancelReason;
use engine::order_state::{Order, State};
use engine::rows::EventRow;
use messages::{accepted_codec, accepted_extended_codec};

/// An `ORDER_STATE` row.
#[derive(Clone, Copy)]
#[repr(C)]
pub struct OrderStateRow {
    order_id: u64,
    cl_ord_id: u64,
    price: i64,
    stop_price: i64,
    quantity: i64,
    leaves: i64,
    filled: i64,
    busted: i64,
    value_low: u64,
    value_high: i64,
    cancel_reason: u8,
    reserved: [u8; 7],
}

// SAFETY: a `repr(C)` struct of integers without padding.
unsafe impl Plain for OrderStateRow {}

impl OrderStateRow {
    pub fn of(order: &Order) -> Self {
        Self {
            order_id: order.order_id,
            cl_ord_id: order.cl_ord_id,
            price: order.price.raw(),
            stop_price: order.stop_price.raw(),
            quantity: order.quantity,
            leaves: order.leaves,
            filled: order.traded,
            busted: order.busted,
            value_low: order.value as u64,
            value_high: (order.value >> u64::BITS) as i64,
            cancel_reason: if order.reason == CancelReason::NullVal { 0 } else { order.reason.into() },
            reserved: [0; 7],
        }
    }

    /// Converts the row to an `Order`. Immutable fields, which the row omits, get defaults.
    fn order(&self) -> Order {
        let price = Optional::from(Some(self.price));
        Order {
            order_id: self.order_id,
            cl_ord_id: self.cl_ord_id,
            state: if self.leaves > 0 { State::Live } else { State::Cancelled },
            reason: self.cancel_reason.into(),
            is_untriggered: price.is_none(),
            price,
            stop_price: Some(self.stop_price).into(),
            quantity: self.quantity,
            leaves: self.leaves,
            traded: self.filled,
            busted: self.busted,
            value: i128::from(self.value_high) << u64::BITS | i128::from(self.value_low),
            ..Order::accepted(&EventRow::default(), ())
        }
    }
}

/// Applies an event to the row of its order, if there is one.
fn apply(rows: &mut [OrderStateRow], event: &EventRow) {
    let Ok(index) = rows.binary_search_by_key(&event.order_id, |row| row.order_id) else { return };
    let order = match u16::from(event.kind) {
        accepted_codec::SBE_TEMPLATE_ID => Order::accepted(event, ()),
        accepted_extended_codec::SBE_TEMPLATE_ID => Order::accepted_extended(event, ()),
        _ => {
            let mut order = rows[index].order();
            order.apply(event);
            order
        }
    };
    rows[index] = OrderStateRow::of(&order);
}

/// Applies events to the orders that have a row. A trade or bust that names both sides is applied to both.
pub fn apply_events(rows: &mut [OrderStateRow], events: &[EventRow]) {
    for event in events {
        apply(rows, event);
        if event.is_two_sided() {
            apply(rows, &event.for_recipient(Recipient::Maker));
        }
    }
}
