//! The links between the ids of an instrument. An amendment retires an id, and continues under a higher one.

use super::{Book, BookError};
use crate::listing::{Listing, Predecessor};
use crate::message::{EventPosition, RETIRED};
use std::iter::successors;

impl Book {
    /// Returns the listing of an id, followed by the instrument's earlier ones, newest first.
    pub fn with_predecessors(&self, instrument: u32) -> impl Iterator<Item = &Listing> {
        successors(self.listing(instrument), |listing| self.listing(listing.predecessor?.instrument))
    }

    /// Returns the listing of an id, followed by the instrument's later ones, oldest first.
    pub fn with_successors(&self, instrument: u32) -> impl Iterator<Item = &Listing> {
        successors(self.listing(instrument), |listing| self.listing(*self.successors.get(&listing.instrument)?))
    }

    /// Returns the instrument's latest listing that has the symbol of this id.
    pub fn latest_with_symbol(&self, instrument: u32) -> Option<&Listing> {
        let symbol = self.listing(instrument)?.terms.symbol;
        self.with_successors(instrument).filter(|listing| listing.terms.symbol == symbol).last()
    }

    /// Records that `instrument` continues `predecessor`.
    pub(crate) fn link(&mut self, instrument: u32, predecessor: Predecessor) -> Result<(), BookError> {
        if predecessor.instrument >= instrument {
            return Err(BookError::Range); // rising ids rule out a cycle
        }
        self.listing_mut(instrument).ok_or(BookError::Instrument)?.predecessor = Some(predecessor);
        self.successors.insert(predecessor.instrument, instrument);
        Ok(())
    }

    /// Links a new listing to the id that its command has just retired, if any. Only an amendment does both.
    pub(crate) fn link_amended(&mut self, previous: &EventPosition, listed: &EventPosition) -> Result<(), BookError> {
        if previous.seq != listed.seq || previous.flags & RETIRED == 0 {
            return Ok(());
        }
        self.link(listed.instrument, Predecessor { instrument: previous.instrument, is_same_day: true })
    }
}
