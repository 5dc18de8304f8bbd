//! OHLC bars: the trades of each second, minute and so on, aggregated.

use crate::market::trades::Trade;
use std::collections::VecDeque;

/// The bar lengths, in seconds. Every instrument has bars of each length.
pub const INTERVALS_S: [i64; 4] = [1, 10, 60, 300];

const SECOND_NS: i64 = 1_000_000_000;

/// The aggregate of the trades in one interval.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bar {
    /// Start of the interval, in log time.
    pub time_s: i64,
    /// Public message number of the last trade.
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

/// The retained bars of an instrument, by interval and time. An interval without trades has no bar.
#[derive(Clone, Debug, Default)]
pub struct Bars([VecDeque<Bar>; INTERVALS_S.len()]);

impl Bars {
    /// Adds a trade, keeping at most `capacity` bars of each length. A bust is ignored: it does not change the bar.
    pub fn add(&mut self, trade: &Trade, capacity: usize) {
        let Trade { number, price, quantity, time_ns, is_busted, .. } = *trade;
        if is_busted {
            return;
        }
        for (bars, interval_s) in self.0.iter_mut().zip(INTERVALS_S) {
            let time_s = time_ns.div_euclid(SECOND_NS * interval_s) * interval_s;
            if let Some(bar) = bars.back_mut().filter(|bar| bar.time_s == time_s) {
                bar.number = number;
                bar.high = bar.high.max(price);
                bar.low = bar.low.min(price);
                bar.close = price;
                bar.volume = bar.volume.saturating_add(quantity);
                continue;
            }
            while bars.len() >= capacity {
                bars.pop_front();
            }
            bars.push_back(Bar {
                time_s,
                number,
                open: price,
                high: price,
                low: price,
                close: price,
                volume: quantity,
            });
        }
    }

    /// Returns the bars of one length that changed after public message `number`, oldest first.
    pub fn changed_after(&self, number: u64, interval_s: i64) -> impl Iterator<Item = &Bar> {
        let bars = INTERVALS_S.iter().position(|length_s| *length_s == interval_s).map(|index| &self.0[index]);
        bars.into_iter().flat_map(move |bars| bars.range(bars.partition_point(|bar| bar.number <= number)..))
    }
}
