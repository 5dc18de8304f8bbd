//! Batch polling: copies hundreds of messages into one buffer in one call.

use std::ffi::{c_int, c_void};
use std::sync::PoisonError;

use super::poller::Poller;
use aeron_io::assembler::{Assembled, Assembler};
use aeron_io::frame::Frame;
use aeron_io::sys::*;
use sequencer_io::error::Code;

/// Messages start at multiples of this in the buffer, so that numpy can read their fields in place.
const ALIGNMENT: usize = 8;

/// `seriatim_batch_t`: the caller's buffer, and arrays with one entry per message.
#[repr(C)]
pub struct Batch {
    data: *mut u8,
    capacity: usize,
    used: usize,
    /// Length of the message that did not fit into the empty buffer.
    needed: usize,
    max_messages: i32,
    count: i32,
    events: i32,
    offsets: *mut i64,
    lengths: *mut i64,
    positions: *mut i64,
    session_ids: *mut i32,
    reserved_values: *mut i64,
}

impl Batch {
    /// Appends a message whose last frame is `frame`. Returns false if it does not fit.
    ///
    /// # Safety
    /// `data` holds `capacity` bytes, and each array `max_messages` entries.
    unsafe fn push(&mut self, message: &[u8], frame: Frame, position: i64) -> bool {
        if self.count == self.max_messages || self.capacity - self.used < message.len() {
            if self.count == 0 {
                self.needed = message.len();
            }
            return false;
        }
        let index = self.count as usize;
        // SAFETY: the check above keeps the message within the buffer, and `index` within the arrays.
        unsafe {
            std::ptr::copy_nonoverlapping(message.as_ptr(), self.data.add(self.used), message.len());
            *self.offsets.add(index) = self.used as i64;
            *self.lengths.add(index) = message.len() as i64;
            *self.positions.add(index) = position;
            *self.session_ids.add(index) = frame.session_id();
            *self.reserved_values.add(index) = frame.reserved_value();
        }
        self.used = (self.used + message.len()).next_multiple_of(ALIGNMENT).min(self.capacity);
        self.count += 1;
        true
    }
}

struct BatchFill<'a> {
    batch: &'a mut Batch,
    assembler: Option<&'a mut Assembler>,
}

/// The fragment handler of a batch poll.
///
/// # Safety
/// `filling` points to a `BatchFill` that nothing else uses, and the other arguments are those of Aeron's poll.
unsafe extern "C" fn fill(filling: *mut c_void, data: *const u8, length: usize, header: *mut aeron_header_t) -> c_int {
    // SAFETY: Aeron passes back our `BatchFill` and a fragment of `length` bytes.
    unsafe {
        let BatchFill { batch, assembler } = &mut *filling.cast::<BatchFill>();
        if batch.count == batch.max_messages {
            return AERON_ACTION_ABORT;
        }
        let frame = Frame::around(data);
        let session_id = frame.session_id();
        let position = aeron_header_position(header);
        let fragment = std::slice::from_raw_parts(data, length);
        let Some(assembler) = assembler else {
            return if batch.push(fragment, frame, position) { AERON_ACTION_CONTINUE } else { AERON_ACTION_ABORT };
        };
        let span = position - frame.aligned_length() as i64..position;
        match assembler.take(session_id, frame.flags(), fragment, span) {
            Assembled::Partial => AERON_ACTION_CONTINUE,
            Assembled::Whole if batch.push(fragment, frame, position) => AERON_ACTION_CONTINUE,
            Assembled::Whole => AERON_ACTION_ABORT,
            Assembled::Last(message) if batch.push(message, frame, position) => AERON_ACTION_CONTINUE,
            Assembled::Last(_) => {
                assembler.put_back(session_id, length);
                AERON_ACTION_ABORT
            }
        }
    }
}

/// Refills the batch. Returns the number of messages, or a negative code.
///
/// # Safety
/// `poller` is live. `batch` is writable, its `data` holds `capacity` bytes, and each array `max_messages` entries.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_poll_batch(poller: *mut Poller, batch: *mut Batch, assemble: i32) -> i32 {
    // SAFETY: `poller` is live.
    let poller = match unsafe { Poller::begin(poller) } {
        Ok(poller) => poller,
        Err(code) => return code,
    };
    // SAFETY: `batch` is writable.
    let batch = unsafe { &mut *batch };
    (batch.count, batch.used, batch.needed) = (0, 0, 0);
    batch.events = poller.gate().events();
    let first = poller.rotate_first_image();
    let result = {
        let mut assembler = poller.assembler.lock().unwrap_or_else(PoisonError::into_inner);
        let mut filling = BatchFill { batch, assembler: (assemble != 0).then_some(&mut *assembler) };
        let filling = (&raw mut filling).cast();
        // SAFETY: the image is retained, and `filling` outlives the call.
        poller.for_each_image(first, |image| unsafe {
            aeron_image_controlled_poll(image, fill, filling, NO_LIMIT);
        });
        (batch.count, batch.needed)
    };
    let result = match result {
        (0, 0) => poller.empty_result(),
        (0, _) => Code::TooLong as i32,
        (count, _) => count,
    };
    poller.end();
    result
}

/// Disables a poll's fragment limit. A message may have thousands of fragments, so the handler decides when to stop.
const NO_LIMIT: usize = usize::MAX / 2;

/// Drops the unfinished message of a session that has ended.
///
/// # Safety
/// `poller` is live.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_poller_forget(poller: *mut Poller, session_id: i32) {
    // SAFETY: `poller` is live. Another thread may be polling, so only the mutex is borrowed.
    let assembler = unsafe { &(*poller).assembler };
    assembler.lock().unwrap_or_else(PoisonError::into_inner).forget(session_id);
}
