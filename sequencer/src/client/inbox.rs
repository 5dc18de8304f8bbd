//! Per-session buffer of unread frames on a shared connection.

use super::EGRESS_FRAME_BYTES_MIN;
use super::egress_frames::frames;
use crate::log::frame::aligned;
use prefetch::{LINE_BYTES, prefetch};

/// Capacity that an emptied inbox keeps for the next frames.
const RETAINED_CAPACITY_BYTES: usize = 1_024;

/// Frames that one session has received and not yet read.
#[derive(Default)]
pub struct Inbox {
    bytes: Vec<u8>,
    /// Offset of the first unread frame.
    read: usize,
    /// True if a frame was dropped for lack of space. The session reads what is buffered, then logs on again.
    pub has_overflowed: bool,
}

impl Inbox {
    /// Returns true if all frames have been read.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.read == self.bytes.len()
    }

    /// Returns the number of unread bytes.
    #[inline]
    pub fn len_bytes(&self) -> usize {
        self.bytes.len() - self.read
    }

    /// Begins to load the first unread frames into the cache.
    #[inline]
    pub fn prefetch(&self) {
        self.bytes[self.read..].iter().step_by(LINE_BYTES).take(4).for_each(prefetch);
    }

    /// Appends a frame.
    #[inline]
    pub fn push(&mut self, frame: &[u8]) {
        if self.read > self.bytes.len() / 2 {
            self.bytes.drain(..self.read);
            self.read = 0;
        }
        self.bytes.extend_from_slice(frame);
        self.bytes.resize(aligned(self.bytes.len()), 0);
    }

    /// Returns the first unread frames, at most `count`, as one message.
    #[inline]
    pub fn first(&self, count: usize) -> &[u8] {
        let rest = &self.bytes[self.read..];
        if rest.len() / EGRESS_FRAME_BYTES_MIN <= count {
            return rest;
        }
        &rest[..frames(rest).take(count).map(|(_, frame)| aligned(frame.len())).sum()]
    }

    /// Removes the first frames, which are `length` bytes long.
    #[inline]
    pub fn pop(&mut self, length: usize) {
        self.read += length;
        if self.is_empty() {
            self.read = 0;
            self.bytes.clear();
            self.bytes.shrink_to(RETAINED_CAPACITY_BYTES);
        }
    }

    /// Discards all frames; the next logon reports which events the session has missed.
    pub fn clear(&mut self) {
        *self = Self::default();
    }
}
