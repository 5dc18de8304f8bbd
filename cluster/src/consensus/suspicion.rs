//! Elects a new leader before the election timeout, given evidence from outside Raft that the leader has failed.
//!
//! A follower with such evidence only forgets its leader and asks for pre-votes, as it would after the timeout. An
//! election thus needs a majority of such followers, and false evidence cannot violate safety.
//!
//! The gap between two heartbeats proves nothing, so a shorter silence counts only from a probe of the leader.

use super::Consensus;
use crate::config::{HEARTBEAT_TICKS, MemberId};
use crate::ports::Peers;
use raft::StateRole;
use raft::eraftpb::{Message, MessageType};
use std::cmp::Reverse;

/// Evidence that the leader of `term` has failed.
#[derive(Clone, Copy)]
pub(super) struct Suspicion {
    leader: MemberId,
    term: u64,
    /// How long the leader must be silent to confirm the suspicion.
    silence_ns: i64,
    expiry_ns: i64,
    /// Steady time from which the silence counts at the earliest; `None` until the probe is sent.
    since_ns: Option<i64>,
}

impl Consensus {
    /// Reports evidence that a member has failed. If that is the leader, then for the next election timeout this member
    /// treats it as failed after only `silence_ns` without a message.
    pub fn suspect(&mut self, member: MemberId, silence_ns: i64) {
        if member == self.leader() && member != self.config.id {
            let expiry_ns = self.now.steady_ns + self.config.election_timeout_ns;
            let misses_heartbeat = silence_ns >= (HEARTBEAT_TICKS as i64 + 1) * self.config.tick_ns();
            let since_ns = misses_heartbeat.then_some(i64::MIN);
            self.suspicion = Some(Suspicion { leader: member, term: self.term(), silence_ns, expiry_ns, since_ns });
        }
    }

    /// Returns the steady time at which continued silence confirms a suspicion.
    pub(super) fn suspicion_due_ns(&self) -> Option<i64> {
        let suspicion = self.suspicion.filter(|suspicion| suspicion.leader == self.leader())?;
        let due_ns = |since_ns: i64| self.leader_contact_ns.max(since_ns) + suspicion.silence_ns;
        Some(suspicion.since_ns.map_or(self.now.steady_ns, due_ns))
    }

    /// Records a message from the leader. Only the response to a probe shows that it has outlived the evidence.
    #[inline]
    pub(super) fn on_leader_contact(&mut self, message: &Message) {
        self.leader_contact_ns = self.now.steady_ns;
        if message.msg_type == MessageType::MsgRequestPreVoteResponse {
            self.suspicion = None;
        }
    }

    /// Asks the leader for a pre-vote in its own term, which every release rejects at once.
    fn probe_leader(&mut self, peers: &mut impl Peers) {
        let (msg_type, to, term) = (MessageType::MsgRequestPreVote, self.leader(), self.term());
        self.send(&Message { msg_type, to, term, ..Message::default() }, peers);
        self.suspicion = self.suspicion.map(|it| Suspicion { since_ns: Some(self.now.steady_ns), ..it });
    }

    /// Forgets a suspected leader that is silent, and asks for pre-votes.
    #[inline]
    pub(super) fn check_suspicion(&mut self, peers: &mut impl Peers) {
        let Some(Suspicion { leader, term, expiry_ns, since_ns, .. }) = self.suspicion else { return };
        if term != self.term() || self.now.steady_ns >= expiry_ns {
            self.suspicion = None;
        } else if leader == self.leader() && since_ns.is_none() {
            self.probe_leader(peers);
        } else if self.suspicion_due_ns().is_some_and(|due_ns| self.now.steady_ns >= due_ns) {
            self.raft.raft.leader_id = raft::INVALID_ID; // ends its lease, during which votes are ignored
            let voters = self.membership.voters;
            if self.has_joined() && self.is_eligible() && voters.contains(self.config.id) && voters.count() > 1 {
                self.ask_for_pre_votes();
            }
        }
    }

    /// Decides between this member and a rival, because all followers get the evidence at once and would split the
    /// vote. The one with the longer log, or else the lower id, continues. Returns true if that is this member, which
    /// then ignores the rival's request.
    pub(super) fn outranks(&mut self, pre_vote: &Message) -> bool {
        let (term, log) = (self.term(), &self.raft.raft.raft_log);
        if self.suspicion.is_none() || self.raft.raft.state != StateRole::PreCandidate || pre_vote.term != term + 1 {
            return false;
        }
        let own = (log.last_term(), log.last_index(), Reverse(self.config.id));
        let outranks = own > (pre_vote.log_term, pre_vote.index, Reverse(pre_vote.from));
        if outranks {
            self.ask_for_pre_votes(); // the rival may have ignored the last request, before it had the evidence
        } else {
            self.raft.raft.become_follower(term, raft::INVALID_ID);
        }
        outranks
    }

    /// Repeats the pre-vote request during a suspicion. A follower ignores requests until it has evidence too, and an
    /// ineligible follower never sends the rival request that would make `outranks` repeat ours.
    pub(super) fn repeat_pre_votes(&mut self) {
        if self.suspicion.is_some() && self.raft.raft.state == StateRole::PreCandidate && self.is_eligible() {
            self.ask_for_pre_votes();
        }
    }

    pub(super) fn ask_for_pre_votes(&mut self) {
        self.raft.campaign().expect("Raft accepts its own request");
    }
}
