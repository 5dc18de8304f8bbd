//! The event loop for market data clients. It is not on the order path, so its thread has the lowest priority.

use crate::drops::Drops;
use crate::life_cycle::EVICTED;
use crate::market_source::MarketSource;
use crate::public_clients::PublicClients;
use crate::subscriber::{ClientPolicy, CloseReason, WebSocketClient};
use crate::websocket::frame;
use gateways_io::acceptor::{AcceptedConnection, Acceptor, ClientId};
use gateways_io::connection::READ_BYTES;
use gateways_io::strangers::open_file_limit;
use sequencer_io::clock::steady_ns;
use sequencer_io::error::Error;
use sequencer_io::mailbox::Mailbox;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::sleep;
use std::time::Duration;
use web::auth::KeyHash;
use web::market::registry::SubscriberRegistry;

/// Interval of the timeout checks.
const CHECK_INTERVAL_NS: i64 = 250_000_000;
/// Minimum pause between duty cycles: no screen refreshes faster, and each cycle briefly holds the books' lock.
const PAUSE: Duration = Duration::from_millis(4);
/// Interval at which a subscription request is retried while it has to wait.
const REQUEST_RETRY_NS: i64 = 25_000_000;
/// The longest wait while there are no clients.
const IDLE_NS: i64 = 60_000_000_000;

/// News about the customers' keys, by their SHA-256.
pub enum KeyNews {
    /// This key is valid from now on.
    Issued(KeyHash),
    /// This key is valid no longer.
    Revoked(KeyHash),
    /// All changes have been reported that were made before [`AgentShared::lookups`] reached this number.
    LookedUp(u64),
}

/// State that the loop shares with other threads.
#[derive(Default)]
pub struct AgentShared {
    /// The books.
    pub source: MarketSource,
    /// Number of connected clients.
    pub clients: AtomicU64,
    /// Number of clients disconnected as slow consumers.
    pub slow_consumers: AtomicU64,
    /// The connections that were dropped. The loop may be starved while it holds the lock, so do not wait for it.
    pub drops: Mutex<Drops>,
    /// The SHA-256 hash of each API key, posted when the keys are reloaded.
    pub keys: Mailbox<BTreeSet<[u8; 32]>>,
    /// The news since the loop last looked.
    pub customer_keys: Mailbox<Vec<KeyNews>>,
    /// Number of clients so far that have begun to wait for a lookup of their key.
    pub lookups: AtomicU64,
    /// Set to stop the loop.
    pub is_stopping: AtomicBool,
}

/// The market data event loop.
pub struct WebSocketAgent {
    shared: Arc<AgentShared>,
    policy: ClientPolicy,
    acceptor: Acceptor,
    accepted: Vec<AcceptedConnection>,
    clients: BTreeMap<ClientId, WebSocketClient>,
    public_clients: PublicClients,
    registry: SubscriberRegistry,
    /// Number of times that the served books have been replaced. It is not the log's generation.
    generation: u64,
    /// Sockets that are ready, or may have more input.
    ready: Vec<ClientId>,
    /// Clients with a pending subscription request.
    pending_requests: BTreeSet<ClientId>,
    /// Clients that wait for a lookup of their key, each with its number.
    pending_lookups: BTreeMap<ClientId, u64>,
    /// Clients that may have output.
    pending_writes: Vec<ClientId>,
    last_check_ns: i64,
    buffer: Vec<u8>,
    /// Maximum number of clients, to leave file descriptors for order entry.
    clients_max: usize,
}

impl WebSocketAgent {
    /// Creates a loop for the clients of `acceptor`.
    pub fn new(acceptor: Acceptor, policy: ClientPolicy, shared: Arc<AgentShared>) -> Self {
        Self {
            shared,
            policy,
            acceptor,
            accepted: Vec::new(),
            clients: BTreeMap::new(),
            public_clients: PublicClients::default(),
            registry: SubscriberRegistry::new(frame),
            generation: 0,
            ready: Vec::new(),
            pending_requests: BTreeSet::new(),
            pending_lookups: BTreeMap::new(),
            pending_writes: Vec::new(),
            last_check_ns: 0,
            buffer: vec![0; READ_BYTES],
            clients_max: open_file_limit() / 4 * 3,
        }
    }

    /// Runs until stopped. After an error it can be run again, and its clients must reconnect.
    ///
    /// Other threads must use the acceptor's waker after they have changed the shared state. `on_first_client` is
    /// called whenever the number of clients has risen from 0.
    pub fn run(&mut self, on_first_client: impl Fn()) -> Result<(), Error> {
        self.close_all();
        let mut next_ns = 0;
        while !self.shared.is_stopping.load(Ordering::Acquire) {
            self.acceptor.poll(next_ns - steady_ns(), &mut self.ready, &mut self.accepted)?;
            let now_ns = steady_ns();
            self.read_sockets(now_ns);
            if self.shared.clients.swap(self.clients.len() as u64, Ordering::Relaxed) == 0 && !self.clients.is_empty() {
                on_first_client();
            }
            if !self.clients.is_empty() {
                self.queue_updates(now_ns);
            }
            self.write();
            if now_ns - self.last_check_ns >= CHECK_INTERVAL_NS {
                self.check_timeouts(now_ns); // after all reads and writes: the loop may have been starved
            }
            self.shared.clients.store(self.clients.len() as u64, Ordering::Relaxed);
            next_ns = self.next_cycle_ns(now_ns);
            if self.ready.is_empty() && !self.clients.is_empty() {
                sleep(PAUSE);
            }
        }
        self.close_all();
        Ok(())
    }

    /// Returns the time of the next work that no socket and no waker announces.
    fn next_cycle_ns(&self, now_ns: i64) -> i64 {
        let deadlines = [
            (!self.ready.is_empty()).then_some(now_ns),
            (!self.pending_requests.is_empty() && !self.clients.is_empty()).then_some(now_ns + REQUEST_RETRY_NS),
            (!self.clients.is_empty()).then_some(self.last_check_ns + CHECK_INTERVAL_NS),
            (!self.pending_writes.is_empty()).then_some(now_ns),
            self.registry.next_round_ns(now_ns),
        ];
        deadlines.into_iter().flatten().min().unwrap_or(now_ns + IDLE_NS)
    }

    fn read_sockets(&mut self, now_ns: i64) {
        self.shared.keys.poll(|keys| {
            self.policy.keys = keys;
            self.clients.values_mut().for_each(|client| client.close_if_revoked(&self.policy));
            self.pending_writes.extend(self.clients.keys());
        });
        let mut news = Vec::new();
        self.shared.customer_keys.poll(|posted| news = posted);
        let looked_up = self.apply_key_news(&news);
        for peer in self.accepted.drain(..) {
            let (id, mut client) = (peer.id, WebSocketClient::new(peer, now_ns));
            if self.clients.len() >= self.clients_max {
                client.abort(CloseReason::Overload, "too_many_connections");
            }
            self.ready.push(id);
            self.clients.insert(id, client);
        }
        for id in self.acceptor.take_evicted() {
            self.clients.entry(id).and_modify(|client| client.abort(CloseReason::Overload, EVICTED));
            self.pending_writes.push(id);
        }
        let mut still_ready = Vec::new();
        for id in self.ready.drain(..) {
            let Some(client) = self.clients.get_mut(&id) else { continue };
            client.connection().on_ready();
            if client.read(&mut self.buffer, &self.policy, now_ns) {
                still_ready.push(id);
            }
            if client.awaits_lookup() {
                let lookups = &self.shared.lookups;
                self.pending_lookups.entry(id).or_insert_with(|| lookups.fetch_add(1, Ordering::Relaxed) + 1);
            }
            if client.has_request() {
                client.admit(&mut self.public_clients, &self.policy);
                self.pending_requests.insert(id);
            }
            if client.is_admitted() {
                self.acceptor.trust(id);
            }
            self.pending_writes.push(id);
        }
        self.ready = still_ready;
        if let Some(count) = looked_up {
            self.end_lookups(count);
        }
    }

    /// Changes the customers' keys, and returns the number of lookups that have ended, if that is among the news.
    fn apply_key_news(&mut self, news: &[KeyNews]) -> Option<u64> {
        let (mut has_revoked, mut looked_up) = (false, None);
        for each in news {
            match each {
                KeyNews::Issued(hash) => _ = self.policy.customer_keys.insert(*hash),
                KeyNews::Revoked(hash) => has_revoked |= self.policy.customer_keys.remove(hash),
                KeyNews::LookedUp(number) => looked_up = Some(*number),
            }
        }
        if has_revoked {
            self.clients.values_mut().for_each(|client| client.close_if_revoked(&self.policy));
            self.pending_writes.extend(self.clients.keys());
        }
        looked_up
    }

    /// Lets waiting clients continue. They are read in the next cycle, so that a refusal is written first.
    fn end_lookups(&mut self, count: u64) {
        self.pending_lookups.retain(|id, number| {
            if *number <= count {
                self.clients.entry(*id).and_modify(|client| client.end_lookup(&self.policy));
                self.pending_writes.push(*id);
                self.ready.push(*id);
            }
            *number > count
        });
    }

    /// Queues updates for clients. This holds the books' lock, which blocks their writer, so nothing is sent here.
    fn queue_updates(&mut self, now_ns: i64) {
        let Self { shared, clients, registry, pending_requests, pending_writes, generation, .. } = self;
        shared.source.read(|view, current_generation| {
            if std::mem::replace(generation, current_generation) != current_generation {
                *registry = SubscriberRegistry::new(frame);
                clients.values_mut().for_each(|client| client.close_try_again());
                pending_writes.extend(clients.keys());
            }
            pending_requests.retain(|id| {
                let Some(client) = clients.get_mut(id) else { return false };
                client.subscribe(registry, view, now_ns);
                pending_writes.push(*id);
                client.has_request()
            });
            if registry.poll(view, now_ns) {
                pending_writes.clear();
                pending_writes.extend(clients.keys());
            }
            for id in pending_writes.iter() {
                if let Some(client) = clients.get_mut(id) {
                    client.queue_updates(registry, view);
                }
            }
        });
    }

    fn check_timeouts(&mut self, now_ns: i64) {
        self.last_check_ns = now_ns;
        for (id, client) in &mut self.clients {
            if client.check_timeouts(now_ns) || client.close_reason().is_some() {
                self.pending_writes.push(*id);
            }
        }
    }

    fn write(&mut self) {
        for id in std::mem::take(&mut self.pending_writes) {
            let Some(client) = self.clients.get_mut(&id) else { continue };
            client.write(&mut self.buffer);
            if client.is_dropped() {
                client.report(&mut self.shared.drops.lock().unwrap_or_else(PoisonError::into_inner));
            }
            if let Some(reason) = client.close_reason() {
                self.remove_client(id, reason);
            }
        }
        self.buffer.resize(READ_BYTES, 0);
    }

    fn remove_client(&mut self, id: ClientId, reason: CloseReason) {
        let Some(mut client) = self.clients.remove(&id) else { return };
        client.unsubscribe(&mut self.registry);
        self.public_clients.remove(id);
        self.pending_lookups.remove(&id);
        self.acceptor.deregister(client.connection());
        if reason != CloseReason::Closed {
            client.connection().reset_on_close();
        }
        if reason == CloseReason::SlowConsumer {
            self.shared.slow_consumers.fetch_add(1, Ordering::Relaxed);
        }
    }

    fn close_all(&mut self) {
        self.clients.values_mut().for_each(|client| client.close_try_again());
        self.pending_writes.extend(self.clients.keys());
        self.write();
        let ids: Vec<_> = self.clients.keys().copied().collect();
        ids.into_iter().for_each(|id| self.remove_client(id, CloseReason::Closed));
        self.registry = SubscriberRegistry::new(frame);
    }
}
