//! The package `seriatim._core`: the project's own Rust for Python, with one submodule per part. Its stubs are in
//! `src/seriatim/_core`.

mod blocks;
pub mod buffer;
pub mod call;
mod callback;
mod certificates;
mod client;
mod crc;
mod engine;
pub mod error;
mod fix;
mod http_market;
mod http_orders;
mod journal;
mod ledger;
pub mod marketdata;
mod member;
mod node;
mod node_config;
mod recording;
mod replica;
mod route;
mod simulator;
mod timer;

use pyo3::prelude::*;

/// `init.c` exports its initialisation function from the extension.
#[pymodule]
mod seriatim_core {
    #[pymodule_export]
    use super::blocks::blocks;
    #[pymodule_export]
    use super::certificates::certificates;
    #[pymodule_export]
    use super::client::client;
    #[pymodule_export]
    use super::crc::crc;
    #[pymodule_export]
    use super::engine::engine;
    #[pymodule_export]
    use super::fix::fix;
    #[pymodule_export]
    use super::http_market::http_market;
    #[pymodule_export]
    use super::http_orders::http_orders;
    #[pymodule_export]
    use super::journal::journal;
    #[pymodule_export]
    use super::ledger::ledger;
    #[pymodule_export]
    use super::marketdata::marketdata;
    #[pymodule_export]
    use super::member::member;
    #[pymodule_export]
    use super::node::node;
    #[pymodule_export]
    use super::recording::recording;
    #[pymodule_export]
    use super::replica::replica;
    #[pymodule_export]
    use super::route::route;
    #[pymodule_export]
    use super::simulator::simulator;
    #[pymodule_export]
    use super::timer::timer;
}
