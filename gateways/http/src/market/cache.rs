//! State derived from the public feed: the order of changes, recent trades and bars.

use crate::limits::{ALL_TRADES_KEPT, TRADES_KEPT};
use crate::market::bars::BarCache;
use crate::market::trades::{Trade, Trades};
use marketdata::{Book, FeedHealth, HistorySnapshot, Listing, PriceHistory, Receiver, Update};
use messages::{instrument_listed_codec, snapshot_packet_codec};
use std::collections::BTreeMap;

const LISTED: u8 = instrument_listed_codec::SBE_TEMPLATE_ID as u8;
const SNAPSHOT: u8 = snapshot_packet_codec::SBE_TEMPLATE_ID as u8;

/// The market data that the gateway keeps in addition to the books.
#[derive(Debug, Default)]
pub struct MarketCache {
    health: FeedHealth,
    /// By instrument: the value of `change_counter` at its last change.
    change_by_instrument: Vec<u64>,
    /// The inverse of `change_by_instrument`.
    instrument_by_change: BTreeMap<u64, u32>,
    change_counter: u64,
    /// By id: its trades and those of its predecessors.
    trades: BTreeMap<u32, Trades>,
    bars: BarCache,
    no_trades: Trades,
    feed: u64,
    /// Number of the last public message.
    number: u64,
    has_books: bool,
}

impl MarketCache {
    /// Consumes the updates that the receiver has applied since the last call. `lag_ns` is the lag of its position.
    pub fn follow(&mut self, receiver: &mut Receiver, lag_ns: i64, now_ns: i64) {
        let seen = self.change_counter;
        receiver.updates().iter().for_each(|update| self.apply(update, receiver.book(), seen));
        receiver.drop_updates(receiver.updates().len());
        self.feed = receiver.feed().unwrap_or(0);
        self.number = receiver.next_number().saturating_sub(1);
        self.health.update(receiver, lag_ns, now_ns);
        self.has_books |= self.health.is_current();
    }

    /// No reader has seen a change after number `seen`, so each instrument needs only one.
    fn apply(&mut self, update: &Update, book: &Book, seen: u64) {
        if matches!(update.kind, LISTED | SNAPSHOT) {
            self.inherit_trades(update.instrument, book);
        }
        let trade = Trade::of(update);
        if let Some(trade) = trade {
            self.bars.add(update.instrument, trade);
            self.trades.entry(update.instrument).or_default();
        } else if update.kind == SNAPSHOT {
            self.bars.invalidate(update.number);
        }
        // A bust under a retired id also changes the trades and statistics of the later ones.
        for &Listing { instrument, .. } in book.with_successors(update.instrument) {
            if self.change_by_instrument.get(instrument as usize).is_none_or(|change| *change <= seen) {
                self.mark_changed(instrument);
            }
            if let Some(trade) = trade
                && let Some(trades) = self.trades.get_mut(&instrument)
            {
                trades.add(update.instrument, trade, (ALL_TRADES_KEPT / book.listings().len()).clamp(1, TRADES_KEPT));
            }
        }
    }

    fn inherit_trades(&mut self, instrument: u32, book: &Book) {
        let Some(listing) = book.listing(instrument).filter(|listing| listing.predecessor.is_some()) else { return };
        let inherited = book.with_predecessors(instrument).find_map(|earlier| {
            Some(self.trades.get(&earlier.instrument)?.inherit(earlier.terms.symbol != listing.terms.symbol))
        });
        self.trades.insert(instrument, inherited.unwrap_or_default());
    }

    fn mark_changed(&mut self, instrument: u32) {
        let index = instrument as usize;
        self.change_by_instrument.resize(self.change_by_instrument.len().max(index + 1), 0);
        self.change_counter += 1;
        let previous = std::mem::replace(&mut self.change_by_instrument[index], self.change_counter);
        self.instrument_by_change.remove(&previous);
        self.instrument_by_change.insert(self.change_counter, instrument);
    }

    /// Returns true if the publisher's price history is missing, and the feed is current and so can extend it.
    pub fn needs_history(&self) -> bool {
        self.bars.needs_history() && self.is_current()
    }

    /// Takes the publisher's price history, if it can be continued with the updates that `receiver` has applied. Call
    /// [`MarketCache::follow`] first.
    pub fn load_history(&mut self, snapshot: HistorySnapshot, receiver: &Receiver) {
        if receiver.is_exact() && snapshot.feed == self.feed {
            self.bars.load(snapshot);
        }
    }

    /// Returns the id of the feed, which changes after a restore.
    pub fn feed(&self) -> u64 {
        self.feed
    }

    /// Returns true if the books have ever been current. Until then the set of instruments is unknown.
    pub fn has_books(&self) -> bool {
        self.has_books
    }

    /// Returns true if the books match the venue's at a command boundary.
    pub fn is_current(&self) -> bool {
        self.health.is_current()
    }

    /// Returns true if the books are stale and must not be shown.
    pub fn is_lost(&self) -> bool {
        self.health.is_lost()
    }

    /// Returns the number of the last public message.
    pub fn number(&self) -> u64 {
        self.number
    }

    /// Returns the change counter, which rises with every update.
    pub fn change_counter(&self) -> u64 {
        self.change_counter
    }

    /// Returns the instruments that have changed since the change counter had this value.
    pub fn changed_since(&self, change: u64) -> impl Iterator<Item = u32> {
        self.instrument_by_change.range(change + 1..).map(|(_, instrument)| *instrument)
    }

    /// Returns the recent trades of an instrument.
    pub fn trades(&self, instrument: u32) -> &Trades {
        self.trades.get(&instrument).unwrap_or(&self.no_trades)
    }

    /// Returns the bars of all instruments, once the publisher has sent them.
    pub fn history(&self) -> Option<&PriceHistory> {
        self.bars.history(self.number + 1)
    }
}

/// A consistent view of the cache and the books.
#[derive(Clone, Copy)]
pub struct MarketView<'a> {
    /// The derived state.
    pub cache: &'a MarketCache,
    /// The books.
    pub book: &'a Book,
}

impl MarketView<'_> {
    /// Returns the topic of a listing: its instrument's first id with that symbol. A subscription thus outlasts an
    /// amendment, and never passes to another instrument that takes the symbol.
    pub fn topic(&self, listing: &Listing) -> u32 {
        let ids = self.book.with_predecessors(listing.instrument);
        ids.filter(|earlier| earlier.terms.symbol == listing.terms.symbol).last().unwrap_or(listing).instrument
    }
}
