//! Checks that a client counts a command as acknowledged only after receiving either the command's outcome or, in
//! order, all events that the command caused for the session.

use engine::rows::EventRow;
use messages::outcome_kind::OutcomeKind;
use std::collections::BTreeMap;

const LAST_FLAG: u8 = 1;
const REPEATED_FLAG: u8 = 2;

/// The responses that a client has received.
#[derive(Default)]
pub struct ResponseChecker {
    acked: u64,
    /// Progress of the commands above `acked`.
    progress: BTreeMap<u64, Progress>,
}

#[derive(Default)]
struct Progress {
    events: u32,
    /// Lowest index that the next event may have. Gaps are events of other sessions.
    next_index: u32,
    complete: bool,
}

impl ResponseChecker {
    /// Resets after a logon: incomplete responses are sent again, from their first event or as an outcome.
    pub fn on_logon(&mut self, acked: u64) {
        self.acked = acked;
        self.progress.retain(|number, progress| *number > acked && progress.complete);
    }

    /// Checks an event of a command that caused `expected` events for this session.
    pub fn event(&mut self, row: &EventRow, expected: u32) -> Result<(), String> {
        if row.outcome == OutcomeKind::Forgotten as u8 {
            return Ok(()); // not a response
        }
        let progress = self.progress.entry(row.number).or_default();
        if row.number <= self.acked || progress.complete {
            return Ok(()); // the response to a duplicate of an acknowledged command
        }
        let (number, index, repeated) = (row.number, row.index, row.flags & REPEATED_FLAG != 0);
        if !repeated && index < progress.next_index {
            return Err(format!(
                "event {index} of command {number} arrived after index {} was reached",
                progress.next_index
            ));
        }
        progress.events += 1;
        progress.next_index = index + 1;
        progress.complete = row.flags & LAST_FLAG != 0;
        if progress.complete && !repeated && progress.events != expected {
            return Err(format!("{} events of command {number} were received instead of {expected}", progress.events));
        }
        Ok(())
    }

    /// Checks that every command up to `acked` has a complete response.
    pub fn acked(&mut self, acked: u64) -> Result<(), String> {
        for number in self.acked + 1..=acked {
            if !self.progress.remove(&number).is_some_and(|progress| progress.complete) {
                return Err(format!("command {number} counts as acknowledged without its last event"));
            }
        }
        self.acked = self.acked.max(acked);
        self.progress.retain(|number, _| *number > acked);
        Ok(())
    }
}
