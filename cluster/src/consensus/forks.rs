//! Compares the members' committed blocks. Raft assumes that they agree, which a disk that lies can break. The hashes
//! are chained, so one comparison covers all earlier blocks.

use super::Consensus;
use crate::config::MemberId;
use crate::error::MemberError;
use crate::wire::Status;
use journal::membership::MemberSet;

impl Consensus {
    /// Returns the term and the first bytes of the hash of a committed block, if it is in memory.
    pub(crate) fn committed_identity(&self, index: u64) -> Option<(u64, u64)> {
        let end = self.end_at(index).filter(|_| index <= self.commit())?;
        Some((end.term, u64::from_le_bytes(*end.hash.first_chunk()?)))
    }

    /// Returns true if a peer's last committed block cannot be part of this member's log.
    fn contradicts(&self, peer: &Status) -> bool {
        let own_term = || self.end_at(self.commit()).map_or(peer.commit_term, |end| end.term);
        match self.committed_identity(peer.commit) {
            _ if peer.commit_hash == 0 => false, // its log is empty, or it runs an earlier release
            Some(own) => own != (peer.commit_term, peer.commit_hash),
            None if peer.commit < self.commit() => peer.commit_term > own_term(),
            None => peer.commit_term < own_term(),
        }
    }

    /// Returns the peers whose reports contradict this member's log.
    pub(crate) fn contradicting_peers(&self) -> MemberSet {
        let contradicts = |id: &MemberId| self.recent_status(*id).is_some_and(|status| self.contradicts(&status));
        self.membership.members().filter(contradicts).collect()
    }

    /// Updates the peers whose Raft messages are ignored. Fails if they are a majority. Of two members, often only the
    /// one with the higher commit index can compare, so the peers' findings count too.
    pub(crate) fn check_forks(&mut self) -> Result<(), MemberError> {
        let differs = |status: Status| self.contradicts(&status) || status.forked.contains(self.config.id);
        self.forked = self.membership.members().filter(|id| self.recent_status(*id).is_some_and(differs)).collect();
        let witnesses: MemberSet = self.forked.iter().filter(|id| self.membership.voters.contains(*id)).collect();
        match witnesses.count() >= self.membership.majority() {
            true => Err(MemberError::Forked { index: self.commit(), witnesses }),
            false => Ok(()),
        }
    }
}
