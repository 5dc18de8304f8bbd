//! Detects a wiped member. Its journal looks like a new member's, so only the others can tell the two apart: each
//! stores the set of members that have ever taken part, and sends it with its status.
//!
//! A member that is not in its own stored set stays out of Raft, and first waits for its peers' sets. It fails if one
//! of them names it, and otherwise *joins* by adding itself.

use super::Consensus;
use crate::config::MemberId;
use crate::error::MemberError;
use journal::membership::MemberSet;

impl Consensus {
    /// Returns true once this member has durably recorded itself as a participant.
    pub(super) fn has_joined(&self) -> bool {
        self.persistence.durable_state.participants.contains(self.config.id)
    }

    /// Returns the set to send to peers. The set includes this member only once its join is durable; otherwise a crash
    /// would make the member look wiped. While a membership change is not durable, the durable set is sent to match the
    /// durable membership: the set in memory may already lack a removed member.
    pub(crate) fn reported_participants(&self) -> MemberSet {
        if self.durable_membership().version != self.membership.version {
            return self.persistence.durable_state.participants;
        }
        if self.has_joined() { self.participants } else { self.participants.without(self.config.id) }
    }

    /// Returns true if `participants` may hold this id. A removed member is forgotten, because ids are never reused.
    pub(super) fn is_remembered(&self, id: MemberId) -> bool {
        id == self.config.id || self.membership.contains(id)
    }

    /// Records that another member takes part.
    pub(super) fn add_participant(&mut self, id: MemberId) {
        if !self.participants.contains(id) && self.is_remembered(id) {
            self.participants = self.participants.with(id);
        }
    }

    /// Adds the set that a peer has reported.
    pub(super) fn merge_participants(&mut self, peer: MemberId, participants: MemberSet) -> Result<(), MemberError> {
        if participants.contains(self.config.id) && !self.participants.contains(self.config.id) {
            return Err(MemberError::Wiped { witness: peer });
        }
        participants.iter().for_each(|id| self.add_participant(id));
        Ok(())
    }

    /// Joins once the membership names this member and all other members have reported. A cluster must be able to start
    /// while a minority is down, so after an election timeout a majority of the voters, this member included, is
    /// enough.
    pub(super) fn join_if_new(&mut self) {
        let own = self.config.id;
        if self.participants.contains(own) || !self.membership.contains(own) {
            return;
        }
        let has_waited = self.now.steady_ns - self.started_ns >= self.config.election_timeout_ns;
        let has_reported = |id: &MemberId| *id == own || self.last_status(*id).is_some();
        let needed = if has_waited { self.membership.majority() } else { usize::MAX };
        let have_all_reported = self.membership.members().all(|id| has_reported(&id));
        if have_all_reported || self.membership.voters.iter().filter(has_reported).count() >= needed {
            self.participants = self.participants.with(own);
        }
    }
}
