//! Fetches the price history. A publisher sends it whole and repeatedly, in chunks, while its stream has a subscriber.

use super::books::Batch;
use super::line::Line;
use super::transport::{Stream, Subscription, Transport};
use crate::limits::{PRICE_HISTORY_BYTES_MAX, REOPEN_NS};

/// A subscription to one publisher's history, and the part of a copy that has arrived.
pub struct HistoryFetch<T: Transport> {
    /// The subscription, and the index of its publisher's line.
    source: Option<(T::Subscription, u32)>,
    reopen_ns: i64,
    received: Vec<u8>,
}

impl<T: Transport> Default for HistoryFetch<T> {
    fn default() -> Self {
        Self { source: None, reopen_ns: i64::MIN, received: Vec::new() }
    }
}

impl<T: Transport> HistoryFetch<T> {
    /// Subscribes to the most advanced publisher if necessary, and returns the history once a copy is complete.
    pub fn poll(&mut self, transport: &mut T, lines: &[Line<T>], batch: &mut Batch, now_ns: i64) -> Option<Vec<u8>> {
        let best = lines.iter().rev().max_by_key(|line| (line.is_live(now_ns), line.next_number))?;
        let is_live = |index: u32| lines.iter().any(|line| line.index == index && line.is_live(now_ns));
        if best.is_live(now_ns) && self.source.as_ref().is_some_and(|(_, index)| !is_live(*index)) {
            *self = Self::default();
        }
        if self.source.is_none() && now_ns >= self.reopen_ns {
            self.source = Some((transport.subscribe(&best.lookups.feed, Stream::History), best.index));
        }
        if !self.source.as_mut()?.0.poll(batch) {
            *self = Self { reopen_ns: now_ns + REOPEN_NS, ..Self::default() };
        }
        batch.messages(0..batch.len()).find_map(|chunk| self.add(chunk))
    }

    /// Adds a chunk, which begins with its offset in the history and the length of the whole history.
    fn add(&mut self, chunk: &[u8]) -> Option<Vec<u8>> {
        let (offset, rest) = chunk.split_first_chunk()?;
        let (total_bytes, data) = rest.split_first_chunk().filter(|(_, data)| !data.is_empty())?;
        let [offset, total_bytes] = [offset, total_bytes].map(|field| u32::from_le_bytes(*field) as usize);
        if offset != self.received.len() {
            self.received.clear(); // subscribed in the middle of a copy, or a new copy has begun
        }
        if offset != self.received.len() || offset >= total_bytes || total_bytes > PRICE_HISTORY_BYTES_MAX {
            return None;
        }
        self.received.extend_from_slice(data);
        (self.received.len() >= total_bytes).then(|| std::mem::take(&mut self.received))
    }
}
