//! A search of a session's past events. It runs in a worker thread, without the GIL.

use super::{OrderCodec, Response, checked, response};
use crate::python::buffer::Buffer;
use crate::python::call::Exclusive;
use engine::rows::EventRow;
use pyo3::prelude::*;
use recorder::checkpoint::SessionCheckpoint;
use sequencer::event_log::session_commands::bodies;
use web::trading::history::{self, Filter};
use web::trading::orders::OrderTracker;

#[derive(FromPyObject)]
struct Search {
    wants_executions: bool,
    since_ns: i64,
    until_ns: i64,
    instruments: Option<Vec<u32>>,
    side: Option<u8>,
    order_id: Option<u64>,
    client_order_id: Option<String>,
    is_filled: Option<bool>,
    limit: usize,
    is_newest_first: bool,
}

// SAFETY: the page holds every clone of its reference-counted ids, so they change threads together.
unsafe impl Send for Exclusive<history::HistoryPage> {}

#[pyclass(frozen, module = "seriatim._core.http_orders")]
pub struct HistoryPage(Exclusive<history::HistoryPage>);

#[pymethods]
impl HistoryPage {
    #[new]
    fn new(search: Search, first: u64, end: u64) -> Self {
        let Search { wants_executions, instruments, side, order_id, client_order_id, is_filled, .. } = search;
        let times_ns = search.since_ns..search.until_ns;
        let filter = Filter { wants_executions, times_ns, instruments, side, order_id, client_order_id, is_filled };
        Self(Exclusive::new(history::HistoryPage::new(filter, first..end, search.limit, search.is_newest_first)))
    }

    fn use_busts_of(&self, orders: PyRef<'_, super::OrderTracker>) {
        self.0.lock().use_busts_of(&orders.orders.tracker());
    }

    fn start_at(&self, py: Python<'_>, checkpoint: &[u8], restored_epoch: u32) -> PyResult<bool> {
        let start = |checkpoint| self.0.lock().tracker = OrderTracker::from_checkpoint(&checkpoint, restored_epoch);
        py.detach(|| checked(|| SessionCheckpoint::decode(checkpoint).map(start).is_some()))
    }

    fn replay(&self, py: Python<'_>, rows: Buffer<'_, EventRow>, commands: Buffer<'_, u8>) -> PyResult<()> {
        let (rows, commands) = (&*rows, &*commands);
        py.detach(|| checked(|| self.0.lock().replay(rows, bodies(commands))))
    }

    fn mark_restored(&self) {
        self.0.lock().tracker.timeline.is_restored = true;
    }

    fn entries(&self, codec: PyRef<'_, OrderCodec>) -> Response {
        checked(|| response(self.0.lock().entries(&codec.0.instruments)))
    }

    #[getter]
    fn last_event(&self) -> u64 {
        self.0.lock().tracker.timeline.last_event()
    }

    #[getter]
    fn time_ns(&self) -> i64 {
        self.0.lock().tracker.timeline.last().time_ns
    }

    #[getter]
    fn overflow(&self) -> Option<u64> {
        self.0.lock().overflow()
    }
}
