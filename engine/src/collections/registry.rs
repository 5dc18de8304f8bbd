//! A hash map from keys to dense indexes, with open addressing and linear probing.

/// Value of `Cell::index` that marks an empty cell.
const FREE: u32 = u32::MAX;

/// A key of a [`Registry`].
pub(crate) trait Key: Copy + Default + Eq {
    /// Returns the bits to hash.
    fn bits(self) -> u64;
}

impl Key for u64 {
    #[inline]
    fn bits(self) -> u64 {
        self
    }
}

#[derive(Clone, Copy, Debug)]
struct Cell<K> {
    key: K,
    index: u32,
}

/// Assigns each key an index, counting from 0 in insertion order.
#[derive(Debug)]
pub(crate) struct Registry<K = u64> {
    /// The length is a power of two, and at most half are in use.
    cells: Vec<Cell<K>>,
    used: u32,
}

impl<K: Key> Default for Registry<K> {
    fn default() -> Self {
        Self { cells: vec![Cell { key: K::default(), index: FREE }; 16], used: 0 }
    }
}

impl<K: Key> Registry<K> {
    /// Returns the index of a key.
    #[inline]
    pub fn find(&self, key: K) -> Option<u32> {
        let cell = self.cells[self.cell_of(key)];
        (cell.index != FREE).then_some(cell.index)
    }

    /// Inserts a new key and returns its index.
    pub fn add(&mut self, key: K) -> u32 {
        if self.used as usize * 2 >= self.cells.len() {
            self.grow();
        }
        let position = self.cell_of(key);
        debug_assert!(self.cells[position].index == FREE, "the key is new");
        self.cells[position] = Cell { key, index: self.used };
        self.used += 1;
        self.used - 1
    }

    /// Removes the key `old`, and gives its index to a new key.
    pub fn replace(&mut self, old: K, new: K) {
        let index = self.vacate(old);
        let position = self.cell_of(new);
        self.cells[position] = Cell { key: new, index };
    }

    /// Removes a key, and gives its index to `last`, the key with the highest index, as [`Vec::swap_remove`] does.
    pub fn swap_remove(&mut self, key: K, last: K) {
        let index = self.vacate(key);
        self.used -= 1;
        if key != last {
            let position = self.cell_of(last);
            self.cells[position].index = index;
        }
    }

    /// Frees the cell of a key, and returns its index.
    fn vacate(&mut self, key: K) -> u32 {
        let (mask, mut gap) = (self.cells.len() - 1, self.cell_of(key));
        let (index, mut position) = (self.cells[gap].index, (gap + 1) & mask);
        // Move back each key whose search would end at the gap.
        while self.cells[position].index != FREE {
            if position.wrapping_sub(self.home(self.cells[position].key)) & mask >= position.wrapping_sub(gap) & mask {
                self.cells[gap] = self.cells[position];
                gap = position;
            }
            position = (position + 1) & mask;
        }
        self.cells[gap].index = FREE;
        index
    }

    /// Prefetches for a later call of [`Registry::find`].
    #[inline]
    pub fn prefetch(&self, key: K) {
        prefetch::prefetch(&self.cells[self.home(key)]);
    }

    /// Returns the cell at which the search for a key starts.
    #[inline]
    fn home(&self, key: K) -> usize {
        // Fold both halves of the product, so that consecutive ids and ids that differ only in high bits spread evenly.
        let product = u128::from(key.bits() ^ 0x243f_6a88_85a3_08d3) * 0x9e37_79b9_7f4a_7c15;
        ((product >> 64) ^ product) as usize & (self.cells.len() - 1)
    }

    /// Returns the cell that holds the key, or the free cell where it belongs.
    #[inline]
    fn cell_of(&self, key: K) -> usize {
        let mask = self.cells.len() - 1;
        let mut position = self.home(key);
        while self.cells[position].index != FREE && self.cells[position].key != key {
            position = (position + 1) & mask;
        }
        position
    }

    #[cold]
    fn grow(&mut self) {
        let doubled = vec![Cell { key: K::default(), index: FREE }; self.cells.len() * 2];
        for cell in std::mem::replace(&mut self.cells, doubled) {
            if cell.index != FREE {
                let position = self.cell_of(cell.key);
                self.cells[position] = cell;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::HashMap;

    proptest! {
        #[test]
        fn behaves_like_a_hash_map(keys in prop::collection::vec((0u64..40, 0u32..3), 0..200)) {
            let (mut registry, mut map) = (Registry::default(), HashMap::new());
            for (low, high) in keys {
                let key = low << (high * 20);
                prop_assert_eq!(registry.find(key), map.get(&key).copied());
                if !map.contains_key(&key) && let Some(index) = map.remove(&(low / 2)) {
                    registry.replace(low / 2, key);
                    map.insert(key, index);
                } else if !map.contains_key(&key) {
                    let index = map.len() as u32;
                    prop_assert_eq!(registry.add(key), index);
                    map.insert(key, index);
                } else if high == 0 {
                    let (&last, _) = map.iter().max_by_key(|(_, index)| **index).unwrap();
                    registry.swap_remove(key, last);
                    map.insert(last, map[&key]);
                    map.remove(&key);
                }
            }
            prop_assert!(map.iter().all(|(&key, &index)| registry.find(key) == Some(index)));
        }
    }

    #[test]
    fn consecutive_keys_do_not_cluster() {
        for step in [1_u64, 1 << 8, 1 << 32] {
            let mut registry = Registry::default();
            for number in 0..30_000 {
                registry.add(number * step);
            }
            let longest = registry.cells.split(|cell| cell.index == FREE).map(<[_]>::len).max();
            assert!(longest < Some(64), "step {step} has a run of {longest:?}");
        }
    }
}
