//! The status reports that members exchange, and the comparison of their state hashes.

use super::Member;
use crate::config::HEARTBEAT_TICKS;
use crate::error::MemberError;
use crate::ports::{Lane, Now, Peers};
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
            participants: consensus.reported_participants(),
            is_healthy: consensus.is_eligible(),
        }
    }

    /// Sends this member's status to its peers, and compares theirs with it.
    pub(super) fn exchange_reports(&mut self, now: Now, peers: &mut impl Peers) -> Result<(), MemberError> {
        let config = self.consensus.config();
        self.next_report_ns = now.steady_ns + HEARTBEAT_TICKS as i64 * config.tick_ns();
        let message = wire::encode_status(&config.cluster, &self.status());
        for report in self.consensus.reports() {
            peers.send(report.id, Lane::Control, &message, &[]);
            let reported = self.consensus.recent(report).map(|status| (status.seq, status.state_hash));
            self.hashes.on_report(report.id, reported);
        }
        self.hashes.compare(config.majority())
    }
}
