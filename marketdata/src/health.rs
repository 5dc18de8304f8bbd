//! Tracks whether a receiver's books are current, briefly stale, or lost.

use crate::message::END_OF_EVENT;
use crate::receiver::Receiver;

/// Time without confirmation after which the books count as lost. A publisher sends at least every 100 ms.
const TIMEOUT_NS: i64 = 2_000_000_000;

/// The health of a market data feed, for gateways that redistribute it.
#[derive(Clone, Debug, Default)]
pub struct FeedHealth {
    /// The value of `received` at the last update, and the time at which it last changed.
    received: u64,
    received_ns: i64,
    /// Time of the last packet after which the books were consistent.
    confirmed_ns: i64,
    is_consistent: bool,
    is_alive: bool,
    has_changed: bool,
}

impl FeedHealth {
    /// Updates the state from `receiver`. `received` is a running count of everything received from the publisher.
    pub fn update(&mut self, receiver: &Receiver, received: u64, now_ns: i64) {
        let position = receiver.position();
        self.is_consistent = receiver.is_all_current() && (position.flags & END_OF_EVENT != 0 || position.seq == 0);
        if received != self.received {
            (self.received, self.received_ns) = (received, now_ns);
        }
        if self.is_consistent {
            self.confirmed_ns = self.received_ns;
        }
        let is_alive = now_ns - self.confirmed_ns < TIMEOUT_NS;
        self.has_changed = std::mem::replace(&mut self.is_alive, is_alive) != is_alive;
    }

    /// Returns true if the books match the venue's after a complete command.
    pub fn is_current(&self) -> bool {
        self.is_consistent && self.is_alive
    }

    /// Returns true if the feed is lost. Books that are neither current nor lost are briefly stale.
    pub fn is_lost(&self) -> bool {
        !self.is_alive
    }

    /// Returns true if the last update found the feed newly lost or newly recovered.
    pub fn has_changed(&self) -> bool {
        self.has_changed
    }
}
