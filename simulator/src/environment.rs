//! Simulated networks, disks and randomness.

pub mod disk;
pub mod member_disk;
pub mod network;
pub mod peer_network;
pub mod random;
pub mod transport;
pub mod wire;
