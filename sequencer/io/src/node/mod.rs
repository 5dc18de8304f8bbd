//! A node over Aeron. [`agent`] runs the duty cycle of the core, [`sequencer::node`]; the other modules provide its
//! I/O.

pub mod agent;
pub mod connections;
pub mod counters;
pub mod encryption;
pub mod handoff;
pub mod idle;
pub mod ingress;
pub mod notices;
mod packed;
pub mod readers;
pub mod relief;
pub mod response_channel;
mod response_stream;
pub mod statistics;
pub mod users;

/// The node core, responding over Aeron.
pub type Node = sequencer::node::Node<connections::Connections>;
