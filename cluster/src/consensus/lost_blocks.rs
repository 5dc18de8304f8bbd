//! Protects blocks that this member may have acknowledged, but cannot read; see [`journal::rebuild`].
//!
//! It votes, also for itself, as if it still had them. Its peers' reports can lower that floor:
//!
//! 1. No block is committed beyond what a majority has had.
//! 2. If all voters have reported, no copy exists beyond the longest log. That is how a cluster recovers from a power
//!    cut that tore every member's last record. It does not apply to blocks that any voter knows to have been durable,
//!    and waits until salvaged blocks have stopped extending that log.
//!
//! A report counts only if its sender has durably left the lost blocks' term, and so accepts no more of them.

use super::Consensus;
use crate::config::{ELECTION_TICKS, MemberId};
use crate::wire::Status;
use journal::membership::MemberSet;
use journal::rebuild::LostBlocks;

/// Term and index of a log's last block, by which Raft compares logs.
pub(super) type LogRank = (u64, u64);

impl Consensus {
    /// Returns the blocks that this member has lost, and not received again.
    pub fn lost_blocks(&self) -> Option<LostBlocks> {
        self.lost
    }

    /// Returns true unless this member's log may lack a block that it has helped to commit.
    #[inline]
    pub(super) fn is_log_complete(&self) -> bool {
        self.lost.is_none() || self.may_vote_for(self.log_rank())
    }

    pub(super) fn may_vote_for(&self, log: LogRank) -> bool {
        self.lost.is_none() || log >= self.vote_floor
    }

    pub(super) fn log_rank(&self) -> LogRank {
        (self.end().term, self.end().index)
    }

    /// Forgets the loss once the log has made up for it.
    #[inline]
    pub(super) fn check_lost_blocks(&mut self) {
        self.lost =
            self.lost.filter(|lost| !lost.are_within(self.end().term, self.end().index) && self.commit() < lost.index);
    }

    /// Returns a peer's report, if it shows which blocks of `term` that peer can ever have acknowledged.
    fn final_report(&self, id: MemberId, term: u64) -> Option<&Status> {
        self.last_status(id).filter(|status| status.durable_term > term)
    }

    /// Returns the other voters whose reports do not count yet.
    pub(super) fn awaited_voters(&self, lost: LostBlocks) -> MemberSet {
        let others = self.membership.voters.without(self.config.id);
        others.iter().filter(|id| self.final_report(*id, lost.term).is_none()).collect()
    }

    /// Applies both rules. Call it in each tick.
    pub(super) fn lower_vote_floor(&mut self) {
        let Some(lost) = self.lost else { return };
        let reports = self.membership.voters.iter().filter_map(|id| self.final_report(id, lost.term));
        let logs = reports.clone().map(|status| (status.last_term, status.last_index));
        let losses = reports.clone().map(|status| status.lost).chain([lost]);
        let durable = losses.map(|lost| (lost.term, lost.durable_index)).filter(|(_, index)| *index > 0).max();
        let former_logs = reports.zip(logs.clone()).map(|(status, log)| log.max((status.lost.term, status.lost.index)));
        let covers_majority =
            |floor: &LogRank| former_logs.clone().filter(|log| log <= floor).count() >= self.membership.majority();
        let longest = logs.fold(self.log_rank(), LogRank::max);
        let has_all = self.membership.voters.contains(self.config.id) && self.awaited_voters(lost).count() == 0;
        let unchanged_ticks = if has_all && self.longest_log.0 == longest { self.longest_log.1 + 1 } else { 0 };
        let only_copy = (unchanged_ticks >= ELECTION_TICKS && Some(longest) >= durable).then_some(longest);
        let floors = former_logs.clone().filter(covers_majority).chain(only_copy);
        self.vote_floor = floors.fold(self.vote_floor, LogRank::min);
        self.longest_log = (longest, unchanged_ticks);
    }

    /// Returns true if neither this member nor a connected peer knows a leader.
    pub(super) fn is_leaderless(&self) -> bool {
        self.leader() == 0 && self.reports.iter().filter_map(|it| self.recent(it)).all(|status| status.leader == 0)
    }

    /// Leaves the term of a peer's lost blocks, so that this member's reports count, unless that would depose a leader.
    pub(super) fn leave_term_of_lost_blocks(&mut self) {
        let statuses = self.reports.iter().filter_map(|report| self.recent(report));
        if self.is_leaderless()
            && let Some(term) = statuses.map(|status| status.lost.term).max().filter(|term| *term > 0)
            && term >= self.term()
            && self.has_joined()
            && self.now.steady_ns - self.started_ns >= self.config.election_timeout_ns
        {
            self.raft.raft.become_follower(term + 1, raft::INVALID_ID);
        }
    }

    /// Lets this leader resend blocks that a follower has acknowledged, and now reports as lost.
    pub(super) fn forget_lost_acknowledgements(&mut self, id: MemberId, status: &Status) {
        if status.lost == LostBlocks::default() || !self.leads(status.term) || self.matched(id) == 0 {
            return;
        }
        let matched = self.matched(id);
        let has_blocks =
            status.last_index >= matched && self.raft.raft.raft_log.match_term(status.last_index, status.last_term);
        if let Some(progress) = self.raft.raft.mut_prs().get_mut(id).filter(|_| !has_blocks) {
            progress.become_probe();
            (progress.matched, progress.next_idx) = (0, matched.min(status.last_index) + 1);
        }
    }
}
