//! An index of the events that calls wait for, so that a call finds its own without a search.

use super::OUTCOME;
use super::run::Entry;
use engine::rows::EventRow;
use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};

/// The events that a call waits for. A poll stops before them, so that they stay in order if the call is
/// abandoned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Reservation {
    /// The calling session. It excludes drop copies, whose command numbers are those of another session.
    session: u32,
    number: u64,
    id: u64,
}

impl Reservation {
    /// Returns the command number.
    pub fn number(self) -> u64 {
        self.number
    }

    pub(super) fn matches(self, row: &EventRow) -> bool {
        (row.session, row.number) == (self.session, self.number)
    }

    /// Returns the range of the reservations that match `row`.
    fn all_of(row: &EventRow) -> RangeInclusive<Self> {
        let first = Self { session: row.session, number: row.number, id: 0 };
        first..=Self { id: u64::MAX, ..first }
    }
}

/// The ordinals within which a reservation's rows lie. After a reconnect, events and outcome are far apart.
#[derive(Default)]
struct Spans {
    /// True if only one outcome is reserved.
    is_query: bool,
    events: Range<u64>,
    outcomes: Range<u64>,
}

#[derive(Default)]
pub(super) struct Reservations {
    spans: BTreeMap<Reservation, Spans>,
    next_id: u64,
}

impl Reservations {
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.spans.is_empty()
    }

    pub fn contains(&self, reservation: Reservation) -> bool {
        self.spans.contains_key(&reservation)
    }

    pub fn add(&mut self, session: u32, number: u64, is_query: bool) -> Reservation {
        let reservation = Reservation { session, number, id: self.next_id };
        self.next_id += 1;
        self.spans.insert(reservation, Spans { is_query, ..Spans::default() });
        reservation
    }

    pub fn remove(&mut self, reservation: Reservation) {
        self.spans.remove(&reservation);
    }

    /// Removes the reservations that still await their response.
    pub fn remove_unanswered(&mut self, acked_through: u64) {
        self.spans.retain(|reservation, spans| match spans.is_query {
            true => !spans.outcomes.is_empty(),
            false => reservation.number <= acked_through,
        });
    }

    /// Indexes a new row. Returns true if it is reserved.
    pub fn on_row(&mut self, row: &EventRow, ordinal: u64) -> bool {
        let mut is_reserved = false;
        for (_, spans) in self.spans.range_mut(Reservation::all_of(row)) {
            if !spans.is_query || row.kind == OUTCOME && spans.outcomes.is_empty() {
                let span = if row.kind == OUTCOME { &mut spans.outcomes } else { &mut spans.events };
                let start = if span.end == 0 { ordinal } else { span.start.min(ordinal) };
                (*span, is_reserved) = (start..span.end.max(ordinal + 1), true);
            }
        }
        is_reserved
    }

    pub fn covers(&self, (row, position): &Entry) -> bool {
        let mut matching = self.spans.range(Reservation::all_of(row));
        matching
            .any(|(_, spans)| spans.events.contains(&position.ordinal) || spans.outcomes.contains(&position.ordinal))
    }

    /// Returns the ordinals within which a reservation's rows lie, ascending and disjoint.
    pub fn ordinals(&self, reservation: Reservation) -> [Range<u64>; 2] {
        let Some(Spans { events, outcomes, .. }) = self.spans.get(&reservation) else { return [0..0, 0..0] };
        let (first, second) = if events.start <= outcomes.start { (events, outcomes) } else { (outcomes, events) };
        [first.clone(), second.start.max(first.end)..second.end]
    }
}
