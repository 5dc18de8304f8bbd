//! The pure core of a cluster member: replicates the sequencer's blocks with Raft, and executes those that are
//! committed. Its inputs are messages, times and the disk's progress; its outputs are messages and records.
//!
//! Read in this order: [`config`], [`ports`], [`wire`], [`consensus`], [`member`], [`catch_up`].
#![forbid(unsafe_code)]

pub mod catch_up;
pub mod clock;
pub mod config;
pub mod consensus;
pub mod error;
mod hashes;
pub mod member;
pub mod ports;
pub mod problem;
pub mod request;
pub mod wire;
