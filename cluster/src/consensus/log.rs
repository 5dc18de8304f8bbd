//! The recent blocks of the log, in memory. Raft's entries hold only an index and a term; the blocks stay here, and are
//! attached to a message when it is sent.

use journal::membership::Membership;
use journal::ring::Location;
use raft::eraftpb::{ConfState, Entry, HardState, Snapshot};
use raft::{GetEntriesContext, RaftState, StorageError};
use sequencer::log::end::LogEnd;
use std::collections::VecDeque;
use std::sync::Arc;

/// A block of the log.
pub struct LogBlock {
    /// The block as stored. Its checkpoint shares it.
    pub bytes: Arc<[u8]>,
    /// The end of the log after this block.
    pub end: LogEnd,
    /// Its position in the write-ahead log, once it is durable there.
    pub location: Option<Location>,
}

impl LogBlock {
    fn memory_bytes(&self) -> usize {
        size_of::<Self>() + self.bytes.len()
    }
}

/// The blocks after `base`, which is committed and in a segment.
pub struct BlockLog {
    base: LogEnd,
    blocks: VecDeque<LogBlock>,
    memory_bytes: usize,
    /// The state with which Raft starts.
    pub initial_state: RaftState,
}

impl BlockLog {
    pub fn new(base: LogEnd, membership: &Membership) -> Self {
        let members = ConfState::from((membership.voters.iter(), membership.learners.iter()));
        let initial_state = RaftState::new(HardState::default(), members);
        Self { base, blocks: VecDeque::new(), memory_bytes: 0, initial_state }
    }

    pub fn end(&self) -> LogEnd {
        self.blocks.back().map_or(self.base, |block| block.end)
    }

    pub fn memory_bytes(&self) -> usize {
        self.memory_bytes
    }

    pub fn get(&self, index: u64) -> Option<&LogBlock> {
        self.blocks.get(index.checked_sub(self.base.index + 1)? as usize)
    }

    pub fn get_mut(&mut self, index: u64) -> Option<&mut LogBlock> {
        self.blocks.get_mut(index.checked_sub(self.base.index + 1)? as usize)
    }

    /// Returns the end of the log after block `index`, which may be the base.
    pub fn end_at(&self, index: u64) -> Option<LogEnd> {
        if index == self.base.index { Some(self.base) } else { self.get(index).map(|block| block.end) }
    }

    /// Iterates over the blocks after `index`, which must not precede the base.
    pub fn after(&self, index: u64) -> impl Iterator<Item = &[u8]> + Clone {
        self.blocks.range((index - self.base.index) as usize..).map(|block| &*block.bytes)
    }

    /// Appends a block. Returns false if it does not continue the log.
    pub fn push(&mut self, bytes: Arc<[u8]>, location: Option<Location>) -> bool {
        let Some(end) = self.end().after(&bytes) else { return false };
        let block = LogBlock { bytes, end, location };
        self.memory_bytes += block.memory_bytes();
        self.blocks.push_back(block);
        true
    }

    /// Discards the blocks after `index`.
    pub fn truncate(&mut self, index: u64) {
        let discarded = self.blocks.drain((index - self.base.index) as usize..);
        self.memory_bytes -= discarded.map(|block| block.memory_bytes()).sum::<usize>();
    }

    /// Frees the oldest blocks until `retained_bytes` remain, but none after `index`.
    pub fn compact(&mut self, index: u64, retained_bytes: usize) {
        while self.memory_bytes > retained_bytes
            && self.base.index < index
            && let Some(block) = self.blocks.pop_front()
        {
            self.memory_bytes -= block.memory_bytes();
            self.base = block.end;
        }
    }
}

impl raft::Storage for BlockLog {
    fn initial_state(&self) -> raft::Result<RaftState> {
        Ok(self.initial_state.clone())
    }

    /// Returns the entries in `low..high`. Raft passes a size limit only for an append, which carries one block.
    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        _: GetEntriesContext,
    ) -> raft::Result<Vec<Entry>> {
        let high = if max_size.into() == Some(0) { high.min(low + 1) } else { high };
        if low <= self.base.index {
            return Err(StorageError::Compacted.into());
        }
        (low..high).map(|index| Ok(Entry { index, term: self.term(index)?, ..Entry::default() })).collect()
    }

    fn term(&self, index: u64) -> raft::Result<u64> {
        let missing = if index < self.base.index { StorageError::Compacted } else { StorageError::Unavailable };
        Ok(self.end_at(index).ok_or(missing)?.term)
    }

    fn first_index(&self) -> raft::Result<u64> {
        Ok(self.base.index + 1)
    }

    fn last_index(&self) -> raft::Result<u64> {
        Ok(self.end().index)
    }

    /// The snapshot has no data. It only gives a follower the index and term of `base`, through which it must copy
    /// segments.
    fn snapshot(&self, _request_index: u64, _to: u64) -> raft::Result<Snapshot> {
        let mut snapshot = Snapshot::default();
        (snapshot.mut_metadata().index, snapshot.mut_metadata().term) = (self.base.index, self.base.term);
        Ok(snapshot)
    }
}
