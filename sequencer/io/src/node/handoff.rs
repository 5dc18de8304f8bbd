//! The handoff between the agent and the journal thread: the journal waits for a block, the agent passes it one, and
//! the journal reports the commit. Blocks are appended to the write-ahead log here; if that fails, Python stores them.
//! There is no queue, so the open block grows for as long as a commit takes.
//!
//! Under light load the agent skips the handoff, and appends the block *inline*; see [`super::relief`].

use super::notices::Notices;
use super::packed::PackedBlock;
use super::users::UserList;
use crate::clock::steady_ns;
use crate::histogram::LatencyHistogram;
use crate::mailbox::Mailbox;
use aeron_io::parking::Unparker;
use journal_io::Appender;
use journal_io::broadcast::Transmitter;
use messages::durability::Durability;
use sequencer::limits::BLOCK_HEADER_BYTES;
use sequencer::log::frame::SequencedFrame;
use sequencer::log::stored::UNPACKED_BYTES_MAX;
use sequencer::node::Journal;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicPtr, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::thread::Thread;
use std::time::Duration;

/// A block that the write-ahead log has not taken. Its bytes do not change until it is persisted.
pub struct RefusedBlock {
    /// The block's index in the log.
    pub index: u64,
    /// Header and frames.
    pub bytes: *const [u8],
    /// The block as it is stored: packed if [`JournalHandoff::pack_blocks`] was called.
    pub packed: *const [u8],
}

/// The journal thread's park timeout. An agent that ends just as that thread registers may fail to wake it.
const PARK_MAX: Duration = Duration::from_millis(500);
/// A block is appended inline if it and its predecessor are at most this large. Its write then waits for the
/// predecessor's execution, which at this size takes about as long as a handoff.
const INLINE_BYTES_MAX: usize = 8 * 1024;

/// State shared by the agent and the journal thread. Each method names the thread that calls it.
pub struct JournalHandoff {
    /// True if responses wait for their commits, so that the agent loses nothing by waiting for the disk.
    appends_inline: bool,
    appender: OnceLock<Arc<Appender>>,
    /// True while the journal thread is ready for a block.
    is_block_requested: AtomicBool,
    index: AtomicU64,
    bytes: AtomicPtr<u8>,
    length: AtomicUsize,
    /// Used by the journal thread while it has a block, and otherwise swapped by the agent, so the lock is never
    /// contended.
    packed: Mutex<PackedBlock>,
    packs: AtomicBool,
    /// The ring of committed blocks. Only the thread that has committed one takes this lock.
    broadcast: Mutex<Option<Transmitter>>,
    persisted: AtomicU64,
    /// Time at which the commit of `persisted` returned.
    committed_ns: AtomicI64,
    stopping: AtomicBool,
    aborted: AtomicBool,
    ended: AtomicBool,
    intake_stopped: AtomicBool,
    /// The agent's warnings, for the watchdog to log.
    pub notices: Notices,
    /// A reloaded user list, for the agent.
    pub users: Mailbox<UserList>,
    journal: OnceLock<Thread>,
    pub(super) agent: Unparker,
}

impl JournalHandoff {
    /// `agent` wakes the agent's thread.
    pub fn new(durability: Durability, agent: Unparker, broadcast: Option<Transmitter>) -> Self {
        Self {
            appends_inline: durability == Durability::Fsync,
            appender: OnceLock::default(),
            is_block_requested: AtomicBool::default(),
            index: AtomicU64::default(),
            bytes: AtomicPtr::default(),
            length: AtomicUsize::default(),
            packed: Mutex::default(),
            packs: AtomicBool::default(),
            broadcast: Mutex::new(broadcast),
            persisted: AtomicU64::default(),
            committed_ns: AtomicI64::default(),
            stopping: AtomicBool::default(),
            aborted: AtomicBool::default(),
            ended: AtomicBool::default(),
            intake_stopped: AtomicBool::default(),
            notices: Notices::default(),
            users: Mailbox::default(),
            journal: OnceLock::default(),
            agent,
        }
    }

    /// Journal: requests packed blocks, as the newest journal format stores them.
    pub fn pack_blocks(&self) {
        self.packs.store(true, Ordering::Relaxed);
    }

    /// Returns true if the journal has requested packed blocks.
    #[inline]
    pub fn packs(&self) -> bool {
        self.packs.load(Ordering::Relaxed)
    }

    /// Journal: reports to the agent and to the journal's followers that its block is committed, and requests the next.
    pub fn persisted(&self, index: u64) {
        self.report_commit(index);
        self.agent.unpark_local();
        self.wake_followers();
    }

    /// Wakes the journal's followers.
    pub(super) fn wake_followers(&self) {
        if let Some(broadcast) = self.broadcast.lock().unwrap_or_else(PoisonError::into_inner).as_mut() {
            broadcast.wake();
        }
    }

    fn report_commit(&self, index: u64) {
        let mut broadcast = self.broadcast.lock().unwrap_or_else(PoisonError::into_inner);
        let bytes = self.bytes.swap(std::ptr::null_mut(), Ordering::Relaxed);
        if let Some(broadcast) = broadcast.as_mut().filter(|_| !bytes.is_null()) {
            // SAFETY: the agent keeps the block's bytes alive and unchanged until it sees the store to `persisted`.
            let block = unsafe { std::slice::from_raw_parts(bytes, self.length.load(Ordering::Relaxed)) };
            broadcast.transmit(index, &[block]);
        }
        self.committed_ns.store(steady_ns(), Ordering::Relaxed);
        self.persisted.store(index, Ordering::Release);
        self.is_block_requested.store(true, Ordering::Release);
    }

    /// Journal: appends blocks to the write-ahead log and returns the first that it refuses, or `None` once the agent
    /// has ended. An I/O error counts as a refusal, which `JournalWriter` retries and reports.
    pub fn append_blocks(&self, appender: Option<Arc<Appender>>) -> Option<RefusedBlock> {
        if let Some(appender) = appender {
            self.appender.get_or_init(|| appender); // a writer creates only one
        }
        if self.journal.set(std::thread::current()).is_ok() {
            self.is_block_requested.store(true, Ordering::Release);
        }
        loop {
            let index = self.index.swap(0, Ordering::Acquire);
            if index != 0 {
                match self.append(index) {
                    Ok(()) => self.persisted(index),
                    Err(refused) => return Some(refused),
                }
            }
            if self.ended.load(Ordering::Acquire) {
                return None;
            }
            std::thread::park_timeout(PARK_MAX);
        }
    }

    /// Agent: commits the [`CommitTracker::inline`] block, and wakes nobody. The journal thread gets a refused one.
    pub(super) fn append_inline(&self, index: u64) {
        match self.append(index) {
            Ok(()) => self.report_commit(index),
            Err(_) => self.pass(index),
        }
    }

    /// Agent: passes the current block to the journal thread.
    pub(super) fn pass(&self, index: u64) {
        self.index.store(index, Ordering::Release);
        self.journal.get().inspect(|journal| journal.unpark());
    }

    fn append(&self, index: u64) -> Result<(), RefusedBlock> {
        let (bytes, length) = (self.bytes.load(Ordering::Relaxed), self.length.load(Ordering::Relaxed));
        // SAFETY: the agent keeps the block's bytes alive and unchanged until it is persisted.
        let block = unsafe { std::slice::from_raw_parts(bytes, length) };
        let packed = self.stored_form(index, block);
        // SAFETY: the agent swaps the packed block only after this one is persisted.
        let stored = unsafe { &*packed };
        let appender = self.appender.get().filter(|appender| appender.append(stored, length).unwrap_or(false));
        // Published before it is reported, so that a reader finds every acknowledged command.
        appender.map(|appender| appender.publish()).ok_or(RefusedBlock { index, bytes: block, packed })
    }

    /// Returns the block as it is stored. The lock is released, so that the agent can swap in the next block
    /// as soon as this one is persisted.
    fn stored_form(&self, index: u64, block: &[u8]) -> *const [u8] {
        if !self.packs() || block.len() <= UNPACKED_BYTES_MAX {
            return block;
        }
        self.packed.lock().unwrap_or_else(PoisonError::into_inner).finish(index, block)
    }

    /// Agent: returns the journal for the duty cycle at `now_ns`.
    #[inline]
    pub fn journal<'a>(&'a self, commits: &'a mut CommitTracker, now_ns: i64) -> JournalThread<'a> {
        JournalThread { handoff: self, commits, now_ns }
    }

    /// Agent: signals that there will be no further block.
    pub fn end(&self) {
        self.ended.store(true, Ordering::Release);
        self.journal.get().inspect(|journal| journal.unpark());
    }

    /// Asks the agent to finish the commands that it has accepted, and end.
    pub fn stop(&self) {
        self.stopping.store(true, Ordering::Release);
        self.agent.unpark_local();
    }

    /// Asks the agent to end at once: the journal has failed.
    pub fn abort(&self) {
        self.aborted.store(true, Ordering::Release);
        self.stop();
    }

    /// Returns true if [`JournalHandoff::stop`] was called.
    #[inline]
    pub fn is_stopping(&self) -> bool {
        self.stopping.load(Ordering::Relaxed)
    }

    /// Returns true if [`JournalHandoff::abort`] was called.
    #[inline]
    pub fn is_aborted(&self) -> bool {
        self.aborted.load(Ordering::Relaxed)
    }

    /// Sets whether new commands are refused, because the disk is full or the journal was moved.
    pub fn set_intake_stopped(&self, stopped: bool) {
        self.intake_stopped.store(stopped, Ordering::Release);
    }

    /// Returns true if new commands are refused.
    #[inline]
    pub fn is_intake_stopped(&self) -> bool {
        self.intake_stopped.load(Ordering::Relaxed)
    }
}

/// The agent's record of commits.
#[derive(Default)]
pub struct CommitTracker {
    persisted: u64,
    /// Time from the return of the last commit until the agent saw it.
    pub wake_latency_ns: i64,
    /// Maximum of `wake_latency_ns` since the start.
    pub wake_latency_ns_max: i64,
    /// Number of blocks passed to the journal.
    pub blocks: u64,
    /// Their total size.
    pub block_bytes: u64,
    /// Time at which the last block was passed.
    handoff_ns: i64,
    /// Latency from the stamp of a block's first frame until the handoff.
    pub gather: LatencyHistogram,
    /// Latency from the handoff until the block was on disk.
    pub commit: LatencyHistogram,
    /// Latency from the commit until the agent saw it.
    pub wake: LatencyHistogram,
    /// The part of the open block that has been packed so far.
    pub open_block: PackedBlock,
    /// The index of a block that the agent must append or pass on after its duty cycle.
    pub(super) inline: Option<u64>,
}

/// The agent's view of the journal thread.
pub struct JournalThread<'a> {
    handoff: &'a JournalHandoff,
    commits: &'a mut CommitTracker,
    now_ns: i64,
}

impl Journal for JournalThread<'_> {
    #[inline]
    fn persisted(&mut self) -> u64 {
        let persisted = self.handoff.persisted.load(Ordering::Acquire);
        if persisted != self.commits.persisted {
            let (commits, committed_ns) = (&mut *self.commits, self.handoff.committed_ns.load(Ordering::Relaxed));
            commits.persisted = persisted;
            commits.wake_latency_ns = steady_ns() - committed_ns;
            commits.wake_latency_ns_max = commits.wake_latency_ns_max.max(commits.wake_latency_ns);
            commits.commit.add(committed_ns - commits.handoff_ns, 1);
            commits.wake.add(commits.wake_latency_ns, 1);
        }
        persisted
    }

    #[inline]
    fn is_free(&self) -> bool {
        self.handoff.is_block_requested.load(Ordering::Acquire)
    }

    fn write(&mut self, index: u64, block: &[u8]) {
        let (handoff, commits) = (self.handoff, &mut *self.commits);
        if let Ok(first) = SequencedFrame::read(&block[BLOCK_HEADER_BYTES..]) {
            commits.gather.add(self.now_ns - first.time_ns, 1);
        }
        commits.blocks += 1;
        commits.block_bytes += block.len() as u64;
        commits.handoff_ns = steady_ns();
        if commits.open_block.index == index
            && let Ok(mut packed) = handoff.packed.try_lock()
        {
            std::mem::swap(&mut *packed, &mut commits.open_block);
        }
        handoff.bytes.store(block.as_ptr().cast_mut(), Ordering::Relaxed);
        let previous_bytes = handoff.length.swap(block.len(), Ordering::Relaxed);
        handoff.is_block_requested.store(false, Ordering::Relaxed);
        if handoff.appends_inline && previous_bytes.max(block.len()) <= INLINE_BYTES_MAX {
            commits.inline = Some(index);
        } else {
            handoff.pass(index);
        }
    }

    #[inline]
    fn is_stopped(&self) -> bool {
        self.handoff.is_intake_stopped()
    }
}
