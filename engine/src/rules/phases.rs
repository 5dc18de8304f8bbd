//! Trading phases and halts.

use super::controls::OrderEntry;
use super::{CommandResult, check};
use crate::engine::Engine;
use crate::logic::{HALTED, HALTS};
use crate::protocol::command::{OrdType, SetHalt, SetPhase, TimeInForce, TradingPhase};
use crate::protocol::event::{Event, PhaseChanged, RejectReason};
use crate::venue::phases::PhaseChange;
use crate::venue::tasks::{PhaseChangeTask, Task};
use std::collections::BTreeSet;

fn is_auction(phase: TradingPhase) -> bool {
    matches!(phase, TradingPhase::OpeningAuction | TradingPhase::ClosingAuction)
}

/// Returns true if a phase change must uncross the book. A halt leaves an auction's book crossed.
fn requires_uncross(from: TradingPhase, to: TradingPhase) -> bool {
    to == TradingPhase::Continuous || (is_auction(from) && to != TradingPhase::Halt)
}

/// Returns true if `phase` accepts this time in force. Only auction-only orders are restricted.
fn is_in_force(time_in_force: TimeInForce, phase: TradingPhase) -> bool {
    match time_in_force {
        TimeInForce::AtTheOpening => matches!(phase, TradingPhase::PreOpen | TradingPhase::OpeningAuction),
        TimeInForce::AtTheClose => phase == TradingPhase::ClosingAuction,
        _ => true,
    }
}

/// Returns true if an order can wait for an uncross, that is, it does not demand immediate execution.
fn can_join_auction(entry: &OrderEntry) -> bool {
    entry.ord_type != OrdType::Market
        && check::is_resting_time_in_force(entry.time_in_force)
        && entry.attributes.minimum_quantity.is_none()
}

impl Engine {
    pub(crate) fn set_phase(&mut self, session: u32, set: &SetPhase, events: &mut Vec<Event>) -> CommandResult {
        if set.phase == TradingPhase::NullVal {
            return Err(RejectReason::InvalidPhase);
        }
        self.change_phases(session, set.instrument, PhaseChange::Phase(set.phase), events)
    }

    pub(crate) fn set_halt(&mut self, session: u32, set: &SetHalt, events: &mut Vec<Event>) -> CommandResult {
        if self.logic_version < HALTS {
            return Err(RejectReason::UnknownCommand);
        }
        let on = set.on.ok_or(RejectReason::InvalidPhase)?;
        self.change_phases(session, set.instrument, PhaseChange::Halt(on), events)
    }

    /// Changes the phase of one instrument at once, or starts a task that changes every instrument.
    fn change_phases(
        &mut self,
        session: u32,
        instrument: Option<u32>,
        change: PhaseChange,
        events: &mut Vec<Event>,
    ) -> CommandResult {
        match instrument {
            Some(instrument) => {
                let book = self.listed_book(instrument)?;
                self.tasks.step();
                if self.logic_version >= HALTS {
                    // An unfinished change of all instruments must not overwrite this newer one.
                    self.tasks.exempt(instrument, change);
                }
                self.change_phase(session, book, change, events);
            }
            None => {
                let next = self.next_listed(0).ok_or(RejectReason::UnknownInstrument)?;
                let exempt = BTreeSet::new();
                self.tasks.begin(Task::ChangePhases(PhaseChangeTask { session, change, next, exempt }));
            }
        }
        Ok(())
    }

    /// Continues changing the phases of all instruments, at one step each. Returns true when finished.
    pub(super) fn continue_phase_changes(&mut self, task: &mut PhaseChangeTask, events: &mut Vec<Event>) -> bool {
        while let Some(instrument) = self.next_listed(task.next) {
            if self.tasks.is_budget_spent() {
                return false;
            }
            self.tasks.step();
            if !task.exempt.remove(&instrument) {
                let book = self.books.find(instrument).expect("the instrument is defined");
                self.change_phase(task.session, book, task.change, events);
            }
            task.next = instrument + 1;
        }
        true
    }

    /// Changes the phase of a book. `session` is 0 for a scheduled change.
    pub(super) fn change_phase(&mut self, session: u32, book: u32, change: PhaseChange, events: &mut Vec<Event>) {
        let state = self.phases.state(book).after(change);
        let (previous, phase) = (self.phases.of(book), state.effective());
        if phase != previous && requires_uncross(previous, phase) {
            self.uncross(session, book, events);
        }
        self.phases.set(book, state);
        let instrument = self.books.terms(book).id;
        self.sink(events).emit(Event::PhaseChanged(PhaseChanged { instrument, phase, session }));
        if phase != previous && phase != TradingPhase::Halt {
            for time_in_force in [TimeInForce::AtTheOpening, TimeInForce::AtTheClose] {
                if is_auction(previous) || !is_in_force(time_in_force, phase) {
                    self.end_period(book, time_in_force);
                }
            }
        }
        match phase {
            TradingPhase::Closed if phase != previous => self.end_period(book, TimeInForce::Day),
            TradingPhase::Continuous if phase != previous => self.begin_stop_cascade(book),
            _ => {}
        }
    }

    /// Returns true if the book is in continuous trading.
    #[inline]
    pub(crate) fn is_continuous(&self, book: u32) -> bool {
        self.phases.of(book) == TradingPhase::Continuous
    }

    /// Checks that the instrument's phase allows the order.
    #[inline]
    pub(super) fn check_phase(&mut self, entry: &OrderEntry) -> CommandResult {
        let phase = self.phases.of(entry.book);
        let allowed = match phase {
            TradingPhase::Continuous => true,
            TradingPhase::Closed | TradingPhase::Halt => false,
            _ => entry.replaced.is_some() || can_join_auction(entry),
        };
        match phase {
            _ if allowed && is_in_force(entry.time_in_force, phase) => Ok(()),
            // `HALTED` is the logic version that introduced this reject reason; `HALTS` introduced `SetHalt`.
            TradingPhase::Halt if self.logic_version >= HALTED => Err(RejectReason::Halted),
            _ => Err(RejectReason::WrongPhase),
        }
    }
}
