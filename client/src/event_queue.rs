//! A session's decoded events, from their arrival until the program takes them.

use crate::config::{EVENTS_KEPT_MAX, EVENTS_PER_POLL, SHARED_QUEUE_CAPACITY};
use engine::rows::EventRow;
use messages::missed_reason::MissedReason;
use messages::{events_missed_codec, outcome_codec, session_closed_codec};
use sequencer::client::missed::LastEvent;
use sequencer::client::rows::RowSink;
use std::collections::{BTreeMap, VecDeque};

const OUTCOME: u8 = outcome_codec::SBE_TEMPLATE_ID as u8;
const SESSION_CLOSED: u8 = session_closed_codec::SBE_TEMPLATE_ID as u8;
const EVENTS_MISSED: u8 = events_missed_codec::SBE_TEMPLATE_ID as u8;

/// The position of an event in its session's stream.
#[derive(Clone, Copy, Debug, Default)]
pub struct Position {
    /// The last numbered event before this one.
    before: LastEvent,
    /// This event's index among all events that the queue has received.
    ordinal: u64,
}

/// The events that a call waits for. A poll stops before them, so that they stay in order if the call is
/// abandoned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Reservation {
    number: u64,
    is_query: bool,
    /// The ordinal of the first event that it can cover.
    from_ordinal: u64,
    /// The calling session. It excludes drop copies, whose command numbers are those of another session.
    session: u32,
}

impl Reservation {
    fn covers(self, (row, position): &(EventRow, Position)) -> bool {
        (row.number, row.session) == (self.number, self.session)
            && position.ordinal >= self.from_ordinal
            && (!self.is_query || row.kind == OUTCOME)
    }

    /// Returns the command number.
    pub fn number(self) -> u64 {
        self.number
    }
}

/// Memory that a link lends to the queue of the session being polled. Thousands of sessions thus decode into the same
/// cache lines, and none allocates.
#[derive(Default)]
pub(crate) struct SpareMemory(VecDeque<(EventRow, Position)>);

/// The events that the program has not taken, in order.
#[derive(Default)]
pub struct EventQueue {
    entries: VecDeque<(EventRow, Position)>,
    /// Each reservation, and the number of calls that hold it.
    reservations: BTreeMap<Reservation, usize>,
    /// The position of the next event.
    end: Position,
    /// The seq of the last event.
    last_seq: u64,
}

impl EventQueue {
    /// Returns the number of events.
    #[inline]
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// Returns true if there is no event.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Returns the last event up to which the program has taken every event.
    pub fn last_taken(&self) -> LastEvent {
        self.entries.front().map_or(self.end.before, |(_, position)| position.before)
    }

    /// Returns the last event that has entered the queue.
    pub fn last_received(&self) -> LastEvent {
        self.end.before
    }

    /// Returns the number of events that have entered the queue.
    pub fn received(&self) -> u64 {
        self.end.ordinal
    }

    /// Iterates over the events that have entered after the first `received`, and are still in the queue.
    pub fn since(&self, received: u64) -> impl Iterator<Item = &EventRow> {
        let start = self.entries.partition_point(|(_, position)| position.ordinal < received);
        self.entries.range(start..).map(|(row, _)| row)
    }

    pub(crate) fn set_last_received(&mut self, last: LastEvent) {
        self.end.before = last;
    }

    /// Returns a sink for events. Only those of `numbered_session` advance the event number.
    #[inline]
    pub(crate) fn sink(&mut self, numbered_session: Option<u32>) -> Sink<'_> {
        Sink { queue: self, numbered_session, has_uncommitted: false }
    }

    /// Reports that `count` events are missing here.
    pub(crate) fn push_missed(&mut self, session: u32, count: u64, reason: MissedReason) {
        self.entries.push_back((missed_row(session, self.last_seq, count, reason), self.end));
        self.end.ordinal += 1;
    }

    /// Returns how many events a poll may take, up to `limit`.
    #[inline]
    pub fn available(&self, limit: usize) -> usize {
        match self.reservations.is_empty() {
            true => self.entries.len().min(limit),
            false => self.entries.iter().take(limit).take_while(|entry| !self.is_reserved(entry)).count(),
        }
    }

    fn is_reserved(&self, entry: &(EventRow, Position)) -> bool {
        let first = Reservation { number: entry.0.number, is_query: false, from_ordinal: 0, session: 0 };
        let same_number = self.reservations.range(first..).take_while(|(other, _)| other.number == first.number);
        same_number.map(|(reservation, _)| reservation).any(|reservation| reservation.covers(entry))
    }

    /// Removes the first `count` events, which must be available, and passes each to `on_event`.
    #[inline]
    pub(crate) fn take(&mut self, count: usize, mut on_event: impl FnMut(&EventRow, Position)) {
        self.entries.range(..count).for_each(|(row, position)| on_event(row, *position));
        self.entries.drain(..count);
    }

    /// Swaps the queue's buffer with the spare one if the queue is empty and its buffer is smaller.
    #[inline]
    pub(crate) fn borrow_spare(&mut self, spare: &mut SpareMemory) {
        if self.entries.is_empty() && self.entries.capacity() < spare.0.capacity() {
            std::mem::swap(&mut self.entries, &mut spare.0);
        }
    }

    /// If the queue is empty, keeps the larger of the two buffers as the spare one, and shrinks the other.
    #[inline]
    pub(crate) fn return_spare(&mut self, spare: &mut SpareMemory) {
        if !self.entries.is_empty() {
            return;
        }
        if self.entries.capacity() > spare.0.capacity() {
            self.entries.clear(); // resets the ring to its start, which is in the CPU cache
            self.entries.shrink_to(2 * EVENTS_PER_POLL);
            std::mem::swap(&mut self.entries, &mut spare.0);
        }
        self.entries.shrink_to(SHARED_QUEUE_CAPACITY);
    }

    /// Reserves the events of command `number`, or only its outcome, that arrive from now on.
    pub(crate) fn reserve(&mut self, session: u32, number: u64, is_query: bool) -> Reservation {
        let reservation = Reservation { number, is_query, from_ordinal: self.end.ordinal, session };
        *self.reservations.entry(reservation).or_default() += 1;
        reservation
    }

    /// Ends a reservation. Events that it still covers go to the next poll.
    pub(crate) fn release(&mut self, reservation: Reservation) {
        match self.reservations.get_mut(&reservation) {
            Some(holders @ 2..) => *holders -= 1,
            _ => drop(self.reservations.remove(&reservation)),
        }
    }

    /// Returns how many events a reservation covers.
    pub fn reserved(&self, reservation: Reservation) -> usize {
        self.reserved_entries(reservation).take(if reservation.is_query { 1 } else { usize::MAX }).count()
    }

    fn reserved_entries(&self, reservation: Reservation) -> impl Iterator<Item = usize> {
        let start = self.entries.partition_point(|(_, position)| position.ordinal < reservation.from_ordinal);
        (start..self.entries.len()).filter(move |index| reservation.covers(&self.entries[*index]))
    }

    /// Removes a reservation's events, and passes each to `on_event`. For a query, that is one outcome.
    pub(crate) fn take_reserved(&mut self, reservation: Reservation, mut on_event: impl FnMut(&EventRow, Position)) {
        let Some(first) = self.reserved_entries(reservation).next() else { return };
        let end = if reservation.is_query { first + 1 } else { self.entries.len() };
        // Compact the other events that lie between the taken ones, so that one `drain` removes the gap.
        let (mut kept_end, mut span_end) = (first, first);
        for index in first..end {
            if reservation.covers(&self.entries[index]) {
                on_event(&self.entries[index].0, self.entries[index].1);
                for other in span_end..index {
                    self.entries[kept_end] = self.entries[other];
                    kept_end += 1;
                }
                span_end = index + 1;
            }
        }
        self.entries.drain(kept_end..span_end);
    }

    /// Puts taken events back at their positions. They must be in the order in which they were taken.
    pub(crate) fn put_back(&mut self, events: impl Iterator<Item = (EventRow, Position)>) {
        self.entries.extend(events);
        self.entries.make_contiguous().sort_by_key(|(_, position)| position.ordinal);
    }

    /// Replaces the oldest events beyond [`EVENTS_KEPT_MAX`] with one row that counts them.
    pub(crate) fn drop_oldest(&mut self, session: u32) {
        let excess = self.available((self.entries.len() + 1).saturating_sub(EVENTS_KEPT_MAX));
        if excess < 2 {
            return;
        }
        let weight = |row: &EventRow| if row.kind == EVENTS_MISSED { row.quantity as u64 } else { 1 };
        let (first, position) = self.entries[0];
        let count = self.entries.drain(..excess).map(|(row, _)| weight(&row)).sum();
        self.entries.push_front((missed_row(session, first.seq, count, MissedReason::NotPolled), position));
    }
}

fn missed_row(session: u32, seq: u64, count: u64, reason: MissedReason) -> EventRow {
    EventRow { kind: EVENTS_MISSED, session, seq, quantity: count as i64, reason: reason as u8, ..EventRow::default() }
}

/// Decodes rows in place, at the end of a queue.
pub(crate) struct Sink<'a> {
    queue: &'a mut EventQueue,
    numbered_session: Option<u32>,
    /// True if the queue's last entry is not committed.
    has_uncommitted: bool,
}

impl RowSink for Sink<'_> {
    #[inline]
    fn next_row(&mut self) -> &mut EventRow {
        if !std::mem::replace(&mut self.has_uncommitted, true) {
            self.queue.entries.push_back((EventRow::default(), self.queue.end));
        }
        &mut self.queue.entries.back_mut().expect("there is an uncommitted entry").0
    }

    #[inline]
    fn commit(&mut self) {
        let EventQueue { entries, end, last_seq, .. } = &mut *self.queue;
        let (row, _) = entries.back().expect("a row is written before it is committed");
        let is_numbered = Some(row.session) == self.numbered_session && !matches!(row.kind, OUTCOME | SESSION_CLOSED);
        end.before.number += u64::from(is_numbered);
        end.ordinal += 1;
        (*last_seq, self.has_uncommitted) = (row.seq, false);
    }
}

impl Drop for Sink<'_> {
    #[inline]
    fn drop(&mut self) {
        if self.has_uncommitted {
            self.queue.entries.pop_back();
        }
    }
}
