//! The instrument table: the venue's instruments, as far as a gateway knows them.
//!
//! Order entry fills it from a recorder's rows, with [`Instruments::update`]. FIX market data fills its own copy from
//! the feed, so that the copy matches the books.

use engine::command::{Instrument, OrderMinimums, TradingPhase};
use recorder::instrument_rows::RowWithMinimums;
use recorder::lineages::Lineages;
use std::collections::{BTreeMap, BTreeSet};

/// The phases that determine the state of the whole venue, by precedence.
const VENUE_PHASES: [TradingPhase; 5] = [
    TradingPhase::Continuous,
    TradingPhase::ClosingAuction,
    TradingPhase::OpeningAuction,
    TradingPhase::PreOpen,
    TradingPhase::Halt,
];

/// A symbol, padded with zeros.
type Symbol = [u8; 16];

/// The order minimums of the instruments that have any.
pub type MinimumsById = BTreeMap<u32, OrderMinimums>;

/// The state of one id.
#[derive(Default)]
struct Entry {
    terms: Option<Instrument>,
    phase: Option<TradingPhase>,
    /// True once it was delisted or amended. No symbol resolves to it, but reports still need its terms.
    is_retired: bool,
    successor: Option<u32>,
}

/// Instruments by id and by symbol.
#[derive(Default)]
pub struct Instruments {
    /// As of the last update.
    pub minimums: MinimumsById,
    /// True if no recorder responded to the FIX gateway's last lookup, so this table may be outdated.
    pub is_unverified: bool,
    /// By id. They are boxed because ids may be sparse.
    entries: Vec<Option<Box<Entry>>>,
    /// The id to which each symbol resolves.
    by_symbol: BTreeMap<Symbol, u32>,
    /// Every id, including the retired ones, under its symbol.
    all_symbols: BTreeSet<(Symbol, u32)>,
    has_duplicates: bool,
    lineages: Lineages,
    /// The quote asset of each funded instrument. It never changes.
    quote_assets: BTreeMap<u32, String>,
    /// The number of instruments in each of [`VENUE_PHASES`].
    phase_counts: [u32; VENUE_PHASES.len()],
}

impl Instruments {
    /// Merges a recorder's rows. That recorder may lag behind the previous one, so no id or retirement is forgotten.
    pub fn update(&mut self, rows: &[RowWithMinimums]) {
        // Retirements come first, so that a symbol which has moved to another id does not count as a duplicate.
        for (id, successor) in rows.iter().filter_map(|row| row.linked.retirement()) {
            self.retire(id);
            successor.into_iter().for_each(|successor| self.link(id, successor));
        }
        for row in rows.iter().map(|row| &row.linked) {
            let instrument = Instrument::from(&row.terms);
            self.define(instrument);
            self.set_phase(instrument.id, row.terms.phase.into());
            if let Some(id) = row.amended().filter(|id| self.successor(*id).is_none()) {
                self.lineages.add_unlinked(id);
            }
        }
        self.minimums = RowWithMinimums::minimums(rows);
    }

    /// Adds an instrument. In old journals several may share a symbol, which then resolves to the lowest id.
    pub fn define(&mut self, instrument: Instrument) {
        let entry = self.entry_mut(instrument.id);
        if entry.terms.replace(instrument) == Some(instrument) {
            return;
        }
        if !entry.is_retired {
            let owner = self.by_symbol.entry(instrument.symbol).or_insert(instrument.id);
            self.has_duplicates |= *owner != instrument.id;
            *owner = instrument.id.min(*owner);
        }
        self.all_symbols.insert((instrument.symbol, instrument.id));
        self.lineages.add(&instrument);
    }

    /// Retires an id, which frees its symbol.
    pub fn retire(&mut self, id: u32) {
        let entry = self.entry_mut(id);
        let was_listed = !std::mem::replace(&mut entry.is_retired, true);
        if let Some(Instrument { symbol, .. }) = entry.terms.filter(|_| was_listed) {
            let duplicate = self.ids_of(symbol).find(|other| !self.is_retired(*other));
            match duplicate {
                Some(other) => self.by_symbol.insert(symbol, other),
                None => self.by_symbol.remove(&symbol),
            };
        }
    }

    /// Records that an amendment has replaced an id with `successor`. Only a higher id is valid.
    pub fn link(&mut self, id: u32, successor: u32) {
        if successor > id && self.entry_mut(id).successor.replace(successor) != Some(successor) {
            self.lineages.link(id, successor);
        }
    }

    /// Sets an instrument's trading phase; `NullVal` means unknown.
    pub fn set_phase(&mut self, id: u32, phase: TradingPhase) {
        let previous = self.entry_mut(id).phase.replace(phase);
        for (count, counted) in self.phase_counts.iter_mut().zip(VENUE_PHASES) {
            *count = *count + u32::from(phase == counted) - u32::from(previous == Some(counted));
        }
    }

    /// Adds the quote assets of funded instruments, by id.
    pub fn add_quote_assets(&mut self, assets: Vec<(u32, String)>) {
        self.quote_assets.extend(assets);
    }

    /// Returns the instrument with this id, even if it is retired.
    #[inline]
    pub fn get(&self, id: u32) -> Option<&Instrument> {
        self.entry(id)?.terms.as_ref()
    }

    /// Returns the instrument to which a symbol resolves.
    pub fn find(&self, symbol: &[u8]) -> Option<&Instrument> {
        self.get(*self.by_symbol.get(&padded(symbol)?)?)
    }

    /// Returns every instrument to which a symbol has ever resolved: the current one, and then the retired ones in
    /// descending order.
    pub fn find_all(&self, symbol: &[u8]) -> impl Iterator<Item = &Instrument> {
        let ids = padded(symbol).into_iter().flat_map(|symbol| self.ids_of(symbol).rev());
        self.find(symbol).into_iter().chain(ids.filter(|id| self.is_retired(*id)).filter_map(|id| self.get(id)))
    }

    /// Returns the ids of the instrument that has this symbol, or else of the newest that had it, in ascending order.
    /// A former symbol selects only the ids that had it.
    pub fn ids_named(&self, name: &[u8]) -> Vec<u32> {
        let Some(holder) = self.find_all(name).next() else { return Vec::new() };
        let is_named = |id: u32| self.get(id).is_some_and(|terms| terms.symbol == holder.symbol);
        let (current, ids) = (self.current(holder.id), self.defined().map(|terms| terms.id));
        ids.filter(|id| self.current(*id) == current && (is_named(*id) || is_named(current))).collect()
    }

    /// Returns the instruments that are reachable by their symbol, in id order.
    pub fn all(&self) -> impl Iterator<Item = &Instrument> + Clone {
        self.defined().filter(|terms| self.by_symbol.get(&terms.symbol) == Some(&terms.id))
    }

    /// Returns true if two listed instruments have ever shared a symbol.
    pub fn has_duplicates(&self) -> bool {
        self.has_duplicates
    }

    /// Returns true if the id was delisted or amended.
    pub fn is_retired(&self, id: u32) -> bool {
        self.entry(id).is_some_and(|entry| entry.is_retired)
    }

    /// Returns the id that an amendment has replaced this one with.
    pub fn successor(&self, id: u32) -> Option<u32> {
        self.entry(id)?.successor
    }

    /// Returns the latest id of an instrument.
    pub fn current(&self, id: u32) -> u32 {
        std::iter::successors(Some(id), |id| self.successor(*id)).last().unwrap_or(id)
    }

    /// Returns the links between each instrument's ids.
    pub fn lineages(&self) -> &Lineages {
        &self.lineages
    }

    /// Returns the asset in which an instrument's fees are paid.
    pub fn quote_asset(&self, id: u32) -> Option<&[u8]> {
        self.quote_assets.get(&id).map(String::as_bytes)
    }

    /// Returns an instrument's trading phase, if it is known.
    pub fn phase(&self, id: u32) -> Option<TradingPhase> {
        self.entry(id)?.phase.filter(|phase| *phase != TradingPhase::NullVal)
    }

    /// Returns the most active phase of any instrument.
    pub fn venue_phase(&self) -> TradingPhase {
        self.phase_counts.iter().position(|count| *count > 0).map_or(TradingPhase::Closed, |index| VENUE_PHASES[index])
    }

    #[inline]
    fn entry(&self, id: u32) -> Option<&Entry> {
        self.entries.get(id as usize)?.as_deref()
    }

    fn entry_mut(&mut self, id: u32) -> &mut Entry {
        self.entries.resize_with(self.entries.len().max(id as usize + 1), || None);
        self.entries[id as usize].get_or_insert_default()
    }

    fn defined(&self) -> impl Iterator<Item = &Instrument> + Clone {
        self.entries.iter().flatten().filter_map(|entry| entry.terms.as_ref())
    }

    fn ids_of(&self, symbol: Symbol) -> impl DoubleEndedIterator<Item = u32> {
        self.all_symbols.range((symbol, 0)..=(symbol, u32::MAX)).map(|(_, id)| *id)
    }
}

/// Returns an instrument's symbol without padding.
pub fn symbol(instrument: &Instrument) -> &[u8] {
    let end = instrument.symbol.iter().position(|byte| *byte == 0).unwrap_or(instrument.symbol.len());
    &instrument.symbol[..end]
}

/// Pads a client's symbol. Returns `None` if it is too long, or if its own zeros would pass for padding.
fn padded(symbol: &[u8]) -> Option<Symbol> {
    let mut padded = [0; 16];
    padded.get_mut(..symbol.len())?.copy_from_slice(symbol);
    (symbol.last() != Some(&0)).then_some(padded)
}
