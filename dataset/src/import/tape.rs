//! Makes the journal's trades those of the tape: a second file, which lists the exchange's trades.

use super::importer::{Importer, is_better, leaves, price_of};
use super::order_ids::{End, OrderKey};
use super::row::{Action, Finding, MarketRow};
use super::stale_orders::REPORT_DELAY_MAX_NS;
use engine::command::{Side, TimeInForce, TradeKind, opposite};
use std::collections::BTreeSet;

/// Tolerance for rounded quantities. An order's last fill has the rounding errors of all its counterparties.
const ROUNDING_LOTS_MAX: i64 = 3;

/// The exchange's trades in time order. `order` and `new_order` are a trade's two orders, or 0 if they are unknown.
#[derive(Default)]
pub struct Tape {
    trades: Vec<MarketRow>,
    /// The indices of the trades that are not in the journal yet.
    open: BTreeSet<usize>,
    /// The indices of the trades of each order.
    by_order: BTreeSet<(OrderKey, usize)>,
}

impl Tape {
    pub fn is_given(&self) -> bool {
        !self.trades.is_empty()
    }

    /// Returns the open trades up to `until_ns` that name the message's order, or have its time and name no order.
    fn trades_of(&self, row: &MarketRow, until_ns: i64) -> Vec<usize> {
        let key = (row.instrument, row.order);
        let named = self.by_order.range((key, 0)..=(key, usize::MAX)).map(|&(_, index)| index);
        let named = named.filter(|index| self.open.contains(index) && self.trades[*index].time_ns <= until_ns);
        let due = self.open.iter().copied().take_while(|&index| self.trades[index].time_ns <= row.time_ns);
        let is_unnamed = |trade: &MarketRow| is_anonymous(trade) && trade.instrument == row.instrument;
        named.chain(due.filter(|&index| is_unnamed(&self.trades[index]))).collect()
    }
}

fn is_anonymous(trade: &MarketRow) -> bool {
    orders_of(trade) == [0, 0]
}

fn orders_of(trade: &MarketRow) -> [u64; 2] {
    [trade.order, trade.new_order]
}

impl Importer {
    /// Sets the exchange's trades, in time order, before the first message.
    pub fn set_tape(&mut self, trades: &[MarketRow]) {
        self.tape = Tape { trades: trades.to_vec(), open: (0..trades.len()).collect(), by_order: BTreeSet::new() };
        for (index, trade) in trades.iter().enumerate() {
            self.count_volume(trade, trade.quantity);
            self.has_rounding |= trade.finding == Finding::RoundedQuantity as u8;
            if !is_anonymous(trade) {
                self.tape.by_order.extend(orders_of(trade).map(|order| ((trade.instrument, order), index)));
            }
        }
    }

    /// Journals the trades before a message, and those that the message shows as a change of its order.
    pub(super) fn follow_tape(&mut self, row: &MarketRow, action: Action) {
        self.play_tape(Some(row), |_, trade| trade.time_ns < row.time_ns);
        let Some(order) = self.live(self.key(row)).filter(|_| action.changes_order()) else { return };
        // A change that crosses the book is an incoming order, and one after a fill only reports that fill.
        if (action == Action::Modify && row.price > 0 && self.crosses(row.instrument, order.side, row.price))
            || (action != Action::Delete && self.unreported.lots(self.key(row)) > 0)
        {
            return;
        }
        let lots = match action {
            Action::Modify => leaves(&order).saturating_sub(row.quantity),
            Action::Delete => leaves(&order),
            _ => row.quantity,
        };
        let ends_or_trades = matches!(action, Action::Delete | Action::Execute);
        for index in self.tape.trades_of(row, row.time_ns + REPORT_DELAY_MAX_NS) {
            let trade = self.tape.trades[index];
            let is_shown = trade.is_at(price_of(&order)) && self.is_same_quantity(trade.quantity, lots);
            if is_shown || (!is_anonymous(&trade) && (trade.time_ns <= row.time_ns || ends_or_trades)) {
                if !is_shown && self.awaits_order(&trade, None) {
                    return;
                }
                self.play_tape(None, |earlier, trade| earlier < index && trade.time_ns <= row.time_ns);
                self.advance(row);
                self.journal_trade(index, Some(row.order));
                if is_shown {
                    return;
                }
            }
        }
    }

    /// Journals the first open trades while they are due, except those whose incoming order is about to arrive.
    pub(super) fn play_tape(&mut self, next: Option<&MarketRow>, is_due: impl Fn(usize, &MarketRow) -> bool) {
        let due = self.tape.open.iter().copied().take_while(|&index| is_due(index, &self.tape.trades[index]));
        for index in Vec::from_iter(due) {
            let trade = self.tape.trades[index];
            if !self.awaits_order(&trade, next) {
                self.advance(&trade);
                self.journal_trade(index, None);
            }
        }
    }

    fn awaits_order(&self, trade: &MarketRow, next: Option<&MarketRow>) -> bool {
        let soon = next.into_iter().chain(&self.pending);
        let mut soon =
            soon.take_while(|row| !is_anonymous(trade) && row.time_ns - trade.time_ns <= REPORT_DELAY_MAX_NS);
        soon.any(|row| {
            row.action == Action::Add as u8
                && row.instrument == trade.instrument
                && orders_of(trade).contains(&row.order)
        })
    }

    pub(super) fn is_same_quantity(&self, lots: i64, other: i64) -> bool {
        lots.abs_diff(other) <= if self.has_rounding { ROUNDING_LOTS_MAX as u64 } else { 0 }
    }

    /// Returns the open trades in which the message's order can be the incoming one.
    fn trades_on_entry(&self, row: &MarketRow) -> Vec<usize> {
        let mut trades = self.tape.trades_of(row, row.time_ns + REPORT_DELAY_MAX_NS);
        trades.retain(|&index| !self.awaits_order(&self.tape.trades[index], None));
        trades
    }

    /// Returns the fills that an incoming order would get, each with the id of its resting order.
    pub(super) fn expected_fills(&self, row: &MarketRow, side: Side) -> Vec<MarketRow> {
        let (engine, mut rest) = (self.log.engine(), row.quantity);
        let prices = engine.levels(row.instrument, opposite(side), usize::MAX).map(|(price, ..)| price);
        let prices = prices.take_while(|&price| row.price < 0 || !is_better(side, price, row.price));
        let makers =
            prices.flat_map(|price| engine.queue(row.instrument, opposite(side), price).map(move |it| (price, it)));
        let fills = Vec::from_iter(makers.map_while(|(price, maker)| {
            let quantity = rest.min(maker.leaves);
            rest -= quantity;
            (quantity > 0).then(|| MarketRow { order: self.aliases.order(maker.cl_ord_id), price, quantity, ..*row })
        }));
        if rest > 0 && TimeInForce::from(row.time_in_force) == TimeInForce::FillOrKill { Vec::new() } else { fills }
    }

    fn is_same_trade(&self, index: usize, fill: &MarketRow) -> bool {
        let trade = &self.tape.trades[index];
        trade.is_at(fill.price)
            && self.is_same_quantity(trade.quantity, fill.quantity)
            && (is_anonymous(trade) || orders_of(trade).contains(&fill.order))
    }

    /// Returns true if the engine may match an incoming order, because its fills are the order's next trades on the
    /// tape. Those then count as journaled.
    pub(super) fn claim_trades(&mut self, row: &MarketRow, side: Side) -> bool {
        let (fills, trades) = (self.expected_fills(row, side), self.trades_on_entry(row));
        let Some(first) = fills.first() else { return true };
        let is_unrelated =
            |&&index: &&usize| is_anonymous(&self.tape.trades[index]) && !self.is_same_trade(index, first);
        let trades = Vec::from_iter(trades.iter().skip_while(is_unrelated).take(fills.len()).copied());
        if trades.len() < fills.len()
            || !trades.iter().zip(&fills).all(|(&index, fill)| self.is_same_trade(index, fill))
        {
            return false;
        }
        let earlier = self.tape.open.range(..trades[0]).copied();
        // A trade of a resting order is left for later, because it would change the fills.
        let is_hidden = |trade: &MarketRow| {
            orders_of(trade).iter().all(|&id| self.live(self.key(&MarketRow { order: id, ..*trade })).is_none())
        };
        let is_due =
            |trade: &MarketRow| trade.time_ns <= row.time_ns && is_hidden(trade) && !self.awaits_order(trade, None);
        for index in Vec::from_iter(earlier.filter(|&index| is_due(&self.tape.trades[index]))) {
            self.advance(&MarketRow { instrument: self.tape.trades[index].instrument, ..*row });
            self.journal_trade(index, None);
        }
        trades.iter().for_each(|index| _ = self.tape.open.remove(index));
        true
    }

    /// Journals the tape's trades of an incoming order that the engine would match differently. Returns the lots that
    /// can then enter the book without a trade.
    pub(super) fn trade_as_on_tape(&mut self, row: &MarketRow, side: Side, may_rest: bool) -> i64 {
        let (trades, mut rest) = (self.trades_on_entry(row), row.quantity);
        for fill in self.expected_fills(row, side) {
            if !trades.iter().any(|&index| self.is_same_trade(index, &fill)) {
                self.report(&fill, Finding::TradeNotInFile);
            }
        }
        for index in trades {
            let trade = self.tape.trades[index];
            if !is_anonymous(&trade) || trade.quantity <= rest {
                let first = self.log.engine().queue(row.instrument, opposite(side), trade.price).next();
                self.journal_trade(index, first.map(|maker| self.aliases.order(maker.cl_ord_id)));
                rest = rest.saturating_sub(trade.quantity);
            }
        }
        let own = self.next_message((row.instrument, row.order));
        let ends_at_once = own.is_some_and(|own| own.action == Action::Delete as u8 && own.time_ns == row.time_ns);
        if may_rest && !ends_at_once && rest > 0 && !self.is_same_quantity(rest, 0) {
            self.remove_stale(row, opposite(side), row.price);
            return rest;
        }
        self.note_end(row, End::Done);
        0
    }

    /// Journals a trade: matched if one of its orders rests at its price, and else reported. `maker` stands in for the
    /// orders of a trade that names none.
    fn journal_trade(&mut self, index: usize, maker: Option<u64>) {
        let trade = self.tape.trades[index];
        self.tape.open.remove(&index);
        self.report(&trade, Finding::TradeNotReproduced);
        let orders = if is_anonymous(&trade) { [maker, None] } else { orders_of(&trade).map(Some) };
        let (mut matched, mut kind) = (0, TradeKind::Hidden);
        for row in orders.into_iter().flatten().map(|order| MarketRow { order, ..trade }) {
            let mut own = 0;
            if let Some(order) = self.live(self.key(&row)).filter(|_| matched == 0) {
                own = self.trade(&row, &order).0;
                (matched, kind) = (own, if own > 0 { TradeKind::Iceberg } else { TradeKind::Other });
            }
            self.report_execution(&row, trade.quantity - own);
            self.unreported.add(self.key(&row), trade.quantity, trade.price, trade.time_ns);
        }
        self.report_trade(&trade, trade.quantity - matched, kind, Side::NullVal);
    }
}
