//! The price history of all instruments: their bars, and the trades that a bust can still take out of them.
//!
//! The engine busts only its last [`TRADES_KEPT`] trades. Older ones are settled, and only their aggregates are kept.

mod format;

use crate::bars::{Bar, Bars, INTERVALS_S};
use crate::limits::{ALL_BARS_KEPT, BARS_KEPT};
use engine::RecentTrade;
use engine::limits::TRADES_KEPT;
pub use format::HistorySnapshot;
use std::collections::{BTreeMap, VecDeque};

/// Bars and bustable trades.
#[derive(Debug, Default)]
pub struct PriceHistory {
    /// The bustable trades with their times, oldest first.
    recent: VecDeque<(i64, RecentTrade)>,
    bars: BTreeMap<u32, Bars>,
}

impl PriceHistory {
    /// Creates a history without bars, from bustable trades whose times are unknown.
    pub(crate) fn without_bars(trades: Vec<RecentTrade>) -> Self {
        Self { recent: trades.into_iter().map(|trade| (i64::MIN, trade)).collect(), bars: BTreeMap::new() }
    }

    /// Returns the number of trades and bars.
    pub fn entries(&self) -> usize {
        self.recent.len() + self.bars.values().flat_map(|bars| &bars.0).map(|series| series.bars.len()).sum::<usize>()
    }

    /// Adds the trade of message `number`. Returns the trade, if any, that is now too old to bust.
    pub fn add(&mut self, number: u64, time_ns: i64, trade: RecentTrade) -> Option<RecentTrade> {
        let oldest = if self.recent.len() >= TRADES_KEPT { self.recent.pop_front() } else { None };
        let settled = oldest.filter(|(_, trade)| !trade.is_busted);
        if let Some((time_ns, trade)) = &settled
            && let Some(bars) = self.bars.get_mut(&trade.instrument)
        {
            bars.settle(*time_ns, trade);
        }
        let capacity = self.capacity();
        self.bars.entry(trade.instrument).or_default().add(number, time_ns, &trade, capacity);
        let new_capacity = self.capacity();
        if new_capacity < capacity {
            self.bars.values_mut().for_each(|bars| bars.shrink(new_capacity));
        }
        self.recent.push_back((time_ns, trade));
        settled.map(|(_, trade)| trade)
    }

    /// Removes the trade busted by message `number` from its bars. Returns false if the trade predates the history.
    pub fn bust(&mut self, number: u64, trade_id: u64) -> bool {
        let Ok(index) = self.recent.binary_search_by_key(&trade_id, |(_, trade)| trade.id) else { return false };
        self.recent[index].1.is_busted = true;
        let (time_ns, RecentTrade { instrument, .. }) = self.recent[index];
        if let Some(bars) = self.bars.get_mut(&instrument) {
            bars.recompute(number, time_ns, &Vec::from_iter(valid_trades(&self.recent, instrument)));
        }
        true
    }

    /// Returns an instrument's bustable trades, oldest first.
    pub(crate) fn trades(&self, instrument: u32) -> impl Iterator<Item = &RecentTrade> {
        valid_trades(&self.recent, instrument).map(|(_, trade)| trade)
    }

    /// Returns an instrument's bars of one length, starting at the oldest bar changed after message `number`.
    /// Bars emptied by busts are included.
    pub fn bars(&self, instrument: u32, interval_s: i64, number: u64) -> impl Iterator<Item = &Bar> + Clone {
        let index = INTERVALS_S.iter().position(|length_s| *length_s == interval_s);
        let series = self.bars.get(&instrument).zip(index).map(|(bars, index)| &bars.0[index]);
        series.into_iter().flat_map(|series| &series.bars).skip_while(move |bar| bar.number <= number)
    }

    /// Returns the number of bars that an instrument may have of each length.
    pub(crate) fn capacity(&self) -> usize {
        (ALL_BARS_KEPT / self.bars.len().max(1)).clamp(1, BARS_KEPT)
    }
}

fn valid_trades(recent: &VecDeque<(i64, RecentTrade)>, instrument: u32) -> impl Iterator<Item = &(i64, RecentTrade)> {
    recent.iter().filter(move |(_, trade)| trade.instrument == instrument && !trade.is_busted)
}
