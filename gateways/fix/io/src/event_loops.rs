//! The conductor's end of the two event loops: it starts them, sends them messages, and takes their requests.

use crate::conductor::{ClientId, ConductorProxy, ConductorRequest, OrderMessage};
use crate::dictionaries::{read_dictionary, standard_dictionaries};
use crate::market_agent::{MarketAgent, MarketMessage};
use crate::order_agent::{OrderAgent, OrderSettings};
use crate::timing::PublishedLatencies;
use aeron_io::wakeup_fd::WakeupFd;
use client::config::Config;
use client_io::transport::Channels;
use fix::session::dictionary::Dictionary;
use gateways_io::acceptor::{Acceptor, MARKET_DATA_IDS, ORDER_ENTRY_IDS};
use gateways_io::tls::ServerTls;
use mio::Waker;
use sequencer_io::error::{Code, Error};
use sequencer_io::lock::lock;
use std::net::TcpListener;
use std::rc::Rc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex};

/// Creates an agent. An agent cannot change threads, so this is called by the thread that will run it.
type Start<Agent> = Mutex<Option<Box<dyn FnOnce() -> Agent + Send>>>;

/// The ports of a gateway.
pub struct Listeners {
    /// The ports for order entry.
    pub orders: Vec<TcpListener>,
    /// The ports for market data.
    pub market: Vec<TcpListener>,
    /// The TLS settings of all of them.
    pub tls: Option<Arc<ServerTls>>,
}

/// The event loops of order entry and of market data. Any thread may use this.
pub struct EventLoops {
    /// The latencies of order entry.
    pub latencies: Arc<PublishedLatencies>,
    start_orders: Start<OrderAgent>,
    start_market: Start<MarketAgent>,
    orders: Sender<OrderMessage>,
    market: Sender<MarketMessage>,
    orders_waker: Waker,
    market_waker: Waker,
    requests: Mutex<Receiver<ConductorRequest>>,
}

impl EventLoops {
    /// Prepares both loops. They signal `wakeup` when they have a request.
    pub fn new(
        listeners: Listeners,
        (link, channels): (Config, Channels),
        logs_messages: bool,
        wakeup: Arc<WakeupFd>,
    ) -> Result<Self, Error> {
        let ((sender, requests), (orders, inbox), (market, market_inbox)) = (channel(), channel(), channel());
        let sender = ConductorProxy { requests: sender, wakeup };
        let latencies = Arc::new(PublishedLatencies::default());
        let shared = |dictionaries: Vec<Dictionary>| dictionaries.into_iter().map(Rc::new).collect();

        let acceptor = Acceptor::new(listeners.market, listeners.tls.clone(), MARKET_DATA_IDS)?;
        let (market_waker, market_port) = (acceptor.waker()?, acceptor.port());
        let (parsed, market_sender) = (standard_dictionaries()?, sender.clone());
        let start_market =
            move || MarketAgent::new(acceptor, shared(parsed), logs_messages, market_sender, market_inbox);

        let acceptor = Acceptor::new(listeners.orders, listeners.tls, ORDER_ENTRY_IDS)?;
        let orders_waker = acceptor.waker()?;
        let (parsed, published) = (standard_dictionaries()?, Arc::clone(&latencies));
        let settings = OrderSettings { link, channels, market_port, logs_messages };
        let start_orders = move || OrderAgent::new(acceptor, settings, shared(parsed), sender, inbox, published);
        Ok(Self {
            latencies,
            start_orders: Mutex::new(Some(Box::new(start_orders))),
            start_market: Mutex::new(Some(Box::new(start_market))),
            orders,
            market,
            orders_waker,
            market_waker,
            requests: Mutex::new(requests),
        })
    }

    /// Returns the agent of order entry, for the calling thread to run.
    pub fn take_order_agent(&self) -> Result<OrderAgent, Error> {
        start(&self.start_orders)
    }

    /// Returns the agent of market data, for the calling thread to run.
    pub fn take_market_agent(&self) -> Result<MarketAgent, Error> {
        start(&self.start_market)
    }

    /// Returns the next request of either loop, without waiting.
    pub fn next_request(&self) -> Option<ConductorRequest> {
        lock(&self.requests).try_recv().ok()
    }

    /// Sends a message to order entry.
    pub fn send_to_orders(&self, message: OrderMessage) {
        self.orders.send(message).ok(); // fails only if the loop has ended
        self.orders_waker.wake().ok(); // on failure the loop polls at its next tick
    }

    /// Sends a message to market data.
    pub fn send_to_market(&self, message: MarketMessage) {
        self.market.send(message).ok(); // fails only if the loop has ended
        self.wake_market();
    }

    /// Makes market data look at the books.
    pub fn wake_market(&self) {
        self.market_waker.wake().ok(); // on failure the loop polls at its next tick
    }

    /// Appends a dictionary to those of both loops.
    pub fn add_dictionary(&self, text: &str) -> Result<(), Error> {
        self.send_to_orders(OrderMessage::Dictionary(Box::new(read_dictionary(text)?)));
        self.send_to_market(MarketMessage::Dictionary(Box::new(read_dictionary(text)?)));
        Ok(())
    }

    /// Logs out a client of either loop.
    pub fn log_out(&self, client: ClientId, reason: &str) {
        match MARKET_DATA_IDS.contains(&client) {
            true => self.send_to_market(MarketMessage::LogOut { client, reason: reason.into() }),
            false => self.send_to_orders(OrderMessage::LogOut { client, reason: reason.into() }),
        }
    }

    /// Disconnects a client of either loop.
    pub fn refuse(&self, client: ClientId, reason: &str) {
        match MARKET_DATA_IDS.contains(&client) {
            true => self.send_to_market(MarketMessage::Refuse { client, reason: reason.into() }),
            false => self.send_to_orders(OrderMessage::Refuse { client, reason: reason.into() }),
        }
    }

    /// Stops both loops.
    pub fn stop(&self) {
        self.send_to_orders(OrderMessage::Stop);
        self.send_to_market(MarketMessage::Stop);
    }
}

fn start<Agent>(start: &Start<Agent>) -> Result<Agent, Error> {
    let create = lock(start).take();
    create
        .map(|create| create())
        .ok_or_else(|| Error::new(Code::Closed, "this event loop has already run; create another gateway"))
}
