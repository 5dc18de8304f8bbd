//! The latency histogram of nodes and gateways.

/// Inclusive upper bounds of the buckets. An extra bucket counts the rest. Python reads the bounds from the labels.
const BOUNDS_NS: [i64; 19] = [
    1_000,
    2_000,
    5_000,
    10_000,
    20_000,
    50_000,
    100_000,
    200_000,
    500_000,
    1_000_000,
    2_000_000,
    5_000_000,
    10_000_000,
    20_000_000,
    50_000_000,
    100_000_000,
    200_000_000,
    500_000_000,
    1_000_000_000,
];

/// Counts of latencies in fixed buckets, and their sum.
#[derive(Clone, Copy, Default)]
pub struct LatencyHistogram {
    counts: [u64; BOUNDS_NS.len() + 1],
    sum_ns: u64,
}

impl LatencyHistogram {
    /// Records `count` samples of one latency.
    #[inline]
    pub fn add(&mut self, latency_ns: i64, count: u64) {
        let latency_ns = latency_ns.max(0);
        self.counts[BOUNDS_NS.partition_point(|bound_ns| *bound_ns < latency_ns)] += count;
        self.sum_ns += latency_ns as u64 * count;
    }

    /// Returns the counter values, in the order of [`LatencyHistogram::labels`].
    pub fn values(&self) -> impl Iterator<Item = u64> {
        self.counts.into_iter().chain([self.sum_ns])
    }

    /// Returns the counter labels. The buckets are not cumulative.
    pub fn labels(stage: &str) -> impl Iterator<Item = String> {
        let bounds = BOUNDS_NS.iter().map(i64::to_string).chain(["inf".into(), "sum".into()]);
        bounds.map(move |bound| format!("stage ns{{stage={stage},le={bound}}}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_latency_is_counted_in_the_first_bucket_whose_bound_covers_it() {
        let mut latencies = LatencyHistogram::default();
        for (latency_ns, count) in [(-5, 1), (1_000, 1), (1_001, 2), (1_000_000_000, 1), (i64::from(i32::MAX), 3)] {
            latencies.add(latency_ns, count);
        }
        let values: Vec<_> = latencies.values().collect();
        let counted: Vec<_> = values.iter().enumerate().filter(|(_, count)| **count != 0).take(4).collect();
        assert_eq!(counted, [(0, &2), (1, &2), (18, &1), (19, &3)]);
        assert_eq!(values[20], 1_000 + 2 * 1_001 + 1_000_000_000 + 3 * i32::MAX as u64);
    }
}
