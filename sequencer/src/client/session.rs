//! Client state of one session: numbers commands, buffers them until they are acknowledged, decodes responses, and
//! decides when to resend and when to report an error. Frames leave through [`FrameOutput`]; the caller supplies
//! messages and the time.

use super::credit::Credit;
use super::error::SessionError;
use super::missed::{LastEvent, Missed};
use super::pending_commands::PendingCommands;
use super::reply::Reply;
use super::response_rows::{closed_row, outcome_row};
use super::rows::RowSink;
use super::{CORRELATION_ID_MIN, FrameOutput, Logon};
use crate::egress::envelope::{EVENT_HEADER_BYTES, Envelope};
use crate::log::frame::{CommandFields, MESSAGE_HEADER_BYTES, MessageHeader, NEW_ORDER_BODY_BYTES, aligned};
use crate::session::drop_copies::CopyPosition;
use crate::short_frames;
use crate::throttle::message::{Priority, Throttle, UNLIMITED};
use engine::limits::COMMAND_BODY_BYTES_MAX;
use engine::message;
use engine::rows::{CommandRow, EventRow, encode_command};
use messages::outcome_kind::OutcomeKind;
use messages::refusal_reason::RefusalReason;
use messages::session_end::SessionEnd;
use messages::{
    ReadBuf, challenge_codec, event_codec, outcome_codec, query_outcome_codec, refused_codec, reply_codec,
    session_closed_codec, throttle_codec,
};
use prefetch::{lines_ahead, prefetch};
use std::collections::BTreeSet;

/// Length of the shortest egress frame, which bounds the number of frames in a message.
pub const EGRESS_FRAME_BYTES_MIN: usize = 16;

/// Delay before a client resends commands that the node refused for lack of capacity.
pub const RESEND_DELAY_NS: i64 = 20_000_000;

/// Time without a response after which a client resends all pending commands. It doubles with each retry.
pub const RESPONSE_TIMEOUT_NS: i64 = 1_000_000_000;

/// Retries before the client reports the outcome as unknown, which is 31 s after the last response.
pub const TIMEOUT_RETRIES_MAX: u32 = 4;

const QUERY_BYTES: usize = MESSAGE_HEADER_BYTES + query_outcome_codec::SBE_BLOCK_LENGTH as usize;

/// A scheduled resend of all commands starting at `from`.
#[derive(Clone, Copy)]
struct ScheduledResend {
    from: u64,
    due_ns: i64,
}

/// Client state of one session.
pub struct ClientSession {
    id: u32,
    epoch: u32,
    window: u64,
    /// The numbers that the node's throttle allows.
    pub credit: Credit,
    next_number: u64,
    acked_through: u64,
    pending: PendingCommands,
    /// Pending numbers that a query has closed out of order: they will never be executed. A number that is also in
    /// `queried` is being queried again, because a crash may have removed the first query from the log.
    closed: BTreeSet<u64>,
    /// Numbers with an outstanding outcome query.
    queried: BTreeSet<u64>,
    scheduled_resend: Option<ScheduledResend>,
    /// Time of the last response or retry; `None` while nothing is pending.
    last_response_ns: Option<i64>,
    timeout_retries: u32,
    error: Option<SessionError>,
    /// The session has logged off.
    ended: bool,
    last_event: LastEvent,
    missed: Option<Missed>,
    /// The session's position in its drop copies. Updated as each copy is read.
    pub copies: CopyPosition,
    /// True if the log numbers events.
    has_event_numbers: bool,
    /// The last full event. It is kept between reads, because a message may be read frame by frame.
    base: Envelope,
}

impl ClientSession {
    /// Creates the state for a new logon whose client wants only new events.
    pub fn new(logon: Logon) -> Self {
        Self {
            id: logon.session,
            epoch: logon.epoch,
            window: logon.window,
            credit: Credit::default(),
            next_number: logon.next_number,
            acked_through: logon.next_number - 1,
            pending: PendingCommands::default(),
            closed: BTreeSet::new(),
            queried: BTreeSet::new(),
            scheduled_resend: None,
            last_response_ns: None,
            timeout_retries: 0,
            error: None,
            ended: false,
            last_event: last_event_before(&logon),
            missed: None,
            copies: CopyPosition::default(),
            has_event_numbers: logon.next_event != 0,
            base: Envelope::default(),
        }
    }

    /// Creates the state for a new logon whose client has all events up to `last_event`.
    pub fn with_last_event(logon: Logon, last_event: LastEvent) -> Self {
        Self { missed: last_event.missed(logon.next_event, logon.relaxed_epoch), ..Self::new(logon) }
    }

    /// Returns the last event delivered over this connection or before it.
    pub fn last_event(&self) -> LastEvent {
        self.last_event
    }

    /// Takes the range of events missed before this connection. They precede all events read from here on.
    pub fn take_missed(&mut self) -> Option<Missed> {
        self.missed.take()
    }

    /// Returns the session id.
    pub fn id(&self) -> u32 {
        self.id
    }

    /// Returns the session epoch of this logon.
    pub fn epoch(&self) -> u32 {
        self.epoch
    }

    /// Returns the number of the next command.
    pub fn next_number(&self) -> u64 {
        self.next_number
    }

    /// Returns the command number up to which every command has its response.
    pub fn acked_through(&self) -> u64 {
        self.acked_through
    }

    /// Returns true if the session has logged off, so that further commands would be neither accepted nor
    /// acknowledged.
    #[inline]
    pub fn is_ended(&self) -> bool {
        self.ended
    }

    /// Returns the number of commands that may be sent before the window is full.
    pub fn window_remaining(&self) -> u64 {
        self.window.saturating_sub(self.next_number - 1 - self.acked_through)
    }

    /// Returns the number of commands of this priority that the node's throttle allows.
    #[inline]
    pub fn credit_remaining(&self, priority: Priority) -> u64 {
        self.credit.remaining(priority, self.next_number)
    }

    /// Applies a `Throttle` for this session.
    pub fn on_throttle(&mut self, throttle: Throttle) {
        if throttle.session == self.id {
            self.credit.set_limits(throttle.limit, throttle.reserve_limit, self.next_number);
        }
    }

    /// Returns the bytes of the commands that await a response.
    #[inline]
    pub fn pending_bytes(&self) -> usize {
        self.pending.len_bytes()
    }

    /// Returns true if an error is pending.
    #[inline]
    pub fn has_error(&self) -> bool {
        self.error.is_some()
    }

    /// Takes the pending error.
    #[inline]
    pub fn take_error(&mut self) -> Option<SessionError> {
        self.error.take()
    }

    /// Resumes after a new logon and resends every pending command. Fails if the log has lost acknowledged commands.
    /// The log may also have lost the query that closed a number, so closed numbers are queried again, and their
    /// outcome rows are delivered again.
    pub fn resume(&mut self, logon: Logon, out: &mut impl FrameOutput) -> Result<(), SessionError> {
        if logon.next_number <= self.acked_through {
            return Err(SessionError::Lost { first: logon.next_number, last: self.acked_through });
        }
        self.epoch = logon.epoch;
        self.window = logon.window;
        self.credit.set_limits(UNLIMITED, UNLIMITED, self.next_number);
        self.scheduled_resend = None;
        self.error = None;
        self.last_response_ns = None;
        self.timeout_retries = 0;
        self.queried.extend(&self.closed);
        let missed = self.last_event.missed(logon.next_event, logon.relaxed_epoch);
        self.missed = match (self.missed, missed) {
            (Some(earlier), Some(Missed { last, .. })) => Some(Missed { last, ..earlier }),
            (earlier, missed) => missed.or(earlier),
        };
        self.last_event = last_event_before(&logon);
        self.has_event_numbers = logon.next_event != 0;
        self.resend(self.acked_through + 1, out);
        Ok(())
    }

    /// Numbers and sends rows until the window is full. Returns how many were taken.
    pub fn send_rows(&mut self, rows: &[CommandRow], out: &mut impl FrameOutput) -> usize {
        let count = rows.len().min(usize::try_from(self.window_remaining()).unwrap_or(usize::MAX));
        // Encode all rows before reading the first: reading a body right after writing it field by field stalls the
        // processor.
        for row in &rows[..count] {
            self.pending.push(COMMAND_BODY_BYTES_MAX, |body| encode_command(row, body));
        }
        for (number, body) in (self.next_number..).zip(self.pending.iter_from(self.pending.count() - count)) {
            // With a constant length, the checksum and the copy need no loop.
            match <&[u8; NEW_ORDER_BODY_BYTES]>::try_from(body) {
                Ok(fixed) => out.push_command(&self.fields(number), fixed),
                Err(_) => out.push_command(&self.fields(number), body),
            }
        }
        self.next_number += count as u64;
        count
    }

    /// Numbers and sends one command. The window must not be full.
    #[inline]
    pub fn send(&mut self, body: &[u8], out: &mut impl FrameOutput) {
        out.push_command(&self.fields(self.next_number), body);
        self.pending.push(body.len(), |buffer| {
            buffer.copy_from_slice(body);
            body.len()
        });
        self.next_number += 1;
    }

    /// Queries the outcome of a command. The response is an event row of template `Outcome`; "not executed" closes the
    /// number permanently. Returns false if the number has not been used yet.
    pub fn query(&mut self, number: u64, out: &mut impl FrameOutput) -> bool {
        let is_used = (1..self.next_number).contains(&number);
        if is_used {
            self.queried.insert(number);
            self.push_query(number, out);
        }
        is_used
    }

    /// Sends the resends that are due. Call it periodically. Returns true if it sent anything.
    #[inline]
    pub fn tick(&mut self, now_ns: i64, out: &mut impl FrameOutput) -> bool {
        if self.pending.count() == 0 && self.queried.is_empty() {
            self.last_response_ns = None;
            return false;
        }
        let last_response_ns = *self.last_response_ns.get_or_insert(now_ns);
        if let Some(scheduled_resend) = self.scheduled_resend {
            let is_resend_due = now_ns >= scheduled_resend.due_ns;
            if is_resend_due {
                self.scheduled_resend = None;
                self.resend(scheduled_resend.from, out);
            }
            return is_resend_due;
        }
        let timed_out = now_ns - last_response_ns >= RESPONSE_TIMEOUT_NS << self.timeout_retries;
        if timed_out {
            self.on_timeout(now_ns, out);
        }
        timed_out
    }

    #[cold]
    fn on_timeout(&mut self, now_ns: i64, out: &mut impl FrameOutput) {
        self.last_response_ns = Some(now_ns);
        self.timeout_retries += 1;
        if self.timeout_retries > TIMEOUT_RETRIES_MAX {
            self.timeout_retries = 0;
            self.error = self
                .error
                .or(Some(SessionError::OutcomeUnknown { first: self.acked_through + 1, last: self.next_number - 1 }));
        }
        self.resend(self.acked_through + 1, out);
    }

    /// Decodes an egress message, and writes one row per event to `rows`.
    #[inline]
    pub fn read(&mut self, message: &[u8], now_ns: i64, rows: &mut impl RowSink) {
        let mut rest = message;
        while !rest.is_empty() {
            lines_ahead(rest).for_each(prefetch);
            let length = match short_frames::split(rest) {
                Some((short, block)) => {
                    let (envelope, header) = short_frames::events::read(&self.base, short);
                    if !self.engine_event(&envelope, header, block, now_ns, rows) {
                        self.on_event(&envelope, now_ns); // an unknown kind can still end a response
                    }
                    Some(MESSAGE_HEADER_BYTES + block.len())
                }
                None => self.full_frame(rest, now_ns, rows),
            };
            rest = length.and_then(|length| rest.get(aligned(length)..)).unwrap_or_default();
        }
    }

    /// Decodes the frame at the start of `bytes`. Returns its length, or `None` if it is malformed.
    #[inline(always)]
    fn full_frame(&mut self, bytes: &[u8], now_ns: i64, rows: &mut impl RowSink) -> Option<usize> {
        let header = MessageHeader::read(bytes)?;
        match header.template {
            event_codec::SBE_TEMPLATE_ID => self.event(bytes, now_ns, rows),
            refused_codec::SBE_TEMPLATE_ID => self.refused(bytes, now_ns),
            throttle_codec::SBE_TEMPLATE_ID => {
                self.on_throttle(Throttle::read(bytes)?);
                Some(MESSAGE_HEADER_BYTES + header.block_length as usize)
            }
            reply_codec::SBE_TEMPLATE_ID => Reply::frame_bytes(bytes),
            challenge_codec::SBE_TEMPLATE_ID => {
                // A new node has read this connection's stream from its `Connect` on, and does not know this logon.
                self.error = self.error.or(Some(SessionError::LoggedOff));
                Some(MESSAGE_HEADER_BYTES + header.block_length as usize)
            }
            _ => Some(MESSAGE_HEADER_BYTES + header.block_length as usize),
        }
    }

    /// Resends every pending command from `number` on, and every query. Queries for closed numbers go first: the node
    /// accepts no later command until the log knows that the number is closed.
    fn resend(&mut self, number: u64, out: &mut impl FrameOutput) {
        for &number in self.queried.intersection(&self.closed) {
            self.push_query(number, out);
        }
        for (candidate, body) in (self.acked_through + 1..).zip(self.pending.iter_from(0)) {
            if candidate >= number && !self.closed.contains(&candidate) {
                out.push_command(&self.fields(candidate), body);
            }
        }
        for &number in self.queried.difference(&self.closed) {
            self.push_query(number, out);
        }
    }

    fn push_query(&self, number: u64, out: &mut impl FrameOutput) {
        let mut body = [0; QUERY_BYTES];
        message!(query_outcome_codec::QueryOutcomeEncoder, body, |query| query.number(number));
        out.push_command(&self.fields(0), &body);
    }

    fn fields(&self, number: u64) -> CommandFields {
        CommandFields { number, acked_through: self.acked_through, session: self.id, session_epoch: self.epoch }
    }

    #[inline]
    fn event(&mut self, bytes: &[u8], now_ns: i64, rows: &mut impl RowSink) -> Option<usize> {
        let (envelope, body) = Envelope::read(bytes)?;
        let (header, block) = body.split_first_chunk()?;
        self.base = envelope;
        if !self.engine_event(&envelope, *header, block, now_ns, rows) {
            self.session_level_event(&{ self.base }, body, now_ns, rows)?;
        }
        Some(EVENT_HEADER_BYTES + body.len())
    }

    /// Decodes a body from its SBE header and block. Returns false if it is not an engine event.
    #[inline(always)]
    fn engine_event(
        &mut self,
        envelope: &Envelope,
        header: [u8; MESSAGE_HEADER_BYTES],
        block: &[u8],
        now_ns: i64,
        rows: &mut impl RowSink,
    ) -> bool {
        let row = rows.next_row();
        if !row.set_from_parts(header, block) {
            return false;
        }
        copy_header(row, envelope);
        rows.commit();
        if envelope.session == self.id {
            self.last_event.number += u64::from(self.has_event_numbers);
        } else {
            let count = if self.copies.seq == envelope.seq { self.copies.count } else { 0 };
            self.copies = CopyPosition { seq: envelope.seq, count: count.saturating_add(1) };
        }
        self.on_event(envelope, now_ns);
        true
    }

    #[inline(always)]
    fn on_event(&mut self, envelope: &Envelope, now_ns: i64) {
        if let Some(number) = self.on_event_header(envelope, now_ns) {
            self.on_response(number, now_ns);
        }
    }

    /// Decodes a session-level event, which does not come from the engine. Returns `None` if it is malformed.
    #[cold]
    fn session_level_event(
        &mut self,
        header: &Envelope,
        body: &[u8],
        now_ns: i64,
        rows: &mut impl RowSink,
    ) -> Option<()> {
        let template = MessageHeader::read(body)?.template;
        let row = match template {
            outcome_codec::SBE_TEMPLATE_ID => outcome_row(body),
            session_closed_codec::SBE_TEMPLATE_ID => {
                let (session, epoch, closed) = closed_row(body)?;
                if (session, epoch) == (self.id, self.epoch) {
                    self.on_logon_ended(SessionEnd::from(closed.reason));
                }
                Some(closed)
            }
            _ => None,
        };
        if let Some(mut row) = row {
            copy_header(&mut row, header);
            *rows.next_row() = row;
            rows.commit();
        }
        if let Some(number) = self.on_event_header(header, now_ns) {
            if template == outcome_codec::SBE_TEMPLATE_ID {
                self.queried.remove(&number);
            }
            match OutcomeKind::from(row.map_or(0, |row| row.outcome)) {
                OutcomeKind::Forgotten => {}
                OutcomeKind::NotExecuted => self.close(number),
                _ => self.on_response(number, now_ns),
            }
        }
        Some(())
    }

    /// Handles the end of this logon. Only a logoff ends the session; otherwise the client must log on again. A logon
    /// ends without a logoff if the node loses the connection to which the logon was moving, and reports the end on the
    /// old connection.
    fn on_logon_ended(&mut self, end: SessionEnd) {
        match end {
            SessionEnd::Logoff => self.ended = true,
            _ => self.error = self.error.or(Some(SessionError::LoggedOff)),
        }
    }

    /// Resets the response timeout if the event belongs to a command of this session. Returns the command number if it
    /// is that command's last event.
    #[inline(always)]
    fn on_event_header(&mut self, header: &Envelope, now_ns: i64) -> Option<u64> {
        if header.session != self.id || header.number == 0 {
            return None;
        }
        self.reset_timeout(now_ns);
        header.last.then_some(header.number)
    }

    #[inline]
    fn reset_timeout(&mut self, now_ns: i64) {
        self.last_response_ns = Some(now_ns);
        self.timeout_retries = 0;
    }

    /// Marks a number as never to be executed. Earlier numbers still await their own responses.
    #[cold]
    fn close(&mut self, number: u64) {
        if number > self.acked_through && number < self.next_number {
            self.closed.insert(number);
            self.skip_closed();
        }
    }

    #[inline(always)]
    fn skip_closed(&mut self) {
        while !self.closed.is_empty() && self.take_closed(self.acked_through + 1) {
            self.pop();
        }
    }

    /// Removes `number` from the closed numbers and returns true, unless its query is outstanding. Until the query has
    /// its response, the number must stay unacknowledged: a node whose log has lost the earlier query refuses a query
    /// for an acknowledged number.
    #[cold]
    fn take_closed(&mut self, number: u64) -> bool {
        !self.queried.contains(&number) && self.closed.remove(&number)
    }

    /// Handles the response to command `number`. Responses arrive in order, so one that skips a command is ignored: the
    /// skipped command was a duplicate that the node refused, and is resent with all later ones. A repeated older
    /// response changes nothing.
    #[inline(always)]
    fn on_response(&mut self, number: u64, now_ns: i64) {
        if number == self.acked_through + 1 {
            self.pop();
            self.skip_closed();
        } else if number > self.acked_through {
            let due_ns = self.scheduled_resend.map_or(now_ns + RESEND_DELAY_NS, |scheduled| scheduled.due_ns);
            self.schedule_resend(self.acked_through + 1, due_ns);
        }
    }

    /// Schedules a resend of the commands starting at `from`, and of those that a scheduled resend already covers.
    #[cold]
    fn schedule_resend(&mut self, from: u64, due_ns: i64) {
        let from = self.scheduled_resend.map_or(from, |scheduled| scheduled.from.min(from));
        self.scheduled_resend = Some(ScheduledResend { from, due_ns });
    }

    #[inline]
    fn pop(&mut self) {
        if self.pending.pop() {
            self.acked_through += 1;
        }
    }

    #[cold]
    fn refused(&mut self, bytes: &[u8], now_ns: i64) -> Option<usize> {
        let length = MESSAGE_HEADER_BYTES + refused_codec::SBE_BLOCK_LENGTH as usize;
        let buffer = ReadBuf::new(bytes.get(..length)?);
        let fields = refused_codec::RefusedDecoder::default().wrap(buffer, MESSAGE_HEADER_BYTES, 0, 0);
        let (number, reason, expected) = (fields.number(), fields.reason(), fields.expected());
        if number >= CORRELATION_ID_MIN {
            return Some(length); // such as a restarted member's redirect of a repeated `Connect`
        }
        self.reset_timeout(now_ns);
        let error = match reason {
            // Responses that precede a refusal were read before it, so the log has lost acknowledged commands.
            RefusalReason::Gap if fields.session() == self.id && expected <= self.acked_through => {
                Some(SessionError::Lost { first: expected, last: self.acked_through })
            }
            RefusalReason::Gap => {
                self.schedule_resend(expected, now_ns);
                None
            }
            RefusalReason::WindowFull | RefusalReason::IntakeStopped => {
                self.schedule_resend(expected, now_ns + RESEND_DELAY_NS);
                None
            }
            RefusalReason::OutcomeForgotten if number <= self.acked_through => None,
            RefusalReason::StaleEpoch => Some(SessionError::TakenOver),
            RefusalReason::NotLoggedOn => Some(SessionError::LoggedOff),
            _ => Some(SessionError::Refused { number, reason }),
        };
        self.error = self.error.or(error);
        Some(length)
    }
}

/// Returns the event just before the first one of this logon.
fn last_event_before(logon: &Logon) -> LastEvent {
    LastEvent { number: logon.next_event.saturating_sub(1), epoch: logon.relaxed_epoch }
}

/// Copies the fields of an event's header into its row.
#[inline(always)]
fn copy_header(row: &mut EventRow, header: &Envelope) {
    (row.seq, row.time_ns, row.number) = (header.seq, header.time_ns, header.number);
    (row.session, row.index, row.flags) = (header.session, header.index, header.flags().0);
}
