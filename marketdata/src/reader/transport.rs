//! The interface to the network: Aeron in production, queues in the simulator. No method blocks.

use super::books::Batch;

/// Stream id on which a publisher receives requests.
pub const REQUEST_STREAM: i32 = 105;

/// A publisher's outgoing streams, by their Aeron stream ids. They share one channel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stream {
    /// Public messages and heartbeats.
    Messages = 103,
    /// The snapshot cycle.
    Snapshots = 104,
    /// The price history, for gateways.
    History = 106,
}

/// The channels of a line to one publisher.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LineChannels {
    /// The channel on which the publisher sends the feed.
    pub channel: String,
    /// The publisher's request channel; `None` to send no requests.
    pub requests: Option<String>,
    /// The channel for responses; `None` for the flow of the requests.
    pub response: Option<String>,
}

impl LineChannels {
    /// Returns true if the feed comes on a flow that the subscriber opens to the publisher's control address.
    pub(crate) fn has_control(&self) -> bool {
        self.channel.split(['?', '|']).any(|parameter| parameter.starts_with("control="))
    }
}

/// The reason why a stream could not be opened.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    /// The cause.
    pub reason: String,
    /// True if the settings are not at fault, as when the driver lacks memory.
    pub is_temporary: bool,
}

/// The state of a stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Status {
    /// The media driver has not responded yet.
    Opening,
    /// The stream has no peer.
    Unconnected,
    /// The stream has a peer.
    Connected,
    /// The subscription has closed itself on losing its last image: it was evicted, or its publisher has ended.
    /// Otherwise the driver would return it while nobody reads.
    Evicted,
    /// The stream could not be opened.
    Refused(Refusal),
}

/// The progress of a name lookup.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LookupStatus {
    /// It is expected to end within milliseconds.
    Pending,
    /// Other publishers should not wait for it.
    Slow,
    /// It has ended. If it has failed, its streams are refused.
    Done,
}

/// Opens streams. Dropping a stream closes it.
pub trait Transport {
    /// The lookup of a channel's names.
    type Lookup: Lookup;
    /// A subscription to one of a publisher's streams.
    type Subscription: Subscription;
    /// A stream of requests, together with the stream of their responses.
    type Requests: Requests;

    /// Identifies the current media driver; `None` while there is none. A driver's streams end with it.
    fn driver(&self) -> Option<u64>;
    /// Begins to look up a channel's names.
    fn look_up(&mut self, channel: &str) -> Self::Lookup;
    /// Begins to subscribe. The lookup is done.
    fn subscribe(&mut self, feed: &Self::Lookup, stream: Stream) -> Self::Subscription;
    /// Begins to open the streams of requests and responses. The lookup is done.
    fn open_requests(&mut self, requests: &Self::Lookup, response_channel: Option<&str>) -> Self::Requests;
    /// Returns the number of packets that the driver has dropped as too far ahead of a reader, on any stream.
    fn overruns(&self) -> u64;
    /// Returns a random number. Different readers must not generate the same sequence.
    fn random(&mut self) -> u64;
}

/// The lookup for one line. It keeps the address that it has found.
pub trait Lookup {
    /// Continues the lookup, and returns its progress.
    fn status(&mut self) -> LookupStatus;
    /// Records that the publisher responds, so that its other addresses get no turn.
    fn confirm(&mut self);
    /// For a publisher that does not respond: repeats the lookup at intervals, and returns true once the address is
    /// outdated.
    fn has_changed(&mut self) -> bool;
}

/// An incoming stream.
pub trait Subscription {
    /// Returns the state. That of [`Requests`] is the state of the outgoing stream.
    fn status(&mut self) -> Status;
    /// Adds received messages to `batch` until that is full. Returns false if the stream is evicted or refused.
    fn poll(&mut self, batch: &mut Batch) -> bool;
}

/// A stream of requests, whose responses are polled.
pub trait Requests: Subscription {
    /// Sends the request that `encode` returns for the channel and the stream id of the responses. Returns false if no
    /// publisher is connected, or under back pressure.
    fn offer(&mut self, encode: impl FnOnce(&str, i32) -> Vec<u8>) -> bool;
}
