//! The records of a derived log, from their execution until another thread takes them to commit them. See
//! `docs/internals/event-log-format.md`.

use aeron_io::wakeup_fd::WakeupFd;
use recorder::session_index::RecordIndex;
use recorder::span::Span;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// A record is sealed once it covers this many bytes of blocks, or has this many bytes of rows. Smaller records need
/// more index entries, and larger ones slow down the lookup of one command.
const RECORD_BLOCK_BYTES: usize = 48 << 10;
const RECORD_ROW_BYTES: usize = 256 << 10;

/// A complete record, with the content of its index entries.
#[derive(Default)]
pub struct SealedRecord {
    /// The index of its last block.
    pub index: u64,
    /// The seq of its first command.
    pub first_seq: u64,
    /// The seq after its last.
    pub next_seq: u64,
    /// Its share of the [`Backlog`].
    pub size_bytes: usize,
    /// The encoded record.
    pub data: Vec<u8>,
    /// Each session with a command, and its first command number.
    pub sessions: Vec<(u32, u64)>,
    /// Each session with numbered events, and its first event number.
    pub first_events: Vec<(u32, u64)>,
    /// The index that replaces `sessions` and `first_events` in event log format 2.
    pub session_index: Option<RecordIndex>,
    /// Seq, session and number of the commands that caused no event for their sender.
    pub eventless: Vec<(u64, u32, u64)>,
    /// The bus commands, and those with gateway fields.
    pub gateway_commands: Vec<u8>,
    /// The events' users, session names and client order ids.
    pub attribution: Vec<u8>,
    /// The checkpoints that are due: each session, its last event, and the encoded checkpoint.
    pub checkpoints: Vec<(u32, u64, Vec<u8>)>,
}

/// The size of a log's sealed records that are not on disk yet.
pub struct Backlog {
    bytes: AtomicUsize,
    /// The total size of the blocks that all records so far cover.
    block_bytes: AtomicUsize,
    due_bytes: usize,
    bytes_max: usize,
    pub(super) wakeup: Arc<WakeupFd>,
}

impl Backlog {
    /// Creates an empty backlog, which wakes `wakeup` when it reaches `due_bytes`.
    pub fn new(due_bytes: usize, bytes_max: usize, wakeup: Arc<WakeupFd>) -> Self {
        let (bytes, block_bytes) = Default::default();
        Self { bytes, block_bytes, due_bytes, bytes_max, wakeup }
    }

    /// Returns the total size of the blocks that all records so far cover.
    pub fn block_bytes(&self) -> usize {
        self.block_bytes.load(Ordering::Relaxed)
    }

    /// Returns true if the records should be committed.
    pub fn is_due(&self) -> bool {
        self.bytes.load(Ordering::SeqCst) >= self.due_bytes
    }

    /// Returns true if no further block should be executed.
    pub fn is_full(&self) -> bool {
        self.bytes.load(Ordering::SeqCst) >= self.bytes_max
    }

    /// Deducts records that have been committed.
    pub fn release(&self, size_bytes: usize) {
        self.bytes.fetch_sub(size_bytes, Ordering::SeqCst);
    }
}

/// The span of the record that is being filled, and the sealed records before it.
#[derive(Default)]
pub(super) struct RecordQueue {
    pub open: Option<Span>,
    pub sealed: Vec<SealedRecord>,
}

impl RecordQueue {
    /// Returns true if the open record must be sealed before commands of this epoch are executed.
    pub fn ends_before(&self, epoch: Option<u32>) -> bool {
        self.open.zip(epoch).is_some_and(|(open, epoch)| open.epoch != epoch)
    }

    /// Extends the open record, which then has `row_bytes` of rows. Returns true if it should be sealed.
    pub fn extend(&mut self, mut span: Span, row_bytes: usize) -> bool {
        if let Some(open) = self.open {
            (span.first_seq, span.block_bytes) = (open.first_seq, open.block_bytes + span.block_bytes);
        }
        self.open = Some(span);
        span.block_bytes >= RECORD_BLOCK_BYTES || row_bytes >= RECORD_ROW_BYTES
    }

    /// Queues the record of a span, and wakes the backlog's waiter if that makes a commit due.
    pub fn push(&mut self, span: Span, record: SealedRecord, backlog: &Backlog) {
        let Span { index, first_seq, next_seq, block_bytes, .. } = span;
        backlog.block_bytes.fetch_add(block_bytes, Ordering::Relaxed);
        let checkpoints = record.checkpoints.iter().map(|(.., data)| data);
        let parts = [&record.data, &record.gateway_commands, &record.attribution].into_iter().chain(checkpoints);
        let size_bytes = parts.map(Vec::len).sum();
        self.sealed.push(SealedRecord { index, first_seq, next_seq, size_bytes, ..record });
        if backlog.bytes.fetch_add(size_bytes, Ordering::SeqCst) < backlog.due_bytes && backlog.is_due() {
            backlog.wakeup.wake();
        }
    }
}
