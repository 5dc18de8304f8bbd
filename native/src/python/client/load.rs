//! The load generators of the benchmarks.

use super::session::Session;
use super::{nanoseconds, raise};
use crate::python::buffer::{Buffer, BufferMut};
use ::client::link::Slot;
use client_io::shared::SharedLink;
use engine::rows::CommandRow;
use load::messages::MessagePool;
use load::paced::{Progress, Samples, Schedule};
use load::session::{Limits, Load, LoadResult, Pacing};
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use std::num::NonZeroU32;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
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
#[expect(clippy::too_many_arguments, reason = "mirrors the Python signature")]
pub(super) fn load_messages(
    py: Python,
    session: &Session,
    mut bodies: BufferMut<u8>,
    body_bytes: usize,
    window: NonZeroU32,
    seconds: f64,
    count_max: u64,
    mut latencies_ns: BufferMut<u32>,
) -> PyResult<Totals> {
    let pool = MessagePool::new(&mut bodies, body_bytes).filter(|_| !latencies_ns.is_empty());
    let pool = pool.ok_or_else(|| PyValueError::new_err("a load needs whole messages, and space for a latency"))?;
    let duration = Duration::from_nanos(nanoseconds(seconds) as u64);
    let limits = Limits { window: window.get().into(), duration, count_max };
    let (pacing, latencies_ns, session) = (Pacing { rate: None, is_hot: false }, &mut *latencies_ns, &session.0);
    py.detach(|| load::session::run_commands(&session.handle.link, session.slot, pool, limits, pacing, latencies_ns))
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
    let (link, slots) = shared_link(&sessions)?;
    let (load, latencies_ns) = (checked_load(&rows, id_stride, window, seconds)?, &mut *latencies_ns);
    py.detach(|| load::link::run(&link, &slots, &load, latencies_ns)).map(totals).map_err(raise)
}

fn shared_link(sessions: &[PyRef<Session>]) -> PyResult<(SharedLink, Vec<Slot>)> {
    let handle = sessions.first().map(|first| &first.0.handle);
    let handle = handle.filter(|handle| sessions.iter().all(|session| Arc::ptr_eq(handle, &session.0.handle)));
    let link = &handle
        .ok_or_else(|| PyValueError::new_err("a load needs at least one session, and all must share a link"))?
        .link;
    let slots: Vec<_> = sessions.iter().map(|session| session.0.slot).collect();
    Ok((link.clone(), slots))
}

/// One open-loop load, which other threads may watch and stop.
#[pyclass(frozen, module = "seriatim._core.client")]
pub struct PacedLoad(Progress);

#[pymethods]
impl PacedLoad {
    #[new]
    fn new() -> Self {
        Self(Progress::default())
    }

    #[getter]
    fn acked(&self) -> u64 {
        self.0.acked.load(Relaxed)
    }

    fn stop(&self) {
        self.0.is_stopped.store(true, Relaxed);
    }

    #[expect(clippy::too_many_arguments, reason = "mirrors the Python signature")]
    fn run(
        &self,
        py: Python,
        sessions: Vec<PyRef<Session>>,
        rows: Buffer<CommandRow>,
        id_stride: u64,
        first: u64,
        count: u64,
        rate: NonZeroU32,
        start_ns: i64,
        mut seqs: BufferMut<u64>,
        mut acked_ns: BufferMut<u64>,
    ) -> PyResult<(u64, u64, Vec<u64>)> {
        let (link, slots) = shared_link(&sessions)?;
        if rows.is_empty() || rows.iter().any(|row| row.session as usize >= slots.len()) {
            return Err(PyValueError::new_err("a load needs commands, and each must name a session by its index"));
        }
        let schedule = Schedule { rows: &rows, id_stride, first, count, rate, start_ns };
        let samples = Samples { seqs: &mut seqs, acked_ns: &mut acked_ns };
        py.detach(|| load::paced::run(&link, &slots, &schedule, samples, &self.0))
            .map(|totals| (totals.sent, totals.last_seq, totals.events))
            .map_err(raise)
    }
}
