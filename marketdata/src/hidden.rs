//! State from the log that must not be published: untriggered stops and iceberg slice sizes.

use crate::message::Side;
use std::collections::BTreeMap;

/// An untriggered stop order.
#[derive(Clone, Copy, Debug)]
pub struct Stop {
    pub instrument: u32,
    pub side: Side,
    /// Limit price; `None` for a stop (market) order.
    pub price: Option<i64>,
    /// Open quantity in lots.
    pub leaves: i64,
    /// Iceberg slice size; `None` if fully displayed.
    pub display: Option<i64>,
}

/// Untriggered stops and iceberg slice sizes.
#[derive(Debug, Default)]
pub struct HiddenState {
    /// By order id.
    pub stops: BTreeMap<u64, Stop>,
    /// Slice size of each resting iceberg, by order id.
    pub icebergs: BTreeMap<u64, i64>,
}

impl HiddenState {
    /// Returns the displayed quantity of an order that joins a queue.
    pub fn shown_on_join(display: Option<i64>, leaves: i64) -> i64 {
        display.map_or(leaves, |display| display.min(leaves))
    }

    /// Returns the displayed quantity of an order that displayed `shown` and is reduced in place to `leaves`.
    pub fn shown_after_reduce(&self, order_id: u64, shown: i64, leaves: i64) -> i64 {
        if self.is_iceberg(order_id) { shown.min(leaves) } else { leaves }
    }

    pub fn is_iceberg(&self, order_id: u64) -> bool {
        !self.icebergs.is_empty() && self.icebergs.contains_key(&order_id)
    }

    /// Drops the slice size of an order that has ended.
    pub fn forget(&mut self, order_id: u64) {
        if !self.icebergs.is_empty() {
            self.icebergs.remove(&order_id);
        }
    }
}
