//! Command outcomes, stored to respond to duplicates and queries.

use engine::event::{Event, RejectReason};
use engine::snapshot::{Reader, SnapshotError, Writer};
use messages::outcome_kind::OutcomeKind;

/// Stored reason of an outcome that is not a reject.
const NO_REASON: u8 = RejectReason::NullVal as u8;

/// The final result of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Outcome {
    /// Seq of the command, or of the query that closed its number if it was not executed.
    pub seq: u64,
    /// Timestamp of that frame.
    pub time_ns: i64,
    /// The order that the command created or addressed; 0 if none.
    pub order_id: u64,
    /// The client's id of that order.
    pub cl_ord_id: u64,
    /// Checksum of the command's body, which distinguishes a duplicate from a reused number.
    pub crc: u32,
    /// Number of events that the command caused.
    pub events: u32,
    /// Accepted, rejected, not executed or forgotten.
    pub kind: OutcomeKind,
    /// Reject reason, if it was rejected.
    pub reason: Option<RejectReason>,
}

impl Outcome {
    /// Summarises the `events` of the command stamped `seq`.
    #[inline(always)]
    pub fn of(seq: u64, time_ns: i64, crc: u32, events: &[Event]) -> Self {
        let (order_id, cl_ord_id, reason) = match events.first() {
            Some(Event::Accepted(event)) => (event.order_id, event.cl_ord_id, None),
            Some(Event::Rejected(event)) => (0, event.cl_ord_id, Some(event.reason)),
            Some(Event::Reduced(event)) => (event.order_id, event.cl_ord_id, None),
            Some(Event::Cancelled(event)) => (event.order_id, event.cl_ord_id, None),
            Some(Event::Replaced(event)) => (event.order_id, event.cl_ord_id, None),
            Some(Event::AcceptedExtended(event)) => (event.order_id, event.cl_ord_id, None),
            _ => (0, 0, None),
        };
        let kind = if reason.is_some() { OutcomeKind::Rejected } else { OutcomeKind::Accepted };
        Self { seq, time_ns, order_id, cl_ord_id, crc, events: events.len() as u32, kind, reason }
    }

    /// Returns the outcome of a number that the query stamped `seq` has closed.
    pub fn not_executed(seq: u64, time_ns: i64) -> Self {
        Self { kind: OutcomeKind::NotExecuted, ..Self::of(seq, time_ns, 0, &[]) }
    }

    /// Returns the response to the query stamped `seq` for a number that the client has already acknowledged.
    pub fn forgotten(seq: u64, time_ns: i64) -> Self {
        Self { kind: OutcomeKind::Forgotten, ..Self::of(seq, time_ns, 0, &[]) }
    }

    /// Returns true if this outcome applies to a command whose body has this CRC.
    #[inline]
    pub fn matches_crc(&self, crc: u32) -> bool {
        self.crc == crc || self.kind == OutcomeKind::NotExecuted
    }

    /// Writes the outcome to a snapshot.
    pub(crate) fn save(&self, out: &mut Writer) {
        out.u64(self.seq);
        out.i64(self.time_ns);
        out.u64(self.order_id);
        out.u64(self.cl_ord_id);
        out.u32(self.crc);
        out.u32(self.events);
        out.u8(self.kind as u8);
        out.u8(self.reason.map_or(NO_REASON, |reason| reason as u8));
    }

    /// Reads what [`Outcome::save`] wrote.
    pub(crate) fn load(reader: &mut Reader) -> Result<Self, SnapshotError> {
        let (seq, time_ns, order_id, cl_ord_id) = (reader.u64()?, reader.i64()?, reader.u64()?, reader.u64()?);
        let (crc, events) = (reader.u32()?, reader.u32()?);
        let kind = OutcomeKind::from(reader.u8()?);
        reader.check(kind != OutcomeKind::NullVal, "unknown outcome kind")?;
        let raw = reader.u8()?;
        let reason = (raw != NO_REASON).then(|| RejectReason::from(raw));
        reader.check(reason != Some(RejectReason::NullVal), "unknown reject reason")?;
        reader.check(
            reason.is_some() == (kind == OutcomeKind::Rejected),
            "the reject reason does not match the outcome kind",
        )?;
        Ok(Self { seq, time_ns, order_id, cl_ord_id, crc, events, kind, reason })
    }
}
