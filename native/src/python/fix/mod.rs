//! `seriatim._core.fix`: the FIX gateway's event loops, and the load generator of its benchmark.

pub mod gateway;
mod load;
pub mod request;

use pyo3::prelude::*;

#[pymodule(submodule)]
pub mod fix {
    #[pymodule_export]
    use super::gateway::Gateway;
    #[pymodule_export]
    use super::load::{load_orders, time_tcp_echo};
    #[pymodule_export]
    use super::request::Request;
}
