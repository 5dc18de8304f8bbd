//! The baseline for Aeron's Python bindings: the same messages moved by native threads alone.

use aeron_io::sys::AERON_PUBLICATION_BACK_PRESSURED;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

const SPINS_BEFORE_YIELD: u32 = 1_000;
/// A benchmark that moves nothing for this long has failed.
const STALL_TIMEOUT: Duration = Duration::from_secs(5);

/// Spins, and then yields to the driver, because there may be more spinning threads than cores.
struct SpinIdle {
    spins: u32,
    spins_before_yield: u32,
}

impl SpinIdle {
    fn new(spins_before_yield: u32) -> Self {
        Self { spins: 0, spins_before_yield }
    }

    fn idle(&mut self, work_count: u64) {
        if work_count > 0 {
            self.spins = 0;
            return;
        }
        self.spins = self.spins.wrapping_add(1);
        if self.spins > self.spins_before_yield {
            std::thread::yield_now();
        }
    }
}

/// A publication and its subscription. One thread offers, and one polls.
pub trait Stream: Copy + Send {
    /// Offers a message. Returns the new position, or one of Aeron's negative codes.
    fn offer(self, message: &[u8]) -> i64;

    /// Discards what has arrived. Returns the number of fragments.
    fn poll(self) -> u64;
}

/// Offers messages of `length` bytes in one thread and polls them in another. Returns messages per second.
pub fn throughput(stream: impl Stream, length: usize, duration: Duration) -> f64 {
    let stop = AtomicBool::new(false);
    let received = AtomicU64::new(0);
    let start = Instant::now();
    std::thread::scope(|scope| {
        let (stop, received) = (&stop, &received);
        scope.spawn(move || {
            let message = vec![7u8; length];
            while !stop.load(Ordering::Relaxed) {
                if stream.offer(&message) == AERON_PUBLICATION_BACK_PRESSURED {
                    std::thread::yield_now();
                }
            }
        });
        scope.spawn(move || {
            let mut idle = SpinIdle::new(SPINS_BEFORE_YIELD);
            while !stop.load(Ordering::Relaxed) {
                let count = stream.poll();
                received.fetch_add(count, Ordering::Relaxed);
                idle.idle(count);
            }
        });
        std::thread::sleep(duration);
        stop.store(true, Ordering::Relaxed);
    });
    let rate = received.load(Ordering::Relaxed) as f64 / start.elapsed().as_secs_f64();
    while stream.poll() > 0 {}
    rate
}

/// Sends messages one at a time to an echoing thread, and stores each round trip time. Returns how many were measured.
pub fn ping_pong<S: Stream>(
    ping: S,
    pong: S,
    length: usize,
    spins_before_yield: u32,
    round_trips_ns: &mut [u64],
) -> i64 {
    let stop = AtomicBool::new(false);
    std::thread::scope(|scope| {
        let stop = &stop;
        scope.spawn(move || {
            let message = vec![7u8; length];
            let mut idle = SpinIdle::new(spins_before_yield);
            while !stop.load(Ordering::Relaxed) {
                let count = ping.poll();
                idle.idle(count);
                for _ in 0..count {
                    while pong.offer(&message) < 0 && !stop.load(Ordering::Relaxed) {}
                }
            }
        });
        let measured = measure(ping, pong, &vec![7u8; length], spins_before_yield, round_trips_ns);
        stop.store(true, Ordering::Relaxed);
        measured
    })
}

fn measure<S: Stream>(ping: S, pong: S, message: &[u8], spins_before_yield: u32, round_trips_ns: &mut [u64]) -> i64 {
    let mut measured = 0;
    for round_trip_ns in round_trips_ns {
        let start = Instant::now();
        while ping.offer(message) < 0 {
            if start.elapsed() > STALL_TIMEOUT {
                return measured;
            }
        }
        let mut idle = SpinIdle::new(spins_before_yield);
        while pong.poll() == 0 {
            idle.idle(0);
            if idle.spins.is_multiple_of(65_536) && start.elapsed() > STALL_TIMEOUT {
                return measured;
            }
        }
        *round_trip_ns = start.elapsed().as_nanos() as u64;
        measured += 1;
    }
    measured
}
