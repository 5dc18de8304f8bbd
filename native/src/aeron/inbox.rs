//! A queue of the reports of Aeron's conductor thread, which Python threads drain.
//!
//! The conductor never runs Python, so it never waits for the GIL and cannot hang at interpreter exit.

use std::collections::VecDeque;
use std::ffi::{CStr, c_char, c_int, c_void};
use std::sync::atomic::{AtomicI32, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use aeron_io::sys::*;

/// Older events are dropped beyond this many, so that a recurring error cannot exhaust memory.
const CAPACITY: usize = 4096;
const TEXT_BYTES: usize = 1024;

/// `seriatim_report_t`: one event of the conductor.
#[repr(C)]
pub struct Report {
    kind: i32,
    code: i32,
    session_id: i32,
    correlation_id: i64,
    position: i64,
    text: [u8; TEXT_BYTES],
}

const ERROR: i32 = 1;
const AVAILABLE_IMAGE: i32 = 2;
const UNAVAILABLE_IMAGE: i32 = 3;

/// Errors of a client, or images of a subscription, in order.
#[derive(Default)]
pub struct Inbox {
    events: Mutex<VecDeque<Report>>,
    pending: AtomicI32,
}

impl Inbox {
    /// Returns the number of queued events.
    pub fn pending(&self) -> i32 {
        self.pending.load(Ordering::Acquire)
    }

    fn put(&self, event: Report) {
        let mut events = self.events.lock().unwrap_or_else(PoisonError::into_inner);
        if events.len() == CAPACITY {
            events.pop_front();
        }
        events.push_back(event);
        self.pending.store(events.len() as i32, Ordering::Release);
    }

    fn take(&self) -> Option<Report> {
        let mut events = self.events.lock().unwrap_or_else(PoisonError::into_inner);
        let event = events.pop_front();
        self.pending.store(events.len() as i32, Ordering::Release);
        event
    }
}

impl Report {
    fn error(code: i32, text: [u8; TEXT_BYTES]) -> Self {
        Self { kind: ERROR, code, session_id: 0, correlation_id: 0, position: 0, text }
    }
}

/// Copies text, truncated to leave space for the terminating NUL.
fn truncate(source: &[u8]) -> [u8; TEXT_BYTES] {
    let mut text = [0; TEXT_BYTES];
    let length = source.len().min(TEXT_BYTES - 1);
    text[..length].copy_from_slice(&source[..length]);
    text
}

fn text_of(source: *const c_char) -> [u8; TEXT_BYTES] {
    // SAFETY: Aeron passes NUL-terminated strings.
    if source.is_null() { truncate(&[]) } else { truncate(unsafe { CStr::from_ptr(source) }.to_bytes()) }
}

fn image_event(kind: i32, image: *mut aeron_image_t) -> Report {
    // SAFETY: all-zero bytes are valid for the constants, and Aeron calls with a live image.
    unsafe {
        let mut constants: aeron_image_constants_t = std::mem::zeroed();
        aeron_image_constants(image, &mut constants);
        Report {
            kind,
            code: 0,
            session_id: constants.session_id,
            correlation_id: constants.correlation_id,
            position: aeron_image_position(image),
            text: text_of(constants.source_identity),
        }
    }
}

/// Creates an empty inbox, which the caller owns until `seriatim_inbox_free`.
#[unsafe(no_mangle)]
pub extern "C" fn seriatim_inbox_new() -> *const Inbox {
    Arc::into_raw(Arc::new(Inbox::default()))
}

/// Returns another reference to the inbox.
///
/// # Safety
/// `inbox` is live. The returned reference must be freed, or given to a gate.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_inbox_share(inbox: *const Inbox) -> *const Inbox {
    // SAFETY: `inbox` is a live `Arc`.
    unsafe { Arc::increment_strong_count(inbox) };
    inbox
}

/// # Safety
/// `inbox` is a reference that the caller owns and does not use afterwards.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_inbox_free(inbox: *const Inbox) {
    // SAFETY: the caller gives up its reference to the `Arc`.
    drop(unsafe { Arc::from_raw(inbox) });
}

/// # Safety
/// `inbox` is live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_inbox_pending(inbox: *const Inbox) -> i32 {
    // SAFETY: `inbox` is live.
    unsafe { &*inbox }.pending()
}

/// Moves the oldest report to `out` and returns 1, or returns 0 if the inbox is empty.
///
/// # Safety
/// `inbox` is live, and `out` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_inbox_take(inbox: *const Inbox, out: *mut Report) -> i32 {
    // SAFETY: `inbox` is live.
    match unsafe { &*inbox }.take() {
        Some(event) => {
            // SAFETY: `out` is writable.
            unsafe { out.write(event) };
            1
        }
        None => 0,
    }
}

/// Drops the reference that Aeron held.
///
/// # Safety
/// `inbox` is an owned reference that is not used afterwards.
pub unsafe extern "C" fn drop_inbox(inbox: *mut c_void) {
    // SAFETY: the reference is owned, and given up here.
    unsafe { seriatim_inbox_free(inbox.cast_const().cast()) };
}

/// An `aeron_error_handler_t`.
///
/// # Safety
/// `inbox` is live, and `message` is null or NUL-terminated.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_on_error(inbox: *mut c_void, code: c_int, message: *const c_char) {
    // SAFETY: `inbox` is live.
    unsafe { &*inbox.cast::<Inbox>() }.put(Report::error(code, text_of(message)));
}

/// An `aeron_publication_error_frame_handler_t`: a subscriber has rejected the image of a publication.
///
/// # Safety
/// `inbox` is live, and `error` is a complete error frame.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_on_publication_error(
    inbox: *mut c_void,
    error: *mut aeron_publication_error_values_t,
) {
    // SAFETY: `inbox` is live, and `error_message_length` bytes follow the frame's fixed part.
    unsafe {
        let (code, length) = ((*error).error_code, (*error).error_message_length.max(0) as usize);
        let text = std::slice::from_raw_parts((&raw const (*error).error_message).cast(), length);
        (*inbox.cast::<Inbox>()).put(Report::error(code, truncate(text)));
    }
}

/// An `aeron_on_available_image_t`.
///
/// # Safety
/// `inbox` and `image` are live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_on_available_image(
    inbox: *mut c_void,
    _subscription: *mut aeron_subscription_t,
    image: *mut aeron_image_t,
) {
    // SAFETY: `inbox` is live.
    unsafe { &*inbox.cast::<Inbox>() }.put(image_event(AVAILABLE_IMAGE, image));
}

/// An `aeron_on_unavailable_image_t`.
///
/// # Safety
/// `inbox` and `image` are live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_on_unavailable_image(
    inbox: *mut c_void,
    _subscription: *mut aeron_subscription_t,
    image: *mut aeron_image_t,
) {
    // SAFETY: `inbox` is live.
    unsafe { &*inbox.cast::<Inbox>() }.put(image_event(UNAVAILABLE_IMAGE, image));
}

/// An `aeron_log_func_t` that discards the text.
///
/// # Safety
/// No requirements. It is `unsafe` only to match Aeron's function type.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_log_nothing(_text: *const c_char) {}
