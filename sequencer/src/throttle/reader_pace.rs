//! Derives the rate at which a node may take commands from the progress of its readers.

use crate::limits::{BURST_COMMANDS, READER_FROZEN_NS, READER_LAG_NS_MAX, READER_LAG_NS_TARGET};
use std::num::NonZeroU32;

const SECOND_NS: i128 = 1_000_000_000;
/// Time constant of the average of a reader's rate.
const AVERAGE_NS: i64 = 250_000_000;
/// Time for which a reader must be observed at work before its rate is trusted.
const OBSERVED_NS_MIN: i64 = 50_000_000;
/// Time for which a reader must keep up before its limit ends. Meanwhile the limit rises with the intake.
const RECOVERED_NS: i64 = 2_000_000_000;

/// Commands per second for all senders together; `None` for no limit.
pub type IntakeLimit = Option<NonZeroU32>;

/// One sample of a reader's progress.
#[derive(Clone, Copy, Debug)]
pub struct Sample {
    /// A monotonic time.
    pub time_ns: i64,
    /// The last seq that the reader has executed.
    pub reader_seq: u64,
    /// The last seq that is available to it.
    pub log_seq: u64,
}

/// The speed of one recorder or publisher.
#[derive(Debug)]
pub struct ReaderPace {
    last: Sample,
    /// Times of the last sample in which the reader had advanced, and of the last in which it was behind.
    advanced_ns: i64,
    behind_ns: i64,
    /// The reader's commands per second, averaged over `observed_ns`.
    rate: i128,
    observed_ns: i64,
    limit: IntakeLimit,
}

impl ReaderPace {
    /// Begins to observe a reader.
    pub fn new(first: Sample) -> Self {
        Self { last: first, advanced_ns: first.time_ns, behind_ns: first.time_ns, rate: 0, observed_ns: 0, limit: None }
    }

    /// Adds a sample, and returns the limit that this reader needs.
    pub fn update(&mut self, sample: Sample) -> IntakeLimit {
        let Sample { time_ns, reader_seq, log_seq } = sample;
        let last = std::mem::replace(&mut self.last, sample);
        let (elapsed_ns, progress) = ((time_ns - last.time_ns).max(1), reader_seq.saturating_sub(last.reader_seq));
        // Only a reader that has had work throughout shows its speed.
        // Its first seq, after the zero of a new counter, does not.
        let is_behind = reader_seq < last.log_seq && last.reader_seq != 0;
        if progress > 0 || !is_behind {
            self.advanced_ns = time_ns;
        }
        if is_behind {
            self.behind_ns = time_ns;
        }
        let is_frozen = time_ns - self.advanced_ns >= READER_FROZEN_NS;
        if is_frozen || !is_behind && (self.limit.is_none() || time_ns - self.behind_ns >= RECOVERED_NS) {
            (self.observed_ns, self.limit) = (0, None);
            return None;
        }
        let rate = i128::from(progress) * SECOND_NS / i128::from(elapsed_ns);
        if is_behind || rate > self.rate {
            self.observed_ns = (self.observed_ns + elapsed_ns).min(AVERAGE_NS);
            self.rate += (rate - self.rate) * i128::from(elapsed_ns.min(AVERAGE_NS)) / i128::from(self.observed_ns);
        }
        let backlog = i128::from(log_seq.saturating_sub(reader_seq));
        let lag_ns = backlog * SECOND_NS / self.rate.max(1);
        let is_too_slow = progress > 0
            && self.observed_ns >= OBSERVED_NS_MIN
            && backlog > BURST_COMMANDS.into()
            && lag_ns > READER_LAG_NS_MAX.into();
        if is_too_slow || self.limit.is_some() {
            self.limit = NonZeroU32::new(self.limit_at(lag_ns).clamp(1, u32::MAX.into()) as u32);
        }
        self.limit
    }

    /// Returns 1.5 times the reader's rate without a lag, that rate at the target, and never less than half of it. So
    /// trading goes on while a restarted reader catches up.
    fn limit_at(&self, lag_ns: i128) -> i128 {
        let target_ns = i128::from(READER_LAG_NS_TARGET);
        self.rate * (3 * target_ns - lag_ns.min(2 * target_ns)) / (2 * target_ns)
    }
}

/// Returns a cluster's limit, given that of each voter: the highest among the slowest majority. So a minority of
/// slow members delays no order.
pub fn majority_limit(limits: impl Iterator<Item = IntakeLimit> + Clone) -> IntakeLimit {
    let majority = limits.clone().count() / 2 + 1;
    let needed = limits.flatten();
    needed.clone().filter(|limit| needed.clone().filter(|other| other <= limit).count() >= majority).min()
}
