//! A WebSocket on the main port. Its messages are processed only while the application waits for one, so they keep
//! their order when the application handles some of them.

use super::{Context, Event, OrderEntry, Route, Stream};
use crate::life_cycle::Expected;
use crate::websocket::{Received, WebSocketCodec, append_frame};
use std::collections::VecDeque;
use tungstenite::protocol::frame::coding::CloseCode;
use web::limits::{BODY_BYTES_MAX, MESSAGES_IN_FLIGHT_MAX, READ_AHEAD_MESSAGES_MAX};
use web::trading::batches::BatchId;

const READ_BUFFER_BYTES: usize = 4 * 1024;

/// The WebSocket side of a connection.
pub struct SocketClient {
    /// True while the application waits for a message.
    pub is_receiving: bool,
    /// Set while messages are order entry requests.
    pub route: Option<Route>,
    /// The silence after which the client is pinged.
    pub(super) ping_ns: i64,
    /// True if all complete messages of the input are decoded.
    pub(super) needs_input: bool,
    codec: WebSocketCodec,
    /// Unprocessed messages, each with its time of arrival. `None` is a binary one.
    backlog: VecDeque<(Option<String>, i64)>,
    backlog_bytes: usize,
    /// The batches whose responses are not written yet, in ascending order.
    unanswered: VecDeque<(BatchId, Option<Vec<u8>>)>,
    has_sent_close: bool,
}

impl SocketClient {
    pub(super) fn new(ping_ns: i64) -> Self {
        Self {
            is_receiving: false,
            route: None,
            ping_ns,
            needs_input: true,
            codec: WebSocketCodec::with_sizes(READ_BUFFER_BYTES, BODY_BYTES_MAX),
            backlog: VecDeque::new(),
            backlog_bytes: 0,
            unanswered: VecDeque::new(),
            has_sent_close: false,
        }
    }

    pub(super) fn advance(&mut self, stream: &mut Stream, entry: &mut dyn OrderEntry, context: &Context) {
        let Context { is_stopping, now_ns, .. } = *context;
        if is_stopping && !(self.is_open(stream) && self.has_request_in_progress()) {
            self.close(CloseCode::Restart.into(), "", stream);
            stream.close();
        }
        while (!is_stopping && self.process(stream, entry, now_ns)) || self.decode(stream, now_ns) {}
        if !self.is_open(stream) && self.backlog.is_empty() && std::mem::take(&mut self.is_receiving) {
            stream.events.push(Event::End);
        }
    }

    pub(super) fn expected(&self) -> Expected {
        if self.has_sent_close { Expected::Close } else { Expected::Life { ping_ns: self.ping_ns } }
    }

    /// Returns true while the venue or the application has a request of this client.
    fn has_request_in_progress(&self) -> bool {
        !self.unanswered.is_empty() || (self.route.is_some() && !self.is_receiving)
    }

    /// Decodes one message. Returns false if it has to wait.
    fn decode(&mut self, stream: &mut Stream, now_ns: i64) -> bool {
        let is_full = self.backlog.len() >= READ_AHEAD_MESSAGES_MAX || self.backlog_bytes >= BODY_BYTES_MAX;
        self.needs_input = false;
        if is_full || stream.is_closed || stream.is_write_paused {
            return false;
        }
        match self.codec.receive(&stream.input, &mut stream.consumed, &mut stream.output) {
            Received::Nothing => {
                self.needs_input = true;
                return false;
            }
            Received::Text(_) | Received::Binary if self.has_sent_close => {}
            Received::Text(text) => {
                self.backlog_bytes += text.len();
                self.backlog.push_back((Some(text), now_ns));
            }
            Received::Binary => self.backlog.push_back((None, now_ns)),
            Received::Closed => stream.close(),
            Received::Violation(code) => {
                self.close(code, "invalid_request", stream);
                stream.close();
            }
        }
        true
    }

    /// Processes one message. Returns false if it has to wait.
    fn process(&mut self, stream: &mut Stream, entry: &mut dyn OrderEntry, now_ns: i64) -> bool {
        let is_congested = stream.is_write_paused && !stream.is_closed;
        if !self.is_receiving || is_congested || self.unanswered.len() >= MESSAGES_IN_FLIGHT_MAX {
            return false;
        }
        let Some((text, received_ns)) = self.backlog.pop_front() else { return false };
        self.backlog_bytes -= text.as_ref().map_or(0, String::len);
        let request = self.route.as_ref().zip(text.as_deref());
        let event = match request.and_then(|(route, text)| entry.submit_message(route, text)) {
            Some((batch, has_unsent)) => {
                self.expect(batch);
                has_unsent.then_some(Event::Blocked(batch))
            }
            None => Some(Event::Message { text, age_ns: now_ns - received_ns }),
        };
        self.is_receiving = event.is_none();
        stream.events.extend(event);
        true
    }

    /// Gives a batch the next position among the responses.
    pub fn expect(&mut self, batch: BatchId) {
        self.unanswered.push_back((batch, None));
    }

    pub(super) fn complete(&mut self, batch: BatchId, text: Vec<u8>, stream: &mut Stream) {
        if let Ok(index) = self.unanswered.binary_search_by_key(&batch, |(id, _)| *id) {
            self.unanswered[index].1 = Some(text);
        }
        while let Some((_, Some(text))) = self.unanswered.front() {
            self.send(text, stream);
            self.unanswered.pop_front();
        }
    }

    /// Sends a text message.
    pub fn send(&self, text: &[u8], stream: &mut Stream) {
        if self.is_open(stream) {
            append_frame(text, &mut stream.output);
        }
    }

    /// Begins the closing handshake, and discards the unprocessed messages.
    pub fn close(&mut self, code: u16, reason: &str, stream: &mut Stream) {
        if self.is_open(stream) {
            self.codec.close(code, reason, &mut stream.output);
            if !reason.is_empty() {
                stream.report(reason);
            }
        }
        (self.has_sent_close, self.backlog, self.backlog_bytes) = (true, VecDeque::new(), 0);
    }

    fn is_open(&self, stream: &Stream) -> bool {
        !(self.has_sent_close || stream.is_closed)
    }
}
