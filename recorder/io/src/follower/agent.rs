//! The follower's agent: takes blocks from the node's ring or from its caller, and executes them for its outputs.

use super::event_output::{EventOutput, EventRun};
use super::market_output::MarketOutput;
use crate::shared_replica::{SharedReplica, closed};
use journal_io::broadcast::{Received, Receiver};
use recorder::span::Span;
use sequencer::limits::BLOCK_HEADER_BYTES;
use sequencer::log::block::{SealedBlock, split};
use sequencer::log::frame::SequencedFrame;
use sequencer::replica::{LogPosition, Replica};
use sequencer_io::clock::steady_ns;
use sequencer_io::error::Error;
use sequencer_io::lock::lock;
use sequencer_io::panics::catch_panic;
use sequencer_io::replica::apply_block;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// Blocks that have accumulated in the ring are executed together, up to this size.
const RUN_BYTES: usize = 64 << 10;
/// The longest park, after which the ring checks that its writer is alive.
const PARK_MAX: Duration = Duration::from_millis(250);

#[derive(Default)]
struct Outputs {
    events: Option<Arc<EventOutput>>,
    market: Option<Arc<MarketOutput>>,
    /// The address of the Aeron counter through which the node follows this reader, or 0.
    seq_counter: usize,
}

impl Outputs {
    fn publish_seq(&self, seq: u64) {
        if self.seq_counter != 0 {
            // SAFETY: the caller of `set_seq_counter` keeps the counter open while the outputs hold its address.
            unsafe { &*(self.seq_counter as *const AtomicU64) }.store(seq, Ordering::Relaxed);
        }
    }

    fn is_full(&self) -> bool {
        self.events.as_ref().is_some_and(|output| output.backlog().is_full())
            || self.market.as_ref().is_some_and(|output| output.backlog().is_full())
    }
}

/// Advances one replica.
pub struct Agent {
    replica: Arc<SharedReplica>,
    /// Held while blocks are executed.
    outputs: Mutex<Outputs>,
    pauses: AtomicU32,
    resumed: Condvar,
    ring: Mutex<Option<Arc<Receiver>>>,
    is_interrupted: AtomicBool,
}

impl Agent {
    /// Creates an agent without outputs.
    pub fn new(replica: Arc<SharedReplica>) -> Self {
        let (outputs, pauses, resumed, ring, is_interrupted) = Default::default();
        Self { replica, outputs, pauses, resumed, ring, is_interrupted }
    }

    /// Sets the recorder's output.
    pub fn set_event_output(&self, output: Arc<EventOutput>) {
        lock(&self.outputs).events = Some(output);
    }

    /// Sets or removes the publisher's output.
    pub fn set_market_output(&self, output: Option<Arc<MarketOutput>>) {
        let _previous = std::mem::replace(&mut lock(&self.outputs).market, output); // freed without the lock
        self.end_park(); // the output has deadlines of its own
    }

    /// Stores the replica's seq at this address after each run of blocks; 0 for nowhere.
    ///
    /// # Safety
    /// The address is 0, or that of an `AtomicU64` that lives until the next call, or as long as the agent executes.
    pub unsafe fn set_seq_counter(&self, address: usize) {
        lock(&self.outputs).seq_counter = address;
    }

    /// Returns true if an output's backlog is full, so that no block should be executed.
    pub fn is_full(&self) -> bool {
        lock(&self.outputs).is_full()
    }

    /// Executes blocks. A block that fails closes the replica.
    pub fn execute(&self, blocks: &[u8]) -> Result<(), Error> {
        self.execute_by_epoch(&self.when_resumed(), blocks)
    }

    /// Opens the ring of the journal's writer for the next [`Agent::follow`]. Returns false if there is none.
    pub fn open_ring(&self, journal: &Path) -> bool {
        let ring = Receiver::open(journal).map(Arc::new);
        self.is_interrupted.store(false, Ordering::SeqCst);
        lock(&self.ring).clone_from(&ring);
        ring.is_some()
    }

    /// Executes the ring's blocks until it cannot supply the next, a backlog is full, or the agent is interrupted.
    pub fn follow(&self) -> Result<(), Error> {
        let Some(ring) = lock(&self.ring).clone() else { return Ok(()) };
        self.replica.set_live();
        let result = catch_panic(|| self.follow_ring(&ring));
        *lock(&self.ring) = None;
        result
    }

    /// Ends [`Agent::follow`] for the ring that is open.
    pub fn interrupt(&self) {
        self.is_interrupted.store(true, Ordering::SeqCst);
        self.end_park();
    }

    /// Waits for the blocks in progress. No more are executed until each pause has had its [`Agent::resume`].
    pub fn pause(&self) {
        self.pauses.fetch_add(1, Ordering::SeqCst);
        drop(lock(&self.outputs));
    }

    /// Ends one pause.
    pub fn resume(&self) {
        drop(self.end_pause());
    }

    /// Seals the open records of both logs, and runs `call` at that position. Snapshots are captured so: after a
    /// restore a log is cut between two records, and must still reach the newest valid snapshot.
    pub fn between_records<T>(&self, call: impl FnOnce() -> T) -> T {
        self.pauses.fetch_add(1, Ordering::SeqCst); // or a busy follower could keep the lock
        let outputs = self.end_pause();
        outputs.events.iter().for_each(|output| output.seal());
        outputs.market.iter().for_each(|output| output.seal());
        call()
    }

    /// Ends one pause. The agent continues once the guard is dropped.
    fn end_pause(&self) -> MutexGuard<'_, Outputs> {
        let outputs = lock(&self.outputs);
        self.pauses.fetch_sub(1, Ordering::SeqCst);
        self.resumed.notify_all();
        outputs
    }

    fn end_park(&self) {
        lock(&self.ring).iter().for_each(|ring| ring.interrupt());
    }

    fn when_resumed(&self) -> MutexGuard<'_, Outputs> {
        let is_paused = |_: &mut Outputs| self.pauses.load(Ordering::SeqCst) > 0;
        self.resumed.wait_while(lock(&self.outputs), is_paused).unwrap_or_else(PoisonError::into_inner)
    }

    /// Executes the blocks of each epoch as one run. One term can have several: a leader opens an epoch for an upgrade
    /// or a new setting, without an election.
    fn execute_by_epoch(&self, outputs: &Outputs, mut blocks: &[u8]) -> Result<(), Error> {
        loop {
            let epoch = epoch_of(blocks);
            let in_epoch = split(blocks).take_while(|block| epoch_of(block).is_none_or(|own| Some(own) == epoch));
            let (run, rest) = blocks.split_at(in_epoch.map(<[u8]>::len).sum());
            self.execute_run(outputs, run, epoch)?;
            if rest.is_empty() {
                return Ok(());
            }
            blocks = rest;
        }
    }

    /// Executes blocks of one epoch. Market data is sent first, because it is the most urgent.
    fn execute_run(&self, outputs: &Outputs, blocks: &[u8], epoch: Option<u32>) -> Result<(), Error> {
        let mut events = outputs.events.as_ref().map(|output| output.lock());
        let mut packets = outputs.market.as_ref().map(|output| output.lock());
        let mut slot = self.replica.lock();
        let replica = slot.as_deref_mut().ok_or_else(closed)?;
        let first_seq = replica.position().seq + 1;
        let mut events = events.as_mut().map(|output| output.begin_run(epoch));
        let mut packets = packets.as_mut().map(|output| output.begin_run(epoch));
        for block in split(blocks) {
            let mut on_frame = |frame: &SequencedFrame, replica: &Replica| {
                if let Some(run) = &mut events {
                    run.recording.frame(frame, replica);
                }
            };
            let result = match &mut packets {
                Some(run) => run.market.apply_block(replica, block, &mut on_frame),
                None => apply_block(replica, block, &mut on_frame).map(drop),
            };
            if result.is_err() {
                // No other thread may store or serve what a half-executed block has left.
                events.into_iter().for_each(EventRun::abandon);
                *slot = None;
                return result;
            }
        }
        let span = Span::of(replica, first_seq, blocks.len());
        if let Some(run) = packets {
            run.end(span, replica.log_position().index);
        }
        if let Some(run) = events {
            run.end(span, replica, blocks);
        }
        outputs.publish_seq(replica.position().seq);
        Ok(())
    }

    fn follow_ring(&self, ring: &Receiver) -> Result<(), Error> {
        let mut position = self.replica.lock().as_ref().ok_or_else(closed)?.log_position();
        let (mut run, mut block) = (Vec::new(), Vec::new());
        while !self.is_interrupted.load(Ordering::SeqCst) {
            let (seen_ns, end_index) = (steady_ns(), ring.last_key());
            let can_continue = read_run(ring, &mut position, &mut run, &mut block);
            let outputs = self.when_resumed();
            if outputs.is_full() || (run.is_empty() && !can_continue) {
                break;
            }
            if !run.is_empty() {
                self.execute_by_epoch(&outputs, &run)?;
            }
            let market = outputs.market.as_ref();
            let park = market.map_or(PARK_MAX, |output| {
                let mut output = output.lock();
                output.mark_end(end_index, seen_ns);
                output.maintain().min(PARK_MAX)
            });
            let spins = market.is_some_and(|output| output.spins);
            drop(outputs);
            if spins {
                self.spin(ring, position.index, park);
            }
            ring.wait(position.index + 1, if spins { Duration::ZERO } else { park });
        }
        Ok(())
    }

    fn spin(&self, ring: &Receiver, last_index: u64, timeout: Duration) {
        let deadline = Instant::now() + timeout;
        while ring.last_key() <= last_index && !self.is_interrupted.load(Ordering::Relaxed) && Instant::now() < deadline
        {
            std::thread::yield_now();
        }
    }
}

/// Fills `run` with the ring's blocks after `position` that have one term, and advances `position`. Returns false if
/// the ring cannot supply the next block, so that only the journal can.
fn read_run(ring: &Receiver, position: &mut LogPosition, run: &mut Vec<u8>, bytes: &mut Vec<u8>) -> bool {
    let mut term = None;
    run.clear();
    while run.len() < RUN_BYTES {
        match ring.receive(position.index + 1, bytes) {
            Received::Message(_) => {}
            Received::NotYet => break,
            Received::Missed | Received::Closed => return false,
        }
        let is_next = |block: &SealedBlock| block.index == position.index + 1 && block.previous == position.hash;
        let Some(block) = SealedBlock::read(bytes).ok().filter(is_next) else { return false };
        if *term.get_or_insert(block.term) != block.term {
            break;
        }
        *position = LogPosition { index: block.index, hash: block.hash };
        run.extend_from_slice(bytes);
    }
    true
}

/// Returns the epoch of the first command, if there is one.
fn epoch_of(blocks: &[u8]) -> Option<u32> {
    split(blocks).find_map(|block| Some(SequencedFrame::read(block.get(BLOCK_HEADER_BYTES..)?).ok()?.epoch))
}
