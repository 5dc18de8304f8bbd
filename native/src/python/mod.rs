//! The package `seriatim._core`: the project's own Rust for Python, with one submodule per part. Its stubs are in
//! `src/seriatim/_core`.

mod blocks;
mod book_history;
mod broadcast;
pub mod buffer;
mod bus;
pub mod call;
mod callback;
mod catch_up;
mod certificates;
mod client;
mod comparison;
mod crc;
mod driver_lock;
mod dump;
mod engine;
pub mod error;
mod fix;
mod follower;
mod formats;
mod gil_cell;
mod http_market;
mod http_orders;
mod http_server;
mod importing;
mod journal;
mod ledger;
pub mod marketdata;
mod member;
mod node;
mod node_config;
mod pages;
mod peer_tls;
mod recording;
mod replica;
mod replica_state;
mod route;
mod seal;
mod services;
mod session_index;
mod settings;
mod simulator;
mod slots;
mod statements;
mod tables;
mod tls;
pub mod waiter;

use pyo3::prelude::*;

/// The root module. `init.c` exports its initialisation function from the extension.
#[pymodule]
mod seriatim_core {
    #[pymodule_export]
    use super::blocks::blocks;
    #[pymodule_export]
    use super::book_history::book_history;
    #[pymodule_export]
    use super::broadcast::broadcast;
    #[pymodule_export]
    use super::bus::bus;
    #[pymodule_export]
    use super::catch_up::catch_up;
    #[pymodule_export]
    use super::certificates::certificates;
    #[pymodule_export]
    use super::client::client;
    #[pymodule_export]
    use super::comparison::comparison;
    #[pymodule_export]
    use super::crc::crc;
    #[pymodule_export]
    use super::driver_lock::driver_lock;
    #[pymodule_export]
    use super::dump::dump;
    #[pymodule_export]
    use super::engine::engine;
    #[pymodule_export]
    use super::fix::fix;
    #[pymodule_export]
    use super::follower::follower;
    #[pymodule_export]
    use super::formats::formats;
    #[pymodule_export]
    use super::http_market::http_market;
    #[pymodule_export]
    use super::http_orders::http_orders;
    #[pymodule_export]
    use super::http_server::http_server;
    #[pymodule_export]
    use super::importing::importing;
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
    use super::pages::pages;
    #[pymodule_export]
    use super::peer_tls::peer_tls;
    #[pymodule_export]
    use super::recording::recording;
    #[pymodule_export]
    use super::replica::replica;
    #[pymodule_export]
    use super::route::route;
    #[pymodule_export]
    use super::seal::seal;
    #[pymodule_export]
    use super::session_index::session_index;
    #[pymodule_export]
    use super::settings::settings;
    #[pymodule_export]
    use super::simulator::simulator;
    #[pymodule_export]
    use super::statements::statements;
    #[pymodule_export]
    use super::tables::tables;
    #[pymodule_export]
    use super::tls::tls;
    #[pymodule_export]
    use super::waiter::waiter;
}
