//! The order that most orders are. Whoever has one knows the answers to most of what the rules ask, and so does the compiler.

use crate::limits::{PRICE_MAX_TICKS, QUANTITY_MAX_LOTS};
use crate::protocol::command::{NewOrder, OrdType, Side, TimeInForce};
use crate::protocol::rows::CommandRow;
use messages::new_order_codec;

const NEW_ORDER: u8 = new_order_codec::SBE_TEMPLATE_ID as u8;

/// A limit order whose terms make sense: good till it is cancelled, or immediate.
#[derive(Clone, Copy, Debug)]
pub struct LimitOrder {
    cl_ord_id: u64,
    pub price: i64,
    quantity: i64,
    instrument: u32,
    account: u32,
    sells: bool,
    pub is_immediate: bool,
}

impl LimitOrder {
    /// The row's command, if it is such an order.
    #[inline(always)]
    pub fn of_row(row: &CommandRow) -> Option<Self> {
        let CommandRow { cl_ord_id, price, quantity, instrument, account, .. } = *row;
        let (sells, is_immediate) =
            (row.side == Side::Sell as u8, row.time_in_force == TimeInForce::ImmediateOrCancel as u8);
        let is_one = row.kind == NEW_ORDER
            && row.ord_type == OrdType::Limit as u8
            && sells | (row.side == Side::Buy as u8)
            && is_immediate | (row.time_in_force == TimeInForce::GoodTillCancel as u8)
            && (1..=PRICE_MAX_TICKS).contains(&price)
            && (1..=QUANTITY_MAX_LOTS).contains(&quantity)
            && cl_ord_id != 0;
        is_one.then_some(Self { cl_ord_id, price, quantity, instrument, account, sells, is_immediate })
    }

    /// The order, if it is such a one.
    #[inline(always)]
    pub fn of(order: &NewOrder) -> Option<Self> {
        Self::of_row(&CommandRow {
            kind: NEW_ORDER,
            side: order.side as u8,
            ord_type: order.ord_type as u8,
            time_in_force: order.time_in_force as u8,
            instrument: order.instrument,
            account: order.account,
            cl_ord_id: order.cl_ord_id,
            price: order.price?,
            quantity: order.quantity,
            ..CommandRow::default()
        })
    }

    /// The order that it was made of.
    #[inline(always)]
    pub fn in_full(&self) -> NewOrder {
        let Self { cl_ord_id, price, quantity, instrument, account, sells, is_immediate } = *self;
        let side = if sells { Side::Sell } else { Side::Buy };
        let time_in_force = if is_immediate { TimeInForce::ImmediateOrCancel } else { TimeInForce::GoodTillCancel };
        NewOrder {
            cl_ord_id,
            price: Some(price),
            quantity,
            instrument,
            account,
            side,
            ord_type: OrdType::Limit,
            time_in_force,
        }
    }
}
