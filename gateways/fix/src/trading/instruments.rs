//! The venue's instruments: symbols, tick sizes and lot sizes.

use crate::trading::order_tags::{MARKET_DATA_REQUEST, SECURITY_ID, SECURITY_ID_SOURCE, SYMBOL};
use crate::wire::message::Message;
pub use engine::command::Instrument;
use engine::command::OrderMinimums;
use messages::trading_phase::TradingPhase;
use std::collections::{BTreeMap, BTreeSet};

/// FIX's placeholder for an absent `Symbol` (55).
pub const NO_SYMBOL: &[u8] = b"[N/A]";

/// The `SecurityIDSource` (22) under which `SecurityID` (48) is the venue's symbol.
pub const EXCHANGE_SYMBOL: &[u8] = b"8";

/// The phases that determine the state of the whole venue, by precedence.
const VENUE_PHASES: [TradingPhase; 5] = [
    TradingPhase::Continuous,
    TradingPhase::ClosingAuction,
    TradingPhase::OpeningAuction,
    TradingPhase::PreOpen,
    TradingPhase::Halt,
];

/// The order minimums of the instruments that have any.
pub type MinimumsById = BTreeMap<u32, OrderMinimums>;

/// The instruments known to the gateway.
#[derive(Clone, Debug, Default)]
pub struct Instruments {
    /// As of the last lookup.
    pub minimums: MinimumsById,
    /// By id.
    terms: Vec<Option<Instrument>>,
    by_symbol: BTreeMap<[u8; 16], u32>,
    /// The ids that were delisted or amended. No symbol resolves to them, but reports still need their terms.
    retired: BTreeSet<u32>,
    /// Some instruments share a symbol, which only old journals allow.
    has_duplicates: bool,
    /// The quote asset of each funded instrument. It never changes.
    quote_assets: BTreeMap<u32, String>,
    /// The phases that are known, by id.
    phases: BTreeMap<u32, TradingPhase>,
    /// The number of instruments in each of [`VENUE_PHASES`].
    phase_counts: [u32; VENUE_PHASES.len()],
}

impl Instruments {
    /// Adds an instrument. If several have the same symbol, it resolves to the lowest id.
    pub fn define(&mut self, instrument: Instrument) {
        let index = instrument.id as usize;
        self.terms.resize(self.terms.len().max(index + 1), None);
        self.terms[index] = Some(instrument);
        if self.retired.contains(&instrument.id) {
            return;
        }
        let owner = self.by_symbol.entry(instrument.symbol).or_insert(instrument.id);
        self.has_duplicates |= *owner != instrument.id;
        *owner = instrument.id.min(*owner);
    }

    /// Retires an id, which frees its symbol. Returns false if it was retired already.
    pub fn retire(&mut self, id: u32) -> bool {
        let is_new = self.retired.insert(id);
        if let Some(symbol) = self.get(id).map(|terms| terms.symbol)
            && self.by_symbol.get(&symbol) == Some(&id)
        {
            self.by_symbol.remove(&symbol);
            let mut others = self.terms.iter().flatten().filter(|terms| terms.symbol == symbol);
            if self.has_duplicates
                && let Some(other) = others.find(|terms| !self.retired.contains(&terms.id))
            {
                self.by_symbol.insert(symbol, other.id);
            }
        }
        is_new
    }

    /// Sets an instrument's trading phase; `NullVal` means unknown.
    pub fn set_phase(&mut self, id: u32, phase: TradingPhase) {
        let previous = self.phases.insert(id, phase);
        for (count, counted) in self.phase_counts.iter_mut().zip(VENUE_PHASES) {
            *count = *count + u32::from(phase == counted) - u32::from(previous == Some(counted));
        }
    }

    /// Adds the quote assets of funded instruments, by id.
    pub fn add_quote_assets(&mut self, assets: Vec<(u32, String)>) {
        self.quote_assets.extend(assets);
    }

    /// Returns the asset in which an instrument's fees are paid.
    pub fn quote_asset(&self, id: u32) -> Option<&[u8]> {
        self.quote_assets.get(&id).map(String::as_bytes)
    }

    /// Returns the most active phase of any instrument.
    pub fn venue_phase(&self) -> TradingPhase {
        self.phase_counts.iter().position(|count| *count > 0).map_or(TradingPhase::Closed, |index| VENUE_PHASES[index])
    }

    /// Returns an instrument's trading phase as of the last lookup.
    pub fn phase(&self, id: u32) -> Option<TradingPhase> {
        self.phases.get(&id).copied().filter(|phase| *phase != TradingPhase::NullVal)
    }

    /// Returns the instrument with this id.
    #[inline]
    pub fn get(&self, id: u32) -> Option<&Instrument> {
        self.terms.get(id as usize)?.as_ref()
    }

    /// Returns true if some instruments share a symbol.
    pub fn has_duplicates(&self) -> bool {
        self.has_duplicates
    }

    /// Returns the instruments that are reachable by their symbol, in id order.
    pub fn all(&self) -> impl Iterator<Item = &Instrument> + Clone {
        self.terms.iter().flatten().filter(|terms| self.by_symbol.get(&terms.symbol) == Some(&terms.id))
    }

    /// Returns the instrument with this symbol.
    pub fn find(&self, symbol: &[u8]) -> Option<&Instrument> {
        let mut padded = [0; 16];
        padded.get_mut(..symbol.len())?.copy_from_slice(symbol);
        self.get(*self.by_symbol.get(&padded)?)
    }
}

/// Returns an instrument's symbol without padding.
pub fn symbol(instrument: &Instrument) -> &[u8] {
    let end = instrument.symbol.iter().position(|byte| *byte == 0).unwrap_or(instrument.symbol.len());
    &instrument.symbol[..end]
}

/// Returns Symbol (55) or, if that is absent or [`NO_SYMBOL`], a SecurityID (48) that is an exchange symbol.
pub fn symbol_of<'a>(message: &Message<'a>) -> Option<&'a [u8]> {
    let security_id = || message.get(SECURITY_ID).filter(|_| message.get(SECURITY_ID_SOURCE) == Some(EXCHANGE_SYMBOL));
    message.get(SYMBOL).filter(|symbol| *symbol != NO_SYMBOL).or_else(security_id)
}

/// Returns the symbol of each instrument that a request names. Only a market data request can name several.
pub fn symbols_of<'a>(message: &Message<'a>) -> impl Iterator<Item = &'a [u8]> + use<'a> {
    let (message, has_group) = (*message, message.kind() == MARKET_DATA_REQUEST);
    let entries = message.fields().enumerate().filter(move |(_, (tag, _))| has_group && *tag == SYMBOL);
    let symbols = entries.map(move |(index, (_, symbol))| {
        let get = |wanted| message.entry(index).find(|(tag, _)| *tag == wanted).map(|(_, value)| value);
        let is_by_id = symbol == NO_SYMBOL && get(SECURITY_ID_SOURCE) == Some(EXCHANGE_SYMBOL);
        if is_by_id { get(SECURITY_ID).unwrap_or(symbol) } else { symbol }
    });
    symbols.chain(symbol_of(&message).filter(|_| !has_group))
}
