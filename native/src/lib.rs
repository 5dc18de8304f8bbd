//! The C ABI between Python and the Rust crates: every function declared in `include/seriatim`, grouped by part.
//!
//! The headers document what each function does. Its `# Safety` section states the contract on which its `unsafe`
//! blocks rely.

mod aeron;
mod client;
mod cluster;
mod engine;
mod error;
mod gateways;
mod huge_pages;
mod journal;
mod python;
mod sequencer;
mod simulator;
