//! Parking for the conductor of an Aeron client.
//!
//! The driver reaches its clients through one broadcast buffer. Conductors use its tail counter as a futex, and the
//! driver wakes them when it has moved the tail.

use crate::counters::Counters;
use crate::parking::lower_half;
use crate::sys::{aeron_client_id, aeron_close, aeron_t};
use crate::wakeup_fifo::{WakeupFifos, driver_dir};
use std::ffi::{c_int, c_void};
use std::ptr::{self, null_mut};
use std::sync::Mutex;
use std::sync::atomic::Ordering::SeqCst;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicPtr, fence};
use std::time::Duration;

/// The park under a driver that wakes no conductor.
const POLL_INTERVAL: Duration = Duration::from_millis(4);
/// Aeron checks its timers at most this often.
const PARK_MIN: Duration = Duration::from_millis(16);
/// Well below the second after which `../c/clock_steps.c` assumes that the process was paused.
const PARK_MAX: Duration = Duration::from_millis(250);

/// The state of a conductor; `seriatim_conductor_progress_t` in `../c/client_conductor.c`.
#[repr(C)]
pub struct Progress {
    /// The position up to which the conductor has read the broadcast buffer.
    pub broadcast_position: i64,
    until_keepalive_ns: i64,
    images: usize,
    /// The registrations that await the driver's response.
    registrations: usize,
}

unsafe extern "C" {
    /// Returns the state of the conductor, to the thread that runs it.
    #[link_name = "seriatim_conductor_progress"]
    pub fn progress(client: *mut aeron_t) -> Progress;
    /// Returns the tail counter of the driver's broadcast buffer.
    #[link_name = "seriatim_conductor_broadcast_tail"]
    pub fn broadcast_tail(client: *mut aeron_t) -> *const AtomicI64;
    fn seriatim_conductor_set_idle(
        client: *mut aeron_t,
        idle: unsafe extern "C" fn(*mut c_void, c_int),
        state: *mut c_void,
    );
    fn seriatim_conductor_idle_state(client: *mut aeron_t) -> *mut c_void;
}

/// Returns true if the client's driver wakes conductors that park on its broadcast buffer.
///
/// # Safety
/// `client` is open.
pub unsafe fn is_woken_by_driver(client: *mut aeron_t) -> bool {
    // SAFETY: the client is open.
    unsafe { Counters::new(client) }.driver_wakes_clients()
}

/// Parks one thread until the driver broadcasts, or another thread unparks it.
#[derive(Default)]
pub struct BroadcastParker {
    /// The tail counter during a park. Only the kernel reads it, so it may be unmapped meanwhile.
    tail: AtomicPtr<AtomicI64>,
    is_unparked: AtomicBool,
}

impl BroadcastParker {
    /// Parks while the buffer's `tail` is at `position`, for at most `timeout`.
    pub fn park(&self, tail: *const AtomicI64, position: i64, timeout: Duration) {
        self.tail.store(tail.cast_mut(), SeqCst);
        if !self.is_unparked.load(SeqCst) {
            let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
            // SAFETY: `time` is writable.
            unsafe { libc::clock_gettime(libc::CLOCK_MONOTONIC, &raw mut time) };
            let deadline = Duration::new(time.tv_sec as u64, time.tv_nsec as u32) + timeout;
            time = libc::timespec { tv_sec: deadline.as_secs() as _, tv_nsec: deadline.subsec_nanos().into() };
            self.futex(tail, libc::FUTEX_WAIT_BITSET, position as u32, &raw const time);
        }
        self.tail.store(null_mut(), SeqCst);
        self.is_unparked.swap(false, SeqCst);
    }

    /// Ends the current park, or else the next.
    pub fn unpark(&self) {
        // A repeated call wakes once more, because the first may have reached only another thread with the same bit.
        let is_repeat = self.is_unparked.swap(true, SeqCst);
        // Only the driver may change the futex, so a thread that is about to wait on it would miss a single wake.
        while self.is_unparked.load(SeqCst) {
            let tail = self.tail.load(SeqCst);
            let wake = || self.futex(tail, libc::FUTEX_WAKE_BITSET, i32::MAX as u32, ptr::null());
            if tail.is_null() || wake() != 0 || is_repeat {
                return;
            }
            std::thread::yield_now();
        }
    }

    /// Calls `futex` with one of 32 bits, so that an unpark leaves most other conductors parked.
    fn futex(&self, tail: *const AtomicI64, operation: c_int, value: u32, deadline: *const libc::timespec) -> i64 {
        let bit = 1_u32 << (ptr::from_ref(self).addr() % 31);
        // SAFETY: the kernel validates both addresses, and writes to neither.
        unsafe { libc::syscall(libc::SYS_futex, lower_half(tail), operation, value, deadline, 0_usize, bit) }
    }
}

/// The idle strategy of a conductor thread.
struct Idle {
    client: *mut aeron_t,
    parker: BroadcastParker,
    is_woken_by_driver: bool,
    is_closing: AtomicBool,
    /// The numbers of images and pending registrations after the last duty cycle.
    resources: Mutex<(usize, usize)>,
}

impl Idle {
    fn after(&self, work_count: c_int) {
        // SAFETY: this is the conductor's thread, which ends before the client is freed.
        let (progress, tail) = unsafe { (progress(self.client), broadcast_tail(self.client)) };
        if work_count > 0 {
            // A duty cycle reads one broadcast, so no two changes of the images cancel out.
            let resources = (progress.images, progress.registrations);
            if self.resources.lock().is_ok_and(|mut last| std::mem::replace(&mut *last, resources) != resources) {
                self.wake_subscriber();
            }
        } else if self.is_closing.load(SeqCst) {
            std::thread::yield_now();
        } else {
            let keepalive = Duration::from_nanos(progress.until_keepalive_ns.max(0) as u64);
            let timeout = if self.is_woken_by_driver { keepalive.clamp(PARK_MIN, PARK_MAX) } else { POLL_INTERVAL };
            // SAFETY: the client keeps the buffer mapped.
            if unsafe { &*tail }.load(SeqCst) != progress.broadcast_position {
                return std::thread::sleep(Duration::from_micros(100)); // no spinning while duty cycles are skipped
            }
            self.parker.park(tail, progress.broadcast_position, timeout);
        }
    }

    /// Wakes the thread that polls the client's streams.
    fn wake_subscriber(&self) {
        // SAFETY: the client is open.
        let (counters, client_id, dir) =
            unsafe { (Counters::new(self.client), aeron_client_id(self.client), driver_dir(self.client)) };
        fence(SeqCst);
        if let Some(id) = counters.futex_word(client_id) {
            WakeupFifos::new(&dir).unpark(&counters.get(id).value, id);
        }
    }
}

/// Makes the client's conductor thread park while it is idle. It also wakes the client's futex word when an image comes
/// or goes, or a registration completes.
///
/// # Safety
/// `client` is between `aeron_init` and `aeron_start`, and will be closed by [`close_client`].
pub unsafe fn install_parking(client: *mut aeron_t) {
    unsafe extern "C" fn idle(state: *mut c_void, work_count: c_int) {
        // SAFETY: the state is the `Idle` below, which is freed after the thread has ended.
        unsafe { &*state.cast::<Idle>() }.after(work_count);
    }
    let (parker, is_closing, resources) = Default::default();
    // SAFETY: the client is open, and outlives the use of the state.
    unsafe {
        let is_woken_by_driver = is_woken_by_driver(client);
        let state = Box::new(Idle { client, parker, is_woken_by_driver, is_closing, resources });
        seriatim_conductor_set_idle(client, idle, Box::into_raw(state).cast());
    }
}

/// Wakes the client's conductor thread. Call it after asking Aeron to add or close something.
///
/// # Safety
/// `client` is allocated.
pub unsafe fn wake_conductor(client: *mut aeron_t) {
    // SAFETY: the state is null, or an `Idle` that lives as long as the client.
    if let Some(idle) = unsafe { seriatim_conductor_idle_state(client).cast::<Idle>().as_ref() } {
        idle.parker.unpark();
    }
}

/// Like `aeron_close`, but does not wait for the end of the conductor's park.
///
/// # Safety
/// `client` is allocated, and is not in use or used afterwards.
pub unsafe fn close_client(client: *mut aeron_t) -> c_int {
    // SAFETY: the state is null or the box of `install_parking`, whose other user a successful close has joined.
    unsafe {
        let state = seriatim_conductor_idle_state(client).cast::<Idle>();
        let Some(idle) = state.as_ref() else { return aeron_close(client) };
        idle.is_closing.store(true, SeqCst);
        idle.parker.unpark();
        let result = aeron_close(client);
        if result >= 0 {
            drop(Box::from_raw(state));
        }
        result
    }
}
