//! The node's duty cycle: advance time, poll the journal, read commands, write the next block, execute released frames
//! and close lost connections. The production agent runs it over Aeron and a writer thread; the simulator runs the same
//! code over a faulty network and disk.

pub mod addresses;
pub mod held_refusals;
pub mod ingress;
pub mod leadership;
pub mod presence;
pub mod redirector;
pub mod responses;
mod state_query;
pub mod steady_time;
pub mod streams;
mod throttles;

use crate::client::reply::Reply;
use crate::egress::Egress;
use crate::ingress::intake::{Attached, ConnectionId, INHERITED};
use crate::limits::{FRAME_ALIGNMENT, INGRESS_MESSAGE_BYTES_MAX, RESUME_TIMEOUT_NS};
use crate::log::block::BlockError;
use crate::log::frame::SequencedFrame;
use crate::replica::{Applied, Replica};
use crate::sequencer::{self, CheckedCommand, Sequencer, TimeJump};
use crate::session::drop_copies::DropCopies;
use crate::throttle::throttler::Throttler;
use engine::event::Event;
use held_refusals::HeldRefusals;
use ingress::{DeniedLogon, Ingress};
use responses::{FlushState, ResponseStreams};
use streams::IngressStreams;

/// Frames executed between flushes: their events are still in the L1 cache then, and clients process them in parallel.
const FRAMES_PER_FLUSH: usize = 128;
/// Backlog frames that a duty cycle may execute beyond the number that it has stamped.
const FRAMES_PER_CYCLE_EXTRA: usize = 512;
/// Maximum frames executed in one duty cycle.
pub const FRAMES_PER_CYCLE_MAX: usize = 32 * FRAMES_PER_FLUSH;
/// Number of refusal counters. It exceeds every reason in the schema's `RefusalReason`.
const REFUSAL_REASONS_MAX: usize = 32;
const HEARTBEAT_INTERVAL_NS: i64 = 1_000_000_000;

/// Asynchronous writer of a node's blocks, one at a time.
pub trait Journal {
    /// Returns the index of the last persisted block.
    fn persisted(&mut self) -> u64;
    /// Returns true if the journal can accept a block.
    fn is_free(&self) -> bool;
    /// Starts writing a block. Its bytes stay unchanged until it is persisted.
    fn write(&mut self, index: u64, block: &[u8]);
    /// Returns true if the journal cannot write, in which case new commands are refused.
    fn is_stopped(&self) -> bool;
}

/// Hook that sees a node's decisions before any client does, for statistics and the simulator's checker. `()` observes
/// nothing.
pub trait NodeObserver {
    /// Called for each command received, with its verdict.
    #[inline]
    fn on_command(&mut self, _connection: ConnectionId, _command: &CheckedCommand) {}
    /// Called when a logon has been stamped.
    #[inline]
    fn attached(&mut self, _connection: ConnectionId, _attached: &Attached) {}
    /// Called when an existing logon has moved to this connection.
    #[inline]
    fn moved(&mut self, _connection: ConnectionId, _session: u32) {}
    /// Called when a frame has been executed.
    #[inline]
    fn executed(&mut self, _frame: &SequencedFrame, _applied: Applied, _events: &[Event]) {}
    /// Called when the last frame of a block has been executed.
    #[inline]
    fn block_executed(&mut self, _replica: &Replica) {}
}

impl NodeObserver for () {}

/// An error that stops the node.
#[derive(Debug)]
pub enum NodeError {
    /// The clock jumped further ahead than is possible while the node runs.
    TimeJump(TimeJump),
    /// A stamped frame cannot be executed.
    Frame(BlockError),
    /// Polling the ingress failed, with this message.
    Ingress(String),
}

/// Totals since the node started.
#[derive(Clone, Copy, Debug, Default)]
pub struct NodeCounts {
    /// Commands stamped.
    pub commands: u64,
    /// Duplicate commands received.
    pub repeats: u64,
    /// Commands, logons and connects that did not enter the log.
    pub refused: u64,
    /// Explicit refusals, indexed by `RefusalReason`.
    pub refusals: [u64; REFUSAL_REASONS_MAX],
    /// Malformed messages and frames.
    pub bad_frames: u64,
    /// Clients cut off as slow consumers.
    pub cut: u64,
}

/// A node without I/O: the caller supplies streams, journal and time.
pub struct Node<A> {
    /// Admits, stamps and executes commands.
    pub sequencer: Sequencer,
    /// Sends events to the clients.
    pub egress: Egress<A>,
    /// Slows the heaviest senders.
    pub throttler: Throttler,
    /// Totals since the start.
    pub counts: NodeCounts,
    /// The last denied logon, until the caller takes it.
    pub denied: Option<DeniedLogon>,
    /// Interval between heartbeats to clients.
    pub heartbeat_interval_ns: i64,
    heartbeat_ns: i64,
    /// Time within which the clients of the previous leader can resume their logons.
    pub resume_timeout_ns: i64,
    /// Time since which a new leader has been accepting logons.
    promoted_ns: Option<i64>,
    /// The clients' ingress streams.
    pub streams: IngressStreams,
    held_refusals: HeldRefusals,
    /// Buffer for a private copy of the message being processed.
    message: Vec<u8>,
    /// Buffer for that message with its short commands expanded.
    expanded: Vec<u8>,
    lost: Vec<ConnectionId>,
    closed_connections: Vec<ConnectionId>,
}

impl<A: ResponseStreams> Node<A> {
    /// Creates a node without connections.
    pub fn new(sequencer: Sequencer, egress: Egress<A>) -> Self {
        Self {
            sequencer,
            egress,
            throttler: Throttler::default(),
            counts: NodeCounts::default(),
            denied: None,
            heartbeat_interval_ns: HEARTBEAT_INTERVAL_NS,
            heartbeat_ns: 0,
            resume_timeout_ns: RESUME_TIMEOUT_NS,
            promoted_ns: None,
            streams: IngressStreams::default(),
            held_refusals: HeldRefusals::default(),
            message: Vec::with_capacity(INGRESS_MESSAGE_BYTES_MAX),
            expanded: Vec::with_capacity(INGRESS_MESSAGE_BYTES_MAX + FRAME_ALIGNMENT),
            lost: Vec::new(),
            closed_connections: Vec::new(),
        }
    }

    /// Runs one duty cycle at `now_ns`. Returns the amount of work done, 0 if idle.
    #[inline]
    pub fn duty_cycle(
        &mut self,
        now_ns: i64,
        ingress: &mut impl Ingress,
        journal: &mut impl Journal,
        observer: &mut impl NodeObserver,
    ) -> Result<usize, NodeError> {
        let polls_ingress = !self.sequencer.is_draining();
        self.sequencer.advance_time(now_ns).map_err(NodeError::TimeJump)?;
        self.sequencer.persisted(journal.persisted());
        let stamped = self.sequencer.positions().stamped;
        let mut work = 0;
        if polls_ingress {
            work += self.poll_ingress(ingress, journal.is_stopped(), observer).map_err(NodeError::Ingress)?;
        }
        if !self.held_refusals.is_empty() {
            work += self.release_refusals();
        }
        let newly_stamped = self.sequencer.positions().stamped - stamped;
        work += self.write(journal);
        work += self.execute(newly_stamped as usize, observer).map_err(NodeError::Frame)?;
        work += self.poll_throttler(now_ns);
        if now_ns >= self.heartbeat_ns {
            self.heartbeat_ns = now_ns + self.heartbeat_interval_ns;
            self.egress.heartbeat(now_ns, self.sequencer.positions().released);
        }
        if polls_ingress {
            self.close_lost_connections();
            if self.egress.recent.is_some() {
                self.await_inherited_logons(now_ns, journal.is_stopped());
            }
        }
        Ok(work)
    }

    /// Stops reading the ingress. Further duty cycles finish what is already stamped.
    pub fn drain(&mut self) {
        self.sequencer.drain();
    }

    /// Returns true if every stamped frame is persisted and executed.
    pub fn is_finished(&self) -> bool {
        let positions = self.sequencer.positions();
        positions.executed == positions.stamped && positions.persisted == positions.stamped
    }

    /// Writes the stamped frames without executing any more. Returns true once all are persisted.
    #[cold]
    pub fn persist_remaining(&mut self, journal: &mut impl Journal) -> bool {
        self.sequencer.drain();
        self.sequencer.persisted(journal.persisted());
        self.write(journal);
        let positions = self.sequencer.positions();
        positions.persisted == positions.stamped
    }

    /// Returns the time of the next scheduled work, assuming no input from clients or the journal.
    #[cold]
    pub fn due_ns(&self) -> i64 {
        self.heartbeat_ns.min(self.sequencer.due_ns()).min(self.throttler.due_ns())
    }

    /// Sends as much queued output as possible, and cuts off lost connections.
    #[inline]
    pub fn flush(&mut self) -> FlushState {
        let delivery = self.egress.connections.flush(&mut self.lost);
        for connection in self.lost.drain(..) {
            self.counts.cut += 1;
            self.streams.cut(connection, &mut self.egress.connections);
        }
        delivery
    }

    #[inline]
    fn write(&mut self, journal: &mut impl Journal) -> usize {
        if journal.is_free()
            && let Some((index, block)) = self.sequencer.next_block()
        {
            journal.write(index, block);
            return 1;
        }
        0
    }

    /// Executes as many frames as this cycle has stamped, plus part of the backlog that waited for the disk. Executing
    /// the whole backlog would delay the ingress and make the journal's next block small.
    #[inline]
    fn execute(&mut self, newly_stamped: usize, observer: &mut impl NodeObserver) -> Result<usize, BlockError> {
        let flushes = (newly_stamped + FRAMES_PER_CYCLE_EXTRA).min(FRAMES_PER_CYCLE_MAX).div_ceil(FRAMES_PER_FLUSH);
        let mut executed = 0;
        for _ in 0..flushes {
            let mut observed = ObservedEgress { egress: &mut self.egress, throttler: &mut self.throttler, observer };
            let count = self.sequencer.execute(FRAMES_PER_FLUSH, &mut observed)?;
            while let Some(logon) = self.egress.complete_next_move(self.sequencer.replica()) {
                observer.moved(logon.connection, logon.session);
            }
            executed += count + usize::from(self.flush() == FlushState::Partial);
            if count < FRAMES_PER_FLUSH {
                break;
            }
        }
        Ok(executed)
    }

    /// Ends the inherited logons whose clients have not reconnected in time. Frees the recent events once no such logon
    /// is left.
    #[cold]
    fn await_inherited_logons(&mut self, now_ns: i64, is_stopped: bool) {
        if is_stopped {
            self.promoted_ns = None; // logons are refused, so no client can reconnect
        }
        if now_ns - *self.promoted_ns.get_or_insert(now_ns) >= self.resume_timeout_ns {
            self.sequencer.disconnect(INHERITED);
        }
        if !self.sequencer.has_inherited_logons() && !self.egress.has_moves() {
            self.egress.recent = None;
        }
    }

    /// Ends the logons of connections whose streams are gone.
    #[inline]
    fn close_lost_connections(&mut self) {
        self.streams.collect_unseen(&mut self.closed_connections);
        while let Some(connection) = self.closed_connections.pop() {
            if !self.sequencer.disconnect(connection) {
                break; // no capacity to stamp: the next cycle retries
            }
            self.egress.forget(connection);
            self.held_refusals.forget(connection);
            self.egress.connections.remove(connection);
            self.streams.remove(connection);
        }
        self.closed_connections.clear();
    }
}

/// An egress that notifies the throttler and an observer first.
struct ObservedEgress<'a, A, W> {
    egress: &'a mut Egress<A>,
    throttler: &'a mut Throttler,
    observer: &'a mut W,
}

impl<A: ResponseStreams, W: NodeObserver> sequencer::FrameSink for ObservedEgress<'_, A, W> {
    #[inline(always)]
    fn applied(&mut self, frame: &SequencedFrame, applied: Applied, events: &mut Vec<Event>, copies: &DropCopies) {
        self.throttler.on_executed(&frame.command, events);
        self.observer.executed(frame, applied, events);
        self.egress.applied(frame, applied, events, copies);
    }

    fn reply(&mut self, connection: ConnectionId, reply: &Reply) -> bool {
        self.egress.reply(connection, reply)
    }

    #[inline]
    fn block_executed(&mut self, replica: &Replica) {
        self.observer.block_executed(replica);
    }
}
