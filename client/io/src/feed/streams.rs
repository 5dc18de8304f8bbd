//! A receiver's Aeron resources for one subscription, and for the publication of its requests if it has any.

use crate::aeron_client::AeronClient;
use crate::stream_pair::StreamPair;
use aeron_io::publication_waker::PublicationWaker;
use aeron_io::sys::*;
use marketdata::limits::BATCH_PACKETS_MAX;
use marketdata::reader::books::Batch;
use marketdata::reader::transport::{REQUEST_STREAM, Refusal, Status};
use std::ffi::{c_int, c_void};
use std::ptr::null_mut;
use std::rc::Rc;

/// The streams, and what the receiver has last seen of them.
pub struct Streams {
    /// The waker of the publication, and the channel on which the subscription gets the responses. It is dropped before
    /// the client.
    requests: Option<(PublicationWaker, String)>,
    pair: StreamPair,
    stream_id: i32,
    is_open: bool,
    /// The number of images after the last duty cycle.
    images: c_int,
}

impl Streams {
    /// Begins to add the subscription.
    pub fn subscribe(client: Rc<AeronClient>, channel: &str, stream_id: i32) -> Result<Self, Refusal> {
        let pair = StreamPair::subscribe(client, channel, stream_id, on_message)?;
        Ok(Self { requests: None, pair, stream_id, is_open: false, images: 0 })
    }

    /// Begins to add the publication, directly after [`Self::subscribe`].
    pub fn with_requests(mut self, channel: &str, is_one_flow: bool) -> Result<Self, Refusal> {
        self.pair.publish(channel, REQUEST_STREAM, is_one_flow).map(|()| self)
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
        let images = unsafe { aeron_subscription_image_count(self.pair.subscription) };
        match std::mem::replace(&mut self.images, images) {
            1.. if images == 0 && self.requests.is_none() => Err(Status::Evicted),
            before => Ok(before != images),
        }
    }

    /// Collects the driver's responses. Returns true once all streams exist.
    fn complete(&mut self) -> Result<bool, Refusal> {
        let exist = self.pair.complete()?;
        if !exist || self.pair.publication.is_null() {
            return Ok(exist);
        }
        let Some((constants, channel)) = self.pair.complete_requests()? else { return Ok(false) };
        let client = &self.pair.client;
        // SAFETY: the client is open, and outlives the waker.
        let waker = unsafe { PublicationWaker::new(client.raw, &constants, client.sender.clone()) };
        self.requests = Some((waker, channel));
        Ok(true)
    }

    /// Returns true while the driver has yet to bind an ephemeral port, which it does not announce.
    pub fn awaits_port(&self) -> bool {
        !self.is_open && !self.pair.publication.is_null()
    }

    fn is_usable(&self) -> bool {
        self.is_open && !self.pair.client.is_closed()
    }

    pub fn status(&self) -> Status {
        if !self.is_usable() {
            return Status::Opening;
        }
        // SAFETY: with a waker, the publication is open.
        let has_subscriber = |_: &_| unsafe { aeron_exclusive_publication_is_connected(self.pair.publication) };
        if self.requests.as_ref().map_or(self.images > 0, has_subscriber) {
            Status::Connected
        } else {
            Status::Unconnected
        }
    }

    #[inline]
    pub fn poll(&mut self, batch: &mut Batch) {
        if self.images > 0 && self.is_usable() {
            // SAFETY: the subscription is open, and `on_message` expects a batch.
            unsafe { self.pair.poll(batch, BATCH_PACKETS_MAX) };
        }
    }

    pub fn offer(&mut self, encode: impl FnOnce(&str, i32) -> Vec<u8>) -> bool {
        let is_connected = self.status() == Status::Connected;
        let Some((waker, channel)) = self.requests.as_mut().filter(|_| is_connected) else { return false };
        let request = encode(channel, self.stream_id);
        // SAFETY: the publication is open, and Aeron copies the request.
        let result = unsafe {
            aeron_exclusive_publication_offer(self.pair.publication, request.as_ptr(), request.len(), None, null_mut())
        };
        match result {
            0.. => waker.wake(),
            AERON_PUBLICATION_BACK_PRESSURED => waker.wake_for_limit(),
            _ => {}
        }
        result >= 0
    }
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
