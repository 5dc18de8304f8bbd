//! `seriatim._core.statements`: the index of the owners' statements in the event log.

use super::buffer::Buffer;
use super::call::{detached, lock};
use super::tables::from_later_release;
use dataset::attribution::{funds_of, funds_texts};
use engine::rows::EventRow;
use pyo3::prelude::*;
use recorder::statements::{Entry, Heads, Position};
use std::sync::Mutex;

/// Runs `body` without the GIL. `None` means that its input is malformed.
fn decoded<T: Send>(py: Python<'_>, body: impl FnOnce() -> Option<T> + Send) -> PyResult<T> {
    detached(py, || body().ok_or_else(from_later_release))
}

#[pyclass(frozen, name = "Heads", module = "seriatim._core.statements")]
pub struct HeadsHandle(Mutex<Heads>);

#[pymethods]
impl HeadsHandle {
    #[staticmethod]
    fn after(py: Python<'_>, seq: u64, funds: Option<&str>) -> PyResult<Self> {
        decoded(py, || Some(Self(Heads::after(seq, funds)?.into())))
    }

    #[staticmethod]
    fn decode(py: Python<'_>, data: &[u8]) -> PyResult<Self> {
        decoded(py, || Some(Self(Heads::decode(data)?.into())))
    }

    fn encode(&self, py: Python<'_>) -> Vec<u8> {
        py.detach(|| lock(&self.0).encode())
    }

    fn of(&self, py: Python<'_>, owner: &str) -> Position {
        py.detach(|| lock(&self.0).of(owner))
    }

    fn replay(&self, py: Python<'_>, attribution: &[u8]) -> PyResult<()> {
        decoded(py, || lock(&self.0).replay(funds_texts(attribution)?))
    }

    fn append(
        &self,
        py: Python<'_>,
        attribution: &[u8],
        rows: Buffer<'_, EventRow>,
    ) -> PyResult<Vec<(Position, Vec<u8>)>> {
        let rows = &*rows;
        decoded(py, || lock(&self.0).append(funds_of(attribution, rows)?, rows))
    }
}

#[pymodule(submodule)]
pub mod statements {
    use super::*;

    #[pymodule_export]
    use super::HeadsHandle;

    #[pyfunction]
    fn find<'a>(chunk: &'a [u8], owner: &str, position: Position) -> Option<(Entry<'a>, Position)> {
        recorder::statements::find(chunk, owner, position)
    }

    #[pyfunction]
    fn scan<'a>(
        py: Python<'_>,
        attribution: &'a [u8],
        rows: Buffer<'_, EventRow>,
        owner: &str,
    ) -> PyResult<Vec<(Position, Entry<'a>)>> {
        let rows = &*rows;
        decoded(py, || recorder::statements::scan(funds_of(attribution, rows)?, rows, owner))
    }
}
