//! The goals by which awaited requests are sorted into lanes, for real and simulated links alike.

use pyo3::prelude::*;

/// The condition that completes a request.
#[pyclass(frozen, eq, from_py_object, rename_all = "SCREAMING_SNAKE_CASE", module = "seriatim._core.client")]
#[derive(Clone, Copy, PartialEq)]
pub enum Goal {
    /// A number for a command. No command overtakes an earlier one.
    Send,
    /// One reader may take all events, so the next is checked when it has.
    Events,
    Response,
    Logon,
    BatchCapacity,
    AllResponses,
    Outcome,
    Readable,
    Delivery,
}
