//! Deterministic simulation of a venue: one thread, a virtual clock, and a network and disk whose faults follow from a
//! seed. It runs the production cores (sequencer, ingress, egress, replica, engine, client and cluster
//! member), and checks invariants at every step.
//!
//! Read in this order: [`world`], [`servers`], [`actors`], [`checkers`], [`run`].
#![forbid(unsafe_code)]

pub mod actors;
pub mod checkers;
pub mod context;
pub mod coverage;
pub mod environment;
pub mod faults;
pub mod guest;
pub mod host;
pub mod report;
pub mod run;
pub mod servers;
pub mod timeline;
pub mod timing;
pub mod world;
