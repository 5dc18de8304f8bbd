//! Checks that a member does its job. Raft keeps a leader as long as its heartbeats pass, even if clients cannot
//! reach it or its blocks are lost.
//!
//! Clients that wait for the leader show their presence to the followers, which report the number of such *stranded*
//! hosts. The leader then holds a roll call, and has failed if fewer hosts respond than one follower reports. Durations
//! are counted in ticks, so that a pause of this process does not count.

use super::Consensus;
use crate::config::{ELECTION_TICKS, HEARTBEAT_TICKS, MemberId};
use crate::problem::Problem;
use crate::wire::Status;
use messages::member_role::MemberRole;

/// Length of a roll call, in presence timeouts. It outlasts the presence of a client that has waited only briefly.
pub(crate) const ROLL_CALL_TIMEOUTS: i64 = 2;
/// Presence timeouts without progress after which replication counts as stalled. The largest block crosses a link of
/// 20 Mbit/s three times meanwhile.
const STALL_TIMEOUTS: i64 = 3;
/// Least and most presence timeouts for which a failed leader is on probation. It then campaigns late, and does not
/// hand over again, so that a fault of all members or of the only client causes few elections.
const PROBATION_TIMEOUTS: (i64, i64) = (16, 64);

/// The evidence on this member's work.
#[derive(Default)]
pub(crate) struct Health {
    /// Number of hosts with present clients: on a leader those in its roll call, and on a follower stranded ones.
    pub present_hosts: u16,
    /// True while this member cannot enforce the log's settings.
    pub lacks_settings: bool,
    /// Ticks for which more hosts have been stranded than present at this leader.
    stranded_ticks: usize,
    /// Ticks for which `progress` has not changed, although it should.
    stalled_ticks: usize,
    /// The term, the leader, and a number that grows with replication.
    progress: (u64, MemberId, u64),
    probation: Option<Probation>,
}

#[derive(Clone, Copy)]
struct Probation {
    cause: Problem,
    term: u64,
    timeouts: i64,
    end_ns: i64,
    /// True if the member has failed again meanwhile, which doubles the next probation.
    has_failed_again: bool,
}

impl Consensus {
    /// Returns the reason why this member does not do its job, or has recently failed as the leader.
    pub fn problem(&self) -> Option<Problem> {
        let absent = || self.membership.voters.iter().filter(|id| !self.is_connected(*id)).collect();
        match self.lost.filter(|_| !self.is_log_complete()) {
            Some(lost) => Some(Problem::LostBlocks { index: lost.index, awaited: self.awaited_voters(lost) }),
            None if self.forked.count() > 0 => Some(Problem::Forked(self.forked)),
            None if self.health.lacks_settings => Some(Problem::NoSettings),
            None if self.role() == MemberRole::Leader => {
                self.leader_problem().or(self.clock.is_disputed().then_some(Problem::Clocks))
            }
            None if self.is_stalled() && self.leader() == 0 => Some(Problem::NoLeader { absent: absent() }),
            None if self.is_stalled() => Some(Problem::NoBlocks),
            None => self.probation().map(|probation| probation.cause),
        }
    }

    fn leader_problem(&self) -> Option<Problem> {
        match self.health.stranded_ticks > self.ticks_in(ROLL_CALL_TIMEOUTS).max(2 * HEARTBEAT_TICKS) {
            _ if self.is_stalled() => Some(Problem::NoCommits),
            is_unreachable => is_unreachable.then_some(Problem::NoClients),
        }
    }

    fn is_stalled(&self) -> bool {
        let elections = if self.leader() == 0 { 3 } else { 1 };
        self.health.stalled_ticks >= self.ticks_in(STALL_TIMEOUTS).max(elections * ELECTION_TICKS)
    }

    pub(super) fn stalled_ns(&self) -> i64 {
        self.health.stalled_ticks as i64 * self.config.tick_ns()
    }

    fn ticks_in(&self, presence_timeouts: i64) -> usize {
        (presence_timeouts * self.config.presence_timeout_ns / self.config.tick_ns()) as usize
    }

    fn probation(&self) -> Option<Probation> {
        self.health.probation.filter(|probation| self.now.steady_ns < probation.end_ns)
    }

    pub(super) fn is_on_probation(&self) -> bool {
        self.probation().is_some()
    }

    /// Returns the number of hosts whose clients reach a voter that follows this member, but not this member.
    pub(super) fn stranded_hosts(&self, id: MemberId) -> u16 {
        let follows = |status: &Status| (status.term, status.leader) == (self.term(), self.config.id);
        self.recent_status(id).filter(follows).map_or(0, |status| status.stranded_hosts)
    }

    /// Returns true while this leader asks its clients to show their presence.
    pub(crate) fn holds_roll_call(&self) -> bool {
        self.membership.voters.iter().any(|id| self.stranded_hosts(id) > 0)
    }

    /// Updates the evidence, and hands over if this leader has failed. Call it in each tick, before `recent_commits` is
    /// updated.
    pub(super) fn check_health(&mut self) {
        let (is_due, amount) = self.replication();
        let progress = (self.term(), self.leader(), amount);
        let has_advanced = std::mem::replace(&mut self.health.progress, progress) != progress;
        self.health.stalled_ticks = if is_due && !has_advanced { self.health.stalled_ticks + 1 } else { 0 };
        if self.membership.voters.iter().all(|id| self.stranded_hosts(id) <= self.health.present_hosts) {
            self.health.stranded_ticks = 0;
        } else if !self.awaits_commit() {
            self.health.stranded_ticks += 1; // back pressure would delay the clients' responses
        }
        if self.role() == MemberRole::Leader
            && let Some(cause) = self.leader_problem()
        {
            self.resign(cause);
        }
    }

    /// Returns whether this member waits for replication, and a number that changes with its progress.
    fn replication(&self) -> (bool, u64) {
        let (commit, last_index) = (self.commit(), self.end().index);
        if self.role() == MemberRole::Leader {
            let matched = self.membership.voters.iter().map(|id| self.matched(id).min(commit + 1));
            return (commit < last_index, commit + matched.sum::<u64>());
        }
        let lags = self.recent_status(self.leader()).is_some_and(|leader| leader.commit > last_index);
        let is_due = self.leader() == 0 || lags && self.is_eligible() && !self.has_backlog();
        (is_due && self.membership.contains(self.config.id), last_index)
    }

    /// Lets a voter that can do better take over.
    fn resign(&mut self, cause: Problem) {
        let (term, last) = (self.term(), self.health.probation);
        if let Some(probation) = self.probation().filter(|probation| probation.term != term) {
            self.health.probation = Some(Probation { has_failed_again: true, ..probation });
            return;
        }
        let has_begun = match cause {
            Problem::NoClients => self.hand_over_for_clients(),
            _ => self.hand_over_without_blocks(),
        };
        if has_begun {
            let doubled = last.filter(|last| last.has_failed_again).map_or(0, |last| 2 * last.timeouts);
            let timeouts = doubled.clamp(PROBATION_TIMEOUTS.0, PROBATION_TIMEOUTS.1);
            let end_ns = self.now.steady_ns + timeouts * self.config.presence_timeout_ns;
            self.health.probation = Some(Probation { cause, term, timeouts, end_ns, has_failed_again: false });
            (self.health.stranded_ticks, self.health.stalled_ticks) = (0, 0);
        }
    }
}
