//! A node over Aeron: [`agent`] is its thread. What it does in a turn stands in the core, [`sequencer::node`]; here is what it does it with.

pub mod agent;
pub mod answer_stream;
pub mod answers;
pub mod connections;
pub mod counters;
pub mod handoff;
pub mod ingress;
pub mod notices;
pub mod packed;
pub mod tail;
pub mod tally;
pub mod users;

/// The core of a node that answers over Aeron.
pub type Node = sequencer::node::Node<connections::Connections>;
