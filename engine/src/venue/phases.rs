//! The trading phase and halt state of each book.

use crate::protocol::command::TradingPhase;
use std::collections::BTreeMap;

/// A book's configured phase, and a halt that may override it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PhaseState {
    pub phase: TradingPhase,
    pub halted: bool,
}

impl PhaseState {
    /// The state of a retired book.
    pub(crate) const RETIRED: Self = Self { phase: TradingPhase::Closed, halted: false };

    /// Returns the phase in effect. `Closed` overrides a halt, so that the trading day of a halted book still ends.
    /// That is safe, because `Closed` allows nothing that a halt forbids.
    pub(crate) fn effective(self) -> TradingPhase {
        if self.halted && self.phase != TradingPhase::Closed { TradingPhase::Halt } else { self.phase }
    }

    pub(crate) fn after(self, change: PhaseChange) -> Self {
        match change {
            PhaseChange::Phase(phase) => Self { phase, ..self },
            PhaseChange::Halt(halted) => Self { halted, ..self },
        }
    }
}

/// A change requested by a command or by the schedule.
#[derive(Clone, Copy, Debug)]
pub(crate) enum PhaseChange {
    Phase(TradingPhase),
    Halt(bool),
}

/// The phase of each book.
#[derive(Debug, Default)]
pub(crate) struct Phases {
    /// The effective phase by book. Books past the end have always been `Continuous`.
    by_book: Vec<TradingPhase>,
    /// The underlying phase of each halted book.
    halted: BTreeMap<u32, TradingPhase>,
}

impl Phases {
    #[inline]
    pub(crate) fn of(&self, book: u32) -> TradingPhase {
        self.by_book.get(book as usize).copied().unwrap_or(TradingPhase::Continuous)
    }

    pub(crate) fn state(&self, book: u32) -> PhaseState {
        let underlying = self.halted.get(&book).copied();
        PhaseState { phase: underlying.unwrap_or(self.of(book)), halted: underlying.is_some() }
    }

    pub(crate) fn set(&mut self, book: u32, state: PhaseState) {
        let index = book as usize;
        if self.by_book.len() <= index {
            self.by_book.resize(index + 1, TradingPhase::Continuous);
        }
        self.by_book[index] = state.effective();
        if state.halted {
            self.halted.insert(book, state.phase);
        } else {
            self.halted.remove(&book);
        }
    }
}
