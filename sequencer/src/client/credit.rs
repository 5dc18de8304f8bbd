//! The client's side of a [throttle](crate::throttle).

use crate::limits::FIRST_RESERVED_COMMANDS;
use crate::throttle::message::{Priority, UNLIMITED};

/// The command numbers that a session may use.
pub struct Credit {
    limit: u64,
    reserve_limit: u64,
    /// True if the program has tried to send beyond its credit, and has got no more since.
    is_awaited: bool,
    /// True if it has got more, and the program has not been woken for it.
    is_renewed: bool,
}

impl Default for Credit {
    fn default() -> Self {
        Self { limit: UNLIMITED, reserve_limit: UNLIMITED, is_awaited: false, is_renewed: false }
    }
}

impl Credit {
    /// Returns true while the node throttles the session.
    #[inline]
    pub fn is_limited(&self) -> bool {
        self.limit != UNLIMITED
    }

    #[inline]
    pub(super) fn remaining(&self, priority: Priority, next_number: u64) -> u64 {
        let last = match priority {
            Priority::Normal => self.limit,
            Priority::High => self.reserve_limit,
        };
        last.saturating_sub(next_number - 1)
    }

    #[cold]
    pub(super) fn set_limits(&mut self, limit: u64, reserve_limit: u64, next_number: u64) {
        // The node cannot know how many commands were in transit when its first throttle arrived.
        let granted = if self.is_limited() { self.reserve_limit } else { next_number - 1 + FIRST_RESERVED_COMMANDS };
        (self.limit, self.reserve_limit) = (limit, reserve_limit.max(granted));
        if self.remaining(Priority::High, next_number) > 0 {
            self.is_renewed |= self.is_awaited;
            self.is_awaited &= limit < next_number;
        }
    }

    /// Records that a command was held back. No event need follow, so the next credit must wake the program.
    pub fn await_more(&mut self) {
        (self.is_awaited, self.is_renewed) = (true, false);
    }

    /// Returns true if the program waits for credit.
    #[inline]
    pub fn is_awaited(&self) -> bool {
        self.is_awaited
    }

    /// Returns true if awaited credit has arrived, until [`Credit::take_renewal`].
    #[inline]
    pub fn is_renewed(&self) -> bool {
        self.is_renewed
    }

    /// Returns true, once, if awaited credit has arrived.
    #[inline]
    pub fn take_renewal(&mut self) -> bool {
        std::mem::take(&mut self.is_renewed)
    }
}
