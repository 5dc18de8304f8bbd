//! A fixed-capacity bucketed hash table from hashes to slot numbers.
//!
//! A bucket is half a cache line: six slots with a 7-bit tag each, compared in parallel (SWAR). A lookup, hit or miss,
//! thus reads one line and has no unpredictable loop. Only a few percent of keys overflow into the next bucket, and
//! each bucket counts its overflows.

use crate::collections::NONE;
use prefetch::prefetch;

/// Slots per bucket.
const LANES: usize = 6;
/// The value 1 in each tag byte.
const ONES: u64 = 0x0101_0101_0101;
/// The high bit of a tag, set if its lane is occupied.
const OCCUPIED: u8 = 0x80;
/// The high bit of every tag.
const MARKS: u64 = 0x8080_8080_8080;
/// Unit of the overflow counter, which is stored above the tags.
const OVERFLOW_ONE: u64 = 1 << (8 * LANES);
/// Value at which the overflow counter saturates and stays.
const OVERFLOW_SATURATED: u64 = 0xffff * OVERFLOW_ONE;

#[derive(Clone, Copy, Debug)]
#[repr(align(32))]
struct Bucket {
    /// One byte per lane, 0 if free. Above them, the number of keys that overflowed from this bucket.
    tags: u64,
    slots: [u32; LANES],
}

const _: () = assert!(size_of::<Bucket>() == 32, "a bucket is half a cache line");

const EMPTY: Bucket = Bucket { tags: 0, slots: [NONE; LANES] };

#[inline(always)]
fn tag_of(hash: u32) -> u64 {
    u64::from(hash as u8 | OCCUPIED)
}

/// Returns the lane of the lowest mark; see [`Bucket::marks`].
#[inline(always)]
fn first_lane(marks: u64) -> usize {
    (marks.trailing_zeros() / 8) as usize
}

impl Bucket {
    /// Returns a mask with the high bit set in each lane whose tag matches. Occupied lanes above the first match may be
    /// false positives.
    #[inline(always)]
    fn marks(&self, tag: u64) -> u64 {
        let difference = self.tags ^ tag.wrapping_mul(ONES);
        difference.wrapping_sub(ONES) & !difference & MARKS
    }

    /// Returns the lane of a key. `is_match` checks whether a slot holds the key.
    #[inline(always)]
    fn lane(&self, tag: u64, is_match: impl Fn(u32) -> bool) -> Option<usize> {
        let candidates = self.marks(tag);
        if candidates == 0 {
            return None;
        }
        let lane = first_lane(candidates);
        if is_match(self.slots[lane]) {
            Some(lane)
        } else {
            self.lane_slow_path(candidates & (candidates - 1), is_match)
        }
    }

    /// Slow path of `lane`, for when the first tag match is another key.
    #[cold]
    fn lane_slow_path(&self, mut candidates: u64, is_match: impl Fn(u32) -> bool) -> Option<usize> {
        while candidates != 0 {
            let lane = first_lane(candidates);
            if is_match(self.slots[lane]) {
                return Some(lane);
            }
            candidates &= candidates - 1;
        }
        None
    }

    #[inline(always)]
    fn has_overflow(&self) -> bool {
        self.tags >= OVERFLOW_ONE
    }

    /// Returns the slots of all keys in the bucket.
    fn occupied_slots(&self) -> impl Iterator<Item = u32> {
        let tags = self.tags.to_le_bytes();
        self.slots.into_iter().zip(tags).filter(|&(_, tag)| tag != 0).map(|(slot, _)| slot)
    }

    /// Inserts a key. Returns false if the bucket is full.
    #[inline(always)]
    fn put(&mut self, tag: u64, slot: u32) -> bool {
        let free = !self.tags & MARKS;
        if free == 0 {
            return false;
        }
        let lane = first_lane(free);
        self.slots[lane] = slot;
        self.tags |= tag << (lane * 8);
        true
    }

    #[inline(always)]
    fn clear(&mut self, lane: usize) {
        self.tags &= !(0xff << (lane * 8));
    }

    #[cold]
    fn add_overflow(&mut self) {
        self.tags += if self.tags < OVERFLOW_SATURATED { OVERFLOW_ONE } else { 0 };
    }

    #[cold]
    fn remove_overflow(&mut self) {
        self.tags -= if self.tags < OVERFLOW_SATURATED { OVERFLOW_ONE } else { 0 };
    }
}

/// A fixed-capacity table of buckets.
#[derive(Clone, Debug)]
pub struct Table {
    /// The prefix of the buckets that has been initialised so far.
    buckets: Vec<Bucket>,
    /// 32 minus log2 of the capacity. A hash shifted right by this is its home bucket.
    shift: u32,
}

impl Table {
    /// Allocates `buckets` buckets, a power of two and at least 2. They are initialised later, because touching the
    /// memory is slow.
    pub fn with_capacity(buckets: usize) -> Self {
        Self { buckets: Vec::with_capacity(buckets), shift: 32 - buckets.trailing_zeros() }
    }

    /// Creates a table with all buckets initialised.
    pub fn initialised(buckets: usize) -> Self {
        let mut table = Self::with_capacity(buckets);
        table.initialise(buckets);
        table
    }

    /// Returns the capacity in buckets.
    #[inline]
    pub fn capacity(&self) -> usize {
        1 << (32 - self.shift)
    }

    /// Initialises the first `buckets` buckets, if needed.
    #[inline]
    pub fn initialise(&mut self, buckets: usize) {
        if self.buckets.len() < buckets {
            self.buckets.resize(buckets, EMPTY);
        }
    }

    /// Returns the bucket that holds `hash` unless it has overflowed.
    #[inline]
    pub fn home(&self, hash: u32) -> usize {
        hash.wrapping_shr(self.shift) as usize
    }

    /// Returns the lowest hash of a bucket, or 2^32 if `home` equals the capacity.
    #[inline]
    pub fn first_hash(&self, home: usize) -> u64 {
        (home as u64) << self.shift
    }

    /// Returns the slots in a bucket, or none if the bucket is uninitialised or out of range.
    pub fn slots(&self, index: usize) -> impl Iterator<Item = u32> {
        self.buckets.get(index).into_iter().flat_map(Bucket::occupied_slots)
    }

    #[inline]
    fn next_bucket(&self, index: usize) -> usize {
        (index + 1) & (self.capacity() - 1)
    }

    /// Returns the slot of the key with this hash. `is_match` checks whether a slot holds the key.
    #[inline(always)]
    pub fn find(&self, hash: u32, is_match: impl Fn(u32) -> bool + Copy) -> Option<u32> {
        let (home, tag) = (self.home(hash), tag_of(hash));
        let bucket = &self.buckets[home];
        match bucket.lane(tag, is_match) {
            Some(lane) => Some(bucket.slots[lane]),
            None if bucket.has_overflow() => self.find_overflowed(home, tag, is_match),
            None => None,
        }
    }

    #[cold]
    fn find_overflowed(&self, home: usize, tag: u64, is_match: impl Fn(u32) -> bool) -> Option<u32> {
        let mut index = self.next_bucket(home);
        while index != home {
            let bucket = &self.buckets[index];
            if let Some(lane) = bucket.lane(tag, &is_match) {
                return Some(bucket.slots[lane]);
            }
            if !bucket.has_overflow() {
                break;
            }
            index = self.next_bucket(index);
        }
        None
    }

    /// Returns the first slot in the home bucket whose tag matches, or `NONE`.
    #[inline]
    pub fn candidate(&self, hash: u32) -> u32 {
        let bucket = &self.buckets[self.home(hash)];
        bucket.slots.get(first_lane(bucket.marks(tag_of(hash)))).copied().unwrap_or(NONE)
    }

    /// Removes and returns the candidate slot if `is_match` accepts it.
    #[inline(always)]
    pub fn take_candidate(&mut self, hash: u32, is_match: impl FnOnce(u32) -> bool) -> Option<u32> {
        let home = self.home(hash);
        let bucket = &mut self.buckets[home];
        let lane = first_lane(bucket.marks(tag_of(hash)));
        let slot = bucket.slots.get(lane).copied().filter(|&slot| is_match(slot))?;
        bucket.clear(lane);
        Some(slot)
    }

    /// Prefetches the home bucket of `hash`.
    #[inline]
    pub fn prefetch(&self, hash: u32) {
        prefetch(&self.buckets[self.home(hash)]);
    }

    /// Inserts a new key. The table must not be full, and the key's home bucket must be initialised.
    #[inline(always)]
    pub fn put(&mut self, hash: u32, slot: u32) {
        let (home, tag) = (self.home(hash), tag_of(hash));
        if !self.buckets[home].put(tag, slot) {
            self.put_overflowed(home, tag, slot);
        }
    }

    /// Slow path of `put`, for a full home bucket.
    #[cold]
    fn put_overflowed(&mut self, home: usize, tag: u64, slot: u32) {
        let mut index = home;
        while !self.buckets[index].put(tag, slot) {
            self.buckets[index].add_overflow();
            index = self.next_bucket(index);
            self.initialise(index + 1);
        }
    }

    /// Removes the key in `slot`.
    ///
    /// # Panics
    /// If the key is not in the table.
    #[inline(always)]
    pub fn remove(&mut self, hash: u32, slot: u32) {
        let (home, tag) = (self.home(hash), tag_of(hash));
        match self.buckets[home].lane(tag, move |other| other == slot) {
            Some(lane) => self.buckets[home].clear(lane),
            None => self.remove_overflowed(home, tag, slot),
        }
    }

    /// Slow path of `remove`, for a key that has overflowed.
    #[cold]
    fn remove_overflowed(&mut self, home: usize, tag: u64, slot: u32) {
        let mut index = home;
        loop {
            if let Some(lane) = self.buckets[index].lane(tag, |other| other == slot) {
                return self.buckets[index].clear(lane);
            }
            assert!(self.buckets[index].has_overflow(), "every live key is in the index");
            self.buckets[index].remove_overflow();
            index = self.next_bucket(index);
        }
    }

    /// Returns the hash and slot of any key whose home is this bucket. `hash_of` hashes the key in a slot.
    pub fn any_key_of(&self, home: usize, hash_of: impl Fn(u32) -> u32) -> Option<(u32, u32)> {
        let mut index = home;
        loop {
            let bucket = &self.buckets[index];
            let mut keys = bucket.occupied_slots().map(|slot| (hash_of(slot), slot));
            let key = keys.find(|&(hash, _)| self.home(hash) == home);
            if key.is_some() || !bucket.has_overflow() {
                return key;
            }
            index = self.next_bucket(index);
            if index == home {
                return None;
            }
        }
    }

    /// Returns true if there are no keys and all overflow counters are 0.
    #[cfg(test)]
    pub fn is_empty(&self) -> bool {
        self.buckets.iter().all(|bucket| bucket.tags == 0)
    }
}
