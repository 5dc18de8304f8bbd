//! Polls the images of clients' publications, and passes reassembled messages to the core.

use super::encryption::{Encryption, TlsAcceptor};
use crate::error::panic_text;
use aeron_io::sys::{
    AERON_ACTION_ABORT, AERON_ACTION_BREAK, AERON_ACTION_CONTINUE, aeron_header_t, aeron_image_constants,
    aeron_image_constants_t, aeron_image_controlled_fragment_assembler_create,
    aeron_image_controlled_fragment_assembler_delete, aeron_image_controlled_fragment_assembler_t,
    aeron_image_controlled_poll, aeron_image_reject, aeron_image_t, aeron_subscription_constants,
    aeron_subscription_constants_t, aeron_subscription_for_each_image, aeron_subscription_t,
    seriatim_bounded_assembler_handler, seriatim_image_trust,
};
use sequencer::node::ingress::{self, PollAction};
use std::ffi::{CStr, c_int, c_void};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::ptr;

/// Fragment limit per image and duty cycle, so that no image starves the others.
const IMAGE_FRAGMENT_LIMIT: usize = 64;

/// The images of clients' publications.
pub struct Ingress {
    subscriptions: Vec<*mut aeron_subscription_t>,
    images: Vec<*mut aeron_image_t>,
    /// One assembler per listed image, usually at the same index.
    assemblers: Vec<Assembler>,
    /// Points to the current `Poll`. The assemblers pass this box's address to [`on_message`].
    poll: Box<*mut c_void>,
    pub(super) tls: TlsAcceptor,
}

struct Assembler {
    image: i64,
    raw: *mut aeron_image_controlled_fragment_assembler_t,
    encryption: Encryption,
    seen: bool,
}

/// The message handler of one poll.
struct Poll<'a> {
    deliver: &'a mut dyn FnMut(&[u8]) -> PollAction,
    panic: Option<String>,
}

impl Ingress {
    /// Polls these subscriptions, which the caller owns and keeps open.
    pub fn new(subscriptions: Vec<*mut aeron_subscription_t>, tls: TlsAcceptor) -> Self {
        Self { subscriptions, images: Vec::new(), assemblers: Vec::new(), poll: Box::new(ptr::null_mut()), tls }
    }

    /// Asks the driver to reject an image, send its publisher the reason, and end the stream if the publisher is gone.
    /// The connection then ends as it does for any lost image.
    #[cold]
    pub fn reject(&mut self, registration: i64, reason: &CStr) {
        self.list_images();
        for &image in self.images.iter().filter(|image| registration_id(**image) == registration) {
            // SAFETY: the image was just listed, so it is alive. If the driver's command queue is full, the caller
            // retries.
            unsafe { aeron_image_reject(image, reason.as_ptr()) };
        }
    }

    /// Exempts an image from the driver's limits on senders without a key.
    #[cold]
    pub fn trust(&mut self, registration: i64) {
        self.list_images();
        for &image in self.images.iter().filter(|image| registration_id(**image) == registration) {
            // SAFETY: the image was just listed, so it is alive.
            unsafe { seriatim_image_trust(image) };
        }
    }

    /// Returns an image's source identity, padded with zeros; all zeros if the image is gone.
    #[cold]
    pub fn source(&mut self, registration: i64) -> [u8; 64] {
        self.list_images();
        let image = self.images.iter().find(|image| registration_id(**image) == registration);
        image.map_or([0; 64], |image| source_of(*image))
    }

    /// Returns an image's source identity and the registration id of its subscription; `None` if the image is gone.
    #[cold]
    pub fn origin(&mut self, registration: i64) -> Option<(String, i64)> {
        self.list_images();
        let image =
            self.images.iter().map(|image| constants(*image)).find(|image| image.correlation_id == registration)?;
        // SAFETY: the image was just listed, so it and its subscription are alive. All-zero bytes are valid constants.
        unsafe {
            let mut subscription: aeron_subscription_constants_t = std::mem::zeroed();
            aeron_subscription_constants(image.subscription, &raw mut subscription);
            Some((CStr::from_ptr(image.source_identity).to_string_lossy().into(), subscription.registration_id))
        }
    }

    fn list_images(&mut self) {
        self.images.clear();
        for &subscription in &self.subscriptions {
            // SAFETY: the subscription is open, and `on_image` gets a vector. A listed image lives until this thread
            // next lists or polls the subscription.
            unsafe { aeron_subscription_for_each_image(subscription, on_image, (&raw mut self.images).cast()) };
        }
    }

    /// Returns the index of the assembler for the listed image at `index`.
    fn assembler(&mut self, index: usize) -> usize {
        let image = registration_id(self.images[index]);
        let matches = |assembler: &Assembler| assembler.image == image;
        match self.assemblers.get(index) {
            Some(assembler) if matches(assembler) => index,
            _ => self.assemblers.iter().position(matches).unwrap_or_else(|| self.add(self.images[index])),
        }
    }

    #[cold]
    fn add(&mut self, image: *mut aeron_image_t) -> usize {
        let encryption = Encryption::Undecided { is_ipc: source_of(image).starts_with(b"aeron:ipc") };
        let mut raw = ptr::null_mut();
        let clientd = (&raw mut *self.poll).cast();
        // SAFETY: the box that `clientd` points into outlives the assembler.
        unsafe { aeron_image_controlled_fragment_assembler_create(&raw mut raw, on_message, clientd) };
        self.assemblers.push(Assembler { image: registration_id(image), raw, encryption, seen: true });
        self.assemblers.len() - 1
    }
}

impl ingress::Ingress for Ingress {
    /// Also drops the assemblers, and any partial messages, of images that have disappeared.
    #[inline]
    fn refresh(&mut self) -> usize {
        self.list_images();
        for index in 0..self.images.len() {
            let assembler = self.assembler(index);
            self.assemblers[assembler].seen = true;
        }
        self.assemblers.retain_mut(|assembler| std::mem::take(&mut assembler.seen));
        self.images.len()
    }

    #[inline]
    fn stream_id(&self, index: usize) -> i64 {
        registration_id(self.images[index])
    }

    fn host(&self, index: usize) -> u64 {
        let source = source_of(self.images[index]); // `ADDRESS:PORT`, or `aeron:ipc`
        BuildHasherDefault::<DefaultHasher>::default().hash_one(source.rsplitn(2, |byte| *byte == b':').last())
    }

    #[inline]
    fn receive(&mut self, index: usize, deliver: &mut dyn FnMut(&[u8]) -> PollAction) -> Result<usize, String> {
        let (image, assembler) = (self.images[index], self.assembler(index));
        let Assembler { image: registration, raw: assembler, ref mut encryption, .. } = self.assemblers[assembler];
        let deliver = &mut |bytes: &[u8]| self.tls.receive(registration, encryption, bytes, deliver);
        let mut poll = Poll { deliver, panic: None };
        *self.poll = (&raw mut poll).cast();
        // SAFETY: the image lives until the next listing, and `poll`, which the handler reaches through the box,
        // outlives the call.
        let fragments = unsafe {
            let handler = seriatim_bounded_assembler_handler;
            aeron_image_controlled_poll(image, handler, assembler.cast(), IMAGE_FRAGMENT_LIMIT)
        };
        poll.panic.map_or(Ok(fragments.max(0) as usize), Err)
    }
}

impl Drop for Assembler {
    fn drop(&mut self) {
        // SAFETY: `self` owns the assembler and deletes it only here.
        unsafe { aeron_image_controlled_fragment_assembler_delete(self.raw) };
    }
}

unsafe extern "C" fn on_image(image: *mut aeron_image_t, images: *mut c_void) {
    // SAFETY: `list_images` passes its vector.
    unsafe { (*images.cast::<Vec<*mut aeron_image_t>>()).push(image) };
}

/// Aeron's callback for each reassembled message.
unsafe extern "C" fn on_message(
    clientd: *mut c_void,
    buffer: *const u8,
    length: usize,
    _: *mut aeron_header_t,
) -> c_int {
    // SAFETY: `receive` has pointed the box at a live `Poll`, and Aeron's buffer is valid during the callback.
    let (poll, bytes) = unsafe { (&mut **clientd.cast::<*mut Poll>(), std::slice::from_raw_parts(buffer, length)) };
    let action = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| (poll.deliver)(bytes)));
    match action {
        Ok(PollAction::Continue) => AERON_ACTION_CONTINUE,
        Ok(PollAction::Break) => AERON_ACTION_BREAK,
        Ok(PollAction::Abort) => AERON_ACTION_ABORT,
        Err(panic) => {
            poll.panic = Some(panic_text(&*panic));
            AERON_ACTION_BREAK
        }
    }
}

fn constants(image: *mut aeron_image_t) -> aeron_image_constants_t {
    // SAFETY: all-zero bytes are valid for this struct of integers and pointers, and callers pass a listed image.
    unsafe {
        let mut constants: aeron_image_constants_t = std::mem::zeroed();
        aeron_image_constants(image, &raw mut constants);
        constants
    }
}

#[inline]
fn registration_id(image: *mut aeron_image_t) -> i64 {
    constants(image).correlation_id
}

#[cold]
fn source_of(image: *mut aeron_image_t) -> [u8; 64] {
    // SAFETY: the image is listed, and its source identity is NUL-terminated.
    let identity = unsafe { CStr::from_ptr(constants(image).source_identity).to_bytes() };
    let mut source = [0; 64];
    source.iter_mut().zip(identity).for_each(|(to, from)| *to = *from);
    source
}
