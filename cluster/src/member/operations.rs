//! The leader's handling of an operator's requests, and its promotion of learners.

use super::{Member, Role};
use crate::config::MemberId;
use crate::error::MemberError;
use crate::request::{Refusal, Request};
use crate::wire::Status;
use journal::membership::{MEMBERS_MAX, MemberSet, Membership};
use sequencer::node::NodeObserver;
use sequencer::node::responses::ResponseStreams;

/// The step that a leader takes once it has finished the commands that it has accepted.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum PendingAction {
    /// Hand over to this voter.
    Transfer(MemberId),
    /// Open a new epoch: for an upgrade, a step of the time or a session expiry, or because a transfer has failed.
    Reopen,
}

impl<A: ResponseStreams> Member<A> {
    /// Begins to carry out a request. The status shows its result; after a change of leader it may have to be repeated.
    pub fn request(&mut self, request: Request) -> Result<(), Refusal> {
        let Role::Leader(leader) = &self.role else { return Err(Refusal::NotLeader) };
        if !self.may_change() {
            return Err(Refusal::Busy);
        }
        match request {
            Request::Transfer(id) => self.begin_transfer(id),
            Request::Add(id) => self.add_learner(id),
            Request::Remove(id) => self.remove(id),
            Request::Upgrade => self.begin_upgrade(leader.node.sequencer.replica().logic_version()),
        }
    }

    /// Returns true while the leader accepts no commands because of a request.
    pub fn is_draining_for_request(&self) -> bool {
        matches!(&self.role, Role::Leader(leader) if leader.pending_action.is_some())
    }

    fn may_change(&self) -> bool {
        let is_free = self.node().is_some() && !self.is_draining_for_request() && !self.consensus.is_transferring();
        is_free && self.consensus.is_eligible() && self.consensus.is_membership_committed()
    }

    fn begin_transfer(&mut self, id: MemberId) -> Result<(), Refusal> {
        if !self.consensus.membership().voters.contains(id) {
            return Err(Refusal::NotAVoter(id));
        }
        if id != self.consensus.config().id {
            self.ready_status(id)?;
            self.drain_for(PendingAction::Transfer(id));
        }
        Ok(())
    }

    fn add_learner(&mut self, id: MemberId) -> Result<(), Refusal> {
        let membership @ Membership { voters, learners, last_id, .. } = *self.consensus.membership();
        match id {
            _ if membership.contains(id) => return Err(Refusal::AlreadyMember(id)),
            _ if id <= last_id.into() || id > u16::MAX.into() => return Err(Refusal::InvalidId(last_id.into())),
            _ if membership.members().count() >= MEMBERS_MAX => return Err(Refusal::Full),
            _ => self.consensus.change_membership(voters, learners.with(id)),
        }
        Ok(())
    }

    fn remove(&mut self, id: MemberId) -> Result<(), Refusal> {
        let old = *self.consensus.membership();
        let new = Membership { voters: old.voters.without(id), learners: old.learners.without(id), ..old };
        let own = self.consensus.config().id;
        let is_running = |voter: &MemberId| *voter == own || self.ready_status(*voter).is_ok();
        let running: MemberSet = new.voters.iter().filter(is_running).collect();
        match running.count() {
            _ if !old.contains(id) => {}
            count if count < new.majority() => return Err(Refusal::NeededForQuorum(id)),
            _ if id == own => return running.iter().next().map_or(Ok(()), |successor| self.begin_transfer(successor)),
            _ => self.consensus.change_membership(new.voters, new.learners),
        }
        Ok(())
    }

    fn begin_upgrade(&mut self, current: u32) -> Result<(), Refusal> {
        let own = (self.epoch_config.sequencer.logic_version, self.consensus.config().id);
        let (mut lowest, mut highest) = (own, own);
        for id in self.consensus.membership().members().filter(|id| *id != own.1) {
            let supported = (self.consensus.recent_status(id).ok_or(Refusal::Unresponsive(id))?.logic_version_max, id);
            (lowest, highest) = (lowest.min(supported), highest.max(supported));
        }
        let (logic_version, id) = lowest;
        if logic_version > current {
            self.upgrade_to = logic_version;
            self.drain_for(PendingAction::Reopen);
        } else if highest.0 > current {
            return Err(Refusal::OlderRelease { id, logic_version });
        }
        Ok(())
    }

    /// Returns the status of a peer that is healthy and keeps up with the log.
    fn ready_status(&self, id: MemberId) -> Result<Status, Refusal> {
        let status = self.consensus.recent_status(id).filter(|_| self.consensus.is_responding(id));
        let status = status.ok_or(Refusal::Unresponsive(id))?;
        if status.is_healthy && self.consensus.is_caught_up(id) { Ok(status) } else { Err(Refusal::NotReady(id)) }
    }

    /// Opens a new epoch if the log's time must step forward, or the session expiry or the limits of keys have changed.
    /// None of that can happen within an epoch.
    pub(super) fn reopen_if_outdated(&mut self) {
        let Role::Leader(leader) = &self.role else { return };
        let (old, new) = (leader.config, self.epoch_config.sequencer);
        let has_old_options = old.session_expiry_ns != new.session_expiry_ns || old.key_limits != new.key_limits;
        if (has_old_options || self.consensus.clock.should_step()) && self.may_change() {
            self.drain_for(PendingAction::Reopen);
        }
    }

    fn drain_for(&mut self, pending_action: PendingAction) {
        if let Role::Leader(leader) = &mut self.role {
            leader.node.drain();
            leader.pending_action = Some(pending_action);
        }
    }

    /// Runs the pending action, once the node has drained. An ineligible leader hands over instead.
    pub(super) fn run_pending_action(&mut self, observer: &mut impl NodeObserver) -> Result<(), MemberError> {
        let Role::Leader(leader) = &mut self.role else { return Ok(()) };
        let Some(pending_action) = leader.pending_action else { return Ok(()) };
        match pending_action {
            _ if !leader.node.is_finished() || self.consensus.is_transferring() || !self.consensus.is_eligible() => {}
            PendingAction::Transfer(id) => {
                self.consensus.transfer_to(id);
                leader.pending_action = Some(PendingAction::Reopen);
            }
            PendingAction::Reopen => self.demote(observer)?,
        }
        Ok(())
    }

    /// Promotes a learner to voter once it keeps up, has the leader's state, and is connected to all running voters.
    /// The last check catches a voter that lacks the learner's address.
    pub(super) fn promote_learner(&mut self) {
        let Membership { voters, learners, .. } = *self.consensus.membership();
        let is_reached = |status: Status| {
            voters.iter().all(|voter| status.connected.contains(voter) || !self.consensus.is_connected(voter))
        };
        let is_ready = |id: &MemberId| self.hashes.agrees_with(*id) && self.ready_status(*id).is_ok_and(is_reached);
        if let Some(id) = learners.iter().find(is_ready).filter(|_| self.may_change()) {
            self.consensus.change_membership(voters.with(id), learners.without(id));
        }
    }
}
