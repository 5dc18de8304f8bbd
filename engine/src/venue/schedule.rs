//! The schedule of phase changes.

use crate::limits::SCHEDULE_MAX;
use crate::protocol::command::{SchedulePhase, TradingPhase};
use std::collections::{BTreeMap, BTreeSet};

/// A scheduled phase change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Timer {
    /// Insertion order, which breaks ties.
    number: u64,
    /// Next time at which it fires.
    pub time_ns: i64,
    /// Repeat interval; 0 for once.
    pub interval_ns: i64,
    pub phase: TradingPhase,
}

/// Summary of an instrument's elapsed timers.
pub(crate) struct Elapsed {
    /// Time and phase of the latest timer.
    pub time_ns: i64,
    pub phase: TradingPhase,
    /// True if earlier timers elapsed without being applied.
    pub missed: bool,
    /// True if a missed timer would have closed the instrument.
    pub closed: bool,
}

impl Elapsed {
    /// Combines two summaries. `other` wins a tie.
    pub(crate) fn merge(self, other: Self) -> Self {
        let (earlier, later) = if self.time_ns <= other.time_ns { (self, other) } else { (other, self) };
        Self { missed: true, closed: later.closed || earlier.closed || earlier.phase == TradingPhase::Closed, ..later }
    }
}

/// The scheduled phases of all instruments.
#[derive(Debug, Default)]
pub(crate) struct Schedule {
    by_instrument: BTreeMap<u32, Vec<Timer>>,
    /// Time, instrument and number of every timer, in firing order.
    due: BTreeSet<(i64, u32, u64)>,
    last_number: u64,
}

impl Schedule {
    /// Returns the time and instrument of the next timer.
    pub(crate) fn first_due(&self) -> Option<(i64, u32)> {
        self.due.first().map(|&(time_ns, instrument, _)| (time_ns, instrument))
    }

    /// Returns an instrument's timers in insertion order.
    pub(crate) fn of(&self, instrument: u32) -> &[Timer] {
        self.by_instrument.get(&instrument).map_or(&[], Vec::as_slice)
    }

    /// Adds an entry. Returns false if the instrument's schedule is full.
    pub(crate) fn add(&mut self, entry: &SchedulePhase) -> bool {
        let timers = self.by_instrument.entry(entry.instrument).or_default();
        if timers.len() >= SCHEDULE_MAX {
            return false;
        }
        self.last_number += 1;
        let SchedulePhase { time_ns, interval_ns, phase, instrument } = *entry;
        timers.push(Timer { number: self.last_number, time_ns, interval_ns, phase });
        self.due.insert((time_ns, instrument, self.last_number));
        true
    }

    pub(crate) fn clear(&mut self, instrument: u32) {
        for timer in self.by_instrument.remove(&instrument).unwrap_or_default() {
            self.due.remove(&(timer.time_ns, instrument, timer.number));
        }
    }

    /// Summarises an instrument's elapsed timers, and advances them past `now_ns` or removes them.
    pub(crate) fn take_elapsed(&mut self, instrument: u32, now_ns: i64) -> Option<Elapsed> {
        let timers = self.by_instrument.get_mut(&instrument)?;
        let elapsed = timers.iter().filter(|timer| timer.time_ns <= now_ns);
        let (time_ns, number, phase) = elapsed
            .map(|timer| (timer.latest(now_ns), timer.number, timer.phase))
            .max_by_key(|&(time_ns, number, _)| (time_ns, number))?;
        let mut earlier = timers.iter().filter(|timer| (timer.time_ns, timer.number) < (time_ns, number)).peekable();
        let missed = earlier.peek().is_some();
        let closed = earlier.any(|timer| timer.phase == TradingPhase::Closed);
        timers.retain_mut(|timer| {
            if timer.time_ns > now_ns {
                return true;
            }
            self.due.remove(&(timer.time_ns, instrument, timer.number));
            let next_ns = timer.after(now_ns);
            if let Some(time_ns) = next_ns {
                timer.time_ns = time_ns;
                self.due.insert((time_ns, instrument, timer.number));
            }
            next_ns.is_some()
        });
        Some(Elapsed { time_ns, phase, missed, closed })
    }

    /// Returns the instrument and phase of the earliest timer if it is due, and advances it past `now_ns` or removes
    /// it.
    pub(crate) fn take_due(&mut self, now_ns: i64) -> Option<(u32, TradingPhase)> {
        let (_, instrument, number) = *self.due.first().filter(|&&(time_ns, ..)| time_ns <= now_ns)?;
        self.due.pop_first();
        let timers = self.by_instrument.get_mut(&instrument)?;
        let index = timers.iter().position(|timer| timer.number == number)?;
        let timer = &mut timers[index];
        let phase = timer.phase;
        match timer.after(now_ns) {
            Some(time_ns) => {
                timer.time_ns = time_ns;
                self.due.insert((time_ns, instrument, number));
            }
            None => drop(timers.remove(index)),
        }
        Some((instrument, phase))
    }
}

impl Timer {
    /// Returns the latest firing time up to `now_ns`. The timer must be due.
    fn latest(&self, now_ns: i64) -> i64 {
        let intervals = (now_ns - self.time_ns).checked_div(self.interval_ns).unwrap_or(0);
        self.time_ns + intervals * self.interval_ns
    }

    /// Returns the first firing time after `now_ns`, or `None` if the timer does not repeat or the time overflows.
    fn after(&self, now_ns: i64) -> Option<i64> {
        let intervals = now_ns.checked_sub(self.time_ns)?.checked_div(self.interval_ns)? + 1;
        self.time_ns.checked_add(intervals.checked_mul(self.interval_ns)?)
    }
}
