//! A naive oracle for statistics, bars and phases. It keeps every trade and recomputes its results on each query.

use engine::command::TradingPhase;
use engine::event::Event;
use marketdata::bars::{Bar, INTERVALS_S};
use marketdata::limits::BARS_KEPT;
use marketdata::{PriceHistory, Statistics};
use std::collections::{BTreeMap, BTreeSet};

struct Trade {
    id: u64,
    instrument: u32,
    day: u32,
    time_s: i64,
    price: i64,
    quantity: i64,
}

#[derive(Default)]
pub struct Ledger {
    trades: Vec<Trade>,
    busted: BTreeSet<u64>,
    phases: BTreeMap<u32, TradingPhase>,
    days: BTreeMap<u32, u32>,
    /// Instruments whose day has ended and whose next day has not begun.
    closed: BTreeSet<u32>,
}

impl Ledger {
    /// Applies the events of a frame.
    pub fn apply(&mut self, time_ns: i64, events: &[Event]) {
        for event in events {
            match *event {
                Event::Filled(fill) => self.trades.push(Trade {
                    id: fill.trade_id,
                    instrument: fill.instrument,
                    day: self.day(fill.instrument),
                    time_s: time_ns / 1_000_000_000,
                    price: fill.price,
                    quantity: fill.quantity,
                }),
                Event::TradeBusted(trade) => assert!(self.busted.insert(trade.trade_id)),
                Event::Uncrossed(result) => self.begin_day(result.instrument),
                Event::PhaseChanged(change) => {
                    self.phases.insert(change.instrument, change.phase);
                    if change.phase == TradingPhase::Closed {
                        self.closed.insert(change.instrument);
                    } else {
                        self.begin_day(change.instrument);
                    }
                }
                _ => {}
            }
        }
    }

    pub fn phase(&self, instrument: u32) -> TradingPhase {
        self.phases.get(&instrument).copied().unwrap_or(TradingPhase::Continuous)
    }

    /// Returns the statistics of the instrument's current day.
    pub fn statistics(&self, instrument: u32) -> Statistics {
        let own = || self.trades.iter().filter(|trade| trade.instrument == instrument && self.is_valid(trade));
        let today = || own().filter(|trade| trade.day == self.day(instrument));
        Statistics {
            open: today().next().map(|trade| trade.price),
            high: today().map(|trade| trade.price).max(),
            low: today().map(|trade| trade.price).min(),
            last: own().next_back().map(|trade| trade.price),
            volume: today().map(|trade| trade.quantity).sum(),
            trades: today().count() as u64,
        }
    }

    /// Asserts that a history has the instrument's last bars of every length.
    pub fn check_bars(&self, instrument: u32, history: &PriceHistory) {
        let own: Vec<_> = self.trades.iter().filter(|trade| trade.instrument == instrument).collect();
        for interval_s in INTERVALS_S {
            let intervals = own.chunk_by(|left, right| left.time_s / interval_s == right.time_s / interval_s);
            let expected: Vec<_> = intervals.map(|trades| self.bar(interval_s, trades)).collect();
            let actual: Vec<_> = history.bars(instrument, interval_s, 0).map(|bar| Bar { number: 0, ..*bar }).collect();
            assert_eq!(actual, expected[expected.len().saturating_sub(BARS_KEPT)..], "bars of {interval_s} s");
        }
    }

    fn bar(&self, interval_s: i64, trades: &[&Trade]) -> Bar {
        let valid = || trades.iter().filter(|trade| self.is_valid(trade));
        let prices = || valid().map(|trade| trade.price);
        Bar {
            time_s: trades[0].time_s / interval_s * interval_s,
            number: 0,
            open: prices().next().unwrap_or(0),
            high: prices().max().unwrap_or(0),
            low: prices().min().unwrap_or(0),
            close: prices().next_back().unwrap_or(0),
            volume: valid().map(|trade| trade.quantity).sum(),
        }
    }

    fn is_valid(&self, trade: &Trade) -> bool {
        !self.busted.contains(&trade.id)
    }

    fn day(&self, instrument: u32) -> u32 {
        self.days.get(&instrument).copied().unwrap_or(0)
    }

    fn begin_day(&mut self, instrument: u32) {
        if self.closed.remove(&instrument) {
            *self.days.entry(instrument).or_default() += 1;
        }
    }
}
