//! Time-driven work. The engine's only clock is the frames' timestamps, and it acts on them in ticks.

use crate::engine::Engine;
use crate::limits::FRAME_STEPS_MAX;
use crate::logic::{TIMERS_FIRST, VENUE_CONTROLS};
use crate::protocol::event::Event;

impl Engine {
    /// Sets the timestamp of the next frame. Time never goes backwards.
    #[inline]
    pub fn set_time(&mut self, time_ns: i64) {
        self.time_ns = self.time_ns.max(time_ns);
    }

    /// Returns the timestamp of the latest frame, or 0 before the first.
    #[inline]
    pub fn time_ns(&self) -> i64 {
        self.time_ns
    }

    /// Runs due timers and unfinished tasks within one frame's step budget.
    pub fn tick(&mut self, events: &mut Vec<Event>) {
        if self.logic_version >= TIMERS_FIRST {
            self.run_timers_first(events);
        } else if self.logic_version >= VENUE_CONTROLS {
            self.run_tasks_first(events);
        }
        self.reset_budget();
    }

    /// Runs a tick. Scheduled phases go first, so that nothing trades after the close. Then come ended grace periods
    /// and expiries. Both yield to tasks once half of the budget is spent: expired orders cannot trade anyway, whereas
    /// the orders that a task is cancelling still can.
    fn run_timers_first(&mut self, events: &mut Vec<Event>) {
        while !self.tasks.is_budget_spent() && self.apply_latest_scheduled(events) {}
        while self.tasks.steps() < FRAME_STEPS_MAX / 2 && self.end_next_grace() {}
        while self.tasks.steps() < FRAME_STEPS_MAX / 2 && self.expire_next(events) {}
        self.run_tasks(0, events);
        while !self.tasks.is_budget_spent() && self.expire_next(events) {}
    }

    /// Before logic version 5: runs tasks, then expiries, then scheduled phases, and finishes any resulting tasks
    /// before the next timer.
    fn run_tasks_first(&mut self, events: &mut Vec<Event>) {
        loop {
            self.run_tasks(0, events);
            if self.tasks.is_budget_spent() || !(self.expire_next(events) || self.apply_earliest_scheduled(events)) {
                break;
            }
        }
    }

    /// Returns the time of the next scheduled phase change.
    pub fn next_phase(&self) -> Option<i64> {
        self.first_phase_due().map(|(time_ns, _)| time_ns)
    }

    /// Returns the earliest time at which a tick has work to do; `i64::MIN` while a task is unfinished.
    pub fn next_due(&self) -> Option<i64> {
        if !self.tasks.is_empty() {
            return Some(i64::MIN);
        }
        let expiry = self.books.specials.next_expiry().map(|(time_ns, _)| time_ns);
        expiry.into_iter().chain(self.next_phase()).chain(self.grace_periods.next_due()).min()
    }
}
