//! Turns the executions of resting orders into trades, and compares the exchange's priority with the engine's.

use super::importer::{Crossing, Importer, leaves, opposite, price_of};
use super::log_builder::{BOOK_SESSION, TAKER_SESSION};
use super::order_ids::End;
use super::row::{ABSENT, Finding, MarketRow};
use engine::LiveOrder;
use engine::command::{Command, NewOrder, OrdType, ReplaceOrder, TimeInForce, TradingPhase};

impl Importer {
    pub(super) fn execute(&mut self, row: &MarketRow) {
        let key = self.key(row);
        // A fill between rounded orders can be a few lots below its report, which must not trade a second time.
        let lots_min = if self.has_rounding { row.quantity - row.quantity / 2 } else { row.quantity };
        if row.quantity > 0 && self.unreported.get(key).is_some_and(|fills| fills.lots >= lots_min) {
            self.unreported.confirm(key, row.quantity);
            self.note_end(row, End::Done);
            return self.report(row, Finding::Reproduced);
        }
        let Some(order) = self.live(key) else {
            let is_hidden = row.order == 0 && self.crossing == Crossing::Match;
            return self.report(row, if is_hidden { Finding::HiddenTrade } else { Finding::ExecutionOfUnknownOrder });
        };
        if self.trade(row, &order) == 0 {
            self.reduce_or_cancel(&order, row.quantity);
        }
        self.note_end(row, End::Done);
    }

    pub(super) fn fill(&mut self, row: &MarketRow) {
        let key = self.key(row);
        let order = self.live(key);
        let is_matching = self.log.engine().phase(row.instrument) == Some(TradingPhase::Continuous);
        let Some((trade, finding)) = self.open_trades.get_mut(&row.instrument) else {
            // Nasdaq's non-printable executions have no trade, because the total of their auction includes them.
            return self.report(row, Finding::AuctionExecution);
        };
        let rests_at_price = order.is_some_and(|order| price_of(&order) == row.price);
        if trade.side == 0 && (!is_matching || (order.is_some() && !rests_at_price)) {
            *finding = Some(Finding::CrossTrade);
            return self.report(row, Finding::AuctionExecution);
        }
        // CME also reports the fill of an aggressor that was resting before it was modified.
        if (trade.order == row.order || trade.side == row.side) && !rests_at_price && trade.side != 0 {
            return;
        }
        *finding = None;
        let Some(order) = order else { return self.report(row, Finding::ExecutionOfUnknownOrder) };
        let traded = self.trade(row, &order);
        if traded > 0 {
            self.unreported.add(key, traded, price_of(&order));
        }
    }

    /// Reports an instrument's last trade, unless its fills were reported instead.
    pub(super) fn close_trade(&mut self, instrument: u32) {
        if let Some((trade, Some(finding))) = self.open_trades.remove(&instrument) {
            self.report(&trade, finding);
        }
    }

    /// If possible, sends an aggressor that fills this order and no other. Returns the lots traded.
    fn trade(&mut self, row: &MarketRow, order: &LiveOrder) -> i64 {
        let (instrument, side, price) = (row.instrument, order.side, price_of(order));
        let is_at_order_price = row.price == ABSENT || row.price == price;
        if is_at_order_price && row.quantity > 0 && !self.halted.contains(&instrument) {
            self.make_way(row, order);
        }
        if self.log.engine().phase(instrument) != Some(TradingPhase::Continuous) {
            self.report(row, Finding::WhileNotMatching);
            return 0;
        }
        if row.quantity < 1 || self.best(instrument, side) != Some(price) {
            self.report(row, if row.quantity < 1 { Finding::OutOfRange } else { Finding::BetterPriceOpen });
            return 0;
        }
        let finding = match self.move_to_front(order) {
            true => Finding::OtherOrderFirst,
            false if !is_at_order_price => Finding::OtherPrice,
            false if row.quantity > leaves(order) => Finding::AboveOpenQuantity,
            false => Finding::Reproduced,
        };
        self.report(row, finding);
        self.last_taker += 1;
        let taker = NewOrder {
            cl_ord_id: self.last_taker,
            price: Some(price),
            quantity: row.quantity.min(leaves(order)),
            instrument,
            account: 0,
            side: opposite(side),
            ord_type: OrdType::Limit,
            time_in_force: TimeInForce::ImmediateOrCancel,
        };
        self.log.order_command(TAKER_SESSION, &Command::New(taker));
        taker.quantity
    }

    /// Moves the orders ahead of this one to the end of their queue. Returns false if there are none.
    fn move_to_front(&mut self, order: &LiveOrder) -> bool {
        let (engine, price) = (self.log.engine(), price_of(order));
        let ahead =
            engine.queue(order.instrument, order.side, price).take_while(|other| other.order_id != order.order_id);
        let ahead = Vec::from_iter(ahead.filter_map(|other| engine.order(BOOK_SESSION, other.cl_ord_id)));
        for other in &ahead {
            // Raising and then restoring the quantity costs the order its priority, but keeps its ids.
            for quantity in [other.quantity + 1, other.quantity] {
                let replace =
                    ReplaceOrder { cl_ord_id: other.cl_ord_id, orig_cl_ord_id: other.cl_ord_id, price, quantity };
                self.log.order_command(BOOK_SESSION, &Command::Replace(replace));
            }
        }
        !ahead.is_empty()
    }
}
