//! Lazy delivery for frames with very many events, such as an order that trades with a million others. The events are
//! stored once, and each connection queues only references to them.

use crate::egress::envelope::Envelope;
use crate::limits::{LONG_FRAME_EVENTS, RETAINED_EVENTS_MAX};
use engine::Recipient;
use engine::event::Event;
use messages::durability::Durability;
use std::collections::VecDeque;
use std::rc::{Rc, Weak};

/// A frame with so many events that they are encoded as each client reads.
pub struct LongFrame {
    events: Vec<Event>,
    /// Header fields common to all events of the frame.
    envelope: Envelope,
    /// Index of the event that is the command's response.
    last: Option<usize>,
    durability: Durability,
}

/// Reference to an event of a long frame that is still to be sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PendingEvent {
    /// Event index shifted left by one; the low bit is 1 for the owner's side and 0 for the maker's.
    position: u32,
    /// The drop copy subscriber; 0 for the original.
    subscriber: u32,
}

impl PendingEvent {
    /// Refers to one side of the event at `index`.
    pub fn new(index: usize, recipient: Recipient) -> Self {
        Self { position: (index as u32) << 1 | u32::from(recipient == Recipient::Owner), subscriber: 0 }
    }

    /// Returns the drop copy of this event for `subscriber`.
    pub fn to(self, subscriber: u32) -> Self {
        Self { subscriber, ..self }
    }
}

impl LongFrame {
    pub(crate) fn new(events: Vec<Event>, envelope: Envelope, last: Option<usize>, durability: Durability) -> Self {
        Self { events, envelope, last, durability }
    }

    /// Returns the frame's events.
    pub fn events(&self) -> &[Event] {
        &self.events
    }

    pub(crate) fn envelope(&self) -> Envelope {
        self.envelope
    }

    /// Encodes one event at the start of `buffer`, which must fit the longest event, and returns its length.
    pub fn write(&self, pending: PendingEvent, buffer: &mut [u8]) -> usize {
        let index = pending.position >> 1;
        let event = &self.events[index as usize];
        let recipient = if pending.position & 1 != 0 { Recipient::Owner } else { Recipient::Maker };
        let envelope = Envelope { index, last: self.last == Some(index as usize), ..self.envelope };
        let envelope = envelope.to_party(event, recipient);
        let write = |body: &mut [u8]| engine::encode(event, recipient, body);
        match pending.subscriber {
            0 => envelope.write(self.durability, buffer, write),
            subscriber => envelope.write_copy(subscriber, self.durability, buffer, write),
        }
    }
}

/// The long frames that some connection has not finished reading.
pub struct LongFrames {
    /// A frame with at least this many events counts as long.
    pub events_min: usize,
    /// Maximum number of retained events. The newest frame is always retained.
    pub events_max: usize,
    /// The tracked frames, oldest first.
    frames: Vec<Weak<LongFrame>>,
}

impl Default for LongFrames {
    fn default() -> Self {
        Self { events_min: LONG_FRAME_EVENTS, events_max: RETAINED_EVENTS_MAX, frames: Vec::new() }
    }
}

impl LongFrames {
    /// Tracks a frame until every connection has read it. Returns the oldest frames that exceed the limit; their
    /// readers are the slowest consumers.
    pub(crate) fn track(&mut self, newest: &Rc<LongFrame>) -> Vec<Rc<LongFrame>> {
        self.frames.retain(|frame| frame.strong_count() > 0);
        let mut events = newest.events.len();
        let mut evicted: Vec<_> = self.frames.iter().rev().filter_map(Weak::upgrade).collect();
        evicted.retain(|frame| {
            events += frame.events.len();
            events > self.events_max
        });
        self.frames.push(Rc::downgrade(newest));
        evicted
    }
}

/// A connection's queue of events of one long frame. Evenly spaced references share one entry, so the taker or maker
/// of a million fills needs only one.
#[derive(Debug, Default)]
pub struct PendingEvents(VecDeque<Stride>);

/// Event positions from `first` to `last` inclusive, `step` apart, for one subscriber.
#[derive(Debug)]
struct Stride {
    subscriber: u32,
    first: u32,
    last: u32,
    step: u32,
}

impl Stride {
    fn continues_with(&self, position: u32, subscriber: u32) -> bool {
        let has_same_step = self.first == self.last || position.wrapping_sub(self.last) == self.step;
        subscriber == self.subscriber && position > self.last && has_same_step
    }
}

impl PendingEvents {
    /// Appends an event.
    pub fn push(&mut self, PendingEvent { position, subscriber }: PendingEvent) {
        match self.0.back_mut() {
            Some(stride) if stride.continues_with(position, subscriber) => {
                (stride.last, stride.step) = (position, position - stride.last)
            }
            _ => self.0.push_back(Stride { subscriber, first: position, last: position, step: 0 }),
        }
    }

    /// Removes and returns the first event.
    pub fn pop(&mut self) -> Option<PendingEvent> {
        let stride = self.0.front_mut()?;
        let event = PendingEvent { position: stride.first, subscriber: stride.subscriber };
        if stride.first == stride.last {
            self.0.pop_front();
        } else {
            stride.first += stride.step;
        }
        Some(event)
    }

    /// Returns true if no event is queued.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the memory that the entries use.
    pub fn bytes(&self) -> usize {
        self.0.len() * size_of::<Stride>()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn pending_events_keep_their_order(
            steps in prop::collection::vec((0..5u32, 0..3u32), 1..300), pop_after in 0..300usize,
        ) {
            let next = |offset: &mut u32, &(step, subscriber): &(u32, u32)| {
                *offset += step;
                Some(PendingEvent { position: *offset, subscriber: subscriber / 2 })
            };
            let events: Vec<_> = steps.iter().scan(0, next).collect();
            let mut pending = PendingEvents::default();
            let mut out = Vec::new();
            for (count, position) in events.iter().enumerate() {
                pending.push(*position);
                if count == pop_after {
                    out.extend(pending.pop());
                }
            }
            out.extend(std::iter::from_fn(|| pending.pop()));
            prop_assert_eq!(out, events);
            prop_assert!(pending.is_empty());
        }
    }

    #[test]
    fn evenly_spaced_events_share_one_entry() {
        let mut pending = PendingEvents::default();
        (0..1_000_000).for_each(|index| pending.push(PendingEvent::new(index, Recipient::Maker)));
        assert_eq!(pending.bytes(), size_of::<Stride>());
    }
}
