//! A member's disk thread, which writes the records of the write-ahead log and publishes committed blocks. Under
//! light load the agent writes the records *inline* instead; see [`sequencer_io::node::relief`].

use aeron_io::idle::BACKLOG_WORK;
use aeron_io::parking::Unparker;
use cluster::ports::Storage;
use journal::record::PAGE_BYTES;
use journal::ring::{Location, PUBLISHED_BLOCKS_MAX, Record};
use journal_io::{RetainedBlocks, WalFiles};
use sequencer_io::clock::steady_ns;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::Duration;

/// Interval between attempts to write to a full disk.
const FULL_RETRY: Duration = Duration::from_millis(100);
/// Least time between two wake-ups of a follower's disk thread for the index alone. Recorders and publishers get the
/// blocks in memory. A leader does not wait, because its clients may read the journal after an ack.
const INDEX_INTERVAL_NS: i64 = 4_000_000;

enum Request {
    Write(Record),
    Publish(Location, Arc<[u8]>),
}

/// A durable record, and the nanoseconds that its write took.
type Written = (Record, i64);

/// The state of a member's disk, shared by the agent, the disk thread and the thread that checkpoints.
#[derive(Default)]
pub struct DiskState {
    /// Index of the last block that is durable in a segment.
    pub checkpointed: AtomicU64,
    /// The published blocks that wait for their checkpoint.
    retained: Arc<RetainedBlocks>,
    /// True while checkpoints fail for lack of space, or the journal's directory has been moved.
    pub is_checkpoint_blocked: AtomicBool,
    /// True while the write-ahead log fails for lack of space, as it can on a copy-on-write file system.
    is_wal_full: AtomicBool,
    /// True once the agent has ended.
    has_agent_ended: AtomicBool,
}

impl DiskState {
    /// The segments end with block `checkpointed`. Checkpoints take later blocks from `retained`.
    pub fn new(checkpointed: u64, retained: Arc<RetainedBlocks>) -> Self {
        Self { checkpointed: checkpointed.into(), retained, ..Self::default() }
    }
}

/// The agent's side of the disk thread. Dropping it ends the thread.
pub struct Disk<'a> {
    state: &'a DiskState,
    requests: SyncSender<Request>,
    written: Receiver<Written>,
    /// A record that the agent must write after its duty cycle.
    pub inline: Option<Record>,
    durable: Option<Written>,
    /// The write latency of the last durable record, until the agent takes it.
    pub latency_ns: Option<i64>,
    /// The agent's work since the last record.
    work: usize,
    /// The published blocks that wait for `index_ns`.
    published: Vec<Request>,
    index_ns: i64,
}

/// The disk thread's side.
pub struct DiskThread<'a> {
    state: &'a DiskState,
    requests: Receiver<Request>,
    written: SyncSender<Written>,
}

/// Creates both sides. The queues are preallocated, and hold every request that can be outstanding, so no send blocks.
pub fn connect(state: &DiskState) -> (Disk<'_>, DiskThread<'_>) {
    let (request_sender, request_receiver) = sync_channel(PUBLISHED_BLOCKS_MAX as usize + 1);
    let (record_sender, record_receiver) = sync_channel(1);
    let published = Vec::with_capacity(PUBLISHED_BLOCKS_MAX as usize);
    let (inline, durable, latency_ns, work, index_ns) = Default::default();
    (
        Disk {
            state,
            requests: request_sender,
            written: record_receiver,
            inline,
            durable,
            latency_ns,
            work,
            published,
            index_ns,
        },
        DiskThread { state, requests: request_receiver, written: record_sender },
    )
}

impl Disk<'_> {
    /// Has the published blocks entered in the index file. Call it after a duty cycle, so that the disk thread does not
    /// take a core while responses wait.
    #[inline]
    pub fn end_cycle(&mut self, steady_ns: i64, work: usize, is_leader: bool) {
        self.work += work;
        if is_leader || steady_ns >= self.due_ns() {
            self.index_ns = steady_ns + INDEX_INTERVAL_NS;
            self.write_index();
        }
    }

    /// Returns the steady time at which [`Disk::end_cycle`] has work.
    #[inline]
    pub fn due_ns(&self) -> i64 {
        if self.published.is_empty() { i64::MAX } else { self.index_ns }
    }

    /// Takes the result of writing the [`Disk::inline`] record. If the disk is full, the disk thread tries again.
    pub fn written_inline(&mut self, record: Record, result: io::Result<i64>) -> io::Result<()> {
        if is_full(&result) {
            self.pass(record);
            return Ok(());
        }
        result.map(|latency_ns| self.durable = Some((record, latency_ns)))
    }

    fn pass(&mut self, record: Record) {
        self.write_index(); // or they would wait for the flush
        let _ = self.requests.send(Request::Write(record));
    }

    fn write_index(&mut self) {
        for request in self.published.drain(..) {
            let _ = self.requests.send(request);
        }
    }
}

// A send fails only if the disk thread has failed, which the agent learns from the thread's result.
impl Storage for Disk<'_> {
    fn write(&mut self, record: Record) {
        if std::mem::take(&mut self.work) < BACKLOG_WORK && record.bytes.len() == PAGE_BYTES {
            self.inline = Some(record);
        } else {
            self.pass(record);
        }
    }

    #[inline]
    fn poll_written(&mut self) -> Option<Record> {
        let (record, latency_ns) = self.durable.take().or_else(|| self.written.try_recv().ok())?;
        self.latency_ns = Some(latency_ns);
        Some(record)
    }

    fn publish(&mut self, location: Location, block: &Arc<[u8]>) {
        self.published.push(Request::Publish(location, Arc::clone(block)));
    }

    #[inline]
    fn checkpointed(&mut self) -> u64 {
        self.state.checkpointed.load(Ordering::Acquire)
    }

    #[inline]
    fn is_full(&self) -> bool {
        self.state.is_checkpoint_blocked.load(Ordering::Relaxed) || self.state.is_wal_full.load(Ordering::Relaxed)
    }
}

impl Drop for Disk<'_> {
    fn drop(&mut self) {
        if let Some(record) = self.inline.take() {
            self.pass(record);
        }
        self.write_index();
        self.state.has_agent_ended.store(true, Ordering::Relaxed);
    }
}

impl DiskThread<'_> {
    /// Serves requests until the agent has ended. Any error other than a full disk is final: after a failed flush the
    /// page cache no longer shows what is on the disk.
    pub fn run(self, files: &WalFiles, agent: &Unparker) -> io::Result<()> {
        let mut locations = Vec::with_capacity(PUBLISHED_BLOCKS_MAX as usize);
        while let Ok(first) = self.requests.recv() {
            let mut record = None;
            for request in [first].into_iter().chain(self.requests.try_iter()) {
                match request {
                    Request::Write(next) => record = Some(next),
                    Request::Publish(location, block) => {
                        self.state.retained.push(location.index, block);
                        locations.push(location);
                    }
                }
            }
            if !locations.is_empty() {
                self.retry_while_full(|| files.publish(&locations))?;
                locations.clear();
            }
            if let Some(record) = record {
                let latency_ns = self.retry_while_full(|| timed_write(files, &record))?;
                let _ = self.written.send((record, latency_ns)); // fails only if the agent has ended
                agent.unpark_local();
            }
        }
        Ok(())
    }

    fn retry_while_full<T>(&self, operation: impl Fn() -> io::Result<T>) -> io::Result<T> {
        loop {
            let result = operation();
            let is_full = is_full(&result);
            self.state.is_wal_full.store(is_full, Ordering::Relaxed);
            if !is_full || self.state.has_agent_ended.load(Ordering::Relaxed) {
                return result;
            }
            std::thread::sleep(FULL_RETRY);
        }
    }
}

/// Writes and flushes a record, and returns the nanoseconds that it took.
pub fn timed_write(files: &WalFiles, record: &Record) -> io::Result<i64> {
    let start_ns = steady_ns();
    files.write(record).map(|()| steady_ns() - start_ns)
}

fn is_full<T>(result: &io::Result<T>) -> bool {
    matches!(
        result.as_ref().map_err(io::Error::kind),
        Err(io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded | io::ErrorKind::FileTooLarge)
    )
}
