//! Changes of the membership. They are not in the log: each member keeps the newest membership in its hard state, and
//! sends it with its status. Segments, snapshots, their readers and the copier therefore need not know of it.
//!
//! This is the protocol of Schultz et al., "Design and Analysis of a Logless Dynamic Reconfiguration Protocol" (2021):
//!
//! 1. Only a leader changes the membership, by one member at a time, so that successive majorities overlap.
//! 2. It does so only once a majority of the current voters has stored the current membership, in the leader's term.
//! 3. That majority must also hold all committed blocks, including one from the leader's term.
//! 4. No member votes for a candidate whose membership is older than its own.
//! 5. A new leader confirms its membership with its term, which supersedes the unfinished changes of earlier leaders.

use super::Consensus;
use crate::config::MemberId;
use crate::wire::Status;
use journal::membership::{MemberSet, Membership, MembershipVersion};
use messages::member_role::MemberRole;
use raft::eraftpb::{ConfChange, ConfChangeType};

impl Consensus {
    /// Returns the newest membership that this member knows.
    pub fn membership(&self) -> &Membership {
        &self.membership
    }

    /// Returns the membership to send to peers, which assume that it is durable.
    pub(crate) fn durable_membership(&self) -> &Membership {
        &self.persistence.durable_state.membership
    }

    /// Returns true if this member leads and may change the membership (rules 2 and 3). No later leader can then have
    /// an older membership.
    pub fn is_membership_committed(&self) -> bool {
        let Membership { version, voters, .. } = self.membership;
        let has_stored = |id: &MemberId| match self.last_status(*id) {
            Some(status) => status.term == self.term() && status.membership.version == version,
            None => *id == self.config.id && self.durable_membership().version == version,
        };
        let has_blocks = |id: &MemberId| self.matched(*id) >= self.commit();
        self.role() == MemberRole::Leader
            && self.end_at(self.commit()).is_some_and(|end| end.term == self.term())
            && voters.iter().filter(has_stored).count() >= self.membership.majority()
            && voters.iter().filter(has_blocks).count() >= self.membership.majority()
    }

    /// Replaces the leader's committed membership with one that differs in a single other member (rule 1).
    pub(crate) fn change_membership(&mut self, voters: MemberSet, learners: MemberSet) {
        let version = MembershipVersion { term: self.term(), number: self.membership.version.number + 1 };
        let last_id = Membership::first(voters, learners).last_id.max(self.membership.last_id);
        self.set_membership(Membership { version, voters, learners, last_id });
    }

    /// Applies rule 5, before a new leader sends or writes anything.
    pub(super) fn confirm_membership(&mut self) {
        if self.role() == MemberRole::Leader {
            self.membership.version.term = self.term();
        }
    }

    /// Adopts a peer's membership if it is newer. A leader keeps its own until it has stepped down, because a newer
    /// membership can only come from its successor.
    pub(super) fn merge_membership(&mut self, status: &Status) {
        if status.membership.version <= self.membership.version || self.role() == MemberRole::Leader {
            return;
        }
        // Votes that were given under one membership must not be counted under another.
        if self.role() == MemberRole::Candidate {
            self.raft.raft.become_follower(self.term(), 0);
        }
        self.set_membership(status.membership);
    }

    /// Applies a membership. raft-rs takes one change at a time and always needs a voter, so additions come first.
    fn set_membership(&mut self, new: Membership) {
        let old = std::mem::replace(&mut self.membership, new);
        let voters = new.voters.iter().filter(|id| !old.voters.contains(*id));
        let learners = new.learners.iter().filter(|id| !old.learners.contains(*id));
        let removed = old.members().filter(|id| !new.contains(*id));
        let changes = (voters.map(|id| (id, ConfChangeType::AddNode)))
            .chain(learners.map(|id| (id, ConfChangeType::AddLearnerNode)))
            .chain(removed.map(|id| (id, ConfChangeType::RemoveNode)));
        for (node_id, change_type) in changes {
            let change = ConfChange { node_id, change_type, ..ConfChange::default() };
            self.raft.apply_conf_change(&change).expect("a valid membership has a voter");
        }
        self.check_commit();
        self.participants = self.participants.iter().filter(|id| self.is_remembered(*id)).collect();
    }
}
