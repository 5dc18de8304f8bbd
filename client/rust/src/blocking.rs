//! The blocking client: each call waits for a [`Goal`] of the state machine, and then acts under the same lock.

pub mod publish;
mod read;
mod receiver;

use crate::command::Command;
use crate::config::{Config, nanoseconds};
use crate::event::Event;
use client::config::Claim;
use client::error::Error;
use client::event_queue::Reservation;
use client::link::Slot;
use client::transport::Transport;
use client::wait::{Goal, Wait};
use client_io::shared::{Guard, SharedLink};
use engine::limits::COMMAND_BODY_BYTES_MAX;
use sequencer::client::missed::LastEvent;
use std::ops::Range;
use std::time::Duration;

/// One session on a venue: it sends commands and receives events. Any number of threads may use it.
///
/// It numbers its commands and resends the unacknowledged ones after a reconnect, so that each is executed exactly
/// once. Events that it missed meanwhile are replayed from a recorder first. A background thread keeps the session
/// logged on, and sends queued commands.
///
/// Dropping it is like [`Client::close`], but ignores the error.
pub struct Client {
    link: SharedLink,
    slot: Slot,
    session: u32,
    timeout_ns: i64,
}

impl Client {
    /// Connects and logs on. An invalid setting is an [`Error::InvalidArgument`] that names it.
    pub fn connect(config: &Config) -> Result<Self, Error> {
        Self::open(config, None)
    }

    /// Like [`Client::connect`], as the successor of the client with this [`Client::instance`] on `config.session`. The
    /// logon is refused if the venue has another journal, or another client has logged on to the session since.
    pub fn resume(config: &Config, instance: u64) -> Result<Self, Error> {
        if config.session == 0 {
            return Err(Error::InvalidArgument(
                "an instance needs the id of its session; set session, not name".into(),
            ));
        }
        Self::open(config, Some(instance))
    }

    fn open(config: &Config, earlier: Option<u64>) -> Result<Self, Error> {
        let (settings, channels) = config.link().map_err(Error::InvalidArgument)?;
        let (timeout_ns, link) = (settings.timeout_ns, SharedLink::new(settings, channels));
        let instance = earlier.unwrap_or(link.lock()?.transport.random());
        let claim = Claim { resumes: earlier.is_some(), ..config.claim(instance).map_err(Error::InvalidArgument)? };
        let slot = link.lock()?.add_session(claim, config.last_event);
        link.lock()?.repeat_failures(slot);
        let mut client = Self { link, slot, session: 0, timeout_ns };
        client.link.open()?;
        client.link.lock()?.log_on(slot, client.link.now_ns())?;
        let session = client.wait_for(Goal::LoggedOn(slot), timeout_ns)?.session(slot).logon()?.session;
        client.session = session;
        Ok(client)
    }

    /// Returns the session's id.
    pub fn session(&self) -> u32 {
        self.session
    }

    /// Returns the random number that identifies this client; see [`Client::resume`].
    pub fn instance(&self) -> Result<u64, Error> {
        Ok(self.link.lock()?.session(self.slot).instance())
    }

    /// Returns the last event up to which the program has received every event. Pass it to the session's next
    /// client to continue from there.
    pub fn last_event(&self) -> Result<LastEvent, Error> {
        Ok(self.link.lock()?.session(self.slot).events().last_taken())
    }

    /// Sends one command and returns its number, which its events carry. It waits only for a reconnect, or while the
    /// window is full; polling frees the window.
    pub fn submit(&self, command: &(impl Command + ?Sized)) -> Result<u64, Error> {
        self.push(command).map(|(_, number)| number)
    }

    /// Sends commands until the window is full or the venue throttles the session, and returns the range of their
    /// numbers. Poll before sending the rest.
    /// It waits only for a reconnect. It stops before an invalid command, and fails if the first command is invalid.
    pub fn send(&self, commands: &[impl Command]) -> Result<Range<u64>, Error> {
        let mut link = self.wait_for(Goal::LoggedOn(self.slot), self.timeout_ns)?;
        let (first, mut buffer) = (link.session(self.slot).next_number()?, [0; COMMAND_BODY_BYTES_MAX]);
        let mut end = first;
        for command in commands {
            match command.encode(&mut buffer).and_then(|body| link.push_body(self.slot, body)) {
                Ok(Some(_)) => end += 1,
                Err(error) if end == first => return Err(error),
                Ok(None) | Err(_) => break,
            }
        }
        link.flush();
        Ok(first..end)
    }

    /// Sends one command like [`Client::submit`], waits for its response, and returns its events in `buffer`. Events
    /// that do not fit are kept for [`Client::poll`], like all other events. A reject is an event, not an error.
    pub fn call<'a>(&self, command: &(impl Command + ?Sized), buffer: &'a mut [Event]) -> Result<&'a [Event], Error> {
        check_capacity(buffer)?;
        let reservation = self.push(command).map(|(mut link, number)| link.reserve(self.slot, number))?;
        match self.take_reserved(Goal::Response(self.slot, reservation), reservation, buffer) {
            Err(Error::NotConnected) => {
                Err(self.link.lock()?.report_unknown(self.slot, reservation.number(), "the client was closed".into()))
            }
            result => result,
        }
    }

    /// Returns the events that have arrived, as many as fit into `buffer`. It never waits. When there are none, it
    /// returns the error of a session that has failed.
    pub fn poll<'a>(&self, buffer: &'a mut [Event]) -> Result<&'a [Event], Error> {
        check_capacity(buffer)?;
        let (mut link, mut count) = (self.link.lock()?, 0);
        let available = link.poll(self.slot, buffer.len(), self.link.now_ns())?;
        link.take(self.slot, available, |row, _| {
            buffer[count] = Event(*row);
            count += 1;
        });
        Ok(&buffer[..count])
    }

    /// Waits up to `timeout` for events. Returns true if [`Client::poll`] has some. The wait also ends when a throttled
    /// session may send again.
    pub fn wait(&self, timeout: Duration) -> Result<bool, Error> {
        let link = self.wait_for(Goal::Events(self.slot), nanoseconds(timeout))?;
        Ok(link.session(self.slot).events().available(1) > 0)
    }

    /// Queries the outcome of a command after [`Error::OutcomeUnknown`]; see [`Event::outcome`]. The result is
    /// final: a command that is not executed by then never will be. The outcome of a command that no error has
    /// named is forgotten once the client has acknowledged the response.
    pub fn outcome(&self, number: u64) -> Result<Event, Error> {
        let mut link = self.link.lock()?;
        if !link.query(self.slot, number, self.link.now_ns())? {
            let session = self.session;
            return Err(Error::InvalidArgument(format!("session {session} has sent no command number {number}")));
        }
        let (reservation, mut outcome) = (link.reserve_outcome(self.slot, number), [Event::default()]);
        drop(link);
        Ok(self.take_reserved(Goal::Outcome(self.slot, reservation), reservation, &mut outcome)?[0])
    }

    /// Waits until the node has all commands, and disconnects. The session and its orders remain, and
    /// [`Client::poll`] still returns the events that have arrived. Calls that wait in other threads fail.
    ///
    /// It fails with [`Error::OutcomeUnknown`], after disconnecting, if commands are unconfirmed after the timeout and
    /// no earlier error has reported them. In a forked child it does nothing.
    pub fn close(&self) -> Result<(), Error> {
        if self.link.is_forked() {
            return Ok(());
        }
        let delivered = self.wait_for(Goal::Delivered(self.slot), self.timeout_ns).map(drop);
        self.link.close().and(delivered)
    }

    /// Returns the link and the session's slot, for a binding that waits in its own way.
    #[doc(hidden)]
    pub fn parts(&self) -> (&SharedLink, Slot) {
        (&self.link, self.slot)
    }

    /// Waits for a goal, and returns with the link still locked, so the goal still holds.
    #[inline]
    fn wait_for(&self, goal: Goal, timeout_ns: i64) -> Result<Guard<'_>, Error> {
        let mut wait = Wait::new(goal, timeout_ns, self.link.now_ns());
        loop {
            let mut link = self.link.lock()?;
            if wait.check(&mut link, self.link.now_ns())? {
                return Ok(link);
            }
            drop(link);
            self.link.wait(&mut wait, i64::MAX)?;
        }
    }

    /// Sends a command once the window has capacity. Returns its number and the lock, so that the caller can reserve
    /// the response before another thread reads it.
    #[inline]
    fn push(&self, command: &(impl Command + ?Sized)) -> Result<(Guard<'_>, u64), Error> {
        let mut buffer = [0; COMMAND_BODY_BYTES_MAX];
        let body = command.encode(&mut buffer)?;
        let mut link = self.wait_for(Goal::capacity_for(self.slot, body), self.timeout_ns)?;
        let number = link.push_body(self.slot, body)?.expect("the window has capacity");
        link.flush();
        Ok((link, number))
    }

    /// Waits for reserved events, moves those that fit into `buffer`, and ends the reservation.
    #[inline]
    fn take_reserved<'a>(
        &self,
        goal: Goal,
        reservation: Reservation,
        buffer: &'a mut [Event],
    ) -> Result<&'a [Event], Error> {
        let release = |_: &Error| _ = self.link.lock().map(|mut link| link.release(self.slot, reservation));
        let mut link = self.wait_for(goal, self.timeout_ns).inspect_err(release)?;
        let (mut count, mut excess) = (0, Vec::new());
        link.take_reserved(self.slot, reservation, |row, position| match buffer.get_mut(count) {
            Some(event) => (*event, count) = (Event(*row), count + 1),
            None => excess.push((*row, position)),
        });
        if !excess.is_empty() {
            link.put_back(self.slot, excess.into_iter());
        }
        Ok(&buffer[..count])
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        _ = self.close();
    }
}

fn check_capacity(buffer: &[Event]) -> Result<(), Error> {
    match buffer {
        [] => Err(Error::InvalidArgument("the event buffer must have room for at least one event".into())),
        _ => Ok(()),
    }
}
