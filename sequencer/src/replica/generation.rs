//! Generations. A node that starts on a backup cannot know which ids the lost tail of the log has used, so it skips far
//! ahead. A generation's number is also its first epoch and its first session id. Its order and trade ids start at that
//! number times [`IDS_PER_GENERATION`].

use crate::log::block::BlockError;
use crate::replica::Replica;
use engine::logic::GENERATIONS;

/// The generation of a log that was never restored.
pub const FIRST_GENERATION: u32 = 1;

/// The lowest generation after a restore. A log that was never restored does not reach such an epoch in practice.
pub const RESTORED_GENERATION_MIN: u32 = 1 << 20;

/// Order ids, and trade ids, per generation number. All ids thus stay below 2^53, which JSON readers keep exact.
pub const IDS_PER_GENERATION: u64 = 1 << 21;

/// Converts elapsed time to generation numbers: 65,536 times the square root of the seconds. The result fits a `u32`
/// for 136 years, and grows fastest at first, when a venue opens most of its sessions: by 111 per second after a day,
/// and by 1.8 after ten years.
fn clock_steps(elapsed_ns: i64) -> u32 {
    let steps = ((elapsed_ns.max(0) as u128) << 32) / 1_000_000_000;
    u32::try_from(steps.isqrt()).unwrap_or(u32::MAX)
}

impl Replica {
    /// Returns the current generation.
    pub fn generation(&self) -> u32 {
        self.generation.max(FIRST_GENERATION)
    }

    /// Makes the next epoch on this replica open a new generation, and returns its number. Returns `None` if the ids
    /// are exhausted.
    ///
    /// The generation is derived from the journal's age, so that a later restore skips the ids of an earlier one,
    /// whichever backup each began with. If the backup has already used higher ids, the generation is derived from
    /// those ids and the time since the backup's last frame.
    pub fn plan_generation(&mut self, created_ns: i64, now_ns: i64) -> Option<u32> {
        let last_id = self.engine.last_order_id().max(self.engine.last_trade_id());
        let used = u32::try_from(last_id / IDS_PER_GENERATION + 1).ok()?;
        let used = used.max(self.next_epoch_first_session()).max(self.position.epoch.saturating_add(1));
        let after = |base: u32, since_ns: i64| {
            base.checked_add(RESTORED_GENERATION_MIN)?.checked_add(clock_steps(now_ns.saturating_sub(since_ns)))
        };
        let generation = after(0, created_ns).filter(|generation| *generation > used);
        let generation = generation.or_else(|| after(used, self.position.time_ns));
        self.planned_generation = generation.filter(|generation| *generation < u32::MAX - RESTORED_GENERATION_MIN);
        self.planned_generation
    }

    /// Opens a generation if a new `epoch` skips ahead. Call it before the epoch's first events.
    pub(super) fn open_generation_on_epoch_jump(&mut self, epoch: u32) -> Result<(), BlockError> {
        if self.logic_version < GENERATIONS || epoch <= self.position.epoch.saturating_add(1) {
            return Ok(());
        }
        if !self.engine.skip_ids(u64::from(epoch) * IDS_PER_GENERATION) {
            return Err(BlockError::Frame);
        }
        self.generation = epoch;
        self.sessions.mark_restored();
        Ok(())
    }
}
