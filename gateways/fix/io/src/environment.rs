//! The I/O, time and randomness that order entry needs. The operating system or the simulator supplies them.

use crate::conductor::ConductorRequest;
use client::transport::Transport;
use client_io::transport::Channels;
use engine::index::Secret;

/// The surroundings of [`OrderEntry`](crate::order_entry::OrderEntry).
pub trait Environment {
    /// The transport to the venue.
    type Transport: Transport;
    /// A client's connection.
    type Stream: ClientStream;

    /// Sends a request to the conductor.
    fn send(&self, request: ConductorRequest);
    /// Returns the current time, in nanoseconds since the Unix epoch.
    fn now_ns(&self) -> i64;
    /// Converts such a time to the link's clock, which runs faster in a simulation with short timeouts.
    fn link_ns(&self, now_ns: i64) -> i64;
    /// Returns a key for a session's hash tables.
    fn secret(&mut self) -> Secret;
    /// Stops polling a connection that is about to be dropped.
    fn deregister(&mut self, stream: &mut Self::Stream);
    /// Gives the transport the venue's channels.
    fn set_channels(transport: &mut Self::Transport, channels: &Channels);
}

/// A non-blocking byte stream with buffered input.
pub trait ClientStream {
    /// Records a readiness event.
    fn on_ready(&mut self);
    /// Reads more input through the scratch `buffer`. Returns true if there may be more.
    fn read(&mut self, buffer: &mut [u8]) -> bool;
    /// Returns the unprocessed input.
    fn input(&self) -> &[u8];
    /// Marks `length` bytes of the input as processed.
    fn consume(&mut self, length: usize);
    /// Writes as much as the stream accepts, and returns how much.
    fn write(&mut self, bytes: &[u8]) -> usize;
    /// Returns true if closing now would lose written bytes.
    fn has_pending_output(&self) -> bool;
    /// Returns the reason, once the stream has ended.
    fn close_reason(&self) -> Option<&str>;
}
