//! A client's connection against a real sequencer and engine, in virtual time.

mod checkpoints;
mod delays;
mod drop_copies;
mod firm;
mod logouts;
#[path = "../fuzz/node.rs"]
#[allow(dead_code)]
mod node;
mod renumbering;
mod report_forms;
mod resets;
