//! The requests that wait for their replies.
//!
//! A node forwards a session's replies over its connection, from an `AwaitReplies` until the logon ends or the node
//! reports that it has stopped: a *period*. A request that was sent in the current period needs nothing else. Any
//! other, such as one that was repeated or has seen a failover, is looked up once at a recorder, as of a seq within the
//! period. Where the venue is too old for this, a stream of the session's replies takes the place of the node.
//!
//! While a venue has reservations, only a reply on the request's own topic answers it. The node marks the replies to
//! which that applies, and a recorder's lookup skips the others.

use super::batch::Message;
use super::request::Request;
use super::{ReadError, ReadId, Variant};
use crate::config::Config;
use crate::link::Slot;
use engine::message;
use recorder::attribution::owner_label;
use sequencer::client::reply::{LOOKUPS_MAX, REPLY_SCHEMA_VERSION, Reply};
use sequencer::log::publish::Publish;
use std::collections::{BTreeMap, BTreeSet};

/// The size of a session's replies that are kept because they may have overtaken their requests' acks. Beyond it those
/// requests are looked up.
const EARLY_BYTES_MAX: usize = 16 << 20;
/// The size that a kept reply counts for, beside its payload.
const ENTRY_BYTES: usize = 256;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// The request has no seq yet, and is sent in this period or later.
    Unacknowledged {
        period: u64,
    },
    /// The next reply that is forwarded is the first.
    Covered,
    /// A reply may have been missed.
    Missed,
    /// This read looks it up.
    LookingUp(ReadId),
    Ended,
}

/// A reply that the node or a stream has delivered.
struct Candidate {
    message: Message<'static>,
    needs_same_topic: bool,
}

impl Candidate {
    /// Returns the message if it answers a request on this topic.
    fn response_to(&self, topic: &str) -> Option<Message<'static>> {
        (!self.needs_same_topic || self.message.topic == topic).then(|| self.message.clone())
    }
}

/// One caller's wait.
struct Ticket {
    slot: Slot,
    topic: String,
    seq: u64,
    state: State,
    /// True if an earlier command has published the request. Its sender may not have read its ack yet.
    is_repeated: bool,
    /// The first reply of the period, which counts unless a lookup finds an earlier one.
    forwarded: Option<Message<'static>>,
    result: Option<Result<Message<'static>, ReadError>>,
}

/// The waits of one session.
#[derive(Default)]
pub struct Requester {
    /// 0 while nothing is forwarded.
    period: u64,
    unacknowledged: usize,
    /// The seqs and ids of the other tickets that have not ended.
    waiting: BTreeSet<(u64, ReadId)>,
    /// The replies to other seqs, oldest first, while there are unacknowledged tickets.
    early: BTreeMap<u64, Vec<Candidate>>,
    early_bytes: usize,
    /// True if the node or its recorders are too old to forward and look up replies.
    pub needs_stream: bool,
    /// The stream that does so instead.
    pub stream: Option<ReadId>,
    /// The last time at which that stream had a ticket.
    pub used_ns: i64,
}

impl Requester {
    pub fn is_idle(&self) -> bool {
        self.unacknowledged == 0 && self.waiting.is_empty()
    }
}

/// The waits of a link.
#[derive(Default)]
pub struct Replies {
    tickets: BTreeMap<ReadId, Ticket>,
    pub requesters: BTreeMap<Slot, Requester>,
    /// The tickets in the state `Missed`.
    missed: BTreeSet<ReadId>,
    last_period: u64,
    /// The tickets that have got their results, until their callers are woken.
    pub ended: Vec<ReadId>,
    /// The sessions whose forwarding the node has stopped, until it is asked again.
    pub stopped: Vec<Slot>,
}

impl Replies {
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.requesters.is_empty()
    }

    /// Returns the session and the request of a ticket; its seq is 0 before the ack.
    pub fn request_of(&self, id: ReadId) -> Option<(Slot, u64)> {
        self.tickets.get(&id).map(|ticket| (ticket.slot, ticket.seq))
    }

    /// Returns true if a session's replies are forwarded.
    pub fn has_period(&self, slot: Slot) -> bool {
        self.requesters.get(&slot).is_some_and(|requester| requester.period != 0)
    }

    /// Adds the ticket of a request that is about to be sent.
    pub fn insert(&mut self, id: ReadId, slot: Slot, topic: &str) {
        let requester = self.requesters.entry(slot).or_default();
        requester.unacknowledged += 1;
        let (state, topic) = (State::Unacknowledged { period: requester.period }, topic.into());
        self.tickets
            .insert(id, Ticket { slot, topic, seq: 0, state, is_repeated: false, forwarded: None, result: None });
    }

    /// Begins a period of the node. Replies from before it may have been missed.
    pub fn begin_period(&mut self, slot: Slot) {
        self.set_period(slot, true, State::Missed);
    }

    /// Notes that a session's replies are no longer forwarded.
    pub fn end_period(&mut self, slot: Slot) {
        self.set_period(slot, false, State::Missed);
    }

    /// Begins the period of a stream, which must start at the seq that is returned.
    pub fn begin_stream(&mut self, slot: Slot) -> Option<u64> {
        self.set_period(slot, true, State::Covered);
        self.requesters.get(&slot)?.waiting.first().map(|(seq, _)| *seq)
    }

    fn set_period(&mut self, slot: Slot, is_forwarded: bool, state: State) {
        self.last_period += 1;
        let requester = self.requesters.entry(slot).or_default();
        requester.period = if is_forwarded { self.last_period } else { 0 };
        (requester.early, requester.early_bytes) = Default::default();
        for (_, id) in &requester.waiting {
            let ticket = self.tickets.get_mut(id).expect("a waiting ticket exists");
            (ticket.state, ticket.forwarded) = (state, None);
            _ = if state == State::Missed { self.missed.insert(*id) } else { self.missed.remove(id) };
        }
    }

    /// Gives a ticket its request's seq. `is_new` is false if an earlier command has published that request.
    pub fn acknowledge(&mut self, id: ReadId, seq: u64, is_new: bool) {
        let Some(ticket) = self.tickets.get_mut(&id) else { return };
        let (State::Unacknowledged { period }, Some(requester)) = (ticket.state, self.requesters.get_mut(&ticket.slot))
        else {
            return;
        };
        (ticket.seq, ticket.state, ticket.is_repeated) = (seq, State::Missed, !is_new);
        ticket.forwarded = requester.early.get(&seq).into_iter().flatten().find_map(|it| it.response_to(&ticket.topic));
        requester.waiting.insert((seq, id));
        requester.unacknowledged -= 1;
        if requester.unacknowledged == 0 {
            (requester.early, requester.early_bytes) = Default::default();
        }
        if is_new && period != 0 && period == requester.period {
            self.cover(id);
        } else {
            self.missed.insert(id);
        }
    }

    /// Notes that a ticket has missed no reply.
    fn cover(&mut self, id: ReadId) {
        let Some(ticket) = self.tickets.get_mut(&id) else { return };
        ticket.state = State::Covered;
        if let Some(message) = ticket.forwarded.take() {
            self.end(id, Ok(message));
        }
    }

    /// Reads a `Reply` frame of the node.
    pub fn on_frame(&mut self, slot: Slot, reply: &Reply) {
        if self.requesters.get(&slot).is_none_or(|requester| requester.needs_stream) {
            return;
        }
        match message_of(reply) {
            Some(message) => self.on_reply(slot, message, reply.needs_same_topic),
            None => self.restart(slot),
        }
    }

    /// Ends a session's period, and lets the link ask the node again.
    pub fn restart(&mut self, slot: Slot) {
        self.end_period(slot);
        self.stopped.push(slot);
    }

    /// Takes a reply that the node or the session's stream has delivered.
    pub fn on_reply(&mut self, slot: Slot, message: Message, needs_same_topic: bool) {
        // Any publisher can name any seq, also that of a later request.
        let seq = message.reply_to;
        let Some(requester) = self.requesters.get_mut(&slot).filter(|_| seq < message.seq) else { return };
        let ids = Vec::from_iter(requester.waiting.range((seq, 0)..=(seq, ReadId::MAX)).map(|(_, id)| *id));
        let reply = Candidate { message: message.into_owned(), needs_same_topic };
        for id in &ids {
            let ticket = self.tickets.get_mut(id).expect("a waiting ticket exists");
            ticket.forwarded = ticket.forwarded.take().or_else(|| reply.response_to(&ticket.topic));
        }
        if ids.iter().all(|id| self.tickets[id].is_repeated)
            && requester.unacknowledged > 0
            && requester.early.get(&seq).and_then(|kept| kept.last()).is_none_or(|last| last.needs_same_topic)
        {
            requester.early_bytes += ENTRY_BYTES + reply.message.payload.len();
            requester.early.entry(seq).or_default().push(reply);
            if requester.early_bytes > EARLY_BYTES_MAX && requester.period != 0 {
                self.last_period += 1;
                (requester.period, requester.early, requester.early_bytes) = (self.last_period, BTreeMap::new(), 0);
            }
        }
        for id in ids {
            if self.tickets[&id].state == State::Covered {
                self.cover(id);
            }
        }
    }

    /// Returns the sessions that need a new stream.
    pub fn sessions_to_stream(&self) -> BTreeSet<Slot> {
        let slots = self.missed.iter().map(|id| self.tickets[id].slot);
        slots.filter(|slot| self.requesters[slot].needs_stream).collect()
    }

    #[inline]
    pub fn has_missed(&self) -> bool {
        !self.missed.is_empty()
    }

    /// Assigns missed tickets to the read `lookup`. Returns its request and those tickets, unless there are none.
    pub fn begin_lookup(
        &mut self,
        lookup: ReadId,
        session_of: impl Fn(Slot) -> u32,
        config: &Config,
    ) -> Option<(Variant, Vec<ReadId>)> {
        let is_forwarded = |requester: &Requester| requester.period != 0 && !requester.needs_stream;
        let ids = self.missed.iter().filter(|id| is_forwarded(&self.requesters[&self.tickets[id].slot]));
        let (ids, mut requests) = (Vec::from_iter(ids.copied().take(LOOKUPS_MAX)), Vec::new());
        for id in &ids {
            let ticket = self.tickets.get_mut(id)?;
            ticket.state = State::LookingUp(lookup);
            requests.extend(ticket.seq.to_le_bytes().into_iter().chain(session_of(ticket.slot).to_le_bytes()));
            self.missed.remove(id);
        }
        ids.first()?;
        let request = Request::encode(|buffer, proof| {
            message!(replies_request_codec::RepliesRequestEncoder, buffer, |it| it.user(&config.user).proof(proof))
        });
        let request = request.with_data(&requests);
        Some((Variant { schema_version_min: REPLY_SCHEMA_VERSION, request, trailer: Vec::new() }, ids))
    }

    /// Returns the session and the request of each of `ids` that still waits for the read `lookup`.
    pub fn looked_up(&self, lookup: ReadId, ids: &[ReadId]) -> Vec<(ReadId, Slot, u64)> {
        let tickets = ids.iter().filter_map(|id| Some((*id, self.tickets.get(id)?)));
        tickets.filter(|(_, it)| it.state == State::LookingUp(lookup)).map(|(id, it)| (id, it.slot, it.seq)).collect()
    }

    /// Takes the result of a ticket's lookup: a recorder's frame for its request, if there is one.
    pub fn on_lookup(&mut self, id: ReadId, found: Option<&Reply>) {
        let Some(reply) = found else { return self.cover(id) };
        let gone = || {
            let seq = reply.reply_to;
            ReadError::Gone {
                oldest: 0,
                message: format!("the request of seq {seq} was truncated, perhaps with its reply; use a new key"),
            }
        };
        self.end(id, message_of(reply).map(Message::into_owned).ok_or_else(gone));
    }

    /// Ends all tickets of a session with an error, and returns its stream.
    pub fn fail_session(&mut self, slot: Slot, error: &ReadError) -> Option<ReadId> {
        let requester = self.requesters.get(&slot)?;
        let (stream, mut ids) = (requester.stream, Vec::from_iter(requester.waiting.iter().map(|(_, id)| *id)));
        if requester.unacknowledged > 0 {
            ids = self.tickets.iter().filter(|(_, ticket)| ticket.slot == slot).map(|(id, _)| *id).collect();
        }
        ids.into_iter().for_each(|id| self.end(id, Err(error.clone())));
        self.requesters.remove(&slot);
        stream
    }

    /// Gives a ticket its result, unless it has ended.
    pub fn end(&mut self, id: ReadId, result: Result<Message<'static>, ReadError>) {
        if self.retire(id) {
            self.tickets.get_mut(&id).expect("the ticket exists").result = Some(result);
            self.ended.push(id);
        }
    }

    /// Takes a ticket out of its session's waits. Returns false if it has ended before.
    fn retire(&mut self, id: ReadId) -> bool {
        let Some(ticket) = self.tickets.get_mut(&id).filter(|ticket| ticket.state != State::Ended) else {
            return false;
        };
        let requester = self.requesters.get_mut(&ticket.slot).expect("a session with a ticket is a requester");
        match std::mem::replace(&mut ticket.state, State::Ended) {
            State::Unacknowledged { .. } => requester.unacknowledged -= 1,
            _ => _ = (requester.waiting.remove(&(ticket.seq, id)), self.missed.remove(&id)),
        }
        // The link does not read the node's frames for a session without tickets, so its period ends.
        if requester.is_idle() && requester.stream.is_none() {
            self.requesters.remove(&ticket.slot);
        }
        true
    }

    pub fn has_result(&self, id: ReadId) -> bool {
        self.tickets.get(&id).is_some_and(|ticket| ticket.result.is_some())
    }

    pub fn take_result(&mut self, id: ReadId) -> Option<Result<Message<'static>, ReadError>> {
        self.tickets.get_mut(&id)?.result.take()
    }

    pub fn remove(&mut self, id: ReadId) {
        self.retire(id);
        self.tickets.remove(&id);
    }
}

/// Returns the message in a frame, unless it has none.
fn message_of<'a>(reply: &Reply<'a>) -> Option<Message<'a>> {
    let Publish { topic, payload, reply_to, .. } = Publish::read(reply.body)?;
    let (seq, time_ns, session, user) = (reply.seq, reply.time_ns, reply.sender, owner_label(&reply.user).into_owned());
    Some(Message { seq, time_ns, topic: topic.into(), payload: payload.into(), session, user: user.into(), reply_to })
}
