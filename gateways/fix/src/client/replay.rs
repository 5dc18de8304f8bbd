//! Replays a session's events, so that a regenerated report shows the order as it was when first reported.

use crate::client::cursor::LogCursor;
use crate::session::resend::Resender;
use crate::trading::report::{MissingData, Report, ReportGenerator};
use engine::rows::EventRow;
use gateways::instruments::Instruments;

/// The reason for regenerating messages.
pub enum ReplayPurpose {
    /// The client has requested them.
    Resend(Resender),
    /// The messages predate a sequence reset, and the client may lack them.
    CarryOver,
}

/// Regenerates messages that are no longer in memory.
pub struct Replay {
    /// The replay position.
    pub cursor: LogCursor,
    /// The event of the first message.
    pub first_event: u64,
    /// The event of the last message.
    pub last_event: u64,
    /// Why the messages are regenerated.
    pub purpose: ReplayPurpose,
}

impl Replay {
    /// Creates a replay of `first_event..=last_event`. `cursor` must not be past `first_event`.
    pub fn new(cursor: LogCursor, first_event: u64, last_event: u64, purpose: ReplayPurpose) -> Self {
        Self { cursor, first_event, last_event, purpose }
    }

    /// Applies an event, and returns its message if the event is in the range.
    pub fn apply<'a>(
        &mut self,
        number: u64,
        event: &EventRow,
        command: &'a [u8],
        reporter: &'a mut ReportGenerator,
        instruments: &Instruments,
    ) -> Result<Option<Report<'a>>, MissingData> {
        if number != self.cursor.next_event {
            Ok(None)
        } else if number < self.first_event {
            self.cursor.skip(event, command);
            Ok(None)
        } else {
            self.cursor.apply(event, command, reporter, instruments).map(Some)
        }
    }

    /// Skips to `cursor` if it is ahead. Returns the range of skipped events from `first_event` on, if any.
    pub fn skip_to(&mut self, cursor: LogCursor) -> Option<(u64, u64)> {
        let (first, last) = (self.cursor.next_event.max(self.first_event), cursor.next_event - 1);
        if cursor.next_event > self.cursor.next_event {
            self.cursor = cursor;
        }
        (first <= last).then_some((first, last))
    }

    /// Returns true once the last event is applied.
    pub fn is_finished(&self) -> bool {
        self.cursor.next_event > self.last_event
    }
}
