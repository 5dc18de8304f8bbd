//! The replica and recording code that several bindings share.

mod fault_injection;
pub mod recording;
pub mod replica;
