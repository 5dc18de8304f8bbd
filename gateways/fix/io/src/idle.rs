//! The idle strategy of the order entry loop. Client input wakes the parked thread. Parks are shorter after recent
//! work.

use gateways_io::park::wait_readable;
use std::os::fd::RawFd;
use std::time::Duration;

const SPINS: u32 = 50;
const YIELDS: u32 = 50;
/// A response from the venue is likely for this long after the last work.
const RESPONSE_WINDOW_NS: i64 = 5_000_000;
const PARK: Duration = Duration::from_micros(20);
/// Kept short because the venue cannot wake a thread that waits on sockets.
const PARK_MAX: Duration = Duration::from_millis(1);

/// Backs off from spinning to yielding to waiting on the sockets.
#[derive(Default)]
pub struct SocketIdleStrategy {
    idle_cycles: u32,
    last_work_ns: i64,
}

impl SocketIdleStrategy {
    /// Ends a duty cycle, idling if it did no work. `sockets` becomes readable when any socket is ready.
    pub fn after(&mut self, has_worked: bool, now_ns: i64, sockets: RawFd) {
        if has_worked {
            (self.idle_cycles, self.last_work_ns) = (0, now_ns);
            return;
        }
        self.idle_cycles = self.idle_cycles.saturating_add(1);
        if self.idle_cycles < SPINS {
            std::hint::spin_loop();
        } else if self.idle_cycles < SPINS + YIELDS {
            std::thread::yield_now();
        } else {
            wait_readable(sockets, if now_ns - self.last_work_ns < RESPONSE_WINDOW_NS { PARK } else { PARK_MAX });
        }
    }
}
