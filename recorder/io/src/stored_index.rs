//! Lets the readers of the session index read a segment of the event log.

use journal_io::derived::DerivedSegment;
use recorder::session_index::{Entry, Segment};
use std::ops::Range;

/// The index in a segment on disk.
pub struct StoredIndex<'a>(pub DerivedSegment<'a>);

impl Segment for StoredIndex<'_> {
    fn first(&self, first: &[u8], last: &[u8]) -> Result<Option<Entry>, String> {
        Ok(self.0.entries(first, last, 0).map_err(|error| error.to_string())?.pop())
    }

    fn last(&self, first: &[u8], last: &[u8]) -> Result<Option<Entry>, String> {
        self.0.last(first, last).map_err(|error| error.to_string())
    }

    fn read_parts(&self, key: &[u8], offset: usize, parts: &[Range<usize>], out: &mut Vec<u8>) -> Result<(), String> {
        self.0.read_parts(key, offset, parts, out).map_err(|error| error.to_string())
    }
}
