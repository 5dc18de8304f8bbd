//! Instrument definition.

use super::CommandResult;
use crate::engine::Engine;
use crate::logic::{EQUAL_TERMS, UNIQUE_SYMBOLS};
use crate::protocol::command::{Decimal, Instrument};
use crate::protocol::event::{Event, InstrumentDefined, RejectReason};
use crate::rules::check;

impl Engine {
    /// Returns the ids of the listed instruments with this symbol. Only early logic versions allow several.
    pub fn instruments_with_symbol(&self, symbol: [u8; 16]) -> impl Iterator<Item = u32> {
        self.books.with_symbol(symbol)
    }

    pub(crate) fn define_instrument(
        &mut self,
        session: u32,
        terms: &Instrument,
        events: &mut Vec<Event>,
    ) -> CommandResult {
        self.check_definition(terms)?;
        self.open_book(session, terms, events);
        Ok(())
    }

    /// Validates a definition, and returns the instrument's book if it already has one.
    pub(super) fn check_definition(&self, terms: &Instrument) -> Result<Option<u32>, RejectReason> {
        check::instrument(terms)?;
        let existing = self.books.find(terms.id);
        if let Some(book) = existing {
            self.check_listed(book)?;
            let instrument = self.books.terms(book);
            if instrument != terms && !(self.logic_version >= EQUAL_TERMS && are_equivalent(instrument, terms)) {
                return Err(RejectReason::InstrumentExists);
            }
        } else if self.logic_version >= UNIQUE_SYMBOLS && self.books.with_symbol(terms.symbol).next().is_some() {
            return Err(RejectReason::DuplicateSymbol);
        }
        Ok(existing)
    }

    /// Opens the book of a valid definition unless it exists, and emits the terms that it has.
    pub(super) fn open_book(&mut self, session: u32, terms: &Instrument, events: &mut Vec<Event>) -> u32 {
        let book = self.books.find(terms.id).unwrap_or_else(|| {
            self.books.open(*terms);
            self.books.count() as u32 - 1
        });
        let defined = InstrumentDefined { instrument: *self.books.terms(book), session };
        self.sink(events).emit(Event::InstrumentDefined(defined));
        book
    }
}

/// Returns true if two definitions have the same symbol and numerically equal sizes.
fn are_equivalent(left: &Instrument, right: &Instrument) -> bool {
    let sizes = |terms: &Instrument| [terms.tick_size, terms.lot_size].map(Decimal::normalized);
    left.symbol == right.symbol && sizes(left) == sizes(right)
}
