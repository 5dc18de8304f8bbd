//! Finds out from the peers' reports which voters could commit blocks as the leader.
//!
//! A follower whose disk hangs still responds to heartbeats. If the leader's majority depends on such followers, Raft
//! keeps that leader even though it commits nothing, while another voter may be able to reach a healthy majority.

use super::Consensus;
use crate::config::{ELECTION_TICKS, HEARTBEAT_TICKS, MemberId};
use messages::member_role::MemberRole;

impl Consensus {
    /// Returns true if this leader lacks the healthy majority to commit its blocks, and a peer has one. This must hold
    /// for an election timeout, because the members notice a failure at different times.
    pub(crate) fn is_stuck(&self) -> bool {
        self.stuck_ticks >= ELECTION_TICKS
    }

    /// Updates `stuck_ticks`. Call it in each tick, before `recent_commits` is updated.
    pub(super) fn count_stuck_ticks(&mut self) {
        let is_waiting = self.recent_commits[HEARTBEAT_TICKS - 1] == self.commit() && self.commit() < self.end().index;
        let is_stuck = is_waiting
            && self.role() == MemberRole::Leader
            && !self.could_commit(self.config.id)
            && self.healthy_peers().any(|id| self.could_commit(id));
        self.stuck_ticks = if is_stuck { self.stuck_ticks + 1 } else { 0 };
    }

    /// Returns true if a voter is connected to this member and to a majority of healthy voters. A voter that does not
    /// report to this member is assumed to be healthy.
    pub(super) fn could_commit(&self, id: MemberId) -> bool {
        let is_healthy = |voter: &MemberId| match self.recent_status(*voter) {
            Some(status) => status.is_healthy,
            None => *voter != self.config.id || self.is_eligible(),
        };
        let is_linked = |other| self.receives(id, other) == Some(true) && self.receives(other, id) != Some(false);
        let reached = self.membership.voters.iter().filter(is_healthy).filter(|voter| is_linked(*voter));
        is_linked(self.config.id) && reached.count() >= self.membership.majority()
    }

    /// Returns whether a member receives the reports of another, or `None` if that is unknown.
    fn receives(&self, receiver: MemberId, sender: MemberId) -> Option<bool> {
        if receiver == self.config.id {
            return Some(self.is_connected(sender));
        }
        Some(self.recent_status(receiver)?.connected.contains(sender))
    }
}
