//! The gateway's view of the market data feed: changed instruments, recent trades, and whether the books are current.

use crate::market::book_copy::{BookCopies, BookCopy, CopyRequest};
use engine::command::Instrument;
use gateways::instruments::Instruments;
use marketdata::{Book, FeedHealth, Receiver, Update};
use messages::{snapshot_packet_codec, trade_broken_codec, traded_codec};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

const SNAPSHOT: u8 = snapshot_packet_codec::SBE_TEMPLATE_ID as u8;
const TRADED: u8 = traded_codec::SBE_TEMPLATE_ID as u8;
const TRADE_BROKEN: u8 = trade_broken_codec::SBE_TEMPLATE_ID as u8;

/// Maximum number of buffered trades; an auction can produce this many at once. A client that lags further loses
/// trades.
const TRADES_MAX: usize = 1 << 20;

/// A trade or a trade bust.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Trade {
    /// Instrument id.
    pub instrument: u32,
    /// Trade id.
    pub id: u64,
    /// Price in ticks.
    pub price: i64,
    /// Quantity in lots.
    pub quantity: i64,
    /// Time of the trade or bust.
    pub time_ns: i64,
    /// True for a bust.
    pub is_bust: bool,
}

/// Feed state shared by all subscribers.
#[derive(Default)]
pub struct Feed {
    /// All listed instruments.
    pub instruments: Instruments,
    /// True while their minimums, which come from a recorder, may be outdated.
    pub awaits_minimums: bool,
    /// Instruments that changed in this cycle, without duplicates.
    pub changed: Vec<u32>,
    /// Instruments rebuilt from a snapshot in this cycle. Some of their trades may be missing.
    pub rebuilt: BTreeSet<u32>,
    /// Trades not yet sent to every client, oldest first. The first has position `dropped_trades`.
    trades: VecDeque<Trade>,
    dropped_trades: u64,
    /// Maps a retired id to its instrument's latest id with the same symbol.
    moved: BTreeMap<u32, u32>,
    /// Number of listings already added to `instruments`.
    listed: usize,
    /// By instrument: the last cycle in which it changed.
    changed_in_cycle: Vec<u64>,
    cycle: u64,
    /// By instrument: the time of its latest update, or 0.
    updated_ns: Vec<i64>,
    health: FeedHealth,
    copies: BookCopies,
}

impl Feed {
    /// Starts a cycle with the updates that the receiver has applied since the last call. `lag_ns` is the lag of
    /// its position.
    pub fn apply_updates(&mut self, receiver: &mut Receiver, lag_ns: i64, now_ns: i64) {
        self.cycle += 1;
        self.changed.clear();
        self.rebuilt.clear();
        receiver.updates().iter().for_each(|update| self.apply_update(update, receiver.book()));
        receiver.drop_updates(receiver.updates().len());
        while self.trades.len() > TRADES_MAX {
            self.trades.pop_front();
            self.dropped_trades += 1;
        }
        self.follow_listings(receiver.book());
        self.health.update(receiver, lag_ns, now_ns);
    }

    /// Copies the requested books. `book` must not have changed since [`Feed::apply_updates`].
    pub fn copy_books(&mut self, book: &Book, requests: &mut Vec<CopyRequest>) {
        if !self.is_current() {
            requests.clear();
        }
        self.copies.copy(book, requests);
    }

    /// Returns the copy of a book, if it was requested and the feed is current.
    pub fn book_copy(&self, instrument: u32) -> Option<&BookCopy> {
        self.copies.get(instrument)
    }

    /// Returns the venue's time of an instrument's latest update, if the feed has seen one.
    pub fn updated_ns(&self, instrument: u32) -> Option<i64> {
        self.updated_ns.get(instrument as usize).copied().filter(|time_ns| *time_ns > 0)
    }

    /// Returns the instrument's latest id that has the symbol of this one.
    pub fn current_id(&self, instrument: u32) -> u32 {
        self.moved.get(&instrument).copied().unwrap_or(instrument)
    }

    /// Returns the number of trades that the feed has seen.
    pub fn trade_count(&self) -> u64 {
        self.dropped_trades + self.trades.len() as u64
    }

    /// Returns the trades from `position` on, each with its position. None if some of them were dropped.
    pub fn trades_from(&self, position: u64) -> Option<impl Iterator<Item = (u64, &Trade)>> {
        let index = usize::try_from(position.checked_sub(self.dropped_trades)?).ok()?;
        Some((position..).zip(self.trades.range(index.min(self.trades.len())..)))
    }

    /// Drops the trades before `position`.
    pub fn drop_trades(&mut self, position: u64) {
        let drop_count = position.min(self.trade_count()).saturating_sub(self.dropped_trades);
        self.trades.drain(..drop_count as usize);
        self.dropped_trades += drop_count;
    }

    /// Returns true if the books equal the venue's at a command boundary.
    pub fn is_current(&self) -> bool {
        self.health.is_current()
    }

    /// Returns true if the feed is lost. During a short interruption the books are stale: not current, but not lost
    /// either.
    pub fn is_lost(&self) -> bool {
        self.health.is_lost()
    }

    /// Returns true if the feed was lost or restored in this cycle.
    pub fn has_availability_changed(&self) -> bool {
        self.health.has_changed()
    }

    fn mark_changed(&mut self, instrument: u32, time_ns: i64) {
        let index = instrument as usize;
        self.changed_in_cycle.resize(self.changed_in_cycle.len().max(index + 1), 0);
        self.updated_ns.resize(self.changed_in_cycle.len(), 0);
        self.updated_ns[index] = self.updated_ns[index].max(time_ns);
        if std::mem::replace(&mut self.changed_in_cycle[index], self.cycle) != self.cycle {
            self.changed.push(instrument);
        }
    }

    fn apply_update(&mut self, update: &Update, book: &Book) {
        let Update { instrument, trade_id: id, price, quantity, time_ns, kind, .. } = *update;
        // A bust under a retired id also changes the statistics of the later ones.
        book.with_successors(instrument).for_each(|listing| self.mark_changed(listing.instrument, time_ns));
        match kind {
            SNAPSHOT => drop(self.rebuilt.insert(instrument)),
            TRADED | TRADE_BROKEN => {
                let is_bust = kind == TRADE_BROKEN;
                self.trades.push_back(Trade { instrument, id, price, quantity, time_ns, is_bust });
            }
            _ => {}
        }
    }

    fn follow_listings(&mut self, book: &Book) {
        let new = &book.listings()[self.listed..];
        for listing in self.changed.iter().filter_map(|instrument| book.listing(*instrument)).chain(new) {
            self.instruments.set_phase(listing.instrument, listing.phase);
            if listing.is_retired {
                self.instruments.retire(listing.instrument);
            }
        }
        for listing in new {
            let marketdata::Terms { symbol, tick_size, lot_size } = listing.terms;
            self.instruments.define(Instrument { id: listing.instrument, symbol, tick_size, lot_size });
            if let Some(earlier) = listing.predecessor {
                self.instruments.link(earlier.instrument, listing.instrument);
            }
        }
        self.listed = book.listings().len();
        let ids = new.iter().flat_map(|listing| book.with_predecessors(listing.instrument));
        for retired in BTreeSet::from_iter(ids.map(|listing| listing.instrument)) {
            let current = book.latest_with_symbol(retired).map_or(retired, |listing| listing.instrument);
            if current != retired && self.moved.insert(retired, current) != Some(current) {
                self.mark_changed(retired, 0);
            }
        }
    }
}
