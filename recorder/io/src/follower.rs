//! Executes the committed log once, for the event log and for the market data.
//!
//! One thread runs the [`agent`]. Other threads share its objects, to take records, attach streams and read the state.
//! Locks are taken in this order: agent, event output, market output, replica, ledger, recording, market, stream or
//! outbox.

pub mod agent;
pub mod capture;
pub mod event_output;
pub mod live_stream;
pub mod market_output;
pub mod outbox;
pub mod records;
