//! Counts the acks of batches of messages as they are decoded, so that they never occupy the queue.

use crate::publish::{Progress, Response};
use engine::rows::EventRow;
use sequencer::limits::SESSION_WINDOW;
use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

/// Identifies a batch within its session.
pub(crate) type BatchId = u64;

#[derive(Default)]
struct Tally {
    progress: Progress,
    /// The numbers of the messages without a response. Other callers' commands may lie between the ranges.
    pending: VecDeque<Range<u64>>,
}

/// The batches of one session.
#[derive(Default)]
pub(crate) struct Batches {
    open: BTreeMap<BatchId, Tally>,
    /// The command numbers of recent batches, ascending. They outlast their batch, because a resent message may get a
    /// second response.
    numbers: VecDeque<(Range<u64>, BatchId)>,
    next_id: BatchId,
    /// The batches below this id began before the session was last closed.
    first_live_id: BatchId,
}

impl Batches {
    pub fn begin(&mut self) -> BatchId {
        self.open.insert(self.next_id, Tally::default());
        self.next_id += 1;
        self.next_id - 1
    }

    /// Ends a batch. The responses that it still awaits go to the next poll.
    pub fn end(&mut self, id: BatchId) {
        if let Some(unanswered) = self.open.remove(&id).and_then(|mut tally| tally.pending.pop_front()) {
            let own = self.numbers.iter_mut().filter(|(_, batch)| *batch == id);
            own.for_each(|(numbers, _)| numbers.end = numbers.end.min(unanswered.start));
            self.numbers.retain(|(numbers, _)| !numbers.is_empty());
        }
    }

    /// Stops all batches, because the next logon may reuse their numbers.
    pub fn stop_all(&mut self) {
        self.numbers.clear();
        self.first_live_id = self.next_id;
    }

    #[inline]
    pub fn is_stopped(&self, id: BatchId) -> bool {
        id < self.first_live_id
    }

    /// Lets the response to a query about a message of an ended batch reach the program.
    pub fn on_query(&mut self, number: u64) {
        self.numbers.retain(|(numbers, id)| !numbers.contains(&number) || self.open.contains_key(id));
    }

    #[inline]
    pub fn progress(&self, id: BatchId) -> Progress {
        self.open.get(&id).map(|tally| tally.progress).unwrap_or_default()
    }

    #[inline]
    pub fn on_sent(&mut self, id: BatchId, number: u64) {
        let Some(Tally { progress, pending }) = self.open.get_mut(&id) else { return };
        progress.sent += 1;
        match pending.back_mut() {
            Some(numbers) if numbers.end == number => numbers.end += 1,
            _ => pending.push_back(number..number + 1),
        }
        match self.numbers.back_mut() {
            Some((numbers, batch)) if (numbers.end, *batch) == (number, id) => numbers.end += 1,
            _ => self.numbers.push_back((number..number + 1, id)),
        }
        while self.numbers.front().is_some_and(|(numbers, _)| numbers.end + 2 * SESSION_WINDOW < number) {
            self.numbers.pop_front();
        }
    }

    /// Reads a row of a response of the session. Returns true if it belongs to a batch.
    #[inline]
    pub fn on_row(&mut self, row: &EventRow) -> bool {
        let Some(response) = Response::of(row) else { return false };
        let index = self.numbers.partition_point(|(numbers, _)| numbers.end <= row.number);
        let Some((_, id)) = self.numbers.get(index).filter(|(numbers, _)| numbers.contains(&row.number)) else {
            return false;
        };
        // As in the session, a response counts only in its turn: a skipped message is resent with all later ones.
        if let Some(Tally { progress, pending }) = self.open.get_mut(id)
            && let Some(numbers) = pending.front_mut().filter(|numbers| numbers.start == row.number)
        {
            progress.add(response);
            numbers.start += 1;
            if numbers.is_empty() {
                pending.pop_front();
            }
        }
        true
    }
}
