//! Per-session views of the recorder's event log.

pub mod selection;
pub mod session_commands;
pub mod session_events;
