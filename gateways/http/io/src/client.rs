//! A client of the gateway's main port, without I/O. Orders go straight to an [`OrderEntry`]. Everything else becomes
//! an [`Event`] for the application.

mod http;
mod socket;

pub use http::HttpClient;
pub use socket::SocketClient;

use crate::request_counts::RequestCounts;
use web::request::Head;
use web::trading::batches::{Batch, BatchId, Completion};
use web::trading::http_request::{KeyHash, OrderHead};

/// Unprocessed input at which the gateway stops reading.
const INPUT_BYTES_MAX: usize = 256 * 1024;
/// Capacity that an empty buffer keeps.
const IDLE_BUFFER_BYTES: usize = 16 * 1024;
const _: () = assert!(web::limits::HEAD_BYTES_MAX < INPUT_BYTES_MAX);

/// An API key, and the slot of the session in which it trades.
pub type Route = (KeyHash, usize);

/// The sessions, as one client uses them. A method that fails has sent nothing, and has counted nothing against the
/// rate limits. The application then handles the request.
pub trait OrderEntry {
    /// Returns the route of a key that may trade now.
    fn route(&self, api_key: &KeyHash) -> Option<Route>;

    /// Sends the commands of an HTTP request.
    fn submit_request(&mut self, head: &OrderHead, body: &[u8]) -> Option<()>;

    /// Sends a list whose idempotency key has been reserved.
    fn submit_reserved(&mut self, head: &OrderHead, list: Batch) -> Option<()>;

    /// Sends the commands of a WebSocket message. Returns its batch, and true if some are left unsent.
    fn submit_message(&mut self, route: &Route, text: &str) -> Option<(BatchId, bool)>;
}

/// Work for the application.
pub enum Event {
    /// A request has begun.
    Request {
        /// Its head.
        head: Head,
        /// True if the rate limits have counted it.
        is_counted: bool,
    },
    /// More of its body has arrived.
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
    /// The connection must be closed once the output is written.
    Close,
}

/// The state that all clients share.
#[derive(Default)]
pub struct Context {
    /// The time of the current duty cycle.
    pub now_ns: i64,
    /// The value of the header `Date`.
    pub date: String,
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
    is_read_paused: bool,
    input: Vec<u8>,
    consumed: usize,
}

impl Stream {
    /// Appends input.
    pub fn receive(&mut self, bytes: &[u8]) {
        self.input.drain(..std::mem::take(&mut self.consumed));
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
        if self.is_read_paused != (self.input().len() >= INPUT_BYTES_MAX) {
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
}

impl Client {
    /// Creates the state of a new connection.
    pub fn new(now_ns: i64) -> Self {
        Self { stream: Stream::default(), http: HttpClient::new(now_ns), socket: None }
    }

    /// Completes the WebSocket handshake that the application has accepted.
    pub fn upgrade(&mut self, context: &Context) {
        self.http.switch_protocols(&mut self.stream, context);
        self.socket = Some(Box::new(SocketClient::new()));
    }

    /// Processes the input as far as possible.
    pub fn advance(&mut self, entry: &mut dyn OrderEntry, context: &Context) {
        match &mut self.socket {
            Some(socket) => socket.advance(&mut self.stream, entry, context),
            None => self.http.advance(&mut self.stream, entry, context),
        }
        if self.stream.has_input_ended && (self.socket.is_some() || self.http.needs_input(&self.stream)) {
            self.stream.close();
        }
        self.stream.control_flow();
    }

    /// Takes the result of one of this client's batches.
    pub fn complete(&mut self, batch: BatchId, completion: Completion, context: &mut Context) {
        match (&mut self.socket, completion) {
            (Some(socket), Completion::Response(_, text)) => socket.complete(batch, text, &mut self.stream),
            (_, completion) => self.http.complete(completion, &mut self.stream, context),
        }
    }
}
