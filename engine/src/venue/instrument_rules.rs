//! The rules set for each instrument: price bands, collars and order sizes.

use crate::protocol::command::{OrderMinimums, SetInstrumentRules};
use crate::protocol::optional::Optional;

/// The rules of each book.
#[derive(Debug, Default)]
pub(crate) struct InstrumentRules {
    /// Books past the end have no rules.
    by_book: Vec<(SetInstrumentRules, OrderMinimums)>,
}

impl InstrumentRules {
    pub(crate) fn of(&self, book: u32) -> Option<&SetInstrumentRules> {
        self.by_book.get(book as usize).map(|(rules, _)| rules)
    }

    #[inline]
    pub(crate) fn minimums(&self, book: u32) -> OrderMinimums {
        self.by_book.get(book as usize).map_or(OrderMinimums::NONE, |(_, minimums)| *minimums)
    }

    pub(crate) fn has_minimums(&self) -> bool {
        self.by_book.iter().any(|(_, minimums)| *minimums != OrderMinimums::NONE)
    }

    /// Returns false if the book certainly has no rules.
    #[inline]
    pub(crate) fn may_have_rules(&self, book: u32) -> bool {
        (book as usize) < self.by_book.len()
    }

    pub(crate) fn set(&mut self, book: u32, rules: &SetInstrumentRules, minimums: OrderMinimums) {
        let index = book as usize;
        if self.by_book.len() <= index {
            self.by_book.resize(index + 1, (NO_RULES, OrderMinimums::NONE));
        }
        self.by_book[index] = (*rules, minimums);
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
