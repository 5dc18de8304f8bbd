//! Routes the events of executed frames to the sessions that they concern.

pub mod envelope;
pub mod long_frame;
pub mod outbox;
pub mod recent;
pub mod refusal;
pub mod routes;

use crate::client::reply::Reply;
use crate::egress::envelope::{COPY_BYTES_MAX, EVENT_BYTES_MAX, Envelope};
use crate::egress::long_frame::{LongFrame, LongFrames, PendingEvent};
use crate::egress::recent::{RecentEvents, ResendFrom};
use crate::egress::refusal::{REFUSED_BYTES, Refusal};
use crate::egress::routes::Routes;
use crate::ingress::intake::ConnectionId;
use crate::limits::SESSION_WINDOW;
use crate::log::frame::SequencedFrame;
use crate::replica::{Applied, Position, Replica};
use crate::sequencer::CheckedCommand;
use crate::session::drop_copies::DropCopies;
use crate::session::outcome::Outcome;
use engine::Recipient;
use engine::event::Event;
use engine::message;
use messages::boolean::Boolean;
use messages::durability::Durability;
use messages::refusal_reason::RefusalReason;
use messages::session_end::SessionEnd;
use std::collections::VecDeque;
use std::num::Wrapping;
use std::rc::Rc;

const SESSION_MESSAGE_BYTES_MAX: usize = 64;

/// The outbound buffers of all client connections.
pub trait Outboxes {
    /// Queues a frame of at most `bytes_max` for a connection. `write` writes the frame and returns its length. Returns
    /// false if the connection is unreachable.
    fn push(&mut self, connection: ConnectionId, bytes_max: usize, write: impl FnOnce(&mut [u8]) -> usize) -> bool;
    /// Like [`Outboxes::push`], for an engine event, which may become a short frame. `write` writes its body.
    fn push_engine_event(
        &mut self,
        connection: ConnectionId,
        envelope: &Envelope,
        durability: Durability,
        write: impl FnOnce(&mut [u8]) -> usize,
    ) -> bool {
        self.push(connection, EVENT_BYTES_MAX, |frame| envelope.write(durability, frame, write))
    }
    /// Queues one event of a long frame, to be encoded once the connection has read all earlier frames. Returns false
    /// if the connection is unreachable.
    fn push_event(&mut self, connection: ConnectionId, frame: &Rc<LongFrame>, event: PendingEvent) -> bool;
    /// Cuts off every connection that still has events of this long frame queued, so that the frame can be freed.
    fn drop_events(&mut self, frame: &Rc<LongFrame>);
    /// Queues one frame for every reachable connection.
    fn push_to_all(&mut self, bytes_max: usize, write: impl Fn(&mut [u8]) -> usize);
    /// Makes the connection's next frame start a new message.
    fn end_message(&mut self, connection: ConnectionId);
    /// Returns true if the connection has so many unsent bytes that it must get no more replies: see
    /// [`reply_backlog_bytes_max`](crate::limits::reply_backlog_bytes_max). The default suits outboxes that every flush
    /// empties.
    fn is_full_for_replies(&self, _connection: ConnectionId) -> bool {
        false
    }
}

/// A logon whose response has not been sent yet.
#[derive(Clone, Copy, Debug)]
pub struct PendingLogon {
    /// Session id.
    pub session: u32,
    /// Session epoch: the number of logons so far, this one included.
    pub epoch: u32,
    /// Connection on which the logon arrived.
    pub connection: ConnectionId,
    /// The client's correlation id, echoed in the response.
    pub correlation_id: u64,
    /// Set if the client asks for the events that it has missed.
    pub resend_from: Option<ResendFrom>,
}

/// Routes the events of executed frames to client connections.
pub struct Egress<O> {
    /// The client connections.
    pub connections: O,
    routes: Routes,
    /// Logons that are stamped and not yet released, oldest first.
    logons: VecDeque<PendingLogon>,
    /// Logons that move to another connection once the frame with this seq is executed, oldest first.
    moves: VecDeque<(u64, PendingLogon)>,
    /// Frames whose events are encoded lazily.
    pub long_frames: LongFrames,
    /// The events that a new leader can resend, until its predecessor's clients have reconnected.
    pub(crate) recent: Option<RecentEvents>,
    durability: Durability,
    /// Number of events queued for a connection.
    pub delivered: Wrapping<u64>,
    /// Number of events for sessions without a reachable connection.
    pub undelivered: Wrapping<u64>,
}

impl<O: Outboxes> Egress<O> {
    /// Creates an egress without routes.
    pub fn new(connections: O, durability: Durability) -> Self {
        let (routes, logons, moves, long_frames, delivered, undelivered) = Default::default();
        Self { connections, routes, logons, moves, long_frames, recent: None, durability, delivered, undelivered }
    }

    /// Registers a stamped logon. Once it is released, the session's events go to its connection.
    pub fn expect_logon(&mut self, logon: PendingLogon) {
        self.logons.push_back(logon);
    }

    /// Registers the move of a logon to another connection. Events of frames up to `seq` still go to the old one.
    pub fn expect_move(&mut self, logon: PendingLogon, seq: u64) {
        self.moves.push_back((seq, logon));
    }

    /// Completes the next move that is due, sends the logon response and returns the logon.
    #[inline]
    pub fn complete_next_move(&mut self, executed: &Replica) -> Option<PendingLogon> {
        if self.moves.is_empty() { None } else { self.take_move(executed) }
    }

    /// Returns true if a logon waits for its move.
    pub(crate) fn has_moves(&self) -> bool {
        !self.moves.is_empty()
    }

    #[cold]
    fn take_move(&mut self, executed: &Replica) -> Option<PendingLogon> {
        let Position { seq, time_ns, epoch } = executed.position();
        while self.moves.front().is_some_and(|(move_seq, _)| *move_seq <= seq) {
            let (_, logon) = self.moves.pop_front()?;
            if let Some(opened) = executed.logon(logon.session)
                && let Applied::SessionOpened { epoch: latest_epoch, next_event, .. } = opened
                && latest_epoch == logon.epoch
            {
                if let (Some(recent), Some(from), 1..) = (&self.recent, logon.resend_from, next_event) {
                    recent.resend(logon.session, from, next_event - 1, |write| {
                        self.connections.push(logon.connection, COPY_BYTES_MAX, write);
                    });
                }
                self.expect_logon(logon);
                let envelope = Envelope { seq, time_ns, epoch, ..Envelope::default() };
                self.open_route(envelope, opened, executed.sessions().copies());
                return Some(logon);
            }
            // A frame that was executed together with the awaited one has ended the logon.
            let is_taken_over = executed.sessions().get(logon.session).is_some_and(|it| it.epoch != logon.epoch);
            let reason = if is_taken_over { RefusalReason::StaleEpoch } else { RefusalReason::NotLoggedOn };
            let refusal = Refusal { number: logon.correlation_id, expected: 0, session: logon.session, reason };
            self.refuse(logon.connection, refusal);
        }
        None
    }

    /// Responds to a duplicate command with its stored outcome.
    pub fn repeat(&mut self, connection: ConnectionId, command: &CheckedCommand, outcome: &Outcome, epoch: u32) {
        let envelope = Envelope { session: command.session, epoch, ..Envelope::of_outcome(command.number, outcome) };
        self.send_to_connection(connection, envelope, |body| write_outcome(body, outcome));
    }

    /// Sends the refusal of a command or logon. Returns false if the connection is unreachable.
    pub fn refuse(&mut self, connection: ConnectionId, refusal: Refusal) -> bool {
        self.connections.push(connection, REFUSED_BYTES, |buffer| refusal.write(buffer))
    }

    /// Sends a heartbeat to every client.
    pub fn heartbeat(&mut self, now_ns: i64, released: u64) {
        self.connections.push_to_all(SESSION_MESSAGE_BYTES_MAX, |buffer| {
            message!(heartbeat_codec::HeartbeatEncoder, buffer, |encoder| encoder.time(now_ns).seq(released))
        });
    }

    /// Removes the routes and pending logons of a closed connection.
    pub fn forget(&mut self, connection: ConnectionId) {
        self.routes.forget(connection);
        self.logons.retain(|logon| logon.connection != connection); // the next connection may get the same id
        self.moves.retain(|(_, logon)| logon.connection != connection);
    }

    /// Sends each event to its sessions and their drop copy subscribers. `envelope` describes the frame: the sending
    /// session (0 if none) and the command number, which only the sender sees. With `has_response`, the sender's last
    /// event is flagged as the response; if no event belongs to the sender, it gets the frame's last event as the
    /// response. Takes `events` if the frame is long.
    #[inline(never)]
    fn send_all(&mut self, envelope: Envelope, has_response: bool, events: &mut Vec<Event>, copies: &DropCopies) {
        let sender = envelope.session;
        let is_own = |event: &Event| event.session() == sender || event.maker_session() == Some(sender);
        let last = if has_response { events.iter().rposition(is_own) } else { None };
        let needs_response = has_response && last.is_none();
        if events.len() >= self.long_frames.events_min {
            let frame = LongFrame::new(std::mem::take(events), envelope, last, self.durability);
            return self.send_long_frame(&Rc::new(frame), needs_response, copies);
        }
        for (index, event) in events.iter().enumerate() {
            let envelope = Envelope { index: index as u32, last: last == Some(index), ..envelope };
            self.send_to_parties(&envelope, event, Some(copies));
        }
        if let (true, [.., event]) = (needs_response, &events[..]) {
            self.send_response(envelope.response(events.len()), event, copies);
        }
    }

    /// Returns true in the common case: few events, no drop copies, and the last event belongs to the sender.
    #[inline(always)]
    fn fits_fast_path(&self, sender: u32, events: &[Event], copies: &DropCopies) -> bool {
        let is_response = |last: &Event| last.session() == sender;
        events.last().is_some_and(is_response) && events.len() < self.long_frames.events_min && copies.is_empty()
    }

    /// Fast path of [`Egress::send_all`] for the case that [`Egress::fits_fast_path`] detects.
    #[inline]
    fn send_fast_path(&mut self, envelope: Envelope, events: &[Event]) {
        for (index, event) in events.iter().enumerate() {
            let envelope =
                Envelope { index: index as u32, last: index + 1 == events.len(), repeated: false, ..envelope };
            // The most frequent kinds get specialised code, which does not dispatch on the kind again.
            match *event {
                Event::Accepted(accepted) if accepted.session == envelope.session => {
                    self.send_to_sender(envelope, event)
                }
                Event::Cancelled(cancelled) if cancelled.session == envelope.session => {
                    self.send_to_sender(envelope, event)
                }
                Event::Filled(fill) if fill.taker.session == envelope.session => {
                    self.send_event(envelope.to_party(event, Recipient::Maker), event, Recipient::Maker, None);
                    self.send_to_sender(envelope, event);
                }
                _ => self.send_to_parties(&{ envelope }, event, None),
            }
        }
    }

    /// Sends an event to the command's sender, for which the frame's envelope needs no change.
    #[inline(always)]
    fn send_to_sender(&mut self, envelope: Envelope, event: &Event) {
        self.send_engine_event(envelope, event, Recipient::Owner);
    }

    #[inline(always)]
    fn send_engine_event(&mut self, envelope: Envelope, event: &Event, recipient: Recipient) {
        let delivered = self.connections.push_engine_event(
            self.routes.get(envelope.session),
            &envelope,
            self.durability,
            #[inline(always)]
            |body| engine::encode(event, recipient, body),
        );
        self.count_delivery(delivered);
    }

    #[inline(never)]
    fn send_to_parties(&mut self, envelope: &Envelope, event: &Event, copies: Option<&DropCopies>) {
        let copies = copies.filter(|copies| !copies.is_empty());
        if event.maker_session().is_some() {
            self.send_event(envelope.to_party(event, Recipient::Maker), event, Recipient::Maker, copies);
        }
        self.send_event(envelope.to_party(event, Recipient::Owner), event, Recipient::Owner, copies);
    }

    /// Sends events that respond to no command.
    #[cold]
    fn send_unsolicited(&mut self, envelope: Envelope, events: &mut Vec<Event>, copies: &DropCopies) {
        self.send_all(envelope, false, events, copies);
    }

    /// Queues references to the events of a long frame; they are encoded as each connection reads.
    #[cold]
    fn send_long_frame(&mut self, frame: &Rc<LongFrame>, needs_response: bool, copies: &DropCopies) {
        for (index, event) in frame.events().iter().enumerate() {
            let maker = event.maker_session().map(|session| (session, Recipient::Maker));
            for (session, recipient) in maker.into_iter().chain([(event.session(), Recipient::Owner)]) {
                let pending = PendingEvent::new(index, recipient);
                self.send_lazily(session, frame, pending);
                for subscriber in copies.subscribers(session) {
                    self.send_lazily(subscriber, frame, pending.to(subscriber));
                }
            }
        }
        if let (true, [.., event]) = (needs_response, frame.events()) {
            self.send_response(frame.envelope().response(frame.events().len()), event, copies);
        }
        for frame in self.long_frames.track(frame) {
            self.connections.drop_events(&frame);
        }
    }

    /// Responds to a command with an event that does not belong to its sender.
    #[cold]
    fn send_response(&mut self, envelope: Envelope, event: &Event, copies: &DropCopies) {
        self.send_event(envelope, event, Recipient::Owner, Some(copies));
    }

    #[inline]
    fn send_lazily(&mut self, session: u32, frame: &Rc<LongFrame>, event: PendingEvent) {
        if session != 0 {
            let delivered = self.connections.push_event(self.routes.get(session), frame, event);
            self.count_delivery(delivered);
        }
    }

    #[inline(always)]
    fn send_event(&mut self, envelope: Envelope, event: &Event, recipient: Recipient, copies: Option<&DropCopies>) {
        if envelope.session == 0 {
            return; // an event without a session is visible only to followers of the log
        }
        self.send_engine_event(envelope, event, recipient);
        if let Some(copies) = copies {
            self.send_copies(envelope, event, recipient, copies);
        }
    }

    #[cold]
    fn send_copies(&mut self, envelope: Envelope, event: &Event, recipient: Recipient, copies: &DropCopies) {
        let durability = self.durability;
        for subscriber in copies.subscribers(envelope.session) {
            let delivered = self.connections.push(self.routes.get(subscriber), COPY_BYTES_MAX, |frame| {
                envelope.write_copy(subscriber, durability, frame, |body| engine::encode(event, recipient, body))
            });
            self.count_delivery(delivered);
        }
    }

    /// Sends a session-level event.
    fn send(&mut self, envelope: Envelope, write: impl FnOnce(&mut [u8]) -> usize) {
        let connection = self.routes.get(envelope.session);
        self.send_to_connection(connection, envelope, write);
    }

    fn send_to_connection(
        &mut self,
        connection: ConnectionId,
        envelope: Envelope,
        write: impl FnOnce(&mut [u8]) -> usize,
    ) {
        let durability = self.durability;
        let delivered =
            self.connections.push(connection, EVENT_BYTES_MAX, |frame| envelope.write(durability, frame, write));
        self.count_delivery(delivered);
    }

    #[inline]
    fn count_delivery(&mut self, delivered: bool) {
        *if delivered { &mut self.delivered } else { &mut self.undelivered } += 1;
    }

    /// Routes the session to the connection of its logon, and sends the logon response.
    fn open_route(&mut self, envelope: Envelope, opened: Applied, copies: &DropCopies) {
        let Applied::SessionOpened { session, epoch, next_number, next_event, numbers, logic_version, generation } =
            opened
        else {
            return;
        };
        let index = self.logons.iter().position(|logon| (logon.session, logon.epoch) == (session, epoch));
        let Some(PendingLogon { connection, correlation_id, .. }) = index.and_then(|index| self.logons.remove(index))
        else {
            return;
        };
        self.routes.set(session, connection);
        let takes_copies = if copies.sources(session).next().is_some() { Boolean::True } else { Boolean::False };
        self.send(Envelope { session, ..envelope }, |body| {
            message!(session_opened_codec::SessionOpenedEncoder, body, |opened| {
                opened.next_number(next_number).session(session).session_epoch(epoch).window(SESSION_WINDOW as u32);
                opened.next_event(next_event).takes_copies(takes_copies).correlation_id(correlation_id);
                opened.next_in(numbers.next_in).counts_from(numbers.counts_from).logic_version(logic_version);
                opened.generation(generation).numbers_stale(if numbers.is_stale {
                    Boolean::True
                } else {
                    Boolean::False
                })
            })
        });
        // The client reads the response before it hands the stream to its hot path, so the message must end here.
        self.connections.end_message(connection);
    }
}

impl<O: Outboxes> crate::sequencer::FrameSink for Egress<O> {
    #[inline(always)]
    fn applied(&mut self, frame: &SequencedFrame, applied: Applied, events: &mut Vec<Event>, copies: &DropCopies) {
        if let Some(recent) = &mut self.recent {
            recent.record(frame, applied, events, copies);
        }
        let envelope @ Envelope { session, epoch, .. } = Envelope::of_frame(frame);
        match applied {
            Applied::Command if self.fits_fast_path(session, events, copies) => self.send_fast_path(envelope, events),
            Applied::Command => self.send_all(envelope, true, events, copies),
            Applied::Queried { number, outcome } | Applied::Repeated { number, outcome } => {
                let envelope = Envelope { session, epoch, ..Envelope::of_outcome(number, &outcome) };
                self.send(envelope, |body| write_outcome(body, &outcome));
            }
            Applied::SessionOpened { .. } => {
                self.open_route(envelope, applied, copies);
                self.send_unsolicited(envelope, events, copies);
            }
            // The client treats this as a lost logon and logs on again. The refusal of the new logon gives the reason.
            Applied::SessionClosed { session, end: SessionEnd::UserDisabled, .. } => {
                self.send_unsolicited(envelope, events, copies);
                let refusal = Refusal { number: 0, expected: 0, session, reason: RefusalReason::NotLoggedOn };
                let connection = self.routes.get(session);
                self.refuse(connection, refusal);
                self.routes.set(session, 0);
            }
            Applied::SessionClosed { session, epoch, end } => {
                let closed = Envelope { session, last: true, index: events.len() as u32, ..envelope };
                self.send_unsolicited(envelope, events, copies);
                self.send(closed, |body| {
                    message!(session_closed_codec::SessionClosedEncoder, body, |closed| {
                        closed.session(session).session_epoch(epoch).end(end)
                    })
                });
                self.routes.set(session, 0);
            }
            Applied::Nothing => self.send_unsolicited(envelope, events, copies),
        }
    }

    fn reply(&mut self, connection: ConnectionId, reply: &Reply) -> bool {
        let is_full = self.connections.is_full_for_replies(connection);
        let frame = if is_full { Reply { recipient: reply.recipient, ..Reply::default() } } else { *reply };
        self.connections.push(connection, frame.encoded_bytes(), |buffer| frame.write(buffer)) && !is_full
    }
}

fn write_outcome(body: &mut [u8], outcome: &Outcome) -> usize {
    message!(outcome_codec::OutcomeEncoder, body, |response| {
        response.cl_ord_id(outcome.cl_ord_id).order_id(outcome.order_id).events(outcome.events);
        response.kind(outcome.kind).reason(outcome.reason.map_or(u8::MAX, u8::from))
    })
}
