//! C ABI of the sequencer: blocks, replicas, snapshots, recordings and the node.

mod blocks;
mod fault_injection;
mod node;
pub mod node_config;
mod recording;
pub mod replica;
mod response_channel;
pub mod snapshot;
mod users;
