//! Finds out from the peers' reports which voters could commit blocks as the leader, and hands over to one.
//!
//! A follower whose disk hangs still responds to heartbeats. If the leader's majority depends on such followers, Raft
//! keeps that leader even though it commits nothing, while another voter may be able to reach a healthy majority.

use super::Consensus;
use crate::config::{ELECTION_TICKS, HEARTBEAT_TICKS, MemberId};
use crate::wire::Status;
use journal::membership::MemberSet;
use messages::member_role::MemberRole;

impl Consensus {
    /// Iterates over the peers that could take over.
    pub(crate) fn healthy_peers(&self) -> impl Iterator<Item = MemberId> {
        let may_lead = |status: Status| status.is_healthy && !(status.is_impaired && status.lost != Default::default());
        self.membership.voters.iter().filter(move |id| self.recent_status(*id).is_some_and(may_lead))
    }

    /// Starts a transfer to a healthy follower. Returns false if there is none.
    pub(crate) fn transfer_leadership(&mut self) -> bool {
        let successor = self.healthy_peers().max_by_key(|id| self.preference(*id));
        successor.inspect(|successor| self.transfer_to(*successor)).is_some()
    }

    /// Ranks a successor: one that could commit, then one without a problem, then the longest log, and then the latest
    /// report, because a follower with an older report may have died.
    fn preference(&self, id: MemberId) -> Option<(bool, bool, u64, i64)> {
        let (status, received_ns) = self.report(id)?.status?;
        Some((self.could_commit(id), !status.is_impaired, self.matched(id), received_ns))
    }

    /// Starts a transfer to a voter.
    pub(crate) fn transfer_to(&mut self, successor: MemberId) {
        self.counts.transfers += 1;
        self.raft.transfer_leader(successor);
    }

    /// Starts a transfer to a follower that more hosts reach than this leader. Returns false if there is none.
    pub(super) fn hand_over_for_clients(&mut self) -> bool {
        let is_better = |id: &MemberId| {
            self.stranded_hosts(*id) > self.health.present_hosts && self.could_commit(*id) && self.is_caught_up(*id)
        };
        let successor =
            self.healthy_peers().filter(is_better).max_by_key(|id| (self.stranded_hosts(*id), self.preference(*id)));
        successor.inspect(|successor| self.transfer_to(*successor)).is_some()
    }

    /// Lets a follower campaign at once, if this leader's blocks do not arrive, which a transfer would wait for. The
    /// follower must be able to win without this member's vote. Returns false if there is none.
    pub(super) fn hand_over_without_blocks(&mut self) -> bool {
        let has_block =
            |status: Status| status.last_index > self.commit() && [0, self.term()].contains(&status.last_term);
        let receivers = self.healthy_peers().filter(|id| self.recent_status(*id).is_some_and(has_block)).count();
        let disks_ns = self.config.stall_timeout_ns + self.config.election_timeout_ns;
        if receivers + usize::from(self.is_eligible()) >= self.membership.majority() && self.stalled_ns() < disks_ns {
            return false; // their disks may be slow, as they would be under any leader
        }
        let could_win =
            |id: &MemberId| self.reached_by(*id).without(self.config.id).count() >= self.membership.majority();
        let log = |id| self.last_status(id).map(|status| (status.last_term, status.last_index));
        let successor = self.healthy_peers().filter(could_win).max_by_key(|id| (log(*id), self.preference(*id)));
        self.counts.transfers += u64::from(successor.is_some());
        successor.inspect(|successor| self.raft.raft.send_timeout_now(*successor)).is_some()
    }

    /// Returns true if blocks are uncommitted, and none was committed since the last tick.
    pub(super) fn awaits_commit(&self) -> bool {
        self.recent_commits[HEARTBEAT_TICKS - 1] == self.commit() && self.commit() < self.end().index
    }

    /// Returns true if this leader lacks the healthy majority to commit its blocks, and a peer has one. This must hold
    /// for an election timeout, because the members notice a failure at different times.
    pub(crate) fn is_stuck(&self) -> bool {
        self.stuck_ticks >= ELECTION_TICKS
    }

    /// Updates `stuck_ticks`. Call it in each tick, before `recent_commits` is updated.
    pub(super) fn count_stuck_ticks(&mut self) {
        let is_stuck = self.awaits_commit()
            && self.role() == MemberRole::Leader
            && !self.could_commit(self.config.id)
            && self.healthy_peers().any(|id| self.could_commit(id));
        self.stuck_ticks = if is_stuck { self.stuck_ticks + 1 } else { 0 };
    }

    /// Returns true if a voter is connected to this member and to a majority of healthy voters.
    fn could_commit(&self, id: MemberId) -> bool {
        self.is_linked(id, self.config.id) && self.reached_by(id).count() >= self.membership.majority()
    }

    /// Returns the healthy voters to which a member is connected. A voter that does not report to this member is
    /// assumed to be healthy.
    fn reached_by(&self, id: MemberId) -> MemberSet {
        let is_healthy = |voter: &MemberId| match self.recent_status(*voter) {
            Some(status) => status.is_healthy,
            None => *voter != self.config.id || self.is_eligible(),
        };
        self.membership.voters.iter().filter(is_healthy).filter(|voter| self.is_linked(id, *voter)).collect()
    }

    fn is_linked(&self, id: MemberId, other: MemberId) -> bool {
        self.receives(id, other) == Some(true) && self.receives(other, id) != Some(false)
    }

    /// Returns whether a member receives the reports of another, or `None` if that is unknown.
    fn receives(&self, receiver: MemberId, sender: MemberId) -> Option<bool> {
        if receiver == self.config.id {
            return Some(self.is_connected(sender));
        }
        Some(self.recent_status(receiver)?.connected.contains(sender))
    }
}
