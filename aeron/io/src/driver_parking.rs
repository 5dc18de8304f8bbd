//! The idle strategy of a shared-mode media driver, and the means for a node in the same process to wake it.
//!
//! Over shared memory no message passes through a driver: it only creates streams and advances publication limits. The
//! current limit leaves a publisher space for thousands of orders, so a driver without sockets parks at once, and a
//! node wakes it only when there is a backlog. A driver with sockets waits for a datagram, or for a node that has
//! something to send. Publishers in other processes cannot wake it, so its parks stay short.

use crate::idle::BACKLOG_WORK;
use crate::parking::{futex_wait, futex_wake};
use std::os::fd::RawFd;
use std::ptr;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicUsize, Ordering, fence};
use std::time::Duration;

/// The first park after work: a node at full speed fills a stream's window of half a MiB in about 500 µs.
const SHORT_PARK_MIN: Duration = Duration::from_micros(100);
const SHORT_PARK_MAX: Duration = Duration::from_micros(800);
/// Short parks before the long ones begin: a fifth of a second, longer than any gap in active traffic.
const SHORT_PARKS: u32 = 250;
/// The long park while this process has no node to wake the driver.
const PARK: Duration = Duration::from_millis(2);
/// The long park while a node is registered, which wakes the driver when needed.
const PARK_WITH_NODE: Duration = Duration::from_millis(8);

/// Idle cycles in which a driver with sockets yields, unless a node wakes it. Its clients often respond at once.
const SOCKET_YIELDS: u32 = 30;
const SOCKET_PARK_MIN: Duration = Duration::from_micros(8);
const SOCKET_PARK_WITH_NODE_MIN: Duration = Duration::from_micros(125);
const SOCKET_PARK_MAX: Duration = Duration::from_millis(1);

static NODES: AtomicUsize = AtomicUsize::new(0);
static PARKED: AtomicUsize = AtomicUsize::new(0);
/// Number of wake-ups so far; also the futex word.
static WAKES: AtomicI64 = AtomicI64::new(0);

/// True if a driver with sockets may be waiting for [`SEND_EVENT`].
static IS_SENDER_PARKED: AtomicBool = AtomicBool::new(false);
/// An eventfd, or -1 if there is none, which `ppoll` ignores. Then a node cannot end a park.
// SAFETY: `eventfd` takes no pointers.
static SEND_EVENT: LazyLock<RawFd> =
    LazyLock::new(|| unsafe { libc::eventfd(0, libc::EFD_CLOEXEC | libc::EFD_NONBLOCK) });

/// Idles a driver that has had no work for `idle_cycles`, and returns the updated count. `sockets` is readable when a
/// datagram has arrived.
pub fn idle_driver(sockets: Option<RawFd>, idle_cycles: u32) -> u32 {
    let has_node = NODES.load(Ordering::Relaxed) > 0;
    let backoff = |min: Duration, doublings: u32, max: Duration| (min * (1 << doublings.min(10))).min(max);
    match sockets {
        None if idle_cycles < SHORT_PARKS => std::thread::sleep(backoff(SHORT_PARK_MIN, idle_cycles, SHORT_PARK_MAX)),
        None if park(if has_node { PARK_WITH_NODE } else { PARK }) => return 0,
        None => {}
        // A node that published before this announcement could not see it, so the driver must poll once more.
        Some(_) if has_node && !IS_SENDER_PARKED.swap(true, Ordering::SeqCst) => return idle_cycles,
        Some(fd) if has_node => wait_for_traffic(fd, backoff(SOCKET_PARK_WITH_NODE_MIN, idle_cycles, SOCKET_PARK_MAX)),
        Some(_) if idle_cycles < SOCKET_YIELDS => std::thread::yield_now(),
        Some(fd) => wait_for_traffic(fd, backoff(SOCKET_PARK_MIN, idle_cycles - SOCKET_YIELDS, SOCKET_PARK_MAX)),
    }
    idle_cycles.saturating_add(1)
}

/// Parks a driver without sockets. Returns true if a node woke it early.
fn park(timeout: Duration) -> bool {
    let seen = WAKES.load(Ordering::SeqCst);
    PARKED.fetch_add(1, Ordering::SeqCst);
    futex_wait(&raw const WAKES, seen, timeout);
    PARKED.fetch_sub(1, Ordering::SeqCst);
    WAKES.load(Ordering::Relaxed) != seen
}

/// Waits until a datagram has arrived, a node has something to send, or `timeout` has passed.
fn wait_for_traffic(sockets: RawFd, timeout: Duration) {
    let mut fds = [sockets, *SEND_EVENT].map(|fd| libc::pollfd { fd, events: libc::POLLIN, revents: 0 });
    let timeout = libc::timespec { tv_sec: timeout.as_secs() as _, tv_nsec: timeout.subsec_nanos().into() };
    // SAFETY: `fds` has two entries, and all pointers outlive their calls. An early return is harmless.
    unsafe {
        libc::ppoll(fds.as_mut_ptr(), 2, &raw const timeout, ptr::null());
        if fds[1].revents != 0 {
            libc::eventfd_read(*SEND_EVENT, &mut 0);
        }
    }
}

/// A node's handle for waking the drivers of its process.
pub struct DriverWaker(());

impl DriverWaker {
    /// Registers a node. Drivers park sooner and for longer while one is registered.
    #[expect(clippy::new_without_default, reason = "registering is a side effect")]
    pub fn new() -> Self {
        NODES.fetch_add(1, Ordering::Relaxed);
        Self(())
    }

    /// Wakes the drivers as needed after a duty cycle that has done `work`.
    #[inline]
    pub fn after(&self, work: usize) {
        if work > 0 {
            self.wake_sender();
        }
        if work >= BACKLOG_WORK {
            self.wake_for_backlog();
        }
    }

    /// Wakes the parked drivers without sockets, so that they advance publication limits.
    #[inline]
    fn wake_for_backlog(&self) {
        if PARKED.load(Ordering::Relaxed) > 0 {
            WAKES.fetch_add(1, Ordering::SeqCst);
            futex_wake(&raw const WAKES, i32::MAX);
        }
    }

    /// Wakes a parked driver with sockets, so that it sends what this thread has published.
    #[inline]
    fn wake_sender(&self) {
        fence(Ordering::SeqCst);
        if IS_SENDER_PARKED.load(Ordering::Relaxed) && IS_SENDER_PARKED.swap(false, Ordering::Relaxed) {
            // SAFETY: `eventfd_write` takes no pointers.
            unsafe { libc::eventfd_write(*SEND_EVENT, 1) };
        }
    }
}

impl Drop for DriverWaker {
    fn drop(&mut self) {
        NODES.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::{DriverWaker, IS_SENDER_PARKED, PARK_WITH_NODE, PARKED, idle_driver, park, wait_for_traffic};
    use std::net::UdpSocket;
    use std::os::fd::AsRawFd;
    use std::sync::atomic::Ordering;
    use std::time::{Duration, Instant};

    #[test]
    fn a_node_wakes_a_parked_driver() {
        let waker = DriverWaker::new();
        assert!(!park(PARK_WITH_NODE));
        let woken = std::thread::scope(|scope| {
            let driver = scope.spawn(|| (0..1_000).any(|_| park(PARK_WITH_NODE)));
            while !driver.is_finished() {
                if PARKED.load(Ordering::Relaxed) > 0 {
                    waker.wake_for_backlog();
                }
            }
            driver.join().expect("the driver thread does not panic")
        });
        assert!(woken);
    }

    #[test]
    fn a_driver_with_sockets_waits_only_until_there_is_something_to_send_or_receive() {
        let (waker, socket) = (DriverWaker::new(), UdpSocket::bind("127.0.0.1:0").expect("loopback exists"));
        let waits_out = |timeout| {
            let start = Instant::now();
            wait_for_traffic(socket.as_raw_fd(), timeout);
            start.elapsed() >= timeout
        };
        assert_eq!(idle_driver(Some(socket.as_raw_fd()), 0), 0, "the first call only announces the park");
        waker.wake_sender();
        assert!(!IS_SENDER_PARKED.load(Ordering::Relaxed));
        assert!(!waits_out(Duration::from_secs(20)));
        assert!(waits_out(Duration::from_millis(5)), "the event was consumed");
        socket.send_to(b"frame", socket.local_addr().expect("it is bound")).expect("loopback delivers");
        assert!(!waits_out(Duration::from_secs(20)));
    }
}
