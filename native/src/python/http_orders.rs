//! `seriatim._core.http_orders`: order entry over HTTP. Calls for a single order are short, and keep the GIL.

mod batch;
mod history;

use super::buffer::Buffer;
use super::call::catch_panic;
use batch::PreparedBatch;
use engine::command::{Decimal, OrderMinimums};
use engine::rows::EventRow;
use gateways::instruments::{Instruments, symbol};
use http_io::dispatcher::SessionOrders;
use pyo3::exceptions::{PyRuntimeError, PyValueError};
use pyo3::prelude::*;
use recorder::checkpoint::SessionCheckpoint;
use recorder::instrument_rows::RowWithMinimums;
use sequencer::event_log::session_commands::bodies;
use sequencer_io::clock::steady_ns;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;
use web::auth::KeyHash;
use web::trading::account::{self, AccountQuery, QueryError};
use web::trading::batch::{Batch, Completion};
use web::trading::batches::{BatchId, Batches, ClientId};
use web::trading::codec::Codec;
use web::trading::commands::NotSent;
use web::trading::http_request::{Action, OrderHead};
use web::trading::order_filter::OrderFilter;
use web::trading::orders::{self, CommandResult};
use web::trading::positions::{Position, positions};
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

/// A request's batch, or why nothing is sent.
#[derive(IntoPyObject)]
enum Prepared {
    Batch(PreparedBatch),
    Refused(ProblemFields),
}

/// The fields of a [`CommandResult`].
type ResultFields = (u64, u64, u64, u8, u8, u8, u64);

pub(super) fn result_fields(results: Vec<CommandResult>) -> Vec<ResultFields> {
    results.into_iter().map(fields_of).collect()
}

fn fields_of(CommandResult { number, order_id, cancelled, kind, outcome, reason, seq }: CommandResult) -> ResultFields {
    (number, order_id, cancelled, kind, outcome, reason, seq)
}

/// A batch's id and its [`Completion`], of which one part is set.
type CompletionFields = (BatchId, Option<(u16, Vec<u8>)>, Option<ProblemFields>, Option<ResultFields>);

/// The fields of a [`ResumePoint`].
type PointFields = (u64, Option<i64>);

fn resume_point((number, time_ns): PointFields) -> ResumePoint {
    ResumePoint { number, time_ns }
}

/// The fields of a [`Problem`].
pub(super) type ProblemFields = (u16, String, String);

pub(super) fn problem_fields(Problem { status, code, message }: Problem) -> ProblemFields {
    (status, code, message)
}

fn to_problem((status, code, message): ProblemFields) -> Problem {
    Problem { status, code, message }
}

/// The mantissa and the exponent of a tick or lot size.
type SizeFields = (i64, i8);

fn size_fields(sizes: [Decimal; 2]) -> [SizeFields; 2] {
    sizes.map(|size| (size.mantissa, size.exponent))
}

/// An instrument's symbol, id, tick size, lot size and order minimums.
type ListedFields<'a> = (Cow<'a, str>, u32, SizeFields, SizeFields, [i64; 2]);

/// A position; see `NativePosition` in `gateways/http/positions.py`.
type PositionFields =
    (Vec<u8>, bool, Vec<([SizeFields; 2], i128)>, Option<([SizeFields; 2], [i128; 3])>, Option<String>);

/// The instrument table, and the response to each reject.
#[derive(Default)]
#[pyclass(subclass, module = "seriatim._core.http_orders")]
pub struct OrderCodec(pub(super) Codec);

#[pymethods]
impl OrderCodec {
    #[new]
    fn new() -> Self {
        Self::default()
    }

    fn update(&mut self, rows: Buffer<'_, RowWithMinimums>) -> PyResult<()> {
        checked(|| self.0.instruments.update(&rows))
    }

    fn clear(&mut self) {
        self.0.instruments = Instruments::default();
    }

    fn set_rejects(&mut self, problems: BTreeMap<u8, ProblemFields>) {
        self.0.rejects = problems.into_iter().map(|(reason, fields)| (reason, to_problem(fields))).collect();
    }

    fn find(&self, symbol: &str) -> Option<u32> {
        self.0.instruments.find(symbol.as_bytes()).map(|terms| terms.id)
    }

    fn find_all(&self, symbol: &str) -> Vec<u32> {
        self.0.instruments.find_all(symbol.as_bytes()).map(|terms| terms.id).collect()
    }

    fn ids_named(&self, symbol: &str) -> Vec<u32> {
        self.0.instruments.ids_named(symbol.as_bytes())
    }

    fn symbol_of(&self, instrument: u32) -> Option<Cow<'_, str>> {
        self.0.instruments.get(instrument).map(|terms| String::from_utf8_lossy(symbol(terms)))
    }

    fn listed(&self) -> Vec<ListedFields<'_>> {
        let listed = self.0.instruments.all().map(|terms| {
            let OrderMinimums { quantity, value } =
                *self.0.instruments.minimums.get(&terms.id).unwrap_or(&OrderMinimums::NONE);
            let [tick, lot] = size_fields([terms.tick_size, terms.lot_size]);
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
        self.0.instruments.lineages().unlinked().first().copied()
    }
}

/// One owner's orders, executions and positions.
#[pyclass(frozen, subclass, module = "seriatim._core.http_orders")]
pub struct OrderTracker {
    pub(super) orders: Arc<SessionOrders>,
    codec: Py<OrderCodec>,
}

impl OrderTracker {
    fn with_batches(
        &self,
        py: Python<'_>,
        call: impl FnOnce(&mut Batches, &orders::OrderTracker, &Codec),
    ) -> PyResult<()> {
        let codec = self.codec.try_borrow(py)?;
        checked(|| call(&mut self.orders.batches(), &self.orders.tracker(), &codec.0))
    }

    /// Runs `read` without the GIL, since its time grows with the number of orders.
    fn read<T: Send>(
        &self,
        py: Python<'_>,
        read: impl FnOnce(&mut orders::OrderTracker, &Instruments) -> T + Send,
    ) -> PyResult<T> {
        let (orders, instruments) = (&self.orders, &self.codec.try_borrow(py)?.0.instruments);
        py.detach(|| checked(|| read(&mut orders.tracker(), instruments)))
    }

    fn find(&self, py: Python<'_>, query: AccountQuery) -> Response {
        let instruments = &self.codec.try_borrow(py)?.0.instruments;
        checked(|| response(account::run_query(query, &self.orders.tracker(), instruments)))
    }

    fn list(&self, py: Python<'_>, query: AccountQuery) -> Response {
        self.read(py, |orders, instruments| response(account::run_query(query, orders, instruments)))
    }
}

#[pymethods]
impl OrderTracker {
    #[new]
    fn new(codec: Py<OrderCodec>) -> Self {
        Self { orders: Arc::default(), codec }
    }

    fn start_at(&self, py: Python<'_>, checkpoint: &[u8], restored_epoch: u32) -> PyResult<bool> {
        let orders = &self.orders;
        let start = |checkpoint| *orders.tracker() = orders::OrderTracker::from_checkpoint(&checkpoint, restored_epoch);
        py.detach(|| checked(|| SessionCheckpoint::decode(checkpoint).map(start).is_some()))
    }

    fn replay(&self, py: Python<'_>, rows: Buffer<'_, EventRow>, commands: Buffer<'_, u8>) -> PyResult<()> {
        let (orders, rows, commands) = (&self.orders, &*rows, &*commands);
        py.detach(|| checked(|| orders.tracker().replay(rows, bodies(commands))))
    }

    fn named(&self, py: Python<'_>, client_order_id: &str, symbol: Option<&str>, seq: u64) -> PyResult<Vec<u64>> {
        let filter = OrderFilter { symbol, ..OrderFilter::default() };
        self.read(py, |orders, instruments| {
            let named = orders.named(client_order_id, seq).into_iter();
            named.filter(|order| filter.accepts(order, instruments)).map(|order| order.now.cl_ord_id).collect()
        })
    }

    fn is_unacknowledged(&self, client_order_id: &str) -> bool {
        self.orders.tracker().unacknowledged(client_order_id).next().is_some()
    }

    fn prepare_request(
        &self,
        py: Python<'_>,
        keys: (KeyHash, Option<Vec<u8>>),
        order_id: Option<u64>,
        body: Option<&[u8]>,
        logic_version: u32,
    ) -> PyResult<Option<Prepared>> {
        let action = order_id.map_or(Action::Place, if body.is_some() { Action::Change } else { Action::Cancel });
        let head = OrderHead { api_key: keys.0, action, idempotency_key: keys.1.map(Into::into) };
        let (codec, body) = (&self.codec.try_borrow(py)?.0, body.unwrap_or_default());
        let prepare = || head.prepare(body, &mut self.orders.tracker(), &codec.instruments, logic_version);
        Ok(match checked(prepare)? {
            Ok(batch) => Some(Prepared::Batch(batch.into())),
            Err(NotSent::Invalid(problem)) => Some(Prepared::Refused(problem_fields(problem))),
            Err(NotSent::Rejected(reason)) => Some(Prepared::Refused(problem_fields(codec.rejected(reason as u8)))),
            Err(NotSent::UnknownInstrument) => None,
        })
    }

    fn prepare_message(&self, py: Python<'_>, message: &str, logic_version: u32) -> PyResult<PreparedBatch> {
        let codec = self.codec.try_borrow(py)?;
        checked(|| Batch::of_message(message, &mut self.orders.tracker(), &codec.0, logic_version).into())
    }

    fn open_batch(&self, prepared: &mut PreparedBatch, client: Option<ClientId>) -> PyResult<BatchId> {
        let batch = prepared.batch.take().ok_or_else(|| PyValueError::new_err("this batch is open already"))?;
        checked(|| self.orders.batches().add(batch, client))
    }

    fn refuse_unsent(
        &self,
        py: Python<'_>,
        batch: BatchId,
        problem: ProblemFields,
        spares_cancels: bool,
    ) -> PyResult<()> {
        let problem = to_problem(problem);
        self.with_batches(py, |batches, orders, codec| batches.refuse(batch, &problem, spares_cancels, orders, codec))
    }

    #[getter]
    fn has_follow_ups(&self) -> bool {
        self.orders.batches().has_follow_ups()
    }

    fn refuse_follow_ups(&self, py: Python<'_>, problem: ProblemFields) -> PyResult<()> {
        self.with_batches(py, |batches, orders, codec| batches.refuse_follow_ups(&to_problem(problem), orders, codec))
    }

    fn in_flight(&self, age_s: f64) -> Vec<u64> {
        self.orders.batches().sent_by(steady_ns() - (age_s * 1e9) as i64).collect()
    }

    #[getter]
    fn has_batches(&self) -> bool {
        !self.orders.batches().is_empty()
    }

    fn fail_command(&self, py: Python<'_>, number: u64, problem: ProblemFields) -> PyResult<()> {
        self.with_batches(py, |batches, orders, codec| batches.fail(number, to_problem(problem), orders, codec))
    }

    fn take_completed(&self) -> Vec<CompletionFields> {
        let fields = |(id, completion)| match completion {
            Completion::Response(status, body) => (id, Some((status, body)), None, None),
            Completion::Failure(problem) => (id, None, Some(problem_fields(problem)), None),
            Completion::Result(result) => (id, None, None, Some(fields_of(result))),
        };
        self.orders.batches().completed_for_application.drain(..).map(fields).collect()
    }

    fn apply_events(&self, py: Python<'_>, events: Buffer<'_, EventRow>) -> PyResult<Option<Vec<ResultFields>>> {
        let codec = self.codec.try_borrow(py)?;
        checked(|| self.orders.apply(&events, &codec.0).map(result_fields))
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
        self.orders.tracker().timeline.is_restored = true;
    }

    fn is_on_history(&self, point: PointFields) -> PyResult<Option<bool>> {
        checked(|| self.orders.tracker().is_on_history(resume_point(point)))
    }

    fn executions(&self, py: Python<'_>, after: PointFields) -> Response {
        self.list(py, AccountQuery::Executions(resume_point(after)))
    }

    fn positions(&self, py: Python<'_>) -> PyResult<Option<Vec<PositionFields>>> {
        self.read(py, |orders, instruments| {
            let fields = |Position { terms, is_retired, lots, holding, fees }| {
                let lots = lots.into_iter().map(|(sizes, lots)| (size_fields(sizes), lots)).collect();
                let holding = holding.map(|it| (size_fields(it.sizes), [it.basis.lots, it.basis.cost, it.basis.paid]));
                (terms.symbol.to_vec(), is_retired, lots, holding, fees)
            };
            Some(positions(orders, instruments)?.into_iter().map(fields).collect())
        })
    }

    #[getter]
    fn is_partial(&self) -> bool {
        self.orders.tracker().is_partial
    }

    #[getter]
    fn has_live_orders(&self) -> bool {
        self.orders.tracker().live().next().is_some()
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
        self.orders.tracker().timeline.last_event()
    }
}

#[pyfunction]
fn key_revoked() -> ProblemFields {
    problem_fields(Problem::key_revoked())
}

#[pyfunction]
fn symbol_unverified() -> ProblemFields {
    problem_fields(Problem::symbol_unverified())
}

#[pyfunction]
fn venue_busy() -> ProblemFields {
    problem_fields(Problem::venue_busy())
}

#[pymodule(submodule)]
pub mod http_orders {
    #[pymodule_export]
    use super::{
        OrderCodec, OrderTracker, PreparedBatch, batch::header_key, history::HistoryPage, key_revoked,
        symbol_unverified, venue_busy,
    };
}
