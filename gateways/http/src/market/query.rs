//! HTTP queries for an instrument's market data.

use crate::json::{Object, list, phase_name, write_bars, write_empty_bars, write_trades};
use crate::market::cache::{MarketCache, MarketView};
use marketdata::message::Side;
use marketdata::summary::{self, DaySummary};
use marketdata::{Book, Listing};

/// A market data query.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MarketQuery {
    /// The book, to this depth.
    Book(usize),
    /// The trades after this public message number.
    Trades(u64),
    /// The statistics of the current day.
    Statistics,
    /// OHLC bars.
    Bars {
        /// Length of each bar.
        interval_s: i64,
        /// Start with the oldest bar that has changed after this public message number.
        after: u64,
    },
}

impl MarketQuery {
    /// Returns true if the cache has what the query needs. An unknown symbol needs no history.
    pub fn is_ready(&self, symbol: &[u8], MarketView { cache, book }: MarketView) -> bool {
        let needs_history = matches!(self, Self::Bars { .. }) && book.find(symbol).is_some();
        cache.is_current() && (!needs_history || cache.history().is_some())
    }
}

/// Returns the JSON response to a query, or `None` if the symbol is unknown.
pub fn run_query(query: MarketQuery, symbol: &[u8], view: MarketView) -> Option<Vec<u8>> {
    let MarketView { cache, book } = view;
    let instrument = book.find(symbol)?.instrument;
    let listing = book.listing(instrument)?;
    let mut text = Vec::new();
    match query {
        MarketQuery::Trades(after) => {
            let trades = cache.trades(instrument);
            // All retained trades after `after`; `u64::MAX` means no upper bound.
            write_trades(&mut text, trades.last_until(trades.count_between(after, u64::MAX), u64::MAX), book);
        }
        MarketQuery::Book(depth) => {
            let mut message = begin_response(&mut text, listing, cache);
            message.literal("phase", phase_name(listing.phase));
            levels(&mut message, "bids", Side::Buy, depth, listing, book);
            levels(&mut message, "asks", Side::Sell, depth, listing, book);
            message.end();
        }
        MarketQuery::Statistics => {
            let mut message = begin_response(&mut text, listing, cache);
            message.statistics(&DaySummary::of(listing, book), listing.indication, &listing.terms);
            message.end();
        }
        MarketQuery::Bars { interval_s, after } => {
            let mut message = begin_response(&mut text, listing, cache);
            let bars = cache.history().map(|history| summary::bars(history, book, instrument, interval_s, after));
            let bars = bars.unwrap_or_default();
            write_bars(message.name("bars"), &bars);
            write_empty_bars(message.name("removed"), &bars);
            message.end();
        }
    }
    Some(text)
}

/// Returns the phase, the best prices and the statistics of every listed instrument, by symbol.
pub fn tickers(MarketView { cache, book }: MarketView) -> Vec<u8> {
    let is_listed =
        |listing: &&Listing| book.find(&listing.terms.symbol).map(|found| found.instrument) == Some(listing.instrument);
    let mut listings: Vec<_> = book.listings().iter().filter(is_listed).collect();
    listings.sort_unstable_by_key(|listing| listing.terms.symbol);
    let mut text = Vec::new();
    list(&mut text, listings.into_iter(), |listing, text| {
        let mut ticker = begin_response(text, listing, cache);
        ticker.literal("phase", phase_name(listing.phase));
        for (name, side) in [("bid", Side::Buy), ("ask", Side::Sell)] {
            if let Some(level) = book.levels(listing.instrument, side).next() {
                ticker.amount(name, level.price, listing.terms.tick_size);
            }
        }
        ticker.statistics(&DaySummary::of(listing, book), listing.indication, &listing.terms);
        ticker.end();
    });
    text
}

fn begin_response<'a>(text: &'a mut Vec<u8>, listing: &Listing, cache: &MarketCache) -> Object<'a> {
    let mut message = Object::new(text);
    message.instrument(&listing.terms.symbol);
    message.number("number", cache.number());
    message.feed(cache.feed());
    message
}

fn levels(message: &mut Object, name: &str, side: Side, depth: usize, listing: &Listing, book: &Book) {
    let levels = book.levels(listing.instrument, side).take(depth);
    message.levels(name, levels.map(|level| (level.price, level.quantity)), &listing.terms);
}
