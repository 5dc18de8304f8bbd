//! Tracks each machine's journal as the market data publisher beside it would. It draws no random number, and changes
//! nothing in the world.

use crate::servers::Servers;
use crate::world::World;
use client::config::SECOND_NS;

/// Time without reaching the cluster's log after which a member's publisher falls silent.
const IN_SYNC_NS: i64 = 2 * SECOND_NS;
/// The part of a member's lag behind its cluster that its publisher does not report.
const MEMBER_ALLOWANCE_NS: i64 = SECOND_NS;

/// A publisher's view of its machine. Times are on the clients' clock.
#[derive(Clone, Copy, Debug, Default)]
pub struct PublisherView {
    /// The number of blocks in the journal.
    pub blocks: usize,
    /// The last time at which the publisher was sending heartbeats, and the lag that they reported.
    pub heartbeat: Option<(i64, i64)>,
    /// The length of the cluster's log when the journal last reached an earlier such target, and that time.
    target: Option<(usize, i64)>,
    /// The last time at which the log is known to have been no longer than the journal is now.
    complete_ns: i64,
}

impl PublisherView {
    /// Updates the view of the machine with this index.
    pub(super) fn observe(&mut self, index: usize, world: &World) {
        let (now_ns, log_blocks) = (world.context.client_clock_ns(), world.servers.log().len());
        let (blocks, is_up, has_leader) = match &world.servers {
            Servers::Single(host) => (log_blocks, host.node().is_some(), true),
            Servers::Cluster(cluster) => (
                cluster.journal_blocks(index, world.now_ns()).min(log_blocks),
                cluster.member(index).is_some_and(|member| member.consensus.leader() != 0),
                cluster.reaches_leader(index, world.now_ns()),
            ),
        };
        self.blocks = self.blocks.max(blocks);
        let (target_blocks, target_ns) =
            self.target.filter(|_| self.blocks < log_blocks).unwrap_or((log_blocks, now_ns));
        if is_up && has_leader && self.blocks >= target_blocks {
            (self.complete_ns, self.target) = (target_ns, Some((log_blocks, now_ns)));
        }
        if is_up && self.target.is_some_and(|(_, reached_ns)| now_ns - reached_ns < IN_SYNC_NS) {
            self.heartbeat = Some((now_ns, (now_ns - self.complete_ns - MEMBER_ALLOWANCE_NS).max(0)));
        }
    }
}
