//! `seriatim._core.book_history`: queue positions and depth, observed while a replica executes blocks.

use super::buffer::{Buffer, Plain, row_bytes};
use super::call::lock;
use super::engine::class::Rows;
use super::replica::ReplicaHandle;
use crate::sequencer::replica::apply_block;
use dataset::depth_samples::{DepthRow, DepthSampler};
use dataset::queue_watch::{QueueRow, QueueWatch};
use pyo3::prelude::*;
use sequencer::log::block::{SealedBlock, split};
use std::sync::Mutex;

// SAFETY: a `repr(C)` struct of integers without padding.
unsafe impl Plain for QueueRow {}
// SAFETY: a `repr(C)` struct of integers without padding.
unsafe impl Plain for DepthRow {}

#[pyclass(frozen, name = "QueueWatch", module = "seriatim._core.book_history")]
pub struct QueueWatchHandle(Mutex<QueueWatch>);

#[pymethods]
impl QueueWatchHandle {
    #[new]
    fn new(order_ids: Vec<u64>) -> Self {
        Self(Mutex::new(QueueWatch::new(order_ids.into_iter().collect())))
    }

    fn apply<'py>(&self, py: Python<'py>, replica: &ReplicaHandle, blocks: Buffer<'_, u8>) -> Rows<'py> {
        let blocks = &*blocks;
        let rows = replica.call(py, |replica| {
            let (mut watch, mut rows) = (lock(&self.0), Vec::new());
            for block in split(blocks) {
                apply_block(replica, block, |frame, replica| {
                    watch.after_command(frame.seq, frame.time_ns, replica.events(), replica.engine(), &mut rows);
                })?;
            }
            Ok(rows)
        })?;
        Ok(row_bytes(py, &rows))
    }
}

#[pyclass(frozen, name = "DepthSampler", module = "seriatim._core.book_history")]
pub struct DepthSamplerHandle(Mutex<DepthSampler>);

#[pymethods]
impl DepthSamplerHandle {
    #[new]
    fn new(instrument: u32, depth: usize, times_ns: Vec<i64>) -> Self {
        Self(Mutex::new(DepthSampler::new(instrument, depth, times_ns)))
    }

    fn apply(&self, py: Python<'_>, replica: &ReplicaHandle, blocks: Buffer<'_, u8>) -> PyResult<()> {
        let blocks = &*blocks;
        replica.call(py, |replica| {
            let mut sampler = lock(&self.0);
            for block in split(blocks) {
                // `apply_block` reports an invalid block or frame.
                let frames =
                    SealedBlock::read(block).into_iter().flat_map(|block| block.frames().map_while(Result::ok));
                let mut times_ns = frames.map(|frame| frame.time_ns);
                let mut before_next =
                    |engine: &_| times_ns.next().map(|time_ns| sampler.before_command(time_ns, engine));
                before_next(replica.engine());
                apply_block(replica, block, |_, replica| _ = before_next(replica.engine()))?;
            }
            Ok(())
        })
    }

    fn finish<'py>(&self, py: Python<'py>, replica: &ReplicaHandle) -> Rows<'py> {
        let rows = replica.call(py, |replica| {
            let mut sampler = lock(&self.0);
            sampler.before_command(i64::MAX, replica.engine());
            Ok(std::mem::take(&mut sampler.rows))
        })?;
        Ok(row_bytes(py, &rows))
    }
}

#[pymodule(submodule)]
pub mod book_history {
    #[pymodule_export]
    use super::{DepthSamplerHandle, QueueWatchHandle};
}
