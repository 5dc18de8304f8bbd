//! The instruments known to the gateway.

use engine::command::Instrument;
use marketdata::Terms;
use recorder::lineages::Lineages;
use std::collections::{BTreeMap, BTreeSet};

/// Instrument terms, by id and by symbol.
#[derive(Default)]
pub struct Listings {
    by_id: BTreeMap<u32, Terms>,
    /// Symbol and id of each instrument that is not retired.
    symbols: BTreeSet<([u8; 16], u32)>,
    /// Symbol and id of all instruments.
    all_symbols: BTreeSet<([u8; 16], u32)>,
    /// The ids that were delisted or amended, each with its successor.
    retired: BTreeMap<u32, Option<u32>>,
    lineages: Lineages,
}

impl Listings {
    /// Adds an instrument. In old journals several may share a symbol; the lowest id wins.
    pub fn add(&mut self, instrument: &Instrument) {
        let Instrument { id, symbol, tick_size, lot_size } = *instrument;
        self.by_id.insert(id, Terms { symbol, tick_size, lot_size });
        self.all_symbols.insert((symbol, id));
        if !self.retired.contains_key(&id) {
            self.symbols.insert((symbol, id));
        }
        self.lineages.add(instrument);
    }

    /// Retires an id, which frees its symbol. Its terms stay.
    pub fn retire(&mut self, id: u32, successor: Option<u32>) {
        let known = self.retired.entry(id).or_default();
        if let Some(successor) = successor.filter(|successor| *successor > id) {
            *known = Some(successor);
            self.lineages.link(id, successor);
        }
        if let Some(terms) = self.by_id.get(&id) {
            self.symbols.remove(&(terms.symbol, id));
        }
    }

    /// Returns the latest id of an instrument.
    pub fn current(&self, id: u32) -> u32 {
        std::iter::successors(Some(id), |id| *self.retired.get(id)?).last().unwrap_or(id)
    }

    /// Records that a retired id has a successor, even if that is unknown.
    pub fn mark_amended(&mut self, id: u32) {
        if self.current(id) == id {
            self.lineages.add_unlinked(id);
        }
    }

    /// Returns true if the id was delisted or amended.
    pub fn is_retired(&self, id: u32) -> bool {
        self.retired.contains_key(&id)
    }

    /// Returns the links between each instrument's ids.
    pub fn lineages(&self) -> &Lineages {
        &self.lineages
    }

    /// Returns the ids of the instrument that has this symbol, or else of the newest that had it, in ascending order.
    /// A former symbol selects only the ids that had it.
    pub fn ids_named(&self, symbol: &str) -> Vec<u32> {
        let is_named = |id: &u32| {
            self.terms(*id).is_some_and(|terms| terms.symbol.split(|byte| *byte == 0).next() == Some(symbol.as_bytes()))
        };
        let ids = self.by_id.keys().copied();
        let Some(holder) = self.find(symbol).map(|(id, _)| id).or_else(|| ids.clone().rfind(is_named)) else {
            return Vec::new();
        };
        let current = self.current(holder);
        ids.filter(|id| self.current(*id) == current && (is_named(id) || is_named(&current))).collect()
    }

    /// Returns the terms of an instrument.
    pub fn terms(&self, id: u32) -> Option<&Terms> {
        self.by_id.get(&id)
    }

    /// Returns every id and its terms to which this symbol has ever resolved: the current one, and then the retired
    /// ones in descending order.
    pub fn find_all(&self, symbol: &str) -> impl Iterator<Item = (u32, &Terms)> {
        let all = padded(symbol).into_iter().flat_map(|name| self.all_symbols.range((name, 0)..=(name, u32::MAX)));
        let retired = all.rev().filter(|entry| !self.symbols.contains(*entry));
        self.find(symbol).into_iter().chain(retired.filter_map(|&(_, id)| Some((id, self.terms(id)?))))
    }

    /// Returns the id and terms of the instrument with this symbol.
    pub fn find(&self, symbol: &str) -> Option<(u32, &Terms)> {
        let padded = padded(symbol)?;
        let id = self.symbols.range((padded, 0)..=(padded, u32::MAX)).next()?.1;
        Some((id, self.terms(id)?))
    }
}

pub(super) fn padded(symbol: &str) -> Option<[u8; 16]> {
    let mut padded = [0; 16];
    padded.get_mut(..symbol.len())?.copy_from_slice(symbol.as_bytes());
    Some(padded)
}
