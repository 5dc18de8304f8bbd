//! The trading phase and statistics of an instrument.

use marketdata::message::TradingPhase;
use marketdata::{Indication, Listing, Statistics};

/// An instrument's market data other than its book and trades.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct InstrumentSummary {
    /// The trading phase; `NullVal` if unknown.
    pub phase: TradingPhase,
    /// The day's statistics and the auction indication; `None` if unknown.
    pub day: Option<(Statistics, Option<Indication>)>,
}

impl InstrumentSummary {
    /// Returns the summary of a listing.
    pub fn of(listing: &Listing) -> Self {
        Self { phase: listing.phase, day: Some((listing.statistics, listing.indication)) }
    }
}
