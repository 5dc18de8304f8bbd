//! `seriatim._core.http_orders`: order entry over HTTP. Calls for a single order are short, and keep the GIL.

use super::buffer::Buffer;
use super::call::{Exclusive, catching};
use crate::engine::instruments::InstrumentRow;
use engine::rows::EventRow;
use pyo3::exceptions::PyRuntimeError;
use pyo3::prelude::*;
use recorder::checkpoint::SessionCheckpoint;
use sequencer::event_log::session_commands::bodies;
use web::trading::account::{self, AccountQuery, QueryError};
use web::trading::body::{Body, digest};
use web::trading::commands::{self, NewOrderCommand, NotSent};
use web::trading::fast_path::Recognized;
use web::trading::listings::Listings;
use web::trading::orders;
use web::trading::problem::Problem;
use web::trading::timeline::ResumePoint;

/// Runs `body`, and raises its panic as `RuntimeError`, which fails one request.
fn checked<T>(body: impl FnOnce() -> T) -> PyResult<T> {
    catching(|| Ok(body())).map_err(|panic| PyRuntimeError::new_err(panic.message))
}

/// A query's response: empty if nothing was found, and `None` if an instrument is not known yet.
type Response = PyResult<Option<Vec<u8>>>;

fn response(result: Result<Vec<u8>, QueryError>) -> Option<Vec<u8>> {
    match result {
        Ok(text) => Some(text),
        Err(QueryError::Gone) => Some(Vec::new()),
        Err(QueryError::UnknownInstrument) => None,
    }
}

/// An order's command, or why it is not sent.
#[derive(IntoPyObject)]
enum Prepared {
    Command(Vec<u8>),
    /// HTTP status, code and message.
    Problem(u16, String, String),
    /// A `RejectReason`.
    Rejected(u8),
}

impl From<Problem> for Prepared {
    fn from(problem: Problem) -> Self {
        Self::Problem(problem.status, problem.code, problem.message)
    }
}

/// The result of parsing a connection's input.
#[derive(IntoPyObject)]
enum Parsed<'a> {
    /// The authorization and the Idempotency-Key of a request with one valid order.
    Order(&'a [u8], Option<&'a [u8]>),
    /// Anything else; true for the start of such a request.
    Other(bool),
}

/// The fields of a [`orders::CommandResult`].
type ResultFields = (u64, u64, u64, u8, u8, u8);

/// The fields of a [`ResumePoint`].
type PointFields = (u64, Option<i64>);

fn resume_point((number, time_ns): PointFields) -> ResumePoint {
    ResumePoint { number, time_ns }
}

/// The instruments, and the order that was parsed last.
#[derive(Default)]
#[pyclass(subclass, module = "seriatim._core.http_orders")]
pub struct OrderCodec {
    listings: Listings,
    posted: Option<NewOrderCommand>,
}

#[pymethods]
impl OrderCodec {
    #[new]
    fn new() -> Self {
        Self::default()
    }

    fn add(&mut self, terms: Buffer<'_, InstrumentRow>) -> PyResult<()> {
        checked(|| terms.iter().for_each(|row| self.listings.add(&row.into())))
    }

    fn clear(&mut self) {
        *self = Self::default();
    }

    fn parse_request<'a>(&mut self, data: &'a [u8]) -> Parsed<'a> {
        let parse = || {
            let found = match Recognized::read(data) {
                Recognized::Order(found) => found,
                Recognized::Incomplete => return Parsed::Other(true),
                Recognized::Other => return Parsed::Other(false),
            };
            let Ok(Body::One(order)) = &Body::parse(found.body) else { return Parsed::Other(false) };
            self.posted = NewOrderCommand::new(order, found.key, 0, &self.listings).ok();
            if self.posted.is_some() { Parsed::Order(found.authorization, found.key) } else { Parsed::Other(false) }
        };
        checked(parse).unwrap_or(Parsed::Other(false))
    }
}

// SAFETY: the tracker holds every clone of its reference-counted ids, so they change threads together.
unsafe impl Send for Exclusive<orders::OrderTracker> {}

/// One owner's orders, executions and positions.
#[pyclass(frozen, subclass, module = "seriatim._core.http_orders")]
pub struct OrderTracker {
    orders: Exclusive<orders::OrderTracker>,
    codec: Py<OrderCodec>,
}

impl OrderTracker {
    /// Runs `read` without the GIL, since its time grows with the number of orders.
    fn read<T: Send>(
        &self,
        py: Python<'_>,
        read: impl FnOnce(&orders::OrderTracker, &Listings) -> T + Send,
    ) -> PyResult<T> {
        let (orders, listings) = (&self.orders, &self.codec.try_borrow(py)?.listings);
        py.detach(|| checked(|| read(&orders.lock(), listings)))
    }

    fn list(&self, py: Python<'_>, query: AccountQuery) -> Response {
        self.read(py, |orders, listings| response(account::run_query(query, orders, listings)))
    }

    fn find(&self, py: Python<'_>, query: AccountQuery) -> Response {
        let codec = self.codec.try_borrow(py)?;
        checked(|| response(account::run_query(query, &self.orders.lock(), &codec.listings)))
    }
}

#[pymethods]
impl OrderTracker {
    #[new]
    fn new(codec: Py<OrderCodec>) -> Self {
        Self { orders: Exclusive::new(orders::OrderTracker::default()), codec }
    }

    fn start_at(&self, py: Python<'_>, checkpoint: &[u8], restored_epoch: u32) -> PyResult<bool> {
        let tracker = &self.orders;
        let start = |checkpoint| *tracker.lock() = orders::OrderTracker::from_checkpoint(&checkpoint, restored_epoch);
        py.detach(|| checked(|| SessionCheckpoint::decode(checkpoint).map(start).is_some()))
    }

    fn replay(&self, py: Python<'_>, rows: Buffer<'_, EventRow>, commands: Buffer<'_, u8>) -> PyResult<()> {
        let (orders, rows, commands) = (&self.orders, &*rows, &*commands);
        py.detach(|| checked(|| orders.lock().replay(rows, bodies(commands))))
    }

    fn posted_command(&self, py: Python<'_>) -> PyResult<Vec<u8>> {
        let posted = self.codec.try_borrow_mut(py)?.posted.take();
        checked(|| posted.map(|posted| posted.encode(&mut self.orders.lock())).unwrap_or_default())
    }

    fn parse_orders(&self, py: Python<'_>, body: &[u8], key: Option<&[u8]>) -> PyResult<(Vec<u8>, Vec<Prepared>)> {
        let (tracker, listings) = (&self.orders, &self.codec.try_borrow(py)?.listings);
        let parse = || {
            let (digest, orders) = match Body::parse(body) {
                Ok(Body::One(order)) => (Vec::new(), vec![order]),
                Ok(Body::List(orders)) => (digest(&orders).to_vec(), orders),
                Err(problem) => return (Vec::new(), vec![problem.into()]),
            };
            let prepare = |(index, order)| match NewOrderCommand::new(order, key, index, listings) {
                Ok(command) => Prepared::Command(command.encode(&mut tracker.lock())),
                Err(problem) => problem.into(),
            };
            (digest, orders.iter().enumerate().map(prepare).collect())
        };
        py.detach(|| checked(parse))
    }

    fn parse_change(
        &self,
        py: Python<'_>,
        order_id: u64,
        body: Option<&[u8]>,
        logic_version: u32,
    ) -> PyResult<Option<Prepared>> {
        let codec = self.codec.try_borrow(py)?;
        let command = checked(|| match body {
            Some(body) => commands::replace(order_id, body, &self.orders.lock(), &codec.listings, logic_version),
            None => commands::cancel(order_id, &self.orders.lock(), logic_version),
        })?;
        Ok(match command {
            Ok(command) => Some(Prepared::Command(command)),
            Err(NotSent::Invalid(problem)) => Some(problem.into()),
            Err(NotSent::Rejected(reason)) => Some(Prepared::Rejected(reason as u8)),
            Err(NotSent::UnknownTerms) => None,
        })
    }

    #[staticmethod]
    fn without_client_order_id(command: &[u8], key: &str) -> PyResult<Vec<u8>> {
        checked(|| commands::without_client_order_id(command, key.as_bytes()))
    }

    fn record_command(&self, number: u64, command: &[u8]) -> PyResult<()> {
        checked(|| self.orders.lock().record_command(number, command))
    }

    fn apply_events(&self, events: Buffer<'_, EventRow>) -> PyResult<Option<Vec<ResultFields>>> {
        let mut results = Vec::new();
        let is_complete = checked(|| self.orders.lock().on_events(&events, &mut results))?;
        let fields = |orders::CommandResult { number, order_id, cancelled, kind, outcome, reason }| {
            (number, order_id, cancelled, kind, outcome, reason)
        };
        Ok(is_complete.then(|| results.into_iter().map(fields).collect()))
    }

    fn live_orders(&self, py: Python<'_>) -> Response {
        self.list(py, AccountQuery::Live)
    }

    fn order(&self, py: Python<'_>, order_id: u64) -> Response {
        self.find(py, AccountQuery::Order(order_id))
    }

    fn entered_order(&self, py: Python<'_>, order_id: u64) -> Response {
        self.find(py, AccountQuery::Entered(order_id))
    }

    fn mark_restored(&self) {
        self.orders.lock().timeline.is_restored = true;
    }

    fn is_on_history(&self, point: PointFields) -> PyResult<Option<bool>> {
        checked(|| self.orders.lock().is_on_history(resume_point(point)))
    }

    fn executions(&self, py: Python<'_>, after: PointFields) -> Response {
        self.list(py, AccountQuery::Executions(resume_point(after)))
    }

    fn positions(&self, py: Python<'_>) -> Response {
        self.list(py, AccountQuery::Positions)
    }

    fn snapshot(&self, py: Python<'_>, after: Option<PointFields>) -> Response {
        self.read(py, |orders, listings| response(account::snapshot(orders, after.map(resume_point), listings)))
    }

    fn changes(&self, py: Python<'_>, after: u64) -> PyResult<(u64, Option<Vec<u8>>)> {
        self.read(py, |orders, listings| match account::changes(orders, after, listings) {
            Ok((last_event, text)) => (last_event, Some(text)),
            Err(error) => (after, response(Err(error))),
        })
    }

    #[getter]
    fn last_event(&self) -> u64 {
        self.orders.lock().timeline.last_event()
    }
}

#[pymodule(submodule)]
pub mod http_orders {
    #[pymodule_export]
    use super::{OrderCodec, OrderTracker};
}
