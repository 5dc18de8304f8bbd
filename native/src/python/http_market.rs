//! `seriatim._core.http_market`: market data over HTTP. One thread runs the WebSocket loop, one maintains the books,
//! and others query them.

use super::buffer::Buffer;
use super::call::{Exclusive, Shared, catch_panic, detached};
use super::certificates::replace_tls;
use super::error::exception;
use super::marketdata::Books;
use super::waiter::Waiter;
use gateways_io::tls::{Pems, ServerTls};
use http_io::ClientPolicy;
use http_io::agent::WebSocketAgent;
use http_io::drops::DropSummary;
use http_io::market_port::MarketPort;
use http_io::public_clients::PublicLimits;
use load::websocket::{WebSocketLoad, WebSocketTotals};
use marketdata::HistorySnapshot;
use pyo3::exceptions::PyKeyError;
use pyo3::prelude::*;
use std::net::TcpListener;
use std::os::fd::{FromRawFd, RawFd};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use web::market::query::MarketQuery;

/// A query's JSON response, or `None` while market data are unavailable.
type Response = PyResult<Option<Vec<u8>>>;

// SAFETY: the agent holds every clone of its reference-counted messages, so they change threads together.
unsafe impl Send for Exclusive<WebSocketAgent> {}

#[pyclass(frozen, module = "seriatim._core.http_market")]
pub struct MarketGateway {
    agent: Shared<Exclusive<WebSocketAgent>>,
    port: MarketPort,
    tls: Option<Arc<ServerTls>>,
}

impl MarketGateway {
    fn query(&self, py: Python<'_>, symbol: &[u8], query: MarketQuery) -> Response {
        let found = detached(py, || Ok(self.port.query(symbol, query)))?;
        found.map(|text| text.ok_or_else(|| PyKeyError::new_err(symbol.to_vec()))).transpose()
    }
}

#[pymethods]
impl MarketGateway {
    #[new]
    #[pyo3(signature = (listener, tls, key_hashes, per_second, public=None))]
    fn new(
        py: Python<'_>,
        listener: Option<RawFd>,
        tls: Option<Pems>,
        key_hashes: Vec<[u8; 32]>,
        per_second: u32,
        public: Option<(usize, usize)>,
    ) -> PyResult<Self> {
        // SAFETY: Python has detached the descriptor from its socket object.
        let listener = listener.map(|fd| unsafe { TcpListener::from_raw_fd(fd) });
        let build = || {
            let tls = tls.as_ref().map(ServerTls::new).transpose()?;
            let public = public.map(|(total, per_address)| PublicLimits { total, per_address });
            let policy = ClientPolicy {
                keys: key_hashes.into_iter().collect(),
                customer_keys: Default::default(),
                per_second,
                public,
            };
            let (port, agent) = MarketPort::open(listener, tls.clone(), policy)?;
            Ok(Self { agent: Shared::new(Exclusive::new(agent)), port, tls })
        };
        py.detach(|| catch_panic(build)).map_err(|error| exception("ConfigError", (error.message,)))
    }

    fn run(&self, py: Python<'_>, feed: &Waiter) -> PyResult<()> {
        let (agent, feed) = (self.agent.get(py)?, feed.wakeup());
        detached(py, || agent.lock().run(|| feed.wake()))
    }

    fn replace_keys(&self, py: Python<'_>, key_hashes: Vec<[u8; 32]>) {
        py.detach(|| self.port.replace_keys(key_hashes));
    }

    fn change_customer_keys(&self, py: Python<'_>, changes: Vec<([u8; 32], bool)>) {
        py.detach(|| self.port.change_customer_keys(changes));
    }

    fn lookups(&self) -> u64 {
        self.port.shared.lookups.load(Ordering::Relaxed)
    }

    fn end_lookups(&self, py: Python<'_>, count: u64) {
        py.detach(|| self.port.end_lookups(count));
    }

    fn replace_tls(&self, py: Python<'_>, pems: Pems) -> PyResult<()> {
        replace_tls(py, self.tls.as_deref(), &pems)
    }

    fn stop(&self) {
        self.port.stop();
    }

    fn set_books(&self, py: Python<'_>, books: &Books) -> PyResult<()> {
        detached(py, || {
            self.port.shared.source.set_books(Arc::clone(&books.0));
            self.port.wake();
            Ok(())
        })
    }

    fn books_changed(&self, py: Python<'_>) -> PyResult<()> {
        detached(py, || {
            self.port.books_changed();
            Ok(())
        })
    }

    fn needs_history(&self, py: Python<'_>) -> PyResult<bool> {
        detached(py, || Ok(self.port.shared.source.read(|view, _| view.cache.needs_history())))
    }

    fn load_history(&self, py: Python<'_>, snapshot: Buffer<'_, u8>) -> PyResult<()> {
        let snapshot = &*snapshot;
        detached(py, || {
            self.port.shared.source.load_history(HistorySnapshot::load(snapshot)?);
            Ok(())
        })
    }

    fn subscriber_counts(&self) -> (u64, u64) {
        (self.port.shared.clients.load(Ordering::Relaxed), self.port.shared.slow_consumers.load(Ordering::Relaxed))
    }

    fn take_drops(&self) -> Vec<DropSummary> {
        self.port.shared.drops.try_lock().map(|mut drops| drops.take()).unwrap_or_default()
    }

    fn book(&self, py: Python<'_>, symbol: &[u8], depth: usize) -> Response {
        self.query(py, symbol, MarketQuery::Book(depth))
    }

    fn trades(&self, py: Python<'_>, symbol: &[u8], after: u64) -> Response {
        self.query(py, symbol, MarketQuery::Trades(after))
    }

    fn bars(&self, py: Python<'_>, symbol: &[u8], interval_s: u32, after: u64) -> Response {
        self.query(py, symbol, MarketQuery::Bars { interval_s: interval_s.into(), after })
    }

    fn tickers(&self, py: Python<'_>) -> Response {
        detached(py, || Ok(self.port.tickers()))
    }

    fn statistics(&self, py: Python<'_>, symbol: &[u8]) -> Response {
        self.query(py, symbol, MarketQuery::Statistics)
    }

    fn close(&self, py: Python<'_>) {
        let agent = self.agent.close(py);
        py.detach(|| drop(agent));
    }
}

/// Many subscribers, for benchmarks.
#[pyclass(module = "seriatim._core.http_market")]
pub struct Subscribers(WebSocketLoad);

#[pymethods]
impl Subscribers {
    #[new]
    fn new(py: Python<'_>, port: u16, key: &str, clients: usize, slow_consumers: usize) -> PyResult<Self> {
        detached(py, || WebSocketLoad::new(port, key, clients, slow_consumers).map(Self))
    }

    fn run(&mut self, py: Python<'_>, duration_ns: u64) -> PyResult<[u64; 5]> {
        let totals = detached(py, || self.0.run(Duration::from_nanos(duration_ns)))?;
        let WebSocketTotals { messages, bytes, served, cut_off, lost } = totals;
        Ok([messages, bytes, served, cut_off, lost])
    }
}

#[pymodule(submodule)]
pub mod http_market {
    #[pymodule_export]
    use super::{MarketGateway, Subscribers};
}
