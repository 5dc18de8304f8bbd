//! Turns the executions of resting orders into trades, and compares the exchange's priority with the engine's.

use super::importer::{Crossing, Importer, leaves, price_of, side_of};
use super::log_builder::{BOOK_SESSION, TAKER_SESSION};
use super::order_ids::End;
use super::row::{ABSENT, Action, Finding, MarketRow};
use engine::LiveOrder;
use engine::command::{Command, NewOrder, OrdType, ReplaceOrder, Side, TimeInForce, TradeKind, TradingPhase, opposite};

/// A trade whose fills may still arrive.
#[derive(Clone, Copy)]
pub struct OpenTrade {
    row: MarketRow,
    /// The lots that no fill has matched, and their kind.
    rest: i64,
    /// The part of `rest` that filled orders which may be older than the file.
    unknown: i64,
    kind: TradeKind,
}

impl OpenTrade {
    pub fn has_aggressor(&self) -> bool {
        self.row.side != 0
    }
}

impl Importer {
    /// Imports an execution, which is both a trade and a change of its order.
    pub(super) fn execute(&mut self, row: &MarketRow) {
        let confirmed = self.confirm_fills(row);
        let rest = MarketRow { quantity: row.quantity.max(0) - confirmed, ..*row };
        let finding = match self.live(self.key(row)) {
            _ if confirmed > 0 && rest.quantity == 0 => Finding::Reproduced,
            Some(_) if self.tape.is_given() => {
                self.report_execution(row, rest.quantity);
                Finding::TradeNotInFile
            }
            Some(order) => self.execute_live(&rest, &order),
            None if confirmed > 0 => self.trade_unmatched(&rest, 0, Finding::AboveOpenQuantity),
            None if row.order == 0 && self.crossing == Crossing::Match => {
                self.trade_unmatched(row, 0, Finding::HiddenTrade)
            }
            None => {
                let known = self.absent_prices.get((row.instrument, row.order)).filter(|_| row.price == ABSENT);
                let row = MarketRow { price: known.unwrap_or(row.price), ..*row };
                self.trade_unmatched(&row, 0, Finding::ExecutionOfUnknownOrder)
            }
        };
        self.report(row, finding);
        if !matches!(finding, Finding::HiddenTrade | Finding::ExecutionOfUnknownOrder) {
            self.note_end(row, End::Done);
        }
    }

    fn execute_live(&mut self, row: &MarketRow, order: &LiveOrder) -> Finding {
        let price = if row.price == ABSENT { price_of(order) } else { row.price };
        let row = &MarketRow { price, side: order.side.into(), ..*row };
        if row.quantity > leaves(order) {
            self.absent_prices.set((row.instrument, row.order), price_of(order));
        }
        let is_auction = self.crossing == Crossing::Match && self.sides.at(row).is_auction;
        let (matched, finding) = if is_auction { (0, Finding::WhileNotMatching) } else { self.trade(row, order) };
        if finding == Finding::WhileNotMatching {
            self.sides.at(row).is_auction = true;
        }
        self.report_execution(row, row.quantity - matched);
        self.trade_unmatched(row, matched, finding)
    }

    /// Counts a message's trade, and journals the lots beyond the `matched` ones. Returns the finding for the report.
    pub(super) fn trade_unmatched(&mut self, row: &MarketRow, matched: i64, finding: Finding) -> Finding {
        if self.tape.is_given() {
            return finding;
        }
        let lots = if self.crossing == Crossing::Match { self.new_lots(row, matched) } else { row.quantity };
        self.count_volume(row, lots);
        let aggressor = if side_of(row) == Side::NullVal { Side::NullVal } else { opposite(side_of(row)) };
        let (kind, aggressor) = match finding {
            Finding::CrossTrade => (TradeKind::Auction, Side::NullVal),
            Finding::WhileNotMatching if self.crossing == Crossing::Match => (TradeKind::Auction, Side::NullVal),
            // A file of order events does not say whether the row is that of the resting order.
            _ if self.crossing == Crossing::Match && matched == 0 => (kind_of(finding), Side::NullVal),
            _ => (kind_of(finding), aggressor),
        };
        if self.report_trade(row, lots - matched, kind, aggressor) { finding } else { Finding::OutOfRange }
    }

    /// Imports a trade whose fills follow. It alone states the price and the volume.
    pub(super) fn open_trade(&mut self, row: &MarketRow) {
        self.count_volume(row, row.quantity);
        // An auction's fills may precede its total, and it has none if none of its orders was visible.
        let is_waiting = self.is_suspended(row.instrument) && !self.statuses.is_closed(row.instrument);
        let is_reopening = is_waiting && !self.is_crossed(row.instrument);
        let is_auction = row.side == 0 && (is_reopening || self.sides.is_auction(row));
        let kind = if is_auction { TradeKind::Auction } else { TradeKind::Hidden };
        self.open_trades.insert(row.instrument, OpenTrade { row: *row, rest: row.quantity, unknown: 0, kind });
    }

    pub(super) fn fill(&mut self, row: &MarketRow) {
        let matched = self.match_fill(row);
        let lots = matched + self.report_execution(row, row.quantity - matched);
        if lots > 0 {
            self.unreported.add(self.key(row), lots, row.price, row.time_ns);
        }
    }

    /// Matches a fill as a part of the open trade, if possible. Returns the lots matched.
    fn match_fill(&mut self, row: &MarketRow) -> i64 {
        let order = self.live(self.key(row));
        let is_matching = self.log.engine().phase(row.instrument) == Some(TradingPhase::Continuous);
        let Some(&OpenTrade { row: trade, rest, mut unknown, mut kind }) = self.open_trades.get(&row.instrument) else {
            // Nasdaq's non-printable executions have no trade, because the total of their auction includes them.
            self.sides.at(row).is_auction = true;
            self.report(row, Finding::AuctionExecution);
            return 0;
        };
        let rests_at_price = order.is_some_and(|order| row.is_at(price_of(&order)));
        let is_auction = trade.side == 0 && (!is_matching || (order.is_some() && !rests_at_price));
        let (matched, finding) = match order {
            _ if is_auction || kind == TradeKind::Auction => (0, Finding::AuctionExecution),
            // CME also reports the fill of an aggressor that was resting before it was modified.
            _ if (trade.order == row.order || trade.side == row.side) && !rests_at_price && trade.side != 0 => {
                return 0;
            }
            None => (0, Finding::ExecutionOfUnknownOrder),
            Some(_) if rest == 0 => (0, Finding::AuctionExecution),
            Some(order) => self.trade(&MarketRow { quantity: row.quantity.min(rest), ..trade }, &order),
        };
        self.report(row, finding);
        if finding == Finding::ExecutionOfUnknownOrder {
            let is_hidden = row.order == 0 || self.cleared.contains(&row.instrument);
            unknown = unknown.saturating_add(if is_hidden { 0 } else { row.quantity.max(0) });
        } else if matched != row.quantity && rest != 0 {
            kind = kind_of(finding);
        }
        self.open_trades.insert(row.instrument, OpenTrade { row: trade, rest: rest - matched, unknown, kind });
        matched
    }

    /// Journals the unmatched lots of the open trade, unless another of its fills follows `last`.
    pub(super) fn close_trade(&mut self, last: &MarketRow) {
        let Some(&OpenTrade { row, rest, unknown, kind }) = self.open_trades.get(&last.instrument) else { return };
        let event = self.later_messages().take_while(|next| next.time_ns == row.time_ns);
        let actions = event.filter(|next| next.instrument == row.instrument).filter_map(|next| Action::of(next.action));
        if actions.take_while(|&action| action != Action::Trade).any(|action| action == Action::Fill) {
            return;
        }
        self.open_trades.remove(&row.instrument);
        let unknown = if kind == TradeKind::Auction { 0 } else { unknown.min(rest.max(0)) };
        let parts = [(unknown, TradeKind::Other), (rest - unknown, kind)];
        match (parts.into_iter().all(|(lots, kind)| self.report_trade(&row, lots, kind, side_of(&row))), kind) {
            (false, _) => self.report(&row, Finding::OutOfRange),
            (true, TradeKind::Auction) => self.report(&row, Finding::CrossTrade),
            (true, TradeKind::Hidden) if rest == row.quantity && unknown == 0 => {
                self.report(&row, Finding::HiddenTrade)
            }
            _ => {}
        }
    }

    /// If possible, sends an aggressor that fills this order and no other. Returns the lots traded, and the finding.
    pub(super) fn trade(&mut self, row: &MarketRow, order: &LiveOrder) -> (i64, Finding) {
        let (instrument, side, price) = (row.instrument, order.side, price_of(order));
        let is_at_order_price = row.price == ABSENT || row.is_at(price);
        if is_at_order_price && row.quantity > 0 && self.statuses.is_trading(instrument) && !self.depth.is_given {
            self.make_way(row, order);
        }
        if self.log.engine().phase(instrument) != Some(TradingPhase::Continuous) {
            return (0, Finding::WhileNotMatching);
        }
        if row.quantity < 1 || self.best(instrument, side) != Some(price) {
            return (0, if row.quantity < 1 { Finding::OutOfRange } else { Finding::BetterPriceOpen });
        }
        if !is_at_order_price {
            return (0, Finding::OtherPrice);
        }
        let finding = match self.move_to_front(order) {
            true => Finding::OtherOrderFirst,
            false if row.quantity > leaves(order) => Finding::AboveOpenQuantity,
            false => Finding::Reproduced,
        };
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
        if !self.log.order_command(TAKER_SESSION, &Command::New(taker)) {
            return (0, Finding::WhileNotMatching);
        }
        self.note_match_number(row, taker.quantity);
        (taker.quantity, finding)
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

/// Returns the kind of the lots that an execution with this finding leaves unmatched.
fn kind_of(finding: Finding) -> TradeKind {
    match finding {
        Finding::HiddenTrade => TradeKind::Hidden,
        Finding::AboveOpenQuantity | Finding::OtherOrderFirst => TradeKind::Iceberg,
        Finding::AuctionExecution => TradeKind::Auction,
        _ => TradeKind::Other,
    }
}
