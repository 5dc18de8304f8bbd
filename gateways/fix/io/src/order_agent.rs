//! The event loop that runs [`OrderEntry`] over the clients' sockets and Aeron.

use crate::conductor::{ConductorProxy, ConductorRequest, OrderMessage};
use crate::environment::{ClientStream, Environment};
use crate::logon::EVICTED;
use crate::order_entry::OrderEntry;
use crate::timing::PublishedLatencies;
use crate::venue::VenueLink;
use client::config::Config;
use client_io::transport::{AeronTransport, Channels};
use engine::index::Secret;
use fix::session::dictionary::Dictionary;
use gateways_io::acceptor::{AcceptedConnection, Acceptor};
use gateways_io::connection::Connection;
use sequencer_io::clock::Clock;
use sequencer_io::error::{Code, Error};
use sequencer_io::secret::secret;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::mpsc::Receiver;

/// The settings of the order entry loop.
pub struct OrderSettings {
    /// The settings of the link to the venue.
    pub link: Config,
    /// The venue's channels.
    pub channels: Channels,
    /// The port for market data, or 0 if there is none.
    pub market_port: u16,
    /// True if the message log is enabled.
    pub logs_messages: bool,
}

/// The order entry event loop.
pub struct OrderAgent {
    entry: OrderEntry<System>,
    inbox: Receiver<OrderMessage>,
    latencies: Arc<PublishedLatencies>,
}

impl OrderAgent {
    /// Creates a loop for the clients of `acceptor`, and begins to connect to the venue.
    pub fn new(
        acceptor: Acceptor,
        settings: OrderSettings,
        dictionaries: Vec<Rc<Dictionary>>,
        requests: ConductorProxy,
        inbox: Receiver<OrderMessage>,
        latencies: Arc<PublishedLatencies>,
    ) -> Self {
        let (OrderSettings { link, channels, market_port, logs_messages }, clock) = (settings, Clock::start(0));
        let mut transport = AeronTransport::new(channels.aeron_dir.clone());
        transport.set_channels(&channels);
        let venue = VenueLink::open(link, transport, clock.now_ns());
        let system = System { acceptor, requests, clock };
        Self { entry: OrderEntry::new(system, venue, dictionaries, market_port, logs_messages), inbox, latencies }
    }

    /// Runs until stopped.
    pub fn run(&mut self) -> Result<(), Error> {
        let descriptor = self.entry.venue().link.transport.fd();
        let descriptor = descriptor.map_err(|error| Error::new(Code::InvalidArgument, error.to_string()))?;
        self.entry.environment().acceptor.watch(descriptor)?;
        let (mut ready, mut accepted, mut timeout_ns) = (Vec::new(), Vec::new(), 0);
        loop {
            let is_woken = self.entry.environment().acceptor.poll(timeout_ns, &mut ready, &mut accepted)?;
            let now_ns = self.entry.environment().now_ns();
            ready.drain(..).for_each(|id| self.entry.on_ready(id));
            while let Some(AcceptedConnection { id, connection, address }) = accepted.pop() {
                self.entry.accept(id, connection, address, now_ns);
            }
            // A client that has sent something gets another turn. After a wait, that needs no new poll of the sockets.
            for _ in 0..if timeout_ns > 0 { 2 } else { 1 } {
                if !self.do_work(now_ns) {
                    return Ok(());
                }
                if !self.entry.has_work() {
                    break;
                }
            }
            if self.entry.tick(now_ns) {
                self.entry.environment().clock.follow_wall();
                self.latencies.publish(&self.entry.shared.stages);
            }
            timeout_ns = self.prepare_to_wait(is_woken);
        }
    }

    /// Runs a duty cycle, and exchanges with the acceptor who is evicted and who is admitted. Returns false once the
    /// gateway has stopped.
    fn do_work(&mut self, now_ns: i64) -> bool {
        let evicted = self.entry.environment().acceptor.take_evicted();
        let refusals = evicted.into_iter().map(|client| OrderMessage::Refuse { client, reason: EVICTED.into() });
        let mut admitted = Vec::new();
        let messages = self.inbox.try_iter().inspect(|message| {
            if let OrderMessage::LogOn { client, .. } = message {
                admitted.push(*client);
            }
        });
        let is_running = self.entry.do_work(refusals.chain(messages), now_ns);
        admitted.into_iter().for_each(|client| self.entry.environment().acceptor.trust(client));
        is_running
    }

    /// Asks the venue for a wake-up unless there is work, and returns how long the loop may wait.
    fn prepare_to_wait(&mut self, is_woken: bool) -> i64 {
        if self.entry.has_work() {
            return 0;
        }
        let transport = &mut self.entry.venue().link.transport;
        if is_woken {
            transport.clear();
        }
        transport.announce();
        let now_ns = self.entry.environment().now_ns();
        if !self.entry.before_park(now_ns) {
            return 0;
        }
        let venue = self.entry.venue();
        let park_ns = venue.link.transport.park_limit().as_nanos().try_into().unwrap_or(i64::MAX);
        venue.wait_limit_ns(now_ns).min(park_ns).min(self.entry.wait_limit_ns(now_ns))
    }
}

/// The environment of a real gateway.
struct System {
    acceptor: Acceptor,
    requests: ConductorProxy,
    clock: Clock,
}

impl Environment for System {
    type Transport = AeronTransport;
    type Stream = Connection;

    fn send(&self, request: ConductorRequest) {
        self.requests.send(request);
    }

    #[inline]
    fn now_ns(&self) -> i64 {
        self.clock.now_ns()
    }

    #[inline]
    fn link_ns(&self, now_ns: i64) -> i64 {
        now_ns
    }

    fn secret(&mut self) -> Secret {
        secret()
    }

    fn deregister(&mut self, stream: &mut Connection) {
        self.acceptor.deregister(stream);
    }

    fn set_channels(transport: &mut AeronTransport, channels: &Channels) {
        transport.set_channels(channels);
    }
}

impl ClientStream for Connection {
    #[inline]
    fn on_ready(&mut self) {
        Connection::on_ready(self)
    }

    #[inline]
    fn read(&mut self, buffer: &mut [u8]) -> bool {
        Connection::read(self, buffer)
    }

    #[inline]
    fn input(&self) -> &[u8] {
        Connection::input(self)
    }

    #[inline]
    fn consume(&mut self, length: usize) {
        Connection::consume(self, length)
    }

    #[inline]
    fn write(&mut self, bytes: &[u8]) -> usize {
        Connection::write(self, bytes)
    }

    #[inline]
    fn has_pending_output(&self) -> bool {
        Connection::has_pending_output(self)
    }

    #[inline]
    fn close_reason(&self) -> Option<&str> {
        Connection::close_reason(self)
    }
}
