//! The client-visible numbering of a session's events, and the resume points that clients send back.
//!
//! A restore makes the venue use event numbers again. So from the first restore on, clients see an event's number plus
//! its time in microseconds. The sum still rises, stays below 2^53, and skips the numbers of the lost events.

use crate::limits::RESUMABLE_EVENTS;
use std::collections::VecDeque;

/// A time in 2001, in Unix microseconds. Plain event numbers are below it; numbers that include a time are above it.
const TIMED_NUMBER_MIN: u64 = 1_000_000_000_000_000;

/// The client-visible position of one event. The default precedes a session's first event, on every history.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Cursor {
    /// The event's `number` in responses.
    pub number: u64,
    /// Log time of the event, which differs on any other history.
    pub time_ns: i64,
}

impl Cursor {
    /// Returns the cursor of the session's event number `event`. Set `is_restored` if the event follows a restore.
    pub fn new(event: u64, time_ns: i64, is_restored: bool) -> Self {
        Self { number: event + if is_restored { time_ns.max(0) as u64 / 1_000 } else { 0 }, time_ns }
    }

    /// Returns true if no restore precedes the event.
    pub fn precedes_any_restore(self) -> bool {
        self.number < TIMED_NUMBER_MIN
    }
}

/// The event after which a client wants to continue.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ResumePoint {
    /// The event's `number` in responses.
    pub number: u64,
    /// Its time, if the client has sent a whole cursor.
    pub time_ns: Option<i64>,
}

impl ResumePoint {
    /// Returns true if this point refers to the event at `cursor`.
    pub fn matches(self, cursor: Cursor) -> bool {
        self.number == cursor.number && self.time_ns.is_none_or(|time_ns| time_ns == cursor.time_ns)
    }
}

/// The cursors of a session's last events.
pub struct Timeline {
    /// Oldest first, and never empty. The last cursor belongs to `last_event`.
    cursors: VecDeque<Cursor>,
    last_event: u64,
    /// True if a restore precedes the next event.
    pub is_restored: bool,
}

impl Default for Timeline {
    fn default() -> Self {
        Self::after(0, Cursor::default())
    }
}

impl Timeline {
    /// Starts after the session's event number `event`.
    pub fn after(event: u64, cursor: Cursor) -> Self {
        Self { cursors: [cursor].into(), last_event: event, is_restored: !cursor.precedes_any_restore() }
    }

    /// Appends the next event.
    pub fn push(&mut self, time_ns: i64) {
        if self.cursors.len() > RESUMABLE_EVENTS {
            self.cursors.pop_front();
        }
        self.last_event += 1;
        self.cursors.push_back(Cursor::new(self.last_event, time_ns, self.is_restored));
    }

    /// Returns the venue's number of the last event.
    pub fn last_event(&self) -> u64 {
        self.last_event
    }

    /// Returns the oldest retained cursor.
    pub fn first(&self) -> Cursor {
        self.cursors[0]
    }

    /// Returns the cursor of the last event.
    pub fn last(&self) -> Cursor {
        self.cursors[self.cursors.len() - 1]
    }

    /// Returns the cursor of the session's event number `event`, if it is retained.
    pub fn cursor(&self, event: u64) -> Option<Cursor> {
        let age = usize::try_from(self.last_event.checked_sub(event)?).ok()?;
        self.cursors.iter().nth_back(age).copied()
    }

    /// Returns true if a retained event is at this point.
    pub fn contains(&self, point: ResumePoint) -> bool {
        let index = self.cursors.binary_search_by_key(&point.number, |cursor| cursor.number);
        index.is_ok_and(|index| point.matches(self.cursors[index]))
    }
}
