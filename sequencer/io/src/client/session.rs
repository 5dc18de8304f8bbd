//! A session of a link. [`ClientSession`](sequencer::client::ClientSession) implements its protocol.

use super::link::{Link, Streams, disconnected};
use crate::error::{Code, Error};
use engine::message;
use engine::rows::{CommandRow, EventRow};
use messages::disconnect_codec;
use sequencer::client::link::SessionSlot;
use sequencer::client::missed::{LastEvent, Missed};
use sequencer::client::{Logon, SessionError};
use sequencer::log::frame::MESSAGE_HEADER_BYTES;
use std::cell::RefCell;
use std::rc::Rc;
use std::time::{Duration, Instant};

/// Commands that a session of a shared link may queue ahead of other sessions at once.
const QUOTA_COMMANDS: usize = 512;
/// While this many bytes are queued, a session may have at most [`CONGESTED_WINDOW`] unacknowledged commands.
const CONGESTION_BYTES: usize = 64 * 1024;
const CONGESTED_WINDOW: u64 = 16;
/// Twice the response time of a parked node on a virtual machine.
const BUSY_WAIT: Duration = Duration::from_micros(200);

/// A client's session over a [`Link`].
pub struct Session {
    link: Rc<RefCell<Link>>,
    slot: SessionSlot,
}

impl Session {
    /// Creates a session that is logged on over a dedicated link. The client has all events up to `last`; `None` means
    /// that it wants no earlier ones.
    pub fn with_own_link(streams: &Streams, logon: Logon, last: Option<LastEvent>) -> Result<Self, Error> {
        Ok(Self::on_link(&Rc::new(RefCell::new(Link::dedicated(streams)?)), logon, last))
    }

    /// Like [`Session::with_own_link`], on a shared link that has received the logon response.
    pub fn on_link(link: &Rc<RefCell<Link>>, logon: Logon, last: Option<LastEvent>) -> Self {
        let slot = link.borrow_mut().core.adopt(logon, last);
        Self { link: Rc::clone(link), slot }
    }

    /// Returns the session's slot in its link.
    pub fn slot(&self) -> SessionSlot {
        self.slot
    }

    /// Returns the next command number.
    pub fn next_number(&self) -> u64 {
        self.link.borrow().core.core(self.slot).next_number()
    }

    /// Returns the command number up to which every command is acknowledged.
    pub fn acked_through(&self) -> u64 {
        self.link.borrow().core.core(self.slot).acked_through()
    }

    /// Returns the last event that was polled, or delivered before the last logon.
    pub fn last_event(&self) -> LastEvent {
        self.link.borrow().core.core(self.slot).last_event()
    }

    /// Takes the range of events that the last logon found missing.
    pub fn take_missed(&mut self) -> Option<Missed> {
        self.link.borrow_mut().core.core_mut(self.slot).take_missed()
    }

    /// Takes the error that resending cannot repair, if there is one.
    pub fn take_error(&mut self) -> Option<SessionError> {
        self.link.borrow_mut().core.take_error(self.slot)
    }

    /// Fails if the node or the driver is gone, or if the session has not logged on over the link's new connection.
    pub fn check_connected(&self) -> Result<(), Error> {
        let link = self.link.borrow();
        if link.core.is_logged_on(self.slot) { link.check_connected() } else { Err(disconnected()) }
    }

    /// Fails once the session has logged off.
    pub fn check_open(&self) -> Result<(), Error> {
        let link = self.link.borrow();
        let core = link.core.core(self.slot);
        if !core.is_ended() {
            return Ok(());
        }
        let (id, next_number) = (core.id(), core.next_number());
        let text = format!(
            "session {id} is closed: it has logged off. Log on again with Client(config, session={id}), whose commands \
            continue from number {next_number}"
        );
        Err(Error::new(Code::SessionClosed, text))
    }

    /// Resumes after a new logon and resends every unacknowledged command. A dedicated link switches to `streams`.
    pub fn resume(&mut self, streams: Option<&Streams>, logon: Logon) -> Result<(), SessionError> {
        let link = &mut *self.link.borrow_mut();
        if let Some(streams) = streams {
            link.reconnect(streams);
        }
        let resumed = link.core.core_mut(self.slot).resume(logon, &mut link.outbox);
        link.flush().ok();
        resumed
    }

    /// Numbers and sends rows until the window is full or the session has used its quota of a shared link. Returns how
    /// many were accepted, even if the connection turns out to be lost: they are then resent later, and the next call
    /// reports the loss.
    pub fn send(&mut self, rows: &[CommandRow]) -> Result<usize, Error> {
        let mut accepted = 0;
        while accepted < rows.len() {
            let count = self.push(&rows[accepted..])?;
            self.flush().ok();
            if count == 0 {
                break;
            }
            accepted += count;
        }
        Ok(accepted)
    }

    /// Numbers and queues rows, up to the session's quota, for `flush` to send. Returns how many.
    pub fn push(&mut self, rows: &[CommandRow]) -> Result<usize, Error> {
        self.check_open()?;
        let link = &mut *self.link.borrow_mut();
        let rows = &rows[..self.quota(link).min(rows.len())];
        Ok(link.core.core_mut(self.slot).send_rows(rows, &mut link.outbox))
    }

    /// Sends one command. Returns false if the window is full or the quota is used up.
    pub fn send_body(&mut self, body: &[u8]) -> Result<bool, Error> {
        let is_accepted = self.push_body(body)?;
        self.flush().ok();
        Ok(is_accepted)
    }

    /// Numbers and queues one command for `flush`. Returns false if the window is full or the quota is used up.
    pub fn push_body(&mut self, body: &[u8]) -> Result<bool, Error> {
        self.check_open()?;
        let link = &mut *self.link.borrow_mut();
        let has_capacity = self.quota(link) > 0 && link.core.core(self.slot).window_remaining() > 0;
        if has_capacity {
            link.core.core_mut(self.slot).send(body, &mut link.outbox);
        }
        Ok(has_capacity)
    }

    /// Returns how many commands the session may queue ahead of the link's other sessions.
    fn quota(&self, link: &Link) -> usize {
        if !link.is_shared() {
            return usize::MAX;
        }
        if link.outbox.queued_bytes() < CONGESTION_BYTES {
            return QUOTA_COMMANDS;
        }
        let core = link.core.core(self.slot);
        CONGESTED_WINDOW.saturating_sub(core.next_number() - 1 - core.acked_through()) as usize
    }

    /// Queries the result of a command. Returns false if the command number has not been used yet.
    pub fn query(&mut self, number: u64) -> Result<bool, Error> {
        let link = &mut *self.link.borrow_mut();
        let is_known = link.core.core_mut(self.slot).query(number, &mut link.outbox);
        link.flush()?;
        Ok(is_known)
    }

    /// Sends queued frames. Returns false while back pressure holds some up.
    #[inline]
    pub fn flush(&mut self) -> Result<bool, Error> {
        self.link.borrow_mut().flush()
    }

    /// Reads events into `rows`, which must hold a whole fragment of them, and returns how many. Also resends commands
    /// that are due at `now_ns`, a time of any monotonic clock.
    pub fn poll(&mut self, rows: &mut [EventRow], now_ns: i64) -> Result<usize, Error> {
        if !self.link.borrow().core.has_unread(self.slot) {
            self.check_connected()?; // events received before a disconnect are read first
            self.check_open()?;
        }
        self.link.borrow_mut().poll(self.slot, rows, now_ns)
    }

    /// Waits up to `timeout` for something to read. Returns true if there is something.
    pub fn wait(&mut self, timeout: Duration) -> Result<bool, Error> {
        if self.link.borrow().core.has_unread(self.slot) {
            return Ok(true);
        }
        self.check_connected()?;
        self.link.borrow_mut().wait(self.slot, timeout)
    }

    /// Busy-waits briefly for the imminent response of a `relaxed` node, which is faster than parking and waking.
    pub fn busy_wait(&mut self) {
        let is_relaxed = self.last_event().epoch != 0; // only set under `relaxed`
        let deadline = Instant::now() + BUSY_WAIT;
        while is_relaxed && matches!(self.wait(Duration::ZERO), Ok(false)) && Instant::now() < deadline {
            std::thread::yield_now(); // the node may have been woken on this core
        }
    }

    /// Ends this logon at once, while the link's other sessions continue, so that the node need not detect a
    /// disconnect.
    pub fn leave(&mut self) {
        let link = &mut *self.link.borrow_mut();
        if link.core.is_single_session() || !link.core.is_logged_on(self.slot) || link.check_connected().is_err() {
            return;
        }
        let core = link.core.core(self.slot);
        let mut frame = [0; MESSAGE_HEADER_BYTES + disconnect_codec::SBE_BLOCK_LENGTH as usize];
        message!(disconnect_codec::DisconnectEncoder, frame, |end| end.session(core.id()).session_epoch(core.epoch()));
        link.send_alone(&frame);
        link.flush().ok();
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        self.link.borrow_mut().core.remove(self.slot);
    }
}
