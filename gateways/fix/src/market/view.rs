//! Conflation: a book as last sent to a client, and its difference from the current book.

use crate::market::book_copy::{BookCopy, CopyRequest};
use crate::market::entries::{Entries, Entry, UpdateAction};
use crate::market::feed::{Feed, Trade};
use crate::market::request::Request;
use crate::market::statistics::{Statistic, StatisticsByType, TYPES};
use crate::market::tags::{INCREMENTAL_REFRESH, SNAPSHOT};
use marketdata::message::Side;
use marketdata::{Level, diff_levels};
use std::rc::Rc;

/// Minimum interval between updates, per level that the client holds. This keeps the cost of a hundred clients at a few
/// percent of the loop's time, at any depth.
const CONFLATION_NS_PER_LEVEL: i64 = 10_000;

const SIDES: [(Side, u8); 2] = [(Side::Buy, b'0'), (Side::Sell, b'1')];
const TRADE: u8 = b'2';
const IMBALANCE: u8 = b'A';

/// A book as a client last saw it.
#[derive(Debug)]
pub struct BookView {
    request: Rc<Request>,
    sides: [Vec<Level>; 2],
    statistics: StatisticsByType,
    /// Trades for the next message.
    trades: Vec<Trade>,
    /// Position of the first trade to send; the first snapshot covers the earlier ones. None until that snapshot.
    first_trade: Option<u64>,
    /// Id of the first trade that was queued.
    first_trade_id: Option<u64>,
    /// The next message must be a snapshot.
    needs_snapshot: bool,
    /// The client was sent an empty snapshot because the feed is lost.
    is_cleared: bool,
    /// The book may have changed.
    is_dirty: bool,
    /// Earliest time of the next book update.
    next_ns: i64,
}

impl BookView {
    /// Creates a view that starts with a snapshot.
    pub fn new(request: Rc<Request>) -> Self {
        Self {
            request,
            sides: Default::default(),
            statistics: StatisticsByType::default(),
            trades: Vec::new(),
            first_trade: None,
            first_trade_id: None,
            needs_snapshot: true,
            is_cleared: false,
            is_dirty: true,
            next_ns: 0,
        }
    }

    /// Returns the request that created the view.
    pub fn request(&self) -> &Rc<Request> {
        &self.request
    }

    /// Marks the book as changed. If `is_rebuilt` is set, the next message is a snapshot.
    pub fn mark_changed(&mut self, is_rebuilt: bool) {
        self.is_dirty = true;
        self.needs_snapshot |= is_rebuilt;
    }

    /// Queues the trade at `position`, if the client needs it. A full refresh cannot express a bust.
    pub fn add_trade(&mut self, position: u64, trade: &Trade) {
        if self.needs_trade(position) && !(self.request.is_full_refresh && trade.is_bust) {
            self.trades.push(*trade);
            self.first_trade_id = self.first_trade_id.or((!trade.is_bust).then_some(trade.id));
        }
    }

    /// Requires a snapshot after the bust at `position`, unless the client can delete the trade by its id. The last
    /// price in an earlier snapshot may be that trade's.
    pub fn correct_last_price(&mut self, position: u64, trade_id: u64) {
        if self.request.is_full_refresh {
            self.trades.retain(|trade| trade.id != trade_id);
        }
        let can_delete = !self.request.is_full_refresh && self.first_trade_id.is_some_and(|first| first <= trade_id);
        if self.needs_trade(position) && !can_delete {
            self.mark_changed(true);
        }
    }

    fn needs_trade(&self, position: u64) -> bool {
        self.wants_trades() && self.first_trade.is_some_and(|first| position >= first)
    }

    /// Returns true if the client has subscribed to trades.
    pub fn wants_trades(&self) -> bool {
        self.request.entry_types.trades
    }

    /// Returns the time of the next update, if one is pending.
    pub fn next_ns(&self) -> Option<i64> {
        self.is_dirty.then_some(self.next_ns)
    }

    /// Returns a request to copy the book, if an update is due.
    pub fn copy_request(&self, instrument: u32, now_ns: i64) -> Option<CopyRequest> {
        (self.is_dirty && self.next_ns <= now_ns).then_some(CopyRequest { instrument, depth: self.request.depth })
    }

    /// Collects the entries of the next message and returns its `MsgType`; None if nothing is due.
    pub fn next_update(
        &mut self,
        instrument: u32,
        feed: &Feed,
        now_ns: i64,
        entries: &mut Entries,
    ) -> Option<&'static [u8]> {
        entries.begin(feed.instruments.get(instrument)?);
        if !self.request.is_full_refresh {
            self.write_trades(true, feed, entries);
        }
        let has_trades = !entries.is_empty();
        if feed.is_lost() && !has_trades {
            return self.clear_on_loss();
        }
        let copy =
            feed.book_copy(instrument).filter(|_| now_ns >= self.next_ns && !(self.needs_snapshot && has_trades));
        let Some(copy) = copy.filter(|_| self.is_dirty) else { return has_trades.then_some(INCREMENTAL_REFRESH) };
        let is_snapshot = self.needs_snapshot || self.request.is_full_refresh;
        let has_changed = self.diff(copy, !is_snapshot, entries);
        self.is_dirty = false;
        self.next_ns = now_ns + CONFLATION_NS_PER_LEVEL * self.sides.iter().map(Vec::len).sum::<usize>() as i64;
        if !is_snapshot {
            return (!entries.is_empty()).then_some(INCREMENTAL_REFRESH);
        }
        if !has_changed && !self.needs_snapshot && self.trades.is_empty() {
            return None;
        }
        (self.needs_snapshot, self.is_cleared) = (false, false);
        self.first_trade.get_or_insert(feed.trade_count());
        self.write_snapshot(copy, feed, entries);
        Some(SNAPSHOT)
    }

    /// Clears the client's book with one empty snapshot.
    fn clear_on_loss(&mut self) -> Option<&'static [u8]> {
        self.sides.iter_mut().for_each(Vec::clear);
        (self.statistics, self.is_dirty, self.needs_snapshot) = (StatisticsByType::default(), false, true);
        (!std::mem::replace(&mut self.is_cleared, true)).then_some(SNAPSHOT)
    }

    fn write_trades(&mut self, is_update: bool, feed: &Feed, entries: &mut Entries) {
        for trade in self.trades.drain(..) {
            let Trade { id, price, quantity, time_ns, is_bust, .. } = trade;
            let action = if is_bust { UpdateAction::Delete } else { UpdateAction::New };
            let entry = Entry { kind: TRADE, action: is_update.then_some(action), trade: Some(id), ..Entry::default() };
            let (price, quantity, time_ns) = (Some(price), Some(quantity), Some(time_ns));
            let Some(terms) = feed.instruments.get(trade.instrument) else { continue };
            let (tick, lot) = (Some(terms.tick_size), Some(terms.lot_size));
            entries.add(&if is_bust { entry } else { Entry { price, quantity, tick, lot, time_ns, ..entry } });
        }
    }

    /// Updates the view to `copy`, and returns true if anything changed. With `writes_entries`, each difference is
    /// added to `entries`.
    fn diff(&mut self, copy: &BookCopy, writes_entries: bool, entries: &mut Entries) -> bool {
        let mut has_changed = false;
        let mut emit = |action: UpdateAction, entry: Entry| {
            has_changed = true;
            if writes_entries {
                entries.add(&Entry { action: Some(action), ..entry });
            }
        };
        let wanted = SIDES.into_iter().zip(self.request.entry_types.sides).filter(|(_, is_wanted)| *is_wanted);
        for ((side, kind), _) in wanted {
            let index = usize::from(side == Side::Sell);
            let (last_sent, levels) = (&mut self.sides[index], &copy.sides[index]);
            let levels = &levels[..levels.len().min(self.request.depth)];
            diff_levels(last_sent, levels, side, |old, new| match (old, new) {
                (None, Some(level)) => emit(UpdateAction::New, level_entry(kind, level)),
                (Some(_), Some(level)) => emit(UpdateAction::Change, level_entry(kind, level)),
                (old, None) => {
                    emit(UpdateAction::Delete, Entry { kind, price: old.map(|level| level.price), ..Entry::default() });
                }
            });
            last_sent.clear();
            last_sent.extend_from_slice(levels);
        }
        let current = copy.statistics;
        for index in (0..TYPES.len()).filter(|index| self.request.entry_types.statistics[*index]) {
            let (last_sent, kind) = (std::mem::replace(&mut self.statistics[index], current[index]), TYPES[index]);
            match (last_sent, current[index]) {
                (last_sent, current) if last_sent == current => {}
                (_, None) => emit(UpdateAction::Delete, Entry { kind, ..Entry::default() }),
                (None, Some(statistic)) => emit(UpdateAction::New, statistic_entry(kind, statistic)),
                (Some(_), Some(statistic)) => emit(UpdateAction::Change, statistic_entry(kind, statistic)),
            }
        }
        has_changed
    }

    fn write_snapshot(&mut self, copy: &BookCopy, feed: &Feed, entries: &mut Entries) {
        for ((_, kind), levels) in SIDES.into_iter().zip(&self.sides) {
            levels.iter().for_each(|level| entries.add(&level_entry(kind, level)));
        }
        let last = copy.last.filter(|_| self.request.entry_types.trades && self.trades.is_empty());
        if last.is_some() {
            entries.add(&statistic_entry(TRADE, Statistic { price: last, quantity: None }));
        }
        self.write_trades(false, feed, entries);
        for (statistic, kind) in self.statistics.iter().zip(TYPES) {
            statistic.iter().for_each(|statistic| entries.add(&statistic_entry(kind, *statistic)));
        }
    }
}

fn level_entry(kind: u8, level: &Level) -> Entry {
    let Level { price, quantity, orders } = *level;
    Entry { kind, price: Some(price), quantity: Some(quantity), orders: Some(orders), ..Entry::default() }
}

fn statistic_entry(kind: u8, statistic: Statistic) -> Entry {
    let (price, tick) = statistic.price.map(|price| (price.count, price.size)).unzip();
    let (quantity, lot) = statistic.quantity.map(|quantity| (quantity.count, quantity.size)).unzip();
    let is_buy_imbalance = quantity.is_some_and(|quantity| quantity > 0);
    let condition: &[u8] = if is_buy_imbalance { b"P" } else { b"Q" }; // more buyers, or more sellers
    let condition = (kind == IMBALANCE).then_some(condition);
    Entry { kind, price, quantity: quantity.map(i64::abs), tick, lot, condition, ..Entry::default() }
}
