//! Error reporting across the C ABI: a function returns a negative code, and leaves the message in a thread-local.

use std::cell::{Cell, RefCell};
use std::ffi::{CString, c_char};

thread_local! {
    static MESSAGE: RefCell<CString> = RefCell::default();
    static SEQ: Cell<u64> = Cell::default();
}

/// Returns the message of this thread's last error, valid until its next error.
#[unsafe(no_mangle)]
pub extern "C" fn seriatim_error_message() -> *const c_char {
    MESSAGE.with(|message| message.borrow().as_ptr())
}

/// Returns the seq that this thread's last error concerns, or 0.
#[unsafe(no_mangle)]
pub extern "C" fn seriatim_error_seq() -> u64 {
    SEQ.get()
}
