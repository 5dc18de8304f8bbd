//! The system clocks, from which the I/O crates pass time to the pure cores.

use sequencer::node::steady_time::SteadyTime;
use std::time::{SystemTime, UNIX_EPOCH};

/// Returns nanoseconds since boot. This clock cannot be set, and keeps running while the machine is suspended.
#[inline]
pub fn steady_ns() -> i64 {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: `time` is writable. The call fails only for an unknown clock, and Linux has had this one since 2.6.39.
    unsafe { libc::clock_gettime(libc::CLOCK_BOOTTIME, &raw mut time) };
    time.tv_sec * 1_000_000_000 + time.tv_nsec
}

/// Returns nanoseconds since the Unix epoch, by the wall clock.
pub fn wall_ns() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_nanos() as i64
}

/// A node's time, which is monotonic and jumps only when the machine was suspended.
pub struct Clock(SteadyTime);

impl Clock {
    /// Starts at the wall clock's time, or at `earliest_ns` if that is later.
    pub fn start(earliest_ns: i64) -> Self {
        Self(SteadyTime::new(steady_ns(), wall_ns().max(earliest_ns)))
    }

    /// Returns nanoseconds since the Unix epoch.
    #[inline]
    pub fn now_ns(&self) -> i64 {
        self.0.at(steady_ns())
    }

    /// Slews towards the wall clock, which may have been stepped. Returns how far the wall clock is ahead.
    pub fn follow_wall(&mut self) -> i64 {
        self.0.follow(steady_ns(), wall_ns())
    }
}
