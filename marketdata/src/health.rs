//! Tracks whether a receiver's books are current, briefly stale, or lost.

use crate::limits::{LAG_MAX_NS, LAG_RECOVERED_NS};
use crate::message::END_OF_EVENT;
use crate::receiver::Receiver;

/// The health of a market data feed, for gateways that redistribute it.
#[derive(Clone, Debug, Default)]
pub struct FeedHealth {
    /// The latest time up to which consistent books had everything that the venue had committed.
    confirmed_ns: Option<i64>,
    is_consistent: bool,
    is_alive: bool,
    has_changed: bool,
}

impl FeedHealth {
    /// Updates the state from `receiver`. `lag_ns` is the lag of its position.
    pub fn update(&mut self, receiver: &Receiver, lag_ns: i64, now_ns: i64) {
        let position = receiver.position();
        self.is_consistent = receiver.is_all_current() && (position.flags & END_OF_EVENT != 0 || position.seq == 0);
        if self.is_consistent {
            self.confirmed_ns = Some(now_ns.saturating_sub(lag_ns));
        }
        let limit_ns = if self.is_alive { LAG_MAX_NS } else { LAG_RECOVERED_NS };
        let is_alive = self.confirmed_ns.is_some_and(|confirmed_ns| now_ns.saturating_sub(confirmed_ns) < limit_ns);
        self.has_changed = std::mem::replace(&mut self.is_alive, is_alive) != is_alive;
    }

    /// Returns true if the books match the venue's after a complete command.
    pub fn is_current(&self) -> bool {
        self.is_consistent && self.is_alive
    }

    /// Returns true if the feed is silent or lags. Books that are neither current nor lost are briefly stale.
    pub fn is_lost(&self) -> bool {
        !self.is_alive
    }

    /// Returns true if the last update found the feed newly lost or newly recovered.
    pub fn has_changed(&self) -> bool {
        self.has_changed
    }
}
