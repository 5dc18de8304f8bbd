//! Writes Raft's blocks and hard state to the write-ahead log, and holds back the messages that depend on them.
//! Everything that accumulates during one flush goes into the next record (group commit).

use super::log::BlockLog;
use crate::ports::Storage;
use engine::invariant;
use journal::record::HardState;
use journal::ring::{PUBLISHED_BLOCKS_MAX, Record, Ring};
use raft::eraftpb::Message;
use std::collections::VecDeque;

/// One of Raft's `Ready` batches, from its creation until its effects are durable.
pub struct Batch {
    pub number: u64,
    /// Index of the log's last block after this batch.
    pub last_index: u64,
    /// The messages to send once this batch is durable.
    pub messages: Vec<Message>,
    pub created_ns: i64,
}

/// The record being written.
struct Write {
    state: HardState,
    /// Number of the last batch that this record makes durable; `None` if it only advances the commit index.
    batch: Option<u64>,
    /// True if this record moves durable blocks; see [`Ring::rewrite`].
    moves_blocks: bool,
}

/// The state of a member's write-ahead log.
pub struct Persistence {
    ring: Ring,
    /// The buffer for the next record.
    record: Record,
    writing: Option<Write>,
    /// The hard state of the newest record, which may still be being written.
    written_state: HardState,
    /// Index of the last block that is in a record, including the one being written.
    written_index: u64,
    /// Steady time at which the newest record's write began.
    written_ns: i64,
    /// True if the newest record holds more than a commit index. Corruption of the newest record would pass for a torn
    /// write, so another one follows it soon.
    needs_successor: bool,
    batches: VecDeque<Batch>,
    durable_batch: u64,
    /// The hard state of the newest durable record.
    pub durable_state: HardState,
    /// Index of the last block that readers can see.
    pub published: u64,
    pub checkpointed: u64,
}

impl Persistence {
    /// Continues a write-ahead log that holds `state`, and `log` after block `checkpointed`.
    pub fn new(ring: Ring, state: HardState, log: &BlockLog, checkpointed: u64, steady_ns: i64) -> Self {
        Self {
            ring,
            record: Record::default(),
            writing: None,
            written_state: state,
            written_index: log.end().index,
            written_ns: steady_ns,
            needs_successor: true,
            batches: VecDeque::new(),
            durable_batch: 0,
            durable_state: state,
            published: checkpointed,
            checkpointed,
        }
    }

    /// Records that the blocks after `index` were replaced.
    pub fn truncated(&mut self, index: u64) {
        self.written_index = self.written_index.min(index);
    }

    pub fn push(&mut self, batch: Batch) {
        self.batches.push_back(batch);
    }

    /// Takes the next batch whose effects are durable.
    pub fn pop_durable(&mut self) -> Option<Batch> {
        self.batches.front().filter(|batch| batch.number <= self.durable_batch)?;
        self.batches.pop_front()
    }

    /// Returns the time since which the oldest batch has been waiting.
    pub fn waiting_since_ns(&self) -> Option<i64> {
        self.batches.front().map(|batch| batch.created_ns)
    }

    /// Returns true if everything is durable, including the commit index of `state`.
    pub fn is_idle(&self, state: HardState) -> bool {
        self.writing.is_none() && self.batches.is_empty() && !self.needs_successor && state == self.written_state
    }

    pub fn record_bytes_max(&self) -> usize {
        self.ring.body_bytes_max()
    }

    pub fn used_percent(&self) -> u64 {
        self.ring.used_percent()
    }

    /// Collects the disk's progress. Returns true if a record has become durable.
    pub fn poll(&mut self, log: &mut BlockLog, storage: &mut impl Storage) -> bool {
        self.checkpointed = storage.checkpointed();
        let Some(write) = &self.writing else { return false };
        let Some(record) = storage.poll_written() else { return false };
        for location in record.locations.iter().filter(|location| location.index <= self.written_index) {
            log.get_mut(location.index).expect("a block stays until it is checkpointed").location = Some(*location);
        }
        self.durable_state = write.state;
        self.durable_batch = self.durable_batch.max(write.batch.unwrap_or(0));
        (self.record, self.writing) = (record, None);
        true
    }

    /// Starts the next record if one is needed. A record that only advances the commit index could delay a block by a
    /// flush, so it waits until `idle_ns` after the previous write began.
    pub fn write(&mut self, state: HardState, log: &BlockLog, storage: &mut impl Storage, now_ns: i64, idle_ns: i64) {
        let has_changes = self.has_changes(state, log);
        let is_commit_due =
            (self.needs_successor || state != self.written_state) && now_ns - self.written_ns >= idle_ns;
        if self.writing.is_none() && (has_changes || is_commit_due) {
            self.start_write(state, log, storage, has_changes, now_ns);
        }
        // Batches that add nothing become durable with the record in flight, or at once if that holds no changes.
        if !self.has_changes(state, log)
            && let Some(newest) = self.batches.back()
        {
            match &mut self.writing {
                Some(Write { batch: Some(batch), .. }) => *batch = newest.number,
                _ => self.durable_batch = newest.number,
            }
        }
    }

    /// Returns true if blocks, or a part of `state` other than the commit index, have not been written to a record yet.
    fn has_changes(&self, state: HardState, log: &BlockLog) -> bool {
        HardState { commit: self.written_state.commit, ..state } != self.written_state
            || self.written_index < log.end().index
    }

    fn start_write(
        &mut self,
        state: HardState,
        log: &BlockLog,
        storage: &mut impl Storage,
        has_changes: bool,
        now_ns: i64,
    ) {
        let HardState { term, vote, .. } = self.written_state;
        invariant!(state.term >= term, "the term went back from {term} to {}", state.term);
        invariant!(state.term > term || vote == 0 || state.vote == vote, "the vote of term {term} was changed");
        let record = &mut self.record;
        self.ring.checkpointed(self.checkpointed);
        let is_appended = self.ring.append(state, self.written_index + 1, log.after(self.written_index), record);
        // Readers have the locations of published blocks, so those must not move.
        let moves_blocks = !is_appended
            && self.published == self.checkpointed
            && self.ring.rewrite(state, log.after(self.checkpointed), self.written_index, record);
        if !is_appended && !moves_blocks {
            return;
        }
        let record = std::mem::take(record);
        self.written_index = record.locations.last().map_or(self.written_index, |location| location.index);
        let covered = self.batches.iter().take_while(|batch| batch.last_index <= self.written_index);
        let batch = has_changes.then(|| covered.last().map_or(self.durable_batch, |batch| batch.number));
        (self.written_state, self.written_ns, self.needs_successor) = (state, now_ns, has_changes || moves_blocks);
        self.writing = Some(Write { state, batch, moves_blocks });
        storage.write(record);
    }

    /// Publishes the durable blocks through `commit`. Returns how many were published.
    pub fn publish(&mut self, commit: u64, log: &BlockLog, storage: &mut impl Storage) -> usize {
        if self.writing.as_ref().is_some_and(|write| write.moves_blocks) {
            return 0;
        }
        let indexes = self.published + 1..=commit.min(self.checkpointed + PUBLISHED_BLOCKS_MAX);
        let published_before = self.published;
        for (location, block) in
            indexes.map_while(|index| log.get(index).and_then(|block| Some((block.location?, &block.bytes))))
        {
            storage.publish(location, block);
            self.published = location.index;
        }
        (self.published - published_before) as usize
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use journal::ring::{Location, SIZE_BYTES_MIN};
    use sequencer::log::end::LogEnd;

    /// Holds a record until it is polled.
    struct Disk(Option<Record>);

    impl Storage for Disk {
        fn write(&mut self, record: Record) {
            self.0 = Some(record);
        }
        fn poll_written(&mut self) -> Option<Record> {
            self.0.take()
        }
        fn publish(&mut self, _: Location, _: &std::sync::Arc<[u8]>) {}
        fn checkpointed(&mut self) -> u64 {
            0
        }
        fn is_full(&self) -> bool {
            false
        }
    }

    #[test]
    fn a_batch_waits_for_its_term_and_vote_but_not_for_its_commit_index() {
        let old = HardState { term: 1, ..HardState::default() };
        let (term, vote) = (HardState { term: 2, ..old }, HardState { vote: 3, ..old });
        for (state, must_wait) in [(term, true), (vote, true), (HardState { commit: 1, ..old }, false)] {
            let (mut log, mut disk) = (BlockLog::new(LogEnd::START, &old.membership), Disk(None));
            let mut persistence = Persistence::new(Ring::create(SIZE_BYTES_MIN, 7, old, 0).0, old, &log, 0, 0);
            persistence.push(Batch { number: 1, last_index: 0, messages: Vec::new(), created_ns: 0 });
            persistence.write(state, &log, &mut disk, 0, i64::MAX);
            assert_eq!(persistence.pop_durable().is_none(), must_wait, "{state:?}");
            persistence.poll(&mut log, &mut disk);
            assert_eq!(persistence.pop_durable().is_some(), must_wait, "{state:?}");
        }
    }
}
