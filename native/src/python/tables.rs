//! `seriatim._core.tables`: a journal's tables, as the buffers of Arrow record batches.

use super::buffer::{Buffer, BufferMut};
use super::call::{ForkAwareMutex, detached, lock};
use super::callback::call_python;
use super::ledger::LedgerHandle;
use super::replica::ReplicaHandle;
use dataset::attribution::{self, OrderEvent};
use dataset::batch::{Batch, Span, Type};
use dataset::scan::Scan;
use pyo3::prelude::*;
use recorder_io::FixLedger;
use sequencer::log::block::split;
use sequencer::replica::Replica;
use sequencer_io::error::{Code, Error};
use sequencer_io::replica::apply_block;

/// The number of rows, the memory, and each column's name, null count and buffers in that memory.
type Exported<'py> = (usize, Bound<'py, PyAny>, Vec<(&'static str, usize, Vec<Span>)>);

/// Moves a batch into memory from `allocate(bytes)`. That memory is Arrow's own, so a consumer's thread can free it
/// without the GIL.
fn export<'py>(batch: &mut Batch, allocate: &Bound<'py, PyAny>) -> PyResult<Exported<'py>> {
    let (rows, memory) = (batch.rows(), call_python(allocate, (batch.size_bytes(),))?);
    let bytes = &mut *memory.extract::<BufferMut<u8>>()?;
    let columns = detached(allocate.py(), || Ok(batch.take(bytes)))?;
    Ok((rows, memory, columns))
}

pub fn from_later_release() -> Error {
    invalid("the event log is from a later release; upgrade this program".into())
}

fn invalid(message: String) -> Error {
    Error::new(Code::InvalidArgument, message)
}

fn new_scan(
    name: &str,
    replica: &mut Replica,
    ledger: Option<&FixLedger>,
    first_seq: u64,
    decimals: u8,
) -> Result<Scan, Error> {
    Scan::new(name, replica, ledger, first_seq, decimals).ok_or_else(|| invalid(format!("there is no table {name}")))
}

#[pyclass(frozen, name = "Scan", module = "seriatim._core.tables")]
pub struct ScanHandle(ForkAwareMutex<Scan>);

#[pymethods]
impl ScanHandle {
    #[new]
    fn new(
        py: Python<'_>,
        name: &str,
        columns: Vec<String>,
        decimals: u8,
        replica: &ReplicaHandle,
        ledger: Option<&LedgerHandle>,
        first_seq: u64,
    ) -> PyResult<Self> {
        let ledger = ledger.map(|ledger| ledger.mutex(py)).transpose()?;
        replica.call(py, |replica| {
            let mut scan = new_scan(name, replica, ledger.map(lock).as_deref(), first_seq, decimals)?;
            scan.batch().map_err(invalid)?.select(&columns);
            Ok(Self(ForkAwareMutex::new(scan)))
        })
    }

    fn apply(&self, py: Python<'_>, replica: &ReplicaHandle, blocks: Buffer<'_, u8>) -> PyResult<usize> {
        let (scan, blocks) = (self.0.get(py)?, &*blocks);
        replica.call(py, |replica| {
            let mut scan = lock(scan);
            for block in split(blocks) {
                apply_block(replica, block, |frame, replica| scan.apply(frame, replica))?;
            }
            Ok(scan.batch().map_err(invalid)?.size_bytes())
        })
    }

    fn add_tenants(&self, py: Python<'_>, later: &ReplicaHandle) -> PyResult<()> {
        let scan = self.0.get(py)?;
        later.call(py, |replica| {
            lock(scan).add_tenants(replica);
            Ok(())
        })
    }

    fn has_unseen_bust(&self, py: Python<'_>) -> PyResult<bool> {
        let scan = self.0.get(py)?;
        detached(py, || Ok(lock(scan).has_unseen_bust))
    }

    fn finish(&self, py: Python<'_>, replica: &ReplicaHandle) -> PyResult<()> {
        let scan = self.0.get(py)?;
        replica.call(py, |replica| {
            let mut scan = lock(scan);
            scan.finish(replica);
            scan.batch().map(drop).map_err(invalid)
        })
    }

    fn take<'py>(&self, py: Python<'py>, allocate: &Bound<'py, PyAny>) -> PyResult<Exported<'py>> {
        let scan = self.0.get(py)?;
        // The lock must not be held while Python runs.
        let mut batch = detached(py, || lock(scan).batch().map(std::mem::take).map_err(invalid))?;
        let exported = export(&mut batch, allocate);
        py.detach(|| lock(scan).restore(batch));
        exported
    }
}

#[pymodule(submodule)]
pub mod tables {
    use super::*;

    #[pymodule_export]
    use super::ScanHandle;

    #[pyfunction]
    fn columns(py: Python<'_>, name: &str) -> PyResult<Vec<(&'static str, &'static str)>> {
        let type_name = |kind| match kind {
            Type::Bool => "bool",
            Type::U32 => "u32",
            Type::U64 => "u64",
            Type::I64 => "i64",
            Type::Time => "time",
            Type::Decimal => "decimal",
            Type::Amount => "amount",
            Type::Text => "text",
            Type::Bytes => "bytes",
        };
        detached(py, || {
            let mut scan = new_scan(name, &mut Replica::default(), None, 1, 0)?;
            Ok(scan.batch().map_err(invalid)?.columns().map(|column| (column.name, type_name(column.kind))).collect())
        })
    }

    #[pyfunction]
    fn has_named_orders(py: Python<'_>, replica: &ReplicaHandle) -> PyResult<bool> {
        replica.call(py, |replica| {
            Ok(replica.sessions().iter().any(|(id, session)| session.name.is_some() && replica.engine().has_orders(id)))
        })
    }

    #[pyfunction]
    fn attribute<'py>(
        attribution: Buffer<'_, u8>,
        seqs: Buffer<'_, u64>,
        events: Buffer<'_, u32>,
        sessions: Buffer<'_, u32>,
        cl_ord_ids: Buffer<'_, u64>,
        allocate: &Bound<'py, PyAny>,
    ) -> PyResult<Exported<'py>> {
        let (bytes, keys, orders) = (&*attribution, seqs.iter().zip(&*events), sessions.iter().zip(&*cl_ord_ids));
        let event = |((&seq, &event), (&session, &cl_ord_id))| OrderEvent { seq, event, session, cl_ord_id };
        let mut batch = detached(allocate.py(), || {
            attribution::attribute(bytes, keys.zip(orders).map(event)).ok_or_else(from_later_release)
        })?;
        export(&mut batch, allocate)
    }
}
