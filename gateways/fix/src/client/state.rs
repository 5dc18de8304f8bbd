//! Client state derived from the log: its orders, and the mapping from events to sequence numbers.

use crate::client::checkpoints::Checkpoints;
use crate::client::cursor::LogCursor;
use crate::client::delivery::Delivery;
use crate::client::resend_cache::ResendCache;
use crate::session::resend::SentMessage;
use crate::trading::commands::{decode_cancel_on_disconnect, resets_sequence};
use crate::trading::instruments::Instruments;
use crate::trading::orders::Orders;
use crate::trading::report::{MissingData, ReportGenerator};
use engine::index::Secret;
use engine::rows::EventRow;
use messages::administered_codec;

/// A client's state as of one session event. It outlives the connection, so that the next logon need not replay the log
/// from the start.
pub struct SessionState {
    cursor: LogCursor,
    /// Starting points for replays.
    checkpoints: Checkpoints,
    /// The latest outbound messages.
    pub resend_cache: ResendCache,
    /// The reports that the client is known to have.
    pub(super) delivery: Delivery,
    /// Number of the event that became outbound message 1.
    pub counts_from: u64,
    /// Sending time of message 1.
    pub began_ns: i64,
    /// The value of [`Profile::cancel_after_ns`](crate::client::Profile) last sent to the node.
    pub cancel_after_ns: i64,
    secret: Secret,
}

impl SessionState {
    /// Creates the state before the first event. For `secret` see [`Orders::new`].
    pub fn new(secret: Secret) -> Self {
        let (cursor, checkpoints, resend_cache) =
            (LogCursor::first(secret), Checkpoints::default(), ResendCache::default());
        Self {
            cursor,
            checkpoints,
            resend_cache,
            delivery: Delivery::default(),
            counts_from: 1,
            began_ns: 0,
            cancel_after_ns: 0,
            secret,
        }
    }

    /// Returns the client's orders.
    pub fn orders(&self) -> &Orders {
        &self.cursor.orders
    }

    /// Returns the number of the next event.
    pub fn next_event(&self) -> u64 {
        self.cursor.next_event
    }

    /// Returns the `MsgSeqNum` (34) of the next outbound message.
    pub fn next_number(&self) -> u64 {
        self.cursor.next_event + 1 - self.counts_from
    }

    /// Returns the latest known position at or before `event`.
    pub fn before(&self, event: u64) -> LogCursor {
        self.checkpoints.before(event).cloned().unwrap_or_else(|| LogCursor::first(self.secret))
    }

    /// Applies the next event and calls `on_message` with its message. `command` is the session's own command that
    /// caused the event.
    pub fn apply(
        &mut self,
        event: &EventRow,
        command: &[u8],
        reporter: &mut ReportGenerator,
        instruments: &Instruments,
        on_message: impl FnOnce(&SentMessage),
    ) -> Result<(), MissingData> {
        let report = self.cursor.apply(event, command, reporter, instruments)?;
        let number = self.record_applied(event, command);
        self.resend_cache.push(self.cursor.next_event - 1, event.time_ns, &report);
        on_message(&report.sent(number, event.time_ns));
        Ok(())
    }

    /// Applies the next event without formatting or caching its message.
    pub fn skip(&mut self, event: &EventRow, command: &[u8]) -> Result<(), MissingData> {
        self.cursor.skip(event, command)?;
        self.record_applied(event, command);
        self.resend_cache.skip(self.cursor.next_event - 1);
        Ok(())
    }

    /// Accounts for the event just applied, and returns the sequence number of its message.
    fn record_applied(&mut self, event: &EventRow, command: &[u8]) -> u64 {
        let event_number = self.cursor.next_event - 1;
        self.delivery.apply(event_number, event, command);
        if u16::from(event.kind) == administered_codec::SBE_TEMPLATE_ID {
            if resets_sequence(command) {
                self.counts_from = event_number;
                self.delivery.reset(event_number);
            }
            self.cancel_after_ns = decode_cancel_on_disconnect(command).unwrap_or(self.cancel_after_ns);
        }
        let number = event_number + 1 - self.counts_from;
        if number == 1 {
            self.began_ns = event.time_ns;
        }
        self.checkpoints.record(&self.cursor, self.counts_from.min(self.delivery.settled() + 1));
        number
    }
}
