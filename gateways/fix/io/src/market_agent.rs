//! The event loop for market data clients, which serves books that another thread maintains. Unlike the order entry
//! loop, it may block on the books' lock.

use crate::conductor::{
    Admission, ClientId, ConductorProxy, ConductorRequest, IDLE_TICK_NS, STOP_NS, STOPPING, TICK_NS,
};
use crate::logon::EVICTED;
use crate::market_connection::MarketConnection;
use crate::message_log::MessageLog;
use fix::market::book_copy::CopyRequest;
use fix::market::feed::Feed;
use fix::session::dictionary::Dictionary;
use gateways::instruments::MinimumsById;
use gateways_io::acceptor::{AcceptedConnection, Acceptor};
use gateways_io::books::ReceiverHandle;
use gateways_io::connection::READ_BYTES;
use sequencer_io::clock::{Clock, steady_ns};
use sequencer_io::error::Error;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::mpsc::Receiver;
use std::sync::{Arc, PoisonError};

/// A message from the conductor to the market data loop.
pub enum MarketMessage {
    /// Replaces the books that are served.
    Books(Arc<ReceiverHandle>),
    /// Replaces all order minimums, or with `None` marks them as outdated.
    Minimums(Option<MinimumsById>),
    /// Admits a client.
    Admit {
        /// The connection.
        client: ClientId,
        /// The client's settings.
        admission: Admission,
    },
    /// Logs a client out.
    LogOut {
        /// The connection.
        client: ClientId,
        /// `Text` (58) of the `Logout`.
        reason: Box<str>,
    },
    /// Closes a client's connection without a `Logout`.
    Refuse {
        /// The connection.
        client: ClientId,
        /// The reason, for the log.
        reason: Box<str>,
    },
    /// Appends a dictionary to the configured ones.
    Dictionary(Box<Dictionary>),
    /// Stops the gateway.
    Stop,
}

/// The market data event loop.
pub struct MarketAgent {
    clock: Clock,
    acceptor: Acceptor,
    ready: Vec<ClientId>,
    accepted: Vec<AcceptedConnection>,
    connections: BTreeMap<ClientId, MarketConnection>,
    /// The client that is written to first. It rotates for fairness.
    first_served: ClientId,
    books: Arc<ReceiverHandle>,
    feed: Feed,
    /// Books to copy for clients.
    copy_requests: Vec<CopyRequest>,
    dictionaries: Vec<Rc<Dictionary>>,
    log: MessageLog,
    buffer: Vec<u8>,
    requests: ConductorProxy,
    inbox: Receiver<MarketMessage>,
    /// Clients to log out, with the text.
    logouts: Vec<(ClientId, Box<str>)>,
    last_tick_ns: i64,
    /// The shutdown deadline; `None` until a stop is requested.
    stop_deadline_ns: Option<i64>,
}

impl MarketAgent {
    /// Creates a loop for the clients of `acceptor`. It serves no market data until it is given books.
    pub fn new(
        acceptor: Acceptor,
        dictionaries: Vec<Rc<Dictionary>>,
        logs_messages: bool,
        requests: ConductorProxy,
        inbox: Receiver<MarketMessage>,
    ) -> Self {
        Self {
            clock: Clock::start(0),
            acceptor,
            ready: Vec::new(),
            accepted: Vec::new(),
            connections: BTreeMap::new(),
            first_served: 0,
            books: Arc::default(),
            feed: Feed::default(),
            copy_requests: Vec::new(),
            dictionaries,
            log: MessageLog::new(logs_messages),
            buffer: vec![0; READ_BYTES],
            requests,
            inbox,
            logouts: Vec::new(),
            last_tick_ns: 0,
            stop_deadline_ns: None,
        }
    }

    /// Runs until stopped. After an error it can be run again, and its clients must log on again.
    pub fn run(&mut self) -> Result<(), Error> {
        self.close_all();
        self.feed = Feed::default();
        let mut timeout_ns = 0;
        loop {
            self.ready.clear();
            self.acceptor.poll(timeout_ns, &mut self.ready, &mut self.accepted)?;
            let now_ns = self.clock.now_ns();
            self.read_sockets(now_ns);
            while let Ok(message) = self.inbox.try_recv() {
                self.on_message(message, now_ns);
            }
            if self.stop_deadline_ns.is_some() {
                self.log_out_all();
            }
            let next_ns = self.serve(now_ns);
            if self.stop_deadline_ns.is_some_and(|deadline_ns| self.connections.is_empty() || now_ns >= deadline_ns) {
                self.close_all();
                return Ok(());
            }
            if self.log.is_full() || self.connections.is_empty() || now_ns - self.last_tick_ns >= TICK_NS {
                self.write_log();
            }
            if now_ns - self.last_tick_ns >= TICK_NS {
                self.last_tick_ns = now_ns;
                self.clock.follow_wall();
            }
            let tick_ns = if self.connections.is_empty() { IDLE_TICK_NS } else { TICK_NS };
            timeout_ns = next_ns.min(self.last_tick_ns + tick_ns) - self.clock.now_ns();
        }
    }

    fn read_sockets(&mut self, now_ns: i64) {
        for id in &self.ready {
            if let Some(connection) = self.connections.get_mut(id) {
                connection.transport().on_ready();
            }
        }
        for peer in self.accepted.drain(..) {
            self.connections.insert(peer.id, MarketConnection::new(peer, now_ns));
        }
        for client in self.acceptor.take_evicted() {
            self.on_message(MarketMessage::Refuse { client, reason: EVICTED.into() }, now_ns);
        }
        for connection in self.connections.values_mut() {
            if let Some(request) = connection.read(&mut self.buffer) {
                self.requests.send(request);
            }
        }
    }

    fn on_message(&mut self, message: MarketMessage, now_ns: i64) {
        match message {
            MarketMessage::Books(books) => {
                self.books = books;
                let previous_feed = std::mem::take(&mut self.feed);
                if previous_feed.instruments.all().next().is_some() {
                    let reason =
                        "the venue was restored, or the market data now comes from another venue; log on again";
                    self.logouts.extend(self.connections.keys().map(|id| (*id, reason.into())));
                }
                self.feed.instruments.minimums = previous_feed.instruments.minimums;
                self.feed.awaits_minimums = previous_feed.awaits_minimums;
            }
            MarketMessage::Minimums(None) => self.feed.awaits_minimums = true,
            MarketMessage::Minimums(Some(minimums)) => {
                (self.feed.instruments.minimums, self.feed.awaits_minimums) = (minimums, false);
            }
            MarketMessage::Admit { client, admission } => {
                self.acceptor.trust(client);
                if let Some(connection) = self.connections.get_mut(&client) {
                    connection.admit(&admission, &self.dictionaries, now_ns);
                }
            }
            MarketMessage::Dictionary(dictionary) => self.dictionaries.push(dictionary.into()),
            MarketMessage::LogOut { client, reason } => self.logouts.push((client, reason)),
            MarketMessage::Refuse { client, reason } => {
                if let Some(connection) = self.connections.get_mut(&client) {
                    connection.close_with(reason);
                }
            }
            MarketMessage::Stop => self.stop_deadline_ns = Some(now_ns + STOP_NS),
        }
    }

    /// Logs all clients out for shutdown, and closes connections that have not been admitted.
    fn log_out_all(&mut self) {
        for (id, connection) in &mut self.connections {
            match connection.subscriber() {
                Some(subscriber) if subscriber.is_logged_on() => self.logouts.push((*id, STOPPING.into())),
                Some(_) => {}
                None => connection.close_with("the gateway is stopping"),
            }
        }
    }

    /// Serves each client once. Returns the time of the next known work.
    fn serve(&mut self, now_ns: i64) -> i64 {
        self.refresh_books(now_ns);
        let (mut next_ns, mut trade_position, feed) = (i64::MAX, u64::MAX, &self.feed);
        let is_tick = now_ns - self.last_tick_ns >= TICK_NS;
        for (id, reason) in self.logouts.drain(..) {
            if let Some(subscriber) = self.connections.get_mut(&id).and_then(MarketConnection::subscriber) {
                subscriber.log_out(&reason, feed, now_ns);
            }
        }
        for connection in self.connections.values_mut() {
            if let Some(subscriber) = connection.subscriber().filter(|_| is_tick) {
                subscriber.tick(feed, now_ns);
            }
            next_ns = next_ns.min(connection.serve(feed, now_ns, &mut self.log).unwrap_or(i64::MAX));
            trade_position =
                trade_position.min(connection.subscriber().map_or(u64::MAX, |subscriber| subscriber.trade_position()));
        }
        self.feed.drop_trades(trade_position);
        for ids in [self.first_served..ClientId::MAX, 0..self.first_served] {
            for connection in self.connections.range_mut(ids).map(|(_, connection)| connection) {
                if connection.write(now_ns, &mut self.log) {
                    next_ns = now_ns; // output that waited for buffer space can continue
                }
            }
        }
        self.first_served = self.connections.range(self.first_served + 1..).next().map_or(0, |(id, _)| *id);
        let closed: Vec<_> = self
            .connections
            .iter()
            .filter(|(_, connection)| connection.close_reason().is_some())
            .map(|(id, _)| *id)
            .collect();
        closed.into_iter().for_each(|id| self.remove_client(id));
        next_ns
    }

    /// Applies the feed's updates and copies the books that clients need. It holds the books' lock, which blocks their
    /// writer, so nothing is sent here.
    fn refresh_books(&mut self, now_ns: i64) {
        let mut books = self.books.lock().unwrap_or_else(PoisonError::into_inner);
        let (lag_ns, receiver) = (books.lag_ns(steady_ns()), &mut books.receiver);
        self.feed.apply_updates(receiver, lag_ns, now_ns);
        for subscriber in self.connections.values_mut().filter_map(MarketConnection::subscriber) {
            subscriber.request_books(&self.feed, now_ns, &mut self.copy_requests);
        }
        self.feed.copy_books(receiver.book(), &mut self.copy_requests);
    }

    fn remove_client(&mut self, id: ClientId) {
        let Some(mut connection) = self.connections.remove(&id) else { return };
        self.acceptor.deregister(connection.transport());
        self.requests.send(connection.close());
    }

    fn write_log(&mut self) {
        let lines = self.log.take();
        if !lines.is_empty() {
            self.requests.send(ConductorRequest::LogLines(lines));
        }
    }

    fn close_all(&mut self) {
        let ids: Vec<_> = self.connections.keys().copied().collect();
        ids.into_iter().for_each(|id| self.remove_client(id));
        self.write_log();
    }
}
