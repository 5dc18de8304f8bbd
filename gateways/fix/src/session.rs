//! The acceptor side of the FIX session layer: sequence numbers, session messages and timeouts.
//!
//! A session sends nothing itself. For order entry, its messages go to the log first, like the client's commands, and
//! are sent with the sequence number that the log gives them. A gateway that takes the session over, on any host,
//! therefore finds every message that was sent.

mod backlog;
pub mod business_reject;
pub mod dictionary;
pub mod gap;
mod logon;
pub mod news;
pub mod reject;
pub mod resend;
mod timers;
pub mod validate;

use crate::session::backlog::Backlog;
use crate::session::dictionary::Dictionary;
use crate::session::gap::Gap;
use crate::session::reject::{Reason, Rejection};
use crate::session::validate::{Validator, Validity};
use crate::wire::frames::{MESSAGE_BYTES_MAX, is_too_long};
use crate::wire::message::{Message, Parser};
use crate::wire::route::Route;
use crate::wire::tags::{self, Tag};
use crate::wire::time::{read_time, write_time};
use crate::wire::write::{Body, CompIds};
use std::rc::Rc;

/// Maximum difference between `SendingTime` (52) and the gateway's clock.
pub(crate) const CLOCK_SKEW_NS_MAX: i64 = 120_000_000_000;

/// Maximum length of a field that a response echoes, so that the response fits in a command.
const ECHO_BYTES_MAX: usize = 1_024;

/// The next sequence numbers of a session, according to the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NextSeqNums {
    /// Next inbound sequence number.
    pub from_client: u64,
    /// Next outbound sequence number.
    pub from_venue: u64,
}

/// An outbound message that has no sequence number yet.
#[derive(Clone, Copy, Debug)]
pub struct OutboundMessage<'a> {
    /// `MsgType` (35).
    pub kind: &'a [u8],
    /// Routing fields; see [`Route`].
    pub route: &'a [(Tag, &'a [u8])],
    /// Encoded body fields.
    pub fields: &'a [u8],
    /// True if this message resets the outbound sequence number to 1.
    pub resets_sequence: bool,
}

/// Callbacks of a [`Session`]. `next_in` is the next expected inbound sequence number, after the current message.
pub trait SessionHandler {
    /// Sends a message. The handler assigns its sequence number.
    fn send(&mut self, outbound: &OutboundMessage, next_in: u64);
    /// Handles a valid application message.
    fn command(&mut self, message: &Message, next_in: u64);
    /// Resends the messages `first..=last` after everything passed to `send` so far. The range may be empty. If `last`
    /// is 0 it extends to the latest message, so that a `Logon` response, which goes first, is gap-filled too.
    fn resend(&mut self, first: u64, last: u64);
    /// Closes the connection once all output is sent.
    fn close(&mut self, reason_text: &str);
    /// Returns true while the last application message is delayed. No further message may be processed meanwhile, or
    /// the logged sequence number would skip it.
    fn is_busy(&self) -> bool {
        false
    }
    /// Called with an invalid message, just before its `Reject` is sent.
    fn on_invalid(&mut self, _message: &Message) {}
    /// Called when the client responds to the `TestRequest` with this `TestReqID` (112).
    fn on_test_response(&mut self, _id: &[u8]) {}
    /// Called when the client's `Logout` arrives, before any response is sent. `has_text` is true if it gives a reason
    /// in `Text` (58).
    fn on_logout(&mut self, _has_text: bool) {}
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// No logon yet.
    New,
    LoggedOn,
    /// The gateway has sent a `Logout` and awaits the response.
    LoggingOut {
        since_ns: i64,
    },
    Closed,
}

/// A received message with its `MsgSeqNum` (34) and its time of arrival.
#[derive(Clone, Copy)]
struct Inbound<'a> {
    message: &'a Message<'a>,
    number: u64,
    received_ns: i64,
}

/// The session layer of one connection.
pub struct Session {
    comp_ids: CompIds,
    dictionary: Rc<Dictionary>,
    validator: Validator,
    state: State,
    next_in: u64,
    /// The next outbound sequence number when the client connected.
    next_out: u64,
    heartbeat_ns: i64,
    last_received_ns: i64,
    last_sent_ns: i64,
    awaits_test_response: bool,
    gap: Gap,
    backlog: Backlog,
    is_accepted: bool,
    /// The reason for which the gateway refused the logon or logged the client out.
    logout_reason: Option<Box<str>>,
    /// Start of the trading day if this is its first logon, which resets both sequence numbers; otherwise 0.
    day_began_ns: i64,
    /// The next outbound message is number 1, without `ResetSeqNumFlag` (141): both sides know the schedule.
    resets_next_outbound: bool,
    /// The sequence numbers predate a restore, so the client's numbers may be higher.
    is_stale: bool,
    parser: Parser,
    body: Vec<u8>,
}

impl Session {
    /// Creates a session that awaits a `Logon`.
    pub fn new(comp_ids: CompIds, dictionary: Rc<Dictionary>, next: NextSeqNums, now_ns: i64) -> Self {
        Self {
            comp_ids,
            dictionary,
            validator: Validator::default(),
            state: State::New,
            next_in: next.from_client,
            next_out: next.from_venue,
            heartbeat_ns: 0,
            last_received_ns: now_ns,
            last_sent_ns: now_ns,
            awaits_test_response: false,
            gap: Gap::default(),
            backlog: Backlog::default(),
            is_accepted: false,
            logout_reason: None,
            day_began_ns: 0,
            resets_next_outbound: false,
            is_stale: false,
            parser: Parser::default(),
            body: Vec::new(),
        }
    }

    /// Makes the coming logon perform the scheduled daily sequence reset.
    pub fn begin_day(&mut self, began_ns: i64) {
        self.day_began_ns = began_ns;
    }

    /// Corrects the outbound sequence number against which the coming logon is checked.
    pub fn set_next_out(&mut self, next_out: u64) {
        self.next_out = next_out;
    }

    /// Requires a sequence reset at the next logon, because the venue was restored from a backup.
    pub fn mark_stale(&mut self) {
        self.is_stale = true;
    }

    /// Returns true if the next inbound message is one that the client has to resend.
    pub fn awaits_resend(&self) -> bool {
        self.gap.is_requested(self.next_in)
    }

    /// Returns true if the client is logged on.
    pub fn is_logged_on(&self) -> bool {
        self.state == State::LoggedOn
    }

    /// Returns the next expected inbound sequence number. The number in the log is only updated with the next command,
    /// so after heartbeats it may be lower than this one.
    pub fn next_in(&self) -> u64 {
        self.next_in
    }

    /// Returns true if no logon has been processed yet.
    pub fn is_new(&self) -> bool {
        self.state == State::New
    }

    /// Returns true once a logon was accepted, even after the session has ended.
    pub fn is_accepted(&self) -> bool {
        self.is_accepted
    }

    /// Returns true while the gateway awaits the response to its `Logout`.
    pub fn is_logging_out(&self) -> bool {
        matches!(self.state, State::LoggingOut { .. })
    }

    /// Returns the reason for which the gateway refused the logon or logged the client out, for the gateway's log.
    pub fn logout_reason(&self) -> Option<&str> {
        self.logout_reason.as_deref()
    }

    /// Processes a message whose `BodyLength` and `CheckSum` are valid.
    pub fn receive(&mut self, bytes: &[u8], now_ns: i64, handler: &mut impl SessionHandler) {
        (self.last_received_ns, self.awaits_test_response) = (now_ns, false);
        self.process(bytes, now_ns, handler);
        self.process_queued(handler);
    }

    /// Processes queued out-of-order messages that are now in sequence. Call it when the handler is no longer busy.
    pub fn process_queued(&mut self, handler: &mut impl SessionHandler) {
        while self.is_logged_on() && !handler.is_busy() {
            match self.gap.take(self.next_in) {
                None => break,
                Some(early) if early.bytes.is_empty() => self.next_in += 1,
                Some(early) => self.process(&early.bytes, early.received_ns, handler),
            }
        }
    }

    /// Handles garbled bytes. They are ignored, except before the logon, or if a resent message is too long.
    pub fn garbled(&mut self, bytes: &[u8], now_ns: i64, handler: &mut impl SessionHandler) {
        if self.state == State::New {
            self.end("the first message is not a Logon", handler);
        } else if self.awaits_resend() && is_too_long(bytes) {
            // The first time, its length may have been corrupted. Now no resend can fill the gap.
            let text = format!("BodyLength (9) exceeds {MESSAGE_BYTES_MAX}; replace that message with a gap fill");
            self.log_out(&text, now_ns, handler);
        }
    }

    /// Sends a `Logout` and starts waiting for the client's response.
    pub fn log_out(&mut self, text: &str, now_ns: i64, handler: &mut impl SessionHandler) {
        if self.state == State::LoggedOn {
            self.state = State::LoggingOut { since_ns: now_ns };
            self.record_logout_reason(text);
            self.send(tags::LOGOUT, handler, |body| {
                if !text.is_empty() {
                    body.field(tags::TEXT, text.as_bytes());
                }
            });
        }
    }

    /// Keeps the first reason for which the gateway ends the session.
    fn record_logout_reason(&mut self, text: &str) {
        let outcome = if self.is_accepted { "logged out" } else { "the logon was refused" };
        self.logout_reason.get_or_insert_with(|| format!("{outcome}: {text}").into());
    }

    /// Processes a message that arrived at `received_ns`, which is in the past if it was queued.
    fn process(&mut self, bytes: &[u8], received_ns: i64, handler: &mut impl SessionHandler) {
        let mut parser = std::mem::take(&mut self.parser);
        match parser.read(bytes) {
            Some(message) => self.process_message(&message, received_ns, handler),
            None => self.garbled(bytes, received_ns, handler),
        }
        self.parser = parser;
    }

    fn process_message(&mut self, message: &Message, received_ns: i64, handler: &mut impl SessionHandler) {
        let kind = message.kind();
        match self.state {
            State::Closed => {}
            State::New => self.log_on(message, handler),
            State::LoggingOut { .. } if kind != tags::LOGOUT && kind != tags::RESEND_REQUEST => {}
            _ if message.get(tags::BEGIN_STRING) != Some(&self.comp_ids.version) => {
                self.log_out_on_error("Incorrect BeginString", handler);
            }
            _ => match message.number(tags::MSG_SEQ_NUM) {
                Some(number) => self.process_numbered(Inbound { message, number, received_ns }, handler),
                None => self.log_out_on_error("MsgSeqNum (34) is missing or not a number", handler),
            },
        }
    }

    fn process_numbered(&mut self, inbound: Inbound, handler: &mut impl SessionHandler) {
        let Inbound { message, number, received_ns } = inbound;
        let resets_sequence = message.is_set(tags::RESET_SEQ_NUM) && number == 1;
        match message.kind() {
            tags::LOGOUT => {
                self.next_in += u64::from(number == self.next_in);
                handler.on_logout(message.get(tags::TEXT).is_some());
                if self.is_logged_on() {
                    self.send(tags::LOGOUT, handler, |_| {});
                }
                self.end("the client has logged out", handler);
            }
            tags::LOGON if resets_sequence => {
                if self.validated(inbound, handler).is_some() {
                    self.on_reset_logon(message, number, handler);
                }
            }
            tags::SEQUENCE_RESET if !message.is_set(tags::GAP_FILL) => self.on_sequence_reset(inbound, handler),
            tags::RESEND_REQUEST => self.on_resend_request(inbound, handler),
            _ if number > self.next_in => self.queue_early(number, message.bytes(), received_ns, handler),
            _ if number < self.next_in && !message.is_set(tags::POSS_DUP) => self.on_seq_num_too_low(number, handler),
            _ => self.process_in_sequence(inbound, handler),
        }
    }

    /// Processes the expected message, or validates and drops a duplicate.
    fn process_in_sequence(&mut self, inbound: Inbound, handler: &mut impl SessionHandler) {
        let Inbound { message, number, .. } = inbound;
        let is_next = number == self.next_in;
        self.next_in += u64::from(is_next);
        let Some(validity) = self.validated(inbound, handler).filter(|_| is_next) else { return };
        match message.kind() {
            tags::TEST_REQUEST => {
                let test_req_id = message.get(tags::TEST_REQ_ID).unwrap_or_default();
                if test_req_id.len() > ECHO_BYTES_MAX {
                    return self.reject(message, number, Reason::ValueIncorrect.of(tags::TEST_REQ_ID), handler);
                }
                self.send(tags::HEARTBEAT, handler, |body| body.field(tags::TEST_REQ_ID, test_req_id));
            }
            tags::HEARTBEAT => handler.on_test_response(message.get(tags::TEST_REQ_ID).unwrap_or_default()),
            tags::REJECT | tags::BUSINESS_REJECT => {} // responding to a reject could loop forever
            tags::SEQUENCE_RESET => match message.number(tags::NEW_SEQ_NO) {
                Some(next) if next > number => {
                    self.next_in = next;
                    self.gap.skip_to(next);
                }
                _ => self.reject(message, number, Reason::ValueIncorrect.of_message(), handler),
            },
            tags::LOGON => self.log_out_on_error("The session is already logged on", handler),
            _ if validity == Validity::Unsupported => self.reject_unsupported(message, handler),
            _ => handler.command(message, self.next_in),
        }
    }

    /// Validates a message, and sends a `Reject` if it is invalid.
    fn validated(&mut self, inbound: Inbound, handler: &mut impl SessionHandler) -> Option<Validity> {
        let Inbound { message, number, received_ns } = inbound;
        let validated = self.check(message, received_ns);
        if let Err(rejection) = validated {
            self.reject(message, number, rejection, handler);
            if matches!(rejection.reason, Reason::CompIdProblem | Reason::SendingTimeProblem) {
                self.record_logout_reason(&self.describe(message, rejection, received_ns));
                self.log_out_on_error("", handler);
            }
        }
        validated.ok()
    }

    fn check(&mut self, message: &Message, received_ns: i64) -> Result<Validity, Rejection> {
        let validity = self.validator.validate(message, &self.dictionary)?;
        let sending = message.get(tags::SENDING_TIME);
        if !self.has_comp_ids(message) {
            return Err(Reason::CompIdProblem.of_message());
        }
        if !is_sending_time_valid(sending, received_ns - self.backlog.delay_ns(received_ns), received_ns) {
            return Err(Reason::SendingTimeProblem.of_message());
        }
        // A gap fill replaces many messages, and some engines give it no `OrigSendingTime`.
        if message.is_set(tags::POSS_DUP) && message.kind() != tags::SEQUENCE_RESET {
            let original = message.get(tags::ORIG_SENDING_TIME);
            let original = original.ok_or(Reason::RequiredTagMissing.of(tags::ORIG_SENDING_TIME))?;
            if read_time(original) > sending.and_then(read_time) {
                return Err(Reason::SendingTimeProblem.of_message());
            }
        }
        Ok(validity)
    }

    /// Describes an invalid message for the gateway's log. Only a valid `SendingTime` is quoted, because other values
    /// may hold a password.
    fn describe(&self, message: &Message, rejection: Rejection, received_ns: i64) -> String {
        let text = rejection.reason.text();
        match (rejection.tag, message.get(tags::SENDING_TIME).and_then(read_time)) {
            (Some(tag), _) => format!("{text}: tag {tag}, in {}", self.dictionary.version),
            (None, Some(sent_ns)) if rejection.reason == Reason::SendingTimeProblem => {
                let [sent, now] = [sent_ns, received_ns].map(|time_ns| write_time(time_ns).escape_ascii().to_string());
                format!("{text}: SendingTime (52) is {sent}, and the gateway's clock shows {now} UTC")
            }
            _ => text.into(),
        }
    }

    fn has_comp_ids(&self, message: &Message) -> bool {
        message.get(tags::SENDER_COMP_ID) == Some(&self.comp_ids.target)
            && message.get(tags::TARGET_COMP_ID) == Some(&self.comp_ids.sender)
    }

    /// Handles a `SequenceReset` in reset mode, whatever its own number is. Queued messages are discarded.
    fn on_sequence_reset(&mut self, inbound: Inbound, handler: &mut impl SessionHandler) {
        let Inbound { message, number, .. } = inbound;
        if self.validated(inbound, handler).is_none() {
            return;
        }
        match message.number(tags::NEW_SEQ_NO) {
            Some(next) if next >= self.next_in => (self.next_in, self.gap) = (next, Gap::default()),
            _ => self.reject(message, number, Reason::ValueIncorrect.of_message(), handler),
        }
    }

    /// Serves a `ResendRequest` whatever its number is. Otherwise both sides could wait for each other's resend.
    fn on_resend_request(&mut self, inbound: Inbound, handler: &mut impl SessionHandler) {
        let Inbound { message, number, received_ns } = inbound;
        let is_early = number > self.next_in;
        self.next_in += u64::from(number == self.next_in);
        if self.validated(inbound, handler).is_some() {
            let bound = |tag| message.number(tag).unwrap_or_default();
            match (bound(tags::BEGIN_SEQ_NO).max(1), bound(tags::END_SEQ_NO)) {
                (first, last) if last == 0 || first <= last => handler.resend(first, last),
                _ => self.reject(message, number, Reason::ValueIncorrect.of(tags::END_SEQ_NO), handler),
            }
        }
        if is_early && self.is_logged_on() {
            self.queue_early(number, &[], received_ns, handler);
        }
    }

    fn queue_early(&mut self, number: u64, bytes: &[u8], received_ns: i64, handler: &mut impl SessionHandler) {
        self.gap.queue(number, bytes, received_ns);
        if self.gap.must_request(self.next_in, number, self.last_received_ns) {
            self.request_resend(handler);
        }
    }

    fn request_resend(&mut self, handler: &mut impl SessionHandler) {
        let next_in = self.next_in;
        self.send(tags::RESEND_REQUEST, handler, |body| {
            body.number(tags::BEGIN_SEQ_NO, next_in);
            body.field(tags::END_SEQ_NO, b"0");
        });
    }

    fn on_seq_num_too_low(&mut self, number: u64, handler: &mut impl SessionHandler) {
        self.log_out_on_error(&format!("MsgSeqNum too low, expecting {} but received {number}", self.next_in), handler);
    }

    /// Logs out because of the message just received.
    fn log_out_on_error(&mut self, text: &str, handler: &mut impl SessionHandler) {
        self.log_out(text, self.last_received_ns, handler);
    }

    fn reject(&mut self, message: &Message, number: u64, rejection: Rejection, handler: &mut impl SessionHandler) {
        if message.kind() == tags::REJECT {
            return; // responding could loop forever
        }
        let Rejection { reason, tag } = rejection;
        let code = (reason as u8).to_string();
        let reasons = self.dictionary.field(tags::SESSION_REJECT_REASON).map_or(&[][..], |field| &field.values);
        let is_known = reasons.iter().any(|known| **known == *code.as_bytes());
        handler.on_invalid(message);
        self.send_routed(tags::REJECT, Route::reply_to(message, ECHO_BYTES_MAX).fields(), false, handler, |body| {
            body.number(tags::REF_SEQ_NUM, number);
            body.field(tags::TEXT, reason.text().as_bytes());
            if let Some(tag) = tag {
                body.field(tags::REF_TAG_ID, tag.to_string().as_bytes());
            }
            if can_echo(message.kind()) {
                body.field(tags::REF_MSG_TYPE, message.kind());
            }
            if is_known {
                body.field(tags::SESSION_REJECT_REASON, code.as_bytes());
            }
        });
    }

    /// Rejects a valid message type that the gateway does not support.
    fn reject_unsupported(&mut self, message: &Message, handler: &mut impl SessionHandler) {
        self.send_routed(
            tags::BUSINESS_REJECT,
            Route::reply_to(message, ECHO_BYTES_MAX).fields(),
            false,
            handler,
            |body| {
                business_reject::write_unsupported(message, None, body);
            },
        );
    }

    fn end(&mut self, reason_text: &str, handler: &mut impl SessionHandler) {
        self.state = State::Closed;
        handler.close(reason_text);
    }

    fn send(&mut self, kind: &[u8], handler: &mut impl SessionHandler, fill: impl FnOnce(&mut Body)) {
        self.send_routed(kind, &[], false, handler, fill);
    }

    fn send_routed(
        &mut self,
        kind: &[u8],
        route: &[(Tag, &[u8])],
        resets_sequence: bool,
        handler: &mut impl SessionHandler,
        fill: impl FnOnce(&mut Body),
    ) {
        let resets_sequence = std::mem::take(&mut self.resets_next_outbound) || resets_sequence;
        self.body.clear();
        fill(&mut Body::new(&mut self.body));
        handler.send(&OutboundMessage { kind, route, fields: &self.body, resets_sequence }, self.next_in);
    }
}

/// Returns true if a `SendingTime` is acceptable for a message that arrived between these two times.
fn is_sending_time_valid(sending: Option<&[u8]>, earliest_ns: i64, latest_ns: i64) -> bool {
    let accepted = earliest_ns - CLOCK_SKEW_NS_MAX..=latest_ns + CLOCK_SKEW_NS_MAX;
    sending.and_then(read_time).is_some_and(|time_ns| accepted.contains(&time_ns))
}

fn can_echo(value: &[u8]) -> bool {
    (1..=ECHO_BYTES_MAX).contains(&value.len())
}
