//! Outbound messages of a market data session, whose sequence numbers last for one connection.

use crate::trading::commands::fix_fields;
use crate::trading::order_tags::{SECURITY_LIST, SECURITY_RESPONSE_ID};
use crate::wire::fields::first_field;
use crate::wire::outbox::Outbox;
use crate::wire::route::Route;
use crate::wire::tags::{GAP_FILL, NEW_SEQ_NO, SEQUENCE_RESET, Tag};
use crate::wire::write::{Body, CompIds, Header};

/// Writes messages with consecutive sequence numbers.
#[derive(Debug)]
pub struct OutgoingMessages {
    comp_ids: CompIds,
    next: u64,
    /// Number of SecurityList messages sent, which is used as SecurityResponseID (322).
    lists: u64,
    /// Unsent output.
    pub outbox: Outbox,
}

impl OutgoingMessages {
    /// Starts at sequence number 1.
    pub fn new(comp_ids: CompIds) -> Self {
        Self { comp_ids, next: 1, lists: 0, outbox: Outbox::default() }
    }

    /// Resets the sequence number to 1.
    pub fn reset_sequence(&mut self) {
        self.next = 1;
    }

    /// Writes a message.
    pub fn send(&mut self, kind: &[u8], route: &[(Tag, &[u8])], now_ns: i64, fill: impl FnOnce(&mut Body)) {
        let header = Header { kind, number: self.next, sending_ns: now_ns, original_ns: None, route };
        self.outbox.writer.message(&self.comp_ids, &header, fill);
        self.next += 1;
    }

    /// Sends a message that was encoded as a command for the log.
    pub fn send_encoded(&mut self, command: &[u8], now_ns: i64) {
        if let Some((_, kind, rest)) = first_field(fix_fields(command)) {
            let (route, fields) = Route::parse(rest);
            let response_id = (kind == SECURITY_LIST).then(|| {
                self.lists += 1;
                self.lists
            });
            self.send(kind, route.fields(), now_ns, |body| {
                response_id.into_iter().for_each(|id| body.number(SECURITY_RESPONSE_ID, id));
                body.fields(fields);
            });
        }
    }

    /// Writes a gap fill for `first..=last`, or up to the latest message if `last` is 0. Returns false if the range is
    /// empty.
    pub fn gap_fill(&mut self, first: u64, last: u64, now_ns: i64) -> bool {
        let last_sent = self.next - 1;
        let last = if last == 0 { last_sent } else { last.min(last_sent) };
        if first > last {
            return false;
        }
        let original_ns = Some(now_ns);
        let header = Header { kind: SEQUENCE_RESET, number: first, sending_ns: now_ns, original_ns, route: &[] };
        self.outbox.writer.message(&self.comp_ids, &header, |body| {
            body.number(NEW_SEQ_NO, last + 1);
            body.field(GAP_FILL, b"Y");
        });
        true
    }
}
