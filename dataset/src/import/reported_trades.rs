//! Journals the trades that the engine does not match, voids broken ones, and totals the volume.

use super::importer::{Importer, leaves};
use super::log_builder::{BOOK_SESSION, TAKER_SESSION};
use super::row::{ABSENT, Finding, MarketRow};
use engine::command::{Command, OptionalSide, ReduceOrder, ReportTrade, Side, TradeKind};
use engine::limits::{PRICE_MAX_TICKS, QUANTITY_MAX_LOTS, TRADES_KEPT};

/// An instrument's traded lots, without busted trades.
#[derive(Clone, Copy, Default)]
pub struct Volume {
    /// The lots of the file's trades, except those in `confirmed`.
    pub(super) stated: i128,
    /// The lots that the engine matched when an order arrived, and that the file has since reported for the resting
    /// and for the incoming orders. A file may report either side, or both.
    pub(super) confirmed: [i128; 2],
    /// The lots of the journal's matched trades.
    pub matched: i128,
    /// The lots of the journal's reported trades.
    pub reported: i128,
    pub(super) last_price: Option<i64>,
}

impl Volume {
    /// Returns the lots of the file's trades.
    pub fn in_file(&self) -> i128 {
        self.stated + self.confirmed[0].max(self.confirmed[1])
    }
}

impl Importer {
    /// Counts lots towards the file's volume.
    pub(super) fn count_volume(&mut self, row: &MarketRow, lots: i64) {
        self.log.volume(row.instrument).stated += i128::from(lots.max(0));
    }

    /// Journals a reported trade at the message's price. Returns false if it is out of the engine's range.
    pub(super) fn report_trade(&mut self, row: &MarketRow, quantity: i64, kind: TradeKind, aggressor: Side) -> bool {
        if quantity < 1 {
            return true;
        }
        let (instrument, mut price, mut session) = (row.instrument, row.price, TAKER_SESSION);
        if price == ABSENT {
            let best = self.best(instrument, Side::Buy).or_else(|| self.best(instrument, Side::Sell));
            let Some(estimate) = self.log.volume(instrument).last_price.or(best) else {
                self.unpriced.entry(instrument).or_default().push((MarketRow { quantity, ..*row }, kind));
                return true;
            };
            (price, session) = (estimate, BOOK_SESSION); // so that a backtest fills no order at this price
            self.report(&MarketRow { price, quantity, ..*row }, Finding::EstimatedPrice);
        }
        let aggressor = match aggressor {
            Side::Buy => OptionalSide::Buy,
            Side::Sell => OptionalSide::Sell,
            Side::NullVal => OptionalSide::Both,
        };
        let trade = ReportTrade { instrument, price, quantity, aggressor, kind, price_offset: row.price_offset as i8 };
        let is_valid = instrument != 0 && (1..=PRICE_MAX_TICKS).contains(&price) && quantity <= QUANTITY_MAX_LOTS;
        let is_accepted = is_valid && self.log.order_command(session, &Command::ReportTrade(trade));
        if is_accepted {
            self.note_match_number(row, quantity);
        }
        is_accepted
    }

    /// Journals the trades without a price that came before the instrument's first price, once there is one.
    pub(super) fn report_unpriced(&mut self, row: &MarketRow) {
        if row.price > 0 {
            for (trade, kind) in self.unpriced.remove(&row.instrument).unwrap_or_default() {
                self.report_trade(&trade, trade.quantity, kind, Side::NullVal);
            }
        }
    }

    /// Takes traded lots off the message's order, if it is live, and returns how many it had. This adds no volume.
    pub(super) fn report_execution(&mut self, row: &MarketRow, lots: i64) -> i64 {
        let Some(order) = self.live(self.key(row)).filter(|_| lots > 0) else { return 0 };
        let reduce = ReduceOrder { orig_cl_ord_id: order.cl_ord_id, quantity: lots.min(leaves(&order)) };
        self.log.order_command(BOOK_SESSION, &Command::ReportExecution(reduce));
        reduce.quantity
    }

    /// Remembers the exchange's number for the last trade, for as long as the engine can bust it.
    pub(super) fn note_match_number(&mut self, row: &MarketRow, lots: i64) {
        if row.match_number != 0 {
            if self.recent_trades.len() == TRADES_KEPT {
                self.recent_trades.pop_front();
            }
            self.recent_trades.push_back(((row.instrument, row.match_number), self.log.engine().last_trade_id(), lots));
        }
    }

    /// Busts the trades with the message's match number.
    pub(super) fn break_trade(&mut self, row: &MarketRow) {
        let mut finding = Finding::BrokenTrade;
        while let Some(index) = self.recent_trades.iter().rposition(|each| each.0 == (row.instrument, row.match_number))
        {
            let (_, trade_id, lots) = self.recent_trades.remove(index).expect("the index was just found");
            self.log.volume(row.instrument).stated -= i128::from(lots);
            if self.log.bust(trade_id) {
                finding = Finding::Busted;
            }
        }
        self.report(row, finding);
    }
}
