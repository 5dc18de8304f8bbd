//! Turns native errors into the exceptions of `seriatim.errors`.

use super::callback::call_in_module;
use pyo3::prelude::*;
use pyo3::types::PyTuple;

/// Returns the exception that `seriatim.errors.NAME(*arguments)` creates.
pub fn exception(name: &str, arguments: impl for<'py> IntoPyObject<'py, Target = PyTuple>) -> PyErr {
    Python::attach(|py| {
        call_in_module(py, "seriatim.errors", name, arguments).map_or_else(|error| error, PyErr::from_value)
    })
}

/// Returns the exception for an error of the I/O crates.
pub fn native_error(error: sequencer_io::error::Error) -> PyErr {
    exception("native_error", (error.code as i32, error.message, error.seq))
}
