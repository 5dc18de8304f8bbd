//! The ids that an instrument has had through its amendments, and their sizes.

use engine::command::Instrument;
pub use engine::position::Sizes;
use engine::{Engine, ListingStatus};
use std::collections::{BTreeMap, BTreeSet};

/// The sizes and the predecessor of each instrument id.
#[derive(Default)]
pub struct Lineages {
    sizes: BTreeMap<u32, Sizes>,
    predecessors: BTreeMap<u32, u32>,
    /// Amended ids whose successor is unknown, because a recorder of 0.3.0 does not state it.
    unlinked: BTreeSet<u32>,
}

impl Lineages {
    pub(crate) fn of(engine: &Engine) -> Self {
        let mut lineages = Self::default();
        for instrument in engine.instruments() {
            lineages.add(instrument);
            if let Some(ListingStatus::Amended { successor }) = engine.listing_status(instrument.id) {
                lineages.link(instrument.id, successor);
            }
        }
        lineages
    }

    /// Adds an id.
    pub fn add(&mut self, instrument: &Instrument) {
        self.sizes.insert(instrument.id, [instrument.tick_size, instrument.lot_size]);
    }

    /// Records that an instrument continues under `successor`, which must be the higher id.
    pub fn link(&mut self, id: u32, successor: u32) {
        assert!(id < successor, "a lineage has no cycle");
        self.predecessors.insert(successor, id);
        self.unlinked.remove(&id);
    }

    /// Records that an instrument continues under an unknown id, until [`Lineages::link`] states it.
    pub fn add_unlinked(&mut self, id: u32) {
        self.unlinked.insert(id);
    }

    /// Returns the amended ids whose successor is unknown.
    pub fn unlinked(&self) -> &BTreeSet<u32> {
        &self.unlinked
    }

    /// Returns the id with which an instrument was first listed. It is the instrument's identity.
    pub fn first_id(&self, id: u32) -> u32 {
        std::iter::successors(Some(id), |id| self.predecessors.get(id).copied()).last().unwrap_or(id)
    }

    /// Returns `None` also for an id that may be an unknown successor, so that no cost is kept under a wrong identity.
    pub(crate) fn sizes(&self, id: u32) -> Option<Sizes> {
        self.sizes.get(&id).copied().filter(|_| self.unlinked.first().is_none_or(|first| id <= *first))
    }
}
