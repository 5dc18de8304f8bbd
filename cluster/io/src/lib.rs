//! Runs a cluster member over Aeron and a disk. [`agent`] runs the duty cycle of the core, [`cluster::member`]; the
//! other modules provide its I/O.

pub mod agent;
pub mod control;
pub mod disk;
pub mod error;
pub mod peers;
pub mod prober;
mod reporter;

/// The member core, responding to clients over Aeron.
pub type Member = cluster::member::Member<sequencer_io::node::connections::Connections>;
