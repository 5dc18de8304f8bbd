//! Runs [`load::baseline`] on publications and subscriptions that Python has opened.

use std::ffi::c_void;
use std::time::Duration;

use super::gate::Gate;
use super::resource::Publication;
use aeron_io::sys::*;
use load::baseline;
use sequencer_io::error::Code;

const FRAGMENT_LIMIT: usize = 256;

/// Both ends of a stream. The benchmark keeps their gates entered for the whole run.
#[derive(Clone, Copy)]
struct Stream(Publication, *mut aeron_subscription_t);
// SAFETY: each end is used by one thread only.
unsafe impl Send for Stream {}

fn stream(publication: &Gate, subscription: &Gate) -> Option<Stream> {
    Some(Stream(publication.resource().publication()?, subscription.resource().subscription()))
}

impl baseline::Stream for Stream {
    fn offer(self, message: &[u8]) -> i64 {
        let none = std::ptr::null_mut();
        // SAFETY: the benchmark has entered the publication's gate.
        unsafe {
            match self.0 {
                Publication::Shared(p) => aeron_publication_offer(p, message.as_ptr(), message.len(), None, none),
                Publication::Exclusive(p) => {
                    aeron_exclusive_publication_offer(p, message.as_ptr(), message.len(), None, none)
                }
            }
        }
    }

    fn poll(self) -> u64 {
        unsafe extern "C" fn ignore(_: *mut c_void, _: *const u8, _: usize, _: *mut aeron_header_t) {}
        // SAFETY: the benchmark has entered the subscription's gate.
        let fragments = unsafe { aeron_subscription_poll(self.1, ignore, std::ptr::null_mut(), FRAGMENT_LIMIT) };
        fragments.max(0) as u64
    }
}

/// Offers messages of `length` bytes in one thread and polls them in another. Returns messages per second, or a code.
///
/// # Safety
/// Both gates are live and connected to each other.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_bench_throughput(
    publication: *const Gate,
    subscription: *const Gate,
    length: usize,
    duration_ns: u64,
) -> i64 {
    // SAFETY: both gates are live.
    let (publication, subscription) = unsafe { (&*publication, &*subscription) };
    let (_publication_guard, _subscription_guard) = match (publication.enter(), subscription.enter()) {
        (Ok(one), Ok(other)) => (one, other),
        (Err(code), _) | (_, Err(code)) => return code as i64,
    };
    let Some(stream) = stream(publication, subscription) else {
        return Code::InvalidArgument as i64;
    };
    baseline::throughput(stream, length, Duration::from_nanos(duration_ns)).round() as i64
}

/// Sends `count` messages one at a time to an echoing thread, and stores each round trip time. Returns how many were
/// measured.
///
/// # Safety
/// The gates are live and connected (`ping_out` to `ping_in`, `pong_out` to `pong_in`), and `round_trips_ns` has
/// `count` entries.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_bench_ping_pong(
    ping_out: *const Gate,
    ping_in: *const Gate,
    pong_out: *const Gate,
    pong_in: *const Gate,
    length: usize,
    spins_before_yield: u32,
    count: usize,
    round_trips_ns: *mut u64,
) -> i64 {
    // SAFETY: all four gates are live.
    let (ping_out, ping_in, pong_out, pong_in) = unsafe { (&*ping_out, &*ping_in, &*pong_out, &*pong_in) };
    let entered = [ping_out.enter(), ping_in.enter(), pong_out.enter(), pong_in.enter()];
    if let Some(code) = entered.iter().find_map(|guard| guard.as_ref().err()) {
        return *code as i64;
    }
    let (Some(ping), Some(pong)) = (stream(ping_out, ping_in), stream(pong_out, pong_in)) else {
        return Code::InvalidArgument as i64;
    };
    // SAFETY: `round_trips_ns` has `count` writable entries.
    let round_trips_ns = unsafe { std::slice::from_raw_parts_mut(round_trips_ns, count) };
    baseline::ping_pong(ping, pong, length, spins_before_yield, round_trips_ns)
}
