//! Faults that leave a machine alive, and the oracle of whether a cluster must trade in spite of them.

use super::{Cluster, Condition, Host};
use crate::context::Context;
use crate::report::Count;
use journal::membership::Membership;
use journal::rebuild::LostBlocks;

/// The error of a wall clock that was reset.
const WRONG_CLOCK_NS: i64 = 30 * 24 * 3_600 * 1_000_000_000;

impl Cluster {
    /// Drops the large messages that a member sends, and perhaps those that it receives.
    pub(super) fn shrink_mtu(&mut self, index: usize, end_ns: i64, context: &mut Context) {
        let is_two_way = context.random.one_in(2);
        for other in 0..self.hosts.len() {
            self.network.links[index][other].small_mtu_until_ns = end_ns;
            if is_two_way {
                self.network.links[other][index].small_mtu_until_ns = end_ns;
            }
        }
    }

    /// Restarts all members, one of them with a clock that is 30 days off, or lets its clocks jump while it runs. In
    /// one run that is always the same machine.
    pub(super) fn reset_clock(&mut self, index: usize, end_ns: i64, context: &mut Context) {
        let index = *self.wrong_clock.get_or_insert(index);
        context.report.count(Count::WrongClocks);
        if context.random.one_in(4) {
            return self.jump_clocks(index, WRONG_CLOCK_NS);
        }
        self.cut_power(end_ns, context);
        self.set_skew(index, if context.random.one_in(3) { -WRONG_CLOCK_NS } else { WRONG_CLOCK_NS });
    }

    /// Advances both clocks of a machine, as a resume with a wrong hardware clock does.
    pub fn jump_clocks(&mut self, index: usize, jump_ns: i64) {
        self.hosts[index].booted_ns -= jump_ns;
        self.set_skew(index, self.hosts[index].skew_ns + jump_ns);
    }

    /// Returns true if the cluster must trade, whatever the machine `faulty` does: the others have a majority, in which
    /// one member has every block that any of them may have acknowledged.
    pub fn must_trade_without(&self, faulty: Option<usize>) -> bool {
        let works =
            |(index, host): &(usize, &Host)| Some(*index) != faulty && matches!(host.condition, Condition::Intact);
        let working: Vec<_> = self.hosts.iter().enumerate().filter(works).collect();
        if !self.can_repair_among(working.iter().map(|(_, host)| *host)) {
            return false;
        }
        let has_quorum = |membership: Membership| {
            let voters = working.iter().filter(|(_, host)| membership.voters.contains(host.id));
            let longest = voters.clone().map(|(index, _)| self.checker.durable_end(*index)).max().unwrap_or_default();
            let is_whole = voters.clone().count() == membership.voters.count();
            let has_nothing_beyond = |lost: LostBlocks| lost.are_within(longest.0, longest.1);
            let may_be_torn = |lost: LostBlocks| lost.durable_index == 0 || (lost.term, lost.durable_index) <= longest;
            let is_only_torn = is_whole && voters.clone().all(|(_, host)| may_be_torn(host.disk.image.lost));
            let is_covered = |(_, host): &&(usize, &Host)| is_only_torn || has_nothing_beyond(host.disk.image.lost);
            voters.filter(is_covered).count() >= membership.majority()
        };
        // A change that the leader has not finished may prevail or not, and the others must know that they take part.
        let known = working.iter().filter_map(|(_, host)| Some(*host.member()?.consensus.membership()));
        let newest_known = known.max_by_key(|membership| membership.version);
        [self.checker.membership.committed(), self.checker.membership.newest()]
            .into_iter()
            .chain(newest_known)
            .all(has_quorum)
    }

    /// Returns true if no leader can be elected, because the only copy of a block may be on a member that has stopped.
    pub fn waits_for_lost_blocks(&self) -> bool {
        let mut problems = self.hosts.iter().filter_map(|host| host.member()?.consensus.problem());
        self.leader().is_none()
            && problems.any(|problem| matches!(problem, cluster::problem::Problem::LostBlocks { .. }))
            && !self.must_trade_without(None)
    }
}
