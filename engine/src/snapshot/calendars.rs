//! The snapshot section of calendars, their instruments and the draft. It is omitted if there are none.

use super::instruments::load_trading_phase;
use super::{Reader, SnapshotError, Writer};
use crate::engine::Engine;
use crate::limits::CALENDARS_MAX;
use crate::protocol::command::{CalendarOffset, CalendarPhase, ZoneName};
use crate::venue::calendars::{Calendar, is_valid_name};
use crate::venue::timetable::Timetable;

impl Engine {
    pub(super) fn save_calendars(&self, out: &mut Writer) {
        out.count(self.calendars.by_name.len());
        for (name, calendar) in &self.calendars.by_name {
            out.bytes(name);
            out.bytes(&calendar.zone);
            save_timetable(&calendar.timetable, out);
        }
        out.count(self.calendars.assigned().len());
        for (&instrument, (name, due_ns)) in self.calendars.assigned() {
            out.u32(instrument);
            out.bytes(name);
            out.i64(*due_ns);
        }
        if let Some((session, draft)) = &self.calendars.draft {
            out.u32(*session);
            save_timetable(draft, out);
        }
    }

    pub(super) fn load_calendars(&mut self, reader: &mut Reader) -> Result<(), SnapshotError> {
        let (calendars, count) = (&mut self.calendars, reader.u32()?);
        reader.check(count as usize <= CALENDARS_MAX, "too many calendars")?;
        for _ in 0..count {
            let name = reader.name()?;
            reader.check(is_valid_name(&name), "invalid calendar name")?;
            reader.check(calendars.by_name.keys().next_back() < Some(&name), "calendars out of order")?;
            let zone: ZoneName = reader.bytes(size_of::<ZoneName>())?.try_into().expect("the length of a zone");
            reader.check(is_valid_name(&zone), "invalid time zone")?;
            let timetable = load_timetable(reader)?;
            reader.check(timetable.is_complete(), "calendar without a weekly phase")?;
            calendars.by_name.insert(name, Calendar { zone, timetable });
        }
        for _ in 0..reader.u32()? {
            let instrument = reader.u32()?;
            reader.check(self.listed_book(instrument).is_ok(), "unknown or retired instrument")?;
            let calendars = &mut self.calendars;
            reader.check(calendars.assigned().keys().next_back() < Some(&instrument), "instruments out of order")?;
            let name = reader.name()?;
            reader.check(calendars.by_name.contains_key(&name), "unknown calendar")?;
            let due_ns = reader.i64()?;
            reader.check(due_ns >= 0, "negative time")?;
            calendars.assign(instrument, name, due_ns);
        }
        if !reader.is_empty() {
            self.calendars.draft = Some((reader.u32()?, load_timetable(reader)?));
        }
        reader.check(!self.calendars.is_empty(), "neither a calendar nor a draft")
    }
}

fn save_timetable(timetable: &Timetable, out: &mut Writer) {
    out.count(timetable.offsets.len());
    for offset in &timetable.offsets {
        out.u32(offset.since_seconds);
        out.u32(offset.offset_seconds as u32);
    }
    out.count(timetable.phases.len());
    for entry in &timetable.phases {
        out.u32(entry.date);
        out.u8(entry.weekday);
        out.u32(entry.second);
        out.u8(entry.phase as u8);
    }
}

fn load_timetable(reader: &mut Reader) -> Result<Timetable, SnapshotError> {
    let mut timetable = Timetable::default();
    for _ in 0..reader.u32()? {
        let offset = CalendarOffset { since_seconds: reader.u32()?, offset_seconds: reader.u32()? as i32 };
        reader.check(timetable.push_offset(offset), "invalid calendar offset")?;
    }
    reader.check(!timetable.offsets.is_empty(), "calendar without an offset")?;
    for _ in 0..reader.u32()? {
        let (date, weekday, second) = (reader.u32()?, reader.u8()?, reader.u32()?);
        let entry = CalendarPhase { date, weekday, second, phase: load_trading_phase(reader)? };
        reader.check(timetable.push_phase(entry), "invalid calendar phase")?;
    }
    Ok(timetable)
}
