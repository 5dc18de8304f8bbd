//! The recipients of an event.

use crate::protocol::event::Event;
pub use crate::protocol::party::Recipient;

impl Event {
    /// Returns the event's session; for a fill or a bust, the taker's.
    #[inline]
    pub fn session(&self) -> u32 {
        match self {
            Self::Accepted(e) => e.session,
            Self::Rejected(e) => e.session,
            Self::Filled(e) => e.taker.session,
            Self::Reduced(e) => e.session,
            Self::Cancelled(e) => e.session,
            Self::Replaced(e) => e.session,
            Self::MassCancelled(e) => e.session,
            Self::InstrumentDefined(e) => e.session,
            Self::AcceptedExtended(e) => e.session,
            Self::Triggered(e) => e.session,
            Self::Refreshed(e) => e.session,
            Self::PhaseChanged(e) => e.session,
            Self::Uncrossed(e) => e.session,
            Self::Administered(e) => e.session,
            Self::TradeBusted(e) => e.first.session,
        }
    }

    /// Returns the maker's session for a fill or a bust.
    #[inline]
    pub fn maker_session(&self) -> Option<u32> {
        match self {
            Self::Filled(e) => Some(e.maker.session),
            Self::TradeBusted(e) => Some(e.second.session),
            _ => None,
        }
    }
}
