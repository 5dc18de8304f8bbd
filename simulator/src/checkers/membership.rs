//! Checks the changes of a cluster's membership against the members' disks.

use crate::checkers::durability::DurabilityChecker;
use crate::report::{Count, RunReport};
use cluster::config::MemberId;
use journal::membership::Membership;
use std::collections::BTreeSet;

/// The memberships that leaders have had.
pub struct MembershipChecker {
    committed: Membership,
    newest: Membership,
    /// The (voter, candidate, term) of each vote request whose membership was at least as new as the voter's.
    allowed_votes: BTreeSet<(MemberId, MemberId, u64)>,
}

impl MembershipChecker {
    /// Creates a checker for a cluster with this first membership.
    pub fn new(first: Membership) -> Self {
        Self { committed: first, newest: first, allowed_votes: BTreeSet::new() }
    }

    /// Returns the newest membership that every later leader must have.
    pub fn committed(&self) -> Membership {
        self.committed
    }

    /// Returns the newest membership that a leader has had.
    pub fn newest(&self) -> Membership {
        self.newest
    }

    /// Records a vote request whose membership is not older than the voter's.
    pub fn allow_vote(&mut self, voter: MemberId, candidate: MemberId, term: u64) {
        self.allowed_votes.insert((voter, candidate, term));
    }

    /// Checks a vote or a pre-vote that was granted.
    pub fn check_vote(&self, voter: MemberId, candidate: MemberId, term: u64) -> Result<(), String> {
        let older = || format!("member {voter} voted for {candidate}, whose membership is older than its own");
        self.allowed_votes.contains(&(voter, candidate, term)).then_some(()).ok_or_else(older)
    }

    /// Checks the membership with which a member has won an election.
    pub fn elected(&mut self, id: MemberId, term: u64, membership: Membership) -> Result<(), String> {
        if term > self.committed.version.term && membership.version.number < self.committed.version.number {
            return Err(format!("member {id} leads term {term} with {membership:?}, after {:?}", self.committed));
        }
        self.update_newest(membership);
        Ok(())
    }

    /// Checks a membership change. A majority of the previous membership's voters must have stored that membership.
    pub fn changed(
        &mut self,
        (old, new): (Membership, Membership),
        disks: &DurabilityChecker,
        report: &mut RunReport,
    ) -> Result<(), String> {
        let count_missing =
            |from: Membership, to: Membership| from.voters.iter().filter(|id| !to.voters.contains(*id)).count();
        let (removed, added) = (count_missing(old, new), count_missing(new, old));
        report.add(Count::VotersRemoved, removed as u64);
        report.add(Count::LearnersPromoted, added as u64);
        if removed + added > 1 {
            return Err(format!("the voters have changed from {:?} to {:?} in one step", old.voters, new.voters));
        }
        if new.members().any(|id| !old.contains(id) && id <= old.last_id.into()) {
            return Err(format!("{new:?} reuses a member id"));
        }
        self.update_newest(new);
        self.on_committed(old, disks)
    }

    /// Checks a membership that its leader considers committed.
    pub fn on_committed(&mut self, membership: Membership, disks: &DurabilityChecker) -> Result<(), String> {
        if membership.version > self.committed.version {
            disks.check_membership(&membership)?;
            self.committed = membership;
        }
        Ok(())
    }

    fn update_newest(&mut self, membership: Membership) {
        self.newest = std::cmp::max_by_key(self.newest, membership, |membership| membership.version);
    }
}
