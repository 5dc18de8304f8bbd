//! The order entry handler, between a client's FIX session and the node. It holds the unacknowledged commands and the
//! events that have yet to become messages.

mod cancel_on_disconnect;
mod carry_over;
mod checkpoints;
mod drop_copies;
mod receipts;
mod resends;
mod session_status;

use crate::client::copy_batch::CopyBatch;
use crate::client::drop_copy::Copier;
use crate::client::history::HistoryRead;
use crate::client::profile::{NodeLogon, Profile, SessionOptions};
use crate::client::query::Query;
use crate::client::recorded_events::{RecordedEvent, RecordedEvents};
use crate::client::replay::Replay;
use crate::client::state::SessionState;
use crate::session::business_reject::{self, Reason};
use crate::session::resend::SentMessage;
use crate::session::{OutboundMessage, SessionHandler, news};
use crate::slice_queue::SliceQueue;
use crate::trading::client_id::ID_BYTES_MAX;
use crate::trading::commands::{decode_cancel_on_disconnect, encode_message};
use crate::trading::entry::CommandEncoder;
use crate::trading::order_tags::{
    CL_ORD_ID, SECURITY_LIST_REQUEST, SECURITY_STATUS_REQUEST, TRADING_SESSION_STATUS_REQUEST,
};
use crate::trading::reasons;
use crate::trading::rejected_request::RejectedRequest;
use crate::trading::report::{MissingData, ReportGenerator};
use crate::trading::report_format::ReportFormat;
use crate::trading::symbols::symbol_of;
use crate::wire::message::{Message, Parser};
use crate::wire::outbox::Outbox;
use crate::wire::route::Route;
use crate::wire::tags::{BUSINESS_REJECT, LOGON, LOGOUT, NEWS, ORIG_SENDING_TIME, POSS_DUP, SENDING_TIME};
use crate::wire::time::read_time;
use crate::wire::write::{Body, CompIds, Header, Writer};
use engine::event::RejectReason;
use engine::rows::EventRow;
use gateways::instruments::Instruments;
use messages::{outcome_codec, rejected_codec, session_closed_codec};
use std::collections::VecDeque;
use std::rc::Rc;

/// Input is blocked while this many commands are unacknowledged.
const COMMANDS_MAX: usize = 4_096;
const MILLISECOND_NS: i64 = 1_000_000;
/// Input is blocked while this many resend requests are pending.
const RESENDS_MAX: usize = 64;
/// Input and events wait while this much output is unsent.
const OUT_BYTES_MAX: usize = 1024 * 1024;
/// Events processed per duty cycle, so that one client cannot starve the others.
const EVENTS_PER_CYCLE: usize = 2_048;
/// The distance at which the orders of queued events are prefetched. Formatting this many reports takes longer than a
/// cache miss.
const PREFETCH_EVENTS: usize = 4;
/// Only this many of the newest missed events are formatted for the resend cache; older ones just update the orders.
const MISSED_EVENTS_CACHED: u64 = 4_096;
/// `EventFlags`: no further event of this command follows.
const LAST_EVENT_FLAG: u8 = 1;

/// A message that must not become a command yet.
struct DelayedMessage {
    message: Box<[u8]>,
    next_in: u64,
    received_ns: i64,
    until: DelayUntil,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum DelayUntil {
    /// The message depends on the state of the orders, which is known once all earlier commands are acknowledged.
    Acknowledged,
    /// The message names an instrument that may have just been defined.
    InstrumentLookup,
    /// The message is ready.
    Now,
}

/// Offsets in the client's byte stream. One instrument lookup serves all messages that arrived before it.
#[derive(Default)]
pub(super) struct InputOffsets {
    /// End of the message being processed.
    pub consumed: u64,
    /// End of the received bytes.
    pub arrived: u64,
    /// End of the received bytes at the last lookup.
    looked_up: u64,
}

/// An orderly logout in progress. The gateway's `Logout` is the last message of a connection, so it is logged with the
/// receipt for the client's reports before the client confirms them. If the logout then fails, a further logged message
/// withdraws the receipt.
#[derive(Clone, Copy)]
struct LogoutExchange {
    settled_before: u64,
    receipt: u64,
    is_sent: bool,
    is_received: bool,
    /// The client may lack reports: it has requested a resend, which it will not read after the `Logout`, or its
    /// `Logout` has a `Text`.
    has_gap: bool,
}

/// A resend that starts once all commands up to `after_command` are acknowledged. `last` is 0 for no upper bound.
struct Resend {
    first: u64,
    last: u64,
    after_command: u64,
}

pub(super) struct OrderEntryHandler {
    session: u32,
    comp_ids: CompIds,
    pub entry: CommandEncoder,
    reporter: ReportGenerator,
    state: SessionState,
    /// Unacknowledged commands; the first has the command number `first_command`.
    commands: SliceQueue,
    /// Arrival time of the message that produced each command; None for session messages.
    received_ns: VecDeque<Option<i64>>,
    first_command: u64,
    sent_commands: usize,
    command: Vec<u8>,
    rejected: RejectedRequest,
    /// The client's next sequence number according to the last command.
    next_in: u64,
    /// The number of the last command that resets the sequence numbers.
    reset_command: Option<u64>,
    /// From this command number on, messages are only logged: they follow the `Logout`.
    first_unsent_command: u64,
    /// The logon was accepted, and neither a logout nor the end of the connection has followed.
    is_logged_on: bool,
    /// The client has yet to learn that the venue was restored.
    is_stale: bool,
    /// The event up to which an outstanding `TestRequest` requests a receipt.
    receipt_requested: Option<u64>,
    logout: Option<LogoutExchange>,
    batch: Option<Box<CopyBatch>>,
    pub offsets: InputOffsets,
    delayed: Option<DelayedMessage>,
    resends: VecDeque<Resend>,
    replay: Option<Box<Replay>>,
    /// Live events, each with its epoch.
    events: VecDeque<(EventRow, u32)>,
    /// The epoch of the session's current logon at the node.
    pub epoch: u32,
    /// Events up to here come from a recorder.
    missed_last: u64,
    history: HistoryRead,
    /// See [`NodeLogon::sequence_start`].
    logon_sequence_start: u64,
    needs_lookup: bool,
    /// Number of outstanding instrument lookups.
    lookups: u32,
    /// A lookup has finished since the trading session status was last checked.
    has_new_phases: bool,
    /// The grace period of cancel on disconnect; see [`Profile`].
    cancel_after_ns: i64,
    options: SessionOptions,
    pub copier: Option<Box<Copier>>,
    waits_for_instruments: bool,
    /// No command of this connection is acknowledged yet. Nothing is sent meanwhile, because the `Logon` response must
    /// come first.
    awaits_logon_response: bool,
    pub outbox: Outbox,
    close_reason: Option<Box<str>>,
}

/// The handler and its inputs for a call into the session layer.
pub(super) struct Context<'a> {
    pub handler: &'a mut OrderEntryHandler,
    pub instruments: &'a Instruments,
    pub now_ns: i64,
}

impl SessionHandler for Context<'_> {
    fn send(&mut self, outbound: &OutboundMessage, next_in: u64) {
        let handler = &mut *self.handler;
        if handler.delayed.is_none() {
            handler.next_in = next_in; // the log must not count a message that is not in it yet
        }
        match handler.receipt_for(outbound.kind) {
            Some(receipt) => receipt.write(outbound, handler.next_in, &mut handler.command),
            None => encode_message(outbound, handler.next_in, &mut handler.command),
        }
        if outbound.kind == LOGON {
            let has_fee_currency = handler.entry.logic_version >= engine::logic::FEE_CURRENCY;
            ReportFormat::new(handler.options.has_microseconds, has_fee_currency).append_to_logon(&mut handler.command);
        }
        handler.rejected.move_to(&mut handler.command);
        handler.push();
        if outbound.resets_sequence {
            (handler.reset_command, handler.receipt_requested, handler.batch) =
                (Some(handler.last_command()), None, None);
        }
        match outbound.kind {
            LOGON => {
                handler.log_on();
                handler.copy_next(self.instruments); // the first positions are logged along with the `Logon`
            }
            LOGOUT => handler.stop_carrying_over(),
            _ => {}
        }
    }

    fn command(&mut self, message: &Message, next_in: u64) {
        if let Some((reason, text)) = self.handler.refusal(message, self.now_ns) {
            let mut fields = Vec::new();
            let id = message.get(CL_ORD_ID).filter(|id| id.len() <= ID_BYTES_MAX);
            business_reject::write(message, id, reason, text.as_bytes(), &mut Body::new(&mut fields));
            let route = Route::reply_to(message, ID_BYTES_MAX);
            let outbound = OutboundMessage {
                kind: BUSINESS_REJECT,
                route: route.fields(),
                fields: &fields,
                resets_sequence: false,
            };
            self.handler.rejected.record(message, RejectReason::NotAllowed);
            return self.send(&outbound, next_in);
        }
        let received_ns = self.now_ns;
        match self.handler.required_delay(message, self.instruments) {
            Some(until) => {
                self.handler.delayed =
                    Some(DelayedMessage { message: message.bytes().into(), next_in, received_ns, until });
            }
            None => self.handler.enter(message, next_in, received_ns, self.instruments),
        }
    }

    fn resend(&mut self, first: u64, last: u64) {
        let after_command = self.handler.last_command();
        self.handler.record_resend_request();
        self.handler.resends.push_back(Resend { first, last, after_command });
    }

    fn close(&mut self, reason_text: &str) {
        self.handler.close_reason.get_or_insert_with(|| reason_text.into());
        self.handler.stop_carrying_over();
        self.handler.end_logout();
    }

    fn on_invalid(&mut self, message: &Message) {
        self.handler.rejected.record(message, RejectReason::Malformed);
    }

    fn on_test_response(&mut self, id: &[u8]) {
        self.handler.on_receipt(id);
    }

    fn on_logout(&mut self, has_text: bool) {
        if !has_text {
            self.handler.keep_orders_after_logout();
        }
        self.handler.on_client_logout(has_text);
    }

    fn is_busy(&self) -> bool {
        self.handler.delayed.is_some()
    }
}

impl OrderEntryHandler {
    pub fn new(profile: &Profile, logon: NodeLogon, state: SessionState) -> Self {
        let mut handler = Self {
            session: logon.session,
            comp_ids: profile.comp_ids.clone(),
            entry: CommandEncoder::new(profile.version),
            reporter: ReportGenerator::new(profile.version),
            state,
            commands: SliceQueue::default(),
            received_ns: VecDeque::new(),
            first_command: logon.next_command,
            sent_commands: 0,
            command: Vec::new(),
            rejected: RejectedRequest::default(),
            next_in: logon.next_in,
            reset_command: None,
            first_unsent_command: u64::MAX,
            is_logged_on: false,
            is_stale: logon.is_stale,
            receipt_requested: None,
            logout: None,
            batch: None,
            offsets: InputOffsets::default(),
            delayed: None,
            resends: VecDeque::new(),
            replay: None,
            events: VecDeque::new(),
            epoch: logon.epoch,
            missed_last: 0,
            history: HistoryRead::default(),
            logon_sequence_start: logon.sequence_start,
            needs_lookup: false,
            lookups: 0,
            has_new_phases: false,
            cancel_after_ns: profile.cancel_after_ns,
            options: profile.options,
            copier: profile.options.is_drop_copy.then(|| {
                let format = ReportFormat::new(profile.options.has_microseconds, true); // copies are logged whole
                Box::new(Copier::new(profile.version, Rc::clone(&profile.dictionary), format))
            }),
            waits_for_instruments: false,
            awaits_logon_response: true,
            outbox: Outbox::default(),
            close_reason: None,
        };
        handler.entry.market_port = profile.market_port;
        handler.on_missed_events(logon.next_event - 1);
        handler
    }

    /// Returns true if the next inbound message may be processed. A delayed message blocks input, because otherwise
    /// the logged sequence number would skip it.
    pub fn accepts_input(&self) -> bool {
        let has_capacity = self.commands.len() < COMMANDS_MAX
            && self.resends.len() < RESENDS_MAX
            && self.outbox.output().len() < OUT_BYTES_MAX;
        has_capacity
            && self.delayed.is_none()
            && self.close_reason.is_none()
            && !self.has_missed_events()
            && !self.is_carrying_over()
            && !self.copier.as_deref().is_some_and(Copier::awaits_sources)
    }

    /// Handles an accepted logon, whose response has been queued.
    fn log_on(&mut self) {
        self.is_logged_on = true;
        self.state.delivery.expect_logon();
        self.begin_session_status();
        self.confirm_logon();
        if std::mem::take(&mut self.is_stale) || self.state.delivery.owes_restore_notice(self.is_resetting()) {
            let receipt_ns = self.state.delivery.receipt_ns();
            self.push_news(|body| news::write_restored(receipt_ns, body));
        }
    }

    fn push_news(&mut self, write_fields: impl FnOnce(&mut Body)) {
        let mut fields = Vec::new();
        write_fields(&mut Body::new(&mut fields));
        let outbound = OutboundMessage { kind: NEWS, route: &[], fields: &fields, resets_sequence: false };
        encode_message(&outbound, self.next_in, &mut self.command);
        self.push();
    }

    pub fn disconnect(&mut self) {
        self.stop_carrying_over();
        self.cancel_resends();
        self.abandon_logout();
    }

    /// Returns the command number of the newest command.
    fn last_command(&self) -> u64 {
        self.first_command + self.commands.len() as u64 - 1
    }

    /// Returns the command number of the oldest unacknowledged command.
    pub fn oldest_unacked(&self) -> Option<u64> {
        (!self.commands.is_empty()).then_some(self.first_command)
    }

    /// Queues `self.command`, which holds a session message.
    fn push(&mut self) {
        self.commands.push(&self.command, &[]);
        self.received_ns.push_back(None);
    }

    /// Queues the commands for an application message. Only the first carries its arrival time.
    fn enter(&mut self, message: &Message, next_in: u64, received_ns: i64, instruments: &Instruments) {
        self.next_in = next_in;
        let Self { entry, state, commands, received_ns: times, .. } = self;
        let mut received_ns = Some(received_ns);
        entry.encode(message, next_in, state.orders(), instruments, &mut |command| {
            commands.push(command, &[]);
            times.push_back(received_ns.take());
        });
    }

    /// Returns the reason if the session may not send this application message.
    fn refusal(&self, message: &Message, now_ns: i64) -> Option<(Reason, &'static str)> {
        if self.options.is_drop_copy {
            return Some((Reason::UnsupportedMessage, "A drop copy session is read-only"));
        }
        self.predates_reset(message, now_ns)
            .then_some((Reason::Other, "PossDup message predates the sequence reset; ignored"))
    }

    /// Returns true for a `PossDup` message that was first sent before the last sequence reset, as happens when a
    /// client starts its day later than the venue. Yesterday's order must not trade today.
    fn predates_reset(&self, message: &Message, now_ns: i64) -> bool {
        let time = |tag| message.get(tag).and_then(read_time);
        let first_sent = || {
            let clock_ahead_ns = time(SENDING_TIME)?.saturating_sub(now_ns).max(0);
            Some(time(ORIG_SENDING_TIME)?.saturating_sub(clock_ahead_ns))
        };
        // Clients truncate their times, and may send an order within the millisecond of the reset.
        let is_earlier = |time_ns: i64| time_ns / MILLISECOND_NS < self.state.inbound_start_ns / MILLISECOND_NS;
        message.is_set(POSS_DUP) && first_sent().is_some_and(is_earlier)
    }

    /// Returns what the message must wait for, if anything.
    fn required_delay(&mut self, message: &Message, instruments: &Instruments) -> Option<DelayUntil> {
        if !self.commands.is_empty() && self.entry.must_wait(message, self.state.orders()) {
            return Some(DelayUntil::Acknowledged);
        }
        let has_unknown_symbol = symbol_of(message).is_some_and(|symbol| instruments.find(symbol).is_none());
        let is_security_request =
            [SECURITY_LIST_REQUEST, SECURITY_STATUS_REQUEST, TRADING_SESSION_STATUS_REQUEST].contains(&message.kind());
        ((has_unknown_symbol || is_security_request) && self.offsets.consumed > self.offsets.looked_up).then(|| {
            self.needs_lookup = true;
            DelayUntil::InstrumentLookup
        })
    }

    /// Processes the delayed message if it is ready. Returns true if that unblocks the input.
    pub fn retry_delayed(&mut self, instruments: &Instruments) -> bool {
        let is_all_acked = self.commands.is_empty();
        let is_ready = |delayed: &mut DelayedMessage| match delayed.until {
            DelayUntil::Acknowledged => is_all_acked,
            DelayUntil::InstrumentLookup => false,
            DelayUntil::Now => true,
        };
        let Some(mut delayed) = self.delayed.take_if(is_ready) else { return false };
        let mut parser = Parser::default();
        let Some(message) = parser.read(&delayed.message) else { return true };
        if delayed.until == DelayUntil::Acknowledged
            && let Some(until) = self.required_delay(&message, instruments)
        {
            delayed.until = until;
            self.delayed = Some(delayed);
            return false;
        }
        self.enter(&message, delayed.next_in, delayed.received_ns, instruments);
        true
    }

    pub fn command(&self) -> Option<&[u8]> {
        self.commands.get(self.sent_commands)
    }

    pub fn command_received_ns(&self) -> Option<i64> {
        self.received_ns.get(self.sent_commands).copied().flatten()
    }

    pub fn set_logic_version(&mut self, logic_version: u32) {
        self.entry.logic_version = logic_version;
    }

    pub fn command_sent(&mut self) {
        self.sent_commands += 1;
    }

    pub fn is_caught_up(&self) -> bool {
        self.events.is_empty() && self.replay.is_none() && !self.has_missed_events()
    }

    pub fn on_event(&mut self, event: &EventRow) {
        self.events.push_back((*event, self.epoch));
    }

    pub fn on_missed_events(&mut self, last: u64) {
        self.missed_last = last;
        if self.replay.is_none() {
            self.request_missed_events();
        }
    }

    /// Returns true if the session has events that are not applied here yet.
    fn has_missed_events(&self) -> bool {
        self.state.next_event() <= self.missed_last
    }

    /// Requests the missed events. The result may overlap events already applied, which are skipped.
    fn request_missed_events(&mut self) {
        let last_skippable = if self.can_skip_missed_events() { self.missed_last } else { 0 };
        self.history.begin(self.state.next_event(), self.missed_last, last_skippable);
    }

    pub fn take_query(&mut self) -> Option<Query> {
        if !std::mem::take(&mut self.needs_lookup) {
            return self.history.next_query();
        }
        if self.delayed.as_ref().is_some_and(|delayed| delayed.until == DelayUntil::InstrumentLookup) {
            self.offsets.looked_up = self.offsets.arrived;
        }
        self.lookups += 1;
        Some(Query::Instruments)
    }

    pub fn on_recorded_events(&mut self, recorded: RecordedEvents) {
        self.history.push(recorded);
    }

    pub fn on_instruments(&mut self) {
        self.lookups = self.lookups.saturating_sub(1);
        if self.lookups > 0 || self.needs_lookup {
            return; // this lookup began too early
        }
        self.waits_for_instruments = false;
        self.has_new_phases = true;
        if let Some(delayed) = self.delayed.as_mut().filter(|delayed| delayed.until == DelayUntil::InstrumentLookup) {
            delayed.until = DelayUntil::Now;
        }
    }

    /// Processes resends, events and copies. Returns true if work remains for the next duty cycle.
    pub fn poll(&mut self, instruments: &Instruments, now_ns: i64) -> bool {
        self.update_session_status(instruments);
        for _ in 0..EVENTS_PER_CYCLE {
            let has_capacity = self.outbox.output().len() < OUT_BYTES_MAX && !self.waits_for_instruments;
            let is_finished = self.close_reason.is_some() && self.is_drained();
            if is_finished
                || !has_capacity
                || !(self.begin_resend(now_ns)
                    || self.carry_over()
                    || self.step(instruments, now_ns)
                    || self.copy_next(instruments))
            {
                return false;
            }
        }
        true
    }

    /// Applies the next replayed, recorded or live event. Returns false if there is none, or if it must wait.
    fn step(&mut self, instruments: &Instruments, now_ns: i64) -> bool {
        let result = if self.replay.is_some() {
            self.replay_next(instruments, now_ns)
        } else if self.events.is_empty() {
            self.apply_recorded_event(instruments)
        } else {
            self.apply_live_event(instruments)
        };
        self.progress_of(result)
    }

    /// Returns whether a step has made progress, and requests the data that it lacks.
    fn progress_of(&mut self, result: Result<bool, MissingData>) -> bool {
        match result {
            Ok(has_progress) => has_progress,
            Err(MissingData::Instrument(_)) => {
                self.waits_for_instruments = true;
                self.needs_lookup = true;
                false
            }
            Err(MissingData::Order(order_id)) => {
                self.close_reason = Some(format!("the log has no event that accepts order {order_id}").into());
                false
            }
        }
    }

    fn apply_live_event(&mut self, instruments: &Instruments) -> Result<bool, MissingData> {
        let (event, epoch) = self.events[0];
        self.reporter.epoch = epoch;
        if let Some((later, _)) = self.events.get(PREFETCH_EVENTS) {
            self.state.orders().prefetch(later);
        }
        let command_index =
            event.number.checked_sub(self.first_command).filter(|index| *index < self.sent_commands as u64);
        if has_event_number(&event) && event.session == self.session {
            let command = command_index.and_then(|index| self.commands.get(index as usize)).unwrap_or_default();
            let awaits_logon_response = self.awaits_logon_response && command_index.is_none();
            let is_sent = !awaits_logon_response && event.number < self.first_unsent_command;
            let (comp_ids, writer) = (&self.comp_ids, &mut self.outbox.writer);
            self.state.apply(&event, command, &mut self.reporter, instruments, |sent| {
                if is_sent {
                    write(sent, comp_ids, writer);
                }
            })?;
            self.awaits_logon_response = awaits_logon_response;
            if u16::from(event.kind) == rejected_codec::SBE_TEMPLATE_ID
                && (self.options.is_drop_copy || decode_cancel_on_disconnect(command).is_some())
            {
                let what = if self.options.is_drop_copy { "a drop copy" } else { "the cancel-on-disconnect setting" };
                let reason_text = reasons::reject_text(RejectReason::from(event.reason));
                self.close_reason = Some(format!("the venue rejected {what}: {reason_text}").into());
            }
        }
        self.events.pop_front();
        if let Some(index) = command_index.filter(|_| event.flags & LAST_EVENT_FLAG != 0) {
            for _ in 0..=index {
                self.commands.pop();
                self.received_ns.pop_front();
            }
            self.first_command += index + 1;
            self.sent_commands -= index as usize + 1;
        }
        Ok(true)
    }

    fn apply_recorded_event(&mut self, instruments: &Instruments) -> Result<bool, MissingData> {
        let Some(RecordedEvent { number, epoch, event, command }) = self.history.peek() else { return Ok(false) };
        self.reporter.epoch = epoch;
        if number == self.state.next_event() {
            let awaits_logon_response = self.awaits_logon_response && event.number < self.first_command;
            let is_sent = !awaits_logon_response && event.number < self.first_unsent_command;
            if awaits_logon_response && number + MISSED_EVENTS_CACHED <= self.missed_last {
                self.state.skip(event, command);
            } else {
                let (comp_ids, writer) = (&self.comp_ids, &mut self.outbox.writer);
                self.state.apply(event, command, &mut self.reporter, instruments, |sent| {
                    if is_sent {
                        write(sent, comp_ids, writer);
                    }
                })?;
            }
            self.awaits_logon_response = awaits_logon_response;
        }
        self.history.advance();
        Ok(true)
    }

    pub fn next_number(&self) -> u64 {
        self.state.next_number()
    }

    /// Returns the time at which the current sequence began, or 0 if the session has no message.
    pub fn sequence_start_ns(&self) -> i64 {
        self.state.sequence_start_ns
    }

    pub fn close_reason(&self) -> Option<&str> {
        self.close_reason.as_deref()
    }

    pub fn is_drained(&self) -> bool {
        self.commands.is_empty() && self.resends.is_empty() && self.is_caught_up() && self.outbox.output().is_empty()
    }

    pub fn into_state(mut self) -> SessionState {
        self.state.delivery.disconnect();
        self.state
    }
}

/// Returns true if the event takes a session event number. `Outcome` and `SessionClosed` do not.
fn has_event_number(event: &EventRow) -> bool {
    ![outcome_codec::SBE_TEMPLATE_ID, session_closed_codec::SBE_TEMPLATE_ID].contains(&event.kind.into())
}

fn write(sent: &SentMessage, comp_ids: &CompIds, writer: &mut Writer) {
    let SentMessage { number, time_ns, kind, route, fields } = *sent;
    let header = Header { kind, number, sending_ns: time_ns, original_ns: None, route };
    writer.message(comp_ids, &header, |body| body.fields(fields));
}
