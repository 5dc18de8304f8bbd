//! Decides how long the threads that use a link may sleep, given that every message wakes them.

use super::{BUSY_INTERVAL_NS, IDLE_INTERVAL_NS, Link, QUIET_INTERVAL_NS};
use crate::transport::{Connection, Endpoint, Transport};

/// Time without traffic after which a link is quiet.
const QUIET_AFTER_NS: i64 = 2 * QUIET_INTERVAL_NS;

impl<T: Transport> Link<T> {
    /// Returns true if [`Link::do_work`] is needed only every [`QUIET_INTERVAL_NS`], and after a wake-up.
    #[inline]
    pub fn is_quiet(&self, now_ns: i64) -> bool {
        !(self.has_traffic || self.is_busy)
            && now_ns - self.last_traffic_ns >= QUIET_AFTER_NS
            && self.is_settled()
            && self.endpoint() != Some(Endpoint::FallbackNode) // its probes of UDP have a short interval
    }

    /// Returns true if the program has read the connection just now.
    pub fn is_being_polled(&self, now_ns: i64) -> bool {
        now_ns - self.last_read_ns < IDLE_INTERVAL_NS
    }

    /// Returns true if back pressure has left frames unsent. Its end wakes nobody.
    #[inline]
    pub fn has_unsent(&self) -> bool {
        self.connection().is_some_and(|connection| connection.queued_bytes() > 0)
    }

    /// Returns a value that changes whenever a wait may end without a new message.
    #[inline]
    pub fn changes(&self) -> u64 {
        2 * (self.sessions.changes + self.connections + self.reads.changes()) + u64::from(self.is_settled())
    }

    /// Reads what has arrived before the caller announced its park, and returns the longest time for which it may park.
    #[inline]
    pub fn before_park(&mut self, now_ns: i64) -> i64 {
        let changes = self.changes();
        self.read_all(now_ns);
        let is_connecting = self.active.is_none() && self.needs_node(now_ns) || self.reads.is_unsettled;
        if is_connecting || self.config.is_cluster && !self.is_dormant && self.is_quiet(now_ns) {
            self.do_work(now_ns); // another member may have announced a new leader
        } else {
            self.advance_reads(now_ns);
        }
        match self.is_settled() {
            _ if self.changes() != changes => 0,
            true => i64::MAX,
            false if self.is_busy || self.has_unsent() => BUSY_INTERVAL_NS,
            false => IDLE_INTERVAL_NS,
        }
    }

    /// Returns true if the link is connected as far as it needs to, and has no logon, catch-up or send in progress.
    #[inline]
    fn is_settled(&self) -> bool {
        let has_sessions_in_progress = !(self.sessions.logging_on.is_empty() && self.catching_up.is_empty());
        let is_connected = self.active.is_some() || self.is_dormant && self.reads.barriers.is_empty();
        is_connected && !has_sessions_in_progress && !self.reads.is_unsettled && !self.has_unsent()
    }
}
