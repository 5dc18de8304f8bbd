//! The conditions and timeouts of the calls that wait. A blocking client parks between two checks, an asynchronous one
//! yields to its event loop, and a simulated one lets virtual time pass.

use crate::config::EVENTS_PER_POLL;
use crate::error::{Commands, Error, Seconds};
use crate::event_queue::Reservation;
use crate::link::{Link, Slot};
use crate::transport::Transport;

/// The condition that ends a wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Goal {
    /// The link has its first connection.
    Connected,
    /// The link has a connection again, and its sessions have logged on or failed.
    Reconnected,
    /// A session of the link has something to read. A timeout is no error.
    Ready,
    /// The session is logged on.
    LoggedOn(Slot),
    /// It may send a command.
    Room(Slot),
    /// It has events. A timeout is no error.
    Events(Slot),
    /// Likewise, but time without a logon does not count.
    NextEvents(Slot),
    /// All commands up to the reserved one have their responses.
    Response(Slot, Reservation),
    /// The reserved outcome has arrived.
    Outcome(Slot, Reservation),
    /// All commands up to this number have their responses.
    Acknowledged(Slot, u64),
    /// The node has all of the session's commands, other than those that the program had an error about.
    Delivered(Slot),
}

impl Goal {
    /// Returns true if it is for events, which another call may take first. It must then be checked again.
    #[inline]
    pub fn is_contested(self) -> bool {
        matches!(self, Self::Events(_) | Self::NextEvents(_) | Self::Outcome(..))
    }
}

/// A call that waits.
#[derive(Clone, Copy, Debug)]
pub struct Wait {
    /// Its condition.
    pub goal: Goal,
    timeout_ns: i64,
    /// Time of its start, or of the session's last event if it waits for responses.
    since_ns: i64,
}

impl Wait {
    /// Starts to wait at `now_ns`.
    #[inline]
    pub fn new(goal: Goal, timeout_ns: i64, now_ns: i64) -> Self {
        Self { goal, timeout_ns, since_ns: now_ns }
    }

    /// Returns the time until its timeout, or 0 if that has passed. A reconnect may extend it.
    #[inline]
    pub fn remaining_ns(&self, now_ns: i64) -> i64 {
        (self.timeout_ns - (now_ns - self.since_ns)).max(0)
    }

    /// Reads what has arrived, and returns true if the wait is over.
    #[inline]
    pub fn check<T: Transport>(&mut self, link: &mut Link<T>, now_ns: i64) -> Result<bool, Error> {
        let is_late = self.remaining_ns(now_ns) == 0;
        if let Some(error) = self.shared_failure(link) {
            return Err(error);
        }
        match self.goal {
            Goal::Response(slot, reservation) => self.check_responses(link, slot, reservation.number(), now_ns),
            Goal::Acknowledged(slot, number) => self.check_responses(link, slot, number, now_ns),
            Goal::Outcome(slot, reservation) => self.check_outcome(link, slot, reservation, now_ns),
            Goal::Events(slot) => Ok(link.poll(slot, EVENTS_PER_POLL, now_ns)? > 0 || is_late),
            Goal::NextEvents(slot) => {
                Ok(link.poll(slot, EVENTS_PER_POLL, now_ns)? > 0 || self.has_timed_out(link, slot, now_ns))
            }
            Goal::Ready => Ok(link.poll_ready(now_ns)? || is_late),
            Goal::Connected | Goal::Reconnected => self.check_connected(link, now_ns),
            Goal::LoggedOn(slot) | Goal::Room(slot) => self.check_writable(link, slot, now_ns),
            Goal::Delivered(slot) => self.check_delivered(link, slot, now_ns),
        }
    }

    /// Returns the error that another call of the session has had during this wait, unless the wait is over anyway.
    /// Otherwise each call would start the reconnect timeout anew, and they would fail one after the other.
    #[inline]
    fn shared_failure<T: Transport>(&self, link: &Link<T>) -> Option<Error> {
        let (Goal::LoggedOn(slot)
        | Goal::Room(slot)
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
        let is_over = match self.goal {
            Goal::Events(_) | Goal::NextEvents(_) => session.queue.available(1) > 0,
            Goal::Response(_, reservation) => session.acked_through >= reservation.number(),
            Goal::Outcome(_, reservation) => session.queue.reserved(reservation) > 0,
            Goal::Acknowledged(_, number) => session.acked_through >= number,
            _ => false,
        };
        (*failed_ns > self.since_ns && !is_over).then(|| error.clone())
    }

    /// Each logon restarts the timeout, which does not run without one: the link's own limit applies then. A node that
    /// keeps ending the logon gets the sum of both.
    fn has_timed_out<T: Transport>(&self, link: &Link<T>, slot: Slot, now_ns: i64) -> bool {
        let (session, overdue_ns) = (link.session(slot), now_ns - self.since_ns - self.timeout_ns);
        let is_settled = session.is_logged_on() && now_ns - session.logged_on_ns >= self.timeout_ns;
        overdue_ns >= 0 && (is_settled || overdue_ns > link.config.reconnect_ns)
    }

    /// Reads a session's events. Each restarts the timeout.
    #[inline]
    fn receive<T: Transport>(&mut self, link: &mut Link<T>, slot: Slot, now_ns: i64) {
        let received = link.session(slot).queue.received();
        link.receive(slot, usize::MAX, now_ns);
        let session = link.session_mut(slot);
        if session.queue.received() > received {
            self.since_ns = now_ns;
            if matches!(self.goal, Goal::Response(..) | Goal::Outcome(..)) {
                session.queue.shed(session.claim.session);
            }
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
        link.check_session(slot, now_ns)?;
        match link.session(slot).pending().filter(|_| self.has_timed_out(link, slot, now_ns)) {
            Some(commands) => Err(link.report(slot, self.unknown(commands))),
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
        link.check_session(slot, now_ns)?;
        if !self.has_timed_out(link, slot, now_ns) {
            return Ok(false);
        }
        let (session, number) = (link.session(slot).claim.session, reservation.number());
        let cause = format!("no node has reported the outcome of command {number}");
        Err(link
            .report(slot, Error::OutcomeUnknown { commands: Commands { session, first: number, last: number }, cause }))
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

    fn check_writable<T: Transport>(&self, link: &mut Link<T>, slot: Slot, now_ns: i64) -> Result<bool, Error> {
        if !link.session(slot).is_logged_on() {
            link.read_all(now_ns);
        }
        link.flush();
        if !link.is_writable(slot, now_ns)? {
            return Ok(false);
        }
        match self.goal {
            Goal::Room(_) if link.room(slot) == 0 && self.has_timed_out(link, slot, now_ns) => {
                Err(Error::WindowFull(link.session(slot).logon()?.window))
            }
            Goal::Room(_) => Ok(link.room(slot) > 0),
            _ => Ok(true),
        }
    }

    fn check_delivered<T: Transport>(&mut self, link: &mut Link<T>, slot: Slot, now_ns: i64) -> Result<bool, Error> {
        if link.session(slot).unconfirmed().is_some() {
            self.receive(link, slot, now_ns);
        }
        let Some(commands) = link.session(slot).unconfirmed() else { return Ok(true) };
        match link.check_session(slot, now_ns) {
            Ok(()) if self.remaining_ns(now_ns) > 0 => Ok(false),
            Ok(()) => Err(link.report(slot, self.unknown(commands))),
            Err(error @ Error::OutcomeUnknown { .. }) => Err(error),
            Err(error) => Err(Error::OutcomeUnknown { commands, cause: error.to_string() }),
        }
    }

    fn unknown(&self, commands: Commands) -> Error {
        Error::OutcomeUnknown { commands, cause: format!("no response after {}", Seconds(self.timeout_ns)) }
    }
}
