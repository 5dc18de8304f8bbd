//! `seriatim._core.client`: the client's state machine. Python adds only types, argument checks and asyncio.

mod batch;
pub(super) mod goal;
mod lanes;
pub mod link;
mod load;
pub(super) mod order;
mod read;
pub(super) mod read_values;
mod request;
mod session;

use super::callback::call_in_module;
use crate::python::buffer::rows_of;
use crate::python::error::exception;
use crate::python::simulator::clock::is_virtual;
use ::client::error::{Commands, Error, PublishError};
use ::client::link::Notice;
use client_io::connection::AeronConnection as Connection;
use client_io::shared::{Guard, SharedLink};
use engine::rows::EventRow;
use link::Link;
use messages::refusal_reason::RefusalReason;
use pyo3::prelude::*;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

#[pymodule(submodule)]
pub mod client {
    #[pymodule_export]
    use super::acknowledged;
    #[pymodule_export]
    use super::batch::Batch;
    #[pymodule_export]
    use super::goal::Goal;
    #[pymodule_export]
    use super::lanes::Lanes;
    #[pymodule_export]
    use super::link::Link;
    #[pymodule_export]
    use super::load::{PacedLoad, load_link, load_messages, load_session};
    #[pymodule_export]
    use super::order::encode_order;
    #[pymodule_export]
    use super::read::Read;
    #[pymodule_export]
    use super::request::Request;
    #[pymodule_export]
    use super::session::Session;
}

/// The state that a link, its sessions and their requests share.
struct Handle {
    link: SharedLink,
    timeout_ns: i64,
    /// False if a call must fail instead of waiting for the node or for send capacity.
    waits: AtomicBool,
    /// The link's `read_changes` when its descriptor was last cleared.
    seen_read_changes: AtomicU64,
}

impl Handle {
    /// Calls `work` with the locked link and the current time. `work` must not run Python code, which could drop a
    /// session of this link.
    #[inline]
    fn with<T>(&self, work: impl FnOnce(&mut Guard, i64) -> Result<T, Error>) -> PyResult<T> {
        self.link.lock().and_then(|mut link| work(&mut link, self.link.now_ns())).map_err(raise)
    }

    /// Converts seconds to a time on the link's clock.
    fn nanoseconds(&self, seconds: f64) -> i64 {
        nanoseconds(seconds)
    }

    /// Keeps a test or a backtest from sending to a live venue.
    fn check_sender(&self) -> PyResult<()> {
        let message = "a program in virtual time cannot send to a real venue; create its client inside the coroutine";
        if is_virtual() { Err(exception("NotSimulated", (message,))) } else { Ok(()) }
    }

    fn waits(&self) -> bool {
        self.waits.load(Ordering::Relaxed)
    }

    /// Writes the link's notices to the program's log.
    #[cold]
    fn log_notices(&self, py: Python) -> PyResult<()> {
        for notice in self.with(|link, _| Ok(std::mem::take(&mut link.notices)))? {
            let module = "seriatim.client._notices";
            match notice {
                Notice::FellBack(hold_ns) => call_in_module(py, module, "log_fallback", (hold_ns as f64 / 1e9,)),
                Notice::ReturnedToUdp => call_in_module(py, module, "log_return_to_udp", ()),
                Notice::RecorderRefused(session, reason) => {
                    call_in_module(py, module, "log_recorder_refusal", (session, reason))
                }
            }?;
        }
        Ok(())
    }
}

/// Converts seconds to nanoseconds, clamped so that the result is not negative and a sum of a few cannot overflow.
pub(super) fn nanoseconds(seconds: f64) -> i64 {
    ((seconds * 1e9) as i64).clamp(0, i64::MAX / 8)
}

/// Returns the error of a non-waiting link whose node is unreachable.
pub(super) fn disconnected_error() -> Error {
    Error::Disconnected(
        "the node is unreachable, and this link does not wait; call Link.wait_connected to wait for it".into(),
    )
}

/// Converts a client error to its Python exception.
#[cold]
pub fn raise(error: Error) -> PyErr {
    let text = error.to_string();
    let name = match error {
        Error::LogonRefused(reason) => return refused(text, reason),
        Error::SingleSessionNode => return refused(text, RefusalReason::UnsupportedVersion),
        Error::Restored { session, last_event } => {
            let restored = |reason| exception("VenueRestored", (text, reason, session, last_event));
            return python_reason(RefusalReason::Restored).map_or_else(|error| error, restored);
        }
        Error::OutcomeUnknown { commands: Commands { session, first, last }, .. } => {
            return exception("OutcomeUnknown", (text, session, first, last));
        }
        Error::NotConnected | Error::Disconnected(_) | Error::TakenOver(_) => "Disconnected",
        Error::NoResponse(_) | Error::WindowFull(_) => "NoAnswer",
        Error::SessionEnded { .. } => "SessionEnded",
        Error::CommandRefused { .. } => "CommandRefused",
        Error::LogLost(_) => "LogLost",
        Error::InvalidArgument(_) => "ConfigError",
        Error::Forked => "UsedAfterFork",
        Error::System(_) => "SeriatimError",
    };
    exception(name, (text,))
}

#[pyfunction]
fn acknowledged(response: &[u8]) -> PyResult<(u64, bool)> {
    ::client::publish::acknowledged(rows_of::<EventRow>(response).first()).map_err(batch::publish_error)
}

pub(super) fn message_rejected(reason: u8) -> PyErr {
    exception("CommandRejected", (PublishError::Rejected(reason.into()).to_string(), reason))
}

fn refused(text: String, reason: RefusalReason) -> PyErr {
    let name = if reason == RefusalReason::SessionExpired { "SessionExpired" } else { "LogonRefused" };
    python_reason(reason).map_or_else(|error| error, |reason| exception(name, (text, reason)))
}

fn python_reason(reason: RefusalReason) -> PyResult<Py<PyAny>> {
    Python::attach(|py| Ok(call_in_module(py, "seriatim.schemas", "RefusalReason", (u8::from(reason),))?.unbind()))
}
