//! Reads the connection, and routes each frame to its session.

use super::logons::{KEY_PROOF_ID, LogonResponse};
use super::{Link, PREFETCH_SESSIONS, Sessions, Slot};
use crate::reader::replies::Replies;
use crate::session::{Resend, State};
use crate::transport::{Connection, Status, Transport};
use messages::refusal_reason::RefusalReason;
use sequencer::client::EGRESS_FRAME_BYTES_MIN;
use sequencer::client::egress_frames::{EgressFrame, Opened, frames, read_resend};
use sequencer::client::reply::Reply;
use sequencer::node::leadership::Leadership;
use sequencer::throttle::message::Throttle;

/// Unread bytes at which a link of one session stops reading, so that back pressure reaches the node.
const READ_AHEAD_BYTES: usize = 256 * 1024;
/// Unread bytes above which a session of a shared link is cut off. It logs on again when it has read them.
const INBOX_BYTES_MAX: usize = 64 * 1024 * 1024;
/// While all inboxes together exceed this, any session with more than [`INBOX_BYTES_GUARANTEED`] is cut off.
const INBOXES_BYTES_MAX: usize = 1024 * 1024 * 1024;
const INBOX_BYTES_GUARANTEED: usize = 64 * 1024;
/// Upper bound on the polls that drain a stream.
const DRAIN_POLLS_MAX: usize = 4_096;

/// A session whose program is reading, and the number of events at which its queue counts as full.
pub type Reader = (Slot, usize);

impl<T: Transport> Link<T> {
    /// Polls the active connection once. Events for `reader` bypass its inbox if no earlier ones are waiting.
    #[inline]
    pub(super) fn read(&mut self, reader: Option<Reader>, now_ns: i64) -> usize {
        let mut count = 0;
        // A poll ends at each response to a logon, and thousands may follow each other.
        loop {
            let requests = self.sessions.requests.len();
            count += self.read_up_to(reader, READ_AHEAD_BYTES, now_ns);
            if !(1..requests).contains(&self.sessions.requests.len()) {
                return count;
            }
        }
    }

    /// Reads the remaining messages of the active connection before it is abandoned.
    pub(super) fn drain(&mut self, now_ns: i64) {
        (0..DRAIN_POLLS_MAX).find(|_| self.read_up_to(None, usize::MAX, now_ns) == 0);
    }

    #[inline]
    fn read_up_to(&mut self, reader: Option<Reader>, ahead_bytes: usize, now_ns: i64) -> usize {
        let Self { active: Some(peer), sessions, config, reads, connections, .. } = self else { return 0 };
        // A reply or the node's state may follow any number of unread events.
        let awaits_node = reads.awaits_node();
        let unshared_slot = sessions.all.first().and_then(Option::as_ref).filter(|_| !config.is_shared).map(|_| 0);
        let (mut is_lost, mut responses, handshake) = (false, Vec::new(), &mut peer.handshake);
        let count = peer.connection.poll(|message| {
            handshake.silent_ns = 0;
            // A logon takes effect before the frames that follow its response are routed.
            if is_lost || !responses.is_empty() {
                return false;
            }
            if handshake.addresses.on_message(message) {
                return true;
            }
            is_lost = Leadership::read(message).is_some_and(|it| handshake.on_leadership(&it).is_some());
            if let Some(session) = unshared_slot.map(|slot| sessions.get(slot)) {
                match reader {
                    _ if matches!(session.state, State::Migrating { .. }) => return false,
                    _ if awaits_node => {}
                    Some((_, limit)) if session.is_logged_on() && session.is_caught_up() => {
                        let fits = has_space(session.queue.len(), message, limit);
                        return fits.then(|| session.decode(message, now_ns)).is_some();
                    }
                    _ if session.has_read_ahead(ahead_bytes) => return false,
                    _ => {}
                }
            }
            let mut subscriber = None;
            let mut ahead = frames(if unshared_slot.is_none() { message } else { &[] }).skip(PREFETCH_SESSIONS);
            for (frame, bytes) in frames(message) {
                if let Some((EgressFrame::Session(session), _)) = ahead.next() {
                    sessions.route(session).inspect(|slot| sessions.prefetch(*slot));
                }
                match frame {
                    EgressFrame::CopyTo(session) => subscriber = Some(session),
                    EgressFrame::Session(id) => {
                        sessions.deliver(sessions.recipient(subscriber.take().unwrap_or(id)), bytes, reader, now_ns);
                    }
                    EgressFrame::Refused { number, reason, expected, .. } if sessions.is_request(number) => {
                        responses.push(LogonResponse::Refused { number, reason, expected });
                    }
                    EgressFrame::Refused { number: KEY_PROOF_ID, reason, .. } => {
                        sessions.key_denied_ns = (reason == RefusalReason::LogonDenied).then_some(now_ns);
                    }
                    EgressFrame::Refused { number, reason, .. } if reads.barriers.contains(number) => {
                        is_lost |= !reads.barriers.on_refusal(number, reason);
                    }
                    EgressFrame::Refused { session, .. } => {
                        let logged_on = unshared_slot.filter(|slot| sessions.get(*slot).is_logged_on());
                        sessions.deliver(logged_on.or_else(|| sessions.route(session)), bytes, reader, now_ns);
                    }
                    EgressFrame::Throttle => sessions.on_throttle(bytes),
                    EgressFrame::Resend => sessions.on_resend(bytes),
                    EgressFrame::Opened => responses.extend(Opened::read(bytes).map(LogonResponse::Opened)),
                    // The remaining frames come from a restarted node, which refuses a logon meant for its predecessor.
                    EgressFrame::Challenge if !handshake.on_challenge(bytes) => {
                        is_lost = true;
                        break;
                    }
                    EgressFrame::Reply if awaits_node => sessions.on_reply(bytes, &mut reads.replies),
                    EgressFrame::Other if awaits_node => reads.barriers.on_frame(bytes, *connections),
                    EgressFrame::Challenge | EgressFrame::Reply | EgressFrame::Other => {}
                }
            }
            true
        });
        self.finish_poll(responses, is_lost, now_ns);
        count
    }

    /// Acts on what a poll has found, once the connection is no longer borrowed.
    #[inline]
    fn finish_poll(&mut self, responses: Vec<LogonResponse>, is_lost: bool, now_ns: i64) {
        self.reads.notify_replies();
        responses.into_iter().for_each(|response| self.on_logon_response(response, now_ns));
        if is_lost {
            self.drop_connection();
        }
    }

    /// Reads the connection that a session is leaving. Returns false if the connection has ended.
    pub(super) fn read_previous(&mut self, slot: Slot, now_ns: i64) -> bool {
        let Self { previous: Some(peer), sessions, .. } = self else { return false };
        let mut deliver = |message: &[u8]| {
            let events = frames(message).filter(|(frame, _)| matches!(frame, EgressFrame::Session(_)));
            events.for_each(|(_, bytes)| sessions.deliver(Some(slot), bytes, None, now_ns));
            true
        };
        (0..DRAIN_POLLS_MAX).find(|_| peer.connection.poll(&mut deliver) == 0);
        peer.connection.status() == Status::Connected
    }
}

/// Returns true if the events of a message fit a queue of this length, or if that is empty.
#[inline]
fn has_space(queue_len: usize, message: &[u8], queue_limit: usize) -> bool {
    queue_len == 0 || queue_len + message.len() / EGRESS_FRAME_BYTES_MIN <= queue_limit
}

impl<C: Connection> Sessions<C> {
    /// Sets up a session's route for resent frames, which arrive before its logon response and continue from where its
    /// last connection stopped.
    #[cold]
    fn on_resend(&mut self, frame: &[u8]) {
        let Some((correlation_id, has_copies)) = read_resend(frame) else { return };
        let Some(&slot) = self.requests.get(&correlation_id) else { return };
        let session = self.get(slot);
        session.resend = if has_copies { Resend::EventsAndCopies } else { Resend::Events };
        let id = session.claim.session;
        self.routes.replace(id, slot as u32 + 1);
    }

    fn is_request(&self, number: u64) -> bool {
        self.requests.contains_key(&number)
    }

    /// Returns the slot that gets a session's events.
    #[inline]
    fn recipient(&self, session: u32) -> Option<Slot> {
        self.sole_slot.or_else(|| self.route(session))
    }

    #[inline(never)]
    fn on_reply(&mut self, frame: &[u8], replies: &mut Replies) {
        if let Some(reply) = Reply::read(frame)
            && let Some(slot) = self.route(reply.recipient)
        {
            replies.on_frame(slot, &reply);
        }
    }

    /// Applies a throttle at once, ahead of its session's unread frames.
    #[cold]
    fn on_throttle(&mut self, frame: &[u8]) {
        if let Some(throttle) = Throttle::read(frame)
            && let Some(slot) = self.route(throttle.session)
            && let Some(protocol) = &mut self.get(slot).protocol
        {
            protocol.on_throttle(throttle);
            self.mark_ready(slot);
        }
    }

    #[inline]
    fn deliver(&mut self, slot: Option<Slot>, frame: &[u8], reader: Option<Reader>, now_ns: i64) {
        let Some(slot) = slot else { return };
        let limit_bytes = if self.unread_bytes > INBOXES_BYTES_MAX { INBOX_BYTES_GUARANTEED } else { INBOX_BYTES_MAX };
        let session = self.get(slot);
        if reader.is_some_and(|(reader, queue_limit)| reader == slot && session.queue.len() < queue_limit)
            && session.is_caught_up()
        {
            return session.decode(frame, now_ns);
        }
        let inbox = &mut session.inbox;
        inbox.has_overflowed |= inbox.len_bytes() > limit_bytes;
        if !inbox.has_overflowed {
            inbox.push(frame);
            self.unread_bytes += frame.len();
            self.mark_ready(slot);
        }
    }
}
