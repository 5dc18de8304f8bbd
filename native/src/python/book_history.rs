//! `seriatim._core.book_history`: queue positions and depth, observed while a replica executes blocks.

use super::buffer::{Buffer, Plain, row_bytes};
use super::call::lock;
use super::engine::class::Rows;
use super::replica::ReplicaHandle;
use dataset::depth_samples::{DepthRow, DepthSampler};
use dataset::queue_watch::{QueueRow, QueueWatch};
use pyo3::prelude::*;
use sequencer::log::block::{SealedBlock, split};
use sequencer_io::replica::apply_block;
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
    fn new(instrument: u32, depth: usize, times_ns: Vec<i64>, last_seq: u64, needs_proof: bool) -> Self {
        Self(Mutex::new(DepthSampler::new(instrument, depth, times_ns, last_seq, needs_proof)))
    }

    fn apply(&self, py: Python<'_>, replica: &ReplicaHandle, blocks: Buffer<'_, u8>) -> PyResult<bool> {
        let blocks = &*blocks;
        replica.call(py, |replica| {
            let mut sampler = lock(&self.0);
            for block in split(blocks) {
                // `apply_block` reports an invalid block or frame.
                let mut frames =
                    SealedBlock::read(block).into_iter().flat_map(|block| block.frames().map_while(Result::ok));
                let mut before_next = |sampler: &mut DepthSampler, engine: &_| {
                    frames.next().into_iter().for_each(|next| sampler.before_command(next.seq, next.time_ns, engine));
                };
                before_next(&mut sampler, replica.engine());
                apply_block(replica, block, |frame, replica| {
                    sampler.after_command(frame.time_ns, replica.events());
                    before_next(&mut sampler, replica.engine());
                })?;
            }
            Ok(sampler.is_done())
        })
    }

    fn finish<'py>(&self, py: Python<'py>, replica: &ReplicaHandle) -> Rows<'py> {
        let rows = replica.call(py, |replica| Ok(lock(&self.0).finish(replica.engine())))?;
        Ok(row_bytes(py, &rows))
    }
}

#[pyfunction]
fn book_tag(py: Python<'_>, replica: &ReplicaHandle) -> PyResult<[u8; 16]> {
    replica.call(py, |replica| Ok(dataset::import::log_builder::book_tag(replica)))
}

#[pymodule(submodule)]
pub mod book_history {
    #[pymodule_export]
    use super::{DepthSamplerHandle, QueueWatchHandle, book_tag};
}
