//! `seriatim._core.broadcast`: reads the ring with the newest entries of a journal or an event log.

use super::waiter::Waiter;
use journal_io::broadcast::{Notifier, Received, Receiver};
use pyo3::prelude::*;
use pyo3::types::PyBytes;
use std::ffi::OsString;
use std::io;
use std::sync::OnceLock;
use std::time::Duration;

#[pyclass(frozen, name = "Receiver", module = "seriatim._core.broadcast")]
pub struct ReceiverHandle {
    folder: OsString,
    receiver: Receiver,
    notifier: OnceLock<Notifier>,
}

#[pymethods]
impl ReceiverHandle {
    #[staticmethod]
    fn open(folder: OsString) -> Option<Self> {
        Receiver::open(folder.as_ref()).map(|receiver| Self { folder, receiver, notifier: OnceLock::new() })
    }

    fn receive<'py>(&self, py: Python<'py>, mut from_key: u64, bytes_max: usize) -> Option<Vec<Bound<'py, PyBytes>>> {
        let (mut messages, mut message, mut bytes) = (Vec::new(), Vec::new(), 0);
        while bytes <= bytes_max {
            match self.receiver.receive(from_key, &mut message) {
                Received::Message(key) => from_key = key + 1,
                Received::Missed | Received::Closed if messages.is_empty() => return None,
                _ => break,
            }
            bytes += message.len();
            messages.push(PyBytes::new(py, &message));
        }
        Some(messages)
    }

    fn last_key(&self) -> u64 {
        self.receiver.last_key()
    }

    fn is_closed(&self) -> bool {
        self.receiver.has_writer_ended()
    }

    fn wait(&self, py: Python<'_>, from_key: u64, timeout_s: f64) {
        let timeout = Duration::try_from_secs_f64(timeout_s).unwrap_or_default();
        py.detach(|| self.receiver.wait(from_key, timeout));
    }

    fn interrupt(&self, py: Python<'_>) {
        py.detach(|| self.receiver.interrupt());
    }

    fn notify(&self, waiter: &Waiter) -> io::Result<bool> {
        if self.notifier.get().is_none() {
            // The thread needs a receiver of its own. It has the same ring if this one is still open afterwards.
            let Some(receiver) = Receiver::open(self.folder.as_ref()).filter(|_| !self.is_closed()) else {
                return Ok(false);
            };
            let wakeup = waiter.wakeup();
            self.notifier.set(Notifier::start(receiver, move || wakeup.wake())?).ok();
        }
        Ok(true)
    }
}

#[pymodule(submodule)]
pub mod broadcast {
    #[pymodule_export]
    use super::ReceiverHandle;
}
