//! One session of a link: its logon, its commands, and its events from the wire to the program.
//!
//! Frames wait undecoded in the inbox until the program reads, because decoding a response acknowledges it: the node
//! then forgets the command's outcome. They also wait there while missed events, which come first, are recovered,
//! unless the recorder is away.

use crate::catch_up::CatchUp;
use crate::config::Claim;
use crate::error::{Commands, Error, NOT_SENT, Subject};
use crate::event_queue::EventQueue;
use crate::transport::Connection;
use messages::missed_reason::MissedReason;
use sequencer::client::credit::Credit;
use sequencer::client::egress_frames::Opened;
use sequencer::client::inbox::Inbox;
use sequencer::client::missed::{LastEvent, Missed};
use sequencer::client::{ClientSession, Logon, SessionError};
use sequencer::ingress::credentials::Credential;
use sequencer::replica::generation::FIRST_GENERATION;
use sequencer::session::drop_copies::CopyPosition;

/// The state of a session's logon.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum State {
    /// The program has not connected the session, or has closed it.
    Closed,
    /// The session logs on once there is a connection, and not before this time.
    Waiting {
        retry_ns: i64,
    },
    /// Its logon awaits a response.
    Requested {
        correlation_id: u64,
        sent_ns: i64,
    },
    /// The session is logged on over a new path, and drains the old one first.
    Migrating {
        opened: Opened,
        until_ns: i64,
    },
    LoggedOn,
    /// The node has refused to resume the session. The program's next call tries again.
    Refused,
    /// Another client has taken the session over. With a retry, the two would keep taking it from each other.
    TakenOver,
}

/// The missed frames that a new leader has sent before its response to a logon.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Resend {
    Nothing,
    Events,
    EventsAndCopies,
}

/// A session of a [`Link`](crate::link::Link).
///
/// Its large and rarely used fields are boxed, so that thousands of sessions fit the cache.
pub struct Session<C> {
    pub(crate) claim: Box<Claim>,
    pub(crate) credentials: Box<[Credential]>,
    pub(crate) state: State,
    /// `None` while the session is closed, and until its first logon.
    pub(crate) protocol: Option<ClientSession>,
    logon: Option<Logon>,
    /// True if the session's events must continue from the last one in the queue.
    has_history: bool,
    pub(crate) inbox: Inbox,
    pub(crate) queue: EventQueue,
    pub(crate) catch_up: Option<Box<CatchUp<C>>>,
    /// False if the session's owner, such as a gateway, recovers missed events itself.
    pub(crate) is_catch_up_enabled: bool,
    /// True from a logon until the owner calls `take_logon`. Set only if `is_catch_up_enabled` is false.
    has_new_logon: bool,
    pub(crate) resend: Resend,
    /// The last seq that the leader had announced on a lost connection, or 0. It advances the position of a subscriber
    /// whose last drop copy is older than the frames that the new leader keeps for resending.
    announced_seq: u64,
    /// A pending error. It is reported once, by the program's next call.
    pub(crate) error: Option<Box<Error>>,
    /// The last error about the whole session, with its time. The session's other waits fail with it too.
    pub(crate) last_failure: Option<(i64, Box<Error>)>,
    /// True if the program cannot log the session on again, so that every call must name the error that has ended it.
    pub(crate) repeats_failure: bool,
    /// The last acknowledged command number as of the program's last read, so that it never runs ahead of the events.
    pub(crate) acked_through: u64,
    /// The program has been given an error about the commands up to this number.
    pub(crate) reported_through: u64,
    /// Time of the program's first call during the current outage.
    pub(crate) outage_start_ns: Option<i64>,
    /// True from the loss of the connection until the session has logged on again.
    pub(crate) is_resuming: bool,
    /// True while the session is in the link's ready queue.
    pub(crate) is_ready: bool,
    /// True once the program waits to close the session. It then accepts no more commands.
    pub(crate) is_closing: bool,
    pub(crate) logged_on_ns: i64,
    /// Time at which a call last received events.
    pub(crate) last_event_ns: i64,
    /// Commands first sent over the primary path and over the fallback, before this logon.
    commands_by_path: [u64; 2],
    /// This logon's index into `commands_by_path`, and its first new command number.
    path: (usize, u64),
}

impl<C: Connection> Session<C> {
    pub(crate) fn new(claim: Claim, last_event: Option<LastEvent>) -> Self {
        let mut queue = EventQueue::default();
        let last = last_event.unwrap_or_default();
        // A missed-events row stores its count in an `i64`.
        queue.set_last_received(LastEvent { number: last.number.min(i64::MAX as u64), ..last });
        Self {
            claim: Box::new(claim),
            credentials: Box::default(),
            state: State::Closed,
            protocol: None,
            logon: None,
            has_history: last_event.is_some(),
            inbox: Inbox::default(),
            queue,
            catch_up: None,
            is_catch_up_enabled: true,
            has_new_logon: false,
            resend: Resend::Nothing,
            announced_seq: 0,
            error: None,
            last_failure: None,
            repeats_failure: false,
            acked_through: 0,
            reported_through: 0,
            outage_start_ns: None,
            is_resuming: false,
            is_ready: false,
            is_closing: false,
            logged_on_ns: 0,
            last_event_ns: 0,
            commands_by_path: [0; 2],
            path: (0, 0),
        }
    }

    /// Returns the parameters of the session's last logon.
    pub fn logon(&self) -> Result<Logon, Error> {
        self.logon.ok_or(Error::NotConnected)
    }

    /// Returns the number that identifies this client in its logons.
    pub fn instance(&self) -> u64 {
        self.claim.instance
    }

    /// Returns the number of the session's next command.
    #[inline]
    pub fn next_number(&self) -> Result<u64, Error> {
        self.protocol.as_ref().map(ClientSession::next_number).ok_or(Error::NotConnected)
    }

    /// Returns the command number up to which every response has been read.
    #[inline]
    pub fn acked_through(&self) -> Result<u64, Error> {
        self.protocol.as_ref().map(|_| self.acked_through).ok_or(Error::NotConnected)
    }

    /// Returns the session's decoded events.
    #[inline]
    pub fn events(&self) -> &EventQueue {
        &self.queue
    }

    /// Returns the session's last known event. Earlier events may still await recovery.
    pub fn last_known_event(&self) -> LastEvent {
        self.protocol.as_ref().map_or(self.queue.newest(), ClientSession::last_event)
    }

    /// Returns the last event number to send with a logon, so that the node can detect whether a restore has lost that
    /// event. `None` for a node that does not number events: it may not know `Claim`, the message with this field.
    pub(crate) fn position(&self) -> Option<u64> {
        let last_event = self.last_known_event().number;
        (self.has_history && self.logon.map_or(last_event != 0, |logon| logon.next_event != 0)).then_some(last_event)
    }

    /// Returns true if the session is logged on, as far as is known.
    #[inline]
    pub fn is_logged_on(&self) -> bool {
        matches!(self.state, State::LoggedOn)
    }

    /// Returns true if the program has not connected the session, or has closed it.
    pub fn is_closed(&self) -> bool {
        self.state == State::Closed
    }

    /// Returns true if the session's next call will fail.
    pub fn has_failed(&self) -> bool {
        self.error.is_some()
    }

    /// Returns true if the session is recovering missed events.
    pub fn is_catching_up(&self) -> bool {
        self.catch_up.is_some()
    }

    /// Returns how many commands the session has first sent over the primary path and over the fallback, since it
    /// connected.
    pub fn commands_by_path(&self) -> Result<[u64; 2], Error> {
        let (mut counts, (path, first)) = (self.commands_by_path, self.path);
        counts[path] += self.next_number()? - first;
        Ok(counts)
    }

    /// Returns true if the session is trying to log on.
    pub fn is_logging_on(&self) -> bool {
        matches!(self.state, State::Waiting { .. } | State::Requested { .. } | State::Migrating { .. })
    }

    pub(crate) fn has_logged_off(&self) -> bool {
        self.protocol.as_ref().is_some_and(ClientSession::is_ended)
    }

    /// Returns true if a poll would find an event or an error, as far as is known without decoding, or if there is
    /// a logon to take.
    #[inline]
    pub fn is_readable(&self) -> bool {
        let has_error = self.is_logged_on() && self.protocol.as_ref().is_some_and(ClientSession::has_error);
        let has_frames = self.may_decode() && (!self.inbox.is_empty() || self.inbox.has_overflowed);
        let has_logon = self.has_new_logon && self.is_logged_on();
        has_frames || has_error || has_logon || self.error.is_some() || self.queue.available(1) > 0
    }

    /// Returns true if the node's throttle has held a command back, and no credit has arrived since. Its arrival makes
    /// the session ready, and ends a wait for events.
    #[inline]
    pub fn awaits_credit(&self) -> bool {
        self.credit().is_some_and(|credit| credit.is_awaited() && !credit.is_renewed())
    }

    /// Returns true if so many bytes are unread that its connection should wait. A throttled session reads on, because
    /// its credit may follow any number of events.
    #[inline]
    pub(crate) fn has_read_ahead(&self, bytes: usize) -> bool {
        self.is_logged_on() && self.inbox.len_bytes() >= bytes && !self.credit().is_some_and(Credit::is_limited)
    }

    /// Returns the error for a command that cannot wait any longer for send capacity.
    pub fn capacity_error(&self) -> Error {
        match self.logon() {
            Ok(_) if self.awaits_credit() => Error::NoResponse(format!(
                "the venue throttles this session, which sends more than its share or its rate limit; send less, or \
                 wait longer. {NOT_SENT}"
            )),
            Ok(logon) => Error::WindowFull(logon.window),
            Err(error) => error,
        }
    }

    #[inline]
    pub(crate) fn credit(&self) -> Option<&Credit> {
        self.protocol.as_ref().map(|protocol| &protocol.credit)
    }

    /// Returns true, once, if awaited credit has arrived.
    #[inline]
    pub(crate) fn take_renewal(&mut self) -> bool {
        self.protocol.as_mut().is_some_and(|protocol| protocol.credit.take_renewal())
    }

    /// Returns the commands that the node is not known to have received, unless errors have reported them all.
    pub fn unconfirmed(&self) -> Option<Commands> {
        let protocol = self.protocol.as_ref()?;
        let first = (protocol.acked_through() + 1).max(self.logon?.next_number).max(self.reported_through + 1);
        self.pending().filter(|pending| (first..=pending.last).any(|number| !self.queue.keeps_outcome(number)))
    }

    /// Restricts an error to the commands of the call that gets it. Closing does not wait for those again.
    #[cold]
    pub(crate) fn report(&mut self, error: Error, subject: Subject) -> Error {
        let (number, cause) = match (subject, error) {
            (Subject::Unsent, Error::OutcomeUnknown { .. }) if self.is_logged_on() => {
                return Error::NoResponse(format!("the node has not responded to earlier commands. {NOT_SENT}"));
            }
            (Subject::Unsent, Error::OutcomeUnknown { cause, .. } | Error::Disconnected(cause))
                if self.protocol.is_some() =>
            {
                return Error::Disconnected(format!("{cause}. {NOT_SENT}"));
            }
            (Subject::Command(own), Error::OutcomeUnknown { cause, .. }) => (own, cause),
            (Subject::Command(own), error @ Error::CommandRefused { number, .. }) if number != own && number != 0 => {
                (own, error.to_string())
            }
            (_, error) => {
                let Some(pending) = self.pending().filter(|_| error != Error::NotConnected) else { return error };
                let last =
                    if let Error::OutcomeUnknown { commands, .. } = error { commands.last } else { pending.last };
                (pending.first.max(self.reported_through + 1)..=last)
                    .for_each(|number| self.queue.keep_outcome(number));
                self.reported_through = self.reported_through.max(last);
                return error;
            }
        };
        self.report_unknown(number, cause)
    }

    /// Returns the error for a call whose command has no response, and keeps its outcome when that arrives.
    pub(crate) fn report_unknown(&mut self, number: u64, cause: String) -> Error {
        self.queue.keep_outcome(number);
        Error::OutcomeUnknown { commands: Commands { session: self.claim.session, first: number, last: number }, cause }
    }

    /// Returns the commands without a response.
    pub(crate) fn pending(&self) -> Option<Commands> {
        let protocol = self.protocol.as_ref()?;
        let (first, last) = (protocol.acked_through() + 1, protocol.next_number() - 1);
        (first <= last).then_some(Commands { session: protocol.id(), first, last })
    }

    /// Decodes a frame or a whole message into the queue.
    #[inline]
    pub(crate) fn decode(&mut self, bytes: &[u8], now_ns: i64) {
        let (Some(protocol), Some(logon)) = (&mut self.protocol, &self.logon) else { return };
        protocol.read(bytes, now_ns, &mut self.queue.live_sink(logon.session, logon.next_event != 0));
    }

    /// Decodes the inbox until the queue holds `queue_limit` events.
    #[inline]
    pub(crate) fn decode_inbox(&mut self, queue_limit: usize, now_ns: i64) {
        while !self.inbox.is_empty() && self.may_decode() && self.queue.len() < queue_limit {
            let mut inbox = std::mem::take(&mut self.inbox);
            let frames = inbox.first(queue_limit - self.queue.len());
            self.decode(frames, now_ns);
            inbox.pop(frames.len());
            self.inbox = inbox;
        }
    }

    /// Returns true if the next frame may be decoded at once.
    #[inline]
    pub(crate) fn is_caught_up(&self) -> bool {
        self.inbox.is_empty() && !self.inbox.has_overflowed && self.may_decode()
    }

    #[inline]
    fn may_decode(&self) -> bool {
        !self.has_gap() || self.queue.can_hold()
    }

    /// Returns true while missed events may be outstanding. They must be delivered before the current logon's frames.
    #[inline]
    fn has_gap(&self) -> bool {
        self.catch_up.is_some() || self.has_new_logon
    }

    /// Decodes the unread frames of the last logon, which the next logon would otherwise report as missed. If the owner
    /// recovers missed events itself, they are left to its missed range, which then starts right after its last poll.
    pub(crate) fn decode_before_logon(&mut self, now_ns: i64) {
        if self.is_catch_up_enabled {
            self.decode_inbox(usize::MAX, now_ns);
        }
    }

    /// Notes the last frame that the leader had announced as executed on a connection that is lost.
    pub(crate) fn on_connection_lost(&mut self, announced_seq: u64) {
        if self.is_logged_on() {
            self.announced_seq = announced_seq;
        }
    }

    /// Prepares a logon. Returns the session's drop copy position if a new leader may resend the missed frames, which
    /// requires that the session has no earlier gap.
    pub(crate) fn request_resend(&mut self) -> Option<CopyPosition> {
        self.resend = Resend::Nothing;
        let announced_seq = std::mem::take(&mut self.announced_seq);
        let received_seq = if self.is_caught_up() { announced_seq } else { 0 };
        // After a restore the owner needs the epoch of each event, which only a recorder gives.
        let needs_epochs = !self.is_catch_up_enabled && self.logon?.generation > FIRST_GENERATION;
        if self.has_gap() || needs_epochs {
            return None;
        }
        self.inbox.clear();
        let protocol = self.protocol.as_mut()?;
        protocol.copies = protocol.copies.max(CopyPosition::after(received_seq));
        Some(protocol.copies)
    }

    #[inline]
    pub(crate) fn take_logon(&mut self) -> Option<(Logon, Option<Missed>)> {
        if !(self.has_new_logon && self.is_logged_on() && self.queue.is_empty()) {
            return None;
        }
        self.has_new_logon = false;
        self.end_catch_up();
        Some((self.logon?, self.protocol.as_mut()?.take_missed()))
    }

    /// Completes a logon: resends the pending commands, and starts to recover the missed events.
    pub(crate) fn on_opened(&mut self, opened: &Opened, out: &mut C, path: usize, now_ns: i64) -> Result<(), Error> {
        let logon = opened.logon;
        let resend = std::mem::replace(&mut self.resend, Resend::Nothing);
        let has_all_copies = resend == Resend::EventsAndCopies && !self.inbox.has_overflowed;
        if self.is_catch_up_enabled || resend != Resend::Nothing {
            self.decode_inbox(usize::MAX, now_ns);
        }
        self.inbox.clear(); // any frames left were waiting for a catch-up, which now covers them too
        self.queue.stop_holding(logon.next_event.saturating_sub(1));
        if opened.takes_copies {
            self.queue.drop_oldest(logon.session); // otherwise unpolled drop copies accumulate with each logon
        }
        self.commands_by_path = self.commands_by_path().unwrap_or_default();
        if self.protocol.is_none() {
            (self.acked_through, self.reported_through) = (logon.next_number - 1, 0);
            self.queue.forget_outcomes_from(logon.next_number);
        }
        let protocol = self.protocol.get_or_insert_with(|| ClientSession::new(logon));
        protocol.resume(logon, out).map_err(|error| session_error(logon.session, error))?;
        protocol.copies = CopyPosition::after(opened.seq);
        self.path = (path, protocol.next_number());
        (self.claim.session, self.logon, self.state) = (logon.session, Some(logon), State::LoggedOn);
        (self.outage_start_ns, self.last_failure, self.is_resuming, self.logged_on_ns) = (None, None, false, now_ns);
        let has_history = std::mem::replace(&mut self.has_history, true);
        let has_missed_copies = has_history && opened.takes_copies && !has_all_copies;
        let missed = self.queue.last_received().missed(logon.next_event, logon.relaxed_epoch).filter(|_| has_history);
        if !self.is_catch_up_enabled {
            self.has_new_logon = true;
        } else if missed.is_some() || self.catch_up.is_some() || self.queue.gap_end().is_some() {
            let before_logon = self.last_known_event();
            let catch_up = self.catch_up.get_or_insert_with(|| Box::new(CatchUp::new(logon.session)));
            catch_up.restart(before_logon, has_missed_copies);
        } else {
            if has_missed_copies {
                self.queue.push_missed(logon.session, 0, MissedReason::Copies);
            }
            self.end_catch_up();
        }
        Ok(())
    }

    /// Continues with the events of the current logon.
    pub(crate) fn end_catch_up(&mut self) {
        self.catch_up = None;
        self.queue.set_last_received(self.last_known_event());
    }

    /// Discards all but its decoded events. The next logon reports the undecoded ones as missed.
    pub(crate) fn close(&mut self) {
        if let Some(protocol) = &self.protocol {
            self.acked_through = protocol.acked_through();
        }
        self.queue.release_unanswered(self.acked_through);
        self.queue.stop_holding(u64::MAX);
        (self.state, self.protocol, self.catch_up, self.error) = (State::Closed, None, None, None);
        (self.outage_start_ns, self.is_resuming) = (None, false);
        self.inbox.clear();
    }

    /// Returns the restore or the loss that has ended the session, if it is to be repeated.
    pub(crate) fn final_failure(&self) -> Option<&Error> {
        let error = self.error.as_ref().or(self.last_failure.as_ref().map(|(_, error)| error))?;
        let is_final = matches!(**error, Error::Restored { .. } | Error::LogLost(_)) && self.is_closed();
        (is_final && self.repeats_failure && !self.is_closing).then_some(error)
    }

    /// Returns the error that a call must report instead of sending or waiting.
    #[inline]
    pub(crate) fn take_error(&mut self) -> Option<Error> {
        match (self.error.take(), self.state, &self.protocol) {
            (Some(error), ..) => Some(*error),
            (_, State::Closed, _) => Some(self.final_failure().cloned().unwrap_or(Error::NotConnected)),
            (_, State::TakenOver, _) => Some(Error::TakenOver(self.claim.session)),
            (.., Some(protocol)) if protocol.is_ended() => {
                Some(Error::SessionEnded { session: protocol.id(), next_number: protocol.next_number() })
            }
            _ => None,
        }
    }
}

/// Converts a protocol error to the error that the program sees.
pub(crate) fn session_error(session: u32, error: SessionError) -> Error {
    match error {
        SessionError::LoggedOff => Error::Disconnected(format!("the node has ended the logon of session {session}")),
        SessionError::TakenOver => Error::TakenOver(session),
        SessionError::Refused { number, reason } => Error::CommandRefused { session, number, reason },
        SessionError::Lost { first, last } => Error::LogLost(Commands { session, first, last }),
        SessionError::OutcomeUnknown { first, last } => Error::OutcomeUnknown {
            commands: Commands { session, first, last },
            cause: "they were resent several times without a response from the node".into(),
        },
    }
}
