//! A calendar's phase changes in local time, and their conversion to the log's time. The offsets from UTC are in the
//! log, so a replay does not depend on a machine's time zone database.

use crate::limits::{CALENDAR_DATE_MAX, CALENDAR_ENTRIES_MAX, SCHEDULE_MAX};
use crate::protocol::command::{CalendarOffset, CalendarPhase, TradingPhase};

const SECOND_NS: i64 = 1_000_000_000;
const DAY_S: i64 = 86_400;

/// A calendar's UTC offsets and phase changes, both sorted. Only a complete timetable may be queried.
#[derive(Debug, Default)]
pub(crate) struct Timetable {
    pub offsets: Vec<CalendarOffset>,
    pub phases: Vec<CalendarPhase>,
}

fn day_of(entry: &CalendarPhase) -> (i64, u8) {
    (entry.date.into(), entry.weekday)
}

impl Timetable {
    pub(crate) fn entries(&self) -> usize {
        self.offsets.len() + self.phases.len()
    }

    /// Returns true if there is a weekly change, which guarantees a previous and a next change at any instant.
    pub(crate) fn is_complete(&self) -> bool {
        self.phases.first().is_some_and(|entry| entry.date == 0)
    }

    /// Appends an offset. Returns false if it is invalid, out of order or exceeds the capacity.
    pub(crate) fn push_offset(&mut self, offset: CalendarOffset) -> bool {
        let since = offset.since_seconds;
        let is_valid = self.offsets.last().map_or(since == 0, |last| last.since_seconds < since)
            && i64::from(offset.offset_seconds).abs() < DAY_S
            && self.entries() < CALENDAR_ENTRIES_MAX;
        self.offsets.extend(is_valid.then_some(offset));
        is_valid
    }

    /// Appends a phase change. Returns false if it is invalid, out of order or exceeds the capacity.
    pub(crate) fn push_phase(&mut self, entry: CalendarPhase) -> bool {
        let is_valid = matches!((entry.date, entry.weekday), (0, 1..=7) | (1..=CALENDAR_DATE_MAX, 0))
            && i64::from(entry.second) < DAY_S
            && entry.phase != TradingPhase::NullVal
            && self.phases.last().is_none_or(|last| (day_of(last), last.second) < (day_of(&entry), entry.second))
            && self.phases_of_day(day_of(&entry)).len() < SCHEDULE_MAX
            && self.entries() < CALENDAR_ENTRIES_MAX;
        self.phases.extend(is_valid.then_some(entry));
        is_valid
    }

    /// Returns the time of the first change after `now_ns`.
    pub(crate) fn next_change(&self, now_ns: i64) -> i64 {
        let now_s = now_ns / SECOND_NS;
        let mut changes = (now_s / DAY_S - 1..).flat_map(|date| self.changes_on(date));
        changes.find(|&(time_s, _)| time_s > now_s).map_or(i64::MAX, |(time_s, _)| time_s.saturating_mul(SECOND_NS))
    }

    /// Returns the times and phases of the changes up to `now_ns`, latest first. The iterator is infinite.
    pub(crate) fn past_changes(&self, now_ns: i64) -> impl Iterator<Item = (i64, TradingPhase)> {
        let now_s = now_ns / SECOND_NS;
        let changes = (i64::MIN..=now_s / DAY_S + 1).rev().flat_map(|date| self.changes_on(date).rev());
        changes.skip_while(move |&(time_s, _)| time_s > now_s).map(|(time_s, phase)| (time_s * SECOND_NS, phase))
    }

    pub(crate) fn phase_at(&self, now_ns: i64) -> TradingPhase {
        self.past_changes(now_ns).next().expect("the iterator is infinite").1
    }

    /// Returns the Unix times and phases of a local date's changes.
    fn changes_on(&self, date: i64) -> impl DoubleEndedIterator<Item = (i64, TradingPhase)> {
        let weekday = (date + 3).rem_euclid(7) as u8 + 1; // 1970 began on a Thursday
        let dated = self.phases_of_day((date, 0));
        let entries = if dated.is_empty() { self.phases_of_day((0, weekday)) } else { dated };
        entries.iter().map(move |entry| (self.unix_time(date * DAY_S + i64::from(entry.second)), entry.phase))
    }

    fn phases_of_day(&self, day: (i64, u8)) -> &[CalendarPhase] {
        let rest = &self.phases[self.phases.partition_point(|entry| day_of(entry) < day)..];
        &rest[..rest.partition_point(|entry| day_of(entry) == day)]
    }

    /// Returns the first Unix time at which the local clock reads `local_s` or later. Unlike a plain conversion, this
    /// keeps changes in order when the clock skips or repeats an hour.
    fn unix_time(&self, local_s: i64) -> i64 {
        let index = self.offsets.partition_point(|offset| i64::from(offset.since_seconds) <= local_s - DAY_S).max(1);
        let mut time_s = local_s - i64::from(self.offsets[index - 1].offset_seconds);
        for next in &self.offsets[index..] {
            if time_s < i64::from(next.since_seconds) {
                break;
            }
            time_s = (local_s - i64::from(next.offset_seconds)).max(next.since_seconds.into());
        }
        time_s
    }
}
