//! `seriatim._core.ledger`: the ledger of orders and positions, and the checkpoints of its sessions.

use super::buffer::{Buffer, Plain, bytes_of, row_bytes, slice_bytes};
use super::call::{ForkAwareMutex, detached, lock};
use super::engine::class::Rows;
use super::engine::order_state::OrderStateRow;
use super::replica::{ReplicaHandle, last_event};
use engine::order_state::Order;
use engine::rows::EventRow;
use engine::rows::LiveOrderRow;
use pyo3::prelude::*;
use pyo3::types::PyByteArray;
use recorder::checkpoint::LiveOrder;
use recorder::ledger::{Ledger, Record};
use recorder_io::FixLedger;
use recorder_io::forked::{IN_PLACE_ENTRIES_MAX, Job};
use recorder_io::gateway_sessions::{self, FixSessionRow};
use sequencer::replica::Replica;
use sequencer::replica::snapshot::ClusterId;
use sequencer::session::users::UserName;
use sequencer_io::replica::loaded_with_ledger;
use sequencer_io::secret::secret;
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};

// SAFETY: a `repr(C)` struct of integers without padding.
unsafe impl Plain for FixSessionRow {}

/// Session, account and instrument.
type PositionKey = (u32, u32, u32);

/// A `VENUE_ORDER` row.
#[derive(Clone, Copy)]
#[repr(C)]
struct VenueOrderRow {
    state: OrderStateRow,
    seq: u64,
    time_ns: i64,
    session: u32,
    instrument: u32,
    account: u32,
    side: u8,
    ord_type: u8,
    time_in_force: u8,
    reserved: u8,
}

// SAFETY: a `repr(C)` struct of integers without padding.
unsafe impl Plain for VenueOrderRow {}

impl VenueOrderRow {
    fn of((session, order): (u32, &LiveOrder)) -> Self {
        let (seq, time_ns, state) = (order.seq, order.time_ns, OrderStateRow::of(&order.now));
        let Order { instrument, account, side, ord_type, time_in_force, .. } = order.now;
        Self { state, seq, time_ns, session, instrument, account, side, ord_type, time_in_force, reserved: 0 }
    }
}

/// Returns the average price of an order with fills; NaN if it predates the ledger, which may have missed some.
fn average_price(order: Option<&LiveOrder>) -> f64 {
    match order.filter(|order| order.seq > 0).map(|order| order.now) {
        Some(now) if now.traded > 0 => now.value as f64 / now.traded as f64,
        Some(_) => 0.0,
        None => f64::NAN,
    }
}

#[pyclass(frozen, name = "Ledger", module = "seriatim._core.ledger")]
pub struct LedgerHandle(pub ForkAwareMutex<FixLedger>);

impl LedgerHandle {
    fn decoded(bytes: &[u8]) -> Option<Self> {
        Ledger::decode(bytes, secret()).map(|ledger| Self(ForkAwareMutex::new(ledger)))
    }

    pub fn mutex(&self, py: Python<'_>) -> PyResult<&Mutex<FixLedger>> {
        self.0.get(py)
    }

    pub fn lock(&self) -> MutexGuard<'_, FixLedger> {
        self.0.lock()
    }

    /// Runs `call` without the GIL.
    fn call<T: Send>(&self, py: Python<'_>, call: impl FnOnce(&mut FixLedger) -> T + Send) -> PyResult<T> {
        let ledger = self.0.get(py)?;
        detached(py, || Ok(call(&mut lock(ledger))))
    }

    pub fn call_with<T: Send>(
        &self,
        py: Python<'_>,
        replica: &ReplicaHandle,
        call: impl FnOnce(&mut FixLedger, &Replica) -> T + Send,
    ) -> PyResult<T> {
        let ledger = self.0.get(py)?;
        replica.call(py, |replica| Ok(call(&mut lock(ledger), replica)))
    }
}

#[pymethods]
impl LedgerHandle {
    #[new]
    fn new() -> Self {
        Self(ForkAwareMutex::new(Ledger::new(secret())))
    }

    #[staticmethod]
    fn decode(py: Python<'_>, data: Buffer<'_, u8>) -> PyResult<Option<Self>> {
        let data = &*data;
        detached(py, || Ok(Self::decoded(data)))
    }

    #[staticmethod]
    fn load(
        py: Python<'_>,
        snapshot: Buffer<'_, u8>,
        cluster_id: ClusterId,
    ) -> PyResult<(ReplicaHandle, Option<Self>)> {
        let snapshot = &*snapshot;
        detached(py, || {
            let (replica, ledger) = loaded_with_ledger(snapshot, &cluster_id)?;
            Ok((ReplicaHandle::of(replica), ledger.and_then(Self::decoded)))
        })
    }

    fn save(&self, py: Python<'_>, replica: &ReplicaHandle, cluster_id: ClusterId) -> PyResult<Vec<u8>> {
        self.call_with(py, replica, |ledger, replica| {
            ledger.prune(replica);
            replica.save_with_ledger(&cluster_id, Some(&ledger.encode(true)))
        })
    }

    fn comparable(&self, py: Python<'_>, replica: &ReplicaHandle) -> PyResult<Vec<u8>> {
        self.call_with(py, replica, |ledger, replica| {
            ledger.prune(replica);
            ledger.comparable()
        })
    }

    fn apply(
        &self,
        py: Python<'_>,
        rows: Buffer<'_, EventRow>,
        eventless: Vec<(u64, u32, u64)>,
        commands: Buffer<'_, u8>,
        epoch: u32,
        replica: Option<&ReplicaHandle>,
    ) -> PyResult<()> {
        let record = Record { rows: &rows, eventless: &eventless, commands: &commands, epoch };
        match replica {
            Some(replica) => self.call_with(py, replica, |ledger, replica| ledger.apply(record, Some(replica))),
            None => self.call(py, |ledger| ledger.apply(record, None)),
        }
    }

    fn fill_gap(&self, py: Python<'_>, replica: &ReplicaHandle) -> PyResult<()> {
        self.call_with(py, replica, Ledger::fill_gap)
    }

    fn is_partial(&self, py: Python<'_>) -> PyResult<bool> {
        self.call(py, |ledger| ledger.is_partial())
    }

    fn day_volumes(&self, py: Python<'_>) -> PyResult<Option<BTreeMap<u32, (i64, u64)>>> {
        self.call(py, |ledger| {
            Some(ledger.day_volumes()?.iter().map(|(id, day)| (id, (day.lots, day.trades))).collect())
        })
    }

    fn checkpoint(&self, py: Python<'_>, session: u32) -> PyResult<Vec<u8>> {
        self.call(py, |ledger| ledger.checkpoint(session))
    }

    fn checkpoint_up_to(
        &self,
        py: Python<'_>,
        replica: &ReplicaHandle,
        session: u32,
        event: u64,
    ) -> PyResult<Option<(u64, Vec<u8>)>> {
        let (last_event, data) = replica.read_large(py, |_| {
            let ledger = self.lock();
            match ledger.last_event(session) {
                last if last > event => (None, Job::Done(vec![Vec::new()])),
                last => (Some(last), replica.job(ledger.order_count(session), |out| *out = ledger.checkpoint(session))),
            }
        })?;
        Ok(last_event.map(|event| (event, data)))
    }

    fn has_large_checkpoints_due(&self, py: Python<'_>) -> PyResult<bool> {
        self.call(py, |ledger| ledger.orders_due() > IN_PLACE_ENTRIES_MAX)
    }

    fn schedule_checkpoints(&self, py: Python<'_>, stored: Vec<(u32, u64, usize)>) -> PyResult<()> {
        self.call(py, |ledger| {
            stored.into_iter().for_each(|(id, event, size)| ledger.schedule_checkpoint(id, event, size))
        })
    }

    fn unconfirmed(&self, py: Python<'_>, replica: &ReplicaHandle) -> PyResult<Vec<(u32, String, u64, i64)>> {
        self.call_with(py, replica, |ledger, replica| gateway_sessions::unconfirmed(ledger, replica))
    }

    fn gateway_sessions<'py>(
        &self,
        py: Python<'py>,
        replica: &ReplicaHandle,
        user: UserName,
        is_gateway: bool,
        prefixes: &[u8],
    ) -> Rows<'py> {
        let prefixes = Vec::from_iter(prefixes.split(|byte| *byte == b'\n'));
        let ((), rows) = replica.read_large(py, |state| {
            let (ledger, ids) = (self.lock(), state.sessions().find_named(&prefixes));
            let rows = || gateway_sessions::rows(&ledger, state, user, is_gateway, ids.iter().copied());
            ((), replica.job(ids.len(), |out| out.extend(slice_bytes(&rows()))))
        })?;
        Ok(row_bytes(py, &rows))
    }

    fn orders<'py>(&self, py: Python<'py>) -> Rows<'py> {
        Ok(row_bytes(py, &self.call(py, |ledger| Vec::from_iter(ledger.orders().map(VenueOrderRow::of)))?))
    }

    fn orders_of<'py>(
        &self,
        py: Python<'py>,
        replica: &ReplicaHandle,
        session: u32,
    ) -> PyResult<(Bound<'py, PyByteArray>, u64)> {
        let (last_event, rows) = replica.read_large(py, |state| {
            let ledger = self.lock();
            let job = replica.job(ledger.order_count(session), |out| {
                for mut row in state.engine().live_orders_of(session).map(LiveOrderRow::from) {
                    if row.filled > 0 {
                        row.average_price = average_price(ledger.order(session, row.order_id));
                    }
                    out.extend(bytes_of(&row));
                }
            });
            (last_event(state, session), job)
        })?;
        Ok((row_bytes(py, &rows), last_event))
    }

    fn trade_accounts(&self, py: Python<'_>) -> PyResult<Vec<(u64, u32, u32)>> {
        self.call(py, |ledger| ledger.trade_accounts().collect())
    }

    fn positions(&self, py: Python<'_>) -> PyResult<Vec<(PositionKey, i128)>> {
        self.call(py, |ledger| {
            ledger.positions().map(|(session, held)| ((session, held.account, held.instrument), held.lots)).collect()
        })
    }
}

#[pymodule(submodule)]
pub mod ledger {
    #[pymodule_export]
    use super::LedgerHandle;

    #[pymodule_export]
    const SNAPSHOT_LOGIC_VERSION_MIN: u32 = engine::logic::GENERATIONS;

    #[pyo3::pyfunction]
    fn without_position_fees(checkpoint: Vec<u8>) -> Vec<u8> {
        recorder::holdings::Holdings::without_position_fees(&checkpoint).unwrap_or(checkpoint)
    }
}
