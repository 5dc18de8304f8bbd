//! The link's transport: Aeron streams over one media driver, which may stop and restart.

use crate::aeron_client::AeronClient;
use crate::connection::AeronConnection;
use crate::resolvers::shared_resolver;
use crate::silent_recorders;
use crate::stream_pair::response_stream_id;
use aeron_io::invoker::SocketParker;
use aeron_io::resolver::Resolver;
use aeron_io::wakeup_fd::WakeupFd;
use aeron_tls::settings::Authorities;
use client::config::MS_NS;
use client::error::Error;
use client::transport::{Endpoint, Transport};
use std::cell::{Cell, RefCell};
use std::os::fd::RawFd;
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::AtomicI64;
use std::time::Duration;

const INGRESS_STREAM: i32 = 101;
const RECORDER_STREAM: i32 = 102;
const IPC: &str = "aeron:ipc";
/// Interval at which the driver is checked while a connection is being opened.
const DRIVER_CHECK_NS: i64 = 100 * MS_NS;

/// The settings that apply to all of a link's channels.
#[derive(Clone, Debug, Default)]
pub struct Channels {
    /// The directory of the client's media driver.
    pub aeron_dir: PathBuf,
    /// The channel for responses; by default they return on the flow of the requests.
    pub egress: Option<String>,
    /// The trusted certificate authorities. If set, every connection that uses UDP is encrypted.
    pub authorities: Option<Authorities>,
}

/// A server's request channel, and the configured channel for its responses.
#[derive(Clone)]
pub(crate) struct Server {
    pub resolver: Resolver,
    pub egress: Option<String>,
}

impl Server {
    /// Returns false if both channels are IPC, which is never encrypted.
    pub fn uses_udp(&self) -> bool {
        !(self.resolver.channel().starts_with(IPC) && self.egress.as_ref().is_none_or(|egress| egress.starts_with(IPC)))
    }
}

/// The state that the transport shares with its connections.
pub(crate) struct Driver {
    /// The Aeron client, or the reason why it is not connected.
    pub client: RefCell<Result<Rc<AeronClient>, String>>,
    /// Set by a connection that is still connecting, to request a check that the driver is alive.
    pub needs_liveness_check: Cell<bool>,
    /// Set by a poll that finds something, and so may have left more.
    pub has_received: Cell<bool>,
    /// The channel of the relay that carries the fallback. Connections that need one hold a reference to it.
    pub relay: Rc<RefCell<Option<String>>>,
    /// The authorities that are trusted now, if connections over UDP are encrypted.
    pub authorities: RefCell<Option<Authorities>>,
}

impl Driver {
    pub fn relay_server(&self) -> Option<Server> {
        self.relay.borrow().as_ref().map(|channel| Server { resolver: Resolver::new(channel), egress: None })
    }
}

/// Opens [`AeronConnection`]s.
pub struct AeronTransport {
    /// The directory of the media driver.
    pub aeron_dir: PathBuf,
    egress: Option<String>,
    members: Vec<Server>,
    recorders: Vec<Server>,
    driver: Rc<Driver>,
    last_check_ns: i64,
    pub(crate) wakeup: Option<WakeupFd>,
    /// True if `wakeup` listens to the current Aeron client.
    is_attached: bool,
}

impl AeronTransport {
    /// Creates a transport that has no servers until its link is opened.
    pub fn new(aeron_dir: PathBuf) -> Self {
        let (client, needs_liveness_check, relay) = (RefCell::new(Err(String::new())), Cell::default(), Rc::default());
        let (egress, members, recorders, has_received, authorities) = Default::default();
        let driver = Rc::new(Driver { client, needs_liveness_check, has_received, relay, authorities });
        Self { aeron_dir, egress, members, recorders, driver, last_check_ns: 0, wakeup: None, is_attached: false }
    }

    /// Sets up the connections that are opened from now on. The new certificate authorities also apply to
    /// open connections whose server has not responded yet.
    pub fn set_channels(&mut self, channels: &Channels) {
        self.driver.authorities.replace(channels.authorities.clone());
        self.egress.clone_from(&channels.egress);
    }

    /// Disconnects from the driver, once the last connection is closed.
    pub fn close(&mut self) {
        *self.driver.client.borrow_mut() = Err(String::new());
        self.set_relay(None);
        (self.wakeup, self.is_attached) = (None, false);
    }

    /// Shows the driver that this client is alive. A caller that holds the link for long must do so, because that keeps
    /// the conductor thread out.
    pub fn keep_alive(&self) {
        _ = self.driver.client.borrow().as_ref().inspect(|client| client.do_work());
    }

    /// Returns true if a connection over the fallback is open, or waits for [`AeronTransport::set_relay`].
    pub fn needs_relay(&self) -> bool {
        Rc::strong_count(&self.driver.relay) > 1
    }

    /// Returns the channel of the fallback's relay. It is cleared when the driver is lost.
    pub fn relay(&self) -> Option<String> {
        self.driver.relay.borrow().clone()
    }

    /// Sets the IPC channel of a relay that carries connections to the venue's gRPC gateway.
    pub fn set_relay(&mut self, channel: Option<String>) {
        *self.driver.relay.borrow_mut() = channel;
    }

    /// Calls `use_word` with the futex word that senders use to wake this client. Returns `None` if there is none.
    #[inline]
    pub fn with_futex_word<R>(&self, use_word: impl FnOnce(&AtomicI64) -> R) -> Option<R> {
        self.driver.client.borrow().as_ref().ok()?.word().map(use_word)
    }

    /// Returns a descriptor that a sender makes readable after [`Self::announce`]. [`Self::close`] closes it.
    pub fn fd(&mut self) -> Result<RawFd, Error> {
        let wakeup = self.wakeup.take().map_or_else(WakeupFd::new, Ok);
        let wakeup = wakeup.map_err(|error| Error::System(format!("cannot create a link's descriptor: {error}")))?;
        Ok(self.wakeup.insert(wakeup).fd())
    }

    /// Makes the descriptor unreadable.
    pub fn clear(&mut self) {
        self.wakeup.as_ref().map(WakeupFd::clear);
    }

    /// Asks the next sender to make the descriptor readable. Poll once more afterwards.
    pub fn announce(&mut self) {
        self.forget_polls();
        if let (Some(wakeup), Ok(client)) = (&self.wakeup, &*self.driver.client.borrow())
            && let Some(word) = client.word()
        {
            if !std::mem::replace(&mut self.is_attached, true) {
                // SAFETY: the client is allocated.
                unsafe { wakeup.attach(client.raw) };
            }
            wakeup.announce(word);
        }
    }

    /// Makes [`Self::park_limit`] disregard the polls so far, because the caller polls again.
    #[inline]
    pub(crate) fn forget_polls(&self) {
        self.driver.has_received.set(false);
    }

    /// Returns the longest safe park after the last poll: zero if that may have left messages, and at most a
    /// millisecond if a sender does not wake this client.
    pub fn park_limit(&mut self) -> Duration {
        if self.driver.has_received.take() {
            return Duration::ZERO;
        }
        let limit = self.driver.client.borrow().as_ref().map_or(Duration::MAX, |client| client.park_limit());
        self.wakeup.as_ref().map_or(limit, |wakeup| wakeup.limit(limit))
    }

    /// See [`AeronClient::sockets`]. `None` if there is a descriptor, which reads the same FIFO.
    pub fn sockets(&self) -> Option<Arc<SocketParker>> {
        self.driver.client.borrow().as_ref().ok().filter(|_| self.wakeup.is_none())?.sockets()
    }

    /// See [`AeronClient::broadcast`].
    pub(crate) fn broadcast(&self) -> Option<(*const AtomicI64, i64)> {
        self.driver.client.borrow().as_ref().ok()?.broadcast()
    }
}

impl Transport for AeronTransport {
    type Connection = AeronConnection;

    fn set_routes(&mut self, members: &[String], recorders: &[String]) {
        let known: Vec<_> = self.members.drain(..).chain(self.recorders.drain(..)).map(|old| old.resolver).collect();
        let server = |channel: &str, uses_egress: bool| {
            let resolver = known.iter().find(|resolver| resolver.channel() == channel).cloned();
            let egress = self.egress.clone().filter(|_| uses_egress);
            Server { resolver: resolver.unwrap_or_else(|| shared_resolver(channel)), egress }
        };
        self.members.extend(members.iter().map(|channel| server(channel, true)));
        // A channel for a remote node's responses does not apply to a local recorder.
        let uses_egress = |channel: &str| members.is_empty() || !channel.starts_with(IPC);
        self.recorders.extend(recorders.iter().map(|channel| server(channel, uses_egress(channel))));
    }

    fn open(&mut self, endpoint: Endpoint) -> AeronConnection {
        let (server, stream_id) = match endpoint {
            Endpoint::Member(index) => (Some(self.members[index].clone()), INGRESS_STREAM),
            Endpoint::Recorder(index) => (Some(self.recorders[index].clone()), RECORDER_STREAM),
            Endpoint::FallbackNode => (None, INGRESS_STREAM),
            Endpoint::FallbackRecorder => (None, RECORDER_STREAM),
        };
        let response_stream = response_stream_id(self.random());
        AeronConnection::new(Rc::clone(&self.driver), server, stream_id, response_stream)
    }

    fn on_silent_recorder(&self, index: usize) {
        silent_recorders::insert(self.recorders[index].resolver.channel());
    }

    /// Returns the next one that has not failed recently, or else the one whose failure is oldest.
    fn first_recorder(&self, preferred: usize) -> usize {
        let indexes = (0..self.recorders.len()).map(|offset| (preferred + offset) % self.recorders.len());
        let failed_at = |index: &usize| silent_recorders::failed_at(self.recorders[*index].resolver.channel());
        indexes.min_by_key(failed_at).unwrap_or(preferred)
    }

    fn network_fault(&self) -> Option<String> {
        self.driver.client.borrow().as_ref().ok()?.mtu_warning()
    }

    fn random(&mut self) -> u64 {
        sequencer_io::secret::secret()
    }

    fn do_work(&mut self, now_ns: i64) {
        let mut client = self.driver.client.borrow_mut();
        if let Ok(connected) = &*client {
            if now_ns - self.last_check_ns >= DRIVER_CHECK_NS && self.driver.needs_liveness_check.take() {
                self.last_check_ns = now_ns;
                connected.check_driver();
            }
            connected.do_work();
            if !connected.is_closed() {
                return;
            }
            *self.driver.relay.borrow_mut() = None;
            self.wakeup.as_ref().map(WakeupFd::detach);
            self.is_attached = false;
        }
        *client = AeronClient::connect(&self.aeron_dir).map(Rc::new);
    }
}
