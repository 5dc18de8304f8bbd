//! The receiving half of a link's API. Events leave a session's queue only through `take` and `take_reserved`.

use super::{Link, PREFETCH_SESSIONS, Slot};
use crate::error::{Error, Seconds};
use crate::event_queue::{Position, Reservation};
use crate::session::{State, session_error};
use crate::transport::Transport;
use engine::rows::EventRow;
use sequencer::client::SessionError;
use sequencer::client::credit::Credit;

impl<T: Transport> Link<T> {
    /// Returns how many events [`Link::take`] can deliver, up to `limit`. Only when no event is queued does it read the
    /// connection, which can fail.
    #[inline]
    pub fn poll(&mut self, slot: Slot, limit: usize, now_ns: i64) -> Result<usize, Error> {
        self.has_events(slot, limit, now_ns).map(|_| self.session(slot).queue.available(limit))
    }

    /// Like [`Link::poll`], but does not count the events.
    #[inline]
    pub(crate) fn has_events(&mut self, slot: Slot, limit: usize, now_ns: i64) -> Result<bool, Error> {
        if self.session(slot).queue.available(1) == 0 {
            let queue_limit = self.session(slot).queue.len().saturating_add(limit);
            self.receive(slot, queue_limit, now_ns);
        }
        let session = self.session(slot);
        match session.queue.available(1) {
            // A session ends only after its last events, which are held.
            0 if session.has_logged_off() && session.is_logged_on() && session.is_catching_up() => Ok(false),
            0 => self.check_session(slot, now_ns).map(|()| false),
            _ => Ok(true),
        }
    }

    /// Moves a session's events into its queue, until the queue holds `queue_limit`.
    #[inline]
    pub fn receive(&mut self, slot: Slot, queue_limit: usize, now_ns: i64) {
        let progress = self.session(slot).queue.progress();
        if self.session(slot).is_catching_up() {
            self.catch_up(slot, queue_limit, now_ns);
        }
        let session = self.sessions.get(slot);
        let received = session.queue.received();
        session.queue.borrow_spare(&mut self.spare_memory);
        session.decode_inbox(queue_limit, now_ns);
        // On a shared link this keeps a round of polls from flushing each session's next commands separately.
        if session.queue.received() == received || !self.config.is_shared {
            self.last_read_ns = now_ns;
            self.read(Some((slot, queue_limit)), now_ns);
            self.do_work_if_overdue(now_ns);
            self.flush();
        }
        let session = self.sessions.get(slot);
        session.queue.return_spare(&mut self.spare_memory);
        if session.queue.progress() != progress {
            session.last_event_ns = now_ns;
        }
        let is_logged_on = session.is_logged_on();
        let Some(protocol) = &mut session.protocol else { return };
        session.acked_through = protocol.acked_through();
        let is_cut_off = session.inbox.has_overflowed && session.inbox.is_empty();
        if let Some(error) = protocol.take_error().or(is_cut_off.then_some(SessionError::LoggedOff))
            && is_logged_on
        {
            self.on_session_error(slot, error);
        }
    }

    #[cold]
    fn on_session_error(&mut self, slot: Slot, cause: SessionError) {
        let error = session_error(self.session(slot).claim.session, cause);
        match cause {
            // Here the cause may be a second challenge, which invalidates the connection too.
            SessionError::LoggedOff if !self.config.is_shared => self.drop_connection(),
            SessionError::LoggedOff => self.sessions.set_state(slot, State::Waiting { retry_ns: 0 }),
            SessionError::TakenOver => self.fail(slot, State::TakenOver, error),
            SessionError::Lost { .. } => {
                self.fail_replies(slot, error.clone().into());
                self.end_logon(slot);
                self.fail(slot, State::Closed, error);
            }
            // The node has resumed responding while the program was idle.
            SessionError::OutcomeUnknown { first, .. } if first <= self.session(slot).acked_through => {}
            SessionError::Refused { .. } | SessionError::OutcomeUnknown { .. } => {
                self.sessions.get(slot).error = Some(Box::new(error))
            }
        }
    }

    /// Passes the first `count` events to `on_event`, and removes them. [`Link::poll`] must have found them.
    #[inline]
    pub fn take(&mut self, slot: Slot, count: usize, on_event: impl FnMut(&EventRow, Position)) {
        self.sessions.get(slot).queue.take(count, on_event);
        self.after_take(slot);
    }

    /// Passes the events of a reservation to `on_event`, removes them, and ends the reservation.
    #[inline]
    pub fn take_reserved(&mut self, slot: Slot, reservation: Reservation, on_event: impl FnMut(&EventRow, Position)) {
        self.sessions.get(slot).queue.take_reserved(reservation, on_event);
        self.after_take(slot);
    }

    /// Ends a reservation. Its remaining events go to the next poll, in their original order.
    #[inline]
    pub fn release(&mut self, slot: Slot, reservation: Reservation) {
        self.sessions.get(slot).queue.release(reservation);
        self.after_take(slot);
    }

    /// Requeues events that were taken but never reached the program, at their original positions.
    pub fn put_back(&mut self, slot: Slot, events: impl Iterator<Item = (EventRow, Position)>) {
        self.sessions.get(slot).queue.put_back(events);
        self.after_take(slot);
    }

    /// Bounds the events that a batch has read beside its acks, and marks their session as ready.
    pub(crate) fn keep_for_poll(&mut self, slot: Slot) {
        let session = self.sessions.get(slot);
        session.queue.drop_oldest(session.claim.session);
        self.after_take(slot);
    }

    #[inline]
    fn after_take(&mut self, slot: Slot) {
        let session = self.sessions.get(slot);
        session.queue.return_spare(&mut self.spare_memory);
        if session.is_readable() {
            self.sessions.mark_ready(slot);
        }
    }

    /// Reads for all sessions. Returns true if a session is ready for [`Link::take_ready`]. Fails if none is ready
    /// and there has been no connection for too long.
    pub fn poll_ready(&mut self, now_ns: i64) -> Result<bool, Error> {
        if !self.is_open() {
            return Err(Error::NotConnected);
        }
        self.read_all(now_ns);
        if self.has_ready() {
            return Ok(true);
        }
        if self.active.is_none() && now_ns - *self.outage_start_ns.get_or_insert(now_ns) >= self.config.reconnect_ns {
            self.outage_start_ns = None;
            return Err(self.link_outage_error(self.config.reconnect_ns));
        }
        Ok(false)
    }

    /// Returns true if a session is ready for [`Link::take_ready`].
    #[inline]
    pub fn has_ready(&mut self) -> bool {
        self.first_ready().is_some()
    }

    pub(crate) fn read_all(&mut self, now_ns: i64) {
        self.last_read_ns = now_ns;
        self.read(None, now_ns);
        self.do_work_if_overdue(now_ns);
        self.check_connection(now_ns);
        self.flush();
    }

    pub(crate) fn link_outage_error(&self, waited_ns: i64) -> Error {
        Error::Disconnected(format!(
            "the link could not reconnect within {}: {}",
            Seconds(waited_ns),
            self.outage_error(waited_ns)
        ))
    }

    /// Takes the session that has had events or new credit for the longest time. It becomes ready again when more
    /// arrives, or if a poll leaves some events.
    #[inline]
    pub fn take_ready(&mut self) -> Option<Slot> {
        let slot = self.first_ready()?;
        self.sessions.get(slot).is_ready = false;
        self.sessions.get(slot).take_renewal();
        if let Some(&later) = self.sessions.ready.get(PREFETCH_SESSIONS) {
            self.sessions.prefetch(later);
            // The address of this session's frames is in the CPU cache by now.
            if let Some(session) = &self.sessions.all[self.sessions.ready[PREFETCH_SESSIONS / 2]] {
                session.inbox.prefetch();
            }
        }
        self.sessions.ready.pop_front()
    }

    #[inline]
    fn first_ready(&mut self) -> Option<Slot> {
        loop {
            let slot = *self.sessions.ready.front()?;
            match &mut self.sessions.all[slot] {
                Some(session) if session.is_readable() || session.credit().is_some_and(Credit::is_renewed) => {
                    return Some(slot);
                }
                Some(session) => session.is_ready = false,
                None => _ = self.sessions.ready_but_free.remove(&slot),
            }
            self.sessions.ready.pop_front();
        }
    }
}
