//! The sending half of a link's API. A command is accepted only while the session is logged on and has send capacity.

use super::{Link, Slot};
use crate::error::{Error, Subject};
use crate::event_queue::Reservation;
use crate::transport::{Connection, Transport};
use engine::rows::CommandRow;
use sequencer::client::{ClientSession, FrameOutput};
use sequencer::limits::COMMAND_BODY_BYTES_MAX;
use sequencer::log::origin::with_stated_key_life;
use sequencer::throttle::message::Priority;

/// Maximum number of commands that a session of a shared link queues in one batch, so that it cannot starve the others.
const QUOTA_COMMANDS: usize = 512;
/// While this many bytes are queued on a shared link, a session may have at most [`CONGESTED_WINDOW`] commands in
/// flight.
const CONGESTION_BYTES: usize = 64 * 1024;
const CONGESTED_WINDOW: u64 = 16;

impl<T: Transport> Link<T> {
    /// Returns true if the session is logged on. Fails like [`Link::check_session`], but for an unsent command.
    #[inline]
    pub fn is_writable(&mut self, slot: Slot, now_ns: i64) -> Result<bool, Error> {
        if self.session(slot).is_closing {
            return Err(Error::NotConnected);
        }
        self.check_logon(Subject::Unsent, slot, now_ns)
    }

    #[inline]
    fn check_logon(&mut self, subject: Subject, slot: Slot, now_ns: i64) -> Result<bool, Error> {
        self.do_work_if_overdue(now_ns);
        self.check_connection(now_ns);
        self.check_for(subject, slot, now_ns).map(|()| self.session(slot).is_logged_on())
    }

    /// Returns how many orders or messages the session may send now.
    #[inline]
    pub fn send_capacity(&self, slot: Slot) -> usize {
        self.capacity_for(slot, Priority::Normal)
    }

    /// Returns how many commands of this priority the session may send now.
    #[inline]
    pub(crate) fn capacity_for(&self, slot: Slot, priority: Priority) -> usize {
        let credit = self.session(slot).protocol.as_ref().map_or(0, |protocol| protocol.credit_remaining(priority));
        (self.window_capacity(slot) as u64).min(credit) as usize
    }

    /// Asks for a wake-up if the node's throttle holds back the session's next command.
    #[inline]
    pub(crate) fn await_credit(&mut self, slot: Slot, priority: Priority) {
        if let Some(protocol) = &mut self.sessions.get(slot).protocol
            && protocol.credit_remaining(priority) == 0
        {
            protocol.credit.await_more();
        }
    }

    #[inline]
    fn window_capacity(&self, slot: Slot) -> usize {
        let session = self.session(slot);
        let (Some(protocol), Some(connection), true) = (&session.protocol, self.connection(), session.is_logged_on())
        else {
            return 0;
        };
        let window_remaining = protocol.window_remaining() as usize;
        match connection.queued_bytes() {
            _ if !self.config.is_shared => window_remaining,
            ..CONGESTION_BYTES => window_remaining.min(QUOTA_COMMANDS),
            _ => window_remaining
                .min(CONGESTED_WINDOW.saturating_sub(protocol.next_number() - 1 - protocol.acked_through()) as usize),
        }
    }

    #[inline]
    fn sender(&mut self, slot: Slot) -> Option<(&mut ClientSession, &mut T::Connection)> {
        self.has_traffic = true;
        self.sessions.get(slot).protocol.as_mut().zip(self.active.as_mut().map(|peer| &mut peer.connection))
    }

    /// Assigns command numbers to rows and queues them for [`Link::flush`], up to the send capacity. Returns their
    /// count.
    #[inline]
    pub fn push_rows(&mut self, slot: Slot, rows: &[CommandRow]) -> usize {
        let priority = |row: &CommandRow| Priority::of(row.kind.into());
        let normal = self.send_capacity(slot).min(rows.len());
        let reserved = rows[normal..].iter().take(self.capacity_for(slot, Priority::High) - normal);
        let (rows, rest) = rows.split_at(normal + reserved.take_while(|row| priority(row) == Priority::High).count());
        let count = self.sender(slot).map_or(0, |(protocol, connection)| protocol.send_rows(rows, connection));
        rest.first().inspect(|next| self.await_credit(slot, priority(next)));
        count
    }

    /// Assigns command numbers to rows and sends them, up to the send capacity. Returns their count.
    pub fn send_rows(&mut self, slot: Slot, rows: &[CommandRow]) -> usize {
        let mut sent = 0;
        while let count @ 1.. = self.push_rows(slot, &rows[sent..]) {
            sent += count;
            self.flush();
        }
        self.flush();
        sent
    }

    /// Numbers an encoded command and queues it for [`Link::flush`]. Returns its number, or `None` without send
    /// capacity.
    #[inline]
    pub fn push_body(&mut self, slot: Slot, body: &[u8]) -> Result<Option<u64>, Error> {
        if body.len() > COMMAND_BODY_BYTES_MAX {
            return Err(Error::InvalidArgument(format!("a command of {} bytes is too long", body.len())));
        }
        let priority = Priority::of_body(body);
        let has_capacity = self.capacity_for(slot, priority) > 0;
        self.await_credit(slot, priority);
        let logic_version = self.session(slot).logon().map_or(0, |logon| logon.logic_version);
        Ok(self.sender(slot).filter(|_| has_capacity).map(|(protocol, connection)| {
            protocol.send(&with_stated_key_life(body, logic_version), connection);
            protocol.next_number() - 1
        }))
    }

    /// Reserves the events of the command just pushed, so that only [`Link::take_reserved`] delivers them.
    #[inline]
    pub fn reserve(&mut self, slot: Slot, number: u64) -> Reservation {
        let session = self.sessions.get(slot);
        session.queue.reserve(session.claim.session, number, false)
    }

    /// Asks for the outcome of a command, now or after the next logon. Returns false if the number is unused.
    pub fn query(&mut self, slot: Slot, number: u64, now_ns: i64) -> Result<bool, Error> {
        let is_unused = self.session(slot).next_number().is_ok_and(|next| !(1..next).contains(&number));
        let subject = if is_unused { Subject::Session } else { Subject::Command(number) };
        self.sessions.get(slot).queue.on_query(number);
        let is_used = match self.check_logon(subject, slot, now_ns)? {
            true => self.sender(slot).map(|(protocol, connection)| protocol.query(number, connection)),
            false => {
                self.sessions.get(slot).protocol.as_mut().map(|protocol| protocol.query(number, &mut DiscardOutput))
            }
        };
        self.flush();
        is_used.ok_or(Error::NotConnected)
    }

    /// Reserves the response to the query just sent, so that only [`Link::take_reserved`] delivers it.
    pub fn reserve_outcome(&mut self, slot: Slot, number: u64) -> Reservation {
        let session = self.sessions.get(slot);
        session.queue.reserve(session.claim.session, number, true)
    }
}

/// An output that discards its frames, for a query that the next logon resends.
struct DiscardOutput;

impl FrameOutput for DiscardOutput {
    fn push(&mut self, _: usize, _: impl FnOnce(&mut [u8]) -> usize) {}
}
