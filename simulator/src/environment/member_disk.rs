//! A member's simulated disk: the bytes of its write-ahead log, and segments that a lagging checkpointer fills.

use crate::environment::random::Random;
use cluster::ports::Storage;
use journal::membership::MemberSet;
use journal::rebuild::{LostBlocks, rebuild, salvageable_blocks};
use journal::record::HardState;
use journal::recovery::{Damage, Recovered, recover};
use journal::ring::{Location, Record, Ring};
use std::collections::{BTreeSet, VecDeque};

const FLUSH_NS: (i64, i64) = (100_000, 600_000);
const SLOWDOWN_FACTOR: i64 = 10;
/// The unit in which a disk tears or loses data.
pub const SECTOR_BYTES: usize = 512;

/// The contents of a disk that outlive its member.
#[derive(Clone)]
pub struct DiskImage {
    /// The write-ahead log's file.
    pub file: Vec<u8>,
    /// The blocks that rebuilds of that file have lost.
    pub lost: LostBlocks,
    /// The blocks of the files that they have replaced.
    pub salvaged: Vec<Vec<u8>>,
    /// Number of blocks in the segments. Their bytes are not stored: each block is compared with the committed log when
    /// it is checkpointed.
    pub checkpointed: u64,
    /// The state of those blocks.
    pub history: History,
}

/// The blocks that a member's segments have lost, and the snapshot that may replace them.
#[derive(Clone, Default)]
pub struct History {
    /// The blocks through this one were given up for a snapshot.
    pub truncated: u64,
    /// The later blocks that cannot be read.
    pub damaged: BTreeSet<u64>,
    /// The last block of the newest snapshot, or 0.
    pub snapshot: u64,
}

impl DiskImage {
    /// Returns the contents of a disk without blocks. `participants` is empty for a new member.
    pub fn empty(wal_bytes: usize, salt: u64, participants: MemberSet) -> Self {
        let (_, mut file) = Ring::create(wal_bytes, salt, HardState { participants, ..HardState::default() }, 0);
        file.resize(wal_bytes, 0);
        Self { file, lost: LostBlocks::default(), salvaged: Vec::new(), checkpointed: 0, history: History::default() }
    }

    /// Reads the write-ahead log with the production code.
    pub fn recover(&self) -> Result<Recovered, Damage> {
        recover(&self.file, self.checkpointed)
    }

    /// Rebuilds a write-ahead log with an unreadable record, as a starting member does. The segments end in `term`.
    pub fn rebuild(&mut self, term: u64) -> Result<(), Damage> {
        if self.lost.are_within(term, self.checkpointed) {
            self.lost = LostBlocks::default();
        }
        if let Some(mut rebuilt) = rebuild(&self.file, self.checkpointed, 0)? {
            self.salvaged.extend(salvageable_blocks(&self.file, self.checkpointed));
            rebuilt.start.resize(self.file.len(), 0);
            (self.file, self.lost) = (rebuilt.start, rebuilt.lost.merge(self.lost));
        }
        Ok(())
    }

    /// Returns the bytes at a location.
    pub fn read(&self, location: Location) -> &[u8] {
        &self.file[location.offset as usize..][..location.length as usize]
    }
}

/// The result of a write that a crash interrupts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WriteOutcome {
    /// The whole write reaches the disk.
    Kept,
    /// Nothing reaches the disk.
    Lost,
    /// Each sector is written, left as it was, or garbled.
    Torn,
    /// Like `Torn`, but the first and the last sector, which hold the header, are left as they were.
    TornWithoutHeader,
}

/// The times until which a disk's faults last.
#[derive(Clone, Copy, Default)]
pub struct DiskFaults {
    /// Flushes take ten times as long.
    pub slow_until_ns: i64,
    /// Checkpoints fail for lack of space. The write-ahead log is preallocated.
    pub full_until_ns: i64,
    /// Nothing completes.
    pub stalled_until_ns: i64,
}

/// A member's disk.
pub struct MemberDisk {
    /// Its durable contents.
    pub image: DiskImage,
    /// Its faults.
    pub faults: DiskFaults,
    /// The blocks that readers see in the write-ahead log.
    pub published: VecDeque<Location>,
    random: Random,
    now_ns: i64,
    checkpoint_lag_ns: i64,
    /// The record being written, and the time at which it is durable.
    writing: Option<(Record, i64)>,
    written: Option<Record>,
    /// The number of blocks in the running checkpoint, and the time at which it ends.
    checkpoint: Option<(usize, i64)>,
}

impl MemberDisk {
    /// Creates an idle disk whose checkpoints take up to `checkpoint_lag_ns`.
    pub fn new(image: DiskImage, checkpoint_lag_ns: i64, random: Random) -> Self {
        let (faults, published, now_ns, writing, written, checkpoint) = Default::default();
        Self { image, faults, published, random, now_ns, checkpoint_lag_ns, writing, written, checkpoint }
    }

    /// Returns true if a write is in progress.
    pub fn is_writing(&self) -> bool {
        self.writing.is_some()
    }

    /// Returns true if a peer can copy this block, from a segment or the write-ahead log.
    pub fn holds(&self, block: u64) -> bool {
        let (history, last) = (&self.image.history, self.image.checkpointed + self.published.len() as u64);
        (history.truncated + 1..=last).contains(&block) && !history.damaged.contains(&block)
    }

    /// Returns true if blocks can enter the segments.
    pub fn can_checkpoint(&self) -> bool {
        self.now_ns >= self.faults.full_until_ns.max(self.faults.stalled_until_ns)
    }

    /// Returns the time at which the next write or checkpoint completes.
    pub fn due_ns(&self) -> i64 {
        let write_ns = self.writing.as_ref().map_or(i64::MAX, |(_, due_ns)| *due_ns);
        let checkpoint_ns = self.checkpoint.map_or(i64::MAX, |(_, due_ns)| due_ns.max(self.faults.full_until_ns));
        write_ns.min(checkpoint_ns).max(self.faults.stalled_until_ns)
    }

    /// Advances time, and completes the write in progress if it is due. Returns the completed write's offset.
    pub fn advance(&mut self, now_ns: i64) -> Option<usize> {
        self.now_ns = now_ns;
        let (record, _) = self.writing.take_if(|(_, due_ns)| now_ns >= self.faults.stalled_until_ns.max(*due_ns))?;
        self.image.file[record.offset..][..record.bytes.len()].copy_from_slice(&record.bytes);
        Some(self.written.insert(record).offset)
    }

    /// Starts or continues a checkpoint. Returns the blocks that it has moved to the segments.
    pub fn poll_checkpoint(&mut self) -> Vec<Location> {
        if self.checkpoint.is_none() && !self.published.is_empty() {
            let due_ns = self.now_ns + self.random.between(0, self.checkpoint_lag_ns);
            self.checkpoint = Some((self.published.len(), due_ns));
        }
        let is_possible = self.can_checkpoint();
        let Some((count, _)) = self.checkpoint.take_if(|(_, due_ns)| is_possible && *due_ns <= self.now_ns) else {
            return Vec::new();
        };
        self.image.checkpointed += count as u64;
        self.published.drain(..count).collect()
    }

    /// Drops everything that is not durable.
    pub fn crash(&mut self, outcome: WriteOutcome) {
        (self.written, self.checkpoint) = (None, None);
        self.published.clear();
        let Some((record, _)) = self.writing.take() else { return };
        let sectors = self.image.file[record.offset..].chunks_mut(SECTOR_BYTES);
        let count = record.bytes.len() / SECTOR_BYTES;
        let (skipped, outcome) =
            if outcome == WriteOutcome::TornWithoutHeader { (1, WriteOutcome::Torn) } else { (0, outcome) };
        for (sector, bytes) in sectors.zip(record.bytes.chunks(SECTOR_BYTES)).take(count - skipped).skip(skipped) {
            match (outcome, self.random.below(8)) {
                (WriteOutcome::Kept, _) | (WriteOutcome::Torn, 0..5) => sector.copy_from_slice(bytes),
                (WriteOutcome::Torn, 5) => sector.fill_with(|| self.random.next_u64() as u8),
                _ => {}
            }
        }
    }
}

impl Storage for MemberDisk {
    fn write(&mut self, record: Record) {
        assert!(self.writing.is_none() && self.written.is_none(), "one record is written at a time");
        let slowdown = if self.now_ns < self.faults.slow_until_ns { SLOWDOWN_FACTOR } else { 1 };
        self.writing = Some((record, self.now_ns + self.random.between(FLUSH_NS.0, FLUSH_NS.1) * slowdown));
    }

    fn poll_written(&mut self) -> Option<Record> {
        self.written.take()
    }

    fn publish(&mut self, location: Location, _: &std::sync::Arc<[u8]>) {
        let next = self.image.checkpointed + self.published.len() as u64 + 1;
        assert_eq!(location.index, next, "blocks are published in order");
        self.published.push_back(location);
    }

    fn checkpointed(&mut self) -> u64 {
        self.image.checkpointed
    }

    fn is_full(&self) -> bool {
        self.checkpoint.is_some() && self.now_ns < self.faults.full_until_ns
    }
}
