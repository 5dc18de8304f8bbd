//! The follower's agent: takes blocks from the node's ring or from Python, and executes them for its outputs.

use super::event_output::{EventOutput, EventRun};
use super::market_output::MarketOutput;
use crate::python::buffer::Buffer;
use crate::python::call::{detached, lock};
use crate::python::replica::{ReplicaHandle, closed};
use crate::sequencer::replica::apply_block;
use journal_io::broadcast::{Received, Receiver};
use pyo3::prelude::*;
use pyo3::types::PyTuple;
use recorder::span::Span;
use sequencer::limits::BLOCK_HEADER_BYTES;
use sequencer::log::block::{SealedBlock, split};
use sequencer::log::frame::SequencedFrame;
use sequencer::replica::{LogPosition, Replica};
use sequencer_io::clock::steady_ns;
use sequencer_io::error::Error;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// Blocks that have accumulated in the ring are executed together, up to this size.
const RUN_BYTES: usize = 64 << 10;
/// The longest park, after which the ring checks that its writer is alive.
const PARK_MAX: Duration = Duration::from_millis(250);

#[derive(Default)]
struct Outputs {
    events: Option<Py<EventOutput>>,
    market: Option<Py<MarketOutput>>,
    /// The address of the Aeron counter through which the node follows this reader, or 0.
    seq_counter: usize,
}

impl Outputs {
    fn publish_seq(&self, seq: u64) {
        if self.seq_counter != 0 {
            // SAFETY: Python removes the address, under the lock of the outputs, before it closes the counter.
            unsafe { &*(self.seq_counter as *const AtomicU64) }.store(seq, Ordering::Relaxed);
        }
    }

    fn is_full(&self) -> bool {
        self.events.as_ref().is_some_and(|output| output.get().backlog().is_full())
            || self.market.as_ref().is_some_and(|output| output.get().backlog().is_full())
    }
}

/// Advances one replica.
#[pyclass(frozen, module = "seriatim._core.follower")]
pub struct Agent {
    replica: Py<ReplicaHandle>,
    /// Held while blocks are executed.
    outputs: Mutex<Outputs>,
    pauses: AtomicU32,
    resumed: Condvar,
    ring: Mutex<Option<Arc<Receiver>>>,
    is_interrupted: AtomicBool,
}

impl Agent {
    fn when_resumed(&self) -> MutexGuard<'_, Outputs> {
        let is_paused = |_: &mut Outputs| self.pauses.load(Ordering::SeqCst) > 0;
        self.resumed.wait_while(lock(&self.outputs), is_paused).unwrap_or_else(PoisonError::into_inner)
    }

    /// Seals the open records of both logs, and runs `call` at that position.
    pub fn between_records<T>(&self, call: impl FnOnce() -> T) -> T {
        self.pauses.fetch_add(1, Ordering::SeqCst); // or a busy follower could keep the lock
        let outputs = lock(&self.outputs);
        self.pauses.fetch_sub(1, Ordering::SeqCst);
        self.resumed.notify_all();
        outputs.events.iter().for_each(|output| output.get().seal());
        outputs.market.iter().for_each(|output| output.get().seal());
        call()
    }

    /// Executes blocks of one epoch. Market data is sent first, because it is the most urgent.
    fn execute_run(&self, outputs: &Outputs, blocks: &[u8]) -> Result<(), Error> {
        let mut events = outputs.events.as_ref().map(|output| output.get().lock());
        let mut packets = outputs.market.as_ref().map(|output| output.get().lock());
        let mut slot = self.replica.get().lock();
        let replica = slot.as_deref_mut().ok_or_else(closed)?;
        let (first_seq, epoch) = (replica.position().seq + 1, epoch_of(blocks));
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
        let mut position = self.replica.get().lock().as_ref().ok_or_else(closed)?.log_position();
        let (mut run, mut block) = (Vec::new(), Vec::new());
        while !self.is_interrupted.load(Ordering::SeqCst) {
            let (seen_ns, end_index) = (steady_ns(), ring.last_key());
            let can_continue = read_run(ring, &mut position, &mut run, &mut block);
            let outputs = self.when_resumed();
            if outputs.is_full() || (run.is_empty() && !can_continue) {
                break;
            }
            if !run.is_empty() {
                self.execute_run(&outputs, &run)?;
            }
            let market = outputs.market.as_ref().map(Py::get);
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

#[pymethods]
impl Agent {
    #[new]
    fn new(replica: Py<ReplicaHandle>) -> Self {
        let (outputs, pauses, resumed, ring, is_interrupted) = Default::default();
        Self { replica, outputs, pauses, resumed, ring, is_interrupted }
    }

    fn set_event_output(&self, py: Python<'_>, output: Py<EventOutput>) {
        py.detach(|| lock(&self.outputs).events.replace(output));
    }

    fn set_market_output(&self, py: Python<'_>, output: Option<Py<MarketOutput>>) {
        py.detach(|| std::mem::replace(&mut lock(&self.outputs).market, output));
        lock(&self.ring).iter().for_each(|ring| ring.interrupt()); // the output has deadlines of its own
    }

    fn set_seq_counter(&self, py: Python<'_>, address: usize) {
        py.detach(|| lock(&self.outputs).seq_counter = address);
    }

    fn is_full(&self, py: Python<'_>) -> bool {
        py.detach(|| lock(&self.outputs).is_full())
    }

    fn execute(&self, py: Python<'_>, blocks: Buffer<'_, u8>) -> PyResult<()> {
        let blocks = &*blocks;
        detached(py, || self.execute_run(&self.when_resumed(), blocks))
    }

    fn open_ring(&self, journal: PathBuf) -> bool {
        let ring = Receiver::open(&journal).map(Arc::new);
        self.is_interrupted.store(false, Ordering::SeqCst);
        lock(&self.ring).clone_from(&ring);
        ring.is_some()
    }

    fn follow(&self, py: Python<'_>) -> PyResult<()> {
        let Some(ring) = lock(&self.ring).clone() else { return Ok(()) };
        self.replica.get().set_live();
        let result = detached(py, || self.follow_ring(&ring));
        *lock(&self.ring) = None;
        result
    }

    fn interrupt(&self) {
        self.is_interrupted.store(true, Ordering::SeqCst);
        lock(&self.ring).iter().for_each(|ring| ring.interrupt());
    }

    fn __enter__(&self, py: Python<'_>) {
        self.pauses.fetch_add(1, Ordering::SeqCst);
        py.detach(|| drop(lock(&self.outputs)));
    }

    #[pyo3(signature = (*_exception))]
    fn __exit__(&self, py: Python<'_>, _exception: &Bound<'_, PyTuple>) {
        py.detach(|| {
            let _outputs = lock(&self.outputs);
            self.pauses.fetch_sub(1, Ordering::SeqCst);
        });
        self.resumed.notify_all();
    }
}
