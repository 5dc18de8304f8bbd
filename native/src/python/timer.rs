//! `seriatim._core.timer`: a timer descriptor that paces polling.

use pyo3::prelude::*;

#[pymodule(submodule)]
pub mod timer {
    use pyo3::prelude::*;
    use std::io;
    use std::os::fd::{AsRawFd, FromRawFd, OwnedFd, RawFd};

    /// The delay after work. Zero would disarm the timer.
    const AT_ONCE_NS: u32 = 1;
    /// While the poller is idle, the delay doubles between these bounds.
    const IDLE_MIN_NS: u32 = 50_000;
    const IDLE_MAX_NS: u32 = 1_000_000;

    /// A timerfd that paces the polls of a source that has no readiness notification.
    #[pyclass(module = "seriatim._core.timer")]
    struct PollTimer {
        fd: OwnedFd,
        delay_ns: u32,
    }

    #[pymethods]
    impl PollTimer {
        #[new]
        fn new() -> io::Result<Self> {
            // SAFETY: `timerfd_create` takes no pointers, and a descriptor that it returns has no other owner.
            let fd = unsafe {
                match libc::timerfd_create(libc::CLOCK_MONOTONIC, libc::TFD_CLOEXEC | libc::TFD_NONBLOCK) {
                    ..0 => return Err(io::Error::last_os_error()),
                    fd => OwnedFd::from_raw_fd(fd),
                }
            };
            let mut timer = Self { fd, delay_ns: AT_ONCE_NS };
            timer.rearm(true);
            Ok(timer)
        }

        fn fileno(&self) -> RawFd {
            self.fd.as_raw_fd()
        }

        fn rearm(&mut self, has_worked: bool) {
            self.delay_ns = if has_worked { AT_ONCE_NS } else { (2 * self.delay_ns).clamp(IDLE_MIN_NS, IDLE_MAX_NS) };
            let after = |nanoseconds: u32| libc::timespec { tv_sec: 0, tv_nsec: nanoseconds.into() };
            let setting = libc::itimerspec { it_interval: after(0), it_value: after(self.delay_ns) };
            // SAFETY: `setting` outlives the call, which cannot fail for a valid timer and time.
            unsafe { libc::timerfd_settime(self.fileno(), 0, &raw const setting, std::ptr::null_mut()) };
        }
    }
}
