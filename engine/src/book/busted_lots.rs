//! The busted lots of live orders. An order's filled quantity includes them, but a gateway's reports do not.

use crate::book::books::Books;
use crate::collections::NONE;
use crate::venue::busts::Trade;
use std::collections::BTreeMap;

/// Order id and busted lots, by slot. An entry outlives its order, so that ending an order costs nothing here.
#[derive(Debug, Default)]
pub(crate) struct BustedLots(BTreeMap<u32, (u64, i64)>);

impl BustedLots {
    /// Returns the busted lots of the live order in `slot`.
    pub fn of(&self, books: &Books, slot: u32) -> i64 {
        self.0.get(&slot).filter(|(order_id, _)| *order_id == books.orders[slot].order_id).map_or(0, |(_, lots)| *lots)
    }

    pub fn add(&mut self, books: &Books, slot: u32, lots: i64) {
        self.0.insert(slot, (books.orders[slot].order_id, self.of(books, slot) + lots));
    }

    /// Counts a busted trade for those of its orders that are live.
    pub fn count(&mut self, books: &mut Books, trade: &Trade) {
        for side in [trade.taker, trade.maker] {
            if let Some(slot) = books.order_by_id(side.session, side.order_id) {
                self.add(books, slot, trade.quantity);
            }
        }
    }

    /// Returns the order id, session and busted lots of each live order that has any, by order id.
    pub fn live(&self, books: &Books) -> Vec<(u64, u32, i64)> {
        let mut live = Vec::from_iter(self.0.iter().filter_map(|(&slot, &(order_id, lots))| {
            let order = &books.orders[slot];
            (order.order_id == order_id && order.owner != NONE).then_some((order_id, order.session, lots))
        }));
        live.sort_unstable();
        live
    }
}
