//! Runs a cluster member over Aeron and a disk.

pub mod peers;
