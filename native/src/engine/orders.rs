//! Rows of a session's live orders, in an engine or a replica.

use engine::LiveOrder;
use engine::rows::NO_PRICE;

/// A `LIVE_ORDER` row.
#[derive(Clone, Copy)]
#[repr(C)]
pub struct LiveOrderRow {
    pub order_id: u64,
    cl_ord_id: u64,
    price: i64,
    stop_price: i64,
    quantity: i64,
    pub filled: i64,
    /// Zero, to be set by a caller that knows the fills.
    pub average_price: f64,
    instrument: u32,
    account: u32,
    side: u8,
    ord_type: u8,
    time_in_force: u8,
    reserved: [u8; 5],
}

impl From<LiveOrder> for LiveOrderRow {
    fn from(order: LiveOrder) -> Self {
        Self {
            order_id: order.order_id,
            cl_ord_id: order.cl_ord_id,
            price: order.price.unwrap_or(NO_PRICE),
            stop_price: order.stop_price.unwrap_or(NO_PRICE),
            quantity: order.quantity,
            filled: order.filled,
            average_price: 0.0,
            instrument: order.instrument,
            account: order.account,
            side: order.side as u8,
            ord_type: order.ord_type as u8,
            time_in_force: order.time_in_force as u8,
            reserved: [0; 5],
        }
    }
}
