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
        check::instrument(terms)?;
        let mut instrument = *terms;
        if let Some(book) = self.books.find(terms.id) {
            self.check_listed(book)?;
            instrument = *self.books.terms(book);
            if instrument != *terms && !(self.logic_version >= EQUAL_TERMS && are_equivalent(&instrument, terms)) {
                return Err(RejectReason::InstrumentExists);
            }
        } else if self.logic_version >= UNIQUE_SYMBOLS && self.books.with_symbol(terms.symbol).next().is_some() {
            return Err(RejectReason::DuplicateSymbol);
        } else {
            self.books.open(instrument);
        }
        let defined = InstrumentDefined { instrument, session };
        self.sink(events).emit(Event::InstrumentDefined(defined));
        Ok(())
    }
}

/// Returns true if two definitions have the same symbol and numerically equal sizes.
fn are_equivalent(left: &Instrument, right: &Instrument) -> bool {
    let sizes = |terms: &Instrument| [terms.tick_size, terms.lot_size].map(Decimal::normalized);
    left.symbol == right.symbol && sizes(left) == sizes(right)
}
