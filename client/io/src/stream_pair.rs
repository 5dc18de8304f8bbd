//! A subscription with the publication of its requests, added without blocking.

use crate::aeron_client::{AeronClient, last_error};
use aeron_io::flow;
use aeron_io::route::Route;
use aeron_io::sys::*;
use marketdata::reader::transport::Refusal;
use std::ffi::{CStr, CString, c_int, c_void};
use std::ptr::null_mut;
use std::rc::Rc;

const URI_BYTES_MAX: usize = 4_096;
/// Aeron's `AERON_ERROR_CODE_STORAGE_SPACE`, which a client reports negated.
const STORAGE_SPACE: c_int = -12;
/// The lowest id of a response stream. Ids are random, and must not collide with those of the servers' streams.
const RESPONSE_STREAM_MIN: i32 = 1_000;

/// Returns the id of a new response stream.
pub fn response_stream_id(random: u64) -> i32 {
    RESPONSE_STREAM_MIN + (random % (i32::MAX - RESPONSE_STREAM_MIN) as u64) as i32
}

/// The channels of a server's requests and responses.
pub struct RequestChannels<'a> {
    pub requests: &'a str,
    pub responses: String,
    /// True if both use one socket, so that the responses pass a NAT.
    pub is_one_flow: bool,
}

impl<'a> RequestChannels<'a> {
    /// Chooses them for the `route` that was found for `channel`. `egress` is the configured channel of the responses.
    pub fn choose(
        client: &AeronClient,
        channel: &'a str,
        route: Result<&'a Route, String>,
        egress: Option<&str>,
    ) -> Result<Self, String> {
        // SAFETY: the client is open.
        let shares_sockets = unsafe { flow::driver_shares_sockets(client.raw) };
        let (requests, responses, is_one_flow) = match (route, egress) {
            (Ok(route), None) if route.can_share_socket && shares_sockets => {
                (route.channel.as_str(), flow::on_same_flow(&route.responses), true)
            }
            (Ok(route), egress) => (route.channel.as_str(), egress.unwrap_or(&route.responses).to_owned(), false),
            // The driver may have another name service, as in another container.
            (Err(_), Some(egress)) => (channel, egress.to_owned(), false),
            (Err(reason), None) => return Err(reason),
        };
        Ok(Self { requests, responses, is_one_flow })
    }
}

/// An `adding_*` pointer is a pending registration; null once the driver has responded.
pub struct StreamPair {
    pub client: Rc<AeronClient>,
    /// Null until it is added.
    pub subscription: *mut aeron_subscription_t,
    /// Null until it is added, and in a pair that only subscribes.
    pub publication: *mut aeron_exclusive_publication_t,
    adding_subscription: *mut aeron_async_add_subscription_t,
    adding_publication: *mut aeron_async_add_exclusive_publication_t,
    assembler: *mut aeron_controlled_fragment_assembler_t,
    /// Holds the context of the poll in progress. The assembler passes this box's address to the handler.
    context: Box<*mut c_void>,
}

impl StreamPair {
    /// Begins to add the subscription. `on_message` gets each reassembled message, with a pointer to the context of
    /// [`Self::poll`].
    pub fn subscribe(
        client: Rc<AeronClient>,
        channel: &str,
        stream_id: i32,
        on_message: aeron_controlled_fragment_handler_t,
    ) -> Result<Self, Refusal> {
        let (channel, raw) = (c_channel(channel)?, client.raw);
        let mut pair = Self {
            client,
            subscription: null_mut(),
            publication: null_mut(),
            adding_subscription: null_mut(),
            adding_publication: null_mut(),
            assembler: null_mut(),
            context: Box::new(null_mut()),
        };
        let Self { adding_subscription: adding, assembler, context, .. } = &mut pair;
        let (none, context) = (null_mut(), (&raw mut **context).cast());
        // SAFETY: the client is open, Aeron copies the channel, and `drop` deletes the assembler before the box.
        let is_adding = unsafe {
            aeron_controlled_fragment_assembler_create(assembler, on_message, context) >= 0
                && aeron_async_add_subscription(adding, raw, channel.as_ptr(), stream_id, None, none, None, none) >= 0
        };
        if is_adding { Ok(pair) } else { Err(last_refusal()) }
    }

    /// Begins to add the publication, directly after [`Self::subscribe`]. The driver executes both commands in order.
    pub fn publish(&mut self, channel: &str, stream_id: i32, is_one_flow: bool) -> Result<(), Refusal> {
        // SAFETY: the registration has not been polled, so it is allocated.
        let id = unsafe { aeron_async_add_subscription_get_registration_id(self.adding_subscription) };
        let channel = c_channel(&if is_one_flow { flow::from_socket_of(channel, id) } else { channel.to_owned() })?;
        let (adding, client) = (&raw mut self.adding_publication, self.client.raw);
        // SAFETY: the client is open, and Aeron copies the channel.
        let result = unsafe { aeron_async_add_exclusive_publication(adding, client, channel.as_ptr(), stream_id) };
        if result >= 0 { Ok(()) } else { Err(last_refusal()) }
    }

    /// Collects the driver's responses. Returns true once all streams exist.
    pub fn complete(&mut self) -> Result<bool, Refusal> {
        /// Interprets the result of a poll, which frees the registration unless the result is 0.
        fn is_added<T>(adding: &mut *mut T, poll: impl FnOnce(*mut T) -> c_int) -> Result<bool, Refusal> {
            let result = if adding.is_null() { 1 } else { poll(*adding) };
            if result != 0 {
                *adding = null_mut();
            }
            if result < 0 { Err(last_refusal()) } else { Ok(result > 0) }
        }
        let Self { adding_subscription, subscription, adding_publication, publication, .. } = self;
        // SAFETY: the client is open, and only a pending registration is polled.
        unsafe {
            Ok(is_added(adding_subscription, |adding| aeron_async_add_subscription_poll(subscription, adding))?
                && is_added(adding_publication, |it| aeron_async_add_exclusive_publication_poll(publication, it))?)
        }
    }

    /// Like [`Self::complete`], for a pair with a publication. Returns that one's constants and the channel of the
    /// responses, once the driver has bound its port.
    pub fn complete_requests(&mut self) -> Result<Option<(aeron_publication_constants_t, String)>, Refusal> {
        if !self.complete()? {
            return Ok(None);
        }
        assert!(!self.publication.is_null());
        let (subscription, mut uri) = (self.subscription, [0_u8; URI_BYTES_MAX]);
        // SAFETY: both streams exist. All-zero bytes are valid constants.
        unsafe {
            match aeron_subscription_try_resolve_channel_endpoint_port(subscription, uri.as_mut_ptr().cast(), uri.len())
            {
                ..0 => return Err(last_refusal()),
                0 => return Ok(None),
                _ => {}
            }
            let mut constants: aeron_publication_constants_t = std::mem::zeroed();
            aeron_exclusive_publication_constants(self.publication, &raw mut constants);
            Ok(Some((constants, CStr::from_bytes_until_nul(&uri).unwrap_or_default().to_string_lossy().into())))
        }
    }

    /// Passes up to `fragments_max` fragments to the handler, and returns their number.
    ///
    /// # Safety
    ///
    /// The subscription is open, and `Context` is the type that the handler expects.
    #[inline]
    pub unsafe fn poll<Context>(&mut self, context: &mut Context, fragments_max: usize) -> c_int {
        *self.context = std::ptr::from_mut(context).cast();
        let (handler, assembler) = (aeron_controlled_fragment_assembler_handler, self.assembler.cast());
        // SAFETY: the subscription is open, and `context`, which the handler reaches through the box, outlives the
        // call.
        unsafe { aeron_subscription_controlled_poll(self.subscription, handler, assembler, fragments_max) }
    }
}

impl Drop for StreamPair {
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
