//! Decides when a single node's large blocks go directly to a segment.
//!
//! A stream of them can outrun the checkpoints, and its acks would then wait for those. Writing each block once halves
//! the disk's work.

use std::time::{Duration, Instant};

const LARGE_BYTES: usize = 512 * 1024;
/// The use of the ring at which checkpoints lag: twice that at which one is requested.
const LAGGING_PERCENT: u64 = 50;
/// The time without a large block that ends a stream.
const STREAM_PAUSE: Duration = Duration::from_millis(100);

/// The time of a stream's last block, once the checkpoints have lagged behind it.
#[derive(Default)]
pub struct Bypass(Option<Instant>);

impl Bypass {
    /// Returns true if the next block should go to a segment.
    pub fn takes(&mut self, stored_bytes: usize, used_percent: u64, now: impl FnOnce() -> Instant) -> bool {
        if stored_bytes <= LARGE_BYTES {
            return false;
        }
        let now = now();
        let is_stream = self.0.is_some_and(|last| now - last < STREAM_PAUSE);
        self.0 = (is_stream || used_percent >= LAGGING_PERCENT).then_some(now);
        self.0.is_some()
    }

    /// Counts the pause from the end of a direct commit.
    pub fn extend(&mut self, now: Instant) {
        self.0 = self.0.and(Some(now));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stream_bypasses_the_ring_from_the_first_lag_until_it_pauses() {
        let (mut bypass, start, large) = (Bypass::default(), Instant::now(), LARGE_BYTES + 1);
        let at = |ms| start + Duration::from_millis(ms);
        bypass.extend(at(0));
        assert!(!bypass.takes(large, 49, || at(0)));
        assert!(!bypass.takes(LARGE_BYTES, 70, || at(0)));
        assert!(bypass.takes(large, 50, || at(0)));
        bypass.extend(at(500));
        assert!(!bypass.takes(100, 0, || at(510)));
        assert!(bypass.takes(large, 0, || at(599)));
        assert!(!bypass.takes(large, 0, || at(699)));
    }
}
