//! Detects a wiped member. Its journal looks like a new member's, so only the others can tell the two apart: each
//! stores the set of members that have ever taken part, and sends it with its status.
//!
//! A member whose journal does not name it stays out of Raft, and first waits for its peers' sets. It fails if one of
//! them names it, and otherwise *joins* by adding itself.

use super::Consensus;
use crate::config::MemberId;
use crate::error::MemberError;

impl Consensus {
    /// Returns true once this member's disk shows that it takes part.
    pub(super) fn has_joined(&self) -> bool {
        self.persistence.durable_state.participants & self.own_bit != 0
    }

    /// Returns the set to send to peers. It names this member only once that is durable, or a crash would make it look
    /// wiped.
    pub(crate) fn reported_participants(&self) -> u32 {
        self.participants & !self.own_bit | self.persistence.durable_state.participants
    }

    /// Adds the set that a peer has reported.
    pub(super) fn merge_participants(&mut self, peer: MemberId, participants: u32) -> Result<(), MemberError> {
        if participants & !self.participants & self.own_bit != 0 {
            return Err(MemberError::Wiped { witness: peer });
        }
        self.participants |= participants;
        Ok(())
    }

    /// Joins once all peers have reported. A cluster must be able to start without a minority, so after an election
    /// timeout the peers that form a majority with this member are enough.
    pub(super) fn join_if_new(&mut self) {
        if self.participants & self.own_bit != 0 {
            return;
        }
        let has_waited = self.now.steady_ns - self.started_ns >= self.config.election_timeout_ns;
        let needed = if has_waited { self.config.majority() - 1 } else { self.reports.len() };
        if self.reports.iter().filter(|report| report.status.is_some()).count() >= needed {
            self.participants |= self.own_bit;
        }
    }
}
