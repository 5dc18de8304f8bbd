//! Read-only views of live orders.

use crate::book::ladder::side_of;
use crate::collections::NONE;
use crate::engine::Engine;
use crate::protocol::command::{Attributes, OrdType, Side, TimeInForce};
use crate::protocol::rows::{LiveOrderRow, NO_PRICE};

/// A live order as its owner sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LiveOrder {
    /// Order id, assigned by the engine.
    pub order_id: u64,
    /// Client order id.
    pub cl_ord_id: u64,
    /// Limit price in ticks; `None` for a stop (market) order.
    pub price: Option<i64>,
    /// Stop price in ticks, until the order is triggered.
    pub stop_price: Option<i64>,
    /// Total quantity in lots, including fills.
    pub quantity: i64,
    /// Filled quantity in lots.
    pub filled: i64,
    /// Instrument id.
    pub instrument: u32,
    /// Account given by the client.
    pub account: u32,
    /// Buy or sell.
    pub side: Side,
    /// Order type. A triggered stop-limit order is a limit order.
    pub ord_type: OrdType,
    /// Time in force.
    pub time_in_force: TimeInForce,
    /// The attributes that still apply: no minimum quantity, and no stop price once triggered.
    pub attributes: Attributes,
}

/// The average price is left at 0, for a caller that knows the fills.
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

impl Engine {
    /// Returns a session's live orders, oldest first, including untriggered stops.
    pub fn live_orders_of(&self, session: u32) -> impl Iterator<Item = LiveOrder> + '_ {
        self.walk(self.books.oldest_of(session), |order| order.owner_next).map(|slot| self.live_order(slot))
    }

    /// Returns the order id of a session's live order.
    pub fn order_id_of(&self, session: u32, cl_ord_id: u64) -> Option<u64> {
        self.books.order(session, cl_ord_id).map(|slot| self.books.orders[slot].order_id)
    }

    /// Returns a session's live order.
    pub fn order(&self, session: u32, cl_ord_id: u64) -> Option<LiveOrder> {
        self.books.order(session, cl_ord_id).map(|slot| self.live_order(slot))
    }

    /// Returns the untriggered stops and the icebergs of all sessions, each with its slice size if it has one.
    pub fn hidden_orders(&self) -> impl Iterator<Item = (LiveOrder, Option<i64>)> + '_ {
        self.books.orders.owned().filter(|(_, order)| order.is_special()).filter_map(|(slot, order)| {
            let display = self.books.specials[order.special()].attributes().display_quantity.get();
            (display.is_some() || order.level == NONE).then(|| (self.live_order(slot), display))
        })
    }

    fn live_order(&self, slot: u32) -> LiveOrder {
        let order = &self.books.orders[slot];
        let special = order.is_special().then(|| &self.books.specials[order.special()]);
        let is_untriggered = order.level == NONE;
        let price = match special {
            Some(special) if is_untriggered => (special.ord_type == OrdType::StopLimit).then_some(special.price),
            _ => Some(self.books.ladders.price(order.level)),
        };
        let stop_price = special.filter(|_| is_untriggered).map(|special| special.stop_price);
        LiveOrder {
            order_id: order.order_id,
            cl_ord_id: order.cl_ord_id,
            price,
            stop_price,
            quantity: order.leaves + order.filled(),
            filled: order.filled(),
            instrument: self.books.instrument(slot),
            account: order.account,
            side: side_of(self.books.ladder(slot)),
            ord_type: special.filter(|_| is_untriggered).map_or(OrdType::Limit, |special| special.ord_type),
            time_in_force: special.map_or(TimeInForce::GoodTillCancel, |special| special.time_in_force),
            attributes: Attributes {
                stop_price: stop_price.into(),
                ..special.map_or(Attributes::NONE, |special| special.attributes())
            },
        }
    }
}
