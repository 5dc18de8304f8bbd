//! `seriatim._core.route`: the default response channel for a request channel.

use pyo3::prelude::*;

#[pymodule(submodule)]
pub mod route {
    use pyo3::prelude::*;

    #[pyfunction]
    #[pyo3(signature = (request_channel, /))]
    fn response_channel(py: Python<'_>, request_channel: &str) -> String {
        py.detach(|| aeron_io::route::response_channel(request_channel))
    }
}
