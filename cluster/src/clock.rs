//! The log's time on a member. Followers track the leader's time, so a new leader continues it without a jump or a
//! freeze, and then slews towards its own wall clock.

use crate::ports::Now;
use sequencer::node::steady_time::SteadyTime;

/// A member's estimate of the log's time.
pub struct LogClock {
    time: SteadyTime,
    /// Term of the leader whose time this clock follows; 0 if the time came from a peer that is not the leader. `None`
    /// while it derives only from this member's wall clock.
    source_term: Option<u64>,
    /// Distance by which the wall clock was ahead when this clock last slewed towards it; negative if it was behind.
    pub wall_ahead_ns: i64,
}

impl LogClock {
    pub fn new(now: Now) -> Self {
        Self { time: SteadyTime::new(now.steady_ns, now.wall_ns), source_term: None, wall_ahead_ns: 0 }
    }

    #[inline]
    pub fn at(&self, steady_ns: i64) -> i64 {
        self.time.at(steady_ns)
    }

    /// Returns the time to send to peers, or `None` if this clock has never been synchronised with a leader.
    pub fn known(&self, steady_ns: i64) -> Option<i64> {
        self.source_term.map(|_| self.at(steady_ns))
    }

    /// Adopts the time in a message from the leader of `term`. An earlier time may be due to a delay, so within a term
    /// the clock only slews back.
    pub fn follow_leader(&mut self, steady_ns: i64, time_ns: i64, term: u64) {
        if self.source_term == Some(term) && time_ns < self.at(steady_ns) {
            self.time.follow(steady_ns, time_ns);
        } else {
            (self.time, self.source_term) = (SteadyTime::new(steady_ns, time_ns), Some(term));
        }
    }

    /// Adopts the time in another member's message, unless this clock is already synchronised with a leader.
    pub fn follow_peer(&mut self, steady_ns: i64, time_ns: i64) {
        if self.source_term.is_none() {
            self.follow_leader(steady_ns, time_ns, 0);
        }
    }

    pub fn follow_wall(&mut self, now: Now) {
        self.wall_ahead_ns = self.time.follow(now.steady_ns, now.wall_ns);
    }

    /// Takes over as the time source for `term`, starting no earlier than the log's last timestamp.
    pub fn lead(&mut self, steady_ns: i64, last_stamp_ns: i64, term: u64) {
        self.time = SteadyTime::new(steady_ns, self.at(steady_ns).max(last_stamp_ns));
        self.source_term = Some(term);
    }
}
