//! Inbound sequence gaps: messages that arrived early, and the outstanding resend request.

use std::collections::BTreeMap;

/// Limits of the queue. Messages beyond them are dropped; the client resends them after the missing ones.
const MESSAGES_MAX: usize = 4_096;
const BYTES_MAX: usize = 1024 * 1024;
/// Time that the client may take to make progress on a resend request.
const RESEND_TIMEOUT_NS: i64 = 60_000_000_000;

/// A message whose sequence number was higher than expected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EarlyMessage {
    /// Arrival time.
    pub received_ns: i64,
    /// The complete message; empty if it was already handled on arrival.
    pub bytes: Box<[u8]>,
}

/// The gap in one client's sequence numbers, if there is one.
#[derive(Clone, Debug, Default)]
pub struct Gap {
    early: BTreeMap<u64, EarlyMessage>,
    early_bytes: usize,
    /// The sequence number that revealed the gap, as of the last resend request.
    requested_below: u64,
    /// The expected sequence number when the client last made progress.
    progress_number: u64,
    /// Time of that progress.
    progress_ns: i64,
}

impl Gap {
    /// Queues an early message, if there is capacity.
    pub fn queue(&mut self, number: u64, bytes: &[u8], received_ns: i64) {
        let has_capacity = self.early.len() < MESSAGES_MAX && self.early_bytes + bytes.len() <= BYTES_MAX;
        if has_capacity && !self.early.contains_key(&number) {
            self.early_bytes += bytes.len();
            self.early.insert(number, EarlyMessage { received_ns, bytes: bytes.into() });
        }
    }

    /// Removes and returns the queued message with this number.
    pub fn take(&mut self, number: u64) -> Option<EarlyMessage> {
        let early = self.early.remove(&number)?;
        self.early_bytes -= early.bytes.len();
        Some(early)
    }

    /// Returns true if the arrival of `number` calls for a resend request from `next_in`. One request is enough unless
    /// the resend itself has a gap, which shows as a number below the one that revealed the first gap.
    pub fn must_request(&mut self, next_in: u64, number: u64, now_ns: i64) -> bool {
        let must_request = next_in >= self.requested_below || number < self.requested_below;
        if must_request {
            (self.requested_below, self.progress_number, self.progress_ns) = (number, next_in, now_ns);
        }
        must_request
    }

    /// Returns true if the client was asked to resend the message with this number.
    pub fn is_requested(&self, number: u64) -> bool {
        number < self.requested_below
    }

    /// Returns true if a resend request has made no progress for too long.
    pub fn is_stalled(&mut self, next_in: u64, now_ns: i64) -> bool {
        if next_in != self.progress_number {
            (self.progress_number, self.progress_ns) = (next_in, now_ns);
        }
        self.is_requested(next_in) && now_ns - self.progress_ns >= RESEND_TIMEOUT_NS
    }

    /// Restarts the resend timeout.
    pub fn restart_timer(&mut self, now_ns: i64) {
        self.progress_ns = now_ns;
    }

    /// Drops the queued messages below `next_in`, which the client has gap-filled.
    pub fn skip_to(&mut self, next_in: u64) {
        while let Some(number) = self.early.keys().next().copied().filter(|number| *number < next_in) {
            self.take(number);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{BYTES_MAX, Gap, MESSAGES_MAX, RESEND_TIMEOUT_NS};

    #[test]
    fn the_queue_of_early_messages_is_bounded() {
        let mut gap = Gap::default();
        let half = vec![b'x'; BYTES_MAX / 2];
        (2..5).for_each(|number| gap.queue(number, &half, 0));
        assert_eq!((gap.take(2).is_some(), gap.take(3).is_some(), gap.take(4)), (true, true, None));
        (0..=MESSAGES_MAX as u64).for_each(|number| gap.queue(number, b"x", 0));
        assert_eq!((gap.take(MESSAGES_MAX as u64), gap.take(0).is_some()), (None, true));
        gap.skip_to(u64::MAX);
        assert_eq!((gap.early.len(), gap.early_bytes), (0, 0));
    }

    #[test]
    fn a_gap_is_requested_once_and_again_if_the_resend_has_a_gap() {
        let mut gap = Gap::default();
        assert!(gap.must_request(5, 10, 0));
        assert!(!gap.must_request(5, 11, 0) && !gap.must_request(7, 12, 0));
        assert!(gap.must_request(7, 9, 0), "8 was not resent");
        assert!(!gap.must_request(7, 10, 0));
        assert!(gap.must_request(13, 20, 0), "a new gap");
    }

    #[test]
    fn a_resend_is_stalled_when_it_makes_no_progress() {
        let mut gap = Gap::default();
        assert!(!gap.is_stalled(5, RESEND_TIMEOUT_NS) && gap.must_request(5, 10, RESEND_TIMEOUT_NS));
        assert!(!gap.is_stalled(5, 2 * RESEND_TIMEOUT_NS - 1));
        assert!(!gap.is_stalled(6, 2 * RESEND_TIMEOUT_NS) && !gap.is_stalled(6, 3 * RESEND_TIMEOUT_NS - 1));
        assert!(gap.is_stalled(6, 3 * RESEND_TIMEOUT_NS) && !gap.is_stalled(10, 9 * RESEND_TIMEOUT_NS));
    }
}
