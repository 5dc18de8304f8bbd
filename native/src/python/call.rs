//! Native calls that release the GIL.

use super::error::native_error;
use pyo3::prelude::*;
use sequencer_io::error::{Code, Error, panic_text};
use std::panic::{AssertUnwindSafe, catch_unwind};

/// Runs `body`, and turns its panic into an error.
pub fn catching<T>(body: impl FnOnce() -> Result<T, Error>) -> Result<T, Error> {
    catch_unwind(AssertUnwindSafe(body)).unwrap_or_else(|panic| Err(Error::new(Code::Panic, panic_text(&*panic))))
}

/// Runs `body` without the GIL. Its error or panic is raised as an exception of `seriatim.errors`.
pub fn detached<T: Send>(py: Python<'_>, body: impl FnOnce() -> Result<T, Error> + Send) -> PyResult<T> {
    py.detach(|| catching(body)).map_err(native_error)
}
