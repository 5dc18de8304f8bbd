//! Replicas and recordings, as several parts use them.

mod fault_injection;
pub mod recording;
pub mod replica;
