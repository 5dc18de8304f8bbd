//! The I/O around the pure [`recorder`] and [`marketdata`] cores. The [`follower`] executes the committed log on a
//! [`shared_replica`], into a [`recording`] of its events and the public books of a [`market`]. Other threads read that
//! state under its locks, or in a [`forked`] child. docs/internals/follower.md gives an overview.

pub mod access;
pub mod follower;
pub mod forked;
pub mod gateway_sessions;
pub mod market;
pub mod recording;
mod rows;
pub mod shared_replica;
pub mod stored_index;

/// A ledger that also tracks FIX session state.
pub type FixLedger = recorder::ledger::Ledger<fix::client::SessionState>;
