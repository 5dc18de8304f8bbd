//! The log's time on a member. Followers track the leader's time, so a new leader continues it without a jump or a
//! freeze. It moves only towards a time that the wall clocks of a majority support.

use crate::ports::Now;
use sequencer::node::steady_time::SteadyTime;

/// Distance from the majority's time within which a member trusts its own wall clock. That is more precise than its
/// peers' clocks, which it sees with the network's delay.
pub const TOLERANCE_NS: i64 = 500_000_000;
/// Lag behind the majority from which a time that has never been right steps forward, instead of slewing.
pub(crate) const STEP_MIN_NS: i64 = 5_000_000_000;
/// Lag behind the log's last timestamp from which a wall clock counts as reset.
pub const RESET_LAG_NS: i64 = 24 * 3_600 * 1_000_000_000;

/// The voters' wall clocks, as offsets from this member's steady clock. With all of them known, both are the median.
#[derive(Clone, Copy)]
struct MajorityTime {
    /// The latest time that a majority has reached.
    reached_ns: i64,
    /// The earliest time that a majority has not passed.
    not_passed_ns: i64,
}

/// A member's estimate of the log's time.
pub(crate) struct LogClock {
    time: SteadyTime,
    /// Term of the leader whose time this clock follows; 0 if the time came from a peer that is not the leader. `None`
    /// while it derives only from this member's wall clock.
    source_term: Option<u64>,
    /// `None` unless a majority reports.
    majority: Option<MajorityTime>,
    /// True once a majority has shown that the log's time is not far behind. It may be if a slow clock was among the
    /// few with which the cluster started.
    is_confirmed: bool,
}

impl LogClock {
    pub fn new(now: Now) -> Self {
        Self {
            time: SteadyTime::new(now.steady_ns, now.wall_ns),
            source_term: None,
            majority: None,
            is_confirmed: false,
        }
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

    /// Takes the known wall clocks of the voters and the log's last timestamp, each minus this member's steady clock.
    pub fn set_wall_clocks(&mut self, offsets_ns: &mut [i64], majority: usize, last_stamp_ns: i64) {
        offsets_ns.sort_unstable();
        // A reset clock says nothing about the length of an outage. If most seem reset, the log is wrong instead.
        let reset = offsets_ns.partition_point(|offset_ns| *offset_ns < last_stamp_ns - RESET_LAG_NS);
        if let Some(&slowest_ns) = offsets_ns.get(reset).filter(|_| reset < majority) {
            offsets_ns[..reset].fill(slowest_ns);
        }
        let time =
            |spare: usize| MajorityTime { reached_ns: offsets_ns[spare], not_passed_ns: offsets_ns[majority - 1] };
        self.majority = offsets_ns.len().checked_sub(majority).map(time);
        let lag_ns = self.majority.zip(self.known(0)).map(|(majority, own_ns)| majority.not_passed_ns - own_ns);
        self.is_confirmed |= lag_ns.is_some_and(|lag_ns| lag_ns < STEP_MIN_NS);
    }

    /// Returns true if the known wall clocks are too few to outvote one that is far off.
    pub fn is_disputed(&self) -> bool {
        self.majority.is_some_and(|majority| majority.not_passed_ns - majority.reached_ns >= STEP_MIN_NS)
    }

    /// Slews towards the nearest time that a majority supports.
    pub fn follow_majority(&mut self, now: Now) {
        let target_ns = self.majority.map_or(self.at(now.steady_ns), |majority| {
            refined(self.at(0).clamp(majority.reached_ns, majority.not_passed_ns), now)
        });
        self.time.follow(now.steady_ns, target_ns);
    }

    /// Returns true if this member knows a time with which to open an epoch.
    pub fn can_lead(&self) -> bool {
        self.source_term.is_some() || self.majority.is_some()
    }

    /// Returns true if [`LogClock::lead`] would move the time forward to the majority's.
    pub fn should_step(&self) -> bool {
        !self.is_confirmed && self.majority.is_some_and(|majority| majority.reached_ns - self.at(0) >= STEP_MIN_NS)
    }

    /// Takes over as the time source for `term`, starting no earlier than the log's last timestamp.
    pub fn lead(&mut self, now: Now, last_stamp_ns: i64, term: u64) {
        let time_ns = match self.majority.filter(|_| self.source_term.is_none() || self.should_step()) {
            Some(majority) => refined(majority.reached_ns, now),
            None => self.at(now.steady_ns),
        };
        (self.time, self.source_term) = (SteadyTime::new(now.steady_ns, time_ns.max(last_stamp_ns)), Some(term));
    }
}

/// Returns the time with this offset from the steady clock, or the member's own wall clock if that is close to it.
fn refined(offset_ns: i64, now: Now) -> i64 {
    let time_ns = now.steady_ns + offset_ns;
    if (now.wall_ns - time_ns).abs() <= TOLERANCE_NS { now.wall_ns } else { time_ns }
}
