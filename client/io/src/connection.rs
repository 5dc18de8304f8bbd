//! A connection as two Aeron streams: an exclusive publication for requests, and a subscription for responses.

use crate::aeron_client::{AeronClient, last_error};
use crate::transport::{Driver, Server};
use aeron_io::flow;
use aeron_io::route::{Route, parameter};
use aeron_io::sys::*;
use aeron_tls::settings::Authorities;
use aeron_tls::tunnel::Tunnel;
use client::transport::{Connection, Status, Traffic};
use sequencer::client::FrameOutput;
use sequencer::log::frame::CommandFields;
use sequencer::node::responses::FlushState;
use sequencer_io::outbox::{Outbox, SharedTunnel};
use std::any::Any;
use std::cell::RefCell;
use std::ffi::{CStr, CString, c_int, c_void};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::ptr::null_mut;
use std::rc::Rc;
use std::time::{Duration, Instant};

/// The term length of a request stream, unless its channel names one. A stream takes three terms of shared memory.
const TERM_BYTES: usize = 1 << 20;
const FRAGMENTS_PER_POLL: usize = 64;
/// Unsent bytes after which a server that does not read counts as lost.
const BACKLOG_BYTES_MAX: usize = 64 * 1024 * 1024;
const URI_BYTES_MAX: usize = 4_096;
/// Time after which a request stream that has lost its subscriber is replaced. A rejection's reason arrives earlier.
const REOPEN_DELAY: Duration = Duration::from_secs(1);

/// A connection to a node or a recorder.
pub struct AeronConnection {
    driver: Rc<Driver>,
    /// `None` for the route through the relay.
    server: Option<Server>,
    /// Held so that the transport's reference count shows that the relay is needed.
    _relay: Option<Rc<RefCell<Option<String>>>>,
    stream_id: i32,
    response_stream: i32,
    streams: Option<Streams>,
    failure: Option<String>,
}

/// A connection's Aeron resources. An `adding_*` pointer is a pending registration; null once the driver has responded.
struct Streams {
    client: Rc<AeronClient>,
    adding_subscription: *mut aeron_async_add_subscription_t,
    subscription: *mut aeron_subscription_t,
    adding_publication: *mut aeron_async_add_exclusive_publication_t,
    publication: *mut aeron_exclusive_publication_t,
    assembler: *mut aeron_controlled_fragment_assembler_t,
    /// Points to the [`Poll`] in progress. The assembler passes this box's address to [`on_message`].
    poll: Box<*mut c_void>,
    /// Set once both streams exist.
    outbox: Option<Outbox>,
    /// Set if the connection is encrypted. The tunnel is created with the outbox.
    authorities: Option<Authorities>,
    tunnel: Option<SharedTunnel>,
    response_channel: String,
    /// The publication's registration id, session id and stream id.
    ids: (i64, i32, i32),
    received_bytes: u64,
    /// `None` if the lookup was left to the driver.
    route: Option<Route>,
    /// The last time at which only the request stream was connected.
    sending_at: Option<Instant>,
}

impl AeronConnection {
    pub(crate) fn new(driver: Rc<Driver>, server: Option<Server>, stream_id: i32, response_stream: i32) -> Self {
        if let Some(server) = &server {
            server.resolver.refresh();
        }
        let _relay = server.is_none().then(|| Rc::clone(&driver.relay));
        Self { driver, server, _relay, stream_id, response_stream, streams: None, failure: None }
    }

    #[inline]
    fn outbox(&mut self) -> Option<&mut Outbox> {
        self.streams.as_mut()?.outbox.as_mut()
    }

    #[cold]
    fn begin(&mut self) -> Result<Status, String> {
        let client = match &*self.driver.client.borrow() {
            Ok(client) if client.is_ready() => Rc::clone(client),
            Ok(_) => return Ok(Status::Unconnected),
            Err(reason) => return Ok(Status::Unavailable(reason.clone())),
        };
        let Some(server) = self.server.clone().or_else(|| self.driver.relay_server()) else {
            return Ok(Status::Unconnected);
        };
        let Server { resolver, egress } = &server;
        let route = match resolver.route() {
            None if resolver.is_slow() => {
                return Ok(Status::Unavailable(format!("the name lookup for {} has not finished", resolver.channel())));
            }
            None => return Ok(Status::Unconnected),
            Some(route) => route,
        };
        // SAFETY: the client is open.
        let shares_sockets = unsafe { flow::driver_shares_sockets(client.raw) };
        let (requests, responses, is_one_flow) = match (&route, egress.clone()) {
            (Ok(route), None) if route.can_share_socket && shares_sockets => {
                (route.channel.as_str(), flow::on_same_flow(&route.responses), true)
            }
            (Ok(route), egress) => (route.channel.as_str(), egress.unwrap_or_else(|| route.responses.clone()), false),
            // The driver may have another name service, as in another container.
            (Err(_), Some(egress)) => (resolver.channel(), egress, false),
            (Err(error), None) => return Err(error.clone()),
        };
        let mut streams = Streams::subscribe(client, &responses, self.response_stream)?;
        streams.publish(requests, self.stream_id, is_one_flow)?;
        streams.authorities = self.driver.authorities.borrow().clone().filter(|_| server.uses_udp());
        streams.route = route.ok();
        self.streams = Some(streams);
        Ok(Status::Unconnected)
    }

    /// Starts over if the server's address has changed, or a handshake has lost its request stream. A driver keeps
    /// responding to a stream's first source address, which a NAT may have dropped.
    #[cold]
    fn check_route(&mut self, status: &Status) {
        let (Some(server), Some(streams)) =
            (self.server.as_ref().filter(|server| server.uses_udp()), &mut self.streams)
        else {
            return;
        };
        if *status == Status::Sending {
            streams.sending_at = Some(Instant::now());
            server.resolver.confirm(streams.route.as_ref());
        } else if *status == Status::Unconnected
            && (streams.sending_at.is_some_and(|at| at.elapsed() > REOPEN_DELAY)
                || server.resolver.has_changed(streams.route.as_ref()))
        {
            self.streams = None;
        }
    }
}

fn c_channel(channel: &str) -> Result<CString, String> {
    let valid = CString::new(channel).ok().filter(|_| channel.len() < URI_BYTES_MAX);
    valid.ok_or_else(|| format!("{channel:?} is not an Aeron channel"))
}

impl Streams {
    /// Begins to add the subscription.
    fn subscribe(client: Rc<AeronClient>, responses: &str, response_stream: i32) -> Result<Self, String> {
        let (responses, raw) = (c_channel(responses)?, client.raw);
        let mut streams = Self {
            client,
            adding_subscription: null_mut(),
            subscription: null_mut(),
            adding_publication: null_mut(),
            publication: null_mut(),
            assembler: null_mut(),
            poll: Box::new(null_mut()),
            outbox: None,
            authorities: None,
            tunnel: None,
            response_channel: String::new(),
            ids: (0, 0, 0),
            received_bytes: 0,
            route: None,
            sending_at: None,
        };
        let Self { adding_subscription, assembler, poll, .. } = &mut streams;
        let (none, poll) = (null_mut(), (&raw mut **poll).cast());
        // SAFETY: the client is open, Aeron copies the channel, and `drop` deletes the assembler before the box.
        let is_adding = unsafe {
            aeron_controlled_fragment_assembler_create(assembler, on_message, poll) >= 0
                && aeron_async_add_subscription(
                    adding_subscription,
                    raw,
                    responses.as_ptr(),
                    response_stream,
                    None,
                    none,
                    None,
                    none,
                ) >= 0
        };
        if is_adding { Ok(streams) } else { Err(last_error()) }
    }

    /// Begins to add the publication, directly after [`Self::subscribe`]. The driver executes both commands in order.
    fn publish(&mut self, requests: &str, stream_id: i32, is_one_flow: bool) -> Result<(), String> {
        let stream_id = parameter(requests, "stream-id").and_then(|id| id.parse().ok()).unwrap_or(stream_id);
        let mut channel = match parameter(requests, "term-length") {
            Some(_) => requests.to_owned(),
            None => format!("{requests}{}term-length={TERM_BYTES}", if requests.contains('?') { '|' } else { '?' }),
        };
        if is_one_flow {
            // SAFETY: the registration has not been polled, so it is allocated.
            let subscription_id = unsafe { aeron_async_add_subscription_get_registration_id(self.adding_subscription) };
            channel = flow::from_socket_of(&channel, subscription_id);
        }
        let (adding, channel) = (&raw mut self.adding_publication, c_channel(&channel)?);
        // SAFETY: the client is open, and Aeron copies the channel.
        let result =
            unsafe { aeron_async_add_exclusive_publication(adding, self.client.raw, channel.as_ptr(), stream_id) };
        if result >= 0 { Ok(()) } else { Err(last_error()) }
    }

    fn has_old_authorities(&self, driver: &Driver) -> bool {
        self.authorities.is_some() && self.authorities != *driver.authorities.borrow()
    }

    /// Collects the driver's responses, and creates the outbox once both streams exist.
    #[cold]
    fn complete(&mut self, response_stream: i32) -> Result<(), String> {
        /// Interprets the result of a poll, which frees the registration unless the result is 0.
        fn is_added<T>(adding: &mut *mut T, poll: impl FnOnce(*mut T) -> c_int) -> Result<bool, String> {
            let result = if adding.is_null() { 1 } else { poll(*adding) };
            if result != 0 {
                *adding = null_mut();
            }
            if result < 0 { Err(last_error()) } else { Ok(result > 0) }
        }
        let Self { adding_subscription, subscription, adding_publication, publication, .. } = self;
        let mut uri = [0_u8; URI_BYTES_MAX];
        // SAFETY: the client is open, and each resource is used only after it was added. All-zero bytes are valid
        // constants.
        unsafe {
            if !is_added(adding_subscription, |adding| aeron_async_add_subscription_poll(subscription, adding))?
                || !is_added(adding_publication, |adding| {
                    aeron_async_add_exclusive_publication_poll(publication, adding)
                })?
            {
                return Ok(());
            }
            match aeron_subscription_try_resolve_channel_endpoint_port(
                *subscription,
                uri.as_mut_ptr().cast(),
                uri.len(),
            ) {
                ..0 => return Err(last_error()),
                0 => return Ok(()),
                _ => {}
            }
            let mut constants: aeron_publication_constants_t = std::mem::zeroed();
            aeron_exclusive_publication_constants(*publication, &raw mut constants);
            self.ids = (constants.registration_id, constants.session_id, constants.stream_id);
        }
        self.response_channel = CStr::from_bytes_until_nul(&uri).unwrap_or_default().to_string_lossy().into();
        if let Some(authorities) = &self.authorities {
            let tunnel = Tunnel::connect(authorities, &self.response_channel, response_stream);
            self.tunnel = Some(SharedTunnel::new(tunnel.map_err(|error| error.to_string())?.into()));
        }
        let (tunnel, sender) = (self.tunnel.clone(), self.client.sender.clone());
        // SAFETY: `self` keeps the client and the publication open.
        let outbox = unsafe { Outbox::new(self.client.raw, self.publication, tunnel, sender) };
        self.outbox.insert(outbox).expect_new_receivers();
        Ok(())
    }

    #[inline]
    fn status(&mut self, response_stream: i32) -> Result<Status, String> {
        if self.outbox.is_none() {
            return self.complete(response_stream).map(|()| Status::Unconnected);
        }
        if let Some(tunnel) = &self.tunnel
            && let Some(error) = tunnel.borrow().error()
        {
            return Err(error.to_string());
        }
        if let Some(reason) = self.client.take_rejection(self.ids.0) {
            return Err(reason);
        }
        // SAFETY: with an outbox, both streams exist.
        let is_connected = unsafe {
            (
                aeron_exclusive_publication_is_connected(self.publication),
                aeron_subscription_is_connected(self.subscription),
            )
        };
        Ok(match is_connected {
            (true, true) => Status::Connected,
            (true, false) => Status::Sending,
            (false, _) => Status::Unconnected,
        })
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

impl FrameOutput for AeronConnection {
    #[inline(always)]
    fn push(&mut self, bytes_max: usize, write: impl FnOnce(&mut [u8]) -> usize) {
        if let Some(outbox) = self.outbox() {
            outbox.push(bytes_max, write);
        }
    }

    #[inline(always)]
    fn push_command(&mut self, fields: &CommandFields, body: &[u8]) {
        if let Some(outbox) = self.outbox() {
            outbox.push_command(fields, body);
        }
    }
}

impl Connection for AeronConnection {
    #[inline]
    fn status(&mut self) -> Status {
        let status = match (&self.failure, &mut self.streams) {
            (Some(failure), _) => return Status::Failed(failure.clone()),
            (_, Some(streams)) if streams.client.is_closed() => {
                self.streams.take_if(|streams| streams.received_bytes == 0); // start over with the next driver
                Ok(Status::Unavailable("the media driver is gone".into()))
            }
            (_, Some(streams)) if streams.received_bytes == 0 && streams.has_old_authorities(&self.driver) => {
                self.streams = None; // start over with the new authorities
                Ok(Status::Unconnected)
            }
            (_, Some(streams)) => streams.status(self.response_stream),
            (_, None) => self.begin(),
        };
        let status = status.unwrap_or_else(|failure| Status::Failed(self.failure.insert(failure).clone()));
        if !matches!(status, Status::Connected) {
            self.driver.needs_liveness_check.set(true);
            self.check_route(&status);
        }
        status
    }

    fn response_stream(&self) -> (&str, i32) {
        (self.streams.as_ref().map_or("", |streams| &streams.response_channel), self.response_stream)
    }

    fn allow_short_frames(&mut self, is_allowed: bool) {
        if let Some(outbox) = self.outbox() {
            outbox.allow_short_frames(is_allowed);
        }
    }

    fn push_message(&mut self, message: &[u8]) {
        if let Some(outbox) = self.outbox() {
            outbox.push_message(message);
        }
    }

    #[inline]
    fn flush(&mut self) -> FlushState {
        self.outbox().map_or(FlushState::Sent, |outbox| outbox.flush(BACKLOG_BYTES_MAX))
    }

    #[inline]
    fn queued_bytes(&self) -> usize {
        self.streams.as_ref().and_then(|streams| streams.outbox.as_ref()).map_or(0, Outbox::queued_bytes)
    }

    #[inline]
    fn poll(&mut self, mut handle_message: impl FnMut(&[u8]) -> bool) -> usize {
        let Some(streams) = self.streams.as_mut().filter(|streams| streams.outbox.is_some()) else { return 0 };
        // Aeron does not count a packet of which only some messages were taken.
        let mut decrypted = 0;
        let mut on_bytes = |bytes: &[u8]| {
            let Some(tunnel) = &streams.tunnel else { return handle_message(bytes) };
            let mut counting = |message: &[u8]| handle_message(message).then(|| decrypted += 1).is_some();
            tunnel.borrow_mut().receive(bytes, &mut counting).unwrap_or(true) // the status reports the error
        };
        let mut poll = Poll { handle_message: &mut on_bytes, bytes: 0, panic: None };
        *streams.poll = (&raw mut poll).cast();
        // SAFETY: the subscription exists, and `poll`, which the handler reaches through the box, outlives the call.
        let count = unsafe {
            let (handler, assembler) = (aeron_controlled_fragment_assembler_handler, streams.assembler.cast());
            aeron_subscription_controlled_poll(streams.subscription, handler, assembler, FRAGMENTS_PER_POLL)
        };
        if let Some(panic) = poll.panic {
            resume_unwind(panic);
        }
        streams.received_bytes += poll.bytes as u64;
        let count = count.max(decrypted) as usize;
        if count > 0 {
            self.driver.has_received.set(true);
        }
        count
    }

    fn traffic(&self) -> Traffic {
        let Some(streams) = self.streams.as_ref().filter(|streams| streams.outbox.is_some()) else {
            return Traffic::default();
        };
        let (_, session_id, stream_id) = streams.ids;
        let is_own = |session, stream| stream == self.response_stream || (session, stream) == (session_id, stream_id);
        // SAFETY: with an outbox, the publication exists.
        let sent_bytes = unsafe { aeron_exclusive_publication_position(streams.publication) }.max(0) as u64;
        Traffic { retransmissions: streams.client.retransmissions(&is_own), bytes: sent_bytes + streams.received_bytes }
    }
}

struct Poll<'a> {
    handle_message: &'a mut dyn FnMut(&[u8]) -> bool,
    bytes: usize,
    /// A panic must not unwind through Aeron, so it is stored here and resumed after the poll.
    panic: Option<Box<dyn Any + Send>>,
}

/// Aeron's callback for each reassembled message.
unsafe extern "C" fn on_message(poll: *mut c_void, buffer: *const u8, length: usize, _: *mut aeron_header_t) -> c_int {
    // SAFETY: `AeronConnection::poll` has set the box to a live `Poll`, and Aeron's buffer is valid during the call.
    let (poll, message) = unsafe { (&mut **poll.cast::<*mut Poll>(), std::slice::from_raw_parts(buffer, length)) };
    match catch_unwind(AssertUnwindSafe(|| poll.panic.is_none() && (poll.handle_message)(message))) {
        Ok(true) => {
            poll.bytes += length;
            return AERON_ACTION_CONTINUE;
        }
        Ok(false) => {}
        Err(panic) => poll.panic = Some(panic),
    }
    AERON_ACTION_ABORT
}
