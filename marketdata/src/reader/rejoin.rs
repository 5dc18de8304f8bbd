//! Decides when a reader subscribes again after the media driver has evicted it.
//!
//! Subscribers on one driver share a window, and one that does not read holds the others up until it is evicted. So its
//! subscription then closes itself, and it must not return before its program reads again.

use crate::limits::{EVICTION_TIMEOUT_NS, REJOIN_DELAY_MAX_NS, REJOIN_DELAY_MIN_NS, REJOIN_STEADY_NS};

/// The polls and evictions of one reader.
#[derive(Debug, Default)]
pub struct RejoinPolicy {
    /// The first poll that has found the current eviction.
    evicted_ns: Option<i64>,
    rejoined_ns: Option<i64>,
    polled_ns: i64,
    /// The first of the polls since the last pause.
    steady_since_ns: i64,
    delay_ns: i64,
}

impl RejoinPolicy {
    #[inline]
    pub fn on_poll(&mut self, now_ns: i64, is_evicted: bool) {
        if !is_evicted {
            self.evicted_ns = None;
        } else if self.evicted_ns.is_none() {
            let is_repeated = self.rejoined_ns.is_some_and(|rejoined_ns| now_ns - rejoined_ns < REJOIN_DELAY_MAX_NS);
            self.delay_ns =
                if is_repeated { (2 * self.delay_ns).min(REJOIN_DELAY_MAX_NS) } else { REJOIN_DELAY_MIN_NS };
            (self.evicted_ns, self.steady_since_ns) = (Some(now_ns), now_ns);
        } else if now_ns - self.polled_ns > EVICTION_TIMEOUT_NS {
            self.steady_since_ns = now_ns;
        }
        self.polled_ns = now_ns;
    }

    /// Returns true if the reader is evicted, and is to subscribe again now.
    pub fn try_rejoin(&mut self, now_ns: i64) -> bool {
        let is_steady =
            now_ns - self.polled_ns <= EVICTION_TIMEOUT_NS && now_ns - self.steady_since_ns >= REJOIN_STEADY_NS;
        let rejoins =
            self.evicted_ns.take_if(|evicted_ns| is_steady || now_ns - *evicted_ns >= self.delay_ns).is_some();
        if rejoins {
            self.rejoined_ns = Some(now_ns);
        }
        rejoins
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS_NS: i64 = 1_000_000;

    fn ms_until_rejoin(policy: &mut RejoinPolicy, start_ms: i64, poll_interval_ms: i64) -> i64 {
        let mut elapsed_ms = 0;
        while !policy.try_rejoin((start_ms + elapsed_ms) * MS_NS) {
            policy.on_poll((start_ms + elapsed_ms) * MS_NS, true);
            elapsed_ms += poll_interval_ms;
        }
        elapsed_ms
    }

    #[test]
    fn a_program_that_keeps_pausing_rejoins_ever_later_unless_it_polls_steadily() {
        let (mut policy, mut now_ms) = (RejoinPolicy::default(), 1_000_000);
        assert!(!policy.try_rejoin(now_ms * MS_NS));
        for delay_s in [1, 2, 4, 8, 16, 32, 60, 60] {
            assert_eq!(ms_until_rejoin(&mut policy, now_ms, 500), delay_s * 1_000);
            now_ms += (delay_s + 1) * 1_000;
        }
        assert_eq!(ms_until_rejoin(&mut policy, now_ms, 100), 300);
        assert_eq!(ms_until_rejoin(&mut policy, now_ms + 120_000, 500), 1_000);
    }
}
