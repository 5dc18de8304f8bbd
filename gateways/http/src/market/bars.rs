//! The gateway's copy of the publisher's price history, kept up to date with trades from the feed.

use crate::limits::PENDING_TRADES_MAX;
use crate::market::trades::Trade;
use engine::RecentTrade;
use marketdata::{HistorySnapshot, PriceHistory};

/// The price history, or the trades that arrive while it is being fetched.
#[derive(Debug, Default)]
pub struct BarCache {
    history: Option<PriceHistory>,
    /// `history` has all trades before this message number. A history that is loaded later must have them too.
    from_number: u64,
    /// Trades and busts with their instruments, while there is no history.
    pending: Vec<(u32, Trade)>,
}

impl BarCache {
    /// Returns true if the history must be fetched.
    pub fn needs_history(&self) -> bool {
        self.history.is_none()
    }

    /// Returns the history, unless it is missing or reflects messages from `next_number` on.
    pub fn history(&self, next_number: u64) -> Option<&PriceHistory> {
        self.history.as_ref().filter(|_| self.from_number <= next_number)
    }

    /// Adds a trade or a bust.
    pub fn add(&mut self, instrument: u32, trade: Trade) {
        let Trade { number, id, price, quantity, time_ns, is_busted, .. } = trade;
        if number < self.from_number {
            return;
        }
        match &mut self.history {
            Some(history) => {
                if is_busted {
                    history.bust(number, id);
                } else {
                    history.add(number, time_ns, RecentTrade { id, price, quantity, instrument, is_busted });
                }
                self.from_number = number + 1;
            }
            None if self.pending.len() < PENDING_TRADES_MAX => self.pending.push((instrument, trade)),
            // Too many are pending: drop them, and require a history that includes them.
            None => self.from_number = self.pending.drain(..).map(|(_, trade)| trade.number).fold(number, u64::max) + 1,
        }
    }

    /// Drops the history, because trades before message `number` may have been missed.
    pub fn invalidate(&mut self, number: u64) {
        self.history = None;
        self.from_number = self.from_number.max(number);
    }

    /// Adopts the publisher's history, unless there is a gap between its end and the pending trades.
    pub fn load(&mut self, snapshot: HistorySnapshot) {
        if self.needs_history() && snapshot.next_number >= self.from_number {
            (self.history, self.from_number) = (Some(snapshot.history), snapshot.next_number);
            let mut pending = std::mem::take(&mut self.pending);
            pending.sort_by_key(|(_, trade)| trade.number); // books catch up with the stream one by one
            pending.into_iter().for_each(|(instrument, trade)| self.add(instrument, trade));
        }
    }
}
