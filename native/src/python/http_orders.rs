//! `seriatim._core.http_orders`: order entry over HTTP. Calls for a single order are short, and keep the GIL.

mod history;

use super::buffer::Buffer;
use super::call::{Exclusive, catch_panic};
use engine::command::OrderMinimums;
use engine::rows::EventRow;
use gateways::instruments::{Instruments, symbol};
use pyo3::exceptions::PyRuntimeError;
use pyo3::prelude::*;
use recorder::checkpoint::SessionCheckpoint;
use recorder::instrument_rows::RowWithMinimums;
use sequencer::event_log::session_commands::bodies;
use sequencer_io::clock::steady_ns;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use web::trading::account::{self, AccountQuery, QueryError};
use web::trading::batches::{Batch, BatchId, Batches, ClientId, Rejects};
use web::trading::body::{Body, digest};
use web::trading::commands::{self, NewOrderCommand, NotSent};
use web::trading::order_filter::OrderFilter;
use web::trading::orders;
use web::trading::problem::Problem;
use web::trading::timeline::ResumePoint;

/// Runs `body`, and raises its panic as `RuntimeError`, so that only the current request fails.
fn checked<T>(body: impl FnOnce() -> T) -> PyResult<T> {
    catch_panic(|| Ok(body())).map_err(|panic| PyRuntimeError::new_err(panic.message))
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

/// The fields of a [`orders::CommandResult`].
pub(super) type ResultFields = (u64, u64, u64, u8, u8, u8, u64);

/// The fields of a [`ResumePoint`].
type PointFields = (u64, Option<i64>);

fn resume_point((number, time_ns): PointFields) -> ResumePoint {
    ResumePoint { number, time_ns }
}

/// The fields of a [`Problem`].
type ProblemFields = (u16, String, String);

fn to_problem((status, code, message): ProblemFields) -> Problem {
    Problem { status, code, message }
}

/// The mantissa and the exponent of a tick or lot size.
type SizeFields = (i64, i8);

/// An instrument's symbol, id, tick size, lot size and order minimums.
type ListedFields<'a> = (Cow<'a, str>, u32, SizeFields, SizeFields, [i64; 2]);

/// A position; see `NativePosition` in `gateways/http/positions.py`.
type PositionFields =
    (Vec<u8>, bool, Vec<([SizeFields; 2], i128)>, Option<([SizeFields; 2], [i128; 3])>, Option<String>);

/// The instrument table, and the response to each reject.
#[derive(Default)]
#[pyclass(subclass, module = "seriatim._core.http_orders")]
pub struct OrderCodec {
    pub(super) instruments: Instruments,
    rejects: Rejects,
}

#[pymethods]
impl OrderCodec {
    #[new]
    fn new() -> Self {
        Self::default()
    }

    fn update(&mut self, rows: Buffer<'_, RowWithMinimums>) -> PyResult<()> {
        checked(|| self.instruments.update(&rows))
    }

    fn clear(&mut self) {
        self.instruments = Instruments::default();
    }

    fn set_rejects(&mut self, problems: BTreeMap<u8, ProblemFields>) {
        self.rejects = problems.into_iter().map(|(reason, fields)| (reason, to_problem(fields))).collect();
    }

    fn find(&self, symbol: &str) -> Option<u32> {
        self.instruments.find(symbol.as_bytes()).map(|terms| terms.id)
    }

    fn find_all(&self, symbol: &str) -> Vec<u32> {
        self.instruments.find_all(symbol.as_bytes()).map(|terms| terms.id).collect()
    }

    fn ids_named(&self, symbol: &str) -> Vec<u32> {
        self.instruments.ids_named(symbol.as_bytes())
    }

    fn symbol_of(&self, instrument: u32) -> Option<Cow<'_, str>> {
        self.instruments.get(instrument).map(|terms| String::from_utf8_lossy(symbol(terms)))
    }

    fn listed(&self) -> Vec<ListedFields<'_>> {
        let listed = self.instruments.all().map(|terms| {
            let OrderMinimums { quantity, value } =
                *self.instruments.minimums.get(&terms.id).unwrap_or(&OrderMinimums::NONE);
            let [tick, lot] = [terms.tick_size, terms.lot_size].map(|size| (size.mantissa, size.exponent));
            (
                String::from_utf8_lossy(symbol(terms)),
                terms.id,
                tick,
                lot,
                [quantity, value].map(|it| it.get().unwrap_or(0)),
            )
        });
        listed.collect()
    }

    fn first_unlinked(&self) -> Option<u32> {
        self.instruments.lineages().unlinked().first().copied()
    }
}

// SAFETY: the tracker holds every clone of its reference-counted ids, so they change threads together.
unsafe impl Send for Exclusive<orders::OrderTracker> {}

/// One owner's orders, executions and positions.
#[pyclass(frozen, subclass, module = "seriatim._core.http_orders")]
pub struct OrderTracker {
    pub(super) orders: Exclusive<orders::OrderTracker>,
    batches: Mutex<Batches>,
    codec: Py<OrderCodec>,
}

impl OrderTracker {
    pub(super) fn batches(&self) -> MutexGuard<'_, Batches> {
        self.batches.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Applies events, and returns the results that belong to no batch, or `None` if events were missed.
    pub(super) fn apply(&self, events: &[EventRow], codec: &OrderCodec) -> PyResult<Option<Vec<ResultFields>>> {
        let mut results = Vec::new();
        let is_complete = checked(|| {
            let (mut batches, mut orders) = (self.batches(), self.orders.lock());
            orders.holdings.settle(codec.instruments.lineages());
            events.chunks(1).all(|event| {
                let earlier = results.len();
                let is_complete = orders.on_events(event, &mut results);
                if let Some(result) = results.get(earlier)
                    && batches.on_result(result, &orders, &codec.instruments, &codec.rejects)
                {
                    results.pop();
                }
                is_complete
            })
        })?;
        let fields = |orders::CommandResult { number, order_id, cancelled, kind, outcome, reason, seq }| {
            (number, order_id, cancelled, kind, outcome, reason, seq)
        };
        Ok(is_complete.then(|| results.into_iter().map(fields).collect()))
    }

    pub(super) fn parse_message(&self, message: &str, codec: &OrderCodec, logic_version: u32) -> Batch {
        Batch::parse(message, &mut self.orders.lock(), &codec.instruments, &codec.rejects, logic_version)
    }

    /// Runs `read` without the GIL, since its time grows with the number of orders.
    fn read<T: Send>(
        &self,
        py: Python<'_>,
        read: impl FnOnce(&mut orders::OrderTracker, &Instruments) -> T + Send,
    ) -> PyResult<T> {
        let (orders, instruments) = (&self.orders, &self.codec.try_borrow(py)?.instruments);
        py.detach(|| checked(|| read(&mut orders.lock(), instruments)))
    }

    fn list(&self, py: Python<'_>, query: AccountQuery) -> Response {
        self.read(py, |orders, instruments| response(account::run_query(query, orders, instruments)))
    }

    fn find(&self, py: Python<'_>, query: AccountQuery) -> Response {
        let codec = self.codec.try_borrow(py)?;
        checked(|| response(account::run_query(query, &self.orders.lock(), &codec.instruments)))
    }
}

#[pymethods]
impl OrderTracker {
    #[new]
    fn new(codec: Py<OrderCodec>) -> Self {
        Self { orders: Exclusive::new(orders::OrderTracker::default()), batches: Mutex::default(), codec }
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

    fn parse_orders(&self, py: Python<'_>, body: &[u8], key: Option<&[u8]>) -> PyResult<(Vec<u8>, Vec<Prepared>)> {
        let (tracker, instruments) = (&self.orders, &self.codec.try_borrow(py)?.instruments);
        let parse = || {
            let (digest, orders) = match Body::parse(body) {
                Ok(Body::One(order)) => (Vec::new(), vec![order]),
                Ok(Body::List(orders)) => (digest(&orders).to_vec(), orders),
                Err(problem) => return (Vec::new(), vec![problem.into()]),
            };
            let prepare = |(index, order)| match NewOrderCommand::new(order, key, index, instruments) {
                Ok(command) => Prepared::Command(command.encode(&mut tracker.lock())),
                Err(problem) => problem.into(),
            };
            (digest, orders.iter().enumerate().map(prepare).collect())
        };
        py.detach(|| checked(parse))
    }

    fn parse_variants(&self, py: Python<'_>, body: &[u8], key: &[u8]) -> PyResult<Vec<Vec<Prepared>>> {
        let codec = self.codec.try_borrow(py)?;
        checked(|| {
            let orders = match Body::parse(body) {
                Ok(Body::One(order)) => vec![order],
                Ok(Body::List(orders)) => orders,
                Err(problem) => return vec![vec![problem.into()]],
            };
            let prepare = |variant: Result<NewOrderCommand, Problem>| match variant {
                Ok(command) => Prepared::Command(command.encode(&mut self.orders.lock())),
                Err(problem) => problem.into(),
            };
            let variants = |(index, order)| NewOrderCommand::variants(order, key, index, &codec.instruments);
            orders.iter().enumerate().map(variants).map(|each| each.into_iter().map(prepare).collect()).collect()
        })
    }

    fn replaces_before_busts(&self, py: Python<'_>, order_id: u64, body: &[u8]) -> PyResult<Vec<Vec<u8>>> {
        self.read(py, |orders, instruments| commands::replaces_before_busts(order_id, body, orders, instruments))
    }

    fn named(&self, py: Python<'_>, client_order_id: &str, symbol: Option<&str>, seq: u64) -> PyResult<Vec<u64>> {
        let filter = OrderFilter { symbol, ..OrderFilter::default() };
        self.read(py, |orders, instruments| {
            let named = orders.named(client_order_id, seq).into_iter();
            named.filter(|order| filter.accepts(order, instruments)).map(|order| order.now.cl_ord_id).collect()
        })
    }

    fn is_unacknowledged(&self, client_order_id: &str) -> bool {
        self.orders.lock().unacknowledged(client_order_id).next().is_some()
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
            Some(body) => commands::replace(order_id, body, &self.orders.lock(), &codec.instruments, logic_version),
            None => commands::cancel(order_id, &self.orders.lock(), logic_version),
        })?;
        Ok(match command {
            Ok(command) => Some(Prepared::Command(command)),
            Err(NotSent::Invalid(problem)) => Some(problem.into()),
            Err(NotSent::Rejected(reason)) => Some(Prepared::Rejected(reason as u8)),
            Err(NotSent::UnknownInstrument) => None,
        })
    }

    #[staticmethod]
    fn without_client_order_id(command: &[u8], key: &str) -> PyResult<Vec<u8>> {
        checked(|| commands::without_client_order_id(command, key.as_bytes()))
    }

    fn record_command(&self, number: u64, command: &[u8]) -> PyResult<()> {
        checked(|| self.orders.lock().record_command(number, command))
    }

    fn open_batch(
        &self,
        py: Python<'_>,
        client: ClientId,
        message: &str,
        logic_version: u32,
        is_final: bool,
    ) -> PyResult<Option<(BatchId, usize)>> {
        let codec = self.codec.try_borrow(py)?;
        checked(|| {
            let batch = self.parse_message(message, &codec, logic_version);
            let order_count = batch.order_count();
            (is_final || !batch.lacks_instrument).then(|| (self.batches().add(batch, client), order_count))
        })
    }

    fn refuse_unsent(&self, batch: BatchId, problem: ProblemFields, spares_cancels: bool) -> PyResult<()> {
        checked(|| self.batches().refuse(batch, &to_problem(problem), spares_cancels))
    }

    fn in_flight(&self, age_s: f64) -> Vec<u64> {
        self.batches().sent_by(steady_ns() - (age_s * 1e9) as i64).collect()
    }

    #[getter]
    fn has_batches(&self) -> bool {
        !self.batches().is_empty()
    }

    fn fail_command(&self, number: u64, problem: ProblemFields) -> PyResult<()> {
        checked(|| self.batches().fail(number, to_problem(problem)))
    }

    fn finish_command(&self, py: Python<'_>, result: ResultFields) -> PyResult<()> {
        let (number, order_id, cancelled, kind, outcome, reason, seq) = result;
        let result = orders::CommandResult { number, order_id, cancelled, kind, outcome, reason, seq };
        let codec = self.codec.try_borrow(py)?;
        checked(|| {
            self.batches().on_result(&result, &self.orders.lock(), &codec.instruments, &codec.rejects);
        })
    }

    fn take_reused(&self) -> Vec<(u64, String, String)> {
        std::mem::take(&mut self.batches().reused)
    }

    fn apply_events(&self, py: Python<'_>, events: Buffer<'_, EventRow>) -> PyResult<Option<Vec<ResultFields>>> {
        self.apply(&events, &*self.codec.try_borrow(py)?)
    }

    fn live_orders(
        &self,
        py: Python<'_>,
        symbol: Option<&str>,
        side: Option<u8>,
        account: Option<u32>,
        client_order_id: Option<&str>,
    ) -> Response {
        let filter = OrderFilter { symbol, side, account };
        self.read(py, |orders, instruments| response(filter.live_orders(client_order_id, orders, instruments)))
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

    fn positions(&self, py: Python<'_>) -> PyResult<Option<Vec<PositionFields>>> {
        self.read(py, |orders, instruments| {
            let totals = orders.holdings.totals(instruments.lineages()).cloned();
            let (totals, unlinked) = (totals.as_ref(), instruments.lineages().unlinked());
            if (totals.is_none() && unlinked.is_empty()) || orders.positions.keys().any(|id| unlinked.contains(id)) {
                return None;
            }
            let fields = |sizes: recorder::lineages::Sizes| sizes.map(|size| (size.mantissa, size.exponent));
            let mut lots_held = BTreeMap::<u32, Vec<_>>::new();
            for (&id, &lots) in &orders.positions {
                let sizes = instruments.get(id).map(|terms| [terms.tick_size, terms.lot_size])?;
                lots_held.entry(instruments.lineages().first_id(id)).or_default().push((id, (fields(sizes), lots)));
            }
            let position = |(first_id, traded): (u32, Vec<_>)| {
                let (ids, lots): (Vec<u32>, Vec<_>) = traded.into_iter().unzip();
                let fees = orders.holdings.position_fees.total(ids).map(|sum| sum.to_string());
                let (current, holding) = (instruments.current(first_id), totals.and_then(|all| *all.get(&first_id)?));
                let holding = holding.map(|it| (fields(it.sizes), [it.basis.lots, it.basis.cost, it.basis.paid]));
                Some((instruments.get(current)?.symbol.to_vec(), instruments.is_retired(current), lots, holding, fees))
            };
            lots_held.into_iter().map(position).collect()
        })
    }

    #[getter]
    fn is_partial(&self) -> bool {
        self.orders.lock().is_partial
    }

    #[getter]
    fn has_live_orders(&self) -> bool {
        self.orders.lock().live().next().is_some()
    }

    fn snapshot(&self, py: Python<'_>, after: Option<PointFields>) -> Response {
        self.read(py, |orders, instruments| response(account::snapshot(orders, after.map(resume_point), instruments)))
    }

    fn changes(&self, py: Python<'_>, after: u64) -> PyResult<(u64, Option<Vec<u8>>)> {
        self.read(py, |orders, instruments| match account::changes(orders, after, instruments) {
            Ok((last_event, text)) => (last_event, Some(text)),
            Err(error) => (after, response(Err(error))),
        })
    }

    #[getter]
    fn last_event(&self) -> u64 {
        self.orders.lock().timeline.last_event()
    }
}

#[pyfunction]
fn no_op() -> Vec<u8> {
    commands::no_op()
}

#[pyfunction]
fn venue_busy() -> ProblemFields {
    let Problem { status, code, message } = Problem::venue_busy();
    (status, code, message)
}

#[pymodule(submodule)]
pub mod http_orders {
    #[pymodule_export]
    use super::{OrderCodec, OrderTracker, history::HistoryPage, no_op, venue_busy};
}
