//! `News` (B): the gateway's notices to a firm. Clients may match on their `Headline` (148).

use crate::wire::fields::field;
use crate::wire::tags::{HEADLINE, NO_LINES_OF_TEXT, ORIG_TIME, TEXT};
use crate::wire::time::write_time;
use crate::wire::write::Body;

const RESTORED: &str = "Venue restored";

/// Writes the notice that follows a session's first logon after a restore. Every report up to `receipt_ns` is in the
/// restored log, and any later report in that log is resent after the sequence reset.
pub fn write_restored(receipt_ns: i64, body: &mut Body) {
    let text = "The venue was restored from a backup. Discard any reports with a TransactTime (60) after OrigTime \
                (42): those still valid will be resent with PossResend (97). Then request the status of your orders";
    body.field(ORIG_TIME, &write_time(receipt_ns));
    write(RESTORED, text, body);
}

/// Returns true if these are the fields of a notice that [`write_restored`] wrote.
pub fn is_restored(fields: &[u8]) -> bool {
    field(fields, HEADLINE) == Some(RESTORED.as_bytes())
}

/// Writes the notice that `messages` have been deleted from the event log.
pub fn write_unavailable(messages: &str, body: &mut Body) {
    let text = format!(
        "{messages} are no longer in the venue's event log. Request the status of your orders, and reconcile your \
         trades with the operator"
    );
    write("Messages unavailable", &text, body);
}

fn write(headline: &str, text: &str, body: &mut Body) {
    body.field(HEADLINE, headline.as_bytes());
    body.number(NO_LINES_OF_TEXT, 1);
    body.field(TEXT, text.as_bytes());
}
