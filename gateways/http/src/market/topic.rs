//! The published state of one instrument in a conflation group, and the encoding of its deltas and snapshots.

use crate::json::{Object, write_trades};
use crate::limits::{INITIAL_TRADES, SNAPSHOTS_CACHED};
use crate::market::cache::MarketView;
use crate::market::summary::InstrumentSummary;
use crate::market::trades::TradeWindow;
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

/// The reason why an instrument has lost a symbol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Retirement {
    Renamed(Terms),
    Delisted,
}

impl Retirement {
    fn of(listing: &Listing, view: MarketView) -> Option<Self> {
        let latest = view.book.with_successors(listing.instrument).last().filter(|_| listing.is_retired)?;
        Some(if latest.is_retired { Self::Delisted } else { Self::Renamed(latest.terms) })
    }
}

/// The state of an instrument under one symbol, as last published to a conflation group.
#[derive(Debug)]
pub struct Topic {
    /// The instrument's id as of the last update.
    pub instrument: u32,
    terms: Terms,
    sides: [Vec<Level>; 2],
    summary: InstrumentSummary,
    /// True if a lower listed id has the same symbol, which only old journals allow.
    is_shadowed: bool,
    retirement: Option<Retirement>,
    /// The conflation group's round in which `retirement` was published.
    pub retired_round: Option<u64>,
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
            is_shadowed: false,
            retirement: None,
            retired_round: None,
            feed: 0,
            number: 0,
            rounds: [0; 2],
            latest: Rc::new([]),
            snapshots: BTreeMap::new(),
        }
    }

    /// Returns true if the instrument has lost the topic's symbol.
    pub fn is_retired(&self) -> bool {
        self.retirement.is_some()
    }

    /// Returns true if a subscriber to all instruments gets this topic after `seen_round`. It gets the retirement, and
    /// later busts unless they come under a new symbol or would pass for those of another instrument.
    pub fn is_broadcast(&self, seen_round: u64, view: MarketView) -> bool {
        let is_latest = || view.book.with_successors(self.instrument).nth(1).is_none();
        self.retired_round.map_or(!self.is_shadowed, |round| (1..round).contains(&seen_round))
            || (is_latest() && view.book.find(&self.terms.symbol).is_none())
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
        let retirement = if cache.is_lost() { self.retirement } else { Retirement::of(listing, view) };
        let is_other = |owner: &Listing| owner.instrument != listing.instrument;
        let is_shadowed = !listing.is_retired && view.book.find(&listing.terms.symbol).is_some_and(is_other);
        let was_shadowed = std::mem::replace(&mut self.is_shadowed, is_shadowed);
        let is_relisted = was_shadowed || (self.instrument, self.retirement) != (listing.instrument, retirement);
        (self.instrument, self.terms, self.retirement) = (listing.instrument, listing.terms, retirement);
        let previous_number = std::mem::replace(&mut self.number, cache.number());
        let count = cache.trades(listing.instrument).count_new(previous_number, self.number);
        let window = if is_first { TradeWindow::all(count.min(INITIAL_TRADES)) } else { TradeWindow::capped(count) };
        let summary =
            if cache.is_lost() { InstrumentSummary::default() } else { InstrumentSummary::of(listing, view.book) };
        let mut current =
            SIDES.map(|(side, _)| view.book.levels(listing.instrument, side).take(depth).collect::<Vec<_>>());
        if cache.is_lost() || listing.is_retired {
            current.iter_mut().for_each(Vec::clear);
        }
        let previous = std::mem::replace(&mut self.summary, summary);
        let previous_levels = std::mem::replace(&mut self.sides, current);
        if is_first || is_relisted || force_snapshot {
            self.snapshots.clear();
            self.latest = self.snapshot(window, view, writer);
            return true;
        }
        let mut message = Object::new(&mut writer.text);
        message.instrument(&self.terms.symbol);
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
        write_recent_trades(&mut message, window, view, self);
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
    pub fn snapshot(&mut self, window: TradeWindow, view: MarketView, writer: &mut MessageWriter) -> SharedFrame {
        let trades = view.cache.trades(self.instrument);
        let window = TradeWindow { included: window.included.min(trades.count_between(0, self.number)), ..window };
        if let Some(frame) = self.snapshots.get(&window) {
            return Rc::clone(frame);
        }
        let mut message = Object::new(&mut writer.text);
        message.instrument(&self.terms.symbol);
        message.number("number", self.number);
        message.feed(self.feed);
        if let Some(first) = view.book.with_predecessors(self.instrument).last() {
            message.number("first_id", first.instrument.into());
        }
        message.flag("whole");
        match &self.retirement {
            Some(Retirement::Renamed(terms)) => message.symbol("renamed_to", &terms.symbol),
            Some(Retirement::Delisted) => message.flag("delisted"),
            None => {}
        }
        message.summary(&self.summary, None, &self.terms);
        for ((_, name), levels) in SIDES.into_iter().zip(&self.sides) {
            message.levels(name, levels.iter().map(|level| (level.price, level.quantity)), &self.terms);
        }
        write_recent_trades(&mut message, window, view, self);
        message.end();
        let frame = writer.finish_frame();
        if self.snapshots.len() < SNAPSHOTS_CACHED {
            self.snapshots.insert(window, Rc::clone(&frame));
        }
        frame
    }
}

fn write_recent_trades(message: &mut Object, window: TradeWindow, view: MarketView, topic: &Topic) {
    if window.included > 0 {
        let trades = view.cache.trades(topic.instrument).last_until(window.included, topic.number);
        write_trades(message.name("trades"), trades, view.book);
    }
    if window.skipped > 0 {
        message.number("trades_skipped", window.skipped as u64);
    }
}
