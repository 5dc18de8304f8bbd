//! The newest events of all sessions, which a follower keeps in memory. After becoming the leader, it resends the
//! events that clients did not receive from the old leader, so that a failover needs no recorder.

use super::envelope::Envelope;
use crate::collections::by_session::BySession;
use crate::log::frame::SequencedFrame;
use crate::replica::Applied;
use crate::session::drop_copies::{CopyPosition, DropCopies};
use engine::event::Event;
use engine::{Recipient, message};
use messages::boolean::Boolean;
use messages::durability::Durability;
use std::collections::BTreeMap;

/// The point up to which a client has received its session's stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ResendFrom {
    /// The correlation id of the client's logon.
    pub correlation_id: u64,
    /// The number of the client's last event.
    pub last_event: u64,
    /// The client's position in its drop copies.
    pub copies: CopyPosition,
}

/// One event for one session.
struct Delivery {
    envelope: Envelope,
    event: Event,
    side: Recipient,
    /// The receiving session. It differs from the envelope's for a drop copy.
    to: u32,
    /// The distance to that session's previous delivery; 0 if the ring held none.
    previous: u32,
}

impl Delivery {
    fn is_copy(&self) -> bool {
        self.to != self.envelope.session
    }
}

/// A ring buffer of deliveries. Each session's deliveries form a linked list within it.
pub struct RecentEvents {
    deliveries: Vec<Delivery>,
    capacity: usize,
    /// The slot of the next delivery.
    next: usize,
    /// The slot of each session's newest delivery, plus 1.
    newest: BySession,
    /// The first frame that was recorded.
    first_seq: u64,
    /// For each subscriber, the frame of the last drop copy that has left the ring.
    evicted_copies: BTreeMap<u32, u64>,
}

impl RecentEvents {
    /// Creates a ring of `capacity` deliveries for the frames after `seq`, all of which must be recorded.
    pub fn after(seq: u64, capacity: usize) -> Self {
        let (deliveries, next, newest, evicted_copies) = Default::default();
        Self { deliveries, capacity, next, newest, first_seq: seq + 1, evicted_copies }
    }

    /// Records the deliveries of an executed frame, as [`super::Egress`] makes them.
    #[inline(never)]
    pub fn record(&mut self, frame: &SequencedFrame, applied: Applied, events: &[Event], copies: &DropCopies) {
        let (envelope, has_response) = (Envelope::of_frame(frame), applied == Applied::Command);
        let is_own = |event: &Event| [Some(event.session()), event.maker_session()].contains(&Some(envelope.session));
        let last = events.iter().rposition(is_own).filter(|_| has_response);
        for (index, event) in events.iter().enumerate() {
            let envelope = Envelope { index: index as u32, last: last == Some(index), ..envelope };
            if event.maker_session().is_some() {
                self.deliver(envelope.to_party(event, Recipient::Maker), event, Recipient::Maker, copies);
            }
            self.deliver(envelope.to_party(event, Recipient::Owner), event, Recipient::Owner, copies);
        }
        if let (true, None, [.., event]) = (has_response, last, events) {
            self.deliver(envelope.response(events.len()), event, Recipient::Owner, copies);
        }
    }

    #[inline]
    fn deliver(&mut self, envelope: Envelope, event: &Event, side: Recipient, copies: &DropCopies) {
        if envelope.session == 0 {
            return;
        }
        self.push(envelope.session, envelope, event, side);
        if !copies.is_empty() {
            copies.subscribers(envelope.session).for_each(|subscriber| self.push(subscriber, envelope, event, side));
        }
    }

    #[inline]
    fn push(&mut self, to: u32, envelope: Envelope, event: &Event, side: Recipient) {
        let slot = self.next;
        if let Some(oldest) = self.deliveries.get(slot) {
            if self.newest.get(oldest.to) as usize == slot + 1 {
                self.newest.replace(oldest.to, 0);
            }
            if oldest.is_copy() {
                self.evicted_copies.insert(oldest.to, oldest.envelope.seq);
            }
        }
        let before = (self.newest.replace(to, slot as u32 + 1) as usize).checked_sub(1);
        let previous = before.map_or(0, |before| self.distance(before, slot)) as u32;
        let delivery = Delivery { envelope, event: *event, side, to, previous };
        match self.deliveries.get_mut(slot) {
            Some(oldest) => *oldest = delivery,
            None => self.deliveries.push(delivery),
        }
        self.next = if slot + 1 == self.capacity { 0 } else { slot + 1 };
    }

    /// Returns the number of steps from one slot to a later one; the capacity if they are the same.
    #[inline]
    fn distance(&self, from: usize, to: usize) -> usize {
        if from < to { to - from } else { to + self.capacity - from }
    }

    /// Iterates over a session's deliveries, newest first.
    fn of(&self, session: u32) -> impl Iterator<Item = &Delivery> {
        let newest = (self.newest.get(session) as usize).checked_sub(1);
        let slots = std::iter::successors(newest, |&slot| {
            let previous = self.deliveries[slot].previous as usize;
            let is_kept = previous != 0 && self.distance(slot, self.next) + previous <= self.capacity;
            is_kept.then(|| (slot + self.capacity - previous) % self.capacity)
        });
        slots.map(|slot| &self.deliveries[slot])
    }

    /// Sends a `Resend` and the deliveries after `from`. `event_count` is the number of the session's last event. Sends
    /// nothing unless the ring holds every missed event of the session itself. Drop copies are included only if the
    /// ring holds every missed copy. `send` is given the encoder of each frame.
    pub fn resend(
        &self,
        session: u32,
        from: ResendFrom,
        event_count: u64,
        mut send: impl FnMut(&dyn Fn(&mut [u8]) -> usize),
    ) {
        let Some(mut events_left) = event_count.checked_sub(from.last_event) else { return };
        let CopyPosition { seq, count } = from.copies;
        let has_copies = seq >= self.first_seq && self.evicted_copies.get(&session).is_none_or(|last| *last < seq);
        let mut missed = Vec::new();
        for delivery in self.of(session) {
            let is_in_copies = has_copies && delivery.envelope.seq >= seq;
            match delivery.is_copy() {
                _ if events_left == 0 && !is_in_copies => break,
                true if is_in_copies => missed.push(delivery),
                false if events_left > 0 => {
                    events_left -= 1;
                    missed.push(delivery);
                }
                _ => {}
            }
        }
        if events_left > 0 {
            return;
        }
        let has_copies = if has_copies { Boolean::True } else { Boolean::False };
        send(&|buffer| {
            message!(resend_codec::ResendEncoder, buffer, |it| it
                .correlation_id(from.correlation_id)
                .copies(has_copies))
        });
        let mut received_copies = 0..count;
        for delivery @ Delivery { envelope, event, side, to, .. } in missed.into_iter().rev() {
            if delivery.is_copy() && envelope.seq == seq && received_copies.next().is_some() {
                continue;
            }
            let encode = |body: &mut [u8]| engine::encode(event, *side, body);
            send(&|frame| match delivery.is_copy() {
                true => envelope.write_copy(*to, Durability::Quorum, frame, encode),
                false => envelope.write(Durability::Quorum, frame, encode),
            });
        }
    }
}
