//! A file descriptor that becomes readable when a sender wakes the link, for callers with an event loop.
//!
//! Senders wake a futex word ([`aeron_io::parking`]), but an event loop waits on descriptors. A helper thread waits on
//! the word and signals an eventfd.

use aeron_io::parking::{announce_park, futex_wake, wait_for_sender};
use client::error::Error;
use std::fs::File;
use std::io::{Read, Write};
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd, RawFd};
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;
use std::time::Duration;

/// Not every sender can wake the receiver, so the descriptor also fires after a timeout, which doubles until something
/// arrives.
const TIMEOUT_MIN: Duration = Duration::from_millis(1);
const TIMEOUT_MAX: Duration = Duration::from_millis(10);

/// The futex word of receivers that have no counter.
static PRIVATE_WORD: AtomicI64 = AtomicI64::new(0);

/// An eventfd that is signalled when a futex word is woken.
pub struct WakeupFd {
    shared: Arc<Shared>,
    thread: Option<JoinHandle<()>>,
    timeout: Duration,
    /// The word that the thread may be waiting on. It may be unmapped if the program exits without closing the link, so
    /// only the kernel accesses it through this pointer.
    word: *const AtomicI64,
}

struct Shared {
    /// An eventfd.
    file: File,
    /// True from `arm` until the eventfd is signalled.
    is_armed: AtomicBool,
    /// The thread holds this lock while it waits.
    task: Mutex<Task>,
    changed: Condvar,
}

enum Task {
    None,
    Wait(*const AtomicI64, Duration),
    End,
}

// SAFETY: only the kernel accesses the word through this pointer, and it tolerates an unmapped address.
unsafe impl Send for Task {}

impl WakeupFd {
    /// Creates the descriptor, unarmed, and starts its thread.
    pub fn new() -> Result<Self, Error> {
        let eventfd_error = |error: std::io::Error| Error::System(format!("cannot create a link's eventfd: {error}"));
        // SAFETY: `eventfd` takes no pointers.
        let fd = unsafe { libc::eventfd(0, libc::EFD_CLOEXEC | libc::EFD_NONBLOCK) };
        if fd < 0 {
            return Err(eventfd_error(std::io::Error::last_os_error()));
        }
        // SAFETY: `fd` was just created and has no other owner.
        let file = File::from(unsafe { OwnedFd::from_raw_fd(fd) });
        let (task, changed) = (Mutex::new(Task::None), Condvar::new());
        let shared = Arc::new(Shared { file, is_armed: AtomicBool::default(), task, changed });
        let waiter = Arc::clone(&shared);
        let thread = std::thread::Builder::new()
            .name("seriatim-wakeup".into())
            .spawn(move || waiter.run())
            .map_err(eventfd_error)?;
        Ok(Self { shared, thread: Some(thread), timeout: TIMEOUT_MIN, word: &raw const PRIVATE_WORD })
    }

    /// Returns the descriptor.
    pub fn fd(&self) -> RawFd {
        self.shared.file.as_raw_fd()
    }

    /// Clears the signal before the receiver polls.
    pub fn clear(&self) {
        (&self.shared.file).read_exact(&mut [0; 8]).ok(); // it may not have been signalled
    }

    /// Resets the timeout after something has arrived.
    pub fn reset_timeout(&mut self) {
        self.timeout = TIMEOUT_MIN;
    }

    /// Arms the descriptor on the receiver's futex word. The receiver must poll once more afterwards.
    pub fn arm(&mut self, word: *const AtomicI64) {
        if self.shared.is_armed.load(Ordering::Acquire) {
            return;
        }
        let word = if word.is_null() { &raw const PRIVATE_WORD } else { word };
        // SAFETY: the word is a static, or a counter that is open during this call.
        announce_park(unsafe { &*word });
        self.shared.is_armed.store(true, Ordering::Relaxed);
        *self.shared.task() = Task::Wait(word, self.timeout);
        self.shared.changed.notify_one();
        self.word = word;
        self.timeout = (self.timeout * 2).min(TIMEOUT_MAX);
    }
}

impl Drop for WakeupFd {
    fn drop(&mut self) {
        futex_wake(self.word, 1);
        *self.shared.task() = Task::End;
        self.shared.changed.notify_one();
        if let Some(thread) = self.thread.take() {
            thread.join().ok();
        }
    }
}

impl Shared {
    fn task(&self) -> MutexGuard<'_, Task> {
        self.task.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn run(&self) {
        let mut task = self.task();
        loop {
            match *task {
                Task::End => return,
                Task::None => task = self.changed.wait(task).unwrap_or_else(PoisonError::into_inner),
                Task::Wait(word, timeout) => {
                    wait_for_sender(word, timeout);
                    *task = Task::None;
                    drop(task);
                    self.signal();
                    task = self.task();
                }
            }
        }
    }

    /// Signals the eventfd. `is_armed` is cleared first, so a receiver that saw it set is always signalled afterwards.
    fn signal(&self) {
        self.is_armed.store(false, Ordering::Release);
        (&self.file).write_all(&1_u64.to_ne_bytes()).ok(); // the counter cannot overflow in practice
    }
}
