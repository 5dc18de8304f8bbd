//! Accepts clients' connections, and polls their sockets for readiness.

use crate::connection::Connection;
use crate::strangers::Strangers;
use crate::tls::{ServerTls, Tls};
use mio::net::TcpListener;
use mio::{Events, Interest, Poll, Token, Waker};
use sequencer_io::error::{Code, Error};
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::ops::Range;
use std::os::fd::{AsRawFd, RawFd};
use std::sync::Arc;
use std::time::Duration;

/// Identifies a connection within a gateway.
pub type ClientId = u32;

const SOCKETS_PER_POLL: usize = 1_024;
/// Tokens below this belong to the listeners, the waker and the watched descriptor.
const FIRST_CLIENT: ClientId = 1_024;
const WAKER: Token = Token(FIRST_CLIENT as usize - 1);
const WATCHED: Token = Token(WAKER.0 - 1);
/// Interval of `accept` while it fails, as when the process is out of file descriptors.
const ACCEPT_RETRY: Duration = Duration::from_millis(50);
/// Number of polls that a flood takes at least to replace all strangers, so that each is read before it is evicted.
const POLLS_PER_TURNOVER: usize = 8;

/// Ids of order entry clients.
pub const ORDER_ENTRY_IDS: Range<ClientId> = FIRST_CLIENT..1 << 31;
/// Ids of market data clients.
pub const MARKET_DATA_IDS: Range<ClientId> = 1 << 31..ClientId::MAX;

/// A newly accepted connection.
pub struct AcceptedConnection {
    /// The connection's id.
    pub id: ClientId,
    /// The socket.
    pub connection: Connection,
    /// The peer's address.
    pub address: SocketAddr,
}

/// Listening sockets, and the poll instance for them and for all accepted connections.
pub struct Acceptor {
    poll: Poll,
    events: Events,
    listeners: Vec<TcpListener>,
    tls: Option<Arc<ServerTls>>,
    ids: Range<ClientId>,
    next_id: ClientId,
    /// Set if `accept` must be repeated after this time, without a readiness event.
    accept_delay: Option<Duration>,
    strangers: Strangers,
    evicted: Vec<ClientId>,
}

impl Acceptor {
    /// Accepts on non-blocking `listeners`, over TLS if `tls` is given, and assigns ids from `ids`.
    pub fn new(
        listeners: Vec<std::net::TcpListener>,
        tls: Option<Arc<ServerTls>>,
        ids: Range<ClientId>,
    ) -> Result<Self, Error> {
        let poll = Poll::new().map_err(|error| listen_error(&error))?;
        let mut listeners: Vec<_> = listeners.into_iter().map(TcpListener::from_std).collect();
        for (listener, token) in listeners.iter_mut().zip(0..WATCHED.0) {
            poll.registry()
                .register(listener, Token(token), Interest::READABLE)
                .map_err(|error| listen_error(&error))?;
        }
        let events = Events::with_capacity(SOCKETS_PER_POLL);
        let (accept_delay, strangers, evicted) = Default::default();
        Ok(Self { poll, events, listeners, tls, next_id: ids.start, ids, accept_delay, strangers, evicted })
    }

    /// Returns the first listening port, or 0 if there is none.
    pub fn port(&self) -> u16 {
        self.listeners.first().and_then(|listener| listener.local_addr().ok()).map_or(0, |address| address.port())
    }

    /// Returns a waker with which another thread can end a wait in [`Acceptor::poll`].
    pub fn waker(&self) -> Result<Waker, Error> {
        Waker::new(self.poll.registry(), WAKER).map_err(|error| listen_error(&error))
    }

    /// Makes [`Acceptor::poll`] return while `descriptor` is readable.
    pub fn watch(&self, descriptor: RawFd) -> Result<(), Error> {
        let mut event = libc::epoll_event { events: libc::EPOLLIN as u32, u64: WATCHED.0 as u64 };
        // SAFETY: `event` outlives the call, and the kernel validates the descriptors.
        match unsafe { libc::epoll_ctl(self.poll.as_raw_fd(), libc::EPOLL_CTL_ADD, descriptor, &raw mut event) } {
            0 => Ok(()),
            _ => Err(listen_error(&std::io::Error::last_os_error())),
        }
    }

    /// Waits for an event for up to `timeout_ns`, rounded up to milliseconds. Appends ready connections to `ready` and
    /// new ones to `accepted`. Returns true if the [watched](Acceptor::watch) descriptor is readable.
    ///
    /// A new connection is a stranger until it is [trusted](Acceptor::trust), and may be
    /// [evicted](Acceptor::take_evicted).
    pub fn poll(
        &mut self,
        timeout_ns: i64,
        ready: &mut Vec<ClientId>,
        accepted: &mut Vec<AcceptedConnection>,
    ) -> Result<bool, Error> {
        let timeout = Duration::from_nanos(timeout_ns.max(0) as u64);
        let timeout = self.accept_delay.map_or(timeout, |delay| delay.min(timeout));
        match self.poll.poll(&mut self.events, Some(timeout)) {
            Err(error) if error.kind() != ErrorKind::Interrupted => return Err(listen_error(&error)),
            _ => {}
        }
        let mut has_new_connections = self.accept_delay.take().is_some();
        let mut is_watched_readable = false;
        for token in self.events.iter().map(|event| event.token()) {
            match token {
                WAKER => {}
                WATCHED => is_watched_readable = true,
                Token(index) if index < self.listeners.len() => has_new_connections = true,
                Token(id) => ready.push(id as ClientId),
            }
        }
        if has_new_connections {
            (0..self.listeners.len()).for_each(|index| self.accept(index, accepted));
        }
        Ok(is_watched_readable)
    }

    fn accept(&mut self, index: usize, accepted: &mut Vec<AcceptedConnection>) {
        for _ in 0..self.strangers.capacity().div_ceil(POLLS_PER_TURNOVER) {
            let (mut socket, address) = match self.listeners[index].accept() {
                Ok(peer) => peer,
                Err(error) if error.kind() == ErrorKind::WouldBlock => return,
                Err(_) => {
                    self.accept_delay.get_or_insert(ACCEPT_RETRY);
                    return;
                }
            };
            let id = self.next_id;
            self.next_id = if id + 1 == self.ids.end { self.ids.start } else { id + 1 };
            socket.set_nodelay(true).ok();
            let tls = self.tls.as_ref().and_then(Tls::new);
            let interest = Interest::READABLE | Interest::WRITABLE;
            if self.poll.registry().register(&mut socket, Token(id as usize), interest).is_ok() {
                accepted.push(AcceptedConnection { id, connection: Connection::new(id, socket, tls), address });
                self.evicted.extend(self.strangers.add(id.into(), address.ip()).map(|id| id as ClientId));
            }
        }
        self.accept_delay = Some(Duration::ZERO);
    }

    /// Records that a client has authenticated.
    pub fn trust(&mut self, id: ClientId) {
        self.strangers.remove(id.into());
    }

    /// Returns the strangers that the caller must close, because there are too many.
    pub fn take_evicted(&mut self) -> Vec<ClientId> {
        std::mem::take(&mut self.evicted)
    }

    /// Stops polling a connection.
    pub fn deregister(&mut self, connection: &mut Connection) {
        self.strangers.remove(connection.id.into());
        self.poll.registry().deregister(&mut connection.socket).ok();
    }
}

fn listen_error(error: &std::io::Error) -> Error {
    Error::new(Code::InvalidArgument, format!("cannot listen for clients: {error}"))
}
