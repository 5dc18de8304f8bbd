//! A FIFO queue of byte slices, stored contiguously.

use std::collections::VecDeque;

/// The buffer is compacted only after at least this many bytes have been popped.
const POPPED_BYTES_MIN: usize = 4_096;

/// A queue of byte slices that does not allocate in steady state.
#[derive(Clone, Debug, Default)]
pub struct SliceQueue {
    bytes: Vec<u8>,
    /// Number of bytes removed from the front of `bytes`.
    removed: usize,
    /// Start of the first slice, counted from the first byte ever pushed.
    start: usize,
    /// End of each slice, counted likewise.
    ends: VecDeque<usize>,
}

impl SliceQueue {
    /// Returns the number of slices.
    pub fn len(&self) -> usize {
        self.ends.len()
    }

    /// Returns true if the queue is empty.
    pub fn is_empty(&self) -> bool {
        self.ends.is_empty()
    }

    /// Returns the total length of the slices.
    pub fn len_bytes(&self) -> usize {
        self.removed + self.bytes.len() - self.start
    }

    /// Appends the concatenation of `head` and `rest` as one slice.
    pub fn push(&mut self, head: &[u8], rest: &[u8]) {
        self.bytes.extend_from_slice(head);
        self.bytes.extend_from_slice(rest);
        self.ends.push_back(self.removed + self.bytes.len());
    }

    /// Returns the slice at `index`.
    pub fn get(&self, index: usize) -> Option<&[u8]> {
        let end = *self.ends.get(index)?;
        let start = index.checked_sub(1).map_or(self.start, |before| self.ends[before]);
        Some(&self.bytes[start - self.removed..end - self.removed])
    }

    /// Removes the first slice.
    pub fn pop(&mut self) {
        let Some(end) = self.ends.pop_front() else { return };
        self.start = end;
        let popped = end - self.removed;
        if popped >= POPPED_BYTES_MIN.max(self.bytes.len() / 2) {
            self.bytes.drain(..popped);
            self.removed = end;
        }
    }

    /// Removes all slices.
    pub fn clear(&mut self) {
        self.bytes.clear();
        self.ends.clear();
        (self.removed, self.start) = (0, 0);
    }
}

#[cfg(test)]
mod tests {
    use super::SliceQueue;
    use std::collections::VecDeque;

    #[test]
    fn slices_keep_their_order_and_the_buffer_is_reused() {
        let (mut queue, mut expected, mut capacity) = (SliceQueue::default(), VecDeque::new(), 0);
        for step in 0..20_000_usize {
            let slice = vec![step as u8; step * 7 % 50];
            queue.push(&slice[..slice.len() / 2], &slice[slice.len() / 2..]);
            expected.push_back(slice);
            if step % 100 == 99 {
                expected.iter().enumerate().for_each(|(index, slice)| assert_eq!(queue.get(index), Some(&slice[..])));
                assert_eq!(queue.len_bytes(), expected.iter().map(Vec::len).sum());
                for _ in 0..98 + step % 3 {
                    queue.pop();
                    expected.pop_front();
                }
            }
            capacity = capacity.max(if step < 10_000 { queue.bytes.capacity() } else { 0 });
        }
        assert_eq!((queue.len(), queue.bytes.capacity()), (expected.len(), capacity));
        queue.clear();
        assert_eq!((queue.get(0), queue.is_empty(), queue.len_bytes()), (None, true, 0));
    }
}
