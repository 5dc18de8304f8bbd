//! The pure core of the sequencer: admits commands, stamps them into blocks, executes them and routes their events.
//!
//! Read in this order: [`log`], [`session`], [`replica`], [`ingress`], [`sequencer`], [`egress`], [`node`]. [`client`]
//! is the other end of the protocol.
#![forbid(unsafe_code)]

pub mod client;
pub mod collections;
pub mod egress;
pub mod event_log;
pub mod ingress;
pub mod limits;
pub mod log;
pub mod node;
pub mod quota;
pub mod replica;
pub mod sequencer;
pub mod session;
pub mod short_frames;
pub mod throttle;
