//! The recent trades of an instrument.

use crate::limits::TRADES_PER_UPDATE;
use marketdata::Update;
use messages::{trade_broken_codec, traded_codec};
use std::collections::VecDeque;

const TRADED: u8 = traded_codec::SBE_TEMPLATE_ID as u8;
const TRADE_BROKEN: u8 = trade_broken_codec::SBE_TEMPLATE_ID as u8;

/// A trade, or the bust of one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Trade {
    /// Number of the public message, which never changes.
    pub number: u64,
    /// The venue's trade id.
    pub id: u64,
    /// Price, in ticks.
    pub price: i64,
    /// Quantity, in lots.
    pub quantity: i64,
    /// Log time of the message.
    pub time_ns: i64,
    /// Aggressor side: 1 buy, 2 sell, 0 in an auction.
    pub side: u8,
    /// True for a bust.
    pub is_busted: bool,
}

impl Trade {
    /// Returns the trade or bust that a public message reports, if any.
    pub fn of(update: &Update) -> Option<Self> {
        let Update { number, trade_id: id, price, quantity, time_ns, side, kind, .. } = *update;
        let is_busted = kind == TRADE_BROKEN;
        (kind == TRADED || is_busted).then_some(Self { number, id, price, quantity, time_ns, side, is_busted })
    }
}

/// The recent trades that a message includes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TradeWindow {
    /// Number of trades included.
    pub included: usize,
    /// Number of earlier trades that are also new to the subscriber but omitted.
    pub skipped: usize,
}

impl TradeWindow {
    /// Includes all of the last `count` trades.
    pub fn all(count: usize) -> Self {
        Self { included: count, skipped: 0 }
    }

    /// Includes as many of the last `count` trades as one update may hold.
    pub fn capped(count: usize) -> Self {
        let included = count.min(TRADES_PER_UPDATE);
        Self { included, skipped: count - included }
    }
}

/// The retained trades, ordered by public message number.
#[derive(Clone, Debug, Default)]
pub struct Trades {
    /// Each with the instrument id that it traded under.
    trades: VecDeque<(u32, Trade)>,
    /// The trades up to this number were published under an earlier symbol.
    renamed_after: u64,
}

impl Trades {
    /// Adds a trade, dropping the oldest beyond `capacity`.
    pub fn add(&mut self, instrument: u32, trade: Trade, capacity: usize) {
        // An instrument's ids catch up with the stream one by one, so a trade may be older than the last.
        let later = self.trades.iter().rev().take_while(|(_, other)| other.number > trade.number).count();
        self.trades.insert(self.trades.len() - later, (instrument, trade));
        while self.trades.len() > capacity {
            self.trades.pop_front();
        }
    }

    /// Returns a copy for the instrument's next id.
    pub fn inherit(&self, is_renamed: bool) -> Self {
        let last = self.trades.back().filter(|_| is_renamed);
        Self { trades: self.trades.clone(), renamed_after: last.map_or(self.renamed_after, |(_, trade)| trade.number) }
    }

    /// Like [`Trades::count_between`], without those that were published under an earlier symbol.
    pub fn count_new(&self, after: u64, until: u64) -> usize {
        self.count_between(after.max(self.renamed_after), until)
    }

    /// Counts the trades with a number above `after` and up to `until`.
    pub fn count_between(&self, after: u64, until: u64) -> usize {
        self.count_up_to(until).saturating_sub(self.count_up_to(after))
    }

    /// Returns the last `count` trades with a number up to `until`.
    pub fn last_until(&self, count: usize, until: u64) -> impl Iterator<Item = &(u32, Trade)> {
        let end = self.count_up_to(until);
        self.trades.range(end.saturating_sub(count)..end)
    }

    /// Counts the trades up to a number.
    fn count_up_to(&self, number: u64) -> usize {
        self.trades.partition_point(|(_, trade)| trade.number <= number)
    }
}
