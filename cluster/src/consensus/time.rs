//! Connects the log's clock to this member's clocks and to its peers' reports.

use super::{Consensus, RECENT_TIMEOUTS};
use crate::clock::{LogClock, STEP_MIN_NS};
use crate::ports::Now;
use journal::membership::MEMBERS_MAX;
use messages::member_role::MemberRole;

impl Consensus {
    /// Sets the time of a duty cycle. The steady clock takes the length of a suspension from the hardware clock, which
    /// may be wrong. After a gap that outdates all reports, the member therefore learns the time again, as at a start.
    pub(super) fn set_now(&mut self, now: Now) {
        let gap_ns = now.steady_ns - std::mem::replace(&mut self.now, now).steady_ns;
        if gap_ns >= STEP_MIN_NS.max(RECENT_TIMEOUTS * self.config.election_timeout_ns) {
            self.clock = LogClock::new(now);
            if self.role() == MemberRole::Leader {
                self.raft.raft.become_follower(self.term(), raft::INVALID_ID);
            }
        }
    }

    /// Returns how far this member's wall clock is ahead of the log's time.
    pub fn wall_ahead_ns(&self) -> i64 {
        self.now.wall_ns - self.time_ns(self.now)
    }

    /// Passes the voters' wall clocks to the log's clock. A peer of an earlier release sends none, and counts as
    /// agreeing with this member.
    pub(crate) fn read_wall_clocks(&mut self) {
        let (mut offsets_ns, mut count) = ([0; MEMBERS_MAX], 0);
        for id in self.membership.voters.iter().filter(|id| self.is_connected(*id)) {
            offsets_ns[count] = match self.report(id).and_then(|report| report.status) {
                Some((status, received_ns)) if status.wall_ns > 0 => status.wall_ns - received_ns,
                _ => self.now.wall_ns - self.now.steady_ns,
            };
            count += 1;
        }
        let last_stamp_ns = self.end().time_ns.max(0) - self.now.steady_ns;
        self.clock.set_wall_clocks(&mut offsets_ns[..count], self.membership.majority(), last_stamp_ns);
    }

    /// Returns the log's time at `now`.
    #[inline]
    pub fn time_ns(&self, now: Now) -> i64 {
        self.clock.at(now.steady_ns)
    }
}
