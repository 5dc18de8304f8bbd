//! A batch of the reports that are carried over a sequence reset: each is copied into the new sequence with
//! `PossResend` (97).

use crate::client::annotation::Annotation;
use crate::client::cursor::LogCursor;
use crate::session::resend::SentMessage;
use crate::session::{OutboundMessage, news};
use crate::slice_queue::SliceQueue;
use crate::trading::order_tags::{CANCEL_REJECT, EXEC_ID, EXECUTION_REPORT, MASS_CANCEL_REPORT};
use crate::wire::fields::field;
use crate::wire::tags::NEWS;

/// The encoded `PossResend` (97) field. It belongs to the header, so it precedes the report's fields.
const POSS_RESEND: &[u8] = b"97=Y\x01";
/// `ExecID` (17) of a status report, which is not copied because it would be out of date.
pub(super) const STATUS_EXEC_ID: &[u8] = b"0";

/// A range of events whose copies are being logged.
#[derive(Default)]
pub(super) struct CopyBatch {
    /// The last event of the batch.
    pub last_event: u64,
    /// The last event that was copied.
    pub last_copied: u64,
    /// The state of the client's orders as of `last_event`, if the batch was read from a recorder.
    pub cursor: Option<LogCursor>,
    /// After this event, a message that is itself a copy is not copied again, because its original is carried over.
    skips_copies_after: u64,
    fields: Vec<u8>,
    command: Vec<u8>,
}

impl CopyBatch {
    /// Creates an empty batch that ends with `last_event`.
    pub fn through(last_event: u64, skips_copies_after: u64) -> Self {
        Self { last_event, skips_copies_after, ..Self::default() }
    }

    /// Queues the command that copies the message of an event, if that is a report or a notice. A restore notice makes
    /// the client discard reports and must therefore precede the copies, so it is regenerated at logon instead.
    pub fn copy(&mut self, event: u64, sent: &SentMessage, next_in: u64, commands: &mut SliceQueue) {
        let is_report = [EXECUTION_REPORT, CANCEL_REJECT, MASS_CANCEL_REPORT].contains(&sent.kind)
            || (sent.kind == NEWS && !news::is_restored(sent.fields));
        let is_redundant_copy = event > self.skips_copies_after && sent.fields.starts_with(POSS_RESEND);
        if !is_report || is_redundant_copy || field(sent.fields, EXEC_ID) == Some(STATUS_EXEC_ID) {
            return;
        }
        self.fields.clear();
        self.fields.extend_from_slice(POSS_RESEND);
        self.fields.extend_from_slice(sent.fields.strip_prefix(POSS_RESEND).unwrap_or(sent.fields));
        let outbound =
            OutboundMessage { kind: sent.kind, route: sent.route, fields: &self.fields, resets_sequence: false };
        Annotation::CopyOf(event).write(&outbound, next_in, &mut self.command);
        commands.push(&self.command, &[]);
        self.last_copied = event;
    }
}
