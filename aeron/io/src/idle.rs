//! A backoff idle strategy: spin, then yield, then park for exponentially longer.

use crate::parking::Parker;
use std::time::{Duration, Instant};

/// Idle cycles that spin, a few microseconds in all. Kept low because the sender may be waiting for this core.
const SPINS: u32 = 50;
/// Idle cycles that yield. Kept low because each is a system call and competes with the threads we wait for.
const YIELDS: u32 = 5;
const PARK_MIN: Duration = Duration::from_micros(2);
/// The shortest park if every sender wakes this loop. Shorter ones gain nothing then, and the timer of such a park
/// costs more time than the park lasts, especially on a virtual machine.
const WOKEN_PARK_MIN: Duration = Duration::from_micros(50);
/// A loop that was parked for longer than this does not spin after its next work: messages are too far apart.
const SPARSE_PARK: Duration = Duration::from_micros(200);
/// Work count in one duty cycle that indicates a backlog rather than a single awaited message.
pub const BACKLOG_WORK: usize = 256;
/// Number of parks after a backlog in a hot loop. A yielding loop looks busy to the scheduler, which then
/// leaves all producers on one core: parking raised throughput from 2.4 to 2.9 M commands/s.
const HOT_BACKLOG_PARKS: u32 = 200;
/// The same for other loops. It bridges the gaps of a steady backlog. After a single one, more would only take
/// processor time from a busy machine.
const BACKLOG_PARKS: u32 = 8;
const BACKLOG_PARK_MAX: Duration = Duration::from_micros(50);

/// The idle strategy of one event loop.
pub struct IdleStrategy {
    /// Park only after a backlog: lowest latency, at the cost of a core. The loop still yields, because the journal
    /// thread may be waiting for that core.
    hot: bool,
    park_min: Duration,
    park_max: Duration,
    idle_cycles: u32,
    /// The value of `idle_cycles` after work.
    first_idle_cycle: u32,
    park: Duration,
    /// True if a long [`IdleStrategy::park_once`] has preceded the next work.
    is_sparse: bool,
    /// Parks left from the last backlog.
    backlog_parks: u32,
    parker: Parker,
}

impl IdleStrategy {
    /// Creates a strategy. With `hot` it spins and yields while messages arrive singly; otherwise parks grow to
    /// `park_max`, and senders end them early.
    pub fn new(hot: bool, park_max: Duration, parker: Parker) -> Self {
        Self {
            hot,
            park_min: PARK_MIN,
            park_max,
            idle_cycles: 0,
            first_idle_cycle: 0,
            park: PARK_MIN,
            is_sparse: false,
            backlog_parks: 0,
            parker,
        }
    }

    /// Sets the longest park. `senders_wake` means that every sender wakes this loop, which raises the shortest park.
    pub fn park_up_to(&mut self, park_max: Duration, senders_wake: bool) {
        self.park_min = if senders_wake { WOKEN_PARK_MIN } else { PARK_MIN };
        self.park_max = park_max;
    }

    /// Skips the spins and yields before a park, unless the loop is hot. This suits a loop that waits for disks and
    /// networks: the response takes longer than any spin, and the threads that fetch it may need this core.
    pub fn park_at_once(&mut self) {
        self.first_idle_cycle = if self.hot { 0 } else { SPINS + YIELDS };
    }

    /// Skips the spins, but not the yields. This suits a loop whose responses wait for a disk: a spin saves nothing
    /// beside that, and delays a receiver that was woken on this core.
    pub fn yield_at_once(&mut self) {
        self.first_idle_cycle = SPINS;
    }

    /// Ends a duty cycle: resets the backoff if there was `work`, and idles otherwise.
    #[inline]
    pub fn after(&mut self, work: usize) {
        if work > 0 {
            self.parker.set_running();
            self.idle_cycles = if std::mem::take(&mut self.is_sparse) { SPINS + YIELDS } else { self.first_idle_cycle };
            self.park = PARK_MIN;
            if work >= BACKLOG_WORK {
                self.backlog_parks = if self.hot { HOT_BACKLOG_PARKS } else { BACKLOG_PARKS };
            }
        } else {
            self.idle_up_to(self.park_max);
        }
    }

    /// Returns true if the spins, the yields and the short parks after a backlog are over.
    #[inline]
    pub fn is_parking(&self) -> bool {
        !self.hot && self.backlog_parks == 0 && self.idle_cycles >= SPINS + YIELDS - 1
    }

    /// Parks without a backoff, in a loop that is woken for all of its input. See [`Parker::park`].
    pub fn park_once(&mut self, timeout: Duration) {
        let start = Instant::now();
        self.parker.park(timeout);
        self.is_sparse |= start.elapsed() > SPARSE_PARK;
        self.park = PARK_MIN;
    }

    /// Idles once, for at most `timeout`.
    #[inline]
    pub fn idle_up_to(&mut self, timeout: Duration) {
        self.idle_cycles = self.idle_cycles.saturating_add(1);
        if self.idle_cycles < SPINS {
            std::hint::spin_loop();
        } else if self.backlog_parks > 0 {
            self.backlog_parks -= 1;
            let park = self.next_park(PARK_MIN, BACKLOG_PARK_MAX);
            self.parker.park_local(park.min(timeout));
        } else if self.hot || self.idle_cycles < SPINS + YIELDS {
            std::thread::yield_now();
        } else {
            let park = self.next_park(self.park_min, self.park_max);
            self.parker.park(park.min(timeout));
        }
    }

    /// Returns the next park time, doubling it each time.
    fn next_park(&mut self, min: Duration, max: Duration) -> Duration {
        let park = self.park.max(min).min(max);
        self.park = (park * 2).min(max);
        park
    }
}
