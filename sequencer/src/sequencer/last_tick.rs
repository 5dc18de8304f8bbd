//! Paces ticks: only one is in flight at a time, so that commands are executed between the slices of incremental work.

use crate::replica::Replica;

/// Stamp of the last tick.
#[derive(Default)]
pub(crate) struct LastTick {
    seq: u64,
    time_ns: i64,
}

impl LastTick {
    /// Records a stamped tick.
    pub fn set(&mut self, seq: u64, time_ns: i64) {
        *self = Self { seq, time_ns };
    }

    /// Returns true if the next tick may be stamped: the last one has been executed, or a scheduled phase change has
    /// become due since that tick. Phase changes must not wait.
    pub fn allows_another(&self, executed: u64, replica: &Replica, now_ns: i64) -> bool {
        let became_due = |phase_ns| self.time_ns < phase_ns && phase_ns <= now_ns;
        self.seq <= executed || replica.engine().next_phase().is_some_and(became_due)
    }
}
