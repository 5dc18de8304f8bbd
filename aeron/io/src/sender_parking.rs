//! Wakes a parked media driver, from a publisher in any process.
//!
//! A driver waits on descriptors, so a futex cannot wake it. It announces its park in a counter instead, and the first
//! publisher that sees the announcement writes a byte to a FIFO in the driver's directory. The driver does not poll for
//! Seriatim's clients (`../c/client_commands.c`), so each of their offers to a network channel needs a wake-up.

use crate::invoker::Invoker;
use crate::parking::{PARKED, RUNNING, find_counter};
use crate::sys::aeron_t;
use crate::wakeup_fifo::{self, driver_dir};
use std::fs::File;
use std::io::Write;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering, fence};

/// Types of the driver's counters, and the name of its FIFO. `../c/driver_idle.c` creates them.
const PARKED_TYPE_ID: i32 = 5306;
const PARKED_LONG_TYPE_ID: i32 = 5307;
const FIFO_NAME: &str = "sender-wakeup";

/// A publisher's handle for waking its driver.
#[derive(Clone)]
pub struct SenderWaker {
    parked: *const AtomicI64,
    /// Announces parks of more than a millisecond. Older drivers lack it, and poll.
    parked_long: Option<*const AtomicI64>,
    fifo: Arc<File>,
    pub(crate) invoker: Option<Arc<Invoker>>,
}

impl SenderWaker {
    /// Opens the waker of the client's driver; `None` if that driver has no FIFO parking. A driver with FIFO parking
    /// also wakes its subscribers.
    ///
    /// # Safety
    /// `client` is open, and stays allocated while the result or a clone of it is used.
    pub unsafe fn open(client: *mut aeron_t) -> Option<Self> {
        // SAFETY: the client is open.
        let (parked, parked_long, dir) = unsafe {
            (find_counter(client, PARKED_TYPE_ID)?, find_counter(client, PARKED_LONG_TYPE_ID), driver_dir(client))
        };
        let fifo = wakeup_fifo::open(&dir.join(FIFO_NAME)).ok()?;
        let invoker = Invoker::open(&fifo.metadata().ok()?).map(Arc::new);
        Some(Self { parked, parked_long, fifo: Arc::new(fifo), invoker })
    }

    /// Makes a parked driver send what this thread has published. An embedded driver sends it on this thread.
    #[inline]
    pub fn wake(&self) {
        fence(Ordering::SeqCst);
        // SAFETY: the client keeps the counter mapped, as `open` requires.
        let parked = unsafe { &*self.parked };
        if parked.load(Ordering::Relaxed) == PARKED && !self.invoker.as_deref().is_some_and(Invoker::send) {
            self.signal(parked);
        }
    }

    /// Makes the driver advance publication limits within a millisecond. Call it after each back-pressured offer.
    #[inline]
    pub fn wake_for_limit(&self) {
        // SAFETY: the client keeps the counter mapped, as `open` requires.
        let parked = self.parked_long.map(|counter| unsafe { &*counter });
        if let Some(parked) = parked.filter(|parked| parked.load(Ordering::Relaxed) == PARKED) {
            self.signal(parked);
        }
    }

    fn signal(&self, parked: &AtomicI64) {
        if parked.swap(RUNNING, Ordering::Relaxed) == PARKED {
            (&*self.fifo).write_all(&[0]).ok(); // a full FIFO wakes the driver too
        }
    }
}
