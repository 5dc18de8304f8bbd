//! The load generators of the benchmarks.

use super::session::Session;
use super::{nanoseconds, raise};
use crate::python::buffer::{Buffer, BufferMut};
use engine::rows::CommandRow;
use load::session::{Load, LoadResult, Pacing};
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

/// Commands acknowledged, fills, and nanoseconds elapsed.
type Totals = (u64, u64, u64);

fn totals(result: LoadResult) -> Totals {
    (result.commands, result.fills, result.elapsed_ns)
}

fn checked_load(rows: &[CommandRow], id_stride: u64, window: u32, seconds: f64) -> PyResult<Load<'_>> {
    let duration = Duration::from_nanos(nanoseconds(seconds) as u64);
    let load =
        Some(Load { rows, id_stride, window: window.into(), duration }).filter(|_| !rows.is_empty() && window > 0);
    load.ok_or_else(|| PyValueError::new_err("a load needs at least one command and a window above 0"))
}

#[pyfunction]
#[expect(clippy::too_many_arguments, reason = "mirrors the Python signature")]
pub(super) fn load_session(
    py: Python,
    session: &Session,
    rows: Buffer<CommandRow>,
    id_stride: u64,
    window: u32,
    seconds: f64,
    mut latencies_ns: BufferMut<u32>,
    rate: Option<NonZeroU32>,
    is_hot: bool,
) -> PyResult<Totals> {
    let pacing = Pacing { rate, is_hot };
    let (load, latencies_ns, session) =
        (checked_load(&rows, id_stride, window, seconds)?, &mut *latencies_ns, &session.0);
    py.detach(|| load::session::run(&session.handle.link, session.slot, &load, pacing, latencies_ns))
        .map(totals)
        .map_err(raise)
}

#[pyfunction]
pub(super) fn load_link(
    py: Python,
    sessions: Vec<PyRef<Session>>,
    rows: Buffer<CommandRow>,
    id_stride: u64,
    window: u32,
    seconds: f64,
    mut latencies_ns: BufferMut<u32>,
) -> PyResult<Totals> {
    let handle = sessions.first().map(|first| &first.0.handle);
    let handle = handle.filter(|handle| sessions.iter().all(|session| Arc::ptr_eq(handle, &session.0.handle)));
    let link = &handle
        .ok_or_else(|| PyValueError::new_err("a load needs at least one session, and all must share a link"))?
        .link;
    let slots: Vec<_> = sessions.iter().map(|session| session.0.slot).collect();
    let (load, latencies_ns) = (checked_load(&rows, id_stride, window, seconds)?, &mut *latencies_ns);
    py.detach(|| load::link::run(link, &slots, &load, latencies_ns)).map(totals).map_err(raise)
}
