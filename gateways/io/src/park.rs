//! Waiting on one socket, with a timeout finer than epoll's milliseconds.

use std::os::fd::RawFd;
use std::ptr;
use std::time::Duration;

/// Waits until a socket or poll descriptor is readable, for at most `timeout`, which must be under a second.
pub fn wait_readable(socket: RawFd, timeout: Duration) {
    let mut poll_fd = libc::pollfd { fd: socket, events: libc::POLLIN, revents: 0 };
    let timeout = libc::timespec { tv_sec: 0, tv_nsec: timeout.subsec_nanos().into() };
    // SAFETY: both structs outlive the call. Spurious returns are harmless.
    unsafe { libc::ppoll(&raw mut poll_fd, 1, &raw const timeout, ptr::null()) };
}
