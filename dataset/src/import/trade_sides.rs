//! Counts a trade once in a file of order events, which may have a row for either of its orders, or for both.

use super::importer::{Importer, is_better, price_of, side_of};
use super::order_ids::End;
use super::row::{ABSENT, Action, Finding, MarketRow};
use super::stale_orders::REPORT_DELAY_MAX_NS;
use engine::command::{Side, opposite};
use std::collections::BTreeMap;

/// The trading at one price and time.
#[derive(Default)]
pub struct Sides {
    time_ns: i64,
    /// The lots in the rows of buy orders, and of sell orders.
    rows: [i64; 2],
    /// The lots of the journal's trades.
    pub journaled: i64,
    /// True if an order traded while the book was crossed.
    pub is_auction: bool,
}

impl Sides {
    /// Returns the journaled lots that no row has reported yet.
    pub fn unconfirmed(&self) -> i64 {
        (self.journaled - self.rows[0].max(self.rows[1])).max(0)
    }

    /// Adds a row, and returns the lots by which its side exceeds the journal. A row without a side is never taken for
    /// the second row of a trade.
    pub fn add_row(&mut self, side: Side, lots: i64) -> i64 {
        let is_sell = side == Side::Sell || (side == Side::NullVal && self.rows[1] > self.rows[0]);
        let total = &mut self.rows[usize::from(is_sell)];
        *total = total.saturating_add(lots);
        *total - self.journaled
    }
}

/// The [`Sides`] of the latest trades, by instrument, price and price offset.
#[derive(Default)]
pub struct TradeSides {
    time_ns: i64,
    by_price: BTreeMap<(u32, i64, i64), Sides>,
}

impl TradeSides {
    /// Returns the trading at a message's price and time. It includes earlier fills that await their rows.
    pub fn at(&mut self, row: &MarketRow) -> &mut Sides {
        if std::mem::replace(&mut self.time_ns, row.time_ns) != row.time_ns {
            self.by_price.retain(|_, each| each.unconfirmed() > 0 && row.time_ns - each.time_ns <= REPORT_DELAY_MAX_NS);
        }
        let sides = self.by_price.entry((row.instrument, row.price, row.price_offset)).or_default();
        sides.time_ns = row.time_ns;
        sides
    }

    /// Returns true if an auction has traded at a message's price and time.
    pub fn is_auction(&self, row: &MarketRow) -> bool {
        let sides = self.by_price.get(&(row.instrument, row.price, row.price_offset));
        sides.is_some_and(|sides| sides.is_auction && sides.time_ns == row.time_ns)
    }
}

impl Importer {
    /// Returns true if the next executions show that an incoming order traded with other resting orders than the engine
    /// would choose, such as hidden ones. Their rows then make the trades, and the order's rest is entered after them.
    pub(super) fn yield_to_executions(&mut self, row: &MarketRow, side: Side) -> bool {
        let is_execution = |next: &MarketRow| next.action == Action::Execute as u8 && next.quantity > 0;
        let rows = self.pending.iter().copied().enumerate();
        let rows = rows.take_while(|(_, next)| next.time_ns - row.time_ns <= REPORT_DELAY_MAX_NS);
        let rows = rows.filter(|(_, next)| next.instrument == row.instrument);
        let rows = rows.take_while(|(_, next)| next.action != Action::Add as u8).filter(|(_, next)| is_execution(next));
        let (mut own, mut makers): (Vec<_>, Vec<_>) = rows.partition(|(_, next)| next.order == row.order);
        let time_ns = own.first().map_or(row.time_ns, |(_, first)| first.time_ns);
        own.retain(|(_, next)| next.time_ns == time_ns);
        makers.retain(|(_, next)| {
            let is_within_limit =
                row.price == ABSENT || next.price == ABSENT || !is_better(side, next.price, row.price);
            let maker_side = self.live(self.key(next)).map_or(side_of(next), |order| order.side);
            next.time_ns == time_ns && maker_side == opposite(side) && is_within_limit
        });
        let lots_of = |rows: &[(usize, MarketRow)], order: Option<u64>| {
            let rows = rows.iter().filter(|(_, next)| order.is_none_or(|order| next.order == order));
            rows.fold(0, |lots: i64, (_, next)| lots.saturating_add(next.quantity))
        };
        let traded = lots_of(&makers, None);
        let is_complete =
            if own.is_empty() { traded <= row.quantity } else { self.is_same_quantity(traded, lots_of(&own, None)) };
        let Some(&(last, _)) = makers.last().filter(|_| is_complete) else { return false };
        let fills = self.expected_fills(row, side);
        let is_confirmed = |fill: &MarketRow| self.is_same_quantity(fill.quantity, lots_of(&makers, Some(fill.order)));
        let is_whole = self.is_same_quantity(traded, fills.iter().map(|fill| fill.quantity).sum());
        if is_whole && fills.iter().all(is_confirmed) {
            return false;
        }
        for (index, execution) in own {
            self.pending[index].action = 0;
            self.report(&execution, Finding::OtherOrderFirst);
        }
        self.note_end(row, End::Done);
        if traded < row.quantity && !self.is_same_quantity(traded, row.quantity) {
            self.pending.insert(last + 1, MarketRow { time_ns, quantity: row.quantity - traded, ..*row });
        }
        true
    }

    /// Takes an execution's lots from the fills that the engine made when an order arrived. Returns how many.
    pub(super) fn confirm_fills(&mut self, row: &MarketRow) -> i64 {
        let key = self.key(row);
        let Some(fills) = self.unreported.get(key) else { return 0 };
        let lots = self.unreported.confirm(key, row.quantity);
        let as_taker = self.unreported_as_taker.confirm(key, lots);
        if !self.tape.is_given() {
            let confirmed = &mut self.log.volume(row.instrument).confirmed;
            *confirmed = [confirmed[0] + i128::from(lots - as_taker), confirmed[1] + i128::from(as_taker)];
        }
        let price = if row.price == ABSENT { *fills.prices().start() } else { row.price };
        self.sides.at(&MarketRow { price, ..*row }).add_row(side_of(row), lots);
        // A fill between rounded orders can be a few lots below its report, which must not trade a second time.
        if self.has_rounding && lots >= row.quantity - row.quantity / 2 { row.quantity.max(0) } else { lots }
    }

    /// Returns the lots of an execution that are not the other side of a trade in the journal, or of one that the
    /// engine is about to match. `matched` of them have just been matched.
    pub(super) fn new_lots(&mut self, row: &MarketRow, matched: i64) -> i64 {
        let lots = row.quantity.max(0);
        let upcoming = if matched == lots || self.sides.at(row).is_auction { 0 } else { self.upcoming_lots(row) };
        let sides = self.sides.at(row);
        self.log.volume(row.instrument).confirmed[0] += i128::from(sides.unconfirmed().min(lots - matched));
        let new = sides.add_row(side_of(row), lots).saturating_sub(upcoming).clamp(matched, lots);
        sides.journaled = sides.journaled.saturating_add(new);
        new
    }

    /// Returns the lots that resting orders of the other side are about to trade at the message's price and time.
    fn upcoming_lots(&self, row: &MarketRow) -> i64 {
        let event = self.pending.iter().take_while(|next| next.time_ns == row.time_ns && row.side != 0);
        event
            .filter(|next| next.action == Action::Execute as u8 && next.instrument == row.instrument)
            .filter(|next| {
                self.live(self.key(next)).is_some_and(|order| order.side != side_of(row) && row.is_at(price_of(&order)))
            })
            .fold(0, |lots: i64, next| lots.saturating_add(next.quantity.max(0)))
    }
}
