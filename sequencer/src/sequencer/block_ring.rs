//! Ring of in-flight blocks: one is open, some are being written, and some await execution. A slot is freed when its
//! block is both persisted and executed.

use crate::limits::{BLOCK_HEADER_BYTES, BLOCKS_IN_FLIGHT_MAX};
use crate::log::block::{Block, Stamp};
use crate::log::frame::{COMMAND_HEADER_BYTES, SEQUENCED_HEADER_BYTES, aligned};
use crate::replica::LogPosition;
use engine::invariant;

type Ring = [Block; BLOCKS_IN_FLIGHT_MAX as usize];

/// The ring of blocks between stamping, journal and engine.
pub struct BlockRing {
    ring: Ring,
    /// Buffers from freed slots, reused last in, first out: the last one is still cached, and the node allocates no
    /// more blocks than were ever in flight at once.
    spare: Vec<Block>,
    /// Index of the oldest block in the ring.
    oldest: u64,
    /// The last sealed block.
    sealed: LogPosition,
    /// The seq of the last frame of each sealed block, by slot.
    last_seqs: Vec<u64>,
    /// Index of the last block given to the journal.
    submitted: u64,
    /// Index of the last block that the journal has committed.
    persisted: u64,
    executing: FramePosition,
    term: u64,
}

/// Position of the next frame to execute. After a block's last frame it stays at the end of that block.
#[derive(Clone, Copy)]
struct FramePosition {
    block: u64,
    offset: usize,
}

impl BlockRing {
    /// Creates an empty ring whose first block follows `log`.
    pub fn after(log: LogPosition, term: u64) -> Self {
        let mut ring: Ring = std::array::from_fn(|_| Block::default());
        ring[slot(log.index + 1)].clear();
        let first = FramePosition { block: log.index + 1, offset: BLOCK_HEADER_BYTES };
        Self {
            spare: Vec::with_capacity(ring.len()),
            ring,
            oldest: log.index + 1,
            sealed: log,
            last_seqs: vec![0; BLOCKS_IN_FLIGHT_MAX as usize],
            submitted: log.index,
            persisted: log.index,
            executing: first,
            term,
        }
    }

    /// Returns true if `bytes` of frames can be stamped. `bytes` must fit into one block.
    #[inline]
    pub fn has_capacity(&self, bytes: usize) -> bool {
        self.open().remaining() >= bytes || self.in_flight() < BLOCKS_IN_FLIGHT_MAX
    }

    /// Appends a command with its stamp. The caller must have checked capacity.
    #[inline(always)]
    pub fn append(&mut self, stamp: Stamp, command: &[u8]) {
        self.open_for(SEQUENCED_HEADER_BYTES + command.len(), stamp.seq - 1).append(stamp, command);
    }

    /// Appends a node command with a body of at most `body_bytes_max`.
    pub fn append_node_command(&mut self, stamp: Stamp, body_bytes_max: usize, write: impl FnOnce(&mut [u8]) -> usize) {
        let bytes = SEQUENCED_HEADER_BYTES + COMMAND_HEADER_BYTES + body_bytes_max;
        self.open_for(bytes, stamp.seq - 1).append_node_command(stamp, write);
    }

    /// Returns the last sealed block.
    pub fn sealed(&self) -> LogPosition {
        self.sealed
    }

    /// Hands out the next sealed block for the journal to commit.
    pub fn next_sealed(&mut self) -> Option<(u64, &[u8])> {
        if self.submitted == self.sealed.index {
            return None;
        }
        self.submitted += 1;
        let slot = slot(self.submitted);
        Some((self.submitted, self.ring[slot].bytes()))
    }

    /// Returns the block that the journal gets next. It may still be filling.
    #[inline]
    pub fn upcoming(&self) -> (u64, &[u8]) {
        (self.submitted + 1, self.ring[slot(self.submitted + 1)].bytes())
    }

    /// Returns true if a sealed block waits for the journal.
    pub fn has_sealed(&self) -> bool {
        self.submitted < self.sealed.index
    }

    /// Returns the index of the last committed block.
    pub fn persisted(&self) -> u64 {
        self.persisted
    }

    /// Returns the open block.
    #[inline]
    pub fn open(&self) -> &Block {
        &self.ring[slot(self.sealed.index + 1)]
    }

    /// Returns the open block, mutably.
    #[inline]
    pub fn open_mut(&mut self) -> &mut Block {
        &mut self.ring[slot(self.sealed.index + 1)]
    }

    /// Seals the open block, whose last frame has `last_seq`. It must not be empty, and the next slot must be free.
    #[cold]
    pub fn seal(&mut self, last_seq: u64) {
        let index = self.sealed.index + 1;
        let hash = self.ring[slot(index)].seal(index, self.term, &self.sealed.hash);
        self.last_seqs[slot(index)] = last_seq;
        self.sealed = LogPosition { index, hash };
        while self.oldest < self.first_in_flight() {
            self.spare.push(std::mem::take(&mut self.ring[slot(self.oldest)]));
            self.oldest += 1;
        }
        *self.open_mut() = self.spare.pop().unwrap_or_default();
        self.open_mut().clear();
    }

    /// Returns true if [`BlockRing::seal`] would find a free slot.
    pub fn can_seal(&self) -> bool {
        self.in_flight() < BLOCKS_IN_FLIGHT_MAX
    }

    /// Marks all blocks up to `index` as committed. Returns the seq of that block's last frame, or `None` if that block
    /// was committed already.
    pub fn persist(&mut self, index: u64) -> Option<u64> {
        let Self { persisted, submitted, .. } = *self;
        if index == persisted {
            return None;
        }
        invariant!(index > persisted, "the journal went back from block {persisted} to {index}");
        invariant!(index <= submitted, "the journal reported block {index} before it was given that block");
        self.persisted = index;
        Some(self.last_seqs[slot(index)])
    }

    /// Returns the unexecuted frames of the block being executed, released or not.
    #[inline]
    pub fn unexecuted(&mut self) -> &[u8] {
        let cursor = &mut self.executing;
        if cursor.block <= self.sealed.index && cursor.offset == self.ring[slot(cursor.block)].bytes().len() {
            *cursor = FramePosition { block: cursor.block + 1, offset: BLOCK_HEADER_BYTES };
        }
        &self.ring[slot(cursor.block)].bytes()[cursor.offset..]
    }

    /// Returns true if the next frame to execute is in a committed block.
    #[inline]
    pub fn is_next_frame_persisted(&mut self) -> bool {
        self.unexecuted();
        self.executing.block <= self.persisted
    }

    /// Marks `bytes` of frames as executed.
    #[inline]
    pub fn mark_executed(&mut self, bytes: usize) {
        self.executing.offset += bytes;
    }

    /// Returns the number of blocks that are not yet both persisted and executed, including the open one.
    fn in_flight(&self) -> u64 {
        self.sealed.index + 2 - self.first_in_flight()
    }

    fn first_in_flight(&self) -> u64 {
        self.executing.block.min(self.persisted + 1)
    }

    #[inline]
    fn open_for(&mut self, bytes: usize, last_seq: u64) -> &mut Block {
        if self.open().remaining() < aligned(bytes) {
            self.seal(last_seq);
        }
        self.open_mut()
    }
}

#[inline]
fn slot(index: u64) -> usize {
    (index % BLOCKS_IN_FLIGHT_MAX) as usize
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::frame::SequencedFrame;
    use proptest::prelude::*;

    proptest! {
        /// Holds for any interleaving of stamping, sealing, persisting and executing.
        #[test]
        fn frames_are_executed_in_order(steps in prop::collection::vec(0..7u32, 1..300)) {
            let mut blocks = BlockRing::after(LogPosition::default(), 1);
            let (mut stamped, mut executed) = (0, 0);
            for step in steps {
                match step {
                    0..3 if blocks.has_capacity(400) => {
                        stamped += 1;
                        blocks.append_node_command(Stamp { seq: stamped, time_ns: 1, epoch: 1 }, 300, |_| 300);
                    }
                    3 if !blocks.open().is_empty() && blocks.can_seal() => blocks.seal(stamped),
                    4 => {
                        while let Some(index) = blocks.next_sealed().map(|(index, _)| index) {
                            blocks.persist(index);
                        }
                    }
                    5.. if executed == stamped => prop_assert!(blocks.unexecuted().is_empty()),
                    5.. => {
                        let SequencedFrame { seq, length, .. } = SequencedFrame::read(blocks.unexecuted()).expect("a frame");
                        blocks.mark_executed(aligned(length));
                        executed += 1;
                        prop_assert_eq!(seq, executed);
                    }
                    _ => {}
                }
            }
        }
    }
}
