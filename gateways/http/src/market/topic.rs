//! The published state of one instrument in a conflation group, and the encoding of its deltas and snapshots.

use crate::json::{Object, write_trades};
use crate::limits::{INITIAL_TRADES, SNAPSHOTS_CACHED};
use crate::market::cache::MarketView;
use crate::market::summary::InstrumentSummary;
use crate::market::trades::{TradeWindow, Trades};
use marketdata::message::Side;
use marketdata::{Level, Listing, Terms, diff_levels};
use std::collections::BTreeMap;
use std::rc::Rc;

const SIDES: [(Side, &str); 2] = [(Side::Buy, "bids"), (Side::Sell, "asks")];

/// An encoded message, ready for the wire and shared by all its recipients.
pub type SharedFrame = Rc<[u8]>;

/// Reusable buffers for encoding messages.
pub struct MessageWriter {
    text: Vec<u8>,
    levels: Vec<(i64, i64)>,
    encode_frame: fn(&[u8]) -> SharedFrame,
}

impl MessageWriter {
    /// Creates a writer. `encode_frame` wraps a message's text for the wire.
    pub fn new(encode_frame: fn(&[u8]) -> SharedFrame) -> Self {
        Self { text: Vec::new(), levels: Vec::new(), encode_frame }
    }

    fn finish_frame(&mut self) -> SharedFrame {
        let frame = (self.encode_frame)(&self.text);
        self.text.clear();
        frame
    }
}

/// The state of an instrument as last published to a conflation group.
#[derive(Debug)]
pub struct Topic {
    /// The instrument's id as of the last update.
    pub instrument: u32,
    terms: Terms,
    sides: [Vec<Level>; 2],
    summary: InstrumentSummary,
    feed: u64,
    /// Number of the last public message that this state covers.
    pub number: u64,
    /// The conflation group's rounds in which the last two updates were published, latest first; 0 for none.
    pub rounds: [u64; 2],
    /// The message of the last update: a delta, or a snapshot if it was the first.
    pub latest: SharedFrame,
    /// Cached snapshots of the current state, by the trades that they include.
    snapshots: BTreeMap<TradeWindow, SharedFrame>,
}

impl Topic {
    /// Creates a topic that has not been published yet.
    pub fn new(listing: &Listing) -> Self {
        Self {
            instrument: listing.instrument,
            terms: listing.terms,
            sides: Default::default(),
            summary: InstrumentSummary::default(),
            feed: 0,
            number: 0,
            rounds: [0; 2],
            latest: Rc::new([]),
            snapshots: BTreeMap::new(),
        }
    }

    /// Returns true if there are trades that have not been published.
    pub fn has_new_trades(&self, view: MarketView) -> bool {
        view.cache.trades(self.instrument).count_between(self.number, view.cache.number()) > 0
    }

    /// Encodes the changes since the last update, or a snapshot if this is the first update or `force_snapshot` is set.
    /// Returns false if there is nothing to send.
    pub fn update(
        &mut self,
        listing: &Listing,
        depth: usize,
        view: MarketView,
        force_snapshot: bool,
        writer: &mut MessageWriter,
    ) -> bool {
        let (cache, is_first) = (view.cache, self.rounds[0] == 0);
        self.feed = cache.feed();
        let has_new_id = self.instrument != listing.instrument;
        if has_new_id {
            (self.instrument, self.terms, self.number) = (listing.instrument, listing.terms, 0);
        }
        let previous_number = std::mem::replace(&mut self.number, cache.number());
        let trades = cache.trades(listing.instrument);
        let window = if is_first {
            TradeWindow::all(INITIAL_TRADES)
        } else {
            TradeWindow::capped(trades.count_between(previous_number, self.number))
        };
        let summary = if cache.is_lost() { InstrumentSummary::default() } else { InstrumentSummary::of(listing) };
        let mut current =
            SIDES.map(|(side, _)| view.book.levels(listing.instrument, side).take(depth).collect::<Vec<_>>());
        if cache.is_lost() {
            current.iter_mut().for_each(Vec::clear);
        }
        let previous = std::mem::replace(&mut self.summary, summary);
        let previous_levels = std::mem::replace(&mut self.sides, current);
        if is_first || has_new_id || force_snapshot {
            self.snapshots.clear();
            self.latest = self.snapshot(window, trades, writer);
            return true;
        }
        let mut message = Object::new(&mut writer.text);
        message.instrument(&self.terms);
        message.number("number", self.number);
        message.summary(&summary, Some(&previous), &self.terms);
        let mut has_updates = previous != summary || window.included > 0;
        for (((side, name), previous_levels), current) in SIDES.into_iter().zip(&previous_levels).zip(&self.sides) {
            writer.levels.clear();
            diff_levels(previous_levels, current, side, |old, new| {
                let [old_quantity, new_quantity] = [old, new].map(|level| level.map_or(0, |level| level.quantity));
                if let Some(level) = new.or(old).filter(|_| old_quantity != new_quantity) {
                    writer.levels.push((level.price, new_quantity));
                }
            });
            if !writer.levels.is_empty() {
                message.levels(name, writer.levels.iter().copied(), &self.terms);
                has_updates = true;
            }
        }
        write_recent_trades(&mut message, window, trades, self);
        message.end();
        if !has_updates {
            writer.text.clear();
            return false;
        }
        self.snapshots.clear();
        self.latest = writer.finish_frame();
        true
    }

    /// Returns a snapshot with the given recent trades. Subscribers with the same `window` share one encoding.
    pub fn snapshot(&mut self, window: TradeWindow, trades: &Trades, writer: &mut MessageWriter) -> SharedFrame {
        let window = TradeWindow { included: window.included.min(trades.count_between(0, self.number)), ..window };
        if let Some(frame) = self.snapshots.get(&window) {
            return Rc::clone(frame);
        }
        let mut message = Object::new(&mut writer.text);
        message.instrument(&self.terms);
        message.number("number", self.number);
        message.feed(self.feed);
        message.flag("whole");
        message.summary(&self.summary, None, &self.terms);
        for ((_, name), levels) in SIDES.into_iter().zip(&self.sides) {
            message.levels(name, levels.iter().map(|level| (level.price, level.quantity)), &self.terms);
        }
        write_recent_trades(&mut message, window, trades, self);
        message.end();
        let frame = writer.finish_frame();
        if self.snapshots.len() < SNAPSHOTS_CACHED {
            self.snapshots.insert(window, Rc::clone(&frame));
        }
        frame
    }
}

fn write_recent_trades(message: &mut Object, window: TradeWindow, trades: &Trades, topic: &Topic) {
    if window.included > 0 {
        write_trades(message.name("trades"), trades.last_until(window.included, topic.number), &topic.terms);
    }
    if window.skipped > 0 {
        message.number("trades_skipped", window.skipped as u64);
    }
}
