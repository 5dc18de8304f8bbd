//! Messages between the event loops, which never block, and the conductor: the Python thread that does the blocking
//! work.

use aeron_io::wakeup_fd::WakeupFd;
use client::config::{Claim, Config};
use client::directory::Addresses;
use client::error::Error;
use client_io::transport::Channels;
use fix::client::drop_copy::SourceList;
use fix::client::{Profile, RecordedEvents, Renumbering, SessionOptions, SessionState};
use fix::session::dictionary::Dictionary;
use fix::trading::execution::Version;
use fix::wire::write::CompIds;
pub use gateways_io::acceptor::ClientId;
use recorder::instrument_rows::RowWithMinimums;
use sequencer::ingress::credentials::Credential;
use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::mpsc::Sender;

/// `Text` (58) of the `Logout` that clients get when the gateway stops.
pub const STOPPING: &str = "The gateway is shutting down";
/// Time that a stopping gateway waits for its connections to close. It includes the two seconds in which a client may
/// respond to the `Logout`.
pub const STOP_NS: i64 = 4_000_000_000;
/// Interval of the clients' timers.
pub const TICK_NS: i64 = 50_000_000;
/// Interval at which an event loop without clients adjusts its clock.
pub const IDLE_TICK_NS: i64 = 1_000_000_000;

/// An event loop's channel to the conductor.
#[derive(Clone)]
pub struct ConductorProxy {
    /// The conductor's queue.
    pub requests: Sender<ConductorRequest>,
    /// The descriptor on which the conductor waits.
    pub wakeup: Arc<WakeupFd>,
}

impl ConductorProxy {
    /// Queues a request, and wakes the conductor.
    pub fn send(&self, request: ConductorRequest) {
        self.requests.send(request).ok(); // the conductor is gone when the gateway stops
        self.wakeup.wake();
    }
}

/// The settings with which a client is admitted.
#[derive(Clone, Copy)]
pub struct Admission {
    /// Index of the client's own dictionary; `None` for the standard one of its FIX version.
    pub dictionary: Option<usize>,
    /// See [`Profile`].
    pub messages_per_s: u32,
    /// See [`Profile`].
    pub cancel_after_ns: i64,
    /// See [`Profile`].
    pub day_began_ns: i64,
    /// See [`Profile`].
    pub options: SessionOptions,
    /// Maximum time that a `Logon` waits for the session's previous logon to end.
    pub takeover_wait_ns: i64,
    /// The credential that its logon to a cluster names.
    pub credential: Option<Credential>,
}

impl Admission {
    /// Builds the client's profile. A custom dictionary applies only to the FIX version that it was written for.
    /// `dictionaries` holds the standard ones, followed by the configured ones.
    pub fn profile(
        &self,
        comp_ids: &CompIds,
        version: Version,
        dictionaries: &[Rc<Dictionary>],
        market_port: u16,
    ) -> Profile {
        let custom = self.dictionary.and_then(|index| dictionaries.get(index));
        let dictionary = custom.into_iter().chain(dictionaries).find(|it| *it.version.as_bytes() == *comp_ids.version);
        Profile {
            comp_ids: comp_ids.clone(),
            version,
            dictionary: Rc::clone(dictionary.expect("each version has a standard dictionary")),
            messages_per_s: self.messages_per_s,
            market_port,
            cancel_after_ns: self.cancel_after_ns,
            day_began_ns: self.day_began_ns,
            options: self.options,
        }
    }
}

/// A request or notification from an event loop to the conductor.
pub enum ConductorRequest {
    /// Reports the venue's addresses, after each change and before each new connection.
    VenueAddresses(Box<Addresses>),
    /// Reports a new connection to the venue, and requests [`OrderMessage::Serve`] for it.
    VenueConnected {
        /// The connection's number.
        connection: u64,
    },
    /// Reports that the connection to the venue has ended.
    VenueLost,
    /// Reports why there is no connection, once a second.
    VenueUnreachable(Error),
    /// Requests authentication of an order entry client's `Logon`.
    Admit {
        /// The connection.
        client: ClientId,
        /// The complete message.
        logon: Vec<u8>,
        /// The peer's address.
        address: SocketAddr,
    },
    /// Requests authentication of a market data client's `Logon`.
    AdmitSubscriber {
        /// The connection.
        client: ClientId,
        /// The complete message.
        logon: Vec<u8>,
        /// The peer's address.
        address: SocketAddr,
    },
    /// Requests a range of a session's events from the recorder.
    Events {
        /// The connection.
        client: ClientId,
        /// The session.
        session: u32,
        /// Number of the first event.
        first: u64,
        /// Number of the last event.
        last: u64,
    },
    /// Requests a session's checkpoint from the recorder; see [`Query::Checkpoint`](fix::client::Query::Checkpoint).
    Checkpoint {
        /// The connection.
        client: ClientId,
        /// The session.
        session: u32,
        /// Number of the last event that the checkpoint should include.
        event: u64,
    },
    /// Requests all instruments, as of a time after this request. Only one is outstanding at a time.
    Instruments,
    /// Lines for the message log.
    LogLines(Vec<u8>),
    /// Reports that a client's session is open at the venue. Sent again when its `Logon` is accepted.
    SessionOpen {
        /// The connection.
        client: ClientId,
        /// Its session.
        session: u32,
        /// True if the FIX session layer has accepted the `Logon`.
        is_accepted: bool,
    },
    /// Reports the result of [`OrderMessage::Renumber`].
    Renumbered {
        /// The reason, if it has failed.
        error: Option<Box<str>>,
    },
    /// Reports that a connection has closed.
    Closed {
        /// The connection.
        client: ClientId,
        /// The reason, for the log.
        reason: Box<str>,
        /// The peer's address, if it closed before authentication was requested.
        unauthenticated: Option<SocketAddr>,
    },
}

/// A message from the conductor to the order entry loop.
pub enum OrderMessage {
    /// Allows clients to be served over the connection with this number. The instruments have been supplied.
    Serve(u64),
    /// Supplies the venue's channels, and the link's settings, which may list more members than before.
    Channels(Box<Channels>, Config),
    /// Admits a client, and logs its session on at the venue.
    LogOn {
        /// The connection.
        client: ClientId,
        /// The client's settings.
        admission: Admission,
        /// The session.
        claim: Box<Claim>,
    },
    /// Logs a client out.
    LogOut {
        /// The connection.
        client: ClientId,
        /// `Text` (58) of the `Logout`.
        reason: Box<str>,
    },
    /// Closes a client's connection without a `Logout`.
    Refuse {
        /// The connection.
        client: ClientId,
        /// The reason, for the log.
        reason: Box<str>,
    },
    /// A recorder's response to a client's query.
    Recorded {
        /// The connection.
        client: ClientId,
        /// The client's own session, or a source of its drop copies.
        session: u32,
        /// The response.
        result: QueryResult,
    },
    /// Supplies the current sources of a drop copy session.
    Sources(ClientId, SourceList),
    /// Changes the sequence numbers of a session that is not connected.
    Renumber(Box<Claim>, Renumbering),
    /// Appends a dictionary to the configured ones.
    Dictionary(Box<Dictionary>),
    /// Updates the instrument table with a recorder's rows, and with the quote asset of each funded id.
    Instruments(Vec<RowWithMinimums>, Vec<(u32, String)>),
    /// Completes the [`ConductorRequest::Instruments`], after any update.
    LookupFinished {
        /// True if no recorder has responded.
        has_failed: bool,
    },
    /// Stops the gateway.
    Stop,
}

/// A recorder's response to [`ConductorRequest::Events`] or [`ConductorRequest::Checkpoint`].
pub enum QueryResult {
    /// A batch of the requested events.
    Events(RecordedEvents),
    /// The recorder no longer has all requested events. Holds the request's first event number.
    EventsGone(u64),
    /// The requested event number, and the session's state.
    Checkpoint(u64, Box<SessionState>),
}
