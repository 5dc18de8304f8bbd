//! `seriatim._core.follower`: executes the committed log once, for the event log and for the market data.
//!
//! Python's threads share these objects with the thread that executes, which never needs the GIL. Locks are taken in
//! this order: follower, event output, market output, replica, ledger, recording, market, stream or outbox.

mod agent;
mod capture;
mod event_output;
mod live_stream;
mod market_output;
mod outbox;
mod records;

use pyo3::prelude::*;

#[pymodule(submodule)]
pub mod follower {
    #[pymodule_export]
    use super::agent::Agent;
    #[pymodule_export]
    use super::capture::Capture;
    #[pymodule_export]
    use super::event_output::EventOutput;
    #[pymodule_export]
    use super::live_stream::LiveStream;
    #[pymodule_export]
    use super::market_output::MarketOutput;
    #[pymodule_export]
    use super::outbox::OutboxHandle;
    #[pymodule_export]
    use super::records::{Backlog, SealedRecord};
}
