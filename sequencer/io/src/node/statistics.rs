//! Results and latencies of the commands that a node executes. Only the agent's thread writes them; [`super::counters`]
//! publishes them.

use crate::histogram::LatencyHistogram;
use engine::event::{Event, Rejected};
use messages::refusal_reason::RefusalReason;
use messages::reject_reason::RejectReason;
use sequencer::log::frame::SequencedFrame;
use sequencer::node::{FRAMES_PER_CYCLE_MAX, NodeObserver};
use sequencer::replica::Applied;
use std::num::Wrapping;

/// Commands that were stamped at the same time.
struct Stamped {
    time_ns: i64,
    count: Wrapping<u64>,
}

/// Counts of command results, and the latency of commands.
pub struct CommandStatistics {
    /// Commands executed in the last duty cycle. Their latency is recorded when the next cycle reads the clock.
    executed: Vec<Stamped>,
    /// Latency from the stamp until the events were sent.
    orders: LatencyHistogram,
    /// Orders accepted.
    pub accepted: Wrapping<u64>,
    /// Orders cancelled, for any reason.
    pub cancelled: Wrapping<u64>,
    /// Orders replaced or reduced.
    pub changed: Wrapping<u64>,
    /// Trades made.
    pub trades: Wrapping<u64>,
    rejects: [u64; REASONS_MAX],
}

/// Greater than every reason code in the schema.
const REASONS_MAX: usize = 64;

impl Default for CommandStatistics {
    fn default() -> Self {
        Self {
            executed: Vec::with_capacity(FRAMES_PER_CYCLE_MAX),
            orders: LatencyHistogram::default(),
            accepted: Wrapping(0),
            cancelled: Wrapping(0),
            changed: Wrapping(0),
            trades: Wrapping(0),
            rejects: [0; REASONS_MAX],
        }
    }
}

impl CommandStatistics {
    /// Records the latency of the last duty cycle's commands, whose events were sent by `now_ns`.
    #[inline]
    pub fn end_cycle(&mut self, now_ns: i64) {
        for stamped in self.executed.drain(..) {
            self.orders.add(now_ns - stamped.time_ns, stamped.count.0);
        }
    }

    /// Returns the reject counts and the latency histogram, in the order of [`CommandStatistics::labels`].
    pub fn values(&self) -> impl Iterator<Item = u64> {
        reject_reasons().map(|(value, _)| self.rejects[value]).chain(self.orders.values())
    }

    /// Returns the counter labels.
    pub fn labels() -> impl Iterator<Item = String> {
        let rejects = reject_reasons().map(|(_, reason)| format!("rejects{{reason={reason:?}}}"));
        rejects.chain(LatencyHistogram::labels("all"))
    }
}

impl NodeObserver for CommandStatistics {
    #[inline(always)]
    fn executed(&mut self, frame: &SequencedFrame, _applied: Applied, events: &[Event]) {
        if frame.command.session != 0 {
            match self.executed.last_mut() {
                Some(stamped) if stamped.time_ns == frame.time_ns => stamped.count += 1,
                _ => self.executed.push(Stamped { time_ns: frame.time_ns, count: Wrapping(1) }),
            }
        }
        for event in events {
            match event {
                Event::Accepted(_) | Event::AcceptedExtended(_) => self.accepted += 1,
                Event::Filled(_) => self.trades += 1,
                Event::Cancelled(_) => self.cancelled += 1,
                Event::Replaced(_) | Event::Reduced(_) => self.changed += 1,
                Event::Rejected(Rejected { reason, .. }) => {
                    self.rejects[usize::from(u8::from(*reason)) % REASONS_MAX] += 1
                }
                _ => {}
            }
        }
    }
}

/// Returns the engine's reject reasons with their codes.
fn reject_reasons() -> impl Iterator<Item = (usize, RejectReason)> {
    let all = (1..REASONS_MAX as u8).map(|value| (usize::from(value), RejectReason::from(value)));
    all.take_while(|(_, reason)| *reason != RejectReason::NullVal)
}

/// Returns the node's refusal reasons with their codes.
pub fn refusal_reasons() -> impl Iterator<Item = (usize, RefusalReason)> {
    let all = (1..REASONS_MAX as u8).map(|value| (usize::from(value), RefusalReason::from(value)));
    all.take_while(|(_, reason)| *reason != RefusalReason::NullVal)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_counter_has_a_label() {
        assert_eq!(CommandStatistics::labels().count(), CommandStatistics::default().values().count());
        assert!(CommandStatistics::labels().any(|label| label == "rejects{reason=TooManyKeys}"));
    }
}
