//! The interfaces through which a member reaches its peers and its disk. None of their methods may block.

use crate::config::MemberId;
use journal::ring::{Location, Record};
use std::sync::Arc;

/// One reading of a member's clocks.
#[derive(Clone, Copy, Debug)]
pub struct Now {
    /// The monotonic clock, from an arbitrary origin.
    pub steady_ns: i64,
    /// The wall clock, since the Unix epoch.
    pub wall_ns: i64,
}

/// One of the two streams to a peer. They are separate so that no heartbeat waits behind blocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lane {
    /// Heartbeats, votes, acknowledgements and status reports.
    Control,
    /// Appends.
    Blocks,
}

/// Authenticated connections to the other members. They may lose, delay, duplicate and reorder messages.
pub trait Peers {
    /// Sends `header` and `block`, which may be empty, as one message. Returns false if it was dropped.
    fn send(&mut self, to: MemberId, lane: Lane, header: &[u8], block: &[u8]) -> bool;
    /// Passes a bounded number of received messages to `on_message`, each with its sender. Returns the amount of work
    /// done.
    fn receive(&mut self, on_message: &mut dyn FnMut(MemberId, &[u8])) -> usize;
}

/// A member's write-ahead log, and the checkpoints that move committed blocks from there to segments.
pub trait Storage {
    /// Starts writing and flushing a record. Only one is written at a time.
    fn write(&mut self, record: Record);
    /// Returns the record once it is durable.
    fn poll_written(&mut self) -> Option<Record>;
    /// Makes the next committed block visible to readers and to the checkpoints. It is durable at `location`.
    fn publish(&mut self, location: Location, block: &Arc<[u8]>);
    /// Returns the index of the last block that is durable in a segment.
    fn checkpointed(&mut self) -> u64;
    /// Returns true while writes or checkpoints are blocked: the disk is full, or the journal has been moved.
    fn is_full(&self) -> bool;
}
