//! Checks Raft's decisions against what this member knows to be on disk, before they take effect.

use super::Consensus;
use crate::config::MemberId;
use engine::invariant;
use raft::eraftpb::{Message, MessageType};

impl Consensus {
    /// Checks a new commit index. Call it after each call of Raft that can commit: the membership or a follower's
    /// progress may change afterwards.
    #[inline]
    pub(super) fn check_commit(&mut self) {
        let (before, commit) = (self.checked_commit, self.commit());
        if commit == before {
            return;
        }
        invariant!(commit > before, "the commit index went back from {before} to {commit}");
        if self.leads(self.term()) {
            let has_block = |id: &MemberId| match *id == self.config.id {
                true => self.is_on_disk(commit),
                false => self.matched(*id) >= commit,
            };
            let copies = self.membership.voters.iter().filter(has_block).count();
            invariant!(
                copies >= self.membership.majority(),
                "block {commit} was committed with {copies} durable copies"
            );
            let term = self.raft.raft.raft_log.term(commit).ok();
            invariant!(term == Some(self.term()), "block {commit} of an earlier term was committed by its copies");
        }
        self.checked_commit = commit;
    }

    /// Checks that a vote or an acknowledgement that is about to be sent would survive a crash.
    pub(super) fn check_promise(&self, message: &Message) {
        let (durable, index) = (&self.persistence.durable_state, message.index);
        match message.msg_type {
            _ if message.reject => {}
            MessageType::MsgRequestVoteResponse => invariant!(
                durable.term > message.term || (durable.term, durable.vote) == (message.term, message.to),
                "a vote in term {} was sent before it was durable",
                message.term
            ),
            // The block of an earlier term may have been replaced since.
            MessageType::MsgAppendResponse if message.term == self.term() => {
                invariant!(self.is_on_disk(index), "block {index} was acknowledged before it was durable");
            }
            _ => {}
        }
    }

    fn is_on_disk(&self, index: u64) -> bool {
        index <= self.published() || self.raft.store().get(index).is_some_and(|block| block.location.is_some())
    }
}
