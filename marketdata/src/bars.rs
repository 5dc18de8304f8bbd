//! OHLC bars: the trades of each second, minute and so on, aggregated.

use engine::RecentTrade;
use std::collections::VecDeque;

/// The bar lengths, in seconds. Bars begin at multiples of their length since 1970: daily bars at midnight UTC.
pub const INTERVALS_S: [i64; 7] = [1, 10, 60, 300, 900, 3_600, 86_400];

const SECOND_NS: i64 = 1_000_000_000;

/// The aggregate of the trades in one interval, without the busted ones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Bar {
    /// Start of the interval, in log time.
    pub time_s: i64,
    /// Upper bound on the number of the last public message that changed the bar.
    pub number: u64,
    /// First price, in ticks.
    pub open: i64,
    /// Highest price, in ticks.
    pub high: i64,
    /// Lowest price, in ticks.
    pub low: i64,
    /// Last price, in ticks.
    pub close: i64,
    /// Traded quantity, in lots.
    pub volume: i64,
}

impl Bar {
    /// Returns true if all its trades were busted. It then has no prices.
    pub fn is_empty(&self) -> bool {
        self.volume == 0
    }

    fn empty(time_s: i64) -> Self {
        Self { time_s, ..Self::default() }
    }

    #[inline]
    fn add(&mut self, trade: &RecentTrade) {
        let price = trade.price;
        if self.is_empty() {
            (self.open, self.high, self.low) = (price, price, price);
        }
        (self.high, self.low, self.close) = (self.high.max(price), self.low.min(price), price);
        self.volume = self.volume.saturating_add(trade.quantity);
    }
}

/// An instrument's bars of one length.
#[derive(Debug, Default)]
pub(crate) struct Series {
    /// Oldest first. An interval without trades has no bar.
    pub bars: VecDeque<Bar>,
    /// The aggregate of the settled (no longer bustable) trades in the latest interval that has such trades.
    pub settled: Bar,
}

/// The bars of one instrument, indexed like [`INTERVALS_S`].
#[derive(Debug, Default)]
pub(crate) struct Bars(pub [Series; INTERVALS_S.len()]);

impl Bars {
    /// Adds the trade of message `number`, keeping at most `capacity` bars of each length.
    pub fn add(&mut self, number: u64, time_ns: i64, trade: &RecentTrade, capacity: usize) {
        for (Series { bars, .. }, interval_s) in self.0.iter_mut().zip(INTERVALS_S) {
            let time_s = start_s(time_ns, interval_s);
            if bars.back().is_none_or(|bar| bar.time_s != time_s) {
                if bars.len() >= capacity {
                    bars.pop_front();
                }
                bars.push_back(Bar::empty(time_s));
            }
            let bar = bars.back_mut().expect("the interval has a bar");
            bar.add(trade);
            bar.number = number;
        }
    }

    /// Records that the oldest bustable trade has become final.
    pub fn settle(&mut self, time_ns: i64, trade: &RecentTrade) {
        for (Series { settled, .. }, interval_s) in self.0.iter_mut().zip(INTERVALS_S) {
            let time_s = start_s(time_ns, interval_s);
            if settled.time_s != time_s {
                *settled = Bar::empty(time_s);
            }
            settled.add(trade);
        }
    }

    /// Recomputes the bars containing `time_ns` after the bust in message `number`. `trades` are the remaining bustable
    /// trades with their times, oldest first.
    pub fn recompute(&mut self, number: u64, time_ns: i64, trades: &[&(i64, RecentTrade)]) {
        for (Series { bars, settled }, interval_s) in self.0.iter_mut().zip(INTERVALS_S) {
            let time_s = start_s(time_ns, interval_s);
            let Ok(index) = bars.binary_search_by_key(&time_s, |bar| bar.time_s) else { continue };
            let mut bar = if settled.time_s == time_s { *settled } else { Bar::empty(time_s) };
            let count_before = |time_s| trades.partition_point(|(time_ns, _)| start_s(*time_ns, 1) < time_s);
            let in_interval = trades.iter().take(count_before(time_s + interval_s)).skip(count_before(time_s));
            in_interval.for_each(|(_, trade)| bar.add(trade));
            bars[index] = Bar { number, ..bar };
        }
    }

    /// Drops the oldest bars beyond `capacity`.
    pub fn shrink(&mut self, capacity: usize) {
        for Series { bars, .. } in &mut self.0 {
            bars.drain(..bars.len().saturating_sub(capacity));
            bars.shrink_to(capacity);
        }
    }
}

#[inline]
fn start_s(time_ns: i64, interval_s: i64) -> i64 {
    time_ns.div_euclid(SECOND_NS * interval_s) * interval_s
}
