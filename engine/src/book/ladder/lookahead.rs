//! Speculative ladder lookups for the prefetcher. Any level or leaf number passed in may be stale or `NONE`.

use super::{Ladders, leaf_cache_index, opposite};
use crate::collections::NONE;
use prefetch::prefetch;

impl Ladders {
    #[inline]
    pub fn prefetch(&self, level: u32) {
        self.levels.get(level as usize).inspect(|level| prefetch(*level));
    }

    /// Prefetches a ladder and its opposite, which may be in different cache lines.
    #[inline]
    pub fn prefetch_ladder(&self, ladder: u32) {
        prefetch(&self.ladders[ladder as usize]);
        prefetch(&self.ladders[opposite(ladder) as usize]);
    }

    /// Prefetches a level's ladder and leaf, which are updated when the level is removed.
    #[inline]
    pub fn prefetch_parents(&self, level: u32) {
        if let Some(level) = self.levels.get(level as usize) {
            prefetch(&self.ladders[level.ladder() as usize]);
            self.nodes.prefetch(level.leaf);
        }
    }

    /// Returns the first order of a level, or `NONE`.
    #[inline]
    pub fn first(&self, level: u32) -> u32 {
        self.levels.get(level as usize).map_or(NONE, |level| level.head)
    }

    /// Returns the last order of a level, or `NONE`.
    #[inline]
    pub fn last(&self, level: u32) -> u32 {
        self.levels.get(level as usize).map_or(NONE, |level| level.tail)
    }

    /// Prefetches the leaf that [`Ladders::recent_leaf`] checks.
    #[inline]
    pub fn prefetch_recent_leaf(&self, ladder: u32, key: u64) {
        self.nodes.prefetch(self.ladders[ladder as usize].leaves[leaf_cache_index(key)]);
    }

    /// Returns the leaf of `key` if it was used recently, otherwise `NONE`.
    #[inline]
    pub fn recent_leaf(&self, ladder: u32, key: u64) -> u32 {
        let leaf = self.ladders[ladder as usize].leaves[leaf_cache_index(key)];
        if self.nodes.is_leaf_of(leaf, key) { leaf } else { NONE }
    }

    /// Prefetches a leaf's link for `key`.
    #[inline]
    pub fn prefetch_link(&self, leaf: u32, key: u64) {
        self.nodes.prefetch_link(leaf, key);
    }

    /// Returns the level of `key` in `leaf`, or `NONE`.
    #[inline]
    pub fn in_leaf(&self, leaf: u32, key: u64) -> u32 {
        if leaf == NONE { NONE } else { self.nodes.value(leaf, key).unwrap_or(NONE) }
    }
}
