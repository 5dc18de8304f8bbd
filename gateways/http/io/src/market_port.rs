//! The application's end of the market data port: it controls the event loop, and queries the books.

use crate::agent::{AgentShared, KeyNews, WebSocketAgent};
use crate::subscriber::ClientPolicy;
use gateways_io::acceptor::{Acceptor, MARKET_DATA_IDS};
use gateways_io::tls::ServerTls;
use mio::Waker;
use sequencer_io::error::Error;
use std::net::TcpListener;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use web::auth::KeyHash;
use web::market::query::{MarketQuery, run_query, tickers};

/// A handle to the event loop, which any thread may use.
pub struct MarketPort {
    /// The state that the loop shares.
    pub shared: Arc<AgentShared>,
    waker: Waker,
}

impl MarketPort {
    /// Returns the handle, and the agent for a thread to run. Without a listener the port only serves queries.
    pub fn open(
        listener: Option<TcpListener>,
        tls: Option<Arc<ServerTls>>,
        policy: ClientPolicy,
    ) -> Result<(Self, WebSocketAgent), Error> {
        let acceptor = Acceptor::new(Vec::from_iter(listener), tls, MARKET_DATA_IDS)?;
        let (shared, waker) = (Arc::<AgentShared>::default(), acceptor.waker()?);
        Ok((Self { shared: Arc::clone(&shared), waker }, WebSocketAgent::new(acceptor, policy, shared)))
    }

    /// Makes the loop run a cycle.
    pub fn wake(&self) {
        self.waker.wake().ok(); // a write to an open eventfd does not fail
    }

    /// Accepts only these configured keys from now on.
    pub fn replace_keys(&self, keys: Vec<KeyHash>) {
        self.shared.keys.send(keys.into_iter().collect(), Duration::ZERO);
        self.wake();
    }

    /// Accepts (true) or revokes (false) customers' keys.
    pub fn change_customer_keys(&self, changes: Vec<(KeyHash, bool)>) {
        let news = |(hash, is_valid)| if is_valid { KeyNews::Issued(hash) } else { KeyNews::Revoked(hash) };
        self.shared.customer_keys.append(changes.into_iter().map(news).collect());
        self.wake();
    }

    /// Lets the first `count` clients continue that have presented an unknown key.
    pub fn end_lookups(&self, count: u64) {
        self.shared.customer_keys.append(vec![KeyNews::LookedUp(count)]);
        self.wake();
    }

    /// Applies the feed's updates, and has the loop pass them to its subscribers.
    pub fn books_changed(&self) {
        self.shared.source.read(|_, _| ());
        if self.shared.clients.load(Ordering::Relaxed) > 0 {
            self.wake();
        }
    }

    /// Returns `None` while market data are unavailable, and otherwise the JSON, unless the symbol is unknown.
    pub fn query(&self, symbol: &[u8], query: MarketQuery) -> Option<Option<Vec<u8>>> {
        self.shared.source.read(|view, _| query.is_ready(symbol, view).then(|| run_query(query, symbol, view)))
    }

    /// Returns the JSON of all tickers, or `None` while market data are unavailable.
    pub fn tickers(&self) -> Option<Vec<u8>> {
        self.shared.source.read(|view, _| view.cache.is_current().then(|| tickers(view)))
    }

    /// Stops the loop.
    pub fn stop(&self) {
        self.shared.is_stopping.store(true, Ordering::Release);
        self.wake();
    }
}
