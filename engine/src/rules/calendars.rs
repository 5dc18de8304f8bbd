//! Drafts, sets and assigns trading calendars. `schedule` applies their phase changes.

use super::CommandResult;
use crate::engine::Engine;
use crate::limits::CALENDARS_MAX;
use crate::logic::CALENDARS;
use crate::protocol::command::{CalendarCommand, CalendarName, CalendarOffset, ZoneName};
use crate::protocol::event::{Event, RejectReason};
use crate::venue::calendars::{Calendar, is_valid_name};
use crate::venue::timetable::Timetable;

fn require(is_valid: bool) -> CommandResult {
    if is_valid { Ok(()) } else { Err(RejectReason::InvalidCalendar) }
}

impl Engine {
    pub(crate) fn apply_calendar_command(
        &mut self,
        session: u32,
        command: &CalendarCommand,
        events: &mut Vec<Event>,
    ) -> CommandResult {
        match *command {
            _ if self.logic_version < CALENDARS => Err(RejectReason::UnknownCommand),
            CalendarCommand::DraftOffset(offset) => self.draft_offset(session, offset),
            CalendarCommand::DraftPhase(entry) => {
                require(self.calendars.draft_of(session).is_some_and(|draft| draft.push_phase(entry)))
            }
            CalendarCommand::Set { calendar, zone, entries: 0 } if zone.iter().all(|byte| *byte == 0) => {
                self.calendars.remove(&calendar).then_some(()).ok_or(RejectReason::UnknownCalendar)
            }
            CalendarCommand::Set { calendar, zone, entries } => self.set_calendar(session, calendar, zone, entries),
            CalendarCommand::Assign { instrument, calendar } => self.assign_calendar(instrument, calendar),
        }?;
        let id = if let CalendarCommand::Assign { instrument, .. } = *command { instrument } else { 0 };
        self.administered(session, command.template(), id, events);
        Ok(())
    }

    fn draft_offset(&mut self, session: u32, offset: CalendarOffset) -> CommandResult {
        if offset.since_seconds > 0 {
            return require(self.calendars.draft_of(session).is_some_and(|draft| draft.push_offset(offset)));
        }
        let mut draft = Timetable::default();
        require(draft.push_offset(offset))?;
        self.calendars.draft = Some((session, draft));
        Ok(())
    }

    fn set_calendar(&mut self, session: u32, name: CalendarName, zone: ZoneName, entries: u32) -> CommandResult {
        let calendars = &mut self.calendars;
        require(is_valid_name(&name) && is_valid_name(&zone))?;
        require(calendars.by_name.len() < CALENDARS_MAX || calendars.by_name.contains_key(&name))?;
        let (_, timetable) = (calendars.draft)
            .take_if(|(owner, draft)| *owner == session && draft.is_complete() && draft.entries() == entries as usize)
            .ok_or(RejectReason::InvalidCalendar)?;
        calendars.set(name, Calendar { zone, timetable }, self.time_ns);
        Ok(())
    }

    /// Assigns a calendar. The instrument enters the calendar's current phase in the next tick. Idempotent.
    fn assign_calendar(&mut self, instrument: u32, name: CalendarName) -> CommandResult {
        let book = self.listed_book(instrument)?;
        if name == CalendarName::default() {
            self.calendars.unassign(instrument);
        } else if self.calendars.assigned().get(&instrument).is_none_or(|(current, _)| *current != name) {
            let timetable = &self.calendars.by_name.get(&name).ok_or(RejectReason::UnknownCalendar)?.timetable;
            let is_in_phase = timetable.phase_at(self.time_ns) == self.phases.state(book).phase;
            let due_ns = if is_in_phase { timetable.next_change(self.time_ns) } else { self.time_ns };
            self.calendars.assign(instrument, name, due_ns);
        }
        Ok(())
    }
}
