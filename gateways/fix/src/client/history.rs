//! Reads a range of a session's events from a recorder. It queries in chunks, so that memory is bounded however long
//! the range is and however slowly the client reads. A checkpoint replaces the events whose messages are not needed,
//! and those that the recorder no longer has.

use crate::client::query::Query;
use crate::client::recorded_events::{RecordedEvent, RecordedEvents};
use std::collections::VecDeque;

/// The error after [`HistoryRead::recover`] has failed.
pub const NO_CHECKPOINT: &str = "the recorder has neither the session's events nor a checkpoint; upgrade the recorder";
/// Events per query: about 12 MiB, including the commands.
const EVENTS_PER_QUERY: u64 = 65_536;
/// A checkpoint is requested if it may replace more events than this. Below that, a replay is about as fast.
const REPLAYED_EVENTS_MAX: u64 = 4_096;

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum CheckpointQuery {
    #[default]
    None,
    Due,
    Pending,
}

/// A read in progress. All positions are session event numbers; 0 means none.
#[derive(Default)]
pub struct HistoryRead {
    batches: VecDeque<RecordedEvents>,
    last_wanted: u64,
    first_requested: u64,
    last_requested: u64,
    last_received: u64,
    last_consumed: u64,
    /// The messages of the events up to here are not needed.
    last_skippable: u64,
    checkpoint: CheckpointQuery,
    /// The first event of the last query for which the recorder no longer had the events.
    first_gone: u64,
}

impl HistoryRead {
    /// Starts reading `first..=last`, and drops any earlier read. Messages are needed only after `last_skippable`.
    pub fn begin(&mut self, first: u64, last: u64, last_skippable: u64) {
        *self = Self { last_wanted: last, last_skippable, ..Self::default() };
        self.continue_at(first);
        if last_skippable >= first + REPLAYED_EVENTS_MAX {
            self.checkpoint = CheckpointQuery::Due;
        }
    }

    /// Continues with this event, after a checkpoint has arrived.
    pub fn continue_at(&mut self, event: u64) {
        self.checkpoint = CheckpointQuery::None;
        (self.last_requested, self.last_received, self.last_consumed) = (event - 1, event - 1, event - 1);
    }

    /// Returns the next query, if one is due.
    pub fn next_query(&mut self) -> Option<Query> {
        if self.checkpoint != CheckpointQuery::None {
            let is_due = std::mem::replace(&mut self.checkpoint, CheckpointQuery::Pending) == CheckpointQuery::Due;
            return is_due.then_some(Query::Checkpoint { event: self.last_skippable });
        }
        let needs_more = self.last_received >= self.last_requested
            && self.last_received - self.last_consumed <= EVENTS_PER_QUERY / 2;
        if !needs_more || self.last_requested >= self.last_wanted {
            return None;
        }
        self.first_requested = self.last_requested + 1;
        self.last_requested = self.last_wanted.min(self.last_requested + EVENTS_PER_QUERY);
        Some(Query::Events { first: self.first_requested, last: self.last_requested })
    }

    /// Returns true if a checkpoint query for `event` is pending. Filters out late results of earlier reads.
    pub fn awaits_checkpoint(&self, event: u64) -> bool {
        self.checkpoint == CheckpointQuery::Pending && event == self.last_skippable
    }

    /// Falls back to a checkpoint, because events of the query that began with `first` are gone. Returns false if that
    /// was already tried.
    pub fn recover(&mut self, first: u64) -> bool {
        if first != self.first_requested || self.checkpoint != CheckpointQuery::None {
            return true; // the late result of an earlier read
        }
        self.batches.clear();
        (self.checkpoint, self.last_skippable) = (CheckpointQuery::Due, self.last_skippable.max(self.last_consumed));
        std::mem::replace(&mut self.first_gone, first) != first
    }

    /// Adds received events. They may overlap those already here, or be the late result of an earlier query.
    pub fn push(&mut self, recorded: RecordedEvents) {
        let (first, last) = recorded.numbers();
        if self.checkpoint == CheckpointQuery::None && first <= self.last_received + 1 && last > self.last_received {
            self.last_received = last;
            self.batches.push_back(recorded);
        }
    }

    /// Returns the next event.
    pub fn peek(&mut self) -> Option<RecordedEvent<'_>> {
        while self.batches.front().is_some_and(RecordedEvents::is_finished) {
            self.batches.pop_front();
        }
        self.batches.front_mut()?.peek()
    }

    /// Consumes the next event.
    pub fn advance(&mut self) {
        if let Some(recorded) = self.batches.front_mut() {
            recorded.advance();
            self.last_consumed = self.last_consumed.max(recorded.numbers().0 - 1);
        }
    }
}
