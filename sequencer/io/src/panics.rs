//! Turns panics into errors.

use crate::error::{Code, Error, panic_text};
use std::panic::{AssertUnwindSafe, catch_unwind};

/// Runs `body`, and turns its panic into an error.
pub fn catch_panic<T>(body: impl FnOnce() -> Result<T, Error>) -> Result<T, Error> {
    catch_unwind(AssertUnwindSafe(body)).unwrap_or_else(|panic| Err(Error::new(Code::Panic, panic_text(&*panic))))
}
