//! Finds and cancels stale orders, which left the exchange's book without a message, and restores those that did not.

use super::importer::{Crossing, Importer, is_better, leaves, price_of};
use super::order_ids::OrderKey;
use super::row::{ABSENT, Action, Finding, MarketRow};
use engine::LiveOrder;
use engine::command::{Side, TradingPhase, opposite};

/// Longest delay between a crossing order and the report of its execution.
pub(super) const REPORT_DELAY_MAX_NS: i64 = 1_000_000_000;

impl Importer {
    /// Cancels the orders of one side at `price` or better.
    pub(super) fn remove_stale(&mut self, row: &MarketRow, side: Side, price: i64) {
        while let Some(order) = self.first_at_or_better(row.instrument, side, price) {
            self.cancel_stale(row, &order);
        }
    }

    /// Cancels the orders that rule out a continuous trade of `order`: those with a better price, and those that cross
    /// it. Stops at an order that the same event names later, as in an auction.
    pub(super) fn make_way(&mut self, row: &MarketRow, order: &LiveOrder) {
        if self.is_suspended(row.instrument) && self.is_in_auction(row) {
            return;
        }
        let price = price_of(order);
        let better = if order.side == Side::Buy { price + 1 } else { price - 1 };
        for (side, limit) in [(opposite(order.side), price), (order.side, better)] {
            while let Some(other) = self.first_at_or_better(row.instrument, side, limit) {
                if self.next_message(self.file_key(&other)).is_some_and(|next| next.time_ns == row.time_ns) {
                    return;
                }
                self.cancel_stale(row, &other);
            }
        }
        self.update_phase(row);
    }

    /// Checks a crossing order against the following messages of a file that reports executions. Cancels the crossed
    /// orders if they show that it rested instead of trading, and suspends matching if it traded in an auction.
    pub(super) fn check_cross(&mut self, row: &MarketRow, side: Side) {
        let own = self.next_message((row.instrument, row.order));
        let is_execution = |message: &MarketRow| message.action == Action::Execute as u8;
        while let Some(maker) = self.first_at_or_better(row.instrument, opposite(side), row.price) {
            let reports_trade = |own: MarketRow| {
                let delay_ns = own.time_ns - row.time_ns;
                let price = if own.price == ABSENT { row.price } else { own.price };
                let fits = price != row.price || price == price_of(&maker);
                is_execution(&own) && (delay_ns == 0 || (fits && delay_ns <= REPORT_DELAY_MAX_NS))
            };
            let makers = self.next_message(self.file_key(&maker));
            let is_auction = own.zip(makers).is_some_and(|(own, makers)| {
                let is_one_trade = (own.time_ns, own.price) == (makers.time_ns, makers.price);
                let is_as_matched = own.price == ABSENT || own.is_at(price_of(&maker));
                is_execution(&own) && is_execution(&makers) && is_one_trade && !is_as_matched
            });
            if is_auction {
                self.report(row, Finding::CrossedBook);
                return self.log.set_phase(row.instrument, TradingPhase::PreOpen);
            }
            if own.is_some_and(reports_trade)
                || makers.is_some_and(|next| is_execution(&next) || next.time_ns == row.time_ns)
            {
                return;
            }
            if makers.is_some() || !own.is_some_and(|own| is_execution(&own) || own.quantity == row.quantity) {
                return self.report(row, Finding::UnconfirmedTrade);
            }
            self.cancel_stale(row, &maker);
        }
    }

    /// Reports and cancels a stale order.
    pub(super) fn cancel_stale(&mut self, row: &MarketRow, order: &LiveOrder) {
        let key = self.file_key(order);
        let (price, quantity, side) = (price_of(order), leaves(order), order.side.into());
        let stale = MarketRow { order: key.1, price, quantity, side, time_in_force: 0, ..*row };
        self.report(&stale, Finding::StaleOrder);
        self.cancel(order.cl_ord_id);
        if self.crossing != Crossing::RemoveStale {
            self.stale.set(key, stale);
        }
    }

    /// Enters the message's order again if it was cancelled as stale. Returns true if the message needs nothing more.
    pub(super) fn restore(&mut self, row: &MarketRow, action: Action) -> bool {
        let key = (row.instrument, row.order);
        let Some(stale) = self.stale.get(key).filter(|_| action.changes_order()) else { return false };
        self.stale.remove(key);
        if action == Action::Delete || (action == Action::Reduce && row.quantity >= stale.quantity) {
            return true;
        }
        let side = Side::from(stale.side);
        if self.crossing != Crossing::Match || !self.crosses(row.instrument, side, stale.price) {
            let order = MarketRow { message: row.message, time_ns: row.time_ns, action: Action::Add as u8, ..stale };
            self.report(&order, Finding::RestoredOrder);
            self.add(&order, side);
        } else {
            self.absent_prices.set(key, stale.price);
        }
        false
    }

    /// Returns the next pending change to an order, unless a new order takes its id first.
    pub(super) fn next_message(&self, key: OrderKey) -> Option<MarketRow> {
        let mut named = self.pending.iter().filter(|row| (row.instrument, row.order) == key);
        let next = named.find(|row| row.action != Action::Trade as u8)?;
        Action::of(next.action)?.changes_order().then_some(*next)
    }

    fn file_key(&self, order: &LiveOrder) -> OrderKey {
        (order.instrument, self.aliases.order(order.cl_ord_id))
    }

    fn first_at_or_better(&self, instrument: u32, side: Side, price: i64) -> Option<LiveOrder> {
        let best = self.best(instrument, side).filter(|&best| !is_better(side, price, best))?;
        let first = self.log.engine().queue(instrument, side, best).next()?;
        self.live((instrument, first.cl_ord_id))
    }
}
