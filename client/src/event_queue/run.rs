//! Consecutive events, any of which can be removed without moving the others.

use super::Position;
use engine::rows::EventRow;
use std::collections::VecDeque;
use std::ops::Range;

/// The kind of a removed row. No message has this template.
const TOMBSTONE: u8 = u8::MAX;

pub(super) type Entry = (EventRow, Position);

/// Events in the order of their ordinals.
#[derive(Default)]
pub(super) struct Run {
    /// The first entry is never a tombstone.
    pub entries: VecDeque<Entry>,
    tombstones: usize,
    /// The position of the next event.
    pub end: Position,
    /// The seq of the last event.
    pub last_seq: u64,
}

fn is_present((row, _): &Entry) -> bool {
    row.kind != TOMBSTONE
}

impl Run {
    pub fn new(start: Position, last_seq: u64) -> Self {
        Self { end: start, last_seq, ..Self::default() }
    }

    #[inline]
    pub fn len(&self) -> usize {
        self.entries.len() - self.tombstones
    }

    #[inline]
    pub fn iter(&self) -> impl Iterator<Item = &Entry> {
        self.entries.iter().filter(|entry| is_present(entry))
    }

    /// Iterates over the events with these ordinals.
    pub fn range(&self, ordinals: Range<u64>) -> impl Iterator<Item = &Entry> {
        self.entries.range(self.indexes(ordinals)).filter(|entry| is_present(entry))
    }

    fn indexes(&self, ordinals: Range<u64>) -> Range<usize> {
        let index = |ordinal| self.entries.partition_point(|(_, position)| position.ordinal < ordinal);
        if ordinals.is_empty() { 0..0 } else { index(ordinals.start)..index(ordinals.end) }
    }

    /// Appends a row that has no event number.
    pub fn push_unnumbered(&mut self, row: &EventRow) {
        self.entries.push_back((*row, self.end));
        self.end.ordinal += 1;
    }

    /// Advances the end past a new event.
    #[inline]
    pub fn advance(&mut self, seq: u64, is_numbered: bool) {
        self.end.before.number += u64::from(is_numbered);
        self.end.ordinal += 1;
        self.last_seq = seq;
    }

    pub fn append(&mut self, mut next: Self) {
        self.entries.append(&mut next.entries);
        self.tombstones += next.tombstones;
        (self.end, self.last_seq) = (next.end, self.last_seq.max(next.last_seq));
    }

    /// Removes the first `count` events, and passes each to `on_event`.
    #[inline]
    pub fn take(&mut self, count: usize, mut on_event: impl FnMut(&EventRow, Position)) {
        if self.tombstones == 0 {
            self.entries.range(..count).for_each(|(row, position)| on_event(row, *position));
            self.entries.drain(..count);
            return;
        }
        for _ in 0..count {
            let (row, position) = self.entries.pop_front().expect("the events are available");
            on_event(&row, position);
            self.sweep();
        }
    }

    /// Removes the events with these ordinals for which `removes` returns true.
    pub fn remove(&mut self, ordinals: Range<u64>, mut removes: impl FnMut(&Entry) -> bool) {
        for entry in self.entries.range_mut(self.indexes(ordinals)) {
            if is_present(entry) && removes(entry) {
                entry.0.kind = TOMBSTONE;
                self.tombstones += 1;
            }
        }
        self.sweep();
    }

    /// Drops the tombstones at both ends, and all of them once they outnumber the events.
    fn sweep(&mut self) {
        let len = self.len();
        while self.entries.front().is_some_and(|entry| !is_present(entry)) {
            self.entries.pop_front();
        }
        while self.entries.back().is_some_and(|entry| !is_present(entry)) {
            self.entries.pop_back();
        }
        if self.entries.len() > 2 * len {
            self.entries.retain(is_present);
        }
        self.tombstones = self.entries.len() - len;
    }

    /// Puts removed events back at their positions.
    pub fn put_back(&mut self, events: impl Iterator<Item = Entry>) {
        let mut swept = Vec::new();
        for entry in events {
            match self.entries.binary_search_by_key(&entry.1.ordinal, |(_, position)| position.ordinal) {
                Ok(index) => {
                    self.tombstones -= usize::from(!is_present(&self.entries[index]));
                    self.entries[index] = entry;
                }
                Err(_) => swept.push(entry),
            }
        }
        if !swept.is_empty() {
            self.entries.extend(swept);
            self.entries.make_contiguous().sort_by_key(|(_, position)| position.ordinal);
        }
    }
}
