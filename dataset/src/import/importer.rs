//! Turns market data messages into commands. The importer keeps no book of its own; it reads the engine's.

use super::depth::Depth;
use super::executions::OpenTrade;
use super::log_builder::{BOOK_SESSION, LogBuilder};
use super::lookahead::Lookahead;
use super::order_ids::{Aliases, End, OrderKey, RecentOrders, UnreportedFills};
use super::phases::Statuses;
use super::reported_trades::Volume;
use super::row::{ABSENT, Action, Finding, MarketRow};
use super::tape::Tape;
use super::trade_sides::TradeSides;
use engine::LiveOrder;
use engine::command::{
    CancelOrder, Command, Instrument, NewOrder, OrdType, ReduceOrder, ReplaceOrder, Side, TimeInForce, TradeKind,
    TradingPhase, opposite,
};
use engine::event::Event;
use engine::index::Secret;
use engine::limits::{PRICE_MAX_TICKS, QUANTITY_MAX_LOTS};
use sequencer::replica::Replica;
use sequencer::replica::snapshot::ClusterId;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// The meaning of an order that crosses the book, which depends on the kind of feed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Crossing {
    /// The feed shows orders as they arrive, so the engine matches the crossing order.
    Match,
    /// The feed shows every resting order, so a cross means that matching is suspended, as before an auction.
    Suspend,
    /// The feed shows only the best levels, so the crossed orders must have left the book without a message.
    RemoveStale,
}

/// Maximum messages with one timestamp that are reordered together. Only a snapshot of a book has more.
const EVENT_ROWS_MAX: usize = 1 << 16;
/// Messages that are read ahead to see what became of a crossing order, of a level that comes into view, or of a trade.
const LOOKAHEAD_ROWS: usize = 1 << 12;

/// The output since it was last taken.
#[derive(Default)]
pub struct Output {
    /// Sealed blocks.
    pub blocks: Vec<Vec<u8>>,
    /// The messages with a [`Finding`].
    pub findings: Vec<MarketRow>,
    /// Number of messages that needed no command, because they state what the journal has.
    pub confirmations: u64,
    /// Number of out-of-order messages whose time was raised to that of the preceding one.
    pub times_adjusted: u64,
    /// The largest of those adjustments.
    pub adjustment_max_ns: i64,
}

/// Builds a log from market data messages.
pub struct Importer {
    pub(super) log: LogBuilder,
    pub(super) crossing: Crossing,
    /// Instruments that are declared but not yet defined. Each is defined at its first message.
    declared: BTreeMap<u32, Instrument>,
    pub(super) statuses: Statuses,
    pub(super) aliases: Aliases,
    /// The orders that were cancelled as stale, by their id in the file.
    pub(super) stale: RecentOrders<MarketRow>,
    /// The orders that have ended under [`Crossing::Match`], by their id in the file.
    ended: RecentOrders<End>,
    pub(super) unreported: UnreportedFills,
    /// The part of `unreported` that orders traded on arrival.
    pub(super) unreported_as_taker: UnreportedFills,
    /// The prices of orders that are not in the book, for their executions.
    pub(super) absent_prices: RecentOrders<i64>,
    /// By instrument: the last [`Action::Trade`], while its fills are being imported.
    pub(super) open_trades: BTreeMap<u32, OpenTrade>,
    /// By instrument: the trades without a price that came before any price.
    pub(super) unpriced: BTreeMap<u32, Vec<(MarketRow, TradeKind)>>,
    /// Instrument and match number, trade id, and lots of the trades that can be busted.
    pub(super) recent_trades: VecDeque<((u32, u64), u64, i64)>,
    pub(super) sides: TradeSides,
    pub(super) tape: Tape,
    pub(super) depth: Depth,
    /// The messages that have not been imported yet. Under [`Crossing::Suspend`], they have one timestamp.
    pub(super) pending: VecDeque<MarketRow>,
    /// The messages after those, in the feeds that keep at most one event pending.
    lookahead: Lookahead,
    /// The instrument and time of the last message, if it was a new order.
    pub(super) run_of_adds: Option<(u32, i64)>,
    /// The instruments whose book was cleared, so that no order is older than the file.
    pub(super) cleared: BTreeSet<u32>,
    has_executions: bool,
    has_rejects: bool,
    pub(super) has_rounding: bool,
    pub(super) last_taker: u64,
    pub(super) output: Output,
}

impl Importer {
    /// Creates an importer. `replica` must be new.
    pub fn new(replica: Replica, secret: Secret, crossing: Crossing) -> Self {
        Self {
            log: LogBuilder::new(replica, secret),
            crossing,
            declared: BTreeMap::new(),
            statuses: Statuses::default(),
            aliases: Aliases::default(),
            unreported: UnreportedFills::default(),
            unreported_as_taker: UnreportedFills::default(),
            absent_prices: RecentOrders::default(),
            open_trades: BTreeMap::new(),
            unpriced: BTreeMap::new(),
            recent_trades: VecDeque::new(),
            sides: TradeSides::default(),
            tape: Tape::default(),
            depth: Depth::default(),
            stale: RecentOrders::default(),
            ended: RecentOrders::default(),
            pending: VecDeque::new(),
            lookahead: Lookahead::default(),
            run_of_adds: None,
            cleared: BTreeSet::new(),
            has_executions: false,
            has_rejects: false,
            has_rounding: false,
            last_taker: 0,
            output: Output::default(),
        }
    }

    /// Declares an instrument, which is defined at the time of its first message.
    pub fn declare(&mut self, terms: Instrument) {
        self.declared.insert(terms.id, terms);
    }

    /// Records what the files cover, before the first message. `book_tag` is the client tag of their orders' session.
    pub fn describe(&mut self, book_tag: [u8; 16], states_hours: bool) {
        (self.log.book_tag, self.log.states_hours) = (book_tag, states_hours);
    }

    /// Imports the next message, possibly together with later ones.
    pub fn apply(&mut self, row: &MarketRow) {
        if row.action == Action::Night as u8 {
            self.flush();
            self.import(row);
            return self.clear_day();
        }
        if self.depth.is_given {
            self.flush();
        }
        self.read_ahead(row);
    }

    /// Imports all messages that have been read.
    pub(super) fn flush(&mut self) {
        self.import_lookahead(0);
        self.import_pending(0);
        self.depth = Depth::default();
    }

    pub(super) fn read_ahead(&mut self, row: &MarketRow) {
        match self.crossing {
            Crossing::RemoveStale if self.depth.is_given => self.import_pending(LOOKAHEAD_ROWS),
            Crossing::Match => {
                self.has_executions |= row.action == Action::Execute as u8;
                self.has_rounding |= row.finding == Finding::RoundedQuantity as u8;
                self.has_rejects |= row.action == Action::Reject as u8;
                self.import_pending(LOOKAHEAD_ROWS);
            }
            Crossing::Suspend | Crossing::RemoveStale => {
                self.lookahead.push(row);
                return self.import_lookahead(LOOKAHEAD_ROWS);
            }
        }
        self.pending.push_back(*row);
    }

    /// Takes all but the last `kept` messages from the lookahead, and imports those whose event is complete.
    fn import_lookahead(&mut self, kept: usize) {
        while self.lookahead.rows.len() > kept {
            let row = self.lookahead.rows.pop_front().expect("a message was read ahead");
            if self.crossing == Crossing::RemoveStale {
                self.import(&row);
                continue;
            }
            self.pending.push_back(row);
            let is_last = self.lookahead.rows.front().is_none_or(|next| next.time_ns != row.time_ns);
            if is_last || self.pending.len() == EVENT_ROWS_MAX {
                self.import_event();
            }
        }
    }

    /// Returns the messages that have been read but not imported.
    pub(super) fn later_messages(&self) -> impl Iterator<Item = &MarketRow> {
        self.pending.iter().chain(&self.lookahead.rows)
    }

    /// Imports all but the last `kept` pending messages.
    fn import_pending(&mut self, kept: usize) {
        while self.pending.len() > kept {
            let row = self.pending.pop_front().expect("a message is pending");
            self.import_with_depth(&row);
        }
    }

    /// Imports the messages of one timestamp, beginning with the cancels of orders that nothing else has affected. CME
    /// reports a self-match prevention cancel late: after the fills or the new order that followed it in the book.
    fn import_event(&mut self) {
        if self.pending.iter().skip(1).any(|row| row.action == Action::Reduce as u8) {
            let (mut affected, mut cancels) = (BTreeSet::new(), Vec::new());
            self.pending.retain(|row| {
                let goes_first = row.action == Action::Reduce as u8 && !affected.contains(&(row.instrument, row.order));
                if goes_first {
                    cancels.push(*row);
                } else {
                    affected.extend([(row.instrument, row.order), (row.instrument, row.new_order)]);
                }
                !goes_first
            });
            cancels.into_iter().rev().for_each(|row| self.pending.push_front(row));
        }
        self.import_pending(0);
    }

    /// Moves the log to a message's time, and defines its instrument. Returns by how much the message is late.
    pub(super) fn advance(&mut self, row: &MarketRow) -> i64 {
        let adjustment_ns = self.log.advance(row.time_ns);
        if let Some(terms) = self.declared.remove(&row.instrument) {
            self.log.define(&terms);
        }
        self.end_night(row);
        adjustment_ns
    }

    pub(super) fn import(&mut self, row: &MarketRow) {
        // A message loses its action when an earlier one is imported in its place.
        let Some(action) = Action::of(row.action) else { return self.output.confirmations += 1 };
        if self.tape.is_given() {
            self.follow_tape(row, action);
        }
        let adjustment_ns = self.advance(row);
        self.output.times_adjusted += u64::from(adjustment_ns > 0);
        self.output.adjustment_max_ns = self.output.adjustment_max_ns.max(adjustment_ns);
        let before = self.before(row);
        if self.skip_repetition(row) || self.restore(row, action) {
            self.account(row, action, before);
            return self.update_phase(&MarketRow { action: 0, ..*row });
        }
        self.statuses.check(row, action);
        match action {
            Action::Add | Action::AddUntraded => self.add(row, side_of(row)),
            Action::Reduce => self.reduce(row),
            Action::CrossExecution if self.live(self.key(row)).is_none() => self.report(row, Finding::UnknownOrder),
            Action::CrossExecution => _ = self.report_execution(row, row.quantity),
            Action::Delete | Action::Reject => self.delete(row),
            Action::DeleteRest => self.live(self.key(row)).iter().for_each(|order| self.cancel(order.cl_ord_id)),
            Action::Expire => self.live(self.key(row)).iter().for_each(|order| self.cancel_stale(row, order)),
            Action::Modify => self.modify(row),
            Action::Replace => self.replace(row),
            Action::Execute => self.execute(row),
            Action::Fill => self.fill(row),
            Action::Trade => self.open_trade(row),
            Action::HiddenTrade | Action::CrossTrade => {
                let finding = if action == Action::CrossTrade { Finding::CrossTrade } else { Finding::HiddenTrade };
                let finding = self.trade_unmatched(row, 0, finding);
                self.report(row, finding);
            }
            Action::BrokenTrade => self.break_trade(row),
            Action::Clear => self.clear(row),
            Action::Halt | Action::Resume => self.set_halted(row, action == Action::Halt),
            Action::PreOpen | Action::Open | Action::Close | Action::Night => self.set_hours(row, action),
            Action::List => {}
        }
        self.account(row, action, before);
        if matches!(action, Action::Trade | Action::Fill) {
            self.close_trade(row);
        }
        self.update_phase(&MarketRow { action: 0, ..*row });
        self.report_unpriced(row);
    }

    /// Returns the volumes so far, by instrument id.
    pub fn volumes(&self) -> &[Volume] {
        &self.log.volumes
    }

    /// Returns the number of trades so far that contradict the stated hours.
    pub fn trades_out_of_hours(&self) -> u64 {
        self.statuses.trades_out_of_hours
    }

    /// Returns the state after the last command.
    pub fn replica(&self) -> &Replica {
        self.log.replica()
    }

    /// Ends the current block, and returns a snapshot of the state after it.
    pub fn snapshot(&mut self, cluster_id: &ClusterId) -> Vec<u8> {
        self.log.snapshot(cluster_id)
    }

    /// Ends the log.
    pub fn finish(&mut self) {
        self.flush();
        self.play_tape(None, |_, _| true);
        self.log.close();
    }

    /// Returns the output since the last call.
    pub fn take_output(&mut self) -> Output {
        Output { blocks: self.log.take_blocks(), ..std::mem::take(&mut self.output) }
    }

    pub(super) fn report(&mut self, row: &MarketRow, finding: Finding) {
        self.output.findings.push(MarketRow { finding: finding as u8, ..*row });
    }

    /// Returns the instrument and client order id of the message's order.
    pub(super) fn key(&self, row: &MarketRow) -> OrderKey {
        (row.instrument, self.aliases.cl_ord_id((row.instrument, row.order)))
    }

    pub(super) fn live(&self, (instrument, cl_ord_id): OrderKey) -> Option<LiveOrder> {
        self.log.engine().order(BOOK_SESSION, cl_ord_id).filter(|order| order.instrument == instrument)
    }

    /// Returns the client order id for a new order, after removing a live order that has its id.
    fn claim_id(&mut self, row: &MarketRow) -> u64 {
        let key = self.key(row);
        self.unreported.remove(key);
        self.unreported_as_taker.remove(key);
        if self.live(key).is_some() {
            self.report(row, Finding::ReusedId);
            self.cancel(key.1);
        }
        self.aliases.remove((row.instrument, row.order));
        self.stale.remove((row.instrument, row.order));
        self.ended.remove((row.instrument, row.order));
        let (engine, unreported) = (self.log.engine(), &self.unreported);
        let is_live = |cl_ord_id| engine.order(BOOK_SESSION, cl_ord_id).is_some();
        let mut cl_ord_id = row.order;
        while cl_ord_id == 0 || is_live(cl_ord_id) {
            self.aliases.prune(|key| is_live(key.1) || unreported.get(key).is_some());
            cl_ord_id = self.aliases.issue((row.instrument, row.order));
        }
        cl_ord_id
    }

    pub(super) fn add(&mut self, row: &MarketRow, side: Side) {
        let is_market = row.price == ABSENT && self.crossing == Crossing::Match;
        if side == Side::NullVal || !is_in_range(if is_market { 1 } else { row.price }, row.quantity) {
            return self.report(row, Finding::OutOfRange);
        }
        let cl_ord_id = self.claim_id(row);
        let may_trade =
            self.crossing == Crossing::Match && (is_market || self.crosses(row.instrument, side, row.price));
        if may_trade && (row.action == Action::AddUntraded as u8 || self.is_rejected_later(row)) {
            self.note_end(row, End::Done);
            return self.report(row, Finding::CancelledOnEntry);
        }
        if may_trade && self.has_executions && !self.tape.is_given() && self.yield_to_executions(row, side) {
            return;
        }
        let time_in_force = match TimeInForce::from(row.time_in_force) {
            immediate @ (TimeInForce::ImmediateOrCancel | TimeInForce::FillOrKill) => immediate,
            _ if is_market => TimeInForce::ImmediateOrCancel,
            _ => TimeInForce::GoodTillCancel,
        };
        let (may_rest, mut quantity) = (time_in_force == TimeInForce::GoodTillCancel, row.quantity);
        if may_trade && self.tape.is_given() && !self.claim_trades(row, side) {
            quantity = self.trade_as_on_tape(row, side, may_rest);
            if quantity == 0 {
                return;
            }
        }
        if may_rest {
            self.prepare_book(row, side);
        } else {
            self.note_end(row, End::Done);
        }
        let (price, ord_type) = if is_market { (None, OrdType::Market) } else { (Some(row.price), OrdType::Limit) };
        let instrument = row.instrument;
        let order = NewOrder { cl_ord_id, price, quantity, instrument, account: 0, side, ord_type, time_in_force };
        self.enter(row, &Command::New(order));
    }

    fn is_rejected_later(&self, row: &MarketRow) -> bool {
        self.has_rejects
            && self.next_message((row.instrument, row.order)).is_some_and(|next| next.action == Action::Reject as u8)
    }

    /// Remembers the end of the message's order, unless it is live, so that a late change does not enter it again.
    pub(super) fn note_end(&mut self, row: &MarketRow, end: End) {
        if self.crossing == Crossing::Match && self.live(self.key(row)).is_none() {
            self.ended.set((row.instrument, row.order), end);
        }
    }

    pub(super) fn has_ended(&self, row: &MarketRow) -> bool {
        self.ended.get((row.instrument, row.order)).is_some()
    }

    /// Prepares the book for an order at the message's price.
    fn prepare_book(&mut self, row: &MarketRow, side: Side) {
        match self.log.engine().phase(row.instrument) {
            // Exchanges collect orders while they are halted or closed, but the engine rejects them.
            Some(TradingPhase::Halt | TradingPhase::Closed) => {
                self.log.set_phase(row.instrument, TradingPhase::PreOpen)
            }
            Some(TradingPhase::Continuous) if self.crosses(row.instrument, side, row.price) => match self.crossing {
                Crossing::Match if self.has_executions && !self.tape.is_given() => self.check_cross(row, side),
                Crossing::Match => {}
                Crossing::RemoveStale if !self.depth.is_given => self.remove_stale(row, opposite(side), row.price),
                Crossing::Suspend | Crossing::RemoveStale => {
                    self.report(row, Finding::CrossedBook);
                    self.log.set_phase(row.instrument, TradingPhase::PreOpen);
                }
            },
            _ => {}
        }
    }

    /// Executes a command that may trade.
    fn enter(&mut self, row: &MarketRow, command: &Command) {
        if !self.log.order_command(BOOK_SESSION, command) {
            return self.report(row, Finding::Rejected);
        }
        for event in self.log.events() {
            let Event::Filled(fill) = event else { continue };
            let ids = [fill.taker.cl_ord_id, fill.maker.cl_ord_id];
            for id in ids {
                self.unreported.add((fill.instrument, id), fill.quantity, fill.price, row.time_ns);
            }
            self.unreported_as_taker.add((fill.instrument, ids[0]), fill.quantity, fill.price, row.time_ns);
            self.sides.at(&MarketRow { price: fill.price, ..*row }).journaled += fill.quantity;
        }
    }

    fn reduce(&mut self, row: &MarketRow) {
        let key = self.key(row);
        let was_filled = self.crossing != Crossing::Match && self.unreported.get(key).is_some();
        let confirmed = if self.crossing == Crossing::Match { 0 } else { self.unreported.confirm(key, row.quantity) };
        match self.live(key) {
            Some(order) => self.reduce_or_cancel(&order, row.quantity.max(0) - confirmed),
            None if was_filled || self.ended.get((row.instrument, row.order)) == Some(End::Done) => {}
            None => self.report(row, Finding::UnknownOrder),
        }
        self.note_end(row, End::Deleted);
    }

    /// Reduces an order by `quantity`, or cancels it if nothing would remain.
    pub(super) fn reduce_or_cancel(&mut self, order: &LiveOrder, quantity: i64) {
        if quantity >= leaves(order) {
            self.cancel(order.cl_ord_id);
        } else if quantity > 0 {
            let reduce = ReduceOrder { orig_cl_ord_id: order.cl_ord_id, quantity };
            self.log.order_command(BOOK_SESSION, &Command::Reduce(reduce));
        }
    }

    pub(super) fn cancel(&mut self, orig_cl_ord_id: u64) {
        self.log.order_command(BOOK_SESSION, &Command::Cancel(CancelOrder { orig_cl_ord_id }));
    }

    fn delete(&mut self, row: &MarketRow) {
        let key = self.key(row);
        let was_filled = self.unreported.remove(key).is_some() && row.quantity <= 0;
        match self.live(key) {
            Some(_) => self.cancel(key.1),
            None if was_filled || self.ended.get((row.instrument, row.order)) == Some(End::Done) => {}
            None => self.report(row, Finding::UnknownOrder),
        }
        self.note_end(row, End::Deleted);
    }

    fn modify(&mut self, row: &MarketRow) {
        let key = self.key(row);
        let (order, fills) = (self.live(key), self.unreported.remove(key));
        let open = order.as_ref().map_or(0, leaves);
        let had_fills = fills.is_some();
        if self.crossing == Crossing::Match
            && fills.is_some_and(|fills| self.import_fill_report(row, order.as_ref(), fills))
        {
            return;
        }
        let Some(order) = order else {
            let is_complete = row.price != ABSENT && row.quantity > 0 && side_of(row) != Side::NullVal;
            if !is_complete || self.has_ended(row) {
                return self.report(row, Finding::UnknownOrder);
            }
            let is_refilled_iceberg = had_fills && self.crossing == Crossing::Suspend;
            if !is_refilled_iceberg {
                self.report(row, Finding::RestoredOrder);
            }
            return self.add(row, side_of(row));
        };
        let or_else = |value, unchanged| if value == ABSENT { unchanged } else { value };
        let row =
            &MarketRow { price: or_else(row.price, price_of(&order)), quantity: or_else(row.quantity, open), ..*row };
        if row.quantity > 0 && side_of(row) == opposite(order.side) {
            self.cancel(order.cl_ord_id);
            self.add(row, side_of(row));
        } else if row.quantity.saturating_add(order.filled) > QUANTITY_MAX_LOTS {
            // The limit applies to a replaced order's quantity together with its fills.
            self.cancel(order.cl_ord_id);
            self.add(row, order.side);
        } else if row.quantity == 0 || keeps_priority(&order, row) {
            self.reduce_or_cancel(&order, open - row.quantity.max(0));
        } else {
            self.move_order(row, &order, order.cl_ord_id);
        }
    }

    fn replace(&mut self, row: &MarketRow) {
        let Some(order) = self.live(self.key(row)) else {
            self.absent_prices.set((row.instrument, row.new_order), row.price);
            return self.report(row, Finding::UnknownOrder);
        };
        let new = &MarketRow { order: row.new_order, ..*row };
        if keeps_priority(&order, row) || row.new_order == row.order {
            self.cancel(order.cl_ord_id);
            self.add(new, order.side);
        } else {
            let cl_ord_id = self.claim_id(new);
            self.move_order(row, &order, cl_ord_id);
        }
    }

    /// Gives a live order the message's price and open quantity.
    fn move_order(&mut self, row: &MarketRow, order: &LiveOrder, cl_ord_id: u64) {
        let quantity = row.quantity.saturating_add(order.filled);
        if row.quantity < 1 || !is_in_range(row.price, quantity) {
            self.cancel(order.cl_ord_id);
            return self.report(row, Finding::OutOfRange);
        }
        if self.tape.is_given() && !self.claim_trades(row, order.side) {
            self.cancel(order.cl_ord_id);
            return self.add(row, order.side);
        }
        self.prepare_book(row, order.side);
        let replace = ReplaceOrder { cl_ord_id, orig_cl_ord_id: order.cl_ord_id, price: row.price, quantity };
        self.enter(row, &Command::Replace(replace));
    }

    pub(super) fn crosses(&self, instrument: u32, side: Side, price: i64) -> bool {
        self.best(instrument, opposite(side)).is_some_and(|best| !is_better(side, best, price))
    }

    pub(super) fn best(&self, instrument: u32, side: Side) -> Option<i64> {
        self.log.engine().levels(instrument, side, 1).next().map(|(price, ..)| price)
    }

    /// Returns the client order ids at a price.
    pub(super) fn queue(&self, instrument: u32, side: Side, price: i64) -> Vec<u64> {
        self.log.engine().queue(instrument, side, price).map(|order| order.cl_ord_id).collect()
    }
}

pub(super) fn side_of(row: &MarketRow) -> Side {
    Side::from(row.side)
}

/// Returns true if an order of this side has priority at `price` over one at `other`.
pub(super) fn is_better(side: Side, price: i64, other: i64) -> bool {
    if side == Side::Buy { price > other } else { price < other }
}

pub(super) fn leaves(order: &LiveOrder) -> i64 {
    order.quantity - order.filled
}

pub(super) fn price_of(order: &LiveOrder) -> i64 {
    order.price.expect("only limit orders rest")
}

fn keeps_priority(order: &LiveOrder, row: &MarketRow) -> bool {
    row.price == price_of(order) && row.quantity <= leaves(order)
}

fn is_in_range(price: i64, quantity: i64) -> bool {
    (1..=PRICE_MAX_TICKS).contains(&price) && (1..=QUANTITY_MAX_LOTS).contains(&quantity)
}
