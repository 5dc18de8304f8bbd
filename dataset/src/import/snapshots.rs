//! Clears a book, except for the orders that the following snapshot repeats.
//!
//! Entering those again would put them behind a strategy's orders, and offer it the lots that it has taken already.

use super::importer::{Crossing, Importer, leaves, price_of, side_of};
use super::row::{Action, MarketRow};
use engine::command::Side;
use std::collections::{BTreeMap, BTreeSet};

impl Importer {
    pub(super) fn clear(&mut self, row: &MarketRow) {
        let kept = self.take_repeated_orders(row);
        self.clear_except(row.instrument, &kept);
        self.cleared.insert(row.instrument);
    }

    /// Ends a day whose orders do not outlive it. The next day uses their ids and its match numbers again.
    pub(super) fn clear_day(&mut self) {
        for instrument in self.statuses.instruments() {
            self.clear_except(instrument, &BTreeSet::new());
        }
        (self.aliases, self.absent_prices, self.recent_trades) = Default::default();
    }

    fn clear_except(&mut self, instrument: u32, kept: &BTreeSet<u64>) {
        for side in [Side::Buy, Side::Sell] {
            for (price, ..) in Vec::from_iter(self.log.engine().levels(instrument, side, usize::MAX)) {
                let queue = self.queue(instrument, side, price);
                queue.into_iter().filter(|id| !kept.contains(id)).for_each(|id| self.cancel(id));
            }
        }
        self.unreported.clear(instrument);
        self.stale.clear(instrument);
    }

    /// Returns true if a message begins a snapshot without a clear, as in older DBN files, and repeats an order.
    /// The snapshot's other repetitions are dropped too.
    pub(super) fn skip_repetition(&mut self, row: &MarketRow) -> bool {
        if self.crossing != Crossing::Suspend {
            return false;
        }
        let run = (row.action == Action::Add as u8).then_some((row.instrument, row.time_ns));
        let is_first = std::mem::replace(&mut self.run_of_adds, run) != run && run.is_some();
        let mut rest = self.pending.iter().take_while(|next| continues(row, next));
        if !is_first || !rest.any(|next| self.live(self.key(next)).is_some()) {
            return false;
        }
        self.pending.push_front(*row);
        self.take_repeated_orders(row);
        self.pending.pop_front().is_some_and(|first| first.action == 0)
    }

    /// Drops the snapshot's messages that repeat the front of each queue, and returns their client order ids.
    /// An order that has become smaller keeps its place too.
    fn take_repeated_orders(&mut self, first: &MarketRow) -> BTreeSet<u64> {
        let (mut kept, mut queues) = (BTreeSet::new(), BTreeMap::new());
        for index in 0..self.pending.len() {
            let row = self.pending[index];
            let (instrument, side) = (row.instrument, side_of(&row));
            let may_trade = || self.crossing == Crossing::Match && self.crosses(instrument, side, row.price);
            if !continues(first, &row) || side == Side::NullVal || row.price < 1 || may_trade() {
                break;
            }
            let same = self.live(self.key(&row));
            let same = same.filter(|order| price_of(order) == row.price && (1..=leaves(order)).contains(&row.quantity));
            let queue = queues.entry((row.side, row.price));
            let queue = queue.or_insert_with(|| self.queue(instrument, side, row.price).into_iter());
            // A miss exhausts the queue, so that the later orders are entered behind this one.
            if let Some(id) = queue.find(|&id| same.is_some_and(|order| order.cl_ord_id == id)) {
                kept.insert(id);
                same.inspect(|order| self.reduce_or_cancel(order, leaves(order) - row.quantity));
                self.pending[index].action = 0;
            }
        }
        kept
    }
}

fn continues(first: &MarketRow, next: &MarketRow) -> bool {
    (next.action, next.instrument, next.time_ns) == (Action::Add as u8, first.instrument, first.time_ns)
}
