//! `seriatim._core.comparison`: rewrites a log to omit one command, and compares two logs.

use super::buffer::{Buffer, BufferMut, row_bytes};
use super::call::detached;
use super::engine::class::Rows;
use super::replica::ReplicaHandle;
use dataset::comparison::{Comparison, DifferenceKind, Relation};
use dataset::omission::Omission;
use engine::rows::EventRow;
use pyo3::prelude::*;
use sequencer::log::block::{HeaderHash, split};
use sequencer_io::error::{Code, Error};

/// Instrument, orders, cancels, trades, volume, value, and the lowest, highest and last price.
type TotalsFields = (u32, u64, u64, u64, i128, i128, Option<[i64; 3]>);

#[pyclass(name = "Omission", module = "seriatim._core.comparison")]
pub struct OmissionHandle(Omission);

#[pymethods]
impl OmissionHandle {
    #[new]
    fn new(
        py: Python<'_>,
        original: &ReplicaHandle,
        altered: &ReplicaHandle,
        refusal: Option<(u64, usize, usize)>,
    ) -> PyResult<Self> {
        let refusal = refusal.map(|(seq, offset, size)| (seq, offset..offset + size));
        Ok(Self(Omission::new(original.take(py)?, altered.take(py)?, refusal)))
    }

    fn rewrite(&mut self, py: Python<'_>, mut blocks: BufferMut<'_, u8>) -> PyResult<HeaderHash> {
        let (mut rest, omission) = (&mut *blocks, &mut self.0);
        detached(py, move || {
            loop {
                let length = split(rest).next().map_or(0, <[u8]>::len);
                let (block, later) = rest.split_at_mut(length);
                let hash = omission.rewrite(block).map_err(|error| Error::bad_block(omission.original(), error))?;
                if later.is_empty() {
                    return Ok(hash);
                }
                rest = later;
            }
        })
    }
}

#[pyclass(name = "Comparison", module = "seriatim._core.comparison")]
pub struct ComparisonHandle(Comparison);

#[pymethods]
impl ComparisonHandle {
    #[new]
    #[pyo3(signature = (*, are_copies))]
    fn new(are_copies: bool) -> Self {
        Self(Comparison::new(if are_copies { Relation::Copies } else { Relation::Separate }))
    }

    fn lagging(&self) -> Option<usize> {
        self.0.lagging()
    }

    fn feed(
        &mut self,
        py: Python<'_>,
        side: usize,
        blocks: Buffer<'_, u8>,
        events: Buffer<'_, EventRow>,
        first_seq: u64,
    ) -> PyResult<()> {
        let (blocks, events) = (&*blocks, &*events);
        let bad_block = |error| Error::new(Code::BadBlock, format!("a block cannot be compared: {error:?}"));
        detached(py, || self.0.feed(side, blocks, events, first_seq).map_err(bad_block))
    }

    fn end(&mut self, side: usize) {
        self.0.end(side);
    }

    fn first_difference(&self) -> Option<(&'static str, Option<u64>, Option<u64>)> {
        let difference = self.0.first_difference()?;
        let kind = match difference.kind {
            DifferenceKind::Command => "command",
            DifferenceKind::Events => "events",
            DifferenceKind::End => "end",
        };
        Some((kind, difference.seqs[0], difference.seqs[1]))
    }

    fn take_own_trades<'py>(&mut self, py: Python<'py>, side: usize) -> Rows<'py> {
        Ok(row_bytes(py, &detached(py, || Ok(self.0.take_own_trades(side)))?))
    }

    fn totals(&self, side: usize) -> (u64, Vec<TotalsFields>) {
        let log = self.0.log(side);
        let totals = log.totals.by_instrument();
        let rows =
            totals.iter().map(|(id, it)| (*id, it.orders, it.cancels, it.trades, it.volume, it.value, it.prices));
        (log.rejects, rows.collect())
    }
}

#[pymodule(submodule)]
pub mod comparison {
    #[pymodule_export]
    use super::{ComparisonHandle, OmissionHandle};
}
