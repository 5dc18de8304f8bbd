//! Reassembles fragmented messages.

use std::collections::HashMap;
use std::ops::Range;

use crate::frame::{BEGIN, END};

/// The result of adding a fragment.
pub enum Assembled<'a> {
    /// The fragment is a whole message.
    Whole,
    /// The fragment completes this message.
    Last(&'a [u8]),
    /// More fragments follow, or an earlier one was missed.
    Partial,
}

/// A message whose last fragment has not been accepted.
#[derive(Default)]
struct Unfinished {
    bytes: Vec<u8>,
    /// Stream position at which its next fragment starts.
    next: i64,
}

/// Unfinished messages by session.
#[derive(Default)]
pub struct Assembler {
    sessions: HashMap<i32, Unfinished>,
}

impl Assembler {
    /// Adds one fragment. `span` is the range of stream positions of its frame.
    #[inline]
    pub fn take(&mut self, session_id: i32, flags: u8, fragment: &[u8], span: Range<i64>) -> Assembled<'_> {
        if flags & (BEGIN | END) == BEGIN | END {
            return Assembled::Whole;
        }
        if flags & BEGIN != 0 {
            let message = self.sessions.entry(session_id).or_default();
            message.bytes.clear();
            message.bytes.extend_from_slice(fragment);
            message.next = span.end;
            return Assembled::Partial;
        }
        // A subscriber that joined in the middle of a message lacks its beginning, and an unreliable channel may lose
        // any fragment. Fragments after a gap are dropped.
        match self.sessions.get_mut(&session_id) {
            Some(message) if message.next == span.start => {
                message.bytes.extend_from_slice(fragment);
                if flags & END != 0 {
                    return Assembled::Last(&message.bytes);
                }
                message.next = span.end;
                Assembled::Partial
            }
            _ => Assembled::Partial,
        }
    }

    /// Removes the last fragment, which was not accepted and will be delivered again.
    pub fn put_back(&mut self, session_id: i32, fragment_length: usize) {
        if let Some(message) = self.sessions.get_mut(&session_id) {
            message.bytes.truncate(message.bytes.len() - fragment_length);
        }
    }

    /// Drops a session's unfinished message.
    pub fn forget(&mut self, session_id: i32) {
        self.sessions.remove(&session_id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn last(assembled: Assembled<'_>) -> Option<Vec<u8>> {
        if let Assembled::Last(message) = assembled { Some(message.to_vec()) } else { None }
    }

    #[test]
    fn fragments_of_two_sessions_do_not_mix() {
        let mut assembler = Assembler::default();
        assembler.take(1, BEGIN, b"one ", 0..64);
        assembler.take(2, BEGIN, b"two ", 0..64);
        assert_eq!(last(assembler.take(1, END, b"end", 64..128)), Some(b"one end".to_vec()));
        assert_eq!(last(assembler.take(2, END, b"end", 64..128)), Some(b"two end".to_vec()));
    }

    #[test]
    fn a_fragment_without_a_beginning_is_dropped() {
        let mut assembler = Assembler::default();
        assert!(matches!(assembler.take(1, 0, b"middle", 0..64), Assembled::Partial));
        assert_eq!(last(assembler.take(1, END, b"end", 64..128)), None);
    }

    #[test]
    fn fragments_on_both_sides_of_a_gap_are_not_assembled() {
        let mut assembler = Assembler::default();
        assembler.take(1, BEGIN, b"one ", 0..64);
        assembler.take(1, 0, b"of three ", 128..192);
        assert_eq!(last(assembler.take(1, END, b"end", 192..256)), None);
        assembler.take(1, BEGIN, b"two ", 256..320);
        assert_eq!(last(assembler.take(1, END, b"end", 320..384)), Some(b"two end".to_vec()));
    }

    #[test]
    fn a_last_fragment_that_was_put_back_can_be_redelivered() {
        let mut assembler = Assembler::default();
        assembler.take(1, BEGIN, b"one ", 0..64);
        assembler.take(1, END, b"end", 64..128);
        assembler.put_back(1, 3);
        assert_eq!(last(assembler.take(1, END, b"end", 64..128)), Some(b"one end".to_vec()));
        assert_eq!(last(assembler.take(1, END, b"end", 128..192)), None);
    }
}
