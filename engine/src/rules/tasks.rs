//! Incremental tasks: long-running work that a command starts and ticks continue round-robin, so that cancelling a
//! million orders delays no other command. Only phase changes take priority over other tasks.
//!
//! A frame (a command, a tick or the end of a logon) takes at most [`crate::limits::FRAME_STEPS_MAX`] steps. A
//! command's own tasks start in its frame even if others are queued: the new tasks are appended, and the frame skips
//! the older ones.

use crate::collections::NONE;
use crate::engine::Engine;
use crate::logic::TIMERS_FIRST;
use crate::protocol::event::{CancelReason, Event};
use crate::venue::tasks::Task;

impl Engine {
    /// Ends the frame of a command or a closed logon by running the tasks that it started, within its step budget.
    #[inline]
    pub(crate) fn end_frame(&mut self, events: &mut Vec<Event>) {
        if self.tasks.is_dirty {
            let first = self.tasks.queue.len() - self.tasks.started_in_frame;
            self.run_tasks(first, events);
            self.reset_budget();
        }
    }

    /// Resets the step budget for the next frame.
    pub(super) fn reset_budget(&mut self) {
        (self.tasks.started_in_frame, self.tasks.steps, self.tasks.is_dirty) = (0, 0, false);
    }

    /// Runs the tasks from queue index `first` on, within the frame's step budget.
    #[cold]
    pub(super) fn run_tasks(&mut self, first: usize, events: &mut Vec<Event>) {
        while !self.tasks.is_budget_spent() && first < self.tasks.queue.len() {
            let mut task = self.tasks.queue.remove(first).expect("the index is in range");
            if self.run_task(&mut task, events) {
                continue;
            }
            if self.logic_version >= TIMERS_FIRST {
                self.tasks.requeue(task, first);
            } else {
                // Tasks that this one has started stay after it.
                self.tasks.queue.insert(first, task);
            }
        }
    }

    /// Runs a task until it finishes or the step budget is spent. Finishing takes no step. Returns true when finished.
    fn run_task(&mut self, task: &mut Task, events: &mut Vec<Event>) -> bool {
        match *task {
            Task::MassCancel(ref mut mass_cancel) => self.continue_mass_cancel(mass_cancel, events),
            Task::CancelSession { session, last_order_id, reason } => {
                self.cancel_session(session, last_order_id, reason, events)
            }
            Task::CancelIntraday(ref mut sweep) => self.cancel_intraday(sweep, events),
            Task::CancelAccount(ref mut sweep) => self.cancel_account(sweep, events),
            Task::EndPeriod { book, time_in_force, last_order_id } => {
                self.cancel_period(book, time_in_force, last_order_id, events)
            }
            Task::ClearBook { book } => self.clear_book(book, events),
            Task::StopCascade { book } => self.continue_stop_cascade(book, events),
            Task::ChangePhases(ref mut phase_task) => self.continue_phase_changes(phase_task, events),
        }
    }

    /// Starts cancelling all live orders of a session, oldest first.
    pub(super) fn begin_cancel_session(&mut self, session: u32, reason: CancelReason) {
        if self.has_orders(session) {
            let last_order_id = self.last_order_id;
            self.tasks.begin(Task::CancelSession { session, last_order_id, reason });
        }
    }

    fn cancel_session(
        &mut self,
        session: u32,
        last_order_id: u64,
        reason: CancelReason,
        events: &mut Vec<Event>,
    ) -> bool {
        loop {
            let oldest = self.books.oldest_of(session);
            if oldest == NONE || self.books.orders[oldest].order_id > last_order_id {
                return true;
            }
            if self.tasks.is_budget_spent() {
                return false;
            }
            self.tasks.step();
            self.cancel_live(oldest, reason, events);
        }
    }
}
