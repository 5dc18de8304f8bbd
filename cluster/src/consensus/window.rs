//! Decides when a leader sends its next block: a window limits the uncommitted bytes, and the blocks within it are
//! paced. So a command does not wait for an earlier block's round trip to distant followers, and members that are short
//! of processor time get fewer, larger blocks.

use super::Consensus;
use journal::record::{PAGE_BYTES, PREFIX_BYTES};
use sequencer::limits::{BLOCK_BODY_BYTES_MAX, BLOCK_HEADER_BYTES, BLOCKS_IN_FLIGHT_MAX};

/// Uncommitted bytes up to which another block may follow. All uncommitted blocks must fit into one record (see
/// [`journal::ring::Ring::rewrite`]), and every member's record holds two full blocks.
const WINDOW_BYTES: usize = PREFIX_BYTES + BLOCK_HEADER_BYTES + BLOCK_BODY_BYTES_MAX;
/// Small blocks may take only this part of the sequencer's ring. The rest queues full blocks during a long stall.
const WINDOW_BLOCKS_MAX: u64 = BLOCKS_IN_FLIGHT_MAX / 2;
/// Each uncommitted block after the first delays the next by this much. Otherwise every command would become a block,
/// and take four datagrams. A round trip of 40 ms is thus filled with seven blocks.
const SPACING_NS: i64 = 1_000_000;
/// A commit that takes this many times as long as the fastest has spent most of its time in queues.
const CONGESTION_FACTOR: i64 = 2;
/// The fastest commit ages by one part in this many of the elapsed time, so that a longer route is learned.
const AGING_DIVISOR: i64 = 1_000;

/// The timing of a leader's blocks. One block at a time is timed until its commit, as TCP times a segment.
#[derive(Default)]
pub(super) struct Pacing {
    /// Steady time of the last block.
    proposed_ns: i64,
    /// Index and steady time of the block that is being timed.
    timed: Option<(u64, i64)>,
    /// Duration of the fastest commit, as of this steady time.
    fastest: Option<(i64, i64)>,
    is_congested: bool,
}

impl Pacing {
    pub fn on_proposal(&mut self, index: u64, now_ns: i64) {
        self.proposed_ns = now_ns;
        self.timed.get_or_insert((index, now_ns));
    }

    pub fn on_commit(&mut self, commit: u64, now_ns: i64) {
        let Some((_, proposed_ns)) = self.timed.take_if(|(index, _)| *index <= commit) else { return };
        let commit_ns = now_ns - proposed_ns;
        let aged = |(fastest_ns, at_ns): (i64, i64)| fastest_ns + (now_ns - at_ns) / AGING_DIVISOR;
        let fastest_ns = self.fastest.map_or(commit_ns, aged).min(commit_ns);
        (self.fastest, self.is_congested) = (Some((fastest_ns, now_ns)), commit_ns > CONGESTION_FACTOR * fastest_ns);
    }

    /// Returns the steady time from which a block may follow these uncommitted ones. Under congestion it would only
    /// lengthen the queues, so it waits for their commit, or for a tick. That does not apply after large blocks: their
    /// cost is in their commands, which can be processed while the next block is on its way.
    fn due_ns(&self, blocks: u64, fit: impl FnOnce(usize) -> bool, tick_ns: i64) -> i64 {
        let is_waiting = self.is_congested && blocks > 0 && fit(PAGE_BYTES);
        let spacing_ns = blocks.saturating_sub(1) as i64 * SPACING_NS;
        self.proposed_ns + if is_waiting { spacing_ns.max(tick_ns) } else { spacing_ns }
    }
}

impl Consensus {
    pub(super) fn is_window_open(&self) -> bool {
        self.window_due_ns().is_none()
            && self.end().index - self.commit() < WINDOW_BLOCKS_MAX
            && self.uncommitted_fit(WINDOW_BYTES.min(self.persistence.record_bytes_max() / 2))
    }

    /// Returns the steady time at which the pacing allows the next block, unless that has come.
    pub(super) fn window_due_ns(&self) -> Option<i64> {
        let blocks = self.end().index.saturating_sub(self.commit());
        let due_ns = self.pacing.due_ns(blocks, |bytes| self.uncommitted_fit(bytes), self.config.tick_ns());
        (due_ns > self.now.steady_ns).then_some(due_ns)
    }

    /// Returns true if the uncommitted blocks take at most `bytes`.
    fn uncommitted_fit(&self, bytes: usize) -> bool {
        let mut blocks = self.raft.store().after(self.commit()).take(WINDOW_BLOCKS_MAX as usize);
        blocks.try_fold(bytes, |left, block| left.checked_sub(PREFIX_BYTES + block.len())).is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: i64 = 1_000_000;
    const TICK_NS: i64 = 15 * MS;

    /// Commits one block after another, and returns the wait of a block that would follow the next.
    fn wait_ns(commits_ms: &[i64], blocks: u64, total_bytes: usize) -> i64 {
        let (mut pacing, mut now_ns) = (Pacing::default(), 0);
        for (index, commit_ms) in (1..).zip(commits_ms) {
            pacing.on_proposal(index, now_ns);
            pacing.on_commit(index - 1, now_ns);
            now_ns += commit_ms * MS;
            pacing.on_commit(index, now_ns);
        }
        pacing.on_proposal(u64::MAX, now_ns);
        pacing.due_ns(blocks, |bytes| total_bytes <= bytes, TICK_NS) - now_ns
    }

    #[test]
    fn only_a_small_block_under_congestion_is_awaited() {
        assert_eq!(wait_ns(&[1, 3], 1, 200), TICK_NS);
        assert_eq!(wait_ns(&[1, 3], 0, 0), 0, "a lone order");
        assert_eq!(wait_ns(&[1, 3], 1, 2 * PAGE_BYTES), 0, "a large block");
        assert_eq!(wait_ns(&[1, 3, 2], 1, 200), 0, "the end of the congestion");
        assert_eq!(wait_ns(&[40, 45, 60], 1, 200), 0, "distant followers");
    }

    #[test]
    fn a_longer_route_is_learned_within_half_a_minute() {
        let after_ms = |total_ms: usize| wait_ns(&[vec![1], vec![40; total_ms / 40]].concat(), 1, 200);
        assert_eq!((after_ms(1_000), after_ms(30_000)), (TICK_NS, 0));
    }
}
