//! The status reports that members exchange, and the comparison of their state hashes.

use super::{Member, Role};
use crate::config::HEARTBEAT_TICKS;
use crate::consensus::health::ROLL_CALL_TIMEOUTS;
use crate::error::MemberError;
use crate::ports::{Lane, Now, Peers};
use crate::problem::Problem;
use crate::wire::{self, Status};
use sequencer::node::ingress::Ingress;
use sequencer::node::responses::ResponseStreams;
use sequencer::throttle::reader_pace::{IntakeLimit, majority_limit};
use std::collections::BTreeSet;

impl<A: ResponseStreams> Member<A> {
    /// Returns this member's status.
    pub fn status(&self) -> Status {
        let (consensus, (seq, state_hash)) = (&self.consensus, self.hashes.newest());
        let (commit_term, commit_hash) = consensus.committed_identity(consensus.commit()).unwrap_or_default();
        Status {
            role: consensus.role(),
            term: consensus.term(),
            leader: consensus.leader(),
            last_index: consensus.end().index,
            commit: consensus.commit(),
            checkpointed: consensus.checkpointed(),
            seq,
            state_hash,
            settings_digest: consensus.config().settings_digest,
            logic_version_max: self.epoch_config.sequencer.logic_version,
            membership: *consensus.durable_membership(),
            participants: consensus.reported_participants(),
            connected: consensus.membership().members().filter(|id| consensus.is_connected(*id)).collect(),
            is_healthy: consensus.is_healthy(),
            wall_ns: consensus.now.wall_ns,
            durable_term: consensus.durable_term(),
            last_term: consensus.end().term,
            commit_term,
            commit_hash,
            lost: consensus.lost_blocks().unwrap_or_default(),
            forked: consensus.contradicting_peers(),
            stranded_hosts: if self.node().is_some() { 0 } else { consensus.health.present_hosts },
            is_impaired: consensus.problem().is_some_and(Problem::impairs),
            intake_limit: self.intake_limit,
        }
    }

    /// Sets the limit that this member's own readers need. A leader applies that of a majority of the voters.
    pub fn set_intake_limit(&mut self, limit: IntakeLimit, now: Now) {
        if std::mem::replace(&mut self.intake_limit, limit).is_none() && limit.is_some() {
            self.next_report_ns = now.steady_ns;
        }
        let (Role::Leader(leader), consensus) = (&mut self.role, &self.consensus) else { return };
        let limit_of = |id| match id == consensus.config().id {
            true => limit,
            false => consensus.recent_status(id)?.intake_limit,
        };
        leader.node.throttler.intake_limit = majority_limit(consensus.membership().voters.iter().map(limit_of));
    }

    /// Counts the hosts whose clients have shown their presence to this member.
    pub(super) fn count_present_hosts(&mut self, now: Now, ingress: &mut impl Ingress) {
        let timeout_ns = self.consensus.config().presence_timeout_ns;
        let present = match &mut self.role {
            Role::Follower(follower) => follower.redirector.streams.present(now.steady_ns, Some(timeout_ns)),
            Role::Leader(leader) => {
                let window_ns = self.consensus.holds_roll_call().then_some(ROLL_CALL_TIMEOUTS * timeout_ns);
                leader.node.streams.present(now.steady_ns, window_ns)
            }
            Role::Failed => Vec::new(),
        };
        let streams = if present.is_empty() { 0 } else { ingress.refresh() };
        let indexes = (0..streams).filter(|index| present.binary_search(&ingress.stream_id(*index)).is_ok());
        let hosts: BTreeSet<_> = indexes.map(|index| ingress.host(index)).collect();
        self.consensus.health.present_hosts = hosts.len().try_into().unwrap_or(u16::MAX);
    }

    /// Sends this member's status to its peers, and compares theirs with it.
    pub(super) fn exchange_reports(&mut self, peers: &mut impl Peers) -> Result<(), MemberError> {
        let config = self.consensus.config();
        // At a tick, for which an idle member wakes anyway.
        self.next_report_ns = self.consensus.next_tick_ns + (HEARTBEAT_TICKS as i64 - 1) * config.tick_ns();
        self.reported_membership = self.consensus.durable_membership().version;
        let message = wire::encode_status(&config.cluster, &self.status());
        for report in self.consensus.reports() {
            peers.send(report.id, Lane::Control, &message, &[]);
            let reported = self.consensus.recent(report).map(|status| (status.seq, status.state_hash));
            self.hashes.on_report(report.id, reported);
        }
        self.consensus.check_forks()?;
        let membership = self.consensus.membership();
        self.hashes.compare(membership.voters, membership.majority())
    }
}
