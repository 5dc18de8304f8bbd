//! Client state derived from the log: its orders, and the mapping from events to sequence numbers.

use crate::client::annotation::{Annotation, gateway_message};
use crate::client::copy_positions::CopyPositions;
use crate::client::cursor::LogCursor;
use crate::client::delivery::Delivery;
use crate::client::numbering::{NumberSpan, end_span};
use crate::client::resend_cache::ResendCache;
use crate::session::resend::SentMessage;
use crate::trading::commands::{NumbersSet, decode_cancel_on_disconnect, fix_fields, numbers_set, resets_sequence};
use crate::trading::orders::Orders;
use crate::trading::report::{MissingData, ReportGenerator};
use engine::index::Secret;
use engine::order_state::Order;
use engine::rows::EventRow;
use gateways::instruments::Instruments;
use messages::administered_codec;
use recorder::checkpoint::SessionCheckpoint;
use recorder::encoding::{Decoder, Encoder};
use recorder::gateway_state::GatewayState;

/// The first byte of a checkpoint. Snapshots and event logs store checkpoints, so every format must stay readable.
const CHECKPOINT_FORMAT: u8 = 1;
/// The first byte of an optional section in front of a checkpoint, for a drop copy or a session that an operator has
/// renumbered.
const POSITIONS_SECTION: u8 = 128;
/// The first byte of an optional section in front of all others, with what a renumbering has kept.
const RENUMBERING_SECTION: u8 = 129;

/// A client's state as of one session event. A gateway keeps it for the client's next connection. A recorder derives
/// the same state with [`GatewayState`], and stores it in the session's checkpoints.
pub struct SessionState {
    cursor: LogCursor,
    /// The latest outbound messages.
    pub resend_cache: ResendCache,
    /// The reports that the client is known to have.
    pub(super) delivery: Delivery,
    /// How far each source has been copied, if the session is a drop copy.
    pub copies: CopyPositions,
    /// Number of the event with which the outbound sequence began.
    pub sequence_start: u64,
    /// `MsgSeqNum` (34) of the `sequence_start` event: 1, unless that event is an operator's reset.
    first_number: u64,
    /// The numbers before `sequence_start` that can still be resent, in ascending order.
    earlier_spans: Vec<NumberSpan>,
    /// Time at which the inbound sequence began.
    pub(super) inbound_start_ns: i64,
    /// Time of the `sequence_start` event; 0 until it is applied.
    pub sequence_start_ns: i64,
    /// The value of [`Profile::cancel_after_ns`](crate::client::Profile) last sent to the node.
    pub cancel_after_ns: i64,
    secret: Secret,
}

impl SessionState {
    /// Creates the state before the first event. For `secret` see [`Orders::new`].
    pub fn new(secret: Secret) -> Self {
        Self::at(LogCursor::first(secret), Delivery::default(), secret)
    }

    /// Reads a recorder's [`SessionCheckpoint`]. Returns None if it is malformed or has another format.
    pub fn from_checkpoint(checkpoint: &[u8], secret: Secret) -> Option<Self> {
        let SessionCheckpoint { last_event, orders, gateway, .. } = SessionCheckpoint::decode(checkpoint)?;
        if gateway.is_empty() {
            return Some(Self::resume(last_event + 1, orders.iter().map(|order| order.now), secret));
        }
        Self::read(&gateway, secret)
    }

    fn at(cursor: LogCursor, delivery: Delivery, secret: Secret) -> Self {
        let mut resend_cache = ResendCache::default();
        resend_cache.skip(cursor.next_event - 1);
        Self {
            cursor,
            resend_cache,
            delivery,
            copies: CopyPositions::default(),
            sequence_start: 1,
            first_number: 1,
            earlier_spans: Vec::new(),
            inbound_start_ns: 0,
            sequence_start_ns: 0,
            cancel_after_ns: 0,
            secret,
        }
    }

    /// Returns the first event that a resend or a sequence reset may still need; None if every report is confirmed.
    pub fn first_unconfirmed(&self) -> Option<u64> {
        self.delivery.first_unconfirmed()
    }

    /// Returns the client's orders.
    pub fn orders(&self) -> &Orders {
        &self.cursor.orders
    }

    /// Returns the number of the next event.
    pub fn next_event(&self) -> u64 {
        self.cursor.next_event
    }

    /// Returns the `MsgSeqNum` (34) of the next outbound message.
    pub fn next_number(&self) -> u64 {
        self.number_of(self.cursor.next_event)
    }

    /// Returns the `MsgSeqNum` (34) of an event whose message can be resent.
    pub(super) fn number_of(&self, event: u64) -> u64 {
        match event.checked_sub(self.sequence_start) {
            Some(distance) => self.first_number + distance,
            None => self.earlier_spans.iter().find_map(|span| span.number_of(event)).unwrap_or_default(),
        }
    }

    /// Returns the span that has this sequence number, or the next one if an operator has skipped the number.
    pub(super) fn span_from(&self, number: u64) -> NumberSpan {
        let current =
            NumberSpan { first_event: self.sequence_start, first_number: self.first_number, last_number: u64::MAX };
        self.earlier_spans.iter().copied().find(|span| number <= span.last_number).unwrap_or(current)
    }

    /// Returns true if message 1 may be other than a `Logon`.
    pub(super) fn is_renumbered(&self) -> bool {
        self.first_number == 0 || !self.earlier_spans.is_empty()
    }

    /// Returns the last event that may be a report.
    pub fn last_report(&self) -> u64 {
        self.delivery.last_report()
    }

    /// Returns the position before the session's first event.
    pub(super) fn first_cursor(&self) -> LogCursor {
        LogCursor::first(self.secret)
    }

    pub(super) fn into_cursor(self) -> LogCursor {
        self.cursor
    }

    /// Applies the next event and calls `on_message` with its message. `command` is the session's own command that
    /// caused the event.
    pub fn apply(
        &mut self,
        event: &EventRow,
        command: &[u8],
        reporter: &mut ReportGenerator,
        instruments: &Instruments,
        on_message: impl FnOnce(&SentMessage),
    ) -> Result<(), MissingData> {
        let report = self.cursor.apply(event, command, reporter, instruments)?;
        let number = self.record_applied(event, command);
        self.resend_cache.push(self.cursor.next_event - 1, event.time_ns, &report);
        on_message(&report.sent(number, event.time_ns));
        Ok(())
    }

    /// Applies the next event without formatting or caching its message.
    pub fn skip(&mut self, event: &EventRow, command: &[u8]) {
        self.cursor.skip(event, command);
        self.record_applied(event, command);
        self.resend_cache.skip(self.cursor.next_event - 1);
    }

    /// Accounts for the event just applied, and returns the sequence number of its message.
    fn record_applied(&mut self, event: &EventRow, command: &[u8]) -> u64 {
        let event_number = self.cursor.next_event - 1;
        self.delivery.apply(event_number, event, command);
        if u16::from(event.kind) == administered_codec::SBE_TEMPLATE_ID {
            let annotation = gateway_message(event, command).and_then(|(annotation, _)| annotation);
            if let Some(annotation) = annotation {
                self.copies.apply(annotation);
            }
            if resets_sequence(command) {
                self.begin_sequence(annotation, numbers_set(command), event.time_ns);
            }
            self.cancel_after_ns = decode_cancel_on_disconnect(command).unwrap_or(self.cancel_after_ns);
        }
        if event_number == 1 {
            (self.sequence_start_ns, self.inbound_start_ns) = (event.time_ns, event.time_ns);
        }
        self.number_of(event_number)
    }

    /// Accounts for the sequence reset just applied.
    fn begin_sequence(&mut self, annotation: Option<Annotation>, set: Option<NumbersSet>, time_ns: i64) {
        let event = self.cursor.next_event - 1;
        let ended = NumberSpan { last_number: self.number_of(event).saturating_sub(1), ..self.span_from(u64::MAX) };
        self.first_number = match annotation {
            Some(Annotation::NextOut(0)) => ended.last_number,
            Some(Annotation::NextOut(next)) => next - 1,
            _ => 1,
        };
        (self.sequence_start, self.sequence_start_ns) = (event, time_ns);
        match set {
            Some(_) => end_span(&mut self.earlier_spans, ended, self.first_number + 1),
            None => self.earlier_spans.clear(),
        }
        if set.is_none_or(|set| set.outbound) {
            self.delivery.reset(event);
        }
        if set.is_none_or(|set| set.inbound) {
            self.inbound_start_ns = time_ns;
        }
    }
}

impl GatewayState for SessionState {
    fn is_from_gateway(command: &[u8]) -> bool {
        !fix_fields(command).is_empty()
    }

    fn resume(next_event: u64, orders: impl Iterator<Item = Order>, secret: Secret) -> Self {
        let cursor = LogCursor { orders: Orders::of_live(orders, secret), next_event };
        Self::at(cursor, Delivery::after_unknown_events(next_event - 1), secret)
    }

    fn apply(&mut self, event: &EventRow, command: &[u8]) {
        self.skip(event, command);
    }

    fn write(&self, out: &mut Vec<u8>) {
        if !self.earlier_spans.is_empty() || self.inbound_start_ns != self.sequence_start_ns {
            out.push(RENUMBERING_SECTION);
            Encoder(out).signed(self.inbound_start_ns);
            Encoder(out).count(self.earlier_spans.len());
            self.earlier_spans.iter().for_each(|span| span.write(&mut Encoder(out)));
        }
        if self.first_number != 1 || !self.copies.is_empty() {
            out.push(POSITIONS_SECTION);
            Encoder(out).unsigned(self.first_number);
            self.copies.write(&mut Encoder(out));
        }
        out.push(CHECKPOINT_FORMAT);
        let out = &mut Encoder(out);
        [self.cursor.next_event, self.sequence_start].into_iter().for_each(|event| out.unsigned(event));
        [self.sequence_start_ns, self.cancel_after_ns].into_iter().for_each(|time_ns| out.signed(time_ns));
        self.delivery.write(out);
        self.cursor.orders.write(out);
    }

    fn write_comparable(&self, out: &mut Vec<u8>) {
        self.cursor.orders.write_comparable(&mut Encoder(out));
    }

    fn read(bytes: &[u8], secret: Secret) -> Option<Self> {
        let (inbound_start_ns, earlier_spans, bytes) = match bytes.strip_prefix(&[RENUMBERING_SECTION]).map(Decoder) {
            Some(mut input) => (Some(input.signed()?), input.list(NumberSpan::read)?, input.0),
            None => (None, Vec::new(), bytes),
        };
        let (first_number, copies, bytes) = match bytes.strip_prefix(&[POSITIONS_SECTION]).map(Decoder) {
            Some(mut input) => (input.unsigned()?, CopyPositions::read(&mut input)?, input.0),
            None => (1, CopyPositions::default(), bytes),
        };
        let input = &mut Decoder(bytes.strip_prefix(&[CHECKPOINT_FORMAT])?);
        let (next_event, sequence_start) = (input.unsigned()?, input.unsigned()?);
        let (sequence_start_ns, cancel_after_ns, delivery) = (input.signed()?, input.signed()?, Delivery::read(input)?);
        let cursor = LogCursor { orders: Orders::read(input, secret)?, next_event };
        let is_valid = input.0.is_empty() && (1..=next_event).contains(&sequence_start);
        is_valid.then(|| Self {
            copies,
            sequence_start,
            first_number,
            earlier_spans,
            inbound_start_ns: inbound_start_ns.unwrap_or(sequence_start_ns),
            sequence_start_ns,
            cancel_after_ns,
            ..Self::at(cursor, delivery, secret)
        })
    }
}
