//! Resend buffer of a client session.

use crate::log::frame::aligned;
use std::ops::Range;

/// Bodies of the commands that await a response, oldest first.
#[derive(Default)]
pub struct PendingCommands {
    /// The bodies back to back up to `end`, followed by free space.
    bytes: Vec<u8>,
    end: usize,
    /// Byte range of each body. Those before `first` are acknowledged, and stay until their space is needed.
    bodies: Vec<Range<usize>>,
    first: usize,
}

impl PendingCommands {
    /// Returns the number of pending commands.
    #[inline]
    pub fn count(&self) -> usize {
        self.bodies.len() - self.first
    }

    /// Returns the bytes that the pending bodies occupy.
    #[inline]
    pub fn len_bytes(&self) -> usize {
        self.bodies.get(self.first).map_or(0, |body| self.end - body.start)
    }

    /// Iterates over the pending bodies, skipping the first `count`.
    #[inline]
    pub fn iter_from(&self, count: usize) -> impl Iterator<Item = &[u8]> {
        self.bodies[self.first + count..].iter().map(|body| &self.bytes[body.clone()])
    }

    /// Appends a body of at most `bytes_max`. `write` writes it and returns its length.
    #[inline(always)]
    pub fn push(&mut self, bytes_max: usize, write: impl FnOnce(&mut [u8]) -> usize) {
        if self.end + bytes_max >= self.bytes.len() {
            self.compact(bytes_max);
        }
        let start = self.end;
        let end = start + write(&mut self.bytes[start..start + bytes_max]);
        self.bodies.push(start..end);
        self.end = aligned(end);
    }

    /// Drops the oldest body. Returns false if there is none.
    #[inline]
    pub fn pop(&mut self) -> bool {
        let has_pending = self.first < self.bodies.len();
        self.first += usize::from(has_pending);
        has_pending
    }

    /// Moves the pending bodies to the front and leaves twice their size free, so that few bytes are moved per command.
    #[cold]
    fn compact(&mut self, bytes: usize) {
        self.bodies.drain(..std::mem::take(&mut self.first));
        let start = self.bodies.first().map_or(self.end, |body| body.start);
        self.bytes.copy_within(start..self.end, 0);
        self.bodies.iter_mut().for_each(|body| *body = body.start - start..body.end - start);
        self.end -= start;
        self.bytes.resize(self.bytes.len().max(3 * self.end + aligned(bytes)), 0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::VecDeque;

    proptest! {
        #[test]
        fn behaves_like_a_queue(
            steps in prop::collection::vec(prop::option::of(prop::collection::vec(any::<u8>(), 0..40)), 0..200),
        ) {
            let (mut pending, mut queue) = (PendingCommands::default(), VecDeque::new());
            for step in steps {
                if let Some(body) = step {
                    pending.push(body.len(), |buffer| {
                        buffer.copy_from_slice(&body);
                        body.len()
                    });
                    queue.push_back(body);
                } else {
                    prop_assert_eq!(pending.pop(), queue.pop_front().is_some());
                }
                prop_assert_eq!(pending.count(), queue.len());
                prop_assert!(pending.iter_from(0).eq(&queue));
            }
        }
    }
}
