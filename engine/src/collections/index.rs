//! A hash index from externally stored keys to slot numbers, with incremental rehashing.
//!
//! To grow without a pause, each insertion migrates one bucket into a table of twice the capacity, and both tables are
//! in use until all have moved. A key's home bucket is given by the high bits of its hash, so each old bucket splits
//! into two adjacent ones and the new table fills from front to back.

mod table;

use prefetch::prefetch;
use table::Table;

/// Maximum average keys per bucket. At four, every sixth lookup had to probe the next bucket.
const KEYS_PER_BUCKET_MAX: usize = 3;
/// Prefetch distance, in buckets, for the keys to migrate. They are scattered in memory.
const PREFETCH_DISTANCE: usize = 4;
/// Upper bound of all hashes.
const HASH_END: u64 = 1 << u32::BITS;

/// A hash index from externally stored keys to slot numbers that grows without a pause.
#[derive(Clone, Debug)]
pub struct Index {
    table: Table,
    /// The table being migrated from. Keys with a hash below `migrated_below` have left it.
    old: Table,
    migrated_below: u64,
    used: usize,
    /// Key count at which an insertion must first start or continue a migration.
    grow_at: usize,
}

/// Hash seed that keeps clients from choosing colliding keys. It affects only the table layout, never a command's
/// outcome. Use 0 where clients do not choose the keys.
pub type Secret = u64;

/// Hashes a session and an id. Both halves of the product are folded in, so that consecutive ids spread evenly.
#[inline]
pub fn hash_of(secret: Secret, session: u32, id: u64) -> u32 {
    let left = id ^ secret ^ 0x243f_6a88_85a3_08d3;
    let right = u64::from(session) << 20 ^ secret.rotate_left(32) ^ 0x9e37_79b9_7f4a_7c15;
    let mixed = u128::from(left) * u128::from(right);
    let folded = (mixed >> 64) as u64 ^ mixed as u64;
    (folded.wrapping_mul(0xd6e8_feb8_6659_fd93) >> 32) as u32
}

impl Default for Index {
    fn default() -> Self {
        Self::new()
    }
}

impl Index {
    /// Creates an empty index.
    pub fn new() -> Self {
        Self {
            table: Table::initialised(2),
            old: Table::with_capacity(2),
            migrated_below: HASH_END,
            used: 0,
            grow_at: 2 * KEYS_PER_BUCKET_MAX,
        }
    }

    /// Sizes an empty index for `keys` keys.
    pub fn reserve(&mut self, keys: u32) {
        debug_assert!(self.used == 0, "the index must be empty");
        self.table = Table::initialised((keys as usize / KEYS_PER_BUCKET_MAX + 1).next_power_of_two().max(2));
        self.grow_at = KEYS_PER_BUCKET_MAX * self.table.capacity();
    }

    /// Returns the table responsible for `hash`. Migrations are rare, so this is a predictable branch and not a
    /// conditional move that later loads would depend on.
    #[inline(always)]
    fn table(&self, hash: u32) -> &Table {
        if u64::from(hash) < self.migrated_below { &self.table } else { self.old() }
    }

    #[inline(always)]
    fn table_mut(&mut self, hash: u32) -> &mut Table {
        if u64::from(hash) < self.migrated_below { &mut self.table } else { self.old_mut() }
    }

    #[cold]
    fn old(&self) -> &Table {
        &self.old
    }

    #[cold]
    fn old_mut(&mut self) -> &mut Table {
        &mut self.old
    }

    /// Returns the slot of the key with this hash. `is_match` checks whether a slot holds the key.
    #[inline(always)]
    pub fn find(&self, hash: u32, is_match: impl Fn(u32) -> bool + Copy) -> Option<u32> {
        self.table(hash).find(hash, is_match)
    }

    /// Returns the first slot whose tag matches `hash`, or `NONE`, without comparing keys. This is usually the result
    /// of [`Index::find`].
    #[inline]
    pub fn candidate(&self, hash: u32) -> u32 {
        self.table(hash).candidate(hash)
    }

    /// Removes and returns the [candidate](Index::candidate) slot if `is_match` accepts it.
    #[inline(always)]
    pub fn take_candidate(&mut self, hash: u32, is_match: impl FnOnce(u32) -> bool) -> Option<u32> {
        let slot = self.table_mut(hash).take_candidate(hash, is_match)?;
        self.used -= 1;
        Some(slot)
    }

    /// Prefetches the home bucket of `hash`.
    #[inline]
    pub fn prefetch(&self, hash: u32) {
        self.table(hash).prefetch(hash);
    }

    /// Inserts a key that is not in the index. `key` returns the key in any indexed slot, and `hash_of` hashes a key.
    #[inline(always)]
    pub fn insert<'k, K: 'k>(&mut self, hash: u32, slot: u32, key: impl Fn(u32) -> &'k K, hash_of: impl Fn(&K) -> u32) {
        if self.used >= self.grow_at {
            self.migrate_bucket(key, hash_of);
        }
        self.used += 1;
        self.table_mut(hash).put(hash, slot);
    }

    /// Migrates one bucket, starting a migration if none is running. A migration ends long before the new table fills.
    #[cold]
    fn migrate_bucket<'k, K: 'k>(&mut self, key: impl Fn(u32) -> &'k K, hash_of: impl Fn(&K) -> u32) {
        if self.migrated_below == HASH_END {
            let capacity = self.table.capacity();
            self.old = std::mem::replace(&mut self.table, Table::with_capacity(2 * capacity));
            (self.migrated_below, self.grow_at) = (0, 0);
        }
        let home = self.old.home(self.migrated_below as u32);
        self.old.slots(home + PREFETCH_DISTANCE).for_each(|slot| prefetch(key(slot)));
        self.table.initialise(2 * home + 2);
        while let Some((hash, slot)) = self.old.any_key_of(home, |slot| hash_of(key(slot))) {
            self.old.remove(hash, slot);
            self.table.put(hash, slot);
        }
        self.migrated_below = self.old.first_hash(home + 1);
        if self.migrated_below == HASH_END {
            self.old = Table::with_capacity(2);
            self.grow_at = KEYS_PER_BUCKET_MAX * self.table.capacity();
        }
    }

    /// Removes the key in `slot`.
    ///
    /// # Panics
    /// If the key is not in the index.
    #[inline(always)]
    pub fn remove(&mut self, hash: u32, slot: u32) {
        self.used -= 1;
        self.table_mut(hash).remove(hash, slot);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::HashMap;

    const SECRET: Secret = 0;

    proptest! {
        /// Hashes come from a few values at both ends of the table, so that buckets overflow, wrap around and drain
        /// again.
        #[test]
        fn behaves_like_a_hash_map(steps in prop::collection::vec((0u64..60, any::<bool>()), 0..400)) {
            let hash = |key: u64| if key < 50 { (key as u32 % 5) << 30 | u32::MAX >> 4 } else { hash_of(SECRET, 1, key) };
            let keys: Vec<u64> = (0..67).map(|slot: u64| slot.saturating_sub(7)).collect();
            let mut index = Index::new();
            let mut map = HashMap::new();
            for (key, add) in steps {
                let slot = key as u32 + 7;
                let is_present = map.contains_key(&key);
                if add && !is_present {
                    index.insert(hash(key), slot, |slot| &keys[slot as usize], |&key| hash(key));
                    map.insert(key, slot);
                } else if !add && is_present {
                    index.remove(hash(key), slot);
                    map.remove(&key);
                }
                for key in 0..60 {
                    let slot = key as u32 + 7;
                    prop_assert_eq!(index.find(hash(key), |candidate| candidate == slot), map.get(&key).copied());
                }
            }
            prop_assert_eq!(index.used, map.len());
            for (key, slot) in map {
                index.remove(hash(key), slot);
            }
            prop_assert!(index.table.is_empty() && index.old.is_empty());
        }
    }

    #[test]
    fn an_insertion_rehashes_few_keys() {
        let (mut index, reads) = (Index::new(), std::cell::Cell::new(0));
        let keys: Vec<u64> = (0..100_000).collect();
        for &key in &keys {
            reads.set(0);
            let key_at = |slot: u32| {
                reads.set(reads.get() + 1);
                &keys[slot as usize]
            };
            index.insert(hash_of(SECRET, 1, key), key as u32, key_at, |&key| hash_of(SECRET, 1, key));
            assert!(reads.get() < 100, "inserting key {key} read {} other keys", reads.get());
        }
        assert!(keys.iter().all(|&key| index.find(hash_of(SECRET, 1, key), |slot| u64::from(slot) == key).is_some()));
    }

    #[test]
    fn runs_of_ids_spread_evenly() {
        for (session, step) in [(1, 1), (1, 8), (7, 1 << 20), (u32::MAX, 1 << 40)] {
            let mut homes = vec![0; 1 << 10];
            (0..1 << 10).for_each(|i| homes[hash_of(SECRET, session, i * step) as usize >> 22] += 1);
            assert!(homes.iter().all(|&count| count < 12), "step {step} of session {session} clusters");
        }
    }
    #[test]
    fn ids_that_collide_under_one_secret_do_not_under_another() {
        let home = |secret, id| (hash_of(secret, 1, id) >> 22) as usize;
        let colliding_ids: Vec<u64> = (0..).filter(|&id| home(SECRET, id) == 7).take(1 << 10).collect();
        for secret in [1, 0x5bd1_e995, u64::MAX] {
            let mut homes = vec![0; 1 << 10];
            colliding_ids.iter().for_each(|&id| homes[home(secret, id)] += 1);
            assert!(homes.iter().all(|&count| count < 12), "the ids cluster under {secret:x}");
        }
    }
}
