//! The waits on a shared link: those of blocked threads, and that of an event loop.
//!
//! Senders wake one futex word per link. A second announcement could hide a wake-up from a thread that is about to
//! park, so one waiter at a time uses the word, and wakes the others when it is woken.

use super::{AeronLink, Guard, SharedLink, State};
use aeron_io::images::POLL_MAX;
use aeron_io::invoker::SocketParker;
use aeron_io::parking::{Unparker, announce_park, futex_wait, futex_wake, wait_for_sender};
use aeron_io::wakeup_fd::WakeupFd;
use client::config::MS_NS;
use client::error::Error;
use client::wait::{Goal, Wait};
use std::os::fd::RawFd;
use std::ptr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// Time for which a wait yields instead of parking: twice the response time of a parked `relaxed` node on a virtual
/// machine.
const BUSY_WAIT_NS: i64 = 200_000;
/// The first park under back pressure. Later ones are as long as the wait so far.
const PARK_MIN_NS: i64 = 50_000;
/// Bounds the delay of a signal that does not interrupt the park, and of a thread whose word went with its driver.
const PARK_MAX_NS: i64 = 100 * MS_NS;

/// The threads and the event loop that wait for a link.
#[derive(Default)]
pub(super) struct Waiters {
    /// True while a thread parks on the futex word.
    is_word_taken: bool,
    /// Set while that thread parks on the sockets of an embedded driver instead.
    sockets: Option<Arc<SocketParker>>,
    /// True if other threads wait for that one.
    has_queue: bool,
    /// True if an event loop relies on the descriptor.
    is_armed: bool,
    /// True if the conductor polls for an idle event loop that the node does not wake, which costs far less.
    pub needs_polling: bool,
    /// The link's `changes` as the waiters have last seen them.
    changes: u64,
}

impl Waiters {
    #[inline]
    pub fn is_empty(&self) -> bool {
        !(self.is_word_taken || self.is_armed)
    }

    #[inline]
    pub fn wake_if_changed(&mut self, link: &AeronLink) {
        if !self.is_empty() && self.changes != link.changes() {
            self.changes = link.changes();
            self.wake(link);
        }
    }

    pub fn wake(&mut self, link: &AeronLink) {
        if let Some(sockets) = &self.sockets {
            sockets.unpark();
        } else if self.is_word_taken {
            // SAFETY: the word outlives the unparker, which is used only here.
            link.transport.with_futex_word(|word| unsafe { Unparker::new(word) }.unpark_local());
        }
        if std::mem::take(&mut self.is_armed) {
            link.transport.wakeup.as_ref().map(WakeupFd::wake);
        }
    }
}

impl State {
    /// Reads once more after an announcement, and returns the time to park, at most `timeout_ns`.
    fn before_park(&mut self, timeout_ns: i64, now_ns: i64) -> Duration {
        let timeout_ns = self.link.before_park(now_ns).min(timeout_ns);
        self.waiters.wake_if_changed(&self.link);
        self.waiters.changes = self.link.changes();
        self.link.transport.park_limit().min(Duration::from_nanos(timeout_ns as u64))
    }
}

impl SharedLink {
    /// Blocks until the wait is over, and returns true. Returns false so that the caller can handle signals: after
    /// `slice_ns`, or after a longer park, which a signal interrupts.
    #[inline]
    pub fn wait(&self, wait: &mut Wait, slice_ns: i64) -> Result<bool, Error> {
        match wait.goal {
            Goal::Read(id) | Goal::Reply(id) => self.wait_for_read(wait, id, slice_ns),
            _ => Ok(self.wait_if_imminent(wait)? || self.poll_until(wait, slice_ns)?),
        }
    }

    /// Reads the link, and parks until a sender wakes it.
    #[inline]
    pub(super) fn poll_until(&self, wait: &mut Wait, slice_ns: i64) -> Result<bool, Error> {
        let (mut link, start_ns, mut park) = (self.lock()?, self.now_ns(), Duration::ZERO);
        link.transport.forget_polls();
        loop {
            let now_ns = self.now_ns();
            if wait.check(&mut link, now_ns)? {
                return Ok(true);
            }
            if (now_ns - start_ns).max(park.as_nanos() as i64) >= slice_ns {
                return Ok(false);
            }
            let limit_ns = if link.has_unsent() { (now_ns - start_ns).max(PARK_MIN_NS) } else { PARK_MAX_NS };
            (link, park) = self.park(link, wait.recheck_ns(now_ns).min(limit_ns), now_ns)?;
        }
    }

    /// Parks without the lock. Returns it, and the time for which the park would have lasted without a wake-up.
    fn park<'a>(&'a self, mut link: Guard<'a>, timeout_ns: i64, now_ns: i64) -> Result<(Guard<'a>, Duration), Error> {
        let turn = &self.0.turn;
        if link.0.waiters.is_word_taken {
            let (park, seen) = (link.0.before_park(timeout_ns, now_ns), turn.load(Ordering::Relaxed));
            link.0.waiters.has_queue = true;
            drop(link);
            if !park.is_zero() {
                futex_wait(turn, seen, park);
            }
            return Ok((self.lock()?, park));
        }
        let sockets = link.transport.sockets();
        let word = link.transport.with_futex_word(|word| {
            if sockets.is_some() {
                SocketParker::announce(word);
            } else {
                announce_park(word);
            }
            ptr::from_ref(word)
        });
        let park = link.0.before_park(timeout_ns, now_ns);
        link.0.waiters.is_word_taken = true;
        link.0.waiters.sockets.clone_from(&sockets);
        drop(link);
        match (sockets, word) {
            _ if park.is_zero() => {}
            (Some(sockets), _) => sockets.park(park),
            (_, Some(word)) => wait_for_sender(word, park), // it may be unmapped meanwhile, which the kernel tolerates
            _ => std::thread::sleep(park),
        }
        let mut guard = self.lock()?;
        let State { link, waiters, .. } = &mut *guard.0;
        (waiters.is_word_taken, waiters.sockets) = (false, None);
        waiters.wake(link);
        if std::mem::take(&mut waiters.has_queue) {
            turn.fetch_add(1, Ordering::Relaxed);
            futex_wake(turn, i32::MAX);
        }
        Ok((guard, park))
    }

    /// Busy-waits for up to `BUSY_WAIT_NS` if a response is imminent. Returns true if the wait is over.
    #[inline]
    pub fn wait_if_imminent(&self, wait: &mut Wait) -> Result<bool, Error> {
        let start_ns = self.now_ns();
        loop {
            let (mut link, now_ns) = (self.lock()?, self.now_ns());
            if now_ns - start_ns >= BUSY_WAIT_NS || !link.is_imminent(wait) {
                return Ok(false);
            }
            if wait.check(&mut link, now_ns)? {
                return Ok(true);
            }
            drop(link);
            std::thread::yield_now(); // the node may have been woken on this core
        }
    }
}

impl Guard<'_> {
    /// Returns true if the wait is likely to end within microseconds: it is for the only pending response, and the node
    /// is `relaxed`.
    #[inline]
    fn is_imminent(&self, wait: &Wait) -> bool {
        let Goal::Response(slot, reservation) = wait.goal else { return false };
        let session = self.session(slot);
        let is_relaxed = session.logon().is_ok_and(|logon| logon.relaxed_epoch != 0);
        is_relaxed && session.is_logged_on() && session.acked_through() == Ok(reservation.number() - 1)
    }

    /// Returns a descriptor that becomes readable after [`Guard::arm`], when a wait may be over.
    pub fn fd(&mut self) -> Result<RawFd, Error> {
        self.transport.fd()
    }

    /// Ends the parks of the threads that read the link, and makes the descriptor readable.
    pub fn wake(&mut self) {
        let State { link, waiters, .. } = &mut *self.0;
        waiters.is_armed = true;
        waiters.wake(link);
    }

    /// Makes the descriptor unreadable. Call it before checking the waits.
    pub fn clear(&mut self) {
        (self.0.waiters.is_armed, self.0.waiters.needs_polling) = (false, false);
        self.transport.clear();
    }

    /// Makes the descriptor readable when a wait may be over, or after `timeout_ns`. Check the waits once more
    /// afterwards. Returns false if there is no descriptor.
    pub fn arm(&mut self, timeout_ns: i64, now_ns: i64) -> bool {
        if self.transport.wakeup.is_none() {
            return false;
        }
        if !self.0.waiters.is_word_taken {
            self.transport.announce();
        }
        let mut timeout = self.0.before_park(timeout_ns, now_ns);
        self.0.waiters.needs_polling = timeout == POLL_MAX && self.is_quiet(now_ns);
        if self.0.waiters.needs_polling {
            timeout = Duration::from_nanos(timeout_ns as u64);
        }
        self.0.waiters.is_armed = true;
        self.transport.wakeup.as_ref().inspect(|wakeup| wakeup.set_timeout(timeout)).is_some()
    }
}
