//! The events that a client receives.

use engine::rows::EventRow;
use messages::outcome_kind::OutcomeKind;
use messages::reject_reason::RejectReason;
use std::ops::Deref;

/// An event. It dereferences to its [`EventRow`], and has accessors for the fields whose meaning depends on the kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(transparent)]
pub struct Event(pub EventRow);

/// The kind of an event: the template id of its message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
#[non_exhaustive]
pub enum EventKind {
    /// An event of a later release.
    Unknown = 0,
    /// The outcome of a resent or queried command.
    Outcome = 25,
    /// An order without extended attributes was accepted.
    Accepted = 40,
    /// A command was rejected, and changed nothing.
    Rejected = 41,
    /// An order has traded.
    Filled = 42,
    /// An order's quantity was reduced.
    Reduced = 43,
    /// An order was cancelled.
    Cancelled = 44,
    /// An order's price or quantity was changed.
    Replaced = 45,
    /// The response to a mass cancel.
    MassCancelled = 46,
    /// The logon has ended.
    SessionClosed = 48,
    /// An instrument was defined.
    InstrumentDefined = 49,
    /// An order with extended attributes was accepted.
    AcceptedExtended = 50,
    /// A stop was triggered.
    Triggered = 51,
    /// An iceberg shows its next slice.
    Refreshed = 52,
    /// A trading phase was set.
    PhaseChanged = 53,
    /// An auction has ended.
    Uncrossed = 54,
    /// A setting was changed, or a message was published.
    Administered = 55,
    /// A trade was voided.
    TradeBusted = 56,
    /// Events cannot be recovered. `quantity` is their number, or 0 if that is unknown.
    EventsMissed = 57,
}

impl Event {
    /// Returns the event's kind.
    #[inline]
    pub fn kind(&self) -> EventKind {
        use EventKind::*;
        #[rustfmt::skip]
        const KNOWN: [EventKind; 18] = [
            Accepted, Filled, Cancelled, Replaced, Rejected, Reduced, MassCancelled, AcceptedExtended, Triggered,
            Refreshed, PhaseChanged, Uncrossed, Administered, InstrumentDefined, TradeBusted, Outcome, SessionClosed,
            EventsMissed,
        ];
        KNOWN.into_iter().find(|kind| *kind as u8 == self.0.kind).unwrap_or(Unknown)
    }

    /// Returns the trade id of a fill or a bust.
    #[inline]
    pub fn trade_id(&self) -> Option<u64> {
        self.is_two_sided().then_some(self.orig_cl_ord_id)
    }

    /// Returns the reason of a reject, or of an outcome that reports one.
    pub fn reject_reason(&self) -> Option<RejectReason> {
        let is_rejected = self.kind() == EventKind::Rejected || self.outcome() == Some(OutcomeKind::Rejected);
        is_rejected.then(|| self.reason.into())
    }

    /// Returns the result that an outcome reports.
    pub fn outcome(&self) -> Option<OutcomeKind> {
        (self.kind() == EventKind::Outcome).then(|| self.0.outcome.into())
    }
}

impl Deref for Event {
    type Target = EventRow;

    #[inline]
    fn deref(&self) -> &EventRow {
        &self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_that_a_client_receives_is_known() {
        let is_known = |kind: &u8| Event(EventRow { kind: *kind, ..EventRow::default() }).kind() != EventKind::Unknown;
        assert!((0..=u8::MAX).filter(is_known).eq([25].into_iter().chain(40..=46).chain(48..=57)));
    }
}
