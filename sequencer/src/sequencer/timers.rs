//! Time-driven work: ticks, session expiry, and sealing `relaxed` blocks by age.

use super::{Sequencer, TimeJump};
use crate::limits::{EXPIRY_SEARCH_MAX, RELAXED_COMMIT_DELAY_NS, TIME_JUMP_NS_MAX};
use crate::sequencer::node_commands::{self, NODE_COMMAND_BYTES_MAX};
use crate::session::table::Session;
use engine::CustomerStatus;
use engine::logic::PERSISTENT_SESSIONS;
use messages::durability::Durability;
use messages::session_end::SessionEnd;

impl Sequencer {
    /// Sets the time for the next stamps. Stamps a tick if the log has been idle or the engine has work due; such ticks
    /// precede new commands and follow one at a time until the work is done. A due phase change does not wait for an
    /// earlier tick.
    pub fn advance_time(&mut self, now_ns: i64) -> Result<(), TimeJump> {
        if now_ns > self.now_ns + TIME_JUMP_NS_MAX {
            return Err(TimeJump { from_ns: self.now_ns, to_ns: now_ns });
        }
        self.record_open_block_start();
        self.clock_ns = now_ns;
        self.now_ns = self.now_ns.max(now_ns);
        self.enforce_access();
        let is_tick_due = self.now_ns - self.stamped_ns >= self.config.tick_interval_ns || self.is_work_due();
        let is_allowed = self.last_tick.allows_another(self.positions.executed, &self.replica, self.now_ns);
        if is_tick_due && is_allowed {
            self.stamp_tick();
        }
        if self.now_ns >= self.next_expiry_scan_ns && !self.draining {
            self.next_expiry_scan_ns = self.now_ns + self.config.tick_interval_ns;
            self.expire_sessions();
        }
        Ok(())
    }

    /// Stamps no more ticks as time passes, so that expiries and scheduled phase changes wait for the next epoch.
    pub fn suspend_timers(&mut self) {
        self.last_tick.set(u64::MAX, i64::MAX); // as if a tick were in flight for ever
    }

    /// Stamps a tick, unless the sequencer is draining or has no capacity.
    pub(crate) fn stamp_tick(&mut self) {
        if !self.draining && self.has_capacity(NODE_COMMAND_BYTES_MAX) {
            self.stamp_node_command(node_commands::tick);
            self.last_tick.set(self.positions.stamped, self.stamped_ns);
        }
    }

    /// Stamps the expiry of sessions that have been detached for too long. Candidates come from the executed state; the
    /// intake vetoes any session with a logon that is stamped but not yet executed.
    fn expire_sessions(&mut self) {
        let expiry_ns = self.config.session_expiry_ns;
        if expiry_ns == 0 {
            return;
        }
        let until_ns = self.now_ns - expiry_ns;
        let candidates: Vec<_> =
            self.replica.sessions().detached(self.expiry_cursor, until_ns).take(EXPIRY_SEARCH_MAX).collect();
        for &(since_ns, session) in &candidates {
            if !self.has_capacity(NODE_COMMAND_BYTES_MAX) {
                return;
            }
            self.expiry_cursor = (since_ns, session);
            let epoch = self.replica.sessions().get(session).map_or(0, |session| session.epoch);
            if self.may_expire(session) && self.intake.expire(session, epoch) {
                self.stamp_close(session, epoch, SessionEnd::Expired);
            }
        }
        if candidates.len() < EXPIRY_SEARCH_MAX {
            self.expiry_cursor = (i64::MIN, 0);
        }
    }

    /// Returns false for a session with live orders, which no other session could cancel, and for one with a name, a
    /// position or a kill switch, unless it is a closed customer's.
    fn may_expire(&self, id: u32) -> bool {
        let engine = self.replica.engine();
        let is_persistent = |session: &Session| {
            engine.customer_status(&session.owner) != Some(CustomerStatus::Closed)
                && (session.name.is_some() || !session.position.is_flat() || engine.has_position_or_kill_switch(id))
        };
        let persists = self.config.logic_version >= PERSISTENT_SESSIONS
            && self.replica.sessions().get(id).is_some_and(is_persistent);
        !persists && !engine.has_orders(id)
    }

    /// Returns the time of the next scheduled work, assuming no new command or commit. It may be in the past.
    pub fn due_ns(&self) -> i64 {
        let engine = self.replica.engine();
        let tick_ns = match self.last_tick.allows_another(self.positions.executed, &self.replica, self.now_ns) {
            true => engine.next_due().unwrap_or(i64::MAX).min(self.stamped_ns + self.config.tick_interval_ns),
            false => engine.next_phase().filter(|phase_ns| *phase_ns > self.now_ns).unwrap_or(i64::MAX),
        };
        let (filling, since_ns) = self.filling;
        let is_waiting = self.config.durability == Durability::Relaxed && !self.blocks.open().is_empty();
        let since_ns = if filling == self.open_block() { since_ns } else { self.clock_ns };
        let block_ns = if is_waiting { since_ns + RELAXED_COMMIT_DELAY_NS } else { i64::MAX };
        tick_ns.min(self.next_expiry_scan_ns).min(block_ns)
    }

    /// Returns true if an order has expired, a phase change is due, or incremental work is unfinished.
    #[inline]
    pub fn is_work_due(&self) -> bool {
        self.replica.engine().next_due().is_some_and(|due_ns| due_ns <= self.now_ns)
    }

    /// Records the previous clock reading as the start time of a newly non-empty open block. The frames' timestamps
    /// cannot give the block's age: after a restart with a clock that was set back, they are all equal until the clock
    /// has caught up.
    #[inline]
    fn record_open_block_start(&mut self) {
        let open = self.open_block();
        if self.filling.0 != open && !self.blocks.open().is_empty() {
            self.filling = (open, self.clock_ns);
        }
    }

    /// Returns true if the open block should be sealed now.
    pub(super) fn is_seal_due(&self) -> bool {
        match self.config.durability {
            Durability::Relaxed if !self.draining && self.is_epoch_persisted() => {
                let (filling, since_ns) = self.filling;
                filling == self.open_block() && self.clock_ns.abs_diff(since_ns) >= RELAXED_COMMIT_DELAY_NS as u64
            }
            _ => !self.blocks.open().is_empty(),
        }
    }
}
