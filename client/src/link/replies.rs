//! Brings the replies to a link's requests: asks the node to forward them, and looks up those that were missed. See
//! [`Replies`](crate::reader::replies::Replies).

use super::{Link, Slot};
use crate::config::{EVENTS_PER_POLL, SECOND_NS};
use crate::error::{Error, Seconds};
use crate::reader::{Content, Freshness, Messages, Output, Position, Read, ReadError, ReadId, Subscriber};
use crate::requests;
use crate::transport::{Connection, Transport};
use messages::follow_end::FollowEnd;
use sequencer::client::egress_frames::frames;
use sequencer::client::reply::{REPLY_SCHEMA_VERSION, Reply};
use sequencer::event_log::selection::Selection;
use std::collections::BTreeSet;

/// Maximum number of concurrent lookups, so that other queries still get a connection.
const LOOKUPS_RUNNING_MAX: usize = 4;
/// Time without a request after which a stream of replies is closed, because it occupies one of the recorder's slots.
const STREAM_IDLE_NS: i64 = 3 * SECOND_NS;

impl<T: Transport> Link<T> {
    /// Begins to wait for the first reply to a message on `topic`, which the session must send afterwards. Pass its
    /// seq to [`Link::await_reply`]. The read's output is the reply, and it has no timeout of its own.
    pub fn expect_reply(&mut self, slot: Slot, topic: &str) -> Result<ReadId, Error> {
        if self.session(slot).is_closed() {
            return Err(Error::NotConnected);
        }
        if !self.reads.replies.has_period(slot) {
            self.ask_for_replies(slot);
        }
        let id = self.reads.new_id();
        self.reads.replies.insert(id, slot, topic);
        Ok(id)
    }

    /// Names the seq of the request. `is_new` is false if its response was an outcome, as after a repeated key.
    pub fn await_reply(&mut self, id: ReadId, seq: u64, is_new: bool, now_ns: i64) {
        self.reads.replies.acknowledge(id, seq, is_new);
        self.advance_reads(now_ns);
        self.reads.notify_replies();
    }

    /// Returns the error of a request that has had no reply for `waited_ns`.
    pub fn no_reply_error(&self, id: ReadId, topic: &str, waited_ns: i64) -> ReadError {
        let Some((slot, seq)) = self.reads.replies.request_of(id) else { return Error::NotConnected.into() };
        let lookup = self.reads.lookups.iter().find(|(_, ids)| ids.contains(&id)).map(|(lookup, _)| *lookup);
        let read = lookup.or(self.reads.replies.requesters.get(&slot).and_then(|requester| requester.stream));
        let advice = match read.and_then(|read| self.reads.problem(read)) {
            _ if self.active.is_none() => "the node is unreachable".into(),
            Some(problem) => format!("a recorder must look it up, but {problem}"),
            None => "check that a service runs, replies on this topic and keeps up, and the recorder too".to_owned(),
        };
        ReadError::Client(Error::NoResponse(format!(
            "the request on {topic:?} is in the log as seq {seq}, but has no reply after {}: {advice}. If it has a \
             `key`, repeat it with that key to wait again",
            Seconds(waited_ns)
        )))
    }

    /// Asks the node again for the replies to a session that has logged on, if it waits for any.
    #[inline]
    pub(super) fn renew_replies(&mut self, slot: Slot) {
        match self.reads.replies.requesters.get(&slot) {
            Some(requester) if requester.is_idle() => self.end_replies(slot),
            Some(_) => self.ask_for_replies(slot),
            None => {}
        }
    }

    /// Fails the requests of a session that is closed.
    #[inline]
    pub(super) fn end_replies(&mut self, slot: Slot) {
        if !self.reads.replies.is_empty() {
            self.fail_replies(
                slot,
                Error::Disconnected("the client was closed before the reply arrived".into()).into(),
            );
        }
    }

    /// Decodes the frames of the sessions that wait for replies, because one may end its logon while no call reads it.
    pub(super) fn watch_requesters(&mut self, now_ns: i64) {
        let is_unread = |slot: &Slot| {
            let session = self.session(*slot);
            session.is_logged_on() && !session.inbox.is_empty() && session.queue.len() < EVENTS_PER_POLL
        };
        for slot in Vec::from_iter(self.reads.replies.requesters.keys().copied().filter(is_unread)) {
            self.receive(slot, EVENTS_PER_POLL, now_ns);
        }
    }

    pub(super) fn fail_replies(&mut self, slot: Slot, error: ReadError) {
        self.reads.replies.fail_session(slot, &error).inspect(|stream| self.reads.remove(*stream));
        self.reads.notify_replies();
    }

    fn ask_for_replies(&mut self, slot: Slot) {
        let session = self.sessions.get(slot);
        let (true, Some(protocol), Some(peer)) = (session.is_logged_on(), &session.protocol, &mut self.active) else {
            return;
        };
        let is_supported = peer.handshake.schema_version >= REPLY_SCHEMA_VERSION;
        if is_supported {
            peer.connection.push_message(&requests::await_replies(protocol.id(), protocol.epoch()));
            self.reads.replies.begin_period(slot);
        } else {
            self.reads.replies.end_period(slot);
        }
        let requester = self.reads.replies.requesters.get_mut(&slot).expect("a period has a requester");
        requester.needs_stream = !is_supported;
        requester.stream.take().inspect(|stream| self.reads.remove(*stream));
    }

    /// Starts the reads for the replies that may have been missed.
    pub(super) fn start_lookups(&mut self, now_ns: i64) {
        while let Some(slot) = self.reads.replies.stopped.pop() {
            self.renew_replies(slot);
            self.flush();
        }
        if !self.reads.replies.has_missed() {
            return;
        }
        for slot in self.reads.replies.sessions_to_stream() {
            self.start_reply_stream(slot, now_ns);
        }
        while self.reads.lookups.len() < LOOKUPS_RUNNING_MAX {
            let Self { reads, sessions, config, .. } = self;
            let (id, session_of) =
                (reads.new_id(), |slot: Slot| sessions.all[slot].as_ref().map_or(0, |it| it.claim.session));
            let Some((variant, tickets)) = reads.replies.begin_lookup(id, session_of, config) else { return };
            let what = "a reply that may have been missed".into();
            reads.insert(
                id,
                Read::query(what, vec![variant], Freshness::Node, config.timeout_ns).without_deadline(),
                now_ns,
            );
            reads.lookups.push((id, tickets));
        }
    }

    fn start_reply_stream(&mut self, slot: Slot, now_ns: i64) {
        let Some(next_seq) = self.reads.replies.begin_stream(slot) else { return };
        let content = Content::Messages(Subscriber { selection: Some(self.replies_to(slot)), ..Subscriber::default() });
        let (id, start) = (self.reads.new_id(), Position { next_seq, ..Position::default() });
        self.reads.insert(id, Read::stream(content, start, self.config.timeout_ns).without_deadline(), now_ns);
        let requester = self.reads.replies.requesters.get_mut(&slot).expect("a period has a requester");
        requester.stream.replace(id).inspect(|earlier| self.reads.remove(*earlier));
        self.reads.has_reply_streams = true;
    }

    fn replies_to(&self, slot: Slot) -> Selection {
        Selection { topics: Some(BTreeSet::new()), recipient: self.session(slot).claim.session }
    }

    /// Passes the results of lookups and streams to their tickets.
    pub(super) fn collect_replies(&mut self, now_ns: i64) {
        for (lookup, tickets) in std::mem::take(&mut self.reads.lookups) {
            let waiting = self.reads.replies.looked_up(lookup, &tickets);
            match self.reads.take(lookup) {
                Ok(Some(Output::Response(response))) => self.on_lookup(&waiting, &response.payload),
                Ok(_) if !waiting.is_empty() => {
                    self.reads.lookups.push((lookup, tickets));
                    continue;
                }
                Ok(_) => {}
                Err(error) => waiting.into_iter().for_each(|(id, slot, _)| self.on_failed_lookup(id, slot, &error)),
            }
            self.reads.remove(lookup);
            self.reads.is_unsettled |= self.reads.replies.has_missed();
        }
        if std::mem::take(&mut self.reads.has_reply_streams) {
            let streams = self.reads.replies.requesters.iter().filter_map(|(slot, it)| Some((*slot, it.stream?)));
            Vec::from_iter(streams).into_iter().for_each(|(slot, stream)| self.read_reply_stream(slot, stream, now_ns));
        }
        self.reads.notify_replies();
    }

    fn on_lookup(&mut self, waiting: &[(ReadId, Slot, u64)], payload: &[u8]) {
        let found = Vec::from_iter(frames(payload).filter_map(|(_, frame)| Reply::read(frame)));
        for &(id, slot, seq) in waiting {
            let session = self.session(slot).claim.session;
            self.reads.replies.on_lookup(id, found.iter().find(|it| (it.reply_to, it.recipient) == (seq, session)));
        }
    }

    fn on_failed_lookup(&mut self, id: ReadId, slot: Slot, error: &ReadError) {
        let replies = &mut self.reads.replies;
        match (error, replies.requesters.get_mut(&slot)) {
            (ReadError::Refused { reason: FollowEnd::UnsupportedVersion, .. }, Some(requester)) => {
                requester.needs_stream = true;
                replies.end_period(slot);
            }
            _ => replies.end(id, Err(error.clone())),
        }
    }

    /// Returns true if a stream may have replies of a venue with reservations, which it cannot mark. No such venue has
    /// a node or a current recorder that needs a stream.
    fn is_outdated(&self, stream: ReadId) -> bool {
        self.stream_status(stream).is_some_and(|status| status.schema_version >= REPLY_SCHEMA_VERSION)
            && self.active.as_ref().is_none_or(|node| node.handshake.schema_version >= REPLY_SCHEMA_VERSION)
    }

    fn read_reply_stream(&mut self, slot: Slot, stream: ReadId, now_ns: i64) {
        if self.is_outdated(stream) {
            let requester = self.reads.replies.requesters.get_mut(&slot).expect("a stream has a requester");
            (requester.stream, requester.needs_stream) = (None, false);
            self.reads.remove(stream);
            self.reads.is_unsettled = true;
            return self.reads.replies.restart(slot);
        }
        loop {
            match self.reads.take(stream) {
                Ok(Some(Output::Batch(batch))) => match Messages::select(batch, &self.replies_to(slot)) {
                    Ok(all) => {
                        (0..).map_while(|at| all.get(at)).for_each(|it| self.reads.replies.on_reply(slot, it, false))
                    }
                    Err(error) => return self.fail_replies(slot, error.into()),
                },
                Ok(Some(_)) => {}
                Ok(None) => break,
                Err(error) => return self.fail_replies(slot, error),
            }
        }
        let Some(requester) = self.reads.replies.requesters.get_mut(&slot) else { return };
        if !requester.is_idle() {
            requester.used_ns = now_ns;
        } else if now_ns - requester.used_ns > STREAM_IDLE_NS {
            return self.end_replies(slot);
        }
        self.reads.has_reply_streams = true;
    }
}
