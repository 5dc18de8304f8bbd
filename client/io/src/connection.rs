//! A connection as two Aeron streams: an exclusive publication for requests, and a subscription for responses.

use crate::aeron_client::AeronClient;
use crate::stream_pair::{RequestChannels, StreamPair};
use crate::transport::{Driver, Server};
use aeron_io::route::{Route, parameter};
use aeron_io::sys::*;
use aeron_tls::settings::Authorities;
use aeron_tls::tunnel::Tunnel;
use client::transport::{Connection, Status, Traffic};
use marketdata::reader::transport::Refusal;
use sequencer::client::FrameOutput;
use sequencer::log::frame::CommandFields;
use sequencer::node::responses::FlushState;
use sequencer_io::outbox::{Outbox, SharedTunnel};
use std::any::Any;
use std::cell::RefCell;
use std::ffi::{c_int, c_void};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::rc::Rc;
use std::time::{Duration, Instant};

/// The term length of a request stream, unless its channel names one. A stream takes three terms of shared memory.
const TERM_BYTES: usize = 1 << 20;
const FRAGMENTS_PER_POLL: usize = 64;
/// Unsent bytes after which a server that does not read counts as lost.
const BACKLOG_BYTES_MAX: usize = 64 * 1024 * 1024;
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

/// A connection's Aeron resources.
struct Streams {
    /// Set once both streams exist. It is dropped before them.
    outbox: Option<Outbox>,
    pair: StreamPair,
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
        let found = route.as_ref().map_err(String::clone);
        let channels = RequestChannels::choose(&client, resolver.channel(), found, egress.as_deref())?;
        let mut streams =
            Streams::add(client, &channels, self.stream_id, self.response_stream).map_err(|refusal| refusal.reason)?;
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

impl Streams {
    /// Begins to add both streams.
    fn add(
        client: Rc<AeronClient>,
        &RequestChannels { requests, ref responses, is_one_flow }: &RequestChannels,
        stream_id: i32,
        response_stream: i32,
    ) -> Result<Self, Refusal> {
        let stream_id = parameter(requests, "stream-id").and_then(|id| id.parse().ok()).unwrap_or(stream_id);
        let channel = match parameter(requests, "term-length") {
            Some(_) => requests.to_owned(),
            None => format!("{requests}{}term-length={TERM_BYTES}", if requests.contains('?') { '|' } else { '?' }),
        };
        let mut pair = StreamPair::subscribe(client, responses, response_stream, on_message)?;
        pair.publish(&channel, stream_id, is_one_flow)?;
        let (outbox, authorities, tunnel, response_channel, ids, route, sending_at) = Default::default();
        Ok(Self { outbox, pair, authorities, tunnel, response_channel, ids, received_bytes: 0, route, sending_at })
    }

    fn has_old_authorities(&self, driver: &Driver) -> bool {
        self.authorities.is_some() && self.authorities != *driver.authorities.borrow()
    }

    /// Collects the driver's responses, and creates the outbox once both streams exist.
    #[cold]
    fn complete(&mut self, response_stream: i32) -> Result<(), String> {
        let completed = self.pair.complete_requests().map_err(|refusal| refusal.reason)?;
        let Some((constants, response_channel)) = completed else { return Ok(()) };
        self.ids = (constants.registration_id, constants.session_id, constants.stream_id);
        self.response_channel = response_channel;
        if let Some(authorities) = &self.authorities {
            let tunnel = Tunnel::connect(authorities, &self.response_channel, response_stream);
            self.tunnel = Some(SharedTunnel::new(tunnel.map_err(|error| error.to_string())?.into()));
        }
        let (tunnel, sender) = (self.tunnel.clone(), self.pair.client.sender.clone());
        // SAFETY: `self` keeps the client and the publication open.
        let outbox = unsafe { Outbox::new(self.pair.client.raw, self.pair.publication, tunnel, sender) };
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
        if let Some(reason) = self.pair.client.take_rejection(self.ids.0) {
            return Err(reason);
        }
        // SAFETY: with an outbox, both streams exist.
        let is_connected = unsafe {
            (
                aeron_exclusive_publication_is_connected(self.pair.publication),
                aeron_subscription_is_connected(self.pair.subscription),
            )
        };
        Ok(match is_connected {
            (true, true) => Status::Connected,
            (true, false) => Status::Sending,
            (false, _) => Status::Unconnected,
        })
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
            (_, Some(streams)) if streams.pair.client.is_closed() => {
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
        // SAFETY: with an outbox the subscription exists, and `on_message` expects a `Poll`.
        let count = unsafe { streams.pair.poll(&mut poll, FRAGMENTS_PER_POLL) };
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
        let sent_bytes = unsafe { aeron_exclusive_publication_position(streams.pair.publication) }.max(0) as u64;
        Traffic {
            retransmissions: streams.pair.client.retransmissions(&is_own),
            bytes: sent_bytes + streams.received_bytes,
        }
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
