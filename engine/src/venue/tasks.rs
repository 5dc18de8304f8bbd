//! The queue of incremental tasks, and the current frame's step budget.

use crate::limits::FRAME_STEPS_MAX;
use crate::protocol::command::{Side, TimeInForce};
use crate::protocol::event::CancelReason;
use crate::venue::phases::PhaseChange;
use std::collections::{BTreeSet, VecDeque};
use std::mem::discriminant;

/// Unfinished work. A task never touches orders accepted after it began, except for stops that it triggers.
#[derive(Debug)]
pub(crate) enum Task {
    /// Cancels and counts a session's orders that match a filter.
    MassCancel(MassCancelTask),
    /// Cancels all orders of a session up to an order id.
    CancelSession { session: u32, last_order_id: u64, reason: CancelReason },
    /// Cancels a session's orders, except for GoodTillCancel and GoodTillDate.
    CancelIntraday(IntradaySweep),
    /// Cancels all orders of an account.
    CancelAccount(AccountSweep),
    /// Cancels a book's `Day`, `AtTheOpening` or `AtTheClose` orders up to an order id.
    EndPeriod { book: u32, time_in_force: TimeInForce, last_order_id: u64 },
    /// Cancels all orders of a retired book.
    ClearBook { book: u32 },
    /// Triggers a book's stop orders whose stop price has been reached.
    StopCascade { book: u32 },
    /// Changes the phases of all instruments.
    ChangePhases(PhaseChangeTask),
}

/// Tasks in run order, and the current frame's progress.
#[derive(Debug, Default)]
pub(crate) struct Tasks {
    pub(crate) queue: VecDeque<Task>,
    /// Number of tasks at the end of the queue that this frame started.
    pub(crate) started_in_frame: usize,
    /// Steps that the frame has taken.
    pub(crate) steps: u32,
    /// True if the frame has started a task or taken a step.
    pub(crate) is_dirty: bool,
}

impl Tasks {
    /// Appends a task, which the current frame runs if it has steps left. Callers do not start tasks that have nothing
    /// to do.
    pub(crate) fn begin(&mut self, task: Task) {
        self.queue.push_back(task);
        self.started_in_frame += 1;
        self.is_dirty = true;
    }

    /// Removes the stop cascade that this frame has just begun, if there is one.
    pub(crate) fn withdraw_stop_cascade(&mut self) {
        if self.started_in_frame > 0 && matches!(self.queue.back(), Some(Task::StopCascade { .. })) {
            self.queue.pop_back();
            self.started_in_frame -= 1;
        }
    }

    /// Returns the tasks in run order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &Task> {
        self.queue.iter()
    }

    /// Appends a task from a snapshot.
    pub(crate) fn restore(&mut self, task: Task) {
        self.queue.push_back(task);
    }

    /// Requeues an unfinished task at the back. A phase change goes to the front instead, after older phase changes,
    /// because its remaining instruments are still trading.
    pub(crate) fn requeue(&mut self, task: Task, taken_from: usize) {
        let is_phase_change = |task: &Task| matches!(task, Task::ChangePhases(_));
        if is_phase_change(&task) {
            let older = self.queue.iter().take_while(|task| is_phase_change(task)).count();
            self.queue.insert(older.min(taken_from), task);
        } else {
            self.queue.push_back(task);
        }
    }

    /// Exempts an instrument from pending changes to all instruments, because a newer change of the same kind
    /// supersedes them.
    pub(crate) fn exempt(&mut self, instrument: u32, newer: PhaseChange) {
        for task in &mut self.queue {
            if let Task::ChangePhases(phase_task) = task
                && discriminant(&phase_task.change) == discriminant(&newer)
                && phase_task.next <= instrument
            {
                phase_task.exempt.insert(instrument);
            }
        }
    }

    /// Updates pending venue-wide phase changes when an id is retired. A change skips the successor if it has already
    /// been applied to the retired id, or if that id was exempt.
    pub(crate) fn replace_instrument(&mut self, retired: u32, successor: Option<u32>) {
        for task in &mut self.queue {
            if let Task::ChangePhases(PhaseChangeTask { next, exempt, .. }) = task
                && (exempt.remove(&retired) || retired < *next)
            {
                exempt.extend(successor.filter(|successor| *successor >= *next));
            }
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    /// Returns the steps that the frame has taken.
    pub(crate) fn steps(&self) -> u32 {
        self.steps
    }

    /// Returns true if the frame's step budget is spent.
    pub(crate) fn is_budget_spent(&self) -> bool {
        self.steps >= FRAME_STEPS_MAX
    }

    /// Takes one step: scanning an order, triggering a stop, an expiry, or changing an instrument's phase.
    pub(crate) fn step(&mut self) {
        debug_assert!(!self.is_budget_spent(), "the caller has checked the step budget");
        self.steps += 1;
        self.is_dirty = true;
    }
}

/// A mass cancel in progress.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MassCancelTask {
    pub session: u32,
    pub instrument: Option<u32>,
    pub side: Option<Side>,
    pub account: Option<u32>,
    /// Newer orders are not affected.
    pub last_order_id: u64,
    pub affected: u32,
    /// Between frames: the cursor at the next order to scan.
    pub cursor: Option<usize>,
}

/// Progress of cancelling a session's intraday orders.
#[derive(Clone, Copy, Debug)]
pub(crate) struct IntradaySweep {
    pub session: u32,
    /// Newer orders are not affected.
    pub last_order_id: u64,
    pub reason: CancelReason,
    /// Between frames: the cursor at the next order to scan.
    pub cursor: Option<usize>,
}

/// Progress of cancelling an account's orders. All orders are scanned, by session and then by order id.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AccountSweep {
    pub account: u32,
    /// Newer orders are not affected.
    pub last_order_id: u64,
    /// The session being scanned.
    pub session: u32,
    /// Between frames: the cursor at the next order to scan.
    pub cursor: Option<usize>,
}

/// A phase change of all instruments in progress.
#[derive(Clone, Debug)]
pub(crate) struct PhaseChangeTask {
    pub session: u32,
    pub change: PhaseChange,
    /// Lowest instrument id that is still to be changed.
    pub next: u32,
    /// Instruments to skip, because a newer change superseded this one.
    pub exempt: BTreeSet<u32>,
}
