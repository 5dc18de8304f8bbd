//! The published blocks that a member has in memory anyway, so that its checkpoints need not read them from the file.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};

/// Stored blocks with their indices, oldest first. The disk thread adds them, and checkpoints release them.
#[derive(Default)]
pub struct RetainedBlocks(Mutex<VecDeque<(u64, Arc<[u8]>)>>);

impl RetainedBlocks {
    /// Adds the next block, before it is published.
    pub fn push(&self, index: u64, block: Arc<[u8]>) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push_back((index, block));
    }

    /// Takes this block, and drops all earlier ones. After a failed commit the file must supply it.
    pub(crate) fn take(&self, index: u64) -> Option<Arc<[u8]>> {
        let mut blocks = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let count = blocks.partition_point(|(retained, _)| *retained <= index);
        blocks.drain(..count).next_back().filter(|(retained, _)| *retained == index).map(|(_, block)| block)
    }
}
