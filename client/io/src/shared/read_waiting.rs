//! The blocked threads that wait for reads and replies, of which there may be thousands.
//!
//! One of them, the poller, waits on the link like any other caller, and reads for all. The others sleep until their
//! own read is ready or the poller leaves, so a message wakes only the threads that it concerns.

use super::SharedLink;
use aeron_io::parking::{futex_wait, futex_wake};
use client::config::SECOND_NS;
use client::error::Error;
use client::reader::ReadId;
use client::wait::Wait;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::task::Wake;
use std::time::Duration;

/// Bounds the delay of a signal that does not interrupt the sleep.
const SLEEP_MAX_NS: i64 = SECOND_NS;

/// A thread's futex, which is 1 once it is woken.
#[derive(Default)]
struct Sleeper(AtomicI64);

impl Wake for Sleeper {
    fn wake(self: Arc<Self>) {
        self.0.store(1, Ordering::Release);
        futex_wake(&self.0, 1);
    }
}

#[derive(Default)]
pub(super) struct ReadWaiters {
    has_poller: bool,
    sleepers: BTreeMap<ReadId, Arc<Sleeper>>,
}

impl ReadWaiters {
    /// Wakes a thread to take the poller's place. The newest one is the least likely to leave soon.
    fn ensure_poller(&mut self) {
        if !self.has_poller
            && let Some((_, sleeper)) = self.sleepers.pop_last()
        {
            sleeper.wake();
        }
    }
}

impl SharedLink {
    /// Like [`SharedLink::wait`], for a wait whose goal is the read `id`.
    pub(super) fn wait_for_read(&self, wait: &mut Wait, id: ReadId, slice_ns: i64) -> Result<bool, Error> {
        let mut link = self.lock()?;
        let result = loop {
            let now_ns = self.now_ns();
            if let result @ (Ok(true) | Err(_)) = wait.check(&mut link, now_ns) {
                break result;
            }
            if !std::mem::replace(&mut link.0.read_waiters.has_poller, true) {
                drop(link);
                let result = self.poll_until(wait, slice_ns);
                link = self.lock()?;
                link.0.read_waiters.has_poller = false;
                break result;
            }
            let sleeper = Arc::<Sleeper>::default();
            link.set_waker(id, Arc::clone(&sleeper).into());
            link.0.read_waiters.sleepers.insert(id, Arc::clone(&sleeper));
            drop(link);
            futex_wait(&sleeper.0, 0, Duration::from_nanos(wait.recheck_ns(now_ns).min(SLEEP_MAX_NS) as u64));
            link = self.lock()?;
            link.0.read_waiters.sleepers.remove(&id);
            if sleeper.0.load(Ordering::Acquire) == 0 {
                break Ok(false);
            }
        };
        link.0.read_waiters.ensure_poller();
        result
    }
}
