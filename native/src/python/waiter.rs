//! `seriatim._core.waiter`: waits until a subscription of an Aeron client has data.

use super::call::lock;
use crate::aeron::Gate;
use aeron_io::images::Images;
use aeron_io::sys::{aeron_counter_addr, aeron_counter_is_closed};
use aeron_io::wakeup_fd::WakeupFd;
use pyo3::prelude::*;
use std::io;
use std::os::fd::RawFd;
use std::sync::atomic::AtomicI64;
use std::sync::{Arc, Mutex};
use std::time::Duration;

#[pymodule(submodule)]
pub mod waiter {
    #[pymodule_export]
    use super::Waiter;
}

#[pyclass(frozen, module = "seriatim._core.waiter")]
pub struct Waiter {
    wakeup: Arc<WakeupFd>,
    /// The gate of the attached client's futex word, and that client's images.
    client: Mutex<Option<(Arc<Gate>, Images)>>,
}

impl Waiter {
    /// Returns the descriptor, through which a native thread can end a wait.
    pub fn wakeup(&self) -> Arc<WakeupFd> {
        Arc::clone(&self.wakeup)
    }

    /// Calls `work` with the futex word and the images of the attached client. Detaches a client that is closed.
    fn with_client<T>(&self, work: impl FnOnce(&AtomicI64, &mut Images) -> T) -> Option<T> {
        let mut client = lock(&self.client);
        let (gate, images) = client.as_mut()?;
        let counter = gate.resource().counter();
        // SAFETY: the entered gate keeps the counter and its client allocated.
        let result = gate.enter().map(|_entered| unsafe {
            (!aeron_counter_is_closed(counter)).then(|| work(&*aeron_counter_addr(counter).cast(), images))
        });
        if matches!(result, Ok(None) | Err(sequencer_io::error::Code::Closed)) {
            *client = None;
            self.wakeup.detach();
        }
        result.ok().flatten()
    }
}

#[pymethods]
impl Waiter {
    #[new]
    fn new() -> io::Result<Self> {
        Ok(Self { wakeup: Arc::new(WakeupFd::new()?), client: Mutex::default() })
    }

    fn attach(&self, counter_gate: usize) {
        // SAFETY: `attach_waiter` passes the gate of a counter that it holds.
        let gate = unsafe { Gate::share(counter_gate) };
        if let (Ok(_entered), Some(parent)) = (gate.enter(), gate.parent()) {
            let (client, mut attached) = (parent.resource().client(), lock(&self.client));
            // SAFETY: the counter's gate keeps the client open, here and wherever the images are used.
            unsafe {
                self.wakeup.attach(client);
                *attached = Some((Arc::clone(&gate), Images::new(client)));
            }
        }
        self.wake(); // no sender does before the first `clear`
    }

    fn fileno(&self) -> RawFd {
        self.wakeup.fd()
    }

    pub fn wake(&self) {
        self.wakeup.wake();
    }

    pub fn clear(&self) {
        let clear = |word: &AtomicI64, _: &mut Images| {
            self.wakeup.clear();
            self.wakeup.announce(word);
        };
        self.with_client(clear).unwrap_or_else(|| self.wakeup.clear());
    }

    pub fn arm(&self, timeout_s: Option<f64>) {
        let timeout = timeout_s.and_then(|seconds| Duration::try_from_secs_f64(seconds.max(0.0)).ok());
        let limit = self.with_client(|_, images| images.park_limit());
        self.wakeup.set_timeout(timeout.unwrap_or(Duration::MAX).min(limit.unwrap_or(Duration::MAX)));
    }

    fn wait(&self, py: Python<'_>, timeout_s: Option<f64>) {
        self.arm(timeout_s);
        py.detach(|| self.wakeup.wait());
        self.clear();
    }
}
