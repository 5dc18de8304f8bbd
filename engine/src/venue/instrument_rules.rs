//! The rules set for each instrument: price bands, collars and maximum order sizes.

use crate::protocol::command::SetInstrumentRules;
use crate::protocol::optional::Optional;

/// The rules of each book.
#[derive(Debug, Default)]
pub(crate) struct InstrumentRules {
    /// Books past the end have no rules.
    by_book: Vec<SetInstrumentRules>,
}

impl InstrumentRules {
    pub(crate) fn of(&self, book: u32) -> Option<&SetInstrumentRules> {
        self.by_book.get(book as usize)
    }

    /// Returns false if the book certainly has no rules.
    #[inline]
    pub(crate) fn may_have_rules(&self, book: u32) -> bool {
        (book as usize) < self.by_book.len()
    }

    pub(crate) fn set(&mut self, book: u32, rules: &SetInstrumentRules) {
        let index = book as usize;
        if self.by_book.len() <= index {
            self.by_book.resize(index + 1, NO_RULES);
        }
        self.by_book[index] = *rules;
    }
}

pub(crate) const NO_RULES: SetInstrumentRules = SetInstrumentRules {
    instrument: 0,
    band_low: Optional::NONE,
    band_high: Optional::NONE,
    collar: Optional::NONE,
    reference_price: Optional::NONE,
    order_quantity_max: Optional::NONE,
    order_value_max: Optional::NONE,
};
