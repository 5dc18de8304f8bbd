//! Phase changes by schedule or calendar. If several have elapsed since the last tick, the latest wins.

use super::CommandResult;
use crate::engine::Engine;
use crate::limits::SCHEDULE_INTERVAL_MIN_NS;
use crate::protocol::command::{ClearSchedule, SchedulePhase, TradingPhase};
use crate::protocol::event::{Event, RejectReason};
use crate::venue::phases::{PhaseChange, PhaseState};
use crate::venue::schedule::Elapsed;
use messages::{clear_schedule_codec, schedule_phase_codec};

impl Engine {
    pub(crate) fn schedule_phase(
        &mut self,
        session: u32,
        entry: &SchedulePhase,
        events: &mut Vec<Event>,
    ) -> CommandResult {
        self.listed_book(entry.instrument)?;
        let is_valid = entry.phase != TradingPhase::NullVal
            && entry.time_ns > self.time_ns
            && (entry.interval_ns == 0 || entry.interval_ns >= SCHEDULE_INTERVAL_MIN_NS);
        if !is_valid {
            return Err(RejectReason::InvalidPhase);
        }
        if !self.schedule.add(entry) {
            return Err(RejectReason::ScheduleFull);
        }
        self.administered(session, schedule_phase_codec::SBE_TEMPLATE_ID, entry.instrument, events);
        Ok(())
    }

    pub(crate) fn clear_schedule(
        &mut self,
        session: u32,
        clear: &ClearSchedule,
        events: &mut Vec<Event>,
    ) -> CommandResult {
        self.listed_book(clear.instrument)?;
        self.schedule.clear(clear.instrument);
        self.administered(session, clear_schedule_codec::SBE_TEMPLATE_ID, clear.instrument, events);
        Ok(())
    }

    /// Returns the time and instrument of the next phase change.
    pub(super) fn first_phase_due(&self) -> Option<(i64, u32)> {
        self.schedule.first_due().into_iter().chain(self.calendars.first_due()).min()
    }

    /// Applies the current scheduled phase of the instrument that is due first, which takes one step. Returns false if
    /// none is due.
    pub(super) fn apply_latest_scheduled(&mut self, events: &mut Vec<Event>) -> bool {
        let now_ns = self.time_ns;
        let Some((_, instrument)) = self.first_phase_due().filter(|&(time_ns, _)| time_ns <= now_ns) else {
            return false;
        };
        let elapsed = [self.calendars.take_elapsed(instrument, now_ns), self.schedule.take_elapsed(instrument, now_ns)];
        let Elapsed { phase, missed, closed, .. } =
            elapsed.into_iter().flatten().reduce(Elapsed::merge).expect("one of them is due");
        self.tasks.step();
        self.tasks.exempt(instrument, PhaseChange::Phase(phase));
        let book = self.books.find(instrument).expect("an instrument stays once it is defined");
        let state = self.phases.state(book);
        if missed && state.phase != TradingPhase::Closed {
            // Pass through a halt, so that an auction whose end was missed does not uncross after the market has
            // closed.
            self.phases.set(book, PhaseState { phase: TradingPhase::Halt, ..state });
            if closed && phase != TradingPhase::Closed {
                self.change_phase(0, book, PhaseChange::Phase(TradingPhase::Closed), events);
            }
        }
        self.change_phase(0, book, PhaseChange::Phase(phase), events);
        true
    }

    /// Before logic version 5: applies the earliest due entry, which takes one step. Returns false if none is due.
    pub(super) fn apply_earliest_scheduled(&mut self, events: &mut Vec<Event>) -> bool {
        let Some((instrument, phase)) = self.schedule.take_due(self.time_ns) else { return false };
        self.tasks.step();
        let book = self.books.find(instrument).expect("an instrument stays once it is defined");
        self.change_phase(0, book, PhaseChange::Phase(phase), events);
        true
    }
}
