//! The follower on the blocks of a real sequencer, with real rings and threads. `tests/recorder` and `tests/marketdata`
//! run it over Aeron.

mod agent;
mod captures;
mod events;
mod fixtures;
#[allow(dead_code, reason = "the sequencer's tests use the rest")]
#[path = "../../../../sequencer/tests/protocol/harness.rs"]
mod harness;
mod market;
mod streams;
