//! Settings that hold for one epoch of the log.

use crate::limits::SESSIONS_PER_RELAXED_EPOCH;
use messages::durability::Durability;

/// The settings in an `OpenEpoch`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EpochSettings {
    /// The durability mode, which decides when frames are released.
    pub durability: Durability,
    /// Lowest id for a new session. A `relaxed` epoch may assign the [`SESSIONS_PER_RELAXED_EPOCH`] ids from here on;
    /// `grant_sessions` moves that window up.
    pub first_session: u32,
    /// Time without a logon after which a session expires; 0 for never.
    pub session_expiry_ns: i64,
}

impl Default for EpochSettings {
    fn default() -> Self {
        Self { durability: Durability::Fsync, first_session: 1, session_expiry_ns: 0 }
    }
}

impl EpochSettings {
    /// Allows the epoch to assign all ids below `end`. Returns false if that adds none.
    pub(crate) fn grant_sessions(&mut self, end: u32) -> bool {
        let first_session = end.saturating_sub(SESSIONS_PER_RELAXED_EPOCH);
        let adds_ids = first_session > self.first_session;
        self.first_session = self.first_session.max(first_session);
        adds_ids
    }

    /// Returns the lowest id that the next epoch may use. A crash of a `relaxed` epoch can lose `OpenSession` frames,
    /// but only for ids that the epoch was allowed to assign.
    pub(crate) fn sessions_end(&self) -> u32 {
        match self.durability {
            Durability::Relaxed => self.first_session.saturating_add(SESSIONS_PER_RELAXED_EPOCH),
            _ => self.first_session,
        }
    }
}
