//! Resends and gap fills.

use crate::wire::tags::{self, Tag};
use crate::wire::write::{CompIds, Header, Writer};

/// A message as it was first sent.
#[derive(Clone, Copy, Debug)]
pub struct SentMessage<'a> {
    /// `MsgSeqNum` (34).
    pub number: u64,
    /// The original `SendingTime` (52).
    pub time_ns: i64,
    /// `MsgType` (35).
    pub kind: &'a [u8],
    /// Routing fields, as in [`Header`].
    pub route: &'a [(Tag, &'a [u8])],
    /// Encoded body fields.
    pub fields: &'a [u8],
}

/// Resends consecutive messages with `PossDupFlag` (43). Session messages other than `Reject` are replaced by gap
/// fills.
#[derive(Clone, Copy, Debug, Default)]
pub struct Resender {
    /// Sequence number and time of the first message of the pending gap fill.
    gap: Option<(u64, i64)>,
    next: u64,
}

impl Resender {
    /// Resends the next message, or adds it to the pending gap fill.
    pub fn write(&mut self, sent: &SentMessage, comp_ids: &CompIds, now_ns: i64, writer: &mut Writer) {
        let SentMessage { number, time_ns, kind, route, fields } = *sent;
        if is_gap_filled(kind) {
            self.gap = self.gap.or(Some((number, time_ns)));
        } else {
            self.fill_gap(number, comp_ids, now_ns, writer);
            let header = Header { kind, number, sending_ns: now_ns, original_ns: Some(time_ns), route };
            writer.message(comp_ids, &header, |body| body.fields(fields));
        }
        self.next = number + 1;
    }

    /// Adds the next messages, `first..=last`, to the pending gap fill.
    pub fn skip(&mut self, first: u64, last: u64, now_ns: i64) {
        (self.gap, self.next) = (self.gap.or(Some((first, now_ns))), last + 1);
    }

    /// Writes the pending gap fill, if any.
    pub fn end(mut self, comp_ids: &CompIds, now_ns: i64, writer: &mut Writer) {
        self.fill_gap(self.next, comp_ids, now_ns, writer);
    }

    fn fill_gap(&mut self, next: u64, comp_ids: &CompIds, now_ns: i64, writer: &mut Writer) {
        let Some((number, time_ns)) = self.gap.take() else { return };
        let original_ns = Some(time_ns);
        let header = Header { kind: tags::SEQUENCE_RESET, number, sending_ns: now_ns, original_ns, route: &[] };
        writer.message(comp_ids, &header, |body| {
            body.number(tags::NEW_SEQ_NO, next);
            body.field(tags::GAP_FILL, b"Y");
        });
    }
}

/// Writes a `SequenceReset` that changes nothing, to show that the gateway is alive while it cannot log a heartbeat.
///
/// QuickFIX restarts its heartbeat timeout only for a `SequenceReset` in reset mode, but that mode makes a client skip
/// any messages that it has missed. It is therefore used only if `expected`, the client's next inbound number, is
/// known; otherwise a gap fill is written. Either is sent as a possible duplicate of message 1, which is never a
/// report, so no report is replaced.
pub fn write_keep_alive(expected: Option<u64>, comp_ids: &CompIds, now_ns: i64, writer: &mut Writer) {
    let Some(next) = expected else {
        return Resender { gap: Some((1, now_ns)), next: 2 }.end(comp_ids, now_ns, writer);
    };
    let header =
        Header { kind: tags::SEQUENCE_RESET, number: 1, sending_ns: now_ns, original_ns: Some(now_ns), route: &[] };
    writer.message(comp_ids, &header, |body| body.number(tags::NEW_SEQ_NO, next));
}

/// Returns true if a resend replaces a message of this type by a gap fill.
pub fn is_gap_filled(kind: &[u8]) -> bool {
    [tags::HEARTBEAT, tags::TEST_REQUEST, tags::RESEND_REQUEST, tags::SEQUENCE_RESET, tags::LOGOUT, tags::LOGON]
        .contains(&kind)
}
