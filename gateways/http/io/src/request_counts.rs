//! Metrics of the requests that bypass the application.

use std::collections::BTreeMap;

/// Responses by status, and a histogram of their latencies.
#[derive(Default)]
pub struct RequestCounts {
    /// The upper bounds of the buckets, in ascending order. One more bucket is unbounded.
    pub bounds_ns: Vec<i64>,
    /// By status and bucket index: the number of responses, and the sum of their latencies in nanoseconds.
    pub totals: BTreeMap<(u16, usize), (u64, i64)>,
}

impl RequestCounts {
    pub(crate) fn add(&mut self, status: u16, latency_ns: i64) {
        let bucket = self.bounds_ns.partition_point(|bound_ns| *bound_ns < latency_ns);
        let (count, sum_ns) = self.totals.entry((status, bucket)).or_default();
        (*count, *sum_ns) = (*count + 1, *sum_ns + latency_ns);
    }
}
