//! The functions that `aeron/io/c/driver_idle.c` calls.

use aeron_io::driver_parking::idle_driver;
use aeron_io::parking::Unparker;
use aeron_io::sender_parking::SenderParker;
use std::sync::atomic::AtomicI64;

/// Idles a driver, and returns its new number of idle cycles. `parker` is null if the driver has no sockets.
#[unsafe(no_mangle)]
pub extern "C" fn seriatim_driver_idle(parker: Option<&mut SenderParker>, idle_cycles: u32) -> u32 {
    parker.map_or_else(|| idle_driver(idle_cycles), |parker| parker.idle(idle_cycles))
}

/// Wakes the thread that is parked on a futex word.
///
/// # Safety
/// `word` is valid during the call.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_unpark(word: *const AtomicI64) {
    // SAFETY: the word outlives the unparker, which is used only here.
    unsafe { Unparker::new(word) }.unpark();
}
