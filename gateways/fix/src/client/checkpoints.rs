//! Checkpoints of a client's orders. A resend of old messages replays the log from the nearest checkpoint before them,
//! not from the start of the session.

use crate::client::cursor::LogCursor;

/// Minimum number of events between checkpoints; replaying that many is quick.
const EVENTS_MIN: u64 = 65_536;
/// Minimum number of events per copied order, which amortises the copy.
const EVENTS_PER_ORDER: u64 = 64;
/// Copying more orders than this would delay other clients.
const ORDERS_MAX: usize = 65_536;

/// A few checkpoints, sparser further back: a longer resend may take longer to start.
#[derive(Default)]
pub struct Checkpoints {
    cursors: Vec<LogCursor>,
    /// The event at which the next checkpoint is due.
    next_checkpoint_event: u64,
}

impl Checkpoints {
    /// Takes a checkpoint if one is due. Messages before the event `needed_from` are never regenerated again.
    pub fn record(&mut self, cursor: &LogCursor, needed_from: u64) {
        if cursor.next_event < self.next_checkpoint_event {
            return;
        }
        let orders = cursor.orders.len();
        self.next_checkpoint_event = cursor.next_event + EVENTS_MIN.max(EVENTS_PER_ORDER * orders as u64);
        if orders <= ORDERS_MAX && cursor.next_event > EVENTS_MIN {
            self.cursors.push(cursor.clone());
            self.thin_out(needed_from);
        }
    }

    /// Returns the last checkpoint at or before `event`.
    pub fn before(&self, event: u64) -> Option<&LogCursor> {
        self.cursors.iter().rev().find(|cursor| cursor.next_event <= event)
    }

    /// Drops the checkpoints that are no longer needed, and thins out the rest: one is removed if the resulting gap is
    /// at most three times the distance from that gap to the newest checkpoint.
    fn thin_out(&mut self, needed_from: u64) {
        let predates_reset = |cursor: &LogCursor| cursor.next_event <= needed_from;
        self.cursors.drain(..self.cursors.iter().rposition(predates_reset).unwrap_or(0));
        let end = self.cursors.last().map_or(0, |cursor| cursor.next_event);
        for index in (1..self.cursors.len().saturating_sub(1)).rev() {
            let [previous, next] = [index - 1, index + 1].map(|index| self.cursors[index].next_event);
            if next - previous <= 3 * (end - next) {
                self.cursors.remove(index);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Checkpoints, EVENTS_MIN};
    use crate::client::cursor::LogCursor;

    #[test]
    fn checkpoints_are_few_and_replay_is_proportional_to_the_resend() {
        let (mut checkpoints, mut cursor) = (Checkpoints::default(), LogCursor::first(0));
        for step in 1..20_000 {
            cursor.next_event = step * EVENTS_MIN / 2;
            checkpoints.record(&cursor, 1);
            assert!(checkpoints.cursors.len() <= 14, "{} checkpoints", checkpoints.cursors.len());
            for requested in (1..step).step_by(1 + step as usize / 7).map(|index| index * EVENTS_MIN / 2) {
                let before = checkpoints.before(requested).map_or(1, |checkpoint| checkpoint.next_event);
                assert!(
                    requested - before <= 2 * EVENTS_MIN + 3 * (cursor.next_event - requested),
                    "{requested} of {step}"
                );
            }
        }
        let counts_from = cursor.next_event - 3 * EVENTS_MIN;
        cursor.next_event += EVENTS_MIN;
        checkpoints.record(&cursor, counts_from);
        assert!(checkpoints.cursors[1].next_event > counts_from, "checkpoints before the reset are dropped");
    }
}
