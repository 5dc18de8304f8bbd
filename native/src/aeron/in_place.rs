//! Lets native code read a subscription that Python has opened, without copying.

use super::frame::{BEGIN, END, Frame};
use super::poller::Poller;
use aeron_io::sys::*;
use std::ffi::{c_int, c_void};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

const FRAGMENTS_PER_IMAGE: usize = 256;

struct Poll<'a> {
    accept: &'a mut dyn FnMut(i32, &[u8]) -> bool,
    /// False once a fragment was left. A panic must not unwind through Aeron, so it is resumed after the poll.
    result: std::thread::Result<bool>,
}

/// Passes messages and their session ids to `accept`, and returns how many it took. Returns `None` if Python must poll:
/// a message was not accepted or is fragmented, an image has come or gone, or the subscription is closed.
///
/// # Safety
/// `poller` is the address of a live poller.
pub unsafe fn poll_in_place(poller: usize, accept: &mut dyn FnMut(i32, &[u8]) -> bool) -> Option<usize> {
    // SAFETY: the poller is live.
    let poller = unsafe { Poller::begin(poller as *mut Poller) }.ok()?;
    let (mut poll, mut count) = (Poll { accept, result: Ok(poller.gate().events() == 0) }, 0);
    // SAFETY: the image is retained, and `poll` outlives the call.
    poller.for_each_image(0, |image| unsafe {
        count += aeron_image_controlled_poll(image, on_fragment, (&raw mut poll).cast(), FRAGMENTS_PER_IMAGE);
    });
    let is_open = poller.empty_result() == 0;
    poller.end();
    (poll.result.unwrap_or_else(|panic| resume_unwind(panic)) && is_open).then_some(count as usize)
}

unsafe extern "C" fn on_fragment(poll: *mut c_void, data: *const u8, length: usize, _: *mut aeron_header_t) -> c_int {
    // SAFETY: Aeron passes back our `Poll`, and a fragment of `length` bytes that follows its header.
    let (poll, frame, fragment) =
        unsafe { (&mut *poll.cast::<Poll>(), Frame::around(data), std::slice::from_raw_parts(data, length)) };
    if matches!(poll.result, Ok(true)) {
        let is_whole = frame.flags() & (BEGIN | END) == BEGIN | END;
        poll.result = catch_unwind(AssertUnwindSafe(|| is_whole && (poll.accept)(frame.session_id(), fragment)));
    }
    if matches!(poll.result, Ok(true)) { AERON_ACTION_CONTINUE } else { AERON_ACTION_ABORT }
}
