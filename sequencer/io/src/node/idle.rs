//! The idle strategy of a node's or member's agent: one park until its next deadline, unless it must poll.

use aeron_io::idle::IdleStrategy;
use aeron_io::images::Images;
use std::time::Duration;

/// Idles an agent between its duty cycles.
pub struct AgentIdle {
    /// Spins, yields and parks.
    pub strategy: IdleStrategy,
    images: Images,
    /// The longest park while the agent waits for something that does not wake it.
    poll_max: Duration,
}

impl AgentIdle {
    /// `images` are those of the agent's Aeron client.
    pub fn new(strategy: IdleStrategy, images: Images, poll_max: Duration) -> Self {
        Self { strategy, images, poll_max }
    }

    /// Like [`AgentIdle::park`], but only returns the timeout, for the relief thread.
    pub fn next_cycle(&mut self, work: usize, until_due_ns: i64, must_poll: bool) -> Duration {
        let limit = if work > 0 { Duration::ZERO } else { self.images.park_limit() };
        if limit == Duration::MAX && until_due_ns > 0 && !must_poll {
            Duration::from_nanos(until_due_ns as u64)
        } else {
            limit.min(self.poll_max)
        }
    }

    /// Parks after a duty cycle without work. It backs off from a short park if the agent `must_poll`, if a sender does
    /// not wake it, or if work is overdue because something blocks it.
    pub fn park(&mut self, until_due_ns: i64, must_poll: bool) {
        let limit = self.images.park_limit();
        if limit.is_zero() {
            return;
        }
        let senders_wake = limit == Duration::MAX;
        match (until_due_ns > 0).then(|| Duration::from_nanos(until_due_ns as u64)) {
            Some(timeout) if senders_wake && !must_poll => self.strategy.park_once(timeout),
            timeout => {
                self.strategy.park_up_to(self.poll_max, senders_wake);
                self.strategy.idle_up_to(timeout.unwrap_or(Duration::MAX));
            }
        }
    }
}
