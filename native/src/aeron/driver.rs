//! The functions with which `aeron/io/c/driver_wakeups.c` wakes a driver's clients.

use aeron_io::wakeup_fifo::WakeupFifos;
use std::ffi::{CStr, OsStr, c_char};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::sync::atomic::AtomicI64;

/// Creates a driver's ends of its clients' FIFOs.
///
/// # Safety
/// `dir` is NUL-terminated.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_client_fifos_new(dir: *const c_char) -> Box<WakeupFifos> {
    // SAFETY: `dir` is NUL-terminated.
    Box::new(WakeupFifos::new(Path::new(OsStr::from_bytes(unsafe { CStr::from_ptr(dir) }.to_bytes()))))
}

/// Closes the FIFOs.
#[unsafe(no_mangle)]
pub extern "C" fn seriatim_client_fifos_free(fifos: Box<WakeupFifos>) {
    drop(fifos);
}

/// Wakes the thread that is parked on a futex word.
#[unsafe(no_mangle)]
pub extern "C" fn seriatim_unpark(fifos: &mut WakeupFifos, word: &AtomicI64, counter_id: i32) {
    fifos.unpark(word, counter_id);
}
