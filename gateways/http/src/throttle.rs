//! Rate limits.

const SECOND_NS: i64 = 1_000_000_000;

/// A token bucket whose burst size equals its rate per second.
#[derive(Clone, Copy)]
pub struct Throttle {
    interval_ns: i64,
    /// Theoretical arrival time of the next token, as in GCRA: when it would be due if all were evenly spaced.
    next_at_ns: i64,
}

impl Throttle {
    /// Creates a full bucket. A rate of 0 means no limit.
    pub fn new(per_second: u32) -> Self {
        Self { interval_ns: SECOND_NS.checked_div(per_second.into()).unwrap_or(0), next_at_ns: 0 }
    }

    /// Returns the time until `count` tokens are available.
    fn wait_ns(&self, count: u32, now_ns: i64) -> i64 {
        (self.after(count, now_ns) - now_ns - SECOND_NS).max(0)
    }

    /// Takes `count` tokens and returns 0, or takes none and returns the time to wait.
    pub fn take(&mut self, count: u32, now_ns: i64) -> i64 {
        let wait_ns = self.wait_ns(count, now_ns);
        if wait_ns == 0 {
            self.next_at_ns = self.after(count, now_ns);
        }
        wait_ns
    }

    fn after(&self, count: u32, now_ns: i64) -> i64 {
        self.next_at_ns.max(now_ns) + i64::from(count) * self.interval_ns
    }
}
