//! Latency from a client's message to its report, and the venue's part of it.

use sequencer_io::histogram::LatencyHistogram;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};

const STAGES: [&str; 2] = ["all", "venue"];

/// Latency histograms over all clients.
#[derive(Default)]
pub struct StageLatencies {
    /// From receiving a message until all its reports are sent.
    all: LatencyHistogram,
    /// From sending a command to the venue until its acknowledgement.
    venue: LatencyHistogram,
}

/// A copy of the latency histograms that any thread can read while the gateway runs.
pub struct PublishedLatencies(Vec<AtomicU64>);

impl Default for PublishedLatencies {
    fn default() -> Self {
        Self(labels().map(|_| AtomicU64::new(0)).collect())
    }
}

impl PublishedLatencies {
    /// Copies the current values.
    pub fn publish(&self, stages: &StageLatencies) {
        for (published, value) in
            self.0.iter().zip([&stages.all, &stages.venue].into_iter().flat_map(LatencyHistogram::values))
        {
            published.store(value, Ordering::Relaxed);
        }
    }

    /// Returns each metric's label and value.
    pub fn read(&self) -> impl Iterator<Item = (String, u64)> {
        labels().zip(self.0.iter().map(|value| value.load(Ordering::Relaxed)))
    }
}

fn labels() -> impl Iterator<Item = String> {
    STAGES.into_iter().flat_map(LatencyHistogram::labels)
}

struct Sent {
    number: u64,
    received_ns: i64,
    sent_ns: i64,
}

/// The timestamps of one client's commands that await a report. Allocation-free in the steady state.
#[derive(Default)]
pub struct InFlight {
    sent: VecDeque<Sent>,
    /// Receive times of the acknowledged commands whose reports are being written.
    acked: Vec<i64>,
}

impl InFlight {
    /// Records that the command with this number was sent to the venue.
    #[inline]
    pub fn send(&mut self, number: u64, received_ns: i64, now_ns: i64) {
        self.sent.push_back(Sent { number, received_ns, sent_ns: now_ns });
    }

    /// Records that the venue has acknowledged all commands up to `number`.
    #[inline]
    pub fn on_ack(&mut self, number: u64, now_ns: i64, stages: &mut StageLatencies) {
        while self.sent.front().is_some_and(|sent| sent.number <= number)
            && let Some(sent) = self.sent.pop_front()
        {
            stages.venue.add(now_ns - sent.sent_ns, 1);
            self.acked.push(sent.received_ns);
        }
    }

    /// Returns true if an acknowledged command awaits its report.
    #[inline]
    pub fn has_acked(&self) -> bool {
        !self.acked.is_empty()
    }

    /// Records that all reports were sent.
    #[inline]
    pub fn report(&mut self, now_ns: i64, stages: &mut StageLatencies) {
        self.acked.drain(..).for_each(|received_ns| stages.all.add(now_ns - received_ns, 1));
    }
}
