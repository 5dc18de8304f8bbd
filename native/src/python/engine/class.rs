//! The class `Engine`. After a panic, every call raises `EngineFault`.

use super::settings::{Keywords, settings_keywords};
use crate::python::buffer::{Buffer, BufferMut, Plain, row_bytes};
use crate::python::call::catch_panic;
use engine::command::{Command, Decimal, Instrument, Side};
use engine::executor::Executor;
use engine::rows::LiveOrderRow;
use engine::rows::{CommandRow, EventRow};
use engine::{Engine, QueuePosition, QueuedOrder, UserName, limits};
use load::engine_timing::{measure, measure_arrays};
use pyo3::exceptions::PyOverflowError;
use pyo3::import_exception;
use pyo3::prelude::*;
use pyo3::types::PyByteArray;
use recorder::instrument_rows::{InstrumentRow, LinkedRow, RowWithMinimums};
use sequencer_io::secret::secret;
use std::sync::{Mutex, PoisonError};

import_exception!(seriatim.engine.errors, EngineFault);
import_exception!(seriatim.engine.errors, SnapshotError);

/// The bytes of rows, for `numpy.frombuffer`.
pub type Rows<'py> = PyResult<Bound<'py, PyByteArray>>;

// SAFETY: a `repr(C)` struct of numbers without padding.
unsafe impl Plain for InstrumentRow {}
// SAFETY: a `repr(C)` struct of numbers without padding.
unsafe impl Plain for LinkedRow {}
// SAFETY: a `repr(C)` struct of numbers without padding.
unsafe impl Plain for RowWithMinimums {}
// SAFETY: a `repr(C)` struct of numbers without padding.
unsafe impl Plain for LiveOrderRow {}
// SAFETY: an array has no padding of its own.
unsafe impl<const N: usize> Plain for [u64; N] {}

/// Returns the best levels of one side as `LEVEL` rows.
pub fn level_rows(engine: &Engine, instrument: u32, side: u8, depth: usize) -> Vec<[u64; 3]> {
    let levels = engine.levels(instrument, Side::from(side), depth);
    levels.map(|(price, quantity, orders)| [price as u64, quantity as u64, orders.into()]).collect()
}

/// Holds the executor, or the message of the panic that ended it, so that a half-updated book is never used.
#[pyclass(frozen, name = "Engine", module = "seriatim._core.engine")]
pub struct EngineHandle(Mutex<Result<Executor, String>>);

impl EngineHandle {
    fn of(mut engine: Engine) -> Self {
        engine.set_hash_secret(secret());
        Self(Mutex::new(Ok(Executor::new(engine))))
    }

    fn guarded<T>(&self, call: impl FnOnce(&mut Executor) -> T) -> Result<T, String> {
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let executor = state.as_mut().map_err(|fault| fault.clone())?;
        let result = catch_panic(|| Ok(call(executor))).map_err(|panic| panic.message);
        result.inspect_err(|fault| *state = Err(fault.clone()))
    }

    fn call<T: Send>(&self, py: Python<'_>, call: impl FnOnce(&mut Executor) -> T + Send) -> PyResult<T> {
        py.detach(|| self.guarded(call)).map_err(EngineFault::new_err)
    }

    fn rows<'py, T: Plain + Send>(
        &self,
        py: Python<'py>,
        call: impl FnOnce(&mut Executor) -> Vec<T> + Send,
    ) -> Rows<'py> {
        Ok(row_bytes(py, &self.call(py, call)?))
    }
}

#[pymethods]
impl EngineHandle {
    #[new]
    fn new(py: Python<'_>, orders_max: u32) -> PyResult<Self> {
        if orders_max > limits::ORDERS_MAX {
            let message = format!("an engine holds at most {} live orders, not {orders_max}", limits::ORDERS_MAX);
            return Err(EngineFault::new_err(message));
        }
        Ok(py.detach(|| Self::of(Engine::with_orders_max(orders_max))))
    }

    #[staticmethod]
    fn load(py: Python<'_>, snapshot: Buffer<'_, u8>) -> PyResult<Self> {
        let snapshot = &*snapshot;
        let loaded = py.detach(|| catch_panic(|| Ok(Self::of(Engine::load(snapshot)?))));
        loaded.map_err(|error| SnapshotError::new_err(error.message))
    }

    fn snapshot(&self, py: Python<'_>) -> PyResult<Vec<u8>> {
        self.call(py, |executor| executor.engine.snapshot())
    }

    fn settings<'py>(&self, py: Python<'py>) -> Keywords<'py> {
        settings_keywords(py, &self.call(py, |executor| executor.engine.settings())?)
    }

    fn funds(&self, py: Python<'_>) -> PyResult<Vec<u8>> {
        let mut body = Vec::new();
        self.call(py, |executor| executor.engine.write_funds(None, &mut body))?;
        Ok(body)
    }

    fn funds_digest(&self, py: Python<'_>) -> PyResult<Option<u64>> {
        self.call(py, |executor| executor.engine.funds_digest())
    }

    fn preallocate(&self, py: Python<'_>, orders: u32) -> PyResult<bool> {
        self.call(py, |executor| executor.engine.preallocate(orders).is_ok())
    }

    fn set_logic_version(&self, py: Python<'_>, version: u32) -> PyResult<bool> {
        self.call(py, |executor| executor.engine.set_logic_version(version))
    }

    fn cancel_uncovered_orders<'py>(&self, py: Python<'py>) -> Rows<'py> {
        self.rows(py, |executor| executor.events_of(|engine, events| engine.cancel_uncovered_orders(events)))
    }

    fn limit_wallets(&self, py: Python<'_>, wallets_max: usize) -> PyResult<()> {
        self.call(py, |executor| executor.engine.limit_wallets(wallets_max))
    }

    fn skip_ids(&self, py: Python<'_>, last: u64) -> PyResult<bool> {
        self.call(py, |executor| executor.engine.skip_ids(last))
    }

    fn set_time(&self, py: Python<'_>, time_ns: i64) -> PyResult<()> {
        self.call(py, |executor| executor.engine.set_time(time_ns))
    }

    fn session_opened(&self, py: Python<'_>, session: u32, user: UserName) -> PyResult<()> {
        self.call(py, |executor| executor.engine.session_opened(session, user))
    }

    fn assign(&self, py: Python<'_>, kind: u8, first: u32, last: u32, user: UserName) -> PyResult<bool> {
        self.call(py, |executor| executor.engine.assign(kind.into(), first, last, user))
    }

    fn set_tenant(
        &self,
        py: Python<'_>,
        session: u32,
        tenant: UserName,
        #[pyo3(from_py_with = flag)] inherits: bool,
    ) -> PyResult<bool> {
        self.call(py, |executor| executor.engine.set_tenant(session, tenant, inherits))
    }

    fn bind_user(&self, py: Python<'_>, user: UserName, secret: [u8; 16]) -> PyResult<()> {
        self.call(py, |executor| executor.engine.bind_user(user, secret))
    }

    fn set_listed(&self, py: Python<'_>, user: UserName, #[pyo3(from_py_with = flag)] listed: bool) -> PyResult<bool> {
        self.call(py, |executor| executor.engine.set_listed(user, listed))
    }

    fn apply(
        &self,
        py: Python<'_>,
        commands: Buffer<'_, CommandRow>,
        times_ns: Option<Buffer<'_, i64>>,
        first: u64,
        mut events: BufferMut<'_, EventRow>,
    ) -> PyResult<(usize, usize)> {
        let (commands, times_ns, events) = (&*commands, times_ns.as_deref(), &mut *events);
        self.call(py, |executor| match times_ns {
            None => executor.apply(commands, first, events),
            Some(times_ns) => executor.apply_timed(commands, times_ns, first, events),
        })
    }

    fn execute<'py>(&self, py: Python<'py>, session: u32, body: Buffer<'_, u8>) -> Rows<'py> {
        let body = &*body;
        self.rows(py, |executor| executor.events_of(|engine, events| engine.execute(session, body, events)))
    }

    fn define<'py>(
        &self,
        py: Python<'py>,
        session: u32,
        instrument: u32,
        symbol: [u8; 16],
        tick_size: (i64, i8),
        lot_size: (i64, i8),
    ) -> Rows<'py> {
        let [tick_size, lot_size] = [tick_size, lot_size].map(|(mantissa, exponent)| Decimal { mantissa, exponent });
        let command = Command::DefineInstrument(Instrument { id: instrument, symbol, tick_size, lot_size });
        self.rows(py, |executor| executor.events_of(|engine, events| engine.apply(session, &command, events)))
    }

    fn tick<'py>(&self, py: Python<'py>) -> Rows<'py> {
        self.rows(py, |executor| executor.events_of(|engine, events| engine.tick(events)))
    }

    fn session_closed<'py>(&self, py: Python<'py>, session: u32, end: u8) -> Rows<'py> {
        self.rows(py, |executor| {
            executor.events_of(|engine, events| engine.session_closed(session, end.into(), events))
        })
    }

    fn next_due(&self, py: Python<'_>) -> PyResult<Option<i64>> {
        self.call(py, |executor| executor.engine.next_due())
    }

    fn outcome_hash(&self, py: Python<'_>) -> PyResult<u64> {
        self.call(py, |executor| executor.engine.outcome_hash())
    }

    fn live_orders(&self, py: Python<'_>) -> PyResult<u64> {
        self.call(py, |executor| executor.engine.live_orders())
    }

    fn last_order_id(&self, py: Python<'_>) -> PyResult<u64> {
        self.call(py, |executor| executor.engine.last_order_id())
    }

    fn instrument<'py>(&self, py: Python<'py>, instrument: u32) -> Rows<'py> {
        self.rows(py, |executor| Vec::from_iter(executor.engine.instrument(instrument).map(InstrumentRow::from)))
    }

    fn levels<'py>(&self, py: Python<'py>, instrument: u32, side: u8, depth: usize) -> Rows<'py> {
        self.rows(py, |executor| level_rows(&executor.engine, instrument, side, depth))
    }

    fn orders<'py>(&self, py: Python<'py>, session: u32) -> Rows<'py> {
        self.rows(py, |executor| executor.engine.live_orders_of(session).map(LiveOrderRow::from).collect())
    }

    fn queue<'py>(&self, py: Python<'py>, instrument: u32, side: u8, price: i64) -> Rows<'py> {
        let row = |QueuedOrder { order_id, cl_ord_id, leaves, session, account }| QueuedRow {
            order_id,
            cl_ord_id,
            leaves,
            session,
            account,
        };
        self.rows(py, |executor| executor.engine.queue(instrument, side.into(), price).map(row).collect())
    }

    fn queue_position(&self, py: Python<'_>, session: u32, cl_ord_id: u64) -> PyResult<Option<QueueFields>> {
        let found = self.call(py, |executor| executor.engine.queue_position(session, cl_ord_id))?;
        Ok(found.map(|QueuePosition { instrument, side, price, leaves, orders_ahead, quantity_ahead }| {
            (instrument, side as u8, price, leaves, orders_ahead, quantity_ahead)
        }))
    }

    fn indicative(&self, py: Python<'_>, instrument: u32) -> PyResult<Option<(i64, i64, i64)>> {
        let found = self.call(py, |executor| executor.engine.indicative(instrument))?;
        Ok(found.map(|uncross| (uncross.price, uncross.volume, uncross.surplus)))
    }

    fn measure(
        &self,
        py: Python<'_>,
        commands: Buffer<'_, CommandRow>,
        mut each_ns: Option<BufferMut<'_, u32>>,
    ) -> PyResult<(u64, usize)> {
        let (commands, each_ns) = (&*commands, each_ns.as_deref_mut());
        self.call(py, |executor| measure(executor, commands, each_ns))
    }

    fn measure_arrays(
        &self,
        py: Python<'_>,
        commands: Buffer<'_, CommandRow>,
        array_length: usize,
        mut events: BufferMut<'_, EventRow>,
    ) -> PyResult<u64> {
        let (commands, events) = (&*commands, &mut *events);
        self.call(py, |executor| measure_arrays(executor, commands, array_length, events))
    }
}

/// The fields of `seriatim.engine.QueuePosition`.
type QueueFields = (u32, u8, i64, i64, u32, i64);

/// A `QUEUED` row.
#[derive(Clone, Copy)]
#[repr(C)]
struct QueuedRow {
    order_id: u64,
    cl_ord_id: u64,
    leaves: i64,
    session: u32,
    account: u32,
}

// SAFETY: a `repr(C)` struct of integers without padding.
unsafe impl Plain for QueuedRow {}

/// Extracts a bool, or the integer 0 or 1.
pub fn flag(value: &Bound<'_, PyAny>) -> PyResult<bool> {
    value.extract().or_else(|_| match value.extract::<u8>()? {
        number @ 0..=1 => Ok(number == 1),
        number => Err(PyOverflowError::new_err(format!("expected True or False, not {number}"))),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_becomes_a_fault_that_every_later_call_reports() {
        let engine = EngineHandle::of(Engine::new());
        let fault = Err("the book is torn".to_owned());
        assert_eq!(engine.guarded(|_| panic!("the book is torn")), fault);
        assert_eq!(engine.guarded(|_| 7), fault);
    }

    #[test]
    fn an_engine_has_a_hash_secret() {
        assert_eq!(EngineHandle::of(Engine::new()).guarded(|executor| executor.engine.has_hash_secret()), Ok(true));
    }
}
