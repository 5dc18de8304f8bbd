//! Detects that the feed's history was replaced under the same feed id, as when a journal is restored by hand.
//!
//! Message times never decrease, and a history that replaces another is written later. So a message proves that the
//! histories differ if it has a number that the books already reflect, but a later time.

use crate::message::{EventPosition, Message};
use crate::packet::Packet;

/// Checks that packets continue the history that a receiver has followed.
#[derive(Debug, Default)]
pub struct Continuity {
    /// No message before this number is later than `time_ns`.
    end_number: u64,
    time_ns: i64,
    /// True from a change of publisher until the new publisher has repeated the last message that was applied.
    pub needs_proof: bool,
    /// True once a packet of another history has arrived.
    pub is_broken: bool,
}

impl Continuity {
    /// Records that the books reflect messages before `end_number`, none of them later than `time_ns`.
    #[inline]
    pub fn advance(&mut self, end_number: u64, time_ns: i64) {
        if end_number > self.end_number {
            (self.end_number, self.time_ns) = (end_number, time_ns);
        }
    }

    /// Requires a repetition of the message before `next_number`, if there is anything to compare it with.
    pub fn require_proof(&mut self, next_number: u64) {
        self.needs_proof = (2..=self.end_number).contains(&next_number);
    }

    /// Checks a packet against the known history. `next_number` is the next message to apply.
    #[inline]
    pub fn check(&mut self, packet: &Packet, messages: &[(EventPosition, Message)], next_number: u64) {
        let mut known = (packet.first_number..self.end_number).zip(messages);
        self.is_broken |= known.any(|(_, (position, _))| position.time_ns > self.time_ns);
        if self.needs_proof && packet.first_number < next_number {
            // A publisher sends heartbeats only at the end of its journal.
            self.is_broken |= packet.count == 0;
            self.needs_proof = packet.next_number() < next_number;
        }
    }
}
