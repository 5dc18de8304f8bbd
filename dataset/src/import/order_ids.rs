//! The importer's order state outside the engine's book: id aliases and unreported fills.

use std::collections::{BTreeMap, VecDeque};
use std::ops::RangeInclusive;

/// An instrument id and an order id.
pub type OrderKey = (u32, u64);

/// Capacity of each generation of [`RecentOrders`]. A feed reports a fill within this many fills of other orders;
/// a file of plain orders never reports fills.
const UNREPORTED_ORDERS_MAX: usize = 1 << 16;
/// An order's fills whose quantities are kept. The report of an earlier one counts as that of another fill.
const SIZES_MAX: usize = 1 << 10;

/// Substitute client order ids for orders whose id in the file is 0, or is in use in another instrument.
#[derive(Default)]
pub struct Aliases {
    by_order: BTreeMap<OrderKey, u64>,
    by_alias: BTreeMap<u64, u64>,
    issued: u64,
    /// The number of aliases that the last [`Aliases::prune`] kept.
    kept: usize,
}

impl Aliases {
    /// Returns the client order id of one of the file's orders.
    pub fn cl_ord_id(&self, order: OrderKey) -> u64 {
        self.by_order.get(&order).copied().unwrap_or(order.1)
    }

    /// Returns the file's id for a client order id.
    pub fn order(&self, cl_ord_id: u64) -> u64 {
        self.by_alias.get(&cl_ord_id).copied().unwrap_or(cl_ord_id)
    }

    /// Gives an order an alias that has not been issued before.
    pub fn issue(&mut self, order: OrderKey) -> u64 {
        self.remove(order);
        self.issued += 1;
        let alias = u64::MAX - self.issued;
        self.by_order.insert(order, alias);
        self.by_alias.insert(alias, order.1);
        alias
    }

    pub fn remove(&mut self, order: OrderKey) {
        if let Some(alias) = self.by_order.remove(&order) {
            self.by_alias.remove(&alias);
        }
    }

    /// Drops the aliases that are not needed, whenever their number has doubled.
    pub fn prune(&mut self, is_needed: impl Fn(OrderKey) -> bool) {
        if self.by_order.len() > 2 * self.kept {
            self.by_order.retain(|&(instrument, _), alias| {
                is_needed((instrument, *alias)) || self.by_alias.remove(alias).is_none()
            });
            self.kept = self.by_order.len();
        }
    }
}

/// An order's fills that the engine has executed but the file has not yet reported.
#[derive(Clone)]
pub struct Unreported {
    /// The total quantity of the fills.
    pub lots: i64,
    /// The time of the last one.
    pub time_ns: i64,
    /// The quantities of the last [`SIZES_MAX`] fills, oldest first.
    sizes: VecDeque<i64>,
    lowest_price: i64,
    highest_price: i64,
}

impl Unreported {
    /// Returns the range of the fill prices.
    pub fn prices(&self) -> RangeInclusive<i64> {
        self.lowest_price..=self.highest_price
    }

    /// Returns the quantity of the last fill, of the last two, and so on.
    pub fn totals_from_last(&self) -> impl Iterator<Item = i64> + '_ {
        self.sizes.iter().rev().scan(0, |total: &mut i64, lots| {
            *total = total.saturating_add(*lots);
            Some(*total)
        })
    }

    /// Returns these fills with only `lots` of them unreported.
    pub fn with_lots(self, lots: i64) -> Self {
        Self { lots, ..self }
    }
}

/// A value for each of the orders that were stored most recently.
pub struct RecentOrders<V> {
    newer: BTreeMap<OrderKey, V>,
    older: BTreeMap<OrderKey, V>,
}

impl<V> Default for RecentOrders<V> {
    fn default() -> Self {
        Self { newer: BTreeMap::new(), older: BTreeMap::new() }
    }
}

impl<V: Clone> RecentOrders<V> {
    pub fn get(&self, key: OrderKey) -> Option<V> {
        self.find(key).cloned()
    }

    fn find(&self, key: OrderKey) -> Option<&V> {
        self.newer.get(&key).or_else(|| self.older.get(&key))
    }

    pub fn remove(&mut self, key: OrderKey) -> Option<V> {
        self.newer.remove(&key).or(self.older.remove(&key))
    }

    pub fn set(&mut self, key: OrderKey, value: V) {
        if self.newer.len() == UNREPORTED_ORDERS_MAX {
            self.older = std::mem::take(&mut self.newer);
        }
        self.newer.insert(key, value);
    }

    /// Forgets the orders of an instrument.
    pub fn clear(&mut self, instrument: u32) {
        for orders in [&mut self.newer, &mut self.older] {
            let keys = Vec::from_iter(orders.range((instrument, 0)..=(instrument, u64::MAX)).map(|(key, _)| *key));
            keys.iter().for_each(|key| _ = orders.remove(key));
        }
    }
}

/// The [`Unreported`] fills of the most recently filled orders, by client order id.
pub type UnreportedFills = RecentOrders<Unreported>;

impl UnreportedFills {
    /// Adds a fill.
    pub fn add(&mut self, key: OrderKey, lots: i64, price: i64, time_ns: i64) {
        let none =
            || Unreported { lots: 0, time_ns, sizes: VecDeque::new(), lowest_price: price, highest_price: price };
        let Unreported { lots: before, mut sizes, lowest_price, highest_price, .. } =
            self.remove(key).unwrap_or_else(none);
        if sizes.len() == SIZES_MAX {
            sizes.pop_front();
        }
        sizes.push_back(lots);
        let (lowest_price, highest_price) = (lowest_price.min(price), highest_price.max(price));
        self.set(key, Unreported { lots: before.saturating_add(lots), time_ns, sizes, lowest_price, highest_price });
    }

    /// Returns the unreported lots of an order.
    pub fn lots(&self, key: OrderKey) -> i64 {
        self.find(key).map_or(0, |fills| fills.lots)
    }

    /// Marks up to `quantity` filled lots of an order as reported by the file, and returns how many.
    pub fn confirm(&mut self, key: OrderKey, quantity: i64) -> i64 {
        let Some(mut fills) = self.remove(key) else { return 0 };
        let confirmed = quantity.clamp(0, fills.lots);
        fills.lots -= confirmed;
        if fills.lots > 0 {
            self.set(key, fills);
        }
        confirmed
    }
}

/// The cause of an order's end.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum End {
    /// The file has removed the order.
    Deleted,
    /// The order could not rest, or its executions left nothing. The file may still remove it.
    Done,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_never_reports_fills_or_ends_orders_takes_bounded_memory() {
        let (mut fills, mut aliases) = (UnreportedFills::default(), Aliases::default());
        let first = aliases.issue((1, 0));
        for order in 1..=3 * UNREPORTED_ORDERS_MAX as u64 {
            fills.add((1, order), 5, 100, 0);
            assert!(fills.get((1, order.saturating_sub(UNREPORTED_ORDERS_MAX as u64).max(1))).is_some());
            aliases.prune(|(_, alias)| alias == first);
            aliases.issue((1, order));
        }
        assert!(fills.newer.len() + fills.older.len() <= 2 * UNREPORTED_ORDERS_MAX);
        assert!(aliases.by_order.len() + aliases.by_alias.len() <= 6);
        assert_eq!((aliases.cl_ord_id((1, 0)), aliases.order(first)), (first, 0));
    }
}
