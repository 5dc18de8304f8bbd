//! Decides whether books are current, from their state and from the publishers' signs of life.

use super::books::FeedBooks;
use crate::limits::{LAG_MAX_NS, SILENCE_NS};

/// A reader's signs of life. A copy answers queries while the reader is busy.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Liveness {
    pub(crate) has_driver: bool,
    /// The last arrival of a packet of the feed, through the current media driver.
    pub(crate) received_ns: Option<i64>,
    /// The same for each line that has had one.
    pub(crate) lines_received_ns: Vec<i64>,
    /// The number of requests sent.
    pub requests_sent: u64,
}

impl Liveness {
    /// Becomes a copy of `other`, without allocating.
    pub fn copy_from(&mut self, other: &Self) {
        (self.has_driver, self.received_ns) = (other.has_driver, other.received_ns);
        self.requests_sent = other.requests_sent;
        self.lines_received_ns.clone_from(&other.lines_received_ns);
    }

    /// Forgets the signs of life, because the streams have ended.
    pub fn end(&mut self) {
        *self = Self { requests_sent: self.requests_sent, ..Self::default() };
    }

    /// Returns true if nothing has been received for [`SILENCE_NS`], or nothing at all through the current driver.
    pub fn is_silent(&self, now_ns: i64) -> bool {
        !is_recent(self.received_ns, now_ns)
    }

    /// Returns the number of publishers that have sent on the feed within [`SILENCE_NS`].
    pub fn live_publishers(&self, now_ns: i64) -> usize {
        self.lines_received_ns.iter().filter(|received_ns| is_recent(Some(**received_ns), now_ns)).count()
    }

    /// Returns true if every book matches the venue's as of less than [`LAG_MAX_NS`] ago. `lag_ns` is the books'
    /// [`FeedBooks::current_lag_ns`].
    pub fn is_current(&self, lag_ns: Option<i64>, now_ns: i64) -> bool {
        lag_ns.is_some_and(|lag_ns| lag_ns < LAG_MAX_NS) && !self.is_silent(now_ns)
    }

    /// Explains why the books are not current. `channels` and `aeron_dir` are the reader's.
    pub fn explain(&self, books: &FeedBooks, channels: &str, aeron_dir: &str, now_ns: i64) -> String {
        if !self.has_driver {
            format!("no media driver is running in {aeron_dir}")
        } else if self.is_silent(now_ns) {
            format!("no market data was received on {channels}")
        } else if !books.receiver.is_all_current() {
            format!("market data was received on {channels}, but not every book is complete yet")
        } else {
            format!("the market data on {channels} lags the venue; see seriatim_publisher_feed_lag_seconds")
        }
    }

    /// Returns the next time at which the books would go stale if nothing arrived; `i64::MAX` if there is none.
    pub(crate) fn stale_ns(&self, books: &FeedBooks, now_ns: i64) -> i64 {
        let silent_ns = self.received_ns.map_or(now_ns, |received_ns| received_ns + SILENCE_NS + 1);
        let lagging_ns = now_ns + (LAG_MAX_NS - books.lag_ns(now_ns)).max(0);
        [silent_ns, lagging_ns].into_iter().filter(|time_ns| *time_ns > now_ns).min().unwrap_or(i64::MAX)
    }
}

/// Returns true if a packet that arrived at `received_ns` still counts as a sign of life.
pub(crate) fn is_recent(received_ns: Option<i64>, now_ns: i64) -> bool {
    received_ns.is_some_and(|received_ns| now_ns - received_ns <= SILENCE_NS)
}
