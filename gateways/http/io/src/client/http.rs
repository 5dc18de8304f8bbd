//! A connection's HTTP requests. They are served one at a time, so each sees the effect of those before it.

use super::{Context, Event, OrderEntry, Stream, recycle};
use crate::websocket::VERSION_HEADER;
use std::io::Write;
use std::mem::{replace, take};
use tungstenite::handshake::derive_accept_key;
use tungstenite::http::StatusCode;
use web::limits::BODY_BYTES_MAX;
use web::request::{BodyDecoder, Head, RequestError};
use web::trading::batches::{Batch, Completion};
use web::trading::http_request::OrderHead;

/// An order whose body takes longer than this passes to the application, which times it out.
const INCOMPLETE_TIMEOUT_NS: i64 = 500_000_000;
/// The length of a `Sec-WebSocket-Key`: 16 bytes in Base64.
const WEBSOCKET_KEY_BYTES: usize = 24;

/// The progress of the current request.
enum Stage {
    Head,
    /// The body of a possible order is arriving.
    OrderBody(OrderHead),
    /// Its commands are in flight.
    Venue(OrderHead),
    /// Its key is reserved, and its list is not sent yet.
    Reserved(OrderHead, Box<Batch>),
    Application,
    /// The response is written, and the rest of the body is discarded.
    Responded,
}

/// The HTTP side of a connection.
pub struct HttpClient {
    stage: Stage,
    head: Head,
    decoder: BodyDecoder,
    body: Vec<u8>,
    expects_continue: bool,
    /// True if nothing has been received since the last response.
    is_idle: bool,
    /// The time of the last response if idle, else that of the request's first byte.
    since_ns: i64,
}

impl HttpClient {
    pub(super) fn new(now_ns: i64) -> Self {
        let (head, body, decoder) = (Head::default(), Vec::new(), BodyDecoder::Length(0));
        Self { stage: Stage::Head, head, decoder, body, expects_continue: false, is_idle: true, since_ns: now_ns }
    }

    /// Returns the head of the latest request.
    pub fn head(&self) -> &Head {
        &self.head
    }

    /// Returns true while an order's body is incomplete. The client must then be advanced even without input.
    pub fn awaits_body(&self) -> bool {
        matches!(self.stage, Stage::OrderBody(_))
    }

    /// Returns true while a request's commands are in flight.
    pub fn awaits_venue(&self) -> bool {
        matches!(self.stage, Stage::Venue(_))
    }

    /// Returns for how long the connection has been idle, or its request incomplete; 0 if the delay is the gateway's.
    pub fn silent_ns(&self, now_ns: i64) -> i64 {
        if matches!(self.stage, Stage::Head) || !self.decoder.is_complete() { now_ns - self.since_ns } else { 0 }
    }

    pub(super) fn needs_input(&self, stream: &Stream) -> bool {
        matches!(self.stage, Stage::Head) && !stream.is_write_paused || !self.decoder.is_complete()
    }

    pub(super) fn advance(&mut self, stream: &mut Stream, entry: &mut dyn OrderEntry, context: &Context) {
        if !stream.input().is_empty() && take(&mut self.is_idle) {
            self.since_ns = context.now_ns;
        }
        let (status, text) = loop {
            match self.step(stream, entry, context) {
                Ok(true) => {}
                Ok(false) => return,
                Err(RequestError::Malformed) => break (400, "Invalid HTTP request received."),
                Err(RequestError::TooLarge) => break (431, "The request's headers are too large."),
            }
        };
        if !stream.is_closed && !matches!(self.stage, Stage::Responded) {
            write_status(status, context, &mut stream.output);
            if self.head.is_websocket() {
                write!(stream.output, "{VERSION_HEADER}\r\n").ok();
            }
            let headers = "content-type: text/plain; charset=utf-8\r\nconnection: close";
            write!(stream.output, "{headers}\r\ncontent-length: {}\r\n\r\n{text}", text.len()).ok();
        }
        self.stage = Stage::Head;
        stream.close();
    }

    /// Returns true if the request has reached a stage that can continue at once.
    fn step(
        &mut self,
        stream: &mut Stream,
        entry: &mut dyn OrderEntry,
        context: &Context,
    ) -> Result<bool, RequestError> {
        let was_complete = self.decoder.is_complete();
        stream.read(|input| self.decoder.decode(input, &mut self.body))?;
        let is_complete = self.decoder.is_complete();
        self.stage = match replace(&mut self.stage, Stage::Head) {
            Stage::Head | Stage::Responded if context.is_stopping => {
                stream.close();
                Stage::Head
            }
            Stage::Head => return self.read_head(stream, entry),
            Stage::OrderBody(_) if self.body.len() > BODY_BYTES_MAX => self.pass_to_application(stream, false),
            Stage::OrderBody(order) if is_complete => match entry.submit_request(&order, &self.body) {
                Some(()) => Stage::Venue(order),
                None => self.pass_to_application(stream, false),
            },
            Stage::OrderBody(_) if context.now_ns - self.since_ns > INCOMPLETE_TIMEOUT_NS => {
                self.pass_to_application(stream, false)
            }
            Stage::Reserved(order, list) => match entry.submit_reserved(&order, *list) {
                Some(()) => Stage::Venue(order),
                None => self.pass_to_application(stream, true),
            },
            Stage::Application if is_complete != was_complete || !self.body.is_empty() => {
                stream.events.push(Event::Body { part: take(&mut self.body), has_more: !is_complete });
                Stage::Application
            }
            Stage::Responded => {
                recycle(&mut self.body);
                // A close amid the body would reset the connection, and lose the response (RFC 9112, 9.6).
                if (is_complete || self.expects_continue) && !self.head.is_persistent() {
                    stream.close();
                }
                if is_complete {
                    return Ok(true);
                }
                Stage::Responded
            }
            waiting => waiting,
        };
        Ok(false)
    }

    fn read_head(&mut self, stream: &mut Stream, entry: &dyn OrderEntry) -> Result<bool, RequestError> {
        if stream.is_closed || stream.is_write_paused || stream.input().is_empty() {
            return Ok(false);
        }
        let Some(decoder) = stream.read(|input| self.head.parse(input))? else { return Ok(false) };
        self.decoder = decoder;
        if self.head.is_websocket() && self.websocket_key().is_none() {
            return Err(RequestError::Malformed);
        }
        self.expects_continue = self.head.is_http_1_1 && self.head.has_token("expect", "100-continue");
        stream.read(|input| self.decoder.decode(input, &mut self.body))?;
        self.stage = match OrderHead::read(&self.head).filter(|order| entry.route(&order.api_key).is_some()) {
            Some(order) => {
                self.request_body(stream);
                Stage::OrderBody(order)
            }
            None => self.pass_to_application(stream, false),
        };
        Ok(true)
    }

    fn pass_to_application(&mut self, stream: &mut Stream, is_counted: bool) -> Stage {
        stream.events.push(Event::Request { head: self.head.clone(), is_counted });
        stream.events.push(Event::Body { part: take(&mut self.body), has_more: !self.decoder.is_complete() });
        Stage::Application
    }

    /// Sends `100 Continue` if the client is waiting for it.
    pub fn request_body(&mut self, stream: &mut Stream) {
        if take(&mut self.expects_continue) && !stream.is_closed {
            stream.output.extend_from_slice(b"HTTP/1.1 100 Continue\r\n\r\n");
        }
    }

    pub(super) fn complete(&mut self, completion: Completion, stream: &mut Stream, context: &mut Context) {
        match (completion, replace(&mut self.stage, Stage::Responded)) {
            (Completion::Response(status, body), _) => {
                context.counts.add(status, context.now_ns - self.since_ns);
                let headers: [(&[u8], &[u8]); 2] = [(b"content-type", b"application/json"), (b"retry-after", b"1")];
                self.respond(status, &headers[..if status == 503 { 2 } else { 1 }], &body, stream, context);
            }
            (Completion::Reserved(list), Stage::Venue(order)) => self.stage = Stage::Reserved(order, list),
            _ => self.stage = self.pass_to_application(stream, true),
        }
    }

    /// Writes the response to the current request. It adds `Date`, `Content-Length` and `Connection`.
    pub fn respond(
        &mut self,
        status: u16,
        headers: &[(&[u8], &[u8])],
        body: &[u8],
        stream: &mut Stream,
        context: &Context,
    ) {
        (self.stage, self.is_idle, self.since_ns) = (Stage::Responded, true, context.now_ns);
        if stream.is_closed {
            return;
        }
        let (head, output) = (&self.head, &mut stream.output);
        write_status(status, context, output);
        for (name, value) in headers.iter().filter(|(name, _)| *name != b"content-length") {
            [*name, b": ", *value, b"\r\n"].iter().for_each(|part| output.extend_from_slice(part));
        }
        if !matches!(status, 204 | 304) {
            write!(output, "content-length: {}\r\n", body.len()).ok();
        }
        let is_last = context.is_stopping || !head.is_persistent();
        output.extend_from_slice(if is_last { b"connection: close\r\n\r\n" } else { b"\r\n" });
        if head.method() != b"HEAD" {
            output.extend_from_slice(body);
        }
    }

    /// Returns the key of a valid handshake (RFC 6455, 4.2.1).
    fn websocket_key(&self) -> Option<&[u8]> {
        let head = &self.head;
        let is_valid =
            head.method() == b"GET" && head.has_token("sec-websocket-version", "13") && self.decoder.is_complete();
        let key = head.values("sec-websocket-key").next()?;
        let is_base64 =
            key.strip_suffix(b"==")?.iter().all(|byte| byte.is_ascii_alphanumeric() || b"+/".contains(byte));
        (is_valid && is_base64 && key.len() == WEBSOCKET_KEY_BYTES).then_some(key)
    }

    pub(super) fn switch_protocols(&self, stream: &mut Stream, context: &Context) {
        let accept = derive_accept_key(self.websocket_key().unwrap_or_default());
        write_status(101, context, &mut stream.output);
        let headers = "Upgrade: websocket\r\nConnection: Upgrade";
        write!(stream.output, "{headers}\r\nSec-WebSocket-Accept: {accept}\r\n\r\n").ok();
    }
}

fn write_status(status: u16, context: &Context, output: &mut Vec<u8>) {
    let reason = StatusCode::from_u16(status).ok().and_then(|code| code.canonical_reason()).unwrap_or_default();
    write!(output, "HTTP/1.1 {status} {reason}\r\ndate: {}\r\n", context.date).ok(); // writing to a `Vec` cannot fail
}
