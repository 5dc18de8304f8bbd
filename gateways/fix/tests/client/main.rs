//! A client's connection against a real sequencer and engine, in virtual time.

mod checkpoints;
mod delays;
mod firm;
#[path = "../fuzz/node.rs"]
#[allow(dead_code)]
mod node;
mod resets;
