//! An order entry client. It joins the client's FIX session to its session on the node: inbound bytes become commands,
//! and session events become FIX messages.

pub mod annotation;
mod copy_batch;
mod copy_positions;
mod cursor;
mod delivery;
pub mod drop_copy;
mod handler;
mod history;
mod numbering;
mod profile;
mod query;
mod recorded_events;
mod renumbering;
mod replay;
mod resend_cache;
mod state;
pub(crate) mod throttle;

pub use copy_positions::CopyPositions;
pub use profile::{NodeLogon, Profile, SessionOptions};
pub use query::Query;
pub use recorded_events::{RecordedEvent, RecordedEvents};
pub use renumbering::Renumbering;
pub use state::SessionState;

use crate::client::drop_copy::Copier;
use crate::client::handler::{Context, OrderEntryHandler};
use crate::client::throttle::Throttle;
use crate::session::{NextSeqNums, Session};
use crate::wire::frames::{ScanResult, find};
use engine::rows::EventRow;
use gateways::instruments::Instruments;
use std::rc::Rc;

/// The node counts as stalled when it acknowledges no command for this long, or for `HeartBtInt` / 2 if shorter.
const STALL_NS: i64 = 1_000_000_000;
/// Minimum interval between receipt requests if heartbeats are off; otherwise the interval is `HeartBtInt`. A receipt
/// request is a `TestRequest`, whose response proves that the client has received the messages before it.
const RECEIPT_INTERVAL_NS: i64 = 30_000_000_000;

/// A connected client whose session is logged on at the node.
pub struct Client {
    session: Session,
    handler: OrderEntryHandler,
    throttle: Throttle,
    /// See [`Profile::day_began_ns`]; 0 once applied.
    day_began_ns: i64,
    /// The last call of [`Client::receive`] left input unread.
    has_blocked_input: bool,
    /// The oldest unacknowledged command at the last tick, and when it became the oldest.
    oldest_unacked: Option<(u64, i64)>,
    last_tick_ns: i64,
    /// Time at which the last message was written for the client.
    written_ns: i64,
    receipt_requested_ns: i64,
}

impl Client {
    /// Creates a client. `state` is from an earlier connection; newer events are requested through
    /// [`Client::take_query`].
    pub fn new(profile: &Profile, logon: NodeLogon, state: SessionState, now_ns: i64) -> Self {
        let next = NextSeqNums { from_client: logon.next_in, from_venue: logon.next_event + 1 - logon.sequence_start };
        let mut session = Session::new(profile.comp_ids.clone(), Rc::clone(&profile.dictionary), next, now_ns);
        if logon.is_stale {
            session.mark_stale();
        }
        let (throttle, day_began_ns) = (Throttle::new(profile.messages_per_s), profile.day_began_ns);
        Self {
            session,
            handler: OrderEntryHandler::new(profile, logon, state),
            throttle,
            day_began_ns,
            has_blocked_input: false,
            oldest_unacked: None,
            last_tick_ns: now_ns,
            written_ns: now_ns,
            receipt_requested_ns: now_ns,
        }
    }

    /// Records that the client's logon has waited for the node since `since_ns`.
    pub fn record_logon_wait(&mut self, since_ns: i64, now_ns: i64) {
        self.session.record_backlog(since_ns, now_ns);
    }

    /// Processes messages from the start of `stream` and returns the number of bytes consumed. Pass the rest again,
    /// followed by any new input.
    pub fn receive(&mut self, stream: &[u8], instruments: &Instruments, now_ns: i64) -> usize {
        let (mut consumed, start) = (0, self.handler.offsets.consumed);
        self.handler.offsets.arrived = start + stream.len() as u64;
        while self.can_receive(now_ns) {
            if self.session.is_new() {
                self.session.set_next_out(self.handler.next_number()); // an operator may have renumbered it
                self.begin_day();
            }
            let mut context = Context { handler: &mut self.handler, instruments, now_ns };
            consumed += match find(&stream[consumed..]) {
                ScanResult::Message(message) => {
                    self.throttle.acquire(now_ns);
                    context.handler.offsets.consumed = start + (consumed + message.len()) as u64;
                    context.handler.entry.fills_gap = self.session.awaits_resend();
                    self.session.receive(message, now_ns, &mut context);
                    message.len()
                }
                ScanResult::Garbled(length) => {
                    self.session.garbled(&stream[consumed..][..length], now_ns, &mut context);
                    length
                }
                ScanResult::Incomplete => break,
            };
        }
        self.handler.offsets.consumed = start + consumed as u64;
        self.has_blocked_input = consumed < stream.len() && !self.can_receive(now_ns);
        if self.has_blocked_input {
            self.session.record_backlog(now_ns, now_ns);
        }
        consumed
    }

    /// Returns true if input is accepted now. The throttle does not apply while a `Logout` response is awaited, because
    /// the messages ahead of it are dropped anyway.
    fn can_receive(&self, now_ns: i64) -> bool {
        self.handler.accepts_input() && (self.throttle.has_capacity(now_ns) || self.session.is_logging_out())
    }

    /// Returns true if input was blocked and can now be processed.
    pub fn can_resume_input(&self, now_ns: i64) -> bool {
        self.has_blocked_input && self.can_receive(now_ns)
    }

    /// Resets both sequence numbers at the first logon of a trading day. The log has the time of the last reset.
    fn begin_day(&mut self) {
        let day_began_ns = std::mem::take(&mut self.day_began_ns);
        if day_began_ns > self.handler.sequence_start_ns() {
            self.session.begin_day(day_began_ns);
        }
    }

    /// Runs the timers: heartbeats, receipt requests and timeouts.
    pub fn tick(&mut self, instruments: &Instruments, now_ns: i64) {
        self.handler.poll_phases(self.last_tick_ns, now_ns);
        let elapsed_ns = now_ns - std::mem::replace(&mut self.last_tick_ns, now_ns);
        let heartbeat_ns = self.session.heartbeat_ns();
        if self.is_stalled(now_ns) || !self.handler.is_caught_up() {
            self.session.suspend_timers(elapsed_ns, now_ns);
            let needs_keep_alive = self.is_logged_on() && heartbeat_ns > 0 && now_ns - self.written_ns >= heartbeat_ns;
            if needs_keep_alive && self.handler.keep_alive(now_ns) {
                self.record_write(now_ns);
            }
            return;
        }
        let interval_ns = if heartbeat_ns > 0 { heartbeat_ns } else { RECEIPT_INTERVAL_NS };
        if now_ns - self.receipt_requested_ns >= interval_ns
            && let Some(id) = self.handler.request_receipt(self.session.is_heartbeat_due(now_ns))
        {
            self.receipt_requested_ns = now_ns;
            self.session.send_test_request(
                id,
                now_ns,
                &mut Context { handler: &mut self.handler, instruments, now_ns },
            );
        }
        self.session.tick(now_ns, &mut Context { handler: &mut self.handler, instruments, now_ns });
    }

    /// Returns true if the node has stopped acknowledging commands, so that no message can be logged.
    fn is_stalled(&mut self, now_ns: i64) -> bool {
        let previous = self.oldest_unacked;
        let with_start_time = |command| previous.filter(|(oldest, _)| *oldest == command).unwrap_or((command, now_ns));
        self.oldest_unacked = self.handler.oldest_unacked().map(with_start_time);
        let half_ns = self.session.heartbeat_ns() / 2;
        let limit_ns = if half_ns > 0 { half_ns.min(STALL_NS) } else { STALL_NS };
        self.oldest_unacked.is_some_and(|(_, since_ns)| now_ns - since_ns >= limit_ns)
    }

    fn record_write(&mut self, now_ns: i64) {
        self.written_ns = now_ns;
        self.session.on_sent(now_ns);
    }

    /// Sends a `Logout` and starts waiting for the client's response.
    pub fn log_out(&mut self, text: &str, instruments: &Instruments, now_ns: i64) {
        self.handler.begin_logout();
        self.session.log_out(text, now_ns, &mut Context { handler: &mut self.handler, instruments, now_ns });
    }

    /// Returns the next command for the node. The same command is returned until [`Client::command_sent`].
    pub fn command(&self) -> Option<&[u8]> {
        self.handler.command()
    }

    /// Returns the arrival time of the message that produced the next command. None for session messages, and for all
    /// but the first command of a message.
    pub fn command_received_ns(&self) -> Option<i64> {
        self.handler.command_received_ns()
    }

    /// Sets the logic version that the node reported at logon, which decides the form of cancels and replaces.
    pub fn set_logic_version(&mut self, logic_version: u32) {
        self.handler.set_logic_version(logic_version);
    }

    /// Marks the next command as sent.
    pub fn command_sent(&mut self) {
        self.handler.command_sent();
    }

    /// Returns true if all earlier events are processed, so that more may be delivered.
    pub fn is_caught_up(&self) -> bool {
        self.handler.is_caught_up()
    }

    /// Queues a session event or a command's outcome. Events must be delivered in order.
    pub fn on_event(&mut self, event: &EventRow) {
        self.handler.on_event(event);
    }

    /// Reports that the session was logged on again after the node had treated it as disconnected. Later events belong
    /// to `epoch`.
    pub fn resume(&mut self, epoch: u32) {
        self.handler.epoch = epoch;
        self.handler.confirm_logon();
    }

    /// Reports that the events up to `last` were emitted while the gateway was disconnected from the node.
    pub fn on_missed_events(&mut self, last: u64) {
        self.handler.on_missed_events(last);
    }

    /// Returns the next query that the caller must run. Each is returned once.
    pub fn take_query(&mut self) -> Option<Query> {
        self.handler.take_query()
    }

    /// Delivers all or part of the result of [`Query::Events`].
    pub fn on_recorded_events(&mut self, recorded: RecordedEvents) {
        self.handler.on_recorded_events(recorded);
    }

    /// Reports that the recorder no longer has all events for the [`Query::Events`] starting at `first`. On error, the
    /// caller must close the connection at once.
    pub fn on_events_gone(&mut self, first: u64) -> Result<(), &'static str> {
        self.handler.on_events_gone(first)
    }

    /// Delivers the result of the [`Query::Checkpoint`] for `event`. On error, the caller must close the connection at
    /// once.
    pub fn on_checkpoint(&mut self, event: u64, checkpoint: SessionState, now_ns: i64) -> Result<(), &'static str> {
        self.handler.on_checkpoint(event, checkpoint, now_ns)
    }

    /// Returns the copier of other sessions' reports, if the session is a drop copy.
    pub fn copier(&mut self) -> Option<&mut Copier> {
        self.handler.copier.as_deref_mut()
    }

    /// Reports that a [`Query::Instruments`] has finished.
    pub fn on_instruments(&mut self) {
        self.handler.on_instruments();
    }

    /// Converts queued events to messages. Call it after any of the methods above. Returns true if work remains for the
    /// next duty cycle.
    pub fn poll(&mut self, instruments: &Instruments, now_ns: i64) -> bool {
        let length_before = self.handler.outbox.output().len();
        if self.handler.retry_delayed(instruments) {
            self.session.process_queued(&mut Context { handler: &mut self.handler, instruments, now_ns });
        }
        let has_more = self.handler.poll(instruments, now_ns);
        if self.handler.outbox.output().len() > length_before {
            self.record_write(now_ns);
        }
        has_more
    }

    /// Returns the bytes written since the last call, for the message log.
    pub fn take_unlogged(&mut self) -> &[u8] {
        self.handler.outbox.take_unlogged()
    }

    /// Returns the bytes waiting to be sent to the client.
    pub fn output(&self) -> &[u8] {
        self.handler.outbox.output()
    }

    /// Records that `length` bytes of the output were sent.
    pub fn on_written(&mut self, length: usize) {
        self.handler.on_written(length);
    }

    /// Returns the reason if the connection is closing. It can be closed once [`Client::is_drained`] is true.
    pub fn close_reason(&self) -> Option<&str> {
        self.handler.close_reason()
    }

    /// Returns true if every command is acknowledged and all output is sent.
    pub fn is_drained(&self) -> bool {
        self.handler.is_drained()
    }

    /// Records that the client has disconnected, and cancels pending resends.
    pub fn disconnect(&mut self) {
        self.handler.disconnect();
    }

    /// Returns true if the end of its connection cancels its orders.
    pub fn cancels_on_disconnect(&self) -> bool {
        self.handler.cancels_on_disconnect()
    }

    /// Returns the reason for which the gateway refused the logon or logged the client out.
    pub fn logout_reason(&self) -> Option<&str> {
        self.session.logout_reason()
    }

    /// Returns true once the logon was accepted.
    pub fn is_accepted(&self) -> bool {
        self.session.is_accepted()
    }

    /// Returns true if no message has been processed yet.
    pub fn is_new(&self) -> bool {
        self.session.is_new()
    }

    /// Returns true if the client is logged on.
    pub fn is_logged_on(&self) -> bool {
        self.session.is_logged_on()
    }

    /// Returns the state with which the client's next connection continues.
    pub fn into_state(self) -> SessionState {
        self.handler.into_state()
    }
}
