//! Backlog: the time for which the gateway has kept a client's messages waiting, because of the throttle, the node or
//! the recorder.

/// Time for which a backlog still applies after it has ended, because the socket buffers on both sides hold further
/// delayed messages.
const DRAIN_NS: i64 = 10_000_000_000;

/// The latest period in which messages had to wait.
#[derive(Clone, Copy, Debug, Default)]
pub struct Backlog {
    since_ns: i64,
    until_ns: i64,
}

impl Backlog {
    /// Records that messages waited from `since_ns` to `now_ns`.
    pub fn extend(&mut self, since_ns: i64, now_ns: i64) {
        if since_ns - self.until_ns > DRAIN_NS {
            self.since_ns = since_ns;
        }
        self.until_ns = now_ns;
    }

    /// Returns the longest time that a message processed now can have waited.
    pub fn delay_ns(&self, now_ns: i64) -> i64 {
        if now_ns - self.until_ns > DRAIN_NS { 0 } else { self.until_ns - self.since_ns }
    }
}
