//! The FIX gateway. Order entry and market data each have an event loop thread, and a third serves their requests.

use super::request::Request;
use crate::python::buffer::Buffer;
use crate::python::call::{catch_panic, detached, lock};
use crate::python::callback::call_python;
use crate::python::certificates::replace_tls;
use crate::python::client::link::{ClaimFields, Settings};
use crate::python::client::raise;
use crate::python::error::native_error;
use crate::python::marketdata::Books;
use crate::python::waiter::Waiter;
use client::error::Error as LinkError;
use engine::rows::EventRow;
use fix::client::drop_copy::{Source, SourceList};
use fix::client::{RecordedEvents, Renumbering, SessionOptions, SessionState};
use fix::session::dictionary::Dictionary;
use fix::trading::execution::Version;
use fix::wire::tags::Tag;
use fix_io::conductor::{Admission, ClientId, ConductorProxy, ConductorRequest, OrderMessage, QueryResult};
use fix_io::market_agent::{MarketAgent, MarketMessage};
use fix_io::order_agent::{OrderAgent, OrderSettings};
use fix_io::timing::PublishedLatencies;
use gateways_io::acceptor::{Acceptor, MARKET_DATA_IDS, ORDER_ENTRY_IDS};
use gateways_io::tls::{Pems, ServerTls};
use mio::Waker;
use pyo3::prelude::*;
use recorder::instrument_rows::RowWithMinimums;
use sequencer_io::error::{Code, Error};
use sequencer_io::secret::secret;
use std::net::TcpListener;
use std::os::fd::{FromRawFd, RawFd};
use std::rc::Rc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex};

/// The standard dictionaries, indexed by `Version`.
const STANDARD_DICTIONARIES: [&str; 3] = [
    include_str!("../../../../gateways/fix/dictionaries/fix42.txt"),
    include_str!("../../../../gateways/fix/dictionaries/fix44.txt"),
    include_str!("../../../../gateways/fix/dictionaries/fix50sp2.txt"),
];

/// Creates an agent. An agent cannot change threads, so this is called by the thread that will run it.
type Start<Agent> = Mutex<Option<Box<dyn FnOnce() -> Agent + Send>>>;

#[pyclass(frozen, module = "seriatim._core.fix")]
pub struct Gateway {
    tls: Option<Arc<ServerTls>>,
    start_orders: Start<OrderAgent>,
    start_market: Start<MarketAgent>,
    orders: Sender<OrderMessage>,
    market: Sender<MarketMessage>,
    orders_waker: Waker,
    market_waker: Waker,
    requests: Mutex<Receiver<ConductorRequest>>,
    latencies: Arc<PublishedLatencies>,
}

/// The fields of `seriatim.gateways.fix.native_gateway.Admission`.
#[derive(FromPyObject)]
pub struct AdmissionFields {
    day_began_ns: i64,
    cancel_after_ns: i64,
    messages_per_s: u32,
    dictionary: Option<u32>,
    takeover_wait_ns: i64,
    credential: Option<[u8; 32]>,
    is_drop_copy: bool,
    keeps_good_till: bool,
    keeps_on_logout: bool,
    has_microseconds: bool,
    gets_session_status: bool,
}

impl From<AdmissionFields> for Admission {
    fn from(fields: AdmissionFields) -> Self {
        let AdmissionFields { day_began_ns, cancel_after_ns, messages_per_s, dictionary, takeover_wait_ns, .. } =
            fields;
        let AdmissionFields {
            is_drop_copy,
            keeps_good_till,
            keeps_on_logout,
            has_microseconds,
            gets_session_status,
            ..
        } = fields;
        let options =
            SessionOptions { is_drop_copy, keeps_good_till, keeps_on_logout, has_microseconds, gets_session_status };
        let dictionary = dictionary.map(|custom| STANDARD_DICTIONARIES.len() + custom as usize);
        let credential = fields.credential;
        Self { dictionary, options, messages_per_s, cancel_after_ns, day_began_ns, takeover_wait_ns, credential }
    }
}

/// The fields of `seriatim.gateways.fix.drop_copies.Source`.
#[derive(FromPyObject)]
pub struct SourceFields {
    session: u32,
    name: String,
    version: String,
    route: Vec<(Tag, Vec<u8>)>,
    last_event: u64,
}

pub fn source_list(sources: Vec<SourceFields>, newest_session: u32) -> SourceList {
    let source = |SourceFields { session, name, version, route, last_event }| {
        Some((session, Source { name, version: Version::of(version.as_bytes())?, route, last_event }))
    };
    let sources = sources.into_iter().filter_map(source).collect();
    SourceList { sources, newest_session }
}

pub fn read_dictionary(text: &str) -> Result<Dictionary, Error> {
    Dictionary::read(text).map_err(|bad| {
        Error::new(Code::InvalidArgument, format!("line {} of a FIX dictionary: {}", bad.line, bad.reason_text))
    })
}

pub fn standard_dictionaries() -> Result<Vec<Dictionary>, Error> {
    STANDARD_DICTIONARIES.into_iter().map(read_dictionary).collect()
}

fn start<Agent>(start: &Start<Agent>) -> Result<Agent, Error> {
    let create = lock(start).take();
    create
        .map(|create| create())
        .ok_or_else(|| Error::new(Code::Closed, "this event loop has already run; create another gateway"))
}

impl Gateway {
    fn send_to_orders(&self, message: OrderMessage) {
        self.orders.send(message).ok(); // fails only if the loop has ended
        self.orders_waker.wake().ok(); // on failure the loop polls at its next tick
    }

    fn send_to_market(&self, message: MarketMessage) {
        self.market.send(message).ok(); // fails only if the loop has ended
        self.books_changed();
    }
}

#[pymethods]
impl Gateway {
    #[new]
    fn new(
        py: Python,
        venue: Settings,
        order_sockets: Vec<RawFd>,
        market_sockets: Vec<RawFd>,
        tls: Option<Pems>,
        logs_messages: bool,
        conductor: &Waiter,
    ) -> PyResult<Self> {
        // SAFETY: the caller has detached these descriptors from its sockets.
        let listeners = |fds: Vec<RawFd>| fds.into_iter().map(|fd| unsafe { TcpListener::from_raw_fd(fd) }).collect();
        let (order_sockets, market_sockets) = (listeners(order_sockets), listeners(market_sockets));
        let ((link, channels), wakeup) = (venue.split()?, conductor.wakeup());
        detached(py, || {
            let tls = tls.as_ref().map(ServerTls::new).transpose()?;
            let ((sender, requests), (orders, inbox), (market, market_inbox)) = (channel(), channel(), channel());
            let sender = ConductorProxy { requests: sender, wakeup };
            let latencies = Arc::new(PublishedLatencies::default());
            let shared = |dictionaries: Vec<Dictionary>| dictionaries.into_iter().map(Rc::new).collect();

            let acceptor = Acceptor::new(market_sockets, tls.clone(), MARKET_DATA_IDS)?;
            let (market_waker, market_port) = (acceptor.waker()?, acceptor.port());
            let (parsed, market_sender) = (standard_dictionaries()?, sender.clone());
            let start_market =
                move || MarketAgent::new(acceptor, shared(parsed), logs_messages, market_sender, market_inbox);

            let acceptor = Acceptor::new(order_sockets, tls.clone(), ORDER_ENTRY_IDS)?;
            let orders_waker = acceptor.waker()?;
            let (parsed, published) = (standard_dictionaries()?, Arc::clone(&latencies));
            let settings = OrderSettings { link, channels, market_port, logs_messages };
            let start_orders = move || OrderAgent::new(acceptor, settings, shared(parsed), sender, inbox, published);
            Ok(Self {
                start_orders: Mutex::new(Some(Box::new(start_orders))),
                start_market: Mutex::new(Some(Box::new(start_market))),
                orders,
                market,
                orders_waker,
                market_waker,
                tls,
                requests: Mutex::new(requests),
                latencies,
            })
        })
    }

    fn run_orders(&self, py: Python) -> PyResult<()> {
        crate::huge_pages::disable_for_this_thread();
        detached(py, || start(&self.start_orders)?.run())
    }

    fn run_market(&self, py: Python, on_failure: Py<PyAny>) -> PyResult<()> {
        py.detach(|| {
            let mut agent = start(&self.start_market).map_err(native_error)?;
            while let Err(error) = catch_panic(|| agent.run()) {
                Python::attach(|py| call_python(on_failure.bind(py), (error.message,)).map(drop))?;
            }
            Ok(())
        })
    }

    fn replace_tls(&self, py: Python<'_>, pems: Pems) -> PyResult<()> {
        replace_tls(py, self.tls.as_deref(), &pems)
    }

    fn stop(&self) {
        self.send_to_orders(OrderMessage::Stop);
        self.send_to_market(MarketMessage::Stop);
    }

    fn next_request(&self) -> PyResult<Option<Request>> {
        let received = lock(&self.requests).try_recv();
        match received {
            Ok(ConductorRequest::VenueUnreachable(error @ LinkError::LogonRefused(_))) => Err(raise(error)),
            request => Ok(request.ok().map(Request::from)),
        }
    }

    fn latencies(&self) -> Vec<(String, u64)> {
        self.latencies.read().collect()
    }

    fn serve(&self, connection: u64) {
        self.send_to_orders(OrderMessage::Serve(connection));
    }

    fn update_routes(&self, venue: Settings) -> PyResult<()> {
        let (config, channels) = venue.split()?;
        self.send_to_orders(OrderMessage::Channels(channels.into(), config));
        Ok(())
    }

    fn log_on(&self, client: ClientId, admission: AdmissionFields, claim: ClaimFields) -> PyResult<()> {
        let (admission, claim) = (admission.into(), Box::new(claim.try_into()?));
        self.send_to_orders(OrderMessage::LogOn { client, admission, claim });
        Ok(())
    }

    fn renumber(&self, claim: ClaimFields, next_in: Option<u64>, next_out: Option<u64>) -> PyResult<()> {
        self.send_to_orders(OrderMessage::Renumber(Box::new(claim.try_into()?), Renumbering { next_in, next_out }));
        Ok(())
    }

    fn add_dictionary(&self, py: Python, text: &str) -> PyResult<()> {
        detached(py, || {
            self.send_to_orders(OrderMessage::Dictionary(Box::new(read_dictionary(text)?)));
            self.send_to_market(MarketMessage::Dictionary(Box::new(read_dictionary(text)?)));
            Ok(())
        })
    }

    fn admit_subscriber(&self, client: ClientId, admission: AdmissionFields) {
        self.send_to_market(MarketMessage::Admit { client, admission: admission.into() });
    }

    fn log_out(&self, client: ClientId, reason: &str) {
        match MARKET_DATA_IDS.contains(&client) {
            true => self.send_to_market(MarketMessage::LogOut { client, reason: reason.into() }),
            false => self.send_to_orders(OrderMessage::LogOut { client, reason: reason.into() }),
        }
    }

    fn refuse(&self, client: ClientId, reason: &str) {
        match MARKET_DATA_IDS.contains(&client) {
            true => self.send_to_market(MarketMessage::Refuse { client, reason: reason.into() }),
            false => self.send_to_orders(OrderMessage::Refuse { client, reason: reason.into() }),
        }
    }

    fn deliver_events(
        &self,
        client: ClientId,
        session: u32,
        first: u64,
        epoch: u32,
        rows: Buffer<EventRow>,
        commands: Buffer<u8>,
    ) {
        let events = RecordedEvents::new(first, epoch, rows.to_vec(), commands.to_vec());
        self.send_to_orders(OrderMessage::Recorded { client, session, result: QueryResult::Events(events) });
    }

    fn report_events_gone(&self, client: ClientId, session: u32, first: u64) {
        self.send_to_orders(OrderMessage::Recorded { client, session, result: QueryResult::EventsGone(first) });
    }

    fn deliver_checkpoint(
        &self,
        py: Python,
        client: ClientId,
        session: u32,
        event: u64,
        checkpoint: &[u8],
    ) -> PyResult<()> {
        detached(py, || {
            let unreadable = || Error::new(Code::InvalidArgument, "unknown checkpoint format; upgrade the gateway");
            let state = Box::new(SessionState::from_checkpoint(checkpoint, secret()).ok_or_else(unreadable)?);
            self.send_to_orders(OrderMessage::Recorded {
                client,
                session,
                result: QueryResult::Checkpoint(event, state),
            });
            Ok(())
        })
    }

    fn deliver_sources(&self, client: ClientId, sources: Vec<SourceFields>, newest_session: u32) {
        self.send_to_orders(OrderMessage::Sources(client, source_list(sources, newest_session)));
    }

    fn update_instruments(&self, rows: Buffer<RowWithMinimums>, quote_assets: Vec<(u32, String)>) {
        self.send_to_orders(OrderMessage::Instruments(rows.to_vec(), quote_assets));
    }

    fn finish_lookup(&self) {
        self.send_to_orders(OrderMessage::LookupFinished);
    }

    fn set_market_minimums(&self, rows: Option<Buffer<RowWithMinimums>>) {
        self.send_to_market(MarketMessage::Minimums(rows.map(|rows| RowWithMinimums::minimums(&rows))));
    }

    fn set_books(&self, books: &Books) {
        self.send_to_market(MarketMessage::Books(Arc::clone(&books.0)));
    }

    fn books_changed(&self) {
        self.market_waker.wake().ok(); // on failure the loop polls at its next tick
    }
}
