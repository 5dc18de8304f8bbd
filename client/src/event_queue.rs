//! A session's decoded events, from their arrival until the program takes them.
//!
//! While missed events await a recorder that is away, new events are held behind that gap. A call takes its own from
//! there. A poll never passes the gap, but gets each other command's result ahead of it, as a row of kind `Outcome`.

mod batches;
mod outcomes;
mod reservations;
mod run;

pub(crate) use batches::BatchId;
pub use reservations::Reservation;

use crate::config::{EVENTS_KEPT_MAX, EVENTS_PER_POLL, SHARED_QUEUE_CAPACITY};
use batches::Batches;
use engine::rows::EventRow;
use messages::missed_reason::MissedReason;
use messages::{events_missed_codec, outcome_codec, session_closed_codec};
use outcomes::Outcomes;
use reservations::Reservations;
use run::{Entry, Run};
use sequencer::client::missed::LastEvent;
use sequencer::client::rows::RowSink;
use std::collections::VecDeque;
use std::iter::once;

const OUTCOME: u8 = outcome_codec::SBE_TEMPLATE_ID as u8;
const SESSION_CLOSED: u8 = session_closed_codec::SBE_TEMPLATE_ID as u8;
const EVENTS_MISSED: u8 = events_missed_codec::SBE_TEMPLATE_ID as u8;
/// The ordinals that a gap leaves free for its events: more than a session can miss.
const GAP_ORDINALS: u64 = 1 << 40;

/// The position of an event in its session's stream.
#[derive(Clone, Copy, Debug, Default)]
pub struct Position {
    /// The last numbered event before this one.
    pub before: LastEvent,
    /// A key that orders all rows of the queue.
    ordinal: u64,
}

/// Memory that a link lends to the queue of the session being polled. Thousands of sessions thus decode into the same
/// cache lines, and none allocates.
#[derive(Default)]
pub(crate) struct SpareMemory(VecDeque<Entry>);

/// The events of one logon, which follow a gap.
struct Held {
    start: Position,
    run: Run,
}

/// The events that the program has not taken, in order.
#[derive(Default)]
pub struct EventQueue {
    /// The events before the first gap.
    front: Run,
    held: Vec<Held>,
    /// True if the last of `held` receives the events of the current logon.
    is_holding: bool,
    reservations: Reservations,
    outcomes: Option<Box<Outcomes>>,
    batches: Option<Box<Batches>>,
}

impl EventQueue {
    /// Returns the number of events before the first gap.
    #[inline]
    pub fn len(&self) -> usize {
        self.front.len()
    }

    /// Returns true if there is no event before the first gap.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.front.entries.is_empty()
    }

    /// Returns the last event up to which the program has taken every event.
    pub fn last_taken(&self) -> LastEvent {
        self.front.entries.front().map_or(self.front.end.before, |(_, position)| position.before)
    }

    /// Returns the last event that has entered the queue before the first gap.
    pub fn last_received(&self) -> LastEvent {
        self.front.end.before
    }

    /// Returns the last event that has entered the queue, before or behind a gap.
    pub(crate) fn newest(&self) -> LastEvent {
        self.last_run().end.before
    }

    /// Returns a mark that rises whenever events enter the queue before the first gap.
    pub fn received(&self) -> u64 {
        self.front.end.ordinal
    }

    /// Returns a value that changes whenever events enter the queue, before or behind a gap.
    #[inline]
    pub(crate) fn progress(&self) -> (u64, u64) {
        (self.received(), self.last_run().end.ordinal)
    }

    /// Iterates over the events that have entered since the mark `received`, and are still in the queue.
    pub fn since(&self, received: u64) -> impl Iterator<Item = &EventRow> {
        self.front.range(received..u64::MAX).map(|(row, _)| row)
    }

    #[inline]
    fn last_run(&self) -> &Run {
        self.held.last().map_or(&self.front, |held| &held.run)
    }

    pub(crate) fn set_last_received(&mut self, last: LastEvent) {
        self.front.end.before = last;
    }

    /// Returns a sink for the frames of the current logon of `session`.
    #[inline]
    pub(crate) fn live_sink(&mut self, session: u32, has_event_numbers: bool) -> Sink<'_> {
        Sink { is_behind_gap: self.is_holding, queue: self, session, has_event_numbers, has_uncommitted: false }
    }

    /// Returns a sink for the missed events of the first gap.
    pub(crate) fn recovery_sink(&mut self, session: u32) -> Sink<'_> {
        Sink { is_behind_gap: false, queue: self, session, has_event_numbers: true, has_uncommitted: false }
    }

    /// Reports that `count` events are missing here.
    pub(crate) fn push_missed(&mut self, session: u32, count: u64, reason: MissedReason) {
        self.front.push_unnumbered(&missed_row(session, self.front.last_seq, count, reason));
    }

    /// Begins to hold the events of the current logon behind a gap that ends with the event `before`.
    pub(crate) fn hold(&mut self, session: u32, before: LastEvent, has_missed_copies: bool) {
        let start = Position { before, ordinal: self.last_run().end.ordinal + GAP_ORDINALS };
        let mut run = Run::new(start, self.last_run().last_seq);
        if has_missed_copies {
            run.push_unnumbered(&missed_row(session, run.last_seq, 0, MissedReason::Copies));
        }
        self.held.push(Held { start, run });
        self.outcomes.get_or_insert_default();
        self.is_holding = true;
    }

    /// Returns true if the events of the current logon are held.
    pub(crate) fn is_holding(&self) -> bool {
        self.is_holding
    }

    /// Returns true if more events of the current logon can be held.
    pub(crate) fn can_hold(&self) -> bool {
        self.is_holding && self.held.iter().map(|held| held.run.len()).sum::<usize>() < EVENTS_KEPT_MAX
    }

    /// Ends the held run of a logon. Discards the runs that begin after event `last`, which a crash has undone.
    pub(crate) fn stop_holding(&mut self, last: u64) {
        self.held.retain(|Held { start, run }| start.before.number <= last && start.ordinal < run.end.ordinal);
        self.is_holding = false;
    }

    /// Returns the number of the last event of the first gap, if events are held behind it.
    pub fn gap_end(&self) -> Option<u64> {
        self.held.first().map(|held| held.start.before.number)
    }

    /// Releases the events behind the first gap. Returns true if that gap was the current logon's.
    pub(crate) fn close_gap(&mut self) -> bool {
        if self.held.is_empty() {
            return true;
        }
        self.front.append(self.held.remove(0).run);
        self.held.is_empty() && std::mem::take(&mut self.is_holding)
    }

    /// Returns how many events a poll may take, up to `limit`.
    #[inline]
    pub fn available(&self, limit: usize) -> usize {
        match self.reservations.is_empty() {
            true => self.len().min(limit),
            false => self.front.iter().take(limit).take_while(|entry| !self.reservations.covers(entry)).count(),
        }
    }

    /// Removes the first `count` events, which must be available, and passes each to `on_event`.
    #[inline]
    pub(crate) fn take(&mut self, count: usize, on_event: impl FnMut(&EventRow, Position)) {
        self.front.take(count, on_event);
    }

    /// Swaps the queue's buffer with the spare one if the queue is empty and its buffer is smaller.
    #[inline]
    pub(crate) fn borrow_spare(&mut self, spare: &mut SpareMemory) {
        if self.front.entries.is_empty() && self.front.entries.capacity() < spare.0.capacity() {
            std::mem::swap(&mut self.front.entries, &mut spare.0);
        }
    }

    /// If the queue is empty, keeps the larger of the two buffers as the spare one, and shrinks the other.
    #[inline]
    pub(crate) fn return_spare(&mut self, spare: &mut SpareMemory) {
        if !self.front.entries.is_empty() {
            return;
        }
        if self.front.entries.capacity() > spare.0.capacity() {
            self.front.entries.clear(); // resets the ring to its start, which is in the CPU cache
            self.front.entries.shrink_to(2 * EVENTS_PER_POLL);
            std::mem::swap(&mut self.front.entries, &mut spare.0);
        }
        self.front.entries.shrink_to(SHARED_QUEUE_CAPACITY);
    }

    /// Reserves the events of command `number`, or only its outcome, that arrive from now on.
    pub(crate) fn reserve(&mut self, session: u32, number: u64, is_query: bool) -> Reservation {
        self.reservations.add(session, number, is_query)
    }

    /// Ends a reservation. Events that it still covers go to the next poll.
    pub(crate) fn release(&mut self, reservation: Reservation) {
        self.reservations.remove(reservation);
    }

    /// Ends the reservations and batches that await a response, because the next logon may reuse their numbers.
    pub(crate) fn release_unanswered(&mut self, acked_through: u64) {
        self.reservations.remove_unanswered(acked_through);
        self.batches.as_deref_mut().map(Batches::stop_all);
    }

    #[inline]
    pub(crate) fn batches(&mut self) -> &mut Batches {
        self.batches.get_or_insert_default()
    }

    pub(crate) fn on_query(&mut self, number: u64) {
        if let Some(batches) = &mut self.batches {
            batches.on_query(number);
        }
    }

    pub(crate) fn is_released(&self, reservation: Reservation) -> bool {
        !self.reservations.contains(reservation)
    }

    /// Returns how many events a reservation covers.
    pub fn reserved(&self, reservation: Reservation) -> usize {
        let spans = self.reservations.ordinals(reservation);
        let runs = once(&self.front).chain(self.held.iter().map(|held| &held.run));
        let entries = runs.flat_map(|run| spans.iter().flat_map(|ordinals| run.range(ordinals.clone())));
        entries.filter(|(row, _)| reservation.matches(row)).count()
    }

    /// Ends a reservation, and passes each of its events to `on_event`. For a query, that is one outcome. They are
    /// removed, except an outcome that another call waits for too.
    pub(crate) fn take_reserved(&mut self, reservation: Reservation, mut on_event: impl FnMut(&EventRow, Position)) {
        let spans = self.reservations.ordinals(reservation);
        self.reservations.remove(reservation);
        let mut take = |entry: &Entry| {
            on_event(&entry.0, entry.1);
            entry.0.kind != OUTCOME || !self.reservations.covers(entry)
        };
        for run in once(&mut self.front).chain(self.held.iter_mut().map(|held| &mut held.run)) {
            for ordinals in spans.clone() {
                run.remove(ordinals, |entry| reservation.matches(&entry.0) && take(entry));
            }
        }
    }

    /// Puts taken events back at their positions. They must be in the order in which they were taken.
    pub(crate) fn put_back(&mut self, events: impl Iterator<Item = Entry>) {
        let mut events = events.peekable();
        for run in once(&mut self.front).chain(self.held.iter_mut().map(|held| &mut held.run)) {
            let end = run.end.ordinal;
            run.put_back(std::iter::from_fn(|| events.next_if(|(_, position)| position.ordinal < end)));
        }
    }

    /// Replaces the oldest events beyond [`EVENTS_KEPT_MAX`] with one row that counts them.
    pub(crate) fn drop_oldest(&mut self, session: u32) {
        let excess = self.available((self.len() + 1).saturating_sub(EVENTS_KEPT_MAX));
        if excess < 2 {
            return;
        }
        let ((first, position), mut count) = (self.front.entries[0], 0);
        self.take(excess, |row, _| count += if row.kind == EVENTS_MISSED { row.quantity as u64 } else { 1 });
        self.front.entries.push_front((missed_row(session, first.seq, count, MissedReason::NotPolled), position));
    }

    /// Keeps the outcome of a command that is reported as unknown, for later queries.
    pub(crate) fn keep_outcome(&mut self, number: u64) {
        self.outcomes.get_or_insert_default().keep(number);
    }

    pub(crate) fn keeps_outcome(&self, number: u64) -> bool {
        self.outcomes.as_ref().is_some_and(|outcomes| outcomes.keeps(number))
    }

    /// Forgets the outcomes from command `number` on, because these numbers will be used again.
    pub(crate) fn forget_outcomes_from(&mut self, number: u64) {
        if let Some(outcomes) = &mut self.outcomes {
            outcomes.forget_from(number);
        }
    }
}

fn missed_row(session: u32, seq: u64, count: u64, reason: MissedReason) -> EventRow {
    EventRow { kind: EVENTS_MISSED, session, seq, quantity: count as i64, reason: reason as u8, ..EventRow::default() }
}

/// Decodes rows in place, at the end of a queue.
pub(crate) struct Sink<'a> {
    queue: &'a mut EventQueue,
    session: u32,
    has_event_numbers: bool,
    is_behind_gap: bool,
    /// True if the queue's last entry is not committed.
    has_uncommitted: bool,
}

impl RowSink for Sink<'_> {
    #[inline(always)]
    fn next_row(&mut self) -> &mut EventRow {
        if !std::mem::replace(&mut self.has_uncommitted, true) {
            self.queue.front.entries.push_back((EventRow::default(), self.queue.front.end));
        }
        &mut self.queue.front.entries.back_mut().expect("there is an uncommitted entry").0
    }

    #[inline(always)]
    fn commit(&mut self) {
        self.has_uncommitted = false;
        let EventQueue { front, reservations, outcomes, batches, .. } = &mut *self.queue;
        let (row, _) = front.entries.back().expect("a row is written before it is committed");
        let is_own = row.session == self.session;
        let is_numbered = is_own && self.has_event_numbers && !matches!(row.kind, OUTCOME | SESSION_CLOSED);
        if self.is_behind_gap || outcomes.is_some() || batches.is_some() || !reservations.is_empty() {
            self.route(is_numbered);
        } else {
            front.advance(row.seq, is_numbered);
        }
    }
}

impl Sink<'_> {
    /// Commits a row that a call or a batch may wait for, whose outcome may be kept, or that may belong behind a gap.
    #[inline(never)]
    fn route(&mut self, is_numbered: bool) {
        let EventQueue { front, held, reservations, outcomes, batches, .. } = &mut *self.queue;
        let (row, _) = front.entries.back_mut().expect("a row is written before it is committed");
        let (seq, is_response) = (row.seq, row.session == self.session && row.number != 0);
        let outcome = outcomes.as_mut().filter(|_| is_response).and_then(|outcomes| outcomes.on_row(row));
        let held = held.last_mut().filter(|_| self.is_behind_gap && row.kind != OUTCOME);
        let ordinal = held.as_ref().map_or(front.end.ordinal, |held| held.run.end.ordinal);
        let is_reserved = !reservations.is_empty() && is_response && reservations.on_row(row, ordinal);
        if is_response && batches.as_mut().is_some_and(|batches| batches.on_row(row)) && !is_reserved {
            front.entries.pop_back();
            return held.map_or(front, |held| &mut held.run).advance(seq, is_numbered);
        }
        let Some(Held { run, .. }) = held else { return front.advance(seq, is_numbered) };
        run.entries.push_back((*row, run.end));
        run.advance(seq, is_numbered);
        front.entries.pop_back();
        if let Some(outcome) = outcome.filter(|_| !is_reserved) {
            front.push_unnumbered(&outcome);
        }
    }
}

impl Drop for Sink<'_> {
    #[inline]
    fn drop(&mut self) {
        if self.has_uncommitted {
            self.queue.front.entries.pop_back();
        }
    }
}
