//! A single node's writer of the write-ahead log. Each record holds one block, which is committed once it is durable.

use crate::bypass::Bypass;
use crate::files::WalFiles;
use journal::record::HardState;
use journal::ring::{PUBLISHED_BLOCKS_MAX, Record, Ring};
use sequencer::log::end::LogEnd;
use std::io::{self, ErrorKind};
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// A checkpoint is requested when this much of the ring is in use. Appends continue until it is three quarters full.
const CHECKPOINT_PERCENT: u64 = 25;

/// Appends blocks in one thread, while another may checkpoint them.
pub struct Appender {
    files: WalFiles,
    /// Uncontended: while blocks are being appended, only the appending thread takes this lock.
    state: Mutex<State>,
    checkpointed: AtomicU64,
    appended_bytes: AtomicU64,
    is_checkpoint_requested: Mutex<bool>,
    checkpoint_request: Condvar,
}

struct State {
    ring: Ring,
    /// The end of the durable blocks.
    end: LogEnd,
    /// The newest record.
    record: Record,
    /// The step that has yet to succeed for `record`.
    pending: Option<Step>,
    /// The error of a write or flush that failed for a reason other than space. All later appends fail too.
    failure: Option<io::Error>,
    /// The value of `checkpointed` at the last request for a checkpoint.
    requested_at: Option<u64>,
    bypass: Bypass,
}

#[derive(Clone, Copy)]
enum Step {
    Write,
    Publish,
}

impl Appender {
    /// Creates an empty log after `end` from the zero-filled file `wal.new`. `salt` must be random and secret.
    pub fn create(folder: &Path, salt: u64, end: LogEnd) -> io::Result<Self> {
        let (files, ring) = WalFiles::create(folder, salt, &end)?;
        let (record, pending, failure, requested_at, bypass) = Default::default();
        let state = State { ring, end, record, pending, failure, requested_at, bypass };
        Ok(Self {
            files,
            state: Mutex::new(state),
            checkpointed: AtomicU64::new(end.index),
            appended_bytes: AtomicU64::default(),
            is_checkpoint_requested: Mutex::default(),
            checkpoint_request: Condvar::new(),
        })
    }

    /// Writes and flushes a block in its stored form; `block_bytes` is its unpacked size. Returns false if it does not
    /// continue the log, is too large, needs a checkpoint first, or should bypass the ring.
    pub fn append(&self, stored: &[u8], block_bytes: usize) -> io::Result<bool> {
        let state = &mut *lock(&self.state);
        self.finish_pending(state)?;
        let checkpointed = self.checkpointed.load(Ordering::Acquire);
        state.ring.checkpointed(checkpointed);
        let has_slot = |end: &LogEnd| end.index <= checkpointed + PUBLISHED_BLOCKS_MAX;
        let Some(end) = state.end.after(stored).filter(has_slot) else { return Ok(false) };
        let hard_state = HardState { term: end.term, commit: end.index, ..HardState::default() };
        if state.bypass.takes(stored.len(), state.ring.used_percent(), Instant::now)
            || !state.ring.append(hard_state, end.index, [stored].into_iter(), &mut state.record)
        {
            return Ok(false);
        }
        state.pending = Some(Step::Write);
        self.finish_pending(state)?;
        (state.end, state.pending) = (end, Some(Step::Publish));
        self.appended_bytes.fetch_add(block_bytes as u64, Ordering::Relaxed);
        Ok(true)
    }

    /// Makes the last appended block visible to readers and to the checkpoint thread. If that fails, the next append
    /// reports the error.
    pub fn publish(&self) {
        let state = &mut *lock(&self.state);
        let checkpointed = self.checkpointed.load(Ordering::Acquire);
        state.ring.checkpointed(checkpointed);
        let is_due = state.ring.used_percent() >= CHECKPOINT_PERCENT && state.requested_at != Some(checkpointed);
        if self.finish_pending(state).is_ok() && is_due {
            state.requested_at = Some(checkpointed);
            self.request_checkpoint();
        }
    }

    /// Performs the pending step. A record whose write failed is written again and then superseded, because recovery
    /// needs an unbroken sequence of records.
    fn finish_pending(&self, state: &mut State) -> io::Result<()> {
        if let Some(failure) = &state.failure {
            return Err(copy_of(failure));
        }
        let result = match state.pending {
            None => return Ok(()),
            Some(Step::Write) => self.files.write(&state.record),
            Some(Step::Publish) => self.files.publish(&state.record.locations),
        };
        match result.as_ref().map_err(|error| (error.kind(), error)) {
            Ok(()) => state.pending = None,
            Err((ErrorKind::StorageFull | ErrorKind::QuotaExceeded | ErrorKind::FileTooLarge, _)) => {}
            Err((_, error)) => state.failure = Some(copy_of(error)),
        }
        result
    }

    /// Returns the end of the log.
    pub fn end(&self) -> LogEnd {
        lock(&self.state).end
    }

    /// Returns the total unpacked size of the appended blocks.
    pub fn appended_bytes(&self) -> u64 {
        self.appended_bytes.load(Ordering::Relaxed)
    }

    /// Frees the space of the blocks through `index`, which are durable in segments.
    pub fn checkpointed(&self, index: u64) {
        self.checkpointed.fetch_max(index, Ordering::Release);
    }

    /// Continues after blocks that were committed directly to a segment, following a checkpoint of all earlier ones.
    pub fn continue_after(&self, end: LogEnd) {
        let state = &mut *lock(&self.state);
        state.end = end;
        state.bypass.extend(Instant::now());
        self.checkpointed(end.index);
    }

    /// Wakes the thread in [`Appender::await_checkpoint_request`]. If none is waiting, the next call returns at once.
    pub fn request_checkpoint(&self) {
        *lock(&self.is_checkpoint_requested) = true;
        self.checkpoint_request.notify_one();
    }

    /// Waits until a checkpoint is requested. Returns false on timeout.
    pub fn await_checkpoint_request(&self, timeout: Duration) -> bool {
        let guard = lock(&self.is_checkpoint_requested);
        let result = self.checkpoint_request.wait_timeout_while(guard, timeout, |is_requested| !*is_requested);
        std::mem::take(&mut *result.unwrap_or_else(PoisonError::into_inner).0)
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn copy_of(error: &io::Error) -> io::Error {
    error.raw_os_error().map_or_else(|| error.kind().into(), io::Error::from_raw_os_error)
}
