//! The simulated journal disk: the committed blocks, and at most one commit in progress.

use crate::environment::random::Random;
use sequencer::node::Journal;

const COMMIT_NS: (i64, i64) = (100_000, 600_000);
const SLOWDOWN_FACTOR: i64 = 100;

struct PendingCommit {
    index: u64,
    block: Vec<u8>,
    until_ns: i64,
}

/// A journal's disk.
#[derive(Default)]
pub struct Disk {
    log: Vec<Vec<u8>>,
    writing: Option<PendingCommit>,
    /// The disk is full, and completes no commit, before this time.
    pub full_until_ns: i64,
    /// Commits take a hundred times as long before this time.
    pub slow_until_ns: i64,
}

impl Disk {
    /// Returns the committed blocks; the first has index 1.
    pub fn log(&self) -> &[Vec<u8>] {
        &self.log
    }

    /// Returns true if a commit is in progress.
    pub fn is_busy(&self) -> bool {
        self.writing.is_some()
    }

    /// Returns true if a commit is blocked by a full disk.
    pub fn is_full(&self, now_ns: i64) -> bool {
        self.is_busy() && now_ns < self.full_until_ns
    }

    /// Returns the time at which the commit in progress completes.
    pub fn due_ns(&self) -> i64 {
        self.writing.as_ref().map_or(i64::MAX, |commit| commit.until_ns.max(self.full_until_ns))
    }

    /// Completes the commit in progress if it is due, and returns its block.
    pub fn poll_commit(&mut self, now_ns: i64) -> Option<&[u8]> {
        if now_ns < self.due_ns() {
            return None;
        }
        self.finish_commit(true);
        self.log.last().map(Vec::as_slice)
    }

    /// Ends the commit in progress atomically: the block is kept or lost. Returns true if one was kept.
    pub fn finish_commit(&mut self, is_durable: bool) -> bool {
        match self.writing.take() {
            Some(writing) if is_durable => {
                assert_eq!(writing.index, self.log.len() as u64 + 1, "blocks are committed in order");
                self.log.push(writing.block);
                true
            }
            _ => false,
        }
    }

    /// Flips a bit of a block. Flipping it again restores the block.
    pub fn flip(&mut self, block: usize, bit: usize) {
        self.log[block][bit / 8] ^= 1 << (bit % 8);
    }
}

/// The disk as the node's [`Journal`] for one duty cycle.
pub struct DiskJournal<'a> {
    disk: &'a mut Disk,
    random: &'a mut Random,
    now_ns: i64,
}

impl<'a> DiskJournal<'a> {
    /// Creates the writer for a duty cycle at `now_ns`.
    pub fn new(disk: &'a mut Disk, random: &'a mut Random, now_ns: i64) -> Self {
        Self { disk, random, now_ns }
    }
}

impl Journal for DiskJournal<'_> {
    fn persisted(&mut self) -> u64 {
        self.disk.log.len() as u64
    }

    fn is_free(&self) -> bool {
        !self.disk.is_busy()
    }

    fn write(&mut self, index: u64, block: &[u8]) {
        let slowdown = if self.now_ns < self.disk.slow_until_ns { SLOWDOWN_FACTOR } else { 1 };
        let until_ns = self.now_ns + self.random.between(COMMIT_NS.0, COMMIT_NS.1) * slowdown;
        self.disk.writing = Some(PendingCommit { index, block: block.to_vec(), until_ns });
    }

    fn is_stopped(&self) -> bool {
        self.disk.is_full(self.now_ns)
    }
}
