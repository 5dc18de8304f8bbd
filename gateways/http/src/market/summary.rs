//! The trading phase and statistics of an instrument.

use marketdata::message::TradingPhase;
use marketdata::summary::DaySummary;
use marketdata::{Book, Indication, Listing};

/// An instrument's market data other than its book and trades.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct InstrumentSummary {
    /// The trading phase; `NullVal` if unknown.
    pub phase: TradingPhase,
    /// The day's statistics and the auction indication; `None` if unknown.
    pub day: Option<(DaySummary, Option<Indication>)>,
}

impl InstrumentSummary {
    /// Returns the summary of a listing.
    pub fn of(listing: &Listing, book: &Book) -> Self {
        Self { phase: listing.phase, day: Some((DaySummary::of(listing, book), listing.indication)) }
    }
}
