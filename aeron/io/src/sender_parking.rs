//! Parking for a media driver with sockets. A publisher in any process can wake the driver.
//!
//! Such a driver waits on descriptors, so a futex cannot wake it. It announces its park in a counter instead, and the
//! first publisher that sees the announcement writes a byte to a FIFO in the driver's directory. Waking is optional, so
//! the parks stay short.

use crate::parking::{PARKED, RUNNING, announce_park, find_counter};
use crate::sys::{aeron_context, aeron_context_get_dir, aeron_t};
use std::ffi::{CStr, OsStr};
use std::fs::File;
use std::io::Write;
use std::os::fd::RawFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileTypeExt, OpenOptionsExt};
use std::path::Path;
use std::ptr;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering, fence};
use std::time::Duration;

/// Type of the driver's counter, and the name of its FIFO. `../c/driver_idle.c` creates both.
const COUNTER_TYPE_ID: i32 = 5306;
const FIFO_NAME: &str = "sender-wakeup";

/// Idle cycles in which a driver yields if its publishers do not wake it. Publishers often respond at once.
const YIELDS: u32 = 30;
const PARK_MIN: Duration = Duration::from_micros(8);
const WOKEN_PARK_MIN: Duration = Duration::from_micros(125);
const PARK_MAX: Duration = Duration::from_millis(1);
/// After a wake-up, the driver relies on being woken for this many parks, which outlast a heartbeat interval.
const WOKEN_PARKS: u32 = 2_000;

/// The driver's side; `seriatim_sender_parker_t` in C, which owns the counter and the descriptors.
#[repr(C)]
pub struct SenderParker<'a> {
    counter: &'a AtomicI64,
    /// The receiver's epoll descriptor, which is readable when data has arrived.
    data_fd: RawFd,
    /// The sender's epoll descriptor, which is readable when a status message or a NAK has arrived.
    control_fd: RawFd,
    /// The non-blocking wake-up FIFO. With -1, which `ppoll` ignores, no publisher can end a park.
    fifo_fd: RawFd,
    /// Counts down from [`WOKEN_PARKS`].
    woken_parks: u32,
    /// True if `control_fd` was readable at the end of the last park.
    is_control_ready: bool,
}

impl SenderParker<'_> {
    /// Idles a driver that has had no work for `idle_cycles`, and returns the updated count.
    pub fn idle(&mut self, idle_cycles: u32) -> u32 {
        let (yields, park_min) = if self.woken_parks > 0 { (0, WOKEN_PARK_MIN) } else { (YIELDS, PARK_MIN) };
        if announce_park(self.counter) {
            return idle_cycles; // an earlier publisher could not see the announcement, so the driver polls once more
        }
        match idle_cycles.checked_sub(yields) {
            None => std::thread::yield_now(),
            Some(parks) => self.park((park_min * (1 << parks.min(10))).min(PARK_MAX)),
        }
        idle_cycles.saturating_add(1)
    }

    /// Waits for a datagram, a publisher or the timeout.
    fn park(&mut self, timeout: Duration) {
        let mut fds = [self.data_fd, self.control_fd, self.fifo_fd].map(|fd| libc::pollfd {
            fd,
            events: libc::POLLIN,
            revents: 0,
        });
        let timeout = libc::timespec { tv_sec: timeout.as_secs() as _, tv_nsec: timeout.subsec_nanos().into() };
        // SAFETY: the length is that of `fds`, and all pointers outlive the call. An early return is harmless.
        unsafe { libc::ppoll(fds.as_mut_ptr(), fds.len() as _, &raw const timeout, ptr::null()) };
        let [_, is_control_ready, is_woken] = fds.map(|fd| fd.revents != 0);
        self.woken_parks = if is_woken { WOKEN_PARKS } else { self.woken_parks.saturating_sub(1) };
        if is_woken {
            let mut bytes = [0_u8; 4_096];
            // SAFETY: the length is that of `bytes`.
            unsafe { libc::read(self.fifo_fd, bytes.as_mut_ptr().cast(), bytes.len()) };
        }
        self.is_control_ready = is_control_ready;
    }
}

/// A publisher's handle for waking its driver.
#[derive(Clone)]
pub struct SenderWaker {
    counter: *const AtomicI64,
    fifo: Arc<File>,
}

impl SenderWaker {
    /// Opens the waker of the client's driver; `None` if that driver has no FIFO parking. A driver with FIFO parking
    /// also wakes its subscribers.
    ///
    /// # Safety
    /// `client` is open, and stays allocated while the result or a clone of it is used.
    pub unsafe fn open(client: *mut aeron_t) -> Option<Self> {
        // SAFETY: the client is open, and its context holds a NUL-terminated path.
        let (counter, dir) = unsafe {
            (find_counter(client, COUNTER_TYPE_ID)?, CStr::from_ptr(aeron_context_get_dir(aeron_context(client))))
        };
        // Opened for reading too, so that a write after the driver's exit raises no SIGPIPE.
        let path = Path::new(OsStr::from_bytes(dir.to_bytes())).join(FIFO_NAME);
        let fifo = File::options().read(true).write(true).custom_flags(libc::O_NONBLOCK | libc::O_NOFOLLOW).open(path);
        let fifo = fifo.ok().filter(|fifo| fifo.metadata().is_ok_and(|metadata| metadata.file_type().is_fifo()))?;
        Some(Self { counter, fifo: Arc::new(fifo) })
    }

    /// Wakes the driver if it is parked, so that it sends what this thread has published.
    #[inline]
    pub fn wake(&self) {
        fence(Ordering::SeqCst);
        // SAFETY: the client keeps the counter mapped, as `open` requires.
        let counter = unsafe { &*self.counter };
        if counter.load(Ordering::Relaxed) == PARKED && counter.swap(RUNNING, Ordering::Relaxed) == PARKED {
            (&*self.fifo).write_all(&[0]).ok(); // a full FIFO wakes the driver too
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{SenderParker, SenderWaker};
    use std::io::pipe;
    use std::net::UdpSocket;
    use std::os::fd::{AsRawFd, OwnedFd};
    use std::sync::Arc;
    use std::sync::atomic::AtomicI64;
    use std::time::{Duration, Instant};

    #[test]
    fn a_publisher_a_datagram_and_a_status_message_each_end_a_park() {
        let (counter, (reader, writer)) = (AtomicI64::default(), pipe().expect("a pipe opens"));
        let sockets = [(); 2].map(|()| UdpSocket::bind("127.0.0.1:0").expect("loopback exists"));
        let ([data_fd, control_fd], fifo_fd) = (sockets.each_ref().map(AsRawFd::as_raw_fd), reader.as_raw_fd());
        let mut parker =
            SenderParker { counter: &counter, data_fd, control_fd, fifo_fd, woken_parks: 0, is_control_ready: false };
        let waker = SenderWaker { counter: &raw const counter, fifo: Arc::new(OwnedFd::from(writer).into()) };
        assert_eq!(parker.idle(0), 0, "the first call only announces the park");
        let mut times_out = |timeout| {
            let start = Instant::now();
            parker.park(timeout);
            start.elapsed() >= timeout
        };
        waker.wake();
        assert!(!times_out(Duration::from_secs(20)));
        waker.wake();
        assert!(times_out(Duration::from_millis(5)), "one announcement gets one wake-up");
        for socket in sockets.each_ref() {
            socket.send_to(b"frame", socket.local_addr().expect("it is bound")).expect("loopback delivers");
            assert!(!times_out(Duration::from_secs(20)));
            socket.recv(&mut [0; 8]).expect("the datagram is there");
        }
    }
}
