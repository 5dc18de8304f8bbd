//! A connection's HTTP requests. They are served one at a time, so each sees the effect of those before it.

use super::{Context, Event, LATE_REQUEST, OrderEntry, Stream, recycle};
use crate::response::{Header, JSON, Response};
use crate::websocket::{VERSION, is_valid_handshake};
use std::mem::{replace, take};
use web::limits::BODY_BYTES_MAX;
use web::request::{BodyDecoder, Head, RequestError};
use web::trading::batch::Completion;
use web::trading::http_request::OrderHead;

/// An order whose body takes longer than this passes to the application, which times it out.
const INCOMPLETE_TIMEOUT_NS: i64 = 500_000_000;
/// The status that ends a connection whose request is late (RFC 9110, 15.5.9).
const REQUEST_TIMEOUT: u16 = 408;

/// The progress of the current request.
enum Stage {
    Head,
    /// The body of a possible order is arriving.
    OrderBody(OrderHead),
    /// Its commands are in flight.
    Venue,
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
    /// True if nothing has been received since the connection or the last response.
    is_idle: bool,
    has_responded: bool,
    /// True if the connection is closed after the current response.
    is_last: bool,
    /// The time of the connection or of the last response, and then that of the request's first byte.
    since_ns: i64,
}

impl HttpClient {
    pub(super) fn new(now_ns: i64) -> Self {
        let (head, body, decoder) = (Head::default(), Vec::new(), BodyDecoder::Length(0));
        let (expects_continue, has_responded, is_last) = Default::default();
        Self {
            stage: Stage::Head,
            head,
            decoder,
            body,
            expects_continue,
            is_idle: true,
            has_responded,
            is_last,
            since_ns: now_ns,
        }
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
        matches!(self.stage, Stage::Venue)
    }

    /// Returns the time since which the connection has been idle or its request incomplete, unless the delay is the
    /// gateway's.
    pub(super) fn waiting_since_ns(&self, stream: &Stream) -> Option<i64> {
        self.needs_input(stream).then_some(self.since_ns)
    }

    /// Returns true between a response and the next request.
    pub(super) fn is_kept_alive(&self) -> bool {
        self.is_idle && self.has_responded && self.decoder.is_complete()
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
                Err(RequestError::TargetTooLong) => break (414, "The request's URL is too long."),
            }
        };
        if !stream.is_closed && !matches!(self.stage, Stage::Responded) {
            let headers: [Header; 2] = [(b"content-type", b"text/plain; charset=utf-8"), VERSION];
            let (headers, body) = (&headers[..if self.head.is_websocket() { 2 } else { 1 }], text.as_bytes());
            Response { status, headers, body, omits_body: self.head.method() == b"HEAD", is_last: true }
                .write(&context.date, &mut stream.output);
        }
        stream.report("invalid_request");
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
            Stage::OrderBody(_) if self.body.len() > BODY_BYTES_MAX => self.pass_to_application(stream),
            Stage::OrderBody(order) if is_complete => match entry.submit_request(&order, &self.body) {
                Some(()) => Stage::Venue,
                None => self.pass_to_application(stream),
            },
            Stage::OrderBody(_) if context.now_ns - self.since_ns > INCOMPLETE_TIMEOUT_NS => {
                self.pass_to_application(stream)
            }
            Stage::Application if is_complete != was_complete || !self.body.is_empty() => {
                stream.events.push(Event::Body { part: take(&mut self.body), has_more: !is_complete });
                Stage::Application
            }
            Stage::Responded => {
                recycle(&mut self.body);
                if self.is_last {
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
        if self.head.is_websocket() && !is_valid_handshake(&self.head, decoder) {
            return Err(RequestError::Malformed);
        }
        self.expects_continue = self.head.is_http_1_1 && self.head.has_token("expect", "100-continue");
        stream.read(|input| self.decoder.decode(input, &mut self.body))?;
        self.stage = match OrderHead::read(&self.head).filter(|order| entry.route(&order.api_key).is_some()) {
            Some(order) => {
                stream.has_shown_key = true;
                self.request_body(stream);
                Stage::OrderBody(order)
            }
            None => self.pass_to_application(stream),
        };
        Ok(true)
    }

    fn pass_to_application(&mut self, stream: &mut Stream) -> Stage {
        stream.events.push(Event::Request(self.head.clone()));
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
        let (status, body) = match completion {
            Completion::Response(status, body) => (status, body),
            Completion::Failure(problem) => {
                let mut body = Vec::new();
                problem.write(&mut body);
                (problem.status, body)
            }
            Completion::Result(_) => unreachable!("only the application's batches end with a result"),
        };
        context.counts.add(status, context.now_ns - self.since_ns);
        let headers: &[Header] = match status {
            401 => &[JSON, (b"www-authenticate", b"Bearer")],
            503 => &[JSON, (b"retry-after", b"1")],
            _ => &[JSON],
        };
        self.respond(status, headers, &body, stream, context);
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
        (self.stage, self.is_idle, self.has_responded, self.since_ns) = (Stage::Responded, true, true, context.now_ns);
        if stream.is_closed {
            return;
        }
        if status == REQUEST_TIMEOUT {
            stream.report(LATE_REQUEST);
        }
        self.is_last = context.is_stopping || !self.head.is_persistent() || status == REQUEST_TIMEOUT;
        let omits_body = self.head.method() == b"HEAD";
        Response { status, headers, body, omits_body, is_last: self.is_last }.write(&context.date, &mut stream.output);
    }
}
