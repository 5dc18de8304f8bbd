//! A receiver's Aeron resources for one subscription, and for the publication of its requests if it has any.

use crate::aeron_client::{AeronClient, last_error};
use aeron_io::flow;
use aeron_io::publication_waker::PublicationWaker;
use aeron_io::sys::*;
use marketdata::limits::BATCH_PACKETS_MAX;
use marketdata::reader::books::Batch;
use marketdata::reader::transport::{REQUEST_STREAM, Refusal, Status};
use std::ffi::{CStr, CString, c_int, c_void};
use std::ptr::null_mut;
use std::rc::Rc;

const URI_BYTES_MAX: usize = 4_096;
/// Aeron's `AERON_ERROR_CODE_STORAGE_SPACE`, which a client reports negated.
const STORAGE_SPACE: c_int = -12;

/// An `adding_*` pointer is a pending registration; null once the driver has responded.
pub struct Streams {
    client: Rc<AeronClient>,
    adding_subscription: *mut aeron_async_add_subscription_t,
    subscription: *mut aeron_subscription_t,
    adding_publication: *mut aeron_async_add_exclusive_publication_t,
    publication: *mut aeron_exclusive_publication_t,
    assembler: *mut aeron_controlled_fragment_assembler_t,
    /// Points to the batch of the poll in progress. The assembler passes this box's address to [`on_message`].
    batch: Box<*mut Batch>,
    stream_id: i32,
    /// The waker of the publication, and the channel on which the subscription gets the responses.
    requests: Option<(PublicationWaker, String)>,
    is_open: bool,
    /// The number of images after the last duty cycle.
    images: c_int,
}

impl Streams {
    /// Begins to add the subscription.
    pub fn subscribe(client: Rc<AeronClient>, channel: &str, stream_id: i32) -> Result<Self, Refusal> {
        let (channel, raw) = (c_channel(channel)?, client.raw);
        let mut streams = Self {
            client,
            adding_subscription: null_mut(),
            subscription: null_mut(),
            adding_publication: null_mut(),
            publication: null_mut(),
            assembler: null_mut(),
            batch: Box::new(null_mut()),
            stream_id,
            requests: None,
            is_open: false,
            images: 0,
        };
        let Self { adding_subscription: adding, assembler, batch, .. } = &mut streams;
        let (none, batch) = (null_mut(), (&raw mut **batch).cast());
        // SAFETY: the client is open, Aeron copies the channel, and `drop` deletes the assembler before the box.
        let is_adding = unsafe {
            aeron_controlled_fragment_assembler_create(assembler, on_message, batch) >= 0
                && aeron_async_add_subscription(adding, raw, channel.as_ptr(), stream_id, None, none, None, none) >= 0
        };
        if is_adding { Ok(streams) } else { Err(last_refusal()) }
    }

    /// Begins to add the publication, directly after [`Self::subscribe`]. The driver executes both commands in order.
    pub fn with_requests(mut self, channel: &str, is_one_flow: bool) -> Result<Self, Refusal> {
        // SAFETY: the registration has not been polled, so it is allocated.
        let id = unsafe { aeron_async_add_subscription_get_registration_id(self.adding_subscription) };
        let channel = c_channel(&if is_one_flow { flow::from_socket_of(channel, id) } else { channel.to_owned() })?;
        let (adding, client) = (&raw mut self.adding_publication, self.client.raw);
        // SAFETY: the client is open, and Aeron copies the channel.
        let result = unsafe { aeron_async_add_exclusive_publication(adding, client, channel.as_ptr(), REQUEST_STREAM) };
        if result >= 0 { Ok(self) } else { Err(last_refusal()) }
    }

    /// Takes note of the conductor's work. Returns true if the reader has something new to see, or the final status of
    /// streams that must be closed.
    pub fn update(&mut self) -> Result<bool, Status> {
        if !self.is_open {
            self.is_open = self.complete().map_err(Status::Refused)?;
            if !self.is_open {
                return Ok(false);
            }
            self.images = -1;
        }
        // SAFETY: the subscription is open.
        let images = unsafe { aeron_subscription_image_count(self.subscription) };
        match std::mem::replace(&mut self.images, images) {
            1.. if images == 0 && self.requests.is_none() => Err(Status::Evicted),
            before => Ok(before != images),
        }
    }

    /// Collects the driver's responses. Returns true once all streams exist.
    fn complete(&mut self) -> Result<bool, Refusal> {
        /// Interprets the result of a poll, which frees the registration unless the result is 0.
        fn is_added<T>(adding: &mut *mut T, poll: impl FnOnce(*mut T) -> c_int) -> Result<bool, Refusal> {
            let result = if adding.is_null() { 1 } else { poll(*adding) };
            if result != 0 {
                *adding = null_mut();
            }
            if result < 0 { Err(last_refusal()) } else { Ok(result > 0) }
        }
        let Self { client, adding_subscription, subscription, adding_publication, publication, .. } = self;
        let mut uri = [0_u8; URI_BYTES_MAX];
        // SAFETY: the client is open and outlives the waker, and each resource is used only after it was added.
        // All-zero bytes are valid constants.
        unsafe {
            let exist =
                is_added(adding_subscription, |adding| aeron_async_add_subscription_poll(subscription, adding))?
                    && is_added(adding_publication, |it| aeron_async_add_exclusive_publication_poll(publication, it))?;
            if !exist || publication.is_null() {
                return Ok(exist);
            }
            if aeron_subscription_try_resolve_channel_endpoint_port(*subscription, uri.as_mut_ptr().cast(), uri.len())
                < 0
            {
                return Err(last_refusal());
            }
            let channel = CStr::from_bytes_until_nul(&uri).unwrap_or_default().to_string_lossy().into_owned();
            if !channel.is_empty() {
                let mut constants: aeron_publication_constants_t = std::mem::zeroed();
                aeron_exclusive_publication_constants(*publication, &raw mut constants);
                self.requests = Some((PublicationWaker::new(client.raw, &constants, client.sender.clone()), channel));
            }
        }
        Ok(self.requests.is_some())
    }

    /// Returns true while the driver has yet to bind an ephemeral port, which it does not announce.
    pub fn awaits_port(&self) -> bool {
        !self.is_open && !self.publication.is_null()
    }

    fn is_usable(&self) -> bool {
        self.is_open && !self.client.is_closed()
    }

    pub fn status(&self) -> Status {
        if !self.is_usable() {
            return Status::Opening;
        }
        // SAFETY: with a waker, the publication is open.
        let has_subscriber = |_: &_| unsafe { aeron_exclusive_publication_is_connected(self.publication) };
        if self.requests.as_ref().map_or(self.images > 0, has_subscriber) {
            Status::Connected
        } else {
            Status::Unconnected
        }
    }

    #[inline]
    pub fn poll(&mut self, batch: &mut Batch) {
        if self.images > 0 && self.is_usable() {
            *self.batch = batch;
            let (handler, assembler) = (aeron_controlled_fragment_assembler_handler, self.assembler.cast());
            // SAFETY: the subscription is open, and `batch`, which the handler reaches through the box, outlives the
            // call.
            unsafe { aeron_subscription_controlled_poll(self.subscription, handler, assembler, BATCH_PACKETS_MAX) };
        }
    }

    pub fn offer(&mut self, encode: impl FnOnce(&str, i32) -> Vec<u8>) -> bool {
        let is_connected = self.status() == Status::Connected;
        let Some((waker, channel)) = self.requests.as_mut().filter(|_| is_connected) else { return false };
        let request = encode(channel, self.stream_id);
        // SAFETY: the publication is open, and Aeron copies the request.
        let result = unsafe {
            aeron_exclusive_publication_offer(self.publication, request.as_ptr(), request.len(), None, null_mut())
        };
        match result {
            0.. => waker.wake(),
            AERON_PUBLICATION_BACK_PRESSURED => waker.wake_for_limit(),
            _ => {}
        }
        result >= 0
    }
}

impl Drop for Streams {
    fn drop(&mut self) {
        // SAFETY: the closing functions accept null. A closed client frees its resources when it is dropped.
        unsafe {
            if !self.client.is_closed() {
                if !self.adding_subscription.is_null() {
                    aeron_async_add_subscription_cancel(self.client.raw, self.adding_subscription);
                }
                if !self.adding_publication.is_null() {
                    aeron_async_add_exclusive_publication_cancel(self.client.raw, self.adding_publication);
                }
                aeron_exclusive_publication_close(self.publication, None, null_mut());
                aeron_subscription_close(self.subscription, None, null_mut());
            }
            if !self.assembler.is_null() {
                aeron_controlled_fragment_assembler_delete(self.assembler);
            }
        }
    }
}

/// Returns a refusal for which the settings are at fault.
pub fn refusal(reason: String) -> Refusal {
    Refusal { reason, is_temporary: false }
}

fn last_refusal() -> Refusal {
    // SAFETY: the function reads a thread-local value.
    if unsafe { aeron_errcode() } != STORAGE_SPACE {
        return refusal(last_error());
    }
    let reason = "the media driver's directory has no space for a stream; give it more memory (a container's /dev/shm \
                  grows with --shm-size)";
    Refusal { reason: reason.into(), is_temporary: true }
}

fn c_channel(channel: &str) -> Result<CString, Refusal> {
    let valid = CString::new(channel).ok().filter(|_| channel.len() < URI_BYTES_MAX);
    valid.ok_or_else(|| refusal(format!("{channel:?} is not an Aeron channel")))
}

/// Aeron's callback for each reassembled message. It cannot panic.
unsafe extern "C" fn on_message(
    batch: *mut c_void,
    data: *const u8,
    length: usize,
    header: *mut aeron_header_t,
) -> c_int {
    // SAFETY: `Streams::poll` has set the box to a live batch, and Aeron's buffer and header are valid during the call.
    // All-zero bytes are valid header values.
    unsafe {
        let (batch, mut values) = (&mut **batch.cast::<*mut Batch>(), std::mem::zeroed::<aeron_header_values_t>());
        if batch.is_full() {
            return AERON_ACTION_ABORT;
        }
        aeron_header_values(header, &raw mut values);
        batch.push(values.session_id, std::slice::from_raw_parts(data, length));
    }
    AERON_ACTION_CONTINUE
}
