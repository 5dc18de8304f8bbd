//! Traverses several price queues at once. Linked orders are scattered in memory, so interleaving the queues overlaps
//! their cache misses.

use crate::book::books::Books;
use crate::collections::NONE;

/// Queues traversed together: about the number of cache misses that a core can have in flight.
pub(super) const PARALLEL_QUEUES: usize = 16;

impl Books {
    /// Collects the slots in the queues of up to [`PARALLEL_QUEUES`] levels, in priority order. This also brings the
    /// orders into the cache, if they fit.
    pub(super) fn collect_queues(&self, levels: &[u32], queues: &mut [Vec<u32>; PARALLEL_QUEUES]) {
        let mut next = [NONE; PARALLEL_QUEUES];
        for (next, &level) in next.iter_mut().zip(levels) {
            *next = self.ladders[level].head;
        }
        queues.iter_mut().for_each(Vec::clear);
        while next.iter().any(|&slot| slot != NONE) {
            for (next, queue) in next.iter_mut().zip(queues.iter_mut()).filter(|(next, _)| **next != NONE) {
                queue.push(*next);
                *next = self.orders[*next].next;
            }
        }
    }
}
