//! Reads from a venue's recorders: queries, a session's history, and the endless streams of followers and subscribers.
//!
//! A [`Read`] describes what to read. A [`Link`](crate::link::Link) runs any number of them beside its sessions, or
//! without any, and each yields [`Output`]s. All of them, and the catch-up of a session, reach a recorder through one
//! machine, [`fetch`], which connects, authenticates and fails over.

pub(crate) mod barrier;
mod batch;
mod error;
pub(crate) mod fetch;
pub(crate) mod history;
mod query;
pub(crate) mod replies;
pub(crate) mod request;
mod stream;
pub mod tables;

pub use barrier::NodeState;
pub use batch::{Batch, Message, Messages, Position};
pub use error::ReadError;
pub use history::SessionBatch;
pub use query::{Response, SEQ_MARK, Variant};
pub use request::Request;
pub use stream::{Content, SUBSCRIBER_MARK, StreamStatus, Subscriber};

use fetch::{End, Exchange};
use history::History;
use query::Query;
use stream::Stream;

/// Identifies a read within its link. An id is never reused.
pub type ReadId = u64;

/// What the response to a query must reflect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Freshness {
    /// All that the recorder's own journal holds. It costs no commit, so periodic queries use it.
    Recorded,
    /// All that a cluster had acknowledged when the query began. The leader is asked for its seq first.
    Cluster,
    /// The same for any node: a `relaxed` one acknowledges commands before its journal has them.
    Node,
}

/// A result of a read.
#[derive(Debug, PartialEq)]
pub enum Output {
    /// The response of the node, which ends the read.
    State(NodeState),
    /// The response to a query, which ends the read.
    Response(Response),
    /// The reply to a request, which ends the read.
    Reply(Message<'static>),
    /// The next events of a session's history.
    SessionEvents(SessionBatch),
    /// The history has ended.
    Complete,
    /// A recorder has accepted a stream's start position. This is its first output.
    Opened,
    /// The next part of a stream.
    Batch(Batch),
    /// The stream has lost its recorder for this reason, and resumes by itself.
    Interrupted(String),
}

/// A read that has not been started.
pub struct Read {
    /// Names the data in errors.
    pub(crate) what: String,
    pub(crate) freshness: Freshness,
    pub(crate) timeout_ns: i64,
    /// True if the timeout counts only the time in which no recorder responds.
    pub(crate) has_no_deadline: bool,
    /// True if the first recorder should be read even if it is slow to connect.
    pub(crate) has_long_timeouts: bool,
    pub(crate) kind: Kind,
}

pub(crate) enum Kind {
    State { symbol: [u8; 16], state: Option<NodeState> },
    Query(Query),
    History(History),
    Stream(Box<Stream>),
}

impl Read {
    /// Asks the node or the leader for its seq, and for the instrument of a symbol unless that is all zeros.
    pub fn state(what: String, symbol: [u8; 16], timeout_ns: i64) -> Self {
        Self::new(what, Freshness::Node, timeout_ns, Kind::State { symbol, state: None })
    }

    /// Sends the first of the `variants` that the recorder knows, and collects the response within `timeout_ns`.
    pub fn query(what: String, variants: Vec<Variant>, freshness: Freshness, timeout_ns: i64) -> Self {
        Self::new(what, freshness, timeout_ns, Kind::Query(Query::new(variants)))
    }

    /// Makes a read wait for as long as a recorder responds, also if that lags or has no free slot.
    pub fn without_deadline(self) -> Self {
        Self { has_no_deadline: true, ..self }
    }

    /// Replays a session's events `first` to `last`, with their commands.
    pub fn history(session: u32, first: u64, last: u64, timeout_ns: i64) -> Self {
        let (what, kind) = (format!("the events of session {session}"), History::new(session, first, last));
        Self::new(what, Freshness::Recorded, timeout_ns, Kind::History(kind)).without_deadline()
    }

    /// Streams the log from a position on, without end. `timeout_ns` is for the first connection.
    pub fn stream(content: Content, start: Position, timeout_ns: i64) -> Self {
        let what = if matches!(content, Content::Messages(_)) { "messages" } else { "following the log" };
        let kind = Kind::Stream(Box::new(Stream::new(content, start)));
        Self::new(what.into(), Freshness::Recorded, timeout_ns, kind)
    }

    /// Gives each recorder several seconds to connect, because the caller needs them in their order.
    pub fn with_long_timeouts(self) -> Self {
        Self { has_long_timeouts: true, ..self }
    }

    fn new(what: String, freshness: Freshness, timeout_ns: i64, kind: Kind) -> Self {
        Self { what, freshness, timeout_ns, has_no_deadline: false, has_long_timeouts: false, kind }
    }

    pub(crate) fn exchange(&mut self) -> Option<&mut dyn Exchange> {
        match &mut self.kind {
            Kind::State { .. } => None,
            Kind::Query(query) => Some(query),
            Kind::History(history) => Some(history),
            Kind::Stream(stream) => Some(&mut **stream),
        }
    }

    pub(crate) fn as_stream(&mut self) -> Option<&mut Stream> {
        if let Kind::Stream(stream) = &mut self.kind { Some(stream) } else { None }
    }

    pub(crate) fn is_stream(&self) -> bool {
        matches!(self.kind, Kind::Stream(_))
    }

    /// Interprets the end of a response from the recorder on `channel`. Returns `None` if the request must be repeated.
    pub(crate) fn on_end(&mut self, end: End, channel: &str) -> Option<Result<(), ReadError>> {
        use messages::follow_end::FollowEnd::{Complete, Gone, Rewound, Stopping, TooMany};
        let End::Ended(reason, position) = end else { return Some(Err(ReadError::too_old(&self.what, channel))) };
        Some(match (&mut self.kind, reason) {
            (_, Stopping) | (Kind::Stream(_), Complete) => return None,
            (_, TooMany) if self.has_no_deadline => return None,
            (Kind::Stream(stream), Gone) => Err(ReadError::truncated(stream.next_seq(), position)),
            (Kind::Stream(_), Rewound) => Err(ReadError::Rewound(position)),
            (Kind::Stream(_), _) => Err(ReadError::follower_refused(reason)),
            (Kind::Query(query), Complete) => return query.complete().then_some(Ok(())),
            (Kind::History(history), Complete) => return history.complete().then_some(Ok(())),
            (Kind::History(history), Gone) => Err(history.gone_error(position)),
            _ => Err(ReadError::query_refused(&self.what, reason)),
        })
    }

    pub(crate) fn has_output(&self) -> bool {
        match &self.kind {
            Kind::State { state, .. } => state.is_some(),
            Kind::Query(query) => query.has_output(),
            Kind::History(history) => history.has_output(),
            Kind::Stream(stream) => stream.has_output(),
        }
    }

    pub(crate) fn take_output(&mut self) -> Option<Output> {
        match &mut self.kind {
            Kind::State { state, .. } => state.take().map(Output::State),
            Kind::Query(query) => query.take_output(),
            Kind::History(history) => history.take_output(),
            Kind::Stream(stream) => stream.take_output(),
        }
    }
}
