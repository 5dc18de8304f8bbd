//! A descriptor for event loops, which is readable when a sender or another thread wakes it, or at a deadline.
//!
//! Its owner calls [`WakeupFd::clear`] and [`WakeupFd::announce`], polls its streams until they are empty, calls
//! [`WakeupFd::set_timeout`], and waits. The descriptor outlives the Aeron clients that it is attached to.

use crate::counters::Counters;
use crate::images::POLL_MAX;
use crate::parking::PARKED_ON_FIFO;
use crate::sys::{aeron_client_id, aeron_t};
use crate::wakeup_fifo::{self, driver_dir};
use std::fs::File;
use std::io::{self, Read, Write};
use std::os::fd::{AsRawFd, FromRawFd, RawFd};
use std::ptr;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering, fence};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// Longer timeouts count as none.
const TIMEOUT_MAX: Duration = Duration::from_secs(365 * 24 * 3_600);
/// The timer is not set again for a deadline that has moved by less than this fraction of the timeout.
const TIMER_PRECISION: u32 = 128;

/// An epoll descriptor over a FIFO for senders, an eventfd for other threads, and a timerfd.
pub struct WakeupFd {
    epoll: File,
    event: File,
    timer: File,
    /// True if the eventfd is readable, or about to be.
    is_woken: AtomicBool,
    /// Only the owner locks this.
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    fifo: Option<File>,
    /// True if senders cannot wake the attached client, for lack of a futex word or a FIFO.
    must_poll: bool,
    deadline: Option<Instant>,
}

impl WakeupFd {
    /// Creates a descriptor that is not attached to a client.
    pub fn new() -> io::Result<Self> {
        // SAFETY: these calls take no pointers, and a descriptor that they return has no other owner.
        let (epoll, event, timer) = unsafe {
            let own = |fd| if fd < 0 { Err(io::Error::last_os_error()) } else { Ok(File::from_raw_fd(fd)) };
            (
                own(libc::epoll_create1(libc::EPOLL_CLOEXEC))?,
                own(libc::eventfd(0, libc::EFD_CLOEXEC | libc::EFD_NONBLOCK))?,
                own(libc::timerfd_create(libc::CLOCK_MONOTONIC, libc::TFD_CLOEXEC | libc::TFD_NONBLOCK))?,
            )
        };
        let wakeup = Self { epoll, event, timer, is_woken: AtomicBool::new(false), state: Mutex::default() };
        wakeup.control(libc::EPOLL_CTL_ADD, &wakeup.event)?;
        wakeup.control(libc::EPOLL_CTL_ADD, &wakeup.timer)?;
        Ok(wakeup)
    }

    /// Returns the descriptor.
    pub fn fd(&self) -> RawFd {
        self.epoll.as_raw_fd()
    }

    /// Listens to the FIFO of this client's futex word, in place of an earlier one.
    ///
    /// # Safety
    /// `client` is open.
    pub unsafe fn attach(&self, client: *mut aeron_t) {
        self.detach();
        // SAFETY: the client is open.
        let (dir, id) = unsafe { (driver_dir(client), Counters::new(client).futex_word(aeron_client_id(client))) };
        let (fifo, mut state) = (id.and_then(|id| wakeup_fifo::create(&dir, id).ok()), self.state());
        state.fifo = fifo.filter(|fifo| self.control(libc::EPOLL_CTL_ADD, fifo).is_ok());
        state.must_poll = state.fifo.is_none();
    }

    /// Stops listening to the FIFO, which passes to another client once this one is closed.
    pub fn detach(&self) {
        let mut state = self.state();
        state.must_poll = false;
        if let Some(fifo) = state.fifo.take() {
            self.control(libc::EPOLL_CTL_DEL, &fifo).ok(); // closing it is not enough if a forked child has a copy
        }
    }

    /// Makes the descriptor readable until the next [`Self::clear`]. Any thread may call this.
    pub fn wake(&self) {
        if !self.is_woken.swap(true, Ordering::SeqCst) {
            (&self.event).write_all(&1_u64.to_ne_bytes()).ok(); // the counter cannot overflow
        }
    }

    /// Consumes the wake-ups so far, and a timeout that has passed.
    pub fn clear(&self) {
        let consume = |mut file: &File| matches!(file.read(&mut [0; 64]), Ok(1..));
        if self.is_woken.load(Ordering::SeqCst) && consume(&self.event) {
            self.is_woken.swap(false, Ordering::SeqCst);
        }
        let mut state = self.state();
        state.fifo.as_ref().map(consume);
        if state.deadline.take_if(|deadline| *deadline <= Instant::now()).is_some() {
            self.set_timer(Duration::ZERO);
        }
    }

    /// Asks the next sender to write to the FIFO. `word` is the attached client's futex word.
    pub fn announce(&self, word: &AtomicI64) {
        if self.state().fifo.is_some() {
            word.store(PARKED_ON_FIFO, Ordering::Relaxed);
            fence(Ordering::SeqCst);
        }
    }

    /// Shortens a timeout if senders cannot make the descriptor readable.
    pub fn limit(&self, timeout: Duration) -> Duration {
        if self.state().must_poll { timeout.min(POLL_MAX) } else { timeout }
    }

    /// Makes the descriptor readable after `timeout`, in place of an earlier one. `Duration::MAX` means never.
    pub fn set_timeout(&self, timeout: Duration) {
        if timeout.is_zero() {
            return self.wake();
        }
        let timeout = self.limit(timeout);
        let mut state = self.state();
        let deadline = (timeout < TIMEOUT_MAX).then(|| Instant::now() + timeout);
        let is_set = match (state.deadline, deadline) {
            (Some(old), Some(new)) => old.max(new) - old.min(new) < (timeout / TIMER_PRECISION).min(POLL_MAX),
            (old, new) => old == new,
        };
        if !is_set {
            state.deadline = deadline;
            self.set_timer(deadline.map_or(Duration::ZERO, |_| timeout));
        }
    }

    /// Blocks until the descriptor is readable, or a signal arrives.
    pub fn wait(&self) {
        let mut event = libc::epoll_event { events: 0, u64: 0 };
        // SAFETY: there is space for one event.
        unsafe { libc::epoll_wait(self.fd(), &raw mut event, 1, -1) };
    }

    /// Starts the timer, or stops it if `timeout` is zero. Both make it unreadable.
    fn set_timer(&self, timeout: Duration) {
        let it_value = libc::timespec { tv_sec: timeout.as_secs() as _, tv_nsec: timeout.subsec_nanos().into() };
        let setting = libc::itimerspec { it_interval: libc::timespec { tv_sec: 0, tv_nsec: 0 }, it_value };
        // SAFETY: `setting` outlives the call, which cannot fail for a valid timer and time.
        unsafe { libc::timerfd_settime(self.timer.as_raw_fd(), 0, &raw const setting, ptr::null_mut()) };
    }

    fn control(&self, operation: i32, file: &File) -> io::Result<()> {
        let mut event = libc::epoll_event { events: libc::EPOLLIN as u32, u64: 0 };
        // SAFETY: `event` outlives the call.
        let result = unsafe { libc::epoll_ctl(self.fd(), operation, file.as_raw_fd(), &raw mut event) };
        if result < 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
