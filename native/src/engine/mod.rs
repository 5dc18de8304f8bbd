//! The engine's rows that several parts share.

pub mod handle;
pub mod orders;
