//! Trading days, and the part of each day's statistics that no bust can change.

use crate::message::Statistics;
use engine::RecentTrade;
use std::collections::{BTreeMap, BTreeSet};

/// The current trading day of each instrument.
#[derive(Debug, Default)]
pub struct TradingDays {
    /// Instruments whose trading day has ended.
    pub closed: BTreeSet<u32>,
    /// The last trade id before each instrument's current day.
    pub boundaries: BTreeMap<u32, u64>,
    /// The statistics of each instrument's trades that are too old to be busted.
    pub settled: BTreeMap<u32, Statistics>,
}

impl TradingDays {
    /// If the instrument was closed, starts a new day after trade `last_trade_id` and returns true.
    pub fn begin(&mut self, instrument: u32, last_trade_id: u64) -> bool {
        let was_closed = self.closed.remove(&instrument);
        if was_closed {
            self.boundaries.insert(instrument, last_trade_id);
            self.settled.entry(instrument).and_modify(Statistics::begin_day);
        }
        was_closed
    }

    /// Returns true if a trade belongs to the instrument's current day.
    pub fn is_today(&self, instrument: u32, trade_id: u64) -> bool {
        self.boundaries.get(&instrument).is_none_or(|&last_id| trade_id > last_id)
    }

    /// Records that the oldest bustable trade has become final.
    pub fn settle(&mut self, trade: &RecentTrade) {
        let statistics = self.statistics(trade.instrument, std::iter::once(trade));
        self.settled.insert(trade.instrument, statistics);
    }

    /// Returns the statistics of an instrument's settled trades followed by `trades`.
    pub fn statistics<'a>(&self, instrument: u32, trades: impl Iterator<Item = &'a RecentTrade>) -> Statistics {
        let mut statistics = self.settled.get(&instrument).copied().unwrap_or_default();
        for trade in trades {
            if self.is_today(instrument, trade.id) {
                statistics.count(trade.price, trade.quantity);
            } else {
                statistics.last = Some(trade.price);
            }
        }
        statistics
    }
}
