//! Parking across processes: a thread announces in shared memory that it is parked, and senders wake it.
//!
//! The futex word is the value of an Aeron counter, which every client of a driver has mapped. Waking is optional:
//! [`crate::images`] limits the parks of a thread whose senders do not wake it.

use crate::counters::Counters;
use crate::invoker::SocketParker;
use crate::sys::aeron_t;
use std::ptr;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering, fence};
use std::time::Duration;

/// Type of the counters that are futex words. An Aeron client has one, for the thread that polls all its streams.
pub const FUTEX_WORD_TYPE_ID: i32 = 5304;

pub(crate) const RUNNING: i64 = 0;
/// State of a parked thread that any sender may wake. No other counter holds this value, so a stale pointer to a freed
/// word never causes a write to the counter that reuses its slot.
pub(crate) const PARKED: i64 = i64::from_le_bytes(*b"asleep !");
/// Like [`PARKED`], for a thread that waits on the word's FIFO: see [`crate::wakeup_fifo`].
pub(crate) const PARKED_ON_FIFO: i64 = i64::from_le_bytes(*b"on fifo!");
/// State of a parked thread that only its own process wakes: there is a backlog, and the producers should not pay for
/// wake-ups.
const PARKED_LOCAL: i64 = i64::from_le_bytes(*b"resting!");
/// State of a thread in a blocking call. Senders wake its relief thread, whose futex is the upper half of the word.
pub(crate) const BLOCKED: i64 = i64::from_le_bytes(*b"blocked!");

/// The parking side of a futex word, owned by the thread that parks.
pub struct Parker {
    word: *const AtomicI64,
    /// The word of a thread without a counter, which only its own process can wake.
    _private_word: Option<Box<AtomicI64>>,
    state: i64,
    sockets: Option<Arc<SocketParker>>,
}

impl Parker {
    /// Parks on the value of `counter`, which must outlive the parker, or on a private word if that is null.
    pub fn new(counter: *const AtomicI64) -> Self {
        let private_word = counter.is_null().then(Box::<AtomicI64>::default);
        let word = private_word.as_deref().map_or(counter, ptr::from_ref);
        Self { word, _private_word: private_word, state: RUNNING, sockets: None }
    }

    /// Makes the thread receive for its embedded driver while it is parked. Call it before [`Parker::unparker`].
    #[must_use]
    pub fn with_sockets(self, sockets: Option<Arc<SocketParker>>) -> Self {
        Self { sockets, ..self }
    }

    /// Returns a handle that wakes this thread. It must not outlive the futex word.
    pub fn unparker(&self) -> Unparker {
        Unparker(self.word, self.sockets.clone())
    }

    /// Parks for `timeout` or until woken. The first call only announces the park and returns: the caller must poll
    /// once more, because an earlier sender could not see the announcement.
    pub fn park(&mut self, timeout: Duration) {
        let receives = self.sockets.as_deref().is_some_and(SocketParker::is_available);
        self.park_as(if receives { PARKED_ON_FIFO } else { PARKED }, timeout);
    }

    /// Like [`Parker::park`], but other processes do not wake the thread.
    pub fn park_local(&mut self, timeout: Duration) {
        self.park_as(PARKED_LOCAL, timeout);
    }

    /// Marks the thread as running.
    #[inline]
    pub fn set_running(&mut self) {
        if self.state != RUNNING {
            self.state = RUNNING;
            self.word().store(RUNNING, Ordering::Relaxed);
        }
    }

    fn park_as(&mut self, parked: i64, timeout: Duration) {
        if self.state != parked || self.word().load(Ordering::Relaxed) != parked {
            self.state = parked;
            announce(self.word(), parked);
        } else if let Some(sockets) = self.sockets.as_ref().filter(|_| parked == PARKED_ON_FIFO) {
            sockets.park(timeout);
        } else {
            futex_wait(self.word, parked, timeout);
        }
    }

    fn word(&self) -> &AtomicI64 {
        // SAFETY: the word is either `_private_word` or a counter that outlives the parker, as `new` requires.
        unsafe { &*self.word }
    }
}

/// The waking side of a futex word.
#[derive(Clone)]
pub struct Unparker(*const AtomicI64, Option<Arc<SocketParker>>);

// SAFETY: every constructor of an `Unparker` requires that the atomic outlives the unparker.
unsafe impl Send for Unparker {}
// SAFETY: all access through the pointer is atomic.
unsafe impl Sync for Unparker {}

impl Unparker {
    /// Creates the waking side of `word`.
    ///
    /// # Safety
    /// `word` outlives the result.
    pub unsafe fn new(word: *const AtomicI64) -> Self {
        Self(word, None)
    }

    /// Wakes the thread after a send.
    #[inline]
    pub fn unpark(&self) {
        fence(Ordering::SeqCst); // a thread that parks now sees the message, or is seen parked
        if let state @ (PARKED | PARKED_ON_FIFO | BLOCKED) = self.word().load(Ordering::Relaxed) {
            self.wake(state);
        }
    }

    /// Wakes the thread from within its own process, whichever way it parked.
    pub fn unpark_local(&self) {
        fence(Ordering::SeqCst);
        let state = self.word().load(Ordering::Relaxed);
        if state != RUNNING {
            self.wake(state);
        }
    }

    /// Directs the next wake-up to [`Unparker::park_relief`]. Poll once more afterwards, as with [`Parker::park`].
    pub fn announce_blocked(&self) {
        announce(self.word(), BLOCKED);
    }

    /// Withdraws [`Unparker::announce_blocked`]. A parked relief thread stays parked, ready for the next announcement.
    pub fn announce_running(&self) {
        self.word().store(RUNNING, Ordering::Relaxed);
    }

    /// Parks a relief thread for at most `timeout`, unless the announcement has been taken or withdrawn.
    pub fn park_relief(&self, timeout: Duration) {
        wait_on(upper_half(self.0), (BLOCKED >> 32) as u32, timeout);
    }

    #[cold]
    fn wake(&self, parked: i64) {
        if self.word().compare_exchange(parked, RUNNING, Ordering::SeqCst, Ordering::Relaxed).is_ok() {
            match (parked, &self.1) {
                (PARKED_ON_FIFO, Some(sockets)) => sockets.unpark(),
                (BLOCKED, _) => wake_relief(self.0),
                _ => futex_wake(self.0, 1),
            }
        }
    }

    #[inline]
    fn word(&self) -> &AtomicI64 {
        // SAFETY: the word outlives the unparker.
        unsafe { &*self.0 }
    }
}

/// Finds the value of the first counter of this type.
///
/// # Safety
/// `client` is open.
pub(crate) unsafe fn find_counter(client: *mut aeron_t, type_id: i32) -> Option<*const AtomicI64> {
    // SAFETY: `client` is open.
    let counters = unsafe { Counters::new(client) };
    counters.of_type(type_id).next().map(|id| &raw const counters.get(id).value)
}

/// Announces a park on behalf of the word's owner. Returns true if the park was not announced yet: the owner must then
/// poll once more, as with [`Parker::park`].
pub fn announce_park(word: &AtomicI64) -> bool {
    announce(word, PARKED)
}

/// Sets the word's state, and returns true if that has changed it.
pub(crate) fn announce(word: &AtomicI64, state: i64) -> bool {
    let previous = word.swap(state, Ordering::Relaxed);
    fence(Ordering::SeqCst); // on Arm, the plain loads of the next poll could pass even a `SeqCst` swap
    previous != state
}

/// Waits on behalf of the word's owner, until a sender wakes it or `timeout` passes.
pub fn wait_for_sender(word: *const AtomicI64, timeout: Duration) {
    futex_wait(word, PARKED, timeout);
}

/// Waits while the word holds `expected`, for at most `timeout`.
pub fn futex_wait(word: *const AtomicI64, expected: i64, timeout: Duration) {
    wait_on(lower_half(word), expected as u32, timeout);
}

/// Wakes up to `count` threads that wait on the word.
pub fn futex_wake(word: *const AtomicI64, count: i32) {
    wake_on(lower_half(word), count);
}

pub(crate) fn wake_relief(word: *const AtomicI64) {
    wake_on(upper_half(word), 1);
}

fn wait_on(futex: *const u32, expected: u32, timeout: Duration) {
    let timeout = libc::timespec { tv_sec: timeout.as_secs() as _, tv_nsec: timeout.subsec_nanos().into() };
    // SAFETY: the kernel validates the address, and `timeout` outlives the call. Spurious returns are harmless.
    unsafe { libc::syscall(libc::SYS_futex, futex, libc::FUTEX_WAIT, expected, &raw const timeout) };
}

fn wake_on(futex: *const u32, count: i32) {
    // SAFETY: the kernel validates the address and does not write to it.
    unsafe { libc::syscall(libc::SYS_futex, futex, libc::FUTEX_WAKE, count) };
}

fn upper_half(word: *const AtomicI64) -> *const u32 {
    word.cast::<u32>().wrapping_add(usize::from(cfg!(target_endian = "little")))
}

/// Returns the address of the word's low 32 bits, which are the futex.
pub(crate) fn lower_half(word: *const AtomicI64) -> *const u32 {
    word.cast::<u32>().wrapping_add(usize::from(cfg!(target_endian = "big")))
}

#[cfg(test)]
mod tests {
    use super::{PARKED, PARKED_LOCAL, Parker, RUNNING, Unparker};
    use std::ptr;
    use std::sync::atomic::{AtomicI64, Ordering};
    use std::time::{Duration, Instant};

    const TIMEOUT: Duration = Duration::from_secs(20);

    /// Parks a thread, waits for its announcement, and returns how long it stayed parked after `wake`.
    fn time_to_wake(park: fn(&mut Parker, Duration), wake: impl FnOnce(&Unparker)) -> Duration {
        let word = AtomicI64::new(RUNNING);
        std::thread::scope(|scope| {
            let sleeper = scope.spawn(|| {
                let mut parker = Parker::new(&raw const word);
                park(&mut parker, TIMEOUT); // only announces
                park(&mut parker, TIMEOUT);
                Instant::now()
            });
            while word.load(Ordering::Relaxed) == RUNNING {
                std::hint::spin_loop();
            }
            let start = Instant::now();
            wake(&Unparker(&raw const word, None));
            sleeper.join().expect("the parked thread does not panic") - start
        })
    }

    #[test]
    fn a_sender_wakes_a_parked_thread() {
        assert!(time_to_wake(Parker::park, Unparker::unpark) < TIMEOUT / 2);
        assert!(time_to_wake(Parker::park, Unparker::unpark_local) < TIMEOUT / 2);
    }

    #[test]
    fn only_its_own_process_wakes_a_locally_parked_thread() {
        let slept = time_to_wake(Parker::park_local, |sleeper| {
            sleeper.unpark();
            // SAFETY: the word outlives this closure.
            assert_eq!(unsafe { &*sleeper.0 }.load(Ordering::Relaxed), PARKED_LOCAL);
            sleeper.unpark_local();
        });
        assert!(slept < TIMEOUT / 2);
    }

    #[test]
    fn the_first_park_returns_at_once_so_that_the_caller_polls_again() {
        let mut parker = Parker::new(ptr::null());
        let start = Instant::now();
        parker.park(TIMEOUT);
        parker.set_running();
        parker.park(TIMEOUT);
        assert!(start.elapsed() < TIMEOUT / 2);
    }

    #[test]
    fn a_counter_that_reuses_the_slot_of_a_futex_word_is_not_modified() {
        for value in [RUNNING, 1, -1, i64::MAX, PARKED + 1] {
            let counter = AtomicI64::new(value);
            Unparker(&raw const counter, None).unpark();
            assert_eq!(counter.into_inner(), value);
        }
    }
}
