//! The interface to the network: Aeron in production, queues in the simulator.

use sequencer::client::FrameOutput;
use sequencer::node::responses::FlushState;

/// A server that a client connects to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Endpoint {
    /// A single node, or a member by its index in [`Config::members`](crate::config::Config::members).
    Member(usize),
    /// A recorder, by its index.
    Recorder(usize),
    /// The single node or the leader, over the fallback.
    FallbackNode,
    /// That node's recorder, over the fallback.
    FallbackRecorder,
}

/// The state of a connection's streams.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Status {
    /// The transport itself is unavailable for this reason, perhaps temporarily.
    Unavailable(String),
    /// The request stream has no subscriber.
    Unconnected,
    /// The server reads the requests, but has no stream for responses.
    Sending,
    /// Both streams are connected.
    Connected,
    /// The connection has ended for this reason.
    Failed(String),
}

/// A connection's counters, for both directions together.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    /// Requests for a retransmission.
    pub retransmissions: u64,
    /// Bytes transferred.
    pub bytes: u64,
}

/// Opens connections. No method blocks.
pub trait Transport {
    /// The connection type. Dropping a connection closes it.
    type Connection: Connection;

    /// Sets the channels to which the indexes of an [`Endpoint`] refer from now on.
    fn set_routes(&mut self, _members: &[String], _recorders: &[String]) {}
    /// Begins to open a connection.
    fn open(&mut self, endpoint: Endpoint) -> Self::Connection;
    /// Returns a random number. Different clients must not generate the same sequence.
    fn random(&mut self) -> u64;
    /// Does the transport's own periodic work.
    fn do_work(&mut self, now_ns: i64);
    /// Takes note that one of several recorders has not served a read in time.
    fn on_silent_recorder(&self, _index: usize) {}
    /// Returns the recorder that a link asks until one has responded. The transport may know from other links that the
    /// `preferred` one is silent.
    fn first_recorder(&self, preferred: usize) -> usize {
        preferred
    }
    /// Describes a recent fault of the network that may explain a timeout.
    fn network_fault(&self) -> Option<String> {
        None
    }
}

/// A stream of requests and a stream of responses. Frames may be pushed once the status has been `Sending`.
pub trait Connection: FrameOutput {
    /// Continues opening the streams, and returns their state.
    fn status(&mut self) -> Status;
    /// Returns the channel and the stream id on which the server is to respond.
    fn response_stream(&self) -> (&str, i32);
    /// Sets whether the server reads short commands. A connection need not send any.
    fn allow_short_frames(&mut self, _is_allowed: bool) {}
    /// Pushes a request as a transport message of its own. It is not padded, because its last field may reach to its
    /// end.
    fn push_message(&mut self, message: &[u8]);
    /// Sends the pushed frames, as far as back pressure allows.
    fn flush(&mut self) -> FlushState;
    /// Returns the number of pushed bytes that are not sent yet.
    fn queued_bytes(&self) -> usize;
    /// Passes some of the received messages to `on_message`, and returns how many were consumed. If `on_message`
    /// returns false, the next poll redelivers that message.
    fn poll(&mut self, on_message: impl FnMut(&[u8]) -> bool) -> usize;
    /// Returns the connection's counters.
    fn traffic(&self) -> Traffic;
}
