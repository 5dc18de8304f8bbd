//! A client of the gateway's main port, without I/O. Orders go straight to an [`OrderEntry`]. Everything else becomes
//! an [`Event`] for the application.

mod http;
mod socket;

pub use http::HttpClient;
pub use socket::SocketClient;

use crate::life_cycle::{Due, Expected, LifeCycle, PING_TIMEOUT, SILENT, SLOW_CONSUMER, Status};
use crate::request_counts::RequestCounts;
use crate::subscriber;
use crate::websocket::{PING, switch_protocols};
use gateways_io::traffic::Traffic;
use std::mem::take;
use web::auth::KeyHash;
use web::request::Head;
use web::trading::batch::Completion;
use web::trading::batches::BatchId;
use web::trading::http_request::OrderHead;

/// Unprocessed input at which the gateway stops reading.
const INPUT_BYTES_MAX: usize = 256 * 1024;
/// Capacity that an empty buffer keeps.
const IDLE_BUFFER_BYTES: usize = 16 * 1024;
const _: () = assert!(web::limits::HEAD_BYTES_MAX < INPUT_BYTES_MAX);
/// The reason for a connection whose request, or TLS handshake, is not complete in time.
const LATE_REQUEST: &str = "request_timeout";

/// An API key, and the slot of the session in which it trades.
pub type Route = (KeyHash, usize);

/// The sessions, as one client uses them. A method that fails has sent nothing, and has counted nothing against the
/// rate limits. The application then handles the request.
pub trait OrderEntry {
    /// Returns the route of a key that may trade now.
    fn route(&self, api_key: &KeyHash) -> Option<Route>;

    /// Sends the commands of an HTTP request.
    fn submit_request(&mut self, head: &OrderHead, body: &[u8]) -> Option<()>;

    /// Sends the commands of a WebSocket message. Returns its batch, and true if some are left unsent.
    fn submit_message(&mut self, route: &Route, text: &str) -> Option<(BatchId, bool)>;
}

/// Work for the application.
pub enum Event {
    /// A request has begun.
    Request(Head),
    /// More of its body has arrived, or more input for the relay.
    Body {
        /// The new bytes.
        part: Vec<u8>,
        /// False at the end of the body.
        has_more: bool,
    },
    /// A WebSocket message has arrived.
    Message {
        /// `None` if it is binary.
        text: Option<String>,
        /// The time since its arrival.
        age_ns: i64,
    },
    /// The link has not taken all commands of this batch.
    Blocked(BatchId),
    /// A closed WebSocket has no more messages.
    End,
    /// Reading must pause (true) or resume (false).
    Pause(bool),
    /// The sending direction must be shut down once the output is written. Input is discarded until the client closes.
    Close,
    /// The socket must be closed now, and reset if this is true.
    Abort(bool),
}

/// The state that all clients share.
#[derive(Default)]
pub struct Context {
    /// The time of the current duty cycle.
    pub now_ns: i64,
    /// The value of the header `Date`.
    pub date: String,
    /// Time for which a connection may be idle, take to send a request, or read none of its responses.
    pub silence_ns: i64,
    /// True once the gateway shuts down.
    pub is_stopping: bool,
    /// The requests that have bypassed the application.
    pub counts: RequestCounts,
}

/// A connection's buffers and flow control.
#[derive(Default)]
pub struct Stream {
    /// Bytes for the caller to write.
    pub output: Vec<u8>,
    /// Events for the caller to deliver after that.
    pub events: Vec<Event>,
    /// True while the client does not keep up with the output.
    pub is_write_paused: bool,
    /// True once the connection has ended, or is about to.
    pub is_closed: bool,
    /// True once the client has closed its side. Its complete requests still get their responses.
    pub has_input_ended: bool,
    /// Set when a request has had a valid key.
    pub has_shown_key: bool,
    /// The reason why the gateway has ended the connection, for the caller to log.
    pub drop_reason: Option<String>,
    has_new_input: bool,
    is_read_paused: bool,
    input: Vec<u8>,
    consumed: usize,
}

impl Stream {
    /// Appends input, or discards it after the close.
    pub fn receive(&mut self, bytes: &[u8]) {
        self.has_new_input = true;
        if self.is_closed {
            return;
        }
        self.input.drain(..take(&mut self.consumed));
        self.input.extend_from_slice(bytes);
    }

    /// Returns the unprocessed input.
    pub fn input(&self) -> &[u8] {
        &self.input[self.consumed..]
    }

    /// Discards the output, once it is written.
    pub fn clear_output(&mut self) {
        recycle(&mut self.output);
    }

    /// Ends the connection.
    pub fn close(&mut self) {
        if !std::mem::replace(&mut self.is_closed, true) {
            self.events.push(Event::Close);
        }
    }

    /// Resets the connection, and so discards its undelivered output.
    pub fn abort(&mut self, reason: &str) {
        (self.is_closed, self.drop_reason) = (true, Some(reason.into()));
        self.events.push(Event::Abort(true));
    }

    /// Records why the gateway is about to close the connection.
    pub fn report(&mut self, reason: &str) {
        if !self.is_closed {
            self.drop_reason.get_or_insert_with(|| reason.into());
        }
    }

    /// Lets `parse` take bytes from the start of the input.
    fn read<T>(&mut self, parse: impl FnOnce(&mut &[u8]) -> T) -> T {
        let mut rest = self.input();
        let result = parse(&mut rest);
        self.consumed = self.input.len() - rest.len();
        result
    }

    fn control_flow(&mut self) {
        if self.input().is_empty() {
            self.consumed = 0;
            recycle(&mut self.input);
        }
        if self.is_read_paused != (self.input().len() >= INPUT_BYTES_MAX && !self.is_closed) {
            self.is_read_paused = !self.is_read_paused;
            self.events.push(Event::Pause(self.is_read_paused));
        }
    }
}

fn recycle(buffer: &mut Vec<u8>) {
    buffer.clear();
    buffer.shrink_to(IDLE_BUFFER_BYTES);
}

/// One connection.
pub struct Client {
    /// Its buffers.
    pub stream: Stream,
    /// Its current or last request.
    pub http: HttpClient,
    /// Its WebSocket, after the handshake.
    pub socket: Option<Box<SocketClient>>,
    /// Set while the connection is relayed to the market data port: true if that takes input.
    relay: Option<bool>,
    life: LifeCycle,
}

impl Client {
    /// Creates the state of a new connection.
    pub fn new(now_ns: i64) -> Self {
        let (http, life) = (HttpClient::new(now_ns), LifeCycle::new(now_ns));
        Self { stream: Stream::default(), http, socket: None, relay: None, life }
    }

    /// Completes the WebSocket handshake that the application has accepted. The client is pinged after `ping_ns` of
    /// silence.
    pub fn upgrade(&mut self, ping_ns: i64, context: &Context) {
        if !self.stream.is_closed {
            switch_protocols(self.http.head(), &context.date, &mut self.stream.output);
        }
        self.socket = Some(Box::new(SocketClient::new(ping_ns)));
        self.life.on_input(context.now_ns);
    }

    /// Passes all input on as [`Event::Body`], from the start of the current request, while `is_ready`.
    pub fn relay(&mut self, is_ready: bool) {
        if self.relay.replace(is_ready).is_none() {
            let stream = &mut self.stream;
            (stream.input, stream.consumed) = ([self.http.head().bytes(), stream.input()].concat(), 0);
        }
    }

    /// Processes the input as far as possible.
    pub fn advance(&mut self, entry: &mut dyn OrderEntry, context: &Context) {
        let stream = &mut self.stream;
        if take(&mut stream.has_new_input) {
            self.life.on_input(context.now_ns);
        }
        match (&mut self.socket, self.relay) {
            (Some(socket), _) => socket.advance(stream, entry, context),
            (None, None) => self.http.advance(stream, entry, context),
            (None, Some(_)) if context.is_stopping => stream.close(),
            (None, Some(true)) if !stream.input().is_empty() => {
                let part = stream.read(|input| take(input).to_vec());
                stream.events.push(Event::Body { part, has_more: true });
            }
            (None, Some(_)) => {}
        }
        let needs_input = match &self.socket {
            Some(socket) => socket.needs_input,
            None => self.relay.is_some() || self.http.needs_input(stream),
        };
        if stream.has_input_ended && needs_input {
            stream.close();
        }
        stream.control_flow();
    }

    /// Checks the timeouts. Returns true if the client must be advanced.
    pub fn check_timeouts(&mut self, context: &Context, sample: impl FnOnce() -> Traffic) -> bool {
        let status = self.status(context);
        let Some(due) = self.life.check(status, context.now_ns, sample) else { return false };
        let stream = &mut self.stream;
        match due {
            Due::Ping => stream.output.extend_from_slice(&PING),
            Due::RequestTimeout if self.http.is_kept_alive() => stream.close(),
            Due::RequestTimeout | Due::Silent => {
                stream.report(if due == Due::Silent { SILENT } else { LATE_REQUEST });
                if let Some(socket) = &mut self.socket {
                    socket.close(PING_TIMEOUT.0, PING_TIMEOUT.1, stream);
                }
                stream.close();
            }
            Due::SlowConsumer => stream.abort(SLOW_CONSUMER),
            Due::LingerTimeout => {
                stream.is_closed = true;
                stream.events.push(Event::Abort(false));
            }
        }
        true
    }

    fn status(&self, context: &Context) -> Status {
        let Stream { is_closed, is_write_paused, is_read_paused, .. } = self.stream;
        let request = |since_ns| Expected::Request { deadline_ns: since_ns + context.silence_ns };
        let (expected, stall_ns) = match &self.socket {
            Some(socket) => (socket.expected(), context.silence_ns.max(2 * socket.ping_ns)),
            None if self.relay.is_some() => (Expected::Nothing, subscriber::TIMEOUT_NS), // the other port pings
            None => (self.http.waiting_since_ns(&self.stream).map_or(Expected::Nothing, request), context.silence_ns),
        };
        Status {
            expected: if is_closed { Expected::Close } else { expected },
            stall_ns,
            is_write_paused,
            is_read_paused,
        }
    }

    /// Returns true if the connection is closed, and loses nothing by ending now.
    pub fn is_settled(&self, now_ns: i64, sample: impl FnOnce() -> Traffic) -> bool {
        self.stream.is_closed && self.life.is_settled(now_ns, sample)
    }

    /// Takes the result of one of this client's batches.
    pub fn complete(&mut self, batch: BatchId, completion: Completion, context: &mut Context) {
        match (&mut self.socket, completion) {
            (Some(socket), Completion::Response(_, text)) => socket.complete(batch, text, &mut self.stream),
            (_, completion) => self.http.complete(completion, &mut self.stream, context),
        }
    }
}
