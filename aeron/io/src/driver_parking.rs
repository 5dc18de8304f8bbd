//! The idle strategy of a media driver without sockets, and the means for a node in the same process to wake it.
//!
//! Over shared memory no message passes through a driver: it only creates streams and advances publication limits. The
//! current limit leaves a publisher space for thousands of orders, so a driver without sockets parks at once, and a
//! node wakes it only when there is a backlog. For a driver with sockets see [`crate::sender_parking`].

use crate::idle::BACKLOG_WORK;
use crate::parking::{futex_wait, futex_wake};
use std::sync::atomic::{AtomicI64, AtomicUsize, Ordering};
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

static NODES: AtomicUsize = AtomicUsize::new(0);
static PARKED: AtomicUsize = AtomicUsize::new(0);
/// Number of wake-ups so far; also the futex word.
static WAKES: AtomicI64 = AtomicI64::new(0);

/// Idles a driver that has had no work for `idle_cycles`, and returns the updated count.
pub fn idle_driver(idle_cycles: u32) -> u32 {
    if idle_cycles < SHORT_PARKS {
        std::thread::sleep(short_park(idle_cycles));
    } else if park(if NODES.load(Ordering::Relaxed) > 0 { PARK_WITH_NODE } else { PARK }) {
        return 0;
    }
    idle_cycles.saturating_add(1)
}

fn short_park(idle_cycles: u32) -> Duration {
    (SHORT_PARK_MIN * (1 << idle_cycles.min(10))).min(SHORT_PARK_MAX)
}

/// Parks a driver without sockets. Returns true if a node woke it early.
fn park(timeout: Duration) -> bool {
    let seen = WAKES.load(Ordering::SeqCst);
    PARKED.fetch_add(1, Ordering::SeqCst);
    futex_wait(&raw const WAKES, seen, timeout);
    PARKED.fetch_sub(1, Ordering::SeqCst);
    WAKES.load(Ordering::Relaxed) != seen
}

/// A node's handle for waking the drivers of its process.
pub struct DriverWaker(());

impl DriverWaker {
    /// Registers a node. Drivers park for longer while one is registered.
    #[expect(clippy::new_without_default, reason = "registering is a side effect")]
    pub fn new() -> Self {
        NODES.fetch_add(1, Ordering::Relaxed);
        Self(())
    }

    /// Wakes the drivers as needed after a duty cycle that has done `work`.
    #[inline]
    pub fn after(&self, work: usize) {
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
}

impl Drop for DriverWaker {
    fn drop(&mut self) {
        NODES.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::{DriverWaker, PARK_WITH_NODE, PARKED, SHORT_PARKS, park, short_park};
    use std::sync::atomic::Ordering;

    #[test]
    fn short_parks_double_up_to_their_limit() {
        let parks_us = [0, 1, 2, 3, 4, SHORT_PARKS - 1].map(|cycles| short_park(cycles).as_micros());
        assert_eq!(parks_us, [100, 200, 400, 800, 800, 800]);
    }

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
}
