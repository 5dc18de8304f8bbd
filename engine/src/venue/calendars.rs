//! Trading calendars, and the instruments that follow them.

use crate::protocol::command::{CalendarName, TradingPhase, ZoneName};
use crate::venue::schedule::Elapsed;
use crate::venue::timetable::Timetable;
use std::collections::{BTreeMap, BTreeSet};

/// Returns true for a valid name of a calendar or a time zone.
pub(crate) fn is_valid_name(name: &[u8]) -> bool {
    name[0] != 0 && name.iter().skip_while(|byte| byte.is_ascii_graphic()).all(|byte| *byte == 0)
}

#[derive(Debug)]
pub(crate) struct Calendar {
    pub zone: ZoneName,
    pub timetable: Timetable,
}

#[derive(Debug, Default)]
pub(crate) struct Calendars {
    pub by_name: BTreeMap<CalendarName, Calendar>,
    /// The session that is drafting a calendar, and its entries so far.
    pub draft: Option<(u32, Timetable)>,
    /// Each instrument's calendar, and the time of its next phase change.
    assigned: BTreeMap<u32, (CalendarName, i64)>,
    /// Each assignment's due time and instrument, in firing order.
    due: BTreeSet<(i64, u32)>,
}

impl Calendars {
    pub(crate) fn is_empty(&self) -> bool {
        self.by_name.is_empty() && self.draft.is_none()
    }

    pub(crate) fn assigned(&self) -> &BTreeMap<u32, (CalendarName, i64)> {
        &self.assigned
    }

    /// Returns the time and instrument of the next change.
    pub(crate) fn first_due(&self) -> Option<(i64, u32)> {
        self.due.first().copied()
    }

    /// Returns the draft if it is this session's.
    pub(crate) fn draft_of(&mut self, session: u32) -> Option<&mut Timetable> {
        self.draft.as_mut().filter(|(owner, _)| *owner == session).map(|(_, timetable)| timetable)
    }

    /// Creates or replaces a calendar. Its instruments are updated at once only if the current phase differs, so that
    /// a new holiday does not undo a phase that an operator has set.
    pub(crate) fn set(&mut self, name: CalendarName, calendar: Calendar, now_ns: i64) {
        let (phase, next_ns) = (calendar.timetable.phase_at(now_ns), calendar.timetable.next_change(now_ns));
        let Some(old) = self.by_name.insert(name, calendar) else { return };
        let next_ns = if old.timetable.phase_at(now_ns) == phase { next_ns } else { now_ns };
        for (&instrument, (calendar, due_ns)) in &mut self.assigned {
            if *calendar == name && *due_ns > now_ns && *due_ns != next_ns {
                self.due.remove(&(*due_ns, instrument));
                self.due.insert((next_ns, instrument));
                *due_ns = next_ns;
            }
        }
    }

    /// Removes a calendar and its assignments. Returns false if no calendar has this name.
    pub(crate) fn remove(&mut self, name: &CalendarName) -> bool {
        self.assigned.retain(|_, (calendar, _)| calendar != name);
        self.due.retain(|(_, instrument)| self.assigned.contains_key(instrument));
        self.by_name.remove(name).is_some()
    }

    pub(crate) fn assign(&mut self, instrument: u32, calendar: CalendarName, due_ns: i64) {
        self.unassign(instrument);
        self.assigned.insert(instrument, (calendar, due_ns));
        self.due.insert((due_ns, instrument));
    }

    pub(crate) fn unassign(&mut self, instrument: u32) {
        if let Some((_, due_ns)) = self.assigned.remove(&instrument) {
            self.due.remove(&(due_ns, instrument));
        }
    }

    /// Moves a retired instrument's assignment to its successor, if it has one.
    pub(crate) fn replace_instrument(&mut self, instrument: u32, successor: Option<u32>) {
        if let Some((&(calendar, due_ns), successor)) = self.assigned.get(&instrument).zip(successor) {
            self.assign(successor, calendar, due_ns);
        }
        self.unassign(instrument);
    }

    /// Summarises an instrument's elapsed phase changes, if any, and advances its due time past `now_ns`.
    pub(crate) fn take_elapsed(&mut self, instrument: u32, now_ns: i64) -> Option<Elapsed> {
        let &(name, due_ns) = self.assigned.get(&instrument).filter(|&&(_, due_ns)| due_ns <= now_ns)?;
        let timetable = &self.by_name[&name].timetable;
        let elapsed = {
            let mut changes = timetable.past_changes(now_ns);
            let (time_ns, phase) = changes.next()?;
            let mut earlier = changes.take_while(|&(time_ns, _)| time_ns >= due_ns).peekable();
            let missed = earlier.peek().is_some();
            let closed = earlier.any(|(_, phase)| phase == TradingPhase::Closed);
            Elapsed { time_ns: time_ns.max(due_ns), phase, missed, closed }
        };
        self.assign(instrument, name, timetable.next_change(now_ns));
        Some(elapsed)
    }
}
