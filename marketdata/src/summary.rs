//! Statistics and bars of an instrument over all of its ids. Each amendment adds an id, perhaps with other tick and lot
//! sizes, so every value here carries its own size.

use crate::bars::Bar;
use crate::book::Book;
use crate::history::PriceHistory;
use crate::listing::{Listing, Terms};
use crate::message::{Decimal, Statistics};
use std::cmp::Ordering;
use std::collections::BTreeMap;

/// A price or a quantity.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Amount {
    /// Number of ticks or lots.
    pub count: i64,
    /// The tick or lot size.
    pub size: Decimal,
}

impl Amount {
    /// Returns both counts in the greatest size that divides both sizes, and that size. It is exact for all sizes that
    /// the engine allows one instrument.
    fn in_common_size(self, other: Self) -> ([i128; 2], Decimal) {
        let exponent = self.size.exponent.min(other.size.exponent);
        let integer = |size: Decimal| {
            10_i128.saturating_pow(size.exponent.abs_diff(exponent).into()).saturating_mul(size.mantissa.max(1).into())
        };
        let (mut unit, mut rest) = (integer(self.size), integer(other.size));
        while rest != 0 {
            (unit, rest) = (rest, unit % rest);
        }
        let counts = [self, other].map(|amount| (integer(amount.size) / unit).saturating_mul(amount.count.into()));
        (counts, Decimal { mantissa: unit as i64, exponent }) // the unit divides one of the mantissas
    }

    fn compare(&self, other: &Self) -> Ordering {
        let ([left, right], _) = self.in_common_size(*other);
        left.cmp(&right)
    }

    fn plus(self, other: Self) -> Self {
        if self.count == 0 {
            return other;
        }
        let ([left, right], size) = self.in_common_size(other);
        Self { count: left.saturating_add(right).try_into().unwrap_or(i64::MAX), size }
    }
}

/// The prices and the volume of a period, without busted trades.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ohlcv {
    /// First price.
    pub open: Option<Amount>,
    /// Highest price.
    pub high: Option<Amount>,
    /// Lowest price.
    pub low: Option<Amount>,
    /// Last price. That of a day may be from an earlier day.
    pub close: Option<Amount>,
    /// Traded quantity.
    pub volume: Amount,
}

impl Ohlcv {
    fn new(prices: [Option<i64>; 4], volume: i64, terms: &Terms) -> Self {
        let [open, high, low, close] = prices.map(|price| price.map(|count| Amount { count, size: terms.tick_size }));
        Self { open, high, low, close, volume: Amount { count: volume, size: terms.lot_size } }
    }

    fn of_day(day: &Statistics, terms: &Terms) -> Self {
        Self::new([day.open, day.high, day.low, day.last], day.volume, terms)
    }

    fn of_bar(bar: &Bar, terms: &Terms) -> Self {
        let prices = [bar.open, bar.high, bar.low, bar.close].map(|price| (!bar.is_empty()).then_some(price));
        Self::new(prices, bar.volume, terms)
    }

    fn prepend(&mut self, earlier: &Self) {
        self.open = earlier.open.or(self.open);
        self.high = earlier.high.into_iter().chain(self.high).max_by(Amount::compare);
        self.low = self.low.into_iter().chain(earlier.low).min_by(Amount::compare);
        self.close = self.close.or(earlier.close);
        self.volume = earlier.volume.plus(self.volume);
    }
}

/// An instrument's statistics for the day so far.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DaySummary {
    /// Prices and volume.
    pub values: Ohlcv,
    /// Number of trades.
    pub trades: u64,
}

impl DaySummary {
    /// Returns the statistics of a listing and its earlier ids.
    pub fn of(listing: &Listing, book: &Book) -> Self {
        let mut values = Ohlcv::of_day(&listing.statistics, &listing.terms);
        let (mut trades, mut is_today) = (listing.statistics.trades, listing.continues_day());
        for earlier in book.with_predecessors(listing.instrument).skip(1) {
            let mut day = earlier.statistics;
            if !is_today {
                day.begin_day();
            }
            values.prepend(&Ohlcv::of_day(&day, &earlier.terms));
            trades = trades.saturating_add(day.trades);
            is_today &= earlier.continues_day();
        }
        Self { values, trades }
    }
}

/// Returns the bars of an id and its earlier ids with their start times in seconds, from the oldest bar that changed
/// after message `after`. A bar whose trades were all busted has no prices.
pub fn bars(history: &PriceHistory, book: &Book, instrument: u32, interval_s: i64, after: u64) -> Vec<(i64, Ohlcv)> {
    let mut merged = BTreeMap::<i64, (u64, Ohlcv)>::new();
    for listing in book.with_predecessors(instrument) {
        for bar in history.bars(listing.instrument, interval_s, 0) {
            let values = Ohlcv::of_bar(bar, &listing.terms);
            let merge = |(number, later): &mut (u64, Ohlcv)| {
                *number = bar.number.max(*number);
                later.prepend(&values);
            };
            merged.entry(bar.time_s).and_modify(merge).or_insert((bar.number, values));
        }
        if merged.len() > history.capacity() {
            break;
        }
    }
    let kept = merged.iter().skip(merged.len().saturating_sub(history.capacity()));
    kept.skip_while(|(_, (number, _))| *number <= after).map(|(time_s, (_, values))| (*time_s, *values)).collect()
}
