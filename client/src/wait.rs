//! The conditions and timeouts of the calls that wait. A blocking client parks between two checks, an asynchronous one
//! yields to its event loop, and a simulated one lets virtual time pass.

use crate::config::{EVENTS_PER_POLL, MS_NS};
use crate::error::{Commands, Error, Seconds, Subject};
use crate::event_queue::Reservation;
use crate::link::{IDLE_INTERVAL_NS, Link, Slot};
use crate::reader::ReadId;
use crate::transport::Transport;
use sequencer::throttle::message::Priority;

/// Interval at which a waiting read checks its timeout, and a stream its outage.
pub const READ_CHECK_NS: i64 = 100 * MS_NS;

/// The condition that ends a wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Goal {
    /// The link has its first connection.
    Connected,
    /// The link has a connection again, and its sessions have logged on or failed.
    Reconnected,
    /// A session of the link has something to read. A timeout is not an error.
    Ready,
    /// The session is logged on.
    LoggedOn(Slot),
    /// The session may send a command of this priority.
    Capacity(Slot, Priority),
    /// The session has events, or the credit that it has lacked for a command. A timeout is not an error.
    Events(Slot),
    /// The session has events. The timeout does not run while the session is not logged on.
    NextEvents(Slot),
    /// All commands up to the reserved one have their responses.
    Response(Slot, Reservation),
    /// The reserved outcome has arrived.
    Outcome(Slot, Reservation),
    /// All commands up to this number have their responses.
    Acknowledged(Slot, u64),
    /// The node has all of the session's commands, except those already reported in an error. From the first check
    /// on, the session accepts no more commands, so it must be closed afterwards.
    Delivered(Slot),
    /// The read has an output or an error. A timeout is not an error.
    Read(ReadId),
    /// The same for a reply, which has no timeout of its own to check.
    Reply(ReadId),
}

impl Goal {
    /// Returns the goal at which a session may send this encoded command.
    #[inline]
    pub fn capacity_for(slot: Slot, body: &[u8]) -> Self {
        Self::Capacity(slot, Priority::of_body(body))
    }

    /// Returns true if the goal must be checked again after it was met, because another call may take its events first.
    #[inline]
    pub fn needs_recheck(self) -> bool {
        matches!(self, Self::Events(_) | Self::NextEvents(_))
    }

    #[inline]
    fn subject(self) -> Subject {
        match self {
            Self::Response(_, reservation) | Self::Outcome(_, reservation) => Subject::Command(reservation.number()),
            Self::LoggedOn(_) | Self::Capacity(..) => Subject::Unsent,
            _ => Subject::Session,
        }
    }
}

/// The state of a waiting call: its goal and its timeout.
#[derive(Clone, Copy, Debug)]
pub struct Wait {
    /// The condition that ends the wait.
    pub goal: Goal,
    timeout_ns: i64,
    /// Start of the timeout. A wait for responses or capacity restarts it at each event of the session.
    since_ns: i64,
    /// True once credit has ended a wait for events.
    has_credit: bool,
}

impl Wait {
    /// Starts to wait at `now_ns`.
    #[inline]
    pub fn new(goal: Goal, timeout_ns: i64, now_ns: i64) -> Self {
        Self { goal, timeout_ns, since_ns: now_ns, has_credit: false }
    }

    /// Returns the time until the timeout, or 0 if that has passed. A reconnect may extend it.
    #[inline]
    pub fn remaining_ns(&self, now_ns: i64) -> i64 {
        (self.timeout_ns - (now_ns - self.since_ns)).max(0)
    }

    /// Returns the time after which the wait must be checked again, even if nothing arrives.
    #[inline]
    pub fn recheck_ns(&self, now_ns: i64) -> i64 {
        match (self.goal, self.remaining_ns(now_ns)) {
            (Goal::Capacity(..), _) => MS_NS, // another caller's poll frees the window
            (_, 0) => IDLE_INTERVAL_NS,
            (Goal::Read(_), remaining_ns) => remaining_ns.min(READ_CHECK_NS),
            (_, remaining_ns) => remaining_ns,
        }
    }

    /// Reads what has arrived, and returns true if the wait is over.
    #[inline]
    pub fn check<T: Transport>(&mut self, link: &mut Link<T>, now_ns: i64) -> Result<bool, Error> {
        self.check_goal(link, now_ns).map_err(|mut error| {
            if let Error::NoResponse(cause) | Error::Disconnected(cause) | Error::OutcomeUnknown { cause, .. } =
                &mut error
                && let Some(fault) = link.transport.network_fault()
            {
                *cause = format!("{cause}; {fault}");
            }
            error
        })
    }

    #[inline]
    fn check_goal<T: Transport>(&mut self, link: &mut Link<T>, now_ns: i64) -> Result<bool, Error> {
        let is_expired = self.remaining_ns(now_ns) == 0;
        if let Some(error) = self.concurrent_failure(link) {
            return Err(error);
        }
        match self.goal {
            // The session was closed during the wait, and may have logged on again.
            Goal::Response(slot, reservation) | Goal::Outcome(slot, reservation)
                if link.session(slot).queue.is_released(reservation) =>
            {
                link.check_for(self.goal.subject(), slot, now_ns).and(Err(Error::NotConnected))
            }
            Goal::Response(slot, reservation) => self.check_responses(link, slot, reservation.number(), now_ns),
            Goal::Acknowledged(slot, number) => self.check_responses(link, slot, number, now_ns),
            Goal::Outcome(slot, reservation) => self.check_outcome(link, slot, reservation, now_ns),
            Goal::Events(slot) => {
                let has_events = link.has_events(slot, EVENTS_PER_POLL, now_ns)?;
                // A poll, which has no timeout, leaves the wake-up to the wait that follows it.
                self.has_credit |= !has_events && self.timeout_ns > 0 && link.session_mut(slot).take_renewal();
                Ok(has_events || self.has_credit || is_expired)
            }
            Goal::NextEvents(slot) => {
                Ok(link.has_events(slot, EVENTS_PER_POLL, now_ns)? || self.has_timed_out(link, slot, now_ns))
            }
            Goal::Read(id) | Goal::Reply(id) => Ok(link.poll_read(id, now_ns) || is_expired),
            Goal::Ready => Ok(link.poll_ready(now_ns)? || is_expired),
            Goal::Connected | Goal::Reconnected => self.check_connected(link, now_ns),
            Goal::LoggedOn(slot) | Goal::Capacity(slot, _) => self.check_writable(link, slot, now_ns),
            Goal::Delivered(slot) => self.check_delivered(link, slot, now_ns),
        }
    }

    /// Returns the error with which a concurrent call on the session failed during this wait, unless the goal is met.
    /// Otherwise each call would restart the reconnect timeout, and they would fail one after the other.
    #[inline]
    fn concurrent_failure<T: Transport>(&self, link: &mut Link<T>) -> Option<Error> {
        let (Goal::LoggedOn(slot)
        | Goal::Capacity(slot, _)
        | Goal::Events(slot)
        | Goal::NextEvents(slot)
        | Goal::Response(slot, _)
        | Goal::Outcome(slot, _)
        | Goal::Acknowledged(slot, _)) = self.goal
        else {
            return None;
        };
        let session = link.session(slot);
        let (failed_ns, error) = session.last_failure.as_ref()?;
        let is_met = match self.goal {
            Goal::Events(_) | Goal::NextEvents(_) => session.queue.available(1) > 0,
            Goal::Response(_, reservation) => session.acked_through >= reservation.number(),
            Goal::Outcome(_, reservation) => session.queue.reserved(reservation) > 0,
            Goal::Acknowledged(_, number) => session.acked_through >= number,
            _ => false,
        };
        let error = (*failed_ns > self.since_ns && !is_met).then(|| Error::clone(error))?;
        Some(link.session_mut(slot).report(error, self.goal.subject()))
    }

    /// Returns true if the wait has timed out. Each logon restarts the timeout, and between logons `reconnect_ns`
    /// applies instead. If the node keeps ending the logon, the wait ends after the sum of both.
    fn has_timed_out<T: Transport>(&self, link: &Link<T>, slot: Slot, now_ns: i64) -> bool {
        let (session, overdue_ns) = (link.session(slot), now_ns - self.since_ns - self.timeout_ns);
        let is_logon_stable = session.is_logged_on() && now_ns - session.logged_on_ns >= self.timeout_ns;
        overdue_ns >= 0 && (is_logon_stable || overdue_ns > link.config.reconnect_ns)
    }

    /// Reads a session's events. Each event restarts the timeout, whichever call has read it.
    #[inline]
    fn receive<T: Transport>(&mut self, link: &mut Link<T>, slot: Slot, now_ns: i64) {
        link.receive(slot, usize::MAX, now_ns);
        let session = link.session_mut(slot);
        self.since_ns = self.since_ns.max(session.last_event_ns);
        if matches!(self.goal, Goal::Response(..) | Goal::Outcome(..)) {
            session.queue.drop_oldest(session.claim.session);
        }
    }

    #[inline]
    fn check_responses<T: Transport>(
        &mut self,
        link: &mut Link<T>,
        slot: Slot,
        last: u64,
        now_ns: i64,
    ) -> Result<bool, Error> {
        if link.session(slot).acked_through < last {
            self.receive(link, slot, now_ns);
        }
        if link.session(slot).acked_through >= last {
            return Ok(true);
        }
        link.check_for(self.goal.subject(), slot, now_ns)?;
        match link.session(slot).pending().filter(|_| self.has_timed_out(link, slot, now_ns)) {
            Some(commands) => Err(link.session_mut(slot).report(self.outcome_unknown(commands), self.goal.subject())),
            None => Ok(false),
        }
    }

    fn check_outcome<T: Transport>(
        &mut self,
        link: &mut Link<T>,
        slot: Slot,
        reservation: Reservation,
        now_ns: i64,
    ) -> Result<bool, Error> {
        let since_ns = self.since_ns;
        self.receive(link, slot, now_ns);
        self.since_ns = since_ns;
        if link.session(slot).queue.reserved(reservation) > 0 {
            return Ok(true);
        }
        link.check_for(self.goal.subject(), slot, now_ns)?;
        if !self.has_timed_out(link, slot, now_ns) {
            return Ok(false);
        }
        let number = reservation.number();
        Err(link.report_unknown(slot, number, format!("no node has reported the outcome of command {number}")))
    }

    fn check_connected<T: Transport>(&self, link: &mut Link<T>, now_ns: i64) -> Result<bool, Error> {
        link.read_all(now_ns);
        let connector = link.connector.as_ref().ok_or(Error::NotConnected)?;
        match (self.goal, self.remaining_ns(now_ns)) {
            _ if link.is_connected() => Ok(true),
            (Goal::Connected, 0) => Err(link.outage_error(self.timeout_ns)),
            (Goal::Connected, _) => connector.fatal_error(&link.config).map_or(Ok(false), Err),
            (_, 0) => Err(link.link_outage_error(self.timeout_ns)),
            _ => Ok(false),
        }
    }

    fn check_writable<T: Transport>(&mut self, link: &mut Link<T>, slot: Slot, now_ns: i64) -> Result<bool, Error> {
        if !link.session(slot).is_logged_on() || link.session(slot).awaits_credit() {
            link.read_all(now_ns);
        }
        link.flush();
        if !link.is_writable(slot, now_ns)? {
            return Ok(false);
        }
        self.since_ns = self.since_ns.max(link.session(slot).last_event_ns);
        let Goal::Capacity(_, priority) = self.goal else { return Ok(true) };
        link.await_credit(slot, priority);
        match link.capacity_for(slot, priority) {
            0 if self.has_timed_out(link, slot, now_ns) => Err(link.session(slot).capacity_error()),
            capacity => Ok(capacity > 0),
        }
    }

    fn check_delivered<T: Transport>(&mut self, link: &mut Link<T>, slot: Slot, now_ns: i64) -> Result<bool, Error> {
        link.session_mut(slot).is_closing = true;
        if link.session(slot).unconfirmed().is_some() {
            self.receive(link, slot, now_ns);
        }
        let Some(commands) = link.session(slot).unconfirmed() else { return Ok(true) };
        match link.check_session(slot, now_ns) {
            Ok(()) if self.remaining_ns(now_ns) > 0 => Ok(false),
            Ok(()) => Err(link.session_mut(slot).report(self.outcome_unknown(commands), self.goal.subject())),
            Err(error @ Error::OutcomeUnknown { .. }) => Err(error),
            Err(error) => Err(Error::OutcomeUnknown { commands, cause: error.to_string() }),
        }
    }

    fn outcome_unknown(&self, commands: Commands) -> Error {
        Error::OutcomeUnknown { commands, cause: format!("no response after {}", Seconds(self.timeout_ns)) }
    }
}
