//! The duty cycle of the main port: read the link, advance the clients, flush the link, and then write and notify.
//!
//! The application's event loop owns the sockets, and calls the [`Dispatcher`] directly when one of them or the link is
//! readable. So an order passes no other thread, and runs none of the application's code.

mod orders;
mod sessions;

pub use orders::SessionOrders;
pub use sessions::{KeepAlive, Sessions};

use crate::client::{Client, Context, Event};
use crate::drops::Drops;
use crate::life_cycle::EVICTED;
use client::error::Error;
use client::link::Link;
use client_io::shared::{AeronLink, SharedLink};
use client_io::transport::AeronTransport;
use gateways_io::strangers::Strangers;
use gateways_io::traffic::Traffic;
use sequencer_io::clock::steady_ns;
use sessions::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;
use std::net::SocketAddr;
use std::os::fd::RawFd;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::vec::Drain;
use web::trading::batches::ClientId;
use web::trading::codec::Codec;

struct Peer<H> {
    client: Client,
    handle: H,
    /// `None` once the connection is lost.
    socket: Option<RawFd>,
    address: SocketAddr,
    /// True once the application has no more use for it.
    is_released: bool,
}

/// The connections of the main port, and the sessions in which they trade. `H` is the application's handle of a
/// connection. After any call, the application must run a cycle unless [`Self::ready_count`] is 0.
pub struct Dispatcher<H> {
    /// The link's connection that may be used. While it is `None`, all requests go to the application.
    pub link_connection: Option<u64>,
    /// The API keys and the sessions.
    pub sessions: Sessions,
    /// The state that the clients share.
    pub context: Context,
    /// The connections that the gateway has ended, for the application to log.
    pub drops: Drops,
    peers: BTreeMap<ClientId, Peer<H>>,
    last_id: ClientId,
    strangers: Strangers,
    /// The clients that the next cycle advances.
    ready: Vec<ClientId>,
    /// The clients that have had an incomplete order since the last tick.
    incomplete: BTreeSet<ClientId>,
}

impl<H> Default for Dispatcher<H> {
    fn default() -> Self {
        let (link_connection, sessions, context, drops, peers, last_id, strangers, ready, incomplete) =
            Default::default();
        Self { link_connection, sessions, context, drops, peers, last_id, strangers, ready, incomplete }
    }
}

impl<H> Dispatcher<H> {
    /// Begins the life cycle of an accepted socket. It may be evicted until it is trusted.
    pub fn add_client(&mut self, handle: H, socket: RawFd, address: SocketAddr, now_ns: i64) -> ClientId {
        self.last_id += 1;
        let peer = Peer { client: Client::new(now_ns), handle, socket: Some(socket), address, is_released: false };
        self.peers.insert(self.last_id, peer);
        self.add_stranger(self.last_id);
        self.last_id
    }

    /// Returns a client's handle, unless the client is gone.
    pub fn handle(&mut self, id: ClientId) -> Option<&mut H> {
        self.peers.get_mut(&id).map(|peer| &mut peer.handle)
    }

    /// Changes a client, unless it is gone, and has the next cycle advance it.
    pub fn update(&mut self, id: ClientId, change: impl FnOnce(&mut Client, &Context)) {
        if let Some(peer) = self.peers.get_mut(&id) {
            change(&mut peer.client, &self.context);
            self.ready.push(id);
        }
    }

    /// Records that a client has shown a valid key.
    pub fn trust(&mut self, id: ClientId) {
        self.strangers.remove(id);
    }

    /// Records the end of a connection. Until it is released, a WebSocket's remaining messages are processed.
    pub fn disconnect(&mut self, id: ClientId, is_released: bool) {
        self.peers.entry(id).and_modify(|peer| (peer.socket, peer.is_released) = (None, is_released));
        self.strangers.remove(id);
        self.update(id, |client, _| client.stream.is_closed = true);
    }

    /// Closes a relayed connection, which may be evicted again.
    pub fn end_relay(&mut self, id: ClientId) {
        self.add_stranger(id);
        self.update(id, |client, _| client.stream.close());
    }

    /// Passes on the responses that the application's calls have completed.
    pub fn deliver(&mut self, orders: &SessionOrders, now_ns: i64) {
        self.context.now_ns = now_ns;
        self.sessions.completed.append(&mut orders.batches().completed);
        self.complete_batches(0);
    }

    /// Checks the timeouts, renews the header `Date`, and passes stalled orders to the application.
    pub fn tick(&mut self, now_ns: i64) {
        (self.context.date, self.context.now_ns) = (crate::date(), now_ns);
        self.ready.extend(take(&mut self.incomplete));
        for (id, Peer { client, socket, .. }) in &mut self.peers {
            if socket.is_some_and(|socket| client.check_timeouts(&self.context, || Traffic::of(socket))) {
                self.ready.push(*id);
            }
        }
    }

    /// Closes each connection once it has no request in progress.
    pub fn shut_down(&mut self) {
        self.context.is_stopping = true;
        self.ready.extend(self.peers.keys());
    }

    /// Returns true if all connections are closed, and their clients have the output and have stopped sending.
    pub fn is_settled(&self, now_ns: i64) -> bool {
        self.peers.values().all(|peer| peer.socket.is_none_or(|fd| peer.client.is_settled(now_ns, || Traffic::of(fd))))
    }

    /// Drops all clients and sessions.
    pub fn close(&mut self) {
        (self.link_connection, self.peers, self.sessions) = Default::default();
    }

    /// Returns the number of clients that wait for a cycle, or for its end.
    pub fn ready_count(&self) -> usize {
        self.ready.len()
    }

    /// Runs a cycle up to [`Self::drain`]. `is_woken` is true if the link's descriptor is readable. Returns true if the
    /// application must poll the link itself.
    pub fn do_work(&mut self, shared: &SharedLink, codec: &Codec, is_woken: bool) -> Result<bool, Error> {
        let Some(connection) = self.link_connection else {
            self.advance::<AeronTransport>(None, codec, steady_ns());
            return Ok(is_woken);
        };
        let (mut link, link_ns, now_ns) = (shared.lock()?, shared.now_ns(), steady_ns());
        let is_ready = link.poll_ready(link_ns).unwrap_or(false);
        let is_current = |link: &AeronLink| link.is_connected() && link.connections == connection;
        if is_woken || is_ready {
            link.clear();
        }
        if is_current(&link) {
            self.sessions.receive(&mut link, codec, link_ns, now_ns);
        }
        self.advance(Some(&mut *link).filter(|link| is_current(link)), codec, now_ns);
        link.flush();
        if is_woken || is_ready {
            let timeout_ns = if link.has_ready() { 0 } else { i64::MAX };
            link.arm(timeout_ns, link_ns);
        }
        Ok(!is_current(&link) || !self.sessions.unread.is_empty())
    }

    /// Processes the input of the ready clients. Without a link, their orders go to the application.
    pub fn advance<T: KeepAlive>(&mut self, mut link: Option<&mut Link<T>>, codec: &Codec, now_ns: i64) {
        self.context.now_ns = now_ns;
        for next in 0.. {
            self.complete_batches(next);
            let Some(&id) = self.ready.get(next) else { return };
            let Some(Peer { client, .. }) = self.peers.get_mut(&id) else { continue };
            let mut entry =
                Entry { client: id, sessions: &mut self.sessions, codec, link: link.as_deref_mut(), now_ns };
            if catch_unwind(AssertUnwindSafe(|| client.advance(&mut entry, &self.context))).is_err() {
                client.stream.close();
                client.stream.events.push(Event::End);
            }
            if client.http.awaits_body() {
                self.incomplete.insert(id);
            }
        }
    }

    /// Ends a cycle. It passes `deliver` the handle of each advanced client, the bytes to write, and the events that
    /// follow them.
    pub fn drain<E>(&mut self, mut deliver: impl FnMut(&H, &[u8], Drain<Event>) -> Result<(), E>) -> Result<(), E> {
        for id in self.ready.drain(..) {
            let Some(peer) = self.peers.get_mut(&id) else { continue };
            let stream = &mut peer.client.stream;
            deliver(&peer.handle, &stream.output, stream.events.drain(..))?;
            stream.clear_output();
            if take(&mut stream.has_shown_key) {
                self.strangers.remove(id);
            }
            if let Some(reason) = stream.drop_reason.take() {
                self.drops.add(&reason, peer.address);
            }
            if peer.is_released && !peer.client.http.awaits_venue() {
                self.peers.remove(&id);
            }
        }
        Ok(())
    }

    /// Passes the completed batches to their clients, and lists those in `ready` at or after index `next`.
    fn complete_batches(&mut self, next: usize) {
        for (id, batch, completion) in self.sessions.completed.drain(..) {
            let Some(peer) = self.peers.get_mut(&id) else { continue };
            peer.client.complete(batch, completion, &mut self.context);
            if self.ready[next..].last() != Some(&id) {
                self.ready.push(id);
            }
        }
    }

    /// Counts a connected client as a stranger, and evicts one if there are too many.
    fn add_stranger(&mut self, id: ClientId) {
        let Some(peer) = self.peers.get(&id).filter(|peer| peer.socket.is_some()) else { return };
        if let Some(evicted) = self.strangers.add(id, peer.address.ip()) {
            self.update(evicted, |client, _| client.stream.abort(EVICTED));
        }
    }
}
