//! The sequencer's configuration.

use crate::session::idempotency::KeyLimits;
use messages::durability::Durability;

/// Settings that a node's operator chooses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SequencerConfig {
    /// Decides when frames are released.
    pub durability: Durability,
    /// Idle time after which a tick is stamped.
    pub tick_interval_ns: i64,
    /// Time without a logon after which a session expires; 0 for never.
    pub session_expiry_ns: i64,
    /// Number and default lifetime of idempotency keys, from logic version `COMPACT_KEYS` on.
    pub key_limits: KeyLimits,
    /// Logic version of the new epoch. It must not be older than the log's.
    pub logic_version: u32,
}
