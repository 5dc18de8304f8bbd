//! Polls a subscription or an image without calling back into Python: the caller peeks at a block of fragments, then
//! commits how far it has consumed them.
//!
//! Aeron advances the subscriber position when its poll returns. Here the fragments are found by a controlled poll that
//! aborts, Python reads them in place, and `commit` stores the position as Aeron would. The image is retained
//! meanwhile, so its memory stays mapped whatever the conductor does.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};

use super::fragments::FragmentBlock;
use super::gate::{Gate, seriatim_gate_enter, seriatim_gate_leave};
use super::images::ImageListLock;
use super::resource::Resource;
use aeron_io::assembler::Assembler;
use aeron_io::sys::*;
use sequencer_io::error::Code;

/// The polling state of one subscription or image.
pub struct Poller {
    pub(super) gate: *const Gate,
    pub(super) images: ImageListLock,
    busy: AtomicBool,
    /// The image whose fragments are in the block. It is retained if a subscription is polled.
    image: *mut aeron_image_t,
    subscriber_position: *mut i64,
    visited: usize,
    first: usize,
    /// Reassembles fragmented messages during batch polls.
    pub assembler: Mutex<Assembler>,
}

impl Poller {
    /// Begins a poll and enters the gate. On error, the caller must return the code and write nothing, since
    /// its block or batch may belong to the poll in progress.
    ///
    /// # Safety
    /// `poller` is live until the poll ends.
    pub unsafe fn begin<'a>(poller: *mut Self) -> Result<&'a mut Self, i32> {
        // SAFETY: `poller` is live. Another thread may be polling, so only the flag is borrowed.
        if unsafe { &(*poller).busy }.swap(true, Ordering::Acquire) {
            return Err(Code::Busy as i32);
        }
        // SAFETY: the flag makes this thread the only one that polls.
        let poller = unsafe { &mut *poller };
        // SAFETY: the gate outlives the poller.
        let entered = unsafe { seriatim_gate_enter(poller.gate) };
        if entered < 0 {
            poller.busy.store(false, Ordering::Release);
            return Err(entered);
        }
        Ok(poller)
    }

    /// Ends the poll and leaves the gate.
    pub fn end(&mut self) {
        self.release_image();
        self.busy.store(false, Ordering::Release);
        // SAFETY: `begin` entered the gate, which outlives the poller.
        unsafe { seriatim_gate_leave(self.gate) };
    }

    /// The gate of the subscription or image.
    pub fn gate(&self) -> &Gate {
        // SAFETY: the gate outlives the poller.
        unsafe { &*self.gate }
    }

    /// Returns the result of a poll that found nothing: 0, or `Closed` if nothing can ever arrive. As in Aeron, an
    /// image whose publisher is gone is merely empty.
    pub fn empty_result(&self) -> i32 {
        match self.gate().resource() {
            // SAFETY: the gate is entered.
            Resource::Subscription(subscription) if unsafe { aeron_subscription_is_closed(subscription) } => {
                Code::Closed as i32
            }
            // SAFETY: the gate is entered, and keeps its client's gate entered.
            Resource::Image(_) if unsafe { aeron_is_closed(self.client()) } => Code::Closed as i32,
            _ => 0,
        }
    }

    fn client(&self) -> *mut aeron_t {
        let outermost = std::iter::successors(Some(self.gate()), |gate| gate.parent()).last();
        outermost.map_or(std::ptr::null_mut(), |gate| gate.resource().client())
    }

    fn release_image(&mut self) {
        let image = std::mem::replace(&mut self.image, std::ptr::null_mut());
        if !image.is_null() && matches!(self.gate().resource(), Resource::Subscription(_)) {
            // SAFETY: `peek_subscription` retained the image, and it is released only here.
            unsafe { aeron_image_release(image) };
        }
    }

    /// Fills `block` from the next image that has data. Returns false when all images have been visited.
    fn peek(&mut self, limit: usize, block: &mut FragmentBlock) -> bool {
        match self.gate().resource() {
            Resource::Subscription(subscription) => self.peek_subscription(subscription, limit, block),
            Resource::Image(image) if self.visited == 0 => self.peek_image(image, limit, block),
            _ => false,
        }
    }

    /// Fills `block` from a single image. The gate owns the image, so it need not be retained.
    fn peek_image(&mut self, image: *mut aeron_image_t, limit: usize, block: &mut FragmentBlock) -> bool {
        self.visited = 1;
        self.image = image;
        // SAFETY: the gate is entered.
        let found = unsafe { block.fill(image, limit) };
        if found {
            self.find_subscriber_position(block);
        }
        found
    }

    fn peek_subscription(
        &mut self,
        subscription: *mut aeron_subscription_t,
        limit: usize,
        block: &mut FragmentBlock,
    ) -> bool {
        // SAFETY: the gate is entered, and `after` retains the image.
        unsafe {
            loop {
                self.image = self.images.after(subscription, self.first, self.visited);
                if self.image.is_null() {
                    return false;
                }
                self.visited += 1;
                if block.fill(self.image, limit) {
                    self.find_subscriber_position(block);
                    return true;
                }
                self.release_image();
            }
        }
    }

    /// Rotates the image that is polled first, for fairness.
    pub fn rotate_first_image(&mut self) -> usize {
        self.first = self.first.wrapping_add(1);
        self.first
    }

    /// Calls `poll` with each image, retained for the call.
    pub fn for_each_image(&self, first: usize, mut poll: impl FnMut(*mut aeron_image_t)) {
        match self.gate().resource() {
            Resource::Subscription(subscription) => {
                for visited in 0.. {
                    // SAFETY: the gate is entered.
                    let image = unsafe { self.images.after(subscription, first, visited) };
                    if image.is_null() {
                        break;
                    }
                    poll(image);
                    // SAFETY: `after` retained the image.
                    unsafe { aeron_image_release(image) };
                }
            }
            Resource::Image(image) => poll(image),
            _ => {}
        }
    }

    fn find_subscriber_position(&mut self, block: &mut FragmentBlock) {
        // SAFETY: the image is retained, the gate keeps the client open, and all-zero bytes are valid for the
        // constants.
        unsafe {
            let mut constants: aeron_image_constants_t = std::mem::zeroed();
            aeron_image_constants(self.image, &mut constants);
            block.initial_term_id = constants.initial_term_id;
            let reader = aeron_counters_reader(self.client());
            self.subscriber_position = aeron_counters_reader_addr(reader, constants.subscriber_position_id);
        }
    }

    fn commit(&self, position: i64) {
        // SAFETY: the image is retained and the counter is in the client's mapped file.
        unsafe {
            if !self.image.is_null() && !aeron_image_is_closed(self.image) {
                AtomicI64::from_ptr(self.subscriber_position).store(position, Ordering::Release);
            }
        }
    }
}

/// # Safety
/// `gate` is a subscription's or an image's and outlives the poller.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_poller_new(gate: *const Gate) -> *mut Poller {
    Box::into_raw(Box::new(Poller {
        gate,
        images: ImageListLock::default(),
        busy: AtomicBool::new(false),
        image: std::ptr::null_mut(),
        subscriber_position: std::ptr::null_mut(),
        visited: 0,
        first: 0,
        assembler: Mutex::default(),
    }))
}

/// # Safety
/// `poller` is not polling and not used afterwards.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_poller_free(poller: *mut Poller) {
    // SAFETY: `poller` is the box from `seriatim_poller_new`, which the caller gives up.
    drop(unsafe { Box::from_raw(poller) });
}

/// Begins a poll and finds its first block. Returns the number of fragments, 0 if the poll has ended, or a negative
/// code.
///
/// # Safety
/// `poller` is live, and `block` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_poller_begin(poller: *mut Poller, limit: i32, block: *mut FragmentBlock) -> i32 {
    // SAFETY: `poller` is live.
    let poller = match unsafe { Poller::begin(poller) } {
        Ok(poller) => poller,
        Err(code) => return code,
    };
    // SAFETY: `block` is writable.
    let block = unsafe { &mut *block };
    block.count = 0;
    poller.visited = 0;
    poller.rotate_first_image();
    block.events = poller.gate().events();
    if poller.peek(limit.max(0) as usize, block) {
        return block.count;
    }
    let code = poller.empty_result();
    poller.end();
    code
}

/// Finds the next image's block. Returns the number of fragments, or 0 if the poll has ended.
///
/// # Safety
/// `poller` is live and in a poll that this thread began, and `block` is writable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_poller_next(poller: *mut Poller, limit: i32, block: *mut FragmentBlock) -> i32 {
    // SAFETY: the poll in progress makes this thread the poller's user, and `block` is writable.
    let (poller, block) = unsafe { (&mut *poller, &mut *block) };
    poller.release_image();
    if poller.peek(limit.max(0) as usize, block) {
        return block.count;
    }
    poller.end();
    0
}

/// Stores how far the current block was consumed.
///
/// # Safety
/// `poller` is live and in a poll that this thread began.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_poller_commit(poller: *mut Poller, position: i64) {
    // SAFETY: `poller` is live.
    unsafe { &*poller }.commit(position);
}

/// Ends a poll before all images have been visited.
///
/// # Safety
/// `poller` is live and in a poll that this thread began.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_poller_end(poller: *mut Poller) {
    // SAFETY: the poll in progress makes this thread the poller's user.
    unsafe { &mut *poller }.end();
}
