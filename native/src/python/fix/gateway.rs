//! The FIX gateway. Order entry and market data each have an event loop thread, and a third serves their requests.

use super::request::Request;
use crate::python::buffer::Buffer;
use crate::python::call::{catch_panic, detached};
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
use fix::trading::execution::Version;
use fix::wire::tags::Tag;
use fix_io::conductor::{Admission, ClientId, ConductorRequest, OrderMessage, QueryResult};
use fix_io::dictionaries::STANDARD_DICTIONARIES;
use fix_io::event_loops::{EventLoops, Listeners};
use fix_io::market_agent::MarketMessage;
use gateways_io::tls::{Pems, ServerTls};
use pyo3::prelude::*;
use recorder::instrument_rows::RowWithMinimums;
use sequencer_io::error::{Code, Error};
use sequencer_io::secret::secret;
use std::net::TcpListener;
use std::os::fd::{FromRawFd, RawFd};
use std::sync::Arc;

#[pyclass(frozen, module = "seriatim._core.fix")]
pub struct Gateway {
    tls: Option<Arc<ServerTls>>,
    loops: EventLoops,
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
        let (orders, market) = (listeners(order_sockets), listeners(market_sockets));
        let (venue, wakeup) = (venue.split()?, conductor.wakeup());
        detached(py, || {
            let tls = tls.as_ref().map(ServerTls::new).transpose()?;
            let loops = EventLoops::new(Listeners { orders, market, tls: tls.clone() }, venue, logs_messages, wakeup)?;
            Ok(Self { tls, loops })
        })
    }

    fn run_orders(&self, py: Python) -> PyResult<()> {
        crate::huge_pages::disable_for_this_thread();
        detached(py, || self.loops.take_order_agent()?.run())
    }

    fn run_market(&self, py: Python, on_failure: Py<PyAny>) -> PyResult<()> {
        py.detach(|| {
            let mut agent = self.loops.take_market_agent().map_err(native_error)?;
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
        self.loops.stop();
    }

    fn next_request(&self) -> PyResult<Option<Request>> {
        match self.loops.next_request() {
            Some(ConductorRequest::VenueUnreachable(error @ LinkError::LogonRefused(_))) => Err(raise(error)),
            request => Ok(request.map(Request::from)),
        }
    }

    fn latencies(&self) -> Vec<(String, u64)> {
        self.loops.latencies.read().collect()
    }

    fn serve(&self, connection: u64) {
        self.loops.send_to_orders(OrderMessage::Serve(connection));
    }

    fn update_routes(&self, venue: Settings) -> PyResult<()> {
        let (config, channels) = venue.split()?;
        self.loops.send_to_orders(OrderMessage::Channels(channels.into(), config));
        Ok(())
    }

    fn log_on(&self, client: ClientId, admission: AdmissionFields, claim: ClaimFields) -> PyResult<()> {
        let (admission, claim) = (admission.into(), Box::new(claim.try_into()?));
        self.loops.send_to_orders(OrderMessage::LogOn { client, admission, claim });
        Ok(())
    }

    fn renumber(&self, claim: ClaimFields, next_in: Option<u64>, next_out: Option<u64>) -> PyResult<()> {
        self.loops
            .send_to_orders(OrderMessage::Renumber(Box::new(claim.try_into()?), Renumbering { next_in, next_out }));
        Ok(())
    }

    fn add_dictionary(&self, py: Python, text: &str) -> PyResult<()> {
        detached(py, || self.loops.add_dictionary(text))
    }

    fn admit_subscriber(&self, client: ClientId, admission: AdmissionFields) {
        self.loops.send_to_market(MarketMessage::Admit { client, admission: admission.into() });
    }

    fn log_out(&self, client: ClientId, reason: &str) {
        self.loops.log_out(client, reason);
    }

    fn refuse(&self, client: ClientId, reason: &str) {
        self.loops.refuse(client, reason);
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
        self.loops.send_to_orders(OrderMessage::Recorded { client, session, result: QueryResult::Events(events) });
    }

    fn report_events_gone(&self, client: ClientId, session: u32, first: u64) {
        self.loops.send_to_orders(OrderMessage::Recorded { client, session, result: QueryResult::EventsGone(first) });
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
            self.loops.send_to_orders(OrderMessage::Recorded {
                client,
                session,
                result: QueryResult::Checkpoint(event, state),
            });
            Ok(())
        })
    }

    fn deliver_sources(&self, client: ClientId, sources: Vec<SourceFields>, newest_session: u32) {
        self.loops.send_to_orders(OrderMessage::Sources(client, source_list(sources, newest_session)));
    }

    fn update_instruments(&self, rows: Buffer<RowWithMinimums>, quote_assets: Vec<(u32, String)>) {
        self.loops.send_to_orders(OrderMessage::Instruments(rows.to_vec(), quote_assets));
    }

    fn finish_lookup(&self, has_failed: bool) {
        self.loops.send_to_orders(OrderMessage::LookupFinished { has_failed });
    }

    fn set_market_minimums(&self, rows: Option<Buffer<RowWithMinimums>>) {
        self.loops.send_to_market(MarketMessage::Minimums(rows.map(|rows| RowWithMinimums::minimums(&rows))));
    }

    fn set_books(&self, books: &Books) {
        self.loops.send_to_market(MarketMessage::Books(Arc::clone(&books.0)));
    }

    fn books_changed(&self) {
        self.loops.wake_market();
    }
}
