//! Decides when a leader sends its next block: a window limits the uncommitted bytes, and the blocks within it are
//! paced. So a command does not wait for an earlier block's round trip to distant followers.

use super::Consensus;
use journal::record::PREFIX_BYTES;
use sequencer::limits::{BLOCK_BODY_BYTES_MAX, BLOCK_HEADER_BYTES, BLOCKS_IN_FLIGHT_MAX};

/// Uncommitted bytes up to which another block may follow. All uncommitted blocks must fit into one record (see
/// [`journal::ring::Ring::rewrite`]), and every member's record holds two full blocks.
const WINDOW_BYTES: usize = PREFIX_BYTES + BLOCK_HEADER_BYTES + BLOCK_BODY_BYTES_MAX;
/// Small blocks may take only this part of the sequencer's ring. The rest queues full blocks during a long stall.
const WINDOW_BLOCKS_MAX: u64 = BLOCKS_IN_FLIGHT_MAX / 2;
/// Each uncommitted block after the first delays the next by this much. Otherwise every command would become a block,
/// and take four datagrams. A round trip of 40 ms is thus filled with seven blocks.
const SPACING_NS: i64 = 1_000_000;

impl Consensus {
    pub(super) fn is_window_open(&self) -> bool {
        let window_bytes = WINDOW_BYTES.min(self.persistence.record_bytes_max() / 2);
        let sizes = self.raft.store().after(self.commit()).map(|block| PREFIX_BYTES + block.len());
        self.window_due_ns().is_none()
            && self.end().index - self.commit() < WINDOW_BLOCKS_MAX
            && sizes.sum::<usize>() <= window_bytes
    }

    /// Returns the steady time at which the pacing allows the next block, unless that has come.
    pub(super) fn window_due_ns(&self) -> Option<i64> {
        let spacings = self.end().index.saturating_sub(self.commit() + 1) as i64;
        Some(self.proposed_ns + spacings * SPACING_NS).filter(|due_ns| *due_ns > self.now.steady_ns)
    }
}
