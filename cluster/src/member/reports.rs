//! The status reports that members exchange, and the comparison of their state hashes.

use super::Member;
use crate::config::HEARTBEAT_TICKS;
use crate::error::MemberError;
use crate::ports::{Lane, Peers};
use crate::wire::{self, Status};
use sequencer::node::responses::ResponseStreams;

impl<A: ResponseStreams> Member<A> {
    /// Returns this member's status.
    pub fn status(&self) -> Status {
        let (consensus, (seq, state_hash)) = (&self.consensus, self.hashes.newest());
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
            is_healthy: consensus.is_eligible(),
        }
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
        let membership = self.consensus.membership();
        self.hashes.compare(membership.voters, membership.majority())
    }
}
