//! Reference data and trading state of an instrument.

use crate::message::{Decimal, Indication, RETIRED, Statistics, TradingPhase};
use std::collections::BTreeMap;

/// The reference data with which an instrument was listed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Terms {
    /// ASCII, padded with zeros.
    pub symbol: [u8; 16],
    /// The price of one tick.
    pub tick_size: Decimal,
    /// The quantity of one lot.
    pub lot_size: Decimal,
}

impl Terms {
    /// Returns the symbol without its padding; empty if a forged feed has sent one that is not text.
    pub fn symbol(&self) -> &str {
        std::str::from_utf8(&self.symbol).unwrap_or_default().trim_end_matches('\0')
    }
}

/// The id that an instrument had before an amendment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Predecessor {
    /// The retired id.
    pub instrument: u32,
    /// True until the instrument begins a new trading day.
    pub is_same_day: bool,
}

/// Reference data and trading state of one instrument.
#[derive(Clone, Debug)]
pub struct Listing {
    /// Instrument id.
    pub instrument: u32,
    /// Reference data.
    pub terms: Terms,
    /// Statistics of the day so far.
    pub statistics: Statistics,
    /// Current trading phase.
    pub phase: TradingPhase,
    /// True if the instrument was delisted, or continues under another id.
    pub is_retired: bool,
    /// The previous id, if an amendment listed this one.
    pub predecessor: Option<Predecessor>,
    /// Indicative auction result.
    pub indication: Option<Indication>,
    /// Level slots by price, for bids and for asks.
    pub(crate) sides: [BTreeMap<i64, u32>; 2],
}

impl Listing {
    /// Returns the flags for this instrument's `MarketPhase` message.
    pub(crate) fn flags(&self) -> u8 {
        if self.is_retired { RETIRED } else { 0 }
    }

    /// Returns true if the predecessor's statistics belong to this id's trading day.
    pub(crate) fn continues_day(&self) -> bool {
        self.predecessor.is_some_and(|predecessor| predecessor.is_same_day)
    }

    pub(crate) fn set_phase(&mut self, phase: TradingPhase) {
        if let Some(predecessor) = &mut self.predecessor {
            predecessor.is_same_day &= self.phase != TradingPhase::Closed || phase == TradingPhase::Closed;
        }
        self.phase = phase;
        if matches!(phase, TradingPhase::Continuous | TradingPhase::Closed) {
            self.indication = None;
        }
    }

    pub(crate) fn new(instrument: u32, terms: Terms) -> Self {
        Self {
            instrument,
            terms,
            statistics: Statistics::default(),
            phase: TradingPhase::Continuous,
            is_retired: false,
            predecessor: None,
            indication: None,
            sides: Default::default(),
        }
    }
}
