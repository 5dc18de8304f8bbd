//! A batch that is prepared, and does not belong to a session yet.

use super::{ProblemFields, problem_fields};
use pyo3::prelude::*;
use web::trading::batch::Batch;
use web::trading::idempotency::{self, Attempt};

#[pyclass(module = "seriatim._core.http_orders")]
pub struct PreparedBatch {
    #[pyo3(get)]
    lacks_instrument: bool,
    #[pyo3(get)]
    order_count: u32,
    /// `None` once it is opened.
    pub(super) batch: Option<Batch>,
}

impl From<Batch> for PreparedBatch {
    fn from(batch: Batch) -> Self {
        Self { lacks_instrument: batch.lacks_instrument, order_count: batch.order_count, batch: Some(batch) }
    }
}

#[pymethods]
impl PreparedBatch {
    #[staticmethod]
    fn probe(key: &[u8], scope: &str) -> Self {
        Batch::of_command(Attempt::probe(key, scope)).into()
    }

    #[staticmethod]
    fn cancel(command: &[u8], key: Option<&[u8]>, scope: &str) -> Self {
        Batch::of_command(Attempt::cancel(command.into(), key, scope)).into()
    }

    #[staticmethod]
    fn cancel_marker(key: Option<&[u8]>, scope: &str) -> Self {
        Batch::of_command(Attempt::cancel_marker(key, scope)).into()
    }

    fn mark_symbols_unverified(&mut self) {
        self.batch.iter_mut().for_each(Batch::mark_symbols_unverified);
    }
}

#[pyfunction]
pub fn header_key(values: Vec<Vec<u8>>) -> (Option<Vec<u8>>, Option<ProblemFields>) {
    match idempotency::header_key(values.iter().map(Vec::as_slice)) {
        Ok(key) => (key.map(Vec::from), None),
        Err(problem) => (None, Some(problem_fields(problem))),
    }
}
