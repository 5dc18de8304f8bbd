//! The columns that describe an order in a table's row.

use engine::command::{Attributes, NewOrder, Optional, OrdType, Side, TimeInForce};
use engine::order_state::Order;

/// The terms and progress of an order or a request. Values that are not known are null.
#[derive(Clone, Copy, Debug)]
pub struct OrderColumns {
    pub session: u32,
    pub cl_ord_id: u64,
    pub instrument: Option<u32>,
    pub account: Option<u32>,
    pub side: Side,
    pub ord_type: OrdType,
    pub time_in_force: TimeInForce,
    pub price: Optional,
    /// Total lots, including fills.
    pub quantity: Optional,
    pub filled: Optional,
    pub leaves: Optional,
    pub attributes: Option<Attributes>,
}

impl OrderColumns {
    /// Returns the columns of an order whose terms are not known.
    pub fn unknown(session: u32, cl_ord_id: u64) -> Self {
        let (instrument, account, side, ord_type, time_in_force, attributes) = Default::default();
        let [price, quantity, filled, leaves] = [Optional::NONE; 4];
        Self {
            session,
            cl_ord_id,
            instrument,
            account,
            side,
            ord_type,
            time_in_force,
            price,
            quantity,
            filled,
            leaves,
            attributes,
        }
    }

    /// Returns the columns of an order as it was requested, with nothing filled or open.
    #[inline]
    pub fn requested(session: u32, order: &NewOrder, attributes: Attributes) -> Self {
        let NewOrder { cl_ord_id, instrument, account, side, ord_type, time_in_force, price, quantity } = *order;
        Self {
            session,
            cl_ord_id,
            instrument: Some(instrument),
            account: Some(account),
            side,
            ord_type,
            time_in_force,
            price: price.into(),
            quantity: Some(quantity).into(),
            filled: Some(0).into(),
            leaves: Some(0).into(),
            attributes: Some(attributes),
        }
    }

    /// Returns the columns of an accepted order. A triggered stop order shows as the order that it has become.
    #[inline]
    pub fn of(session: u32, order: &Order) -> Self {
        let (ord_type, stop_price) = match OrdType::from(order.ord_type) {
            OrdType::Stop if !order.is_untriggered => (OrdType::Market, Optional::NONE),
            OrdType::StopLimit if !order.is_untriggered => (OrdType::Limit, Optional::NONE),
            ord_type => (ord_type, order.stop_price),
        };
        Self {
            session,
            cl_ord_id: order.cl_ord_id,
            instrument: Some(order.instrument),
            account: Some(order.account),
            side: order.side.into(),
            ord_type,
            time_in_force: order.time_in_force.into(),
            price: order.price,
            quantity: Some(order.quantity).into(),
            filled: Some(order.traded).into(),
            leaves: Some(order.leaves).into(),
            attributes: Some(Attributes {
                stop_price,
                display_quantity: order.display_quantity,
                minimum_quantity: order.minimum_quantity,
                expire_time_ns: order.expire_ns,
                self_trade_group: order.self_trade_group,
                instructions: order.instructions,
                self_trade_prevention: order.self_trade_prevention,
            }),
        }
    }

    /// Returns the stop price, until the order is triggered.
    pub fn stop_price(&self) -> Option<i64> {
        self.attributes?.stop_price.get()
    }
}
