//! An indexed binary min-heap, ordered by key and then by order id. Items track their position, so any item can be
//! removed.
//!
//! The ordering is total, so no outcome depends on the heap's internal layout.

/// Position of an item that is not in a heap.
pub const NOT_IN_HEAP: u32 = u32::MAX;

#[derive(Clone, Copy, Debug)]
struct HeapEntry<K> {
    key: K,
    order_id: u64,
    item: u32,
}

/// A min-heap that supports removal by position. With unique keys, the order ids can be 0.
#[derive(Debug)]
pub struct Heap<K = u64> {
    entries: Vec<HeapEntry<K>>,
}

impl<K> Default for Heap<K> {
    fn default() -> Self {
        Self { entries: Vec::new() }
    }
}

impl<K: Copy + Ord> Heap<K> {
    /// Returns the number of items.
    pub fn count(&self) -> usize {
        self.entries.len()
    }

    /// Allocates for `total` items.
    pub fn reserve(&mut self, total: usize) {
        self.entries.reserve(total - self.entries.len());
    }

    /// Returns the lowest key and its oldest item.
    #[inline]
    pub fn first(&self) -> Option<(K, u32)> {
        self.entries.first().map(|entry| (entry.key, entry.item))
    }

    /// Returns the items whose key is at most `key`, unordered.
    pub fn up_to(&self, key: K) -> impl Iterator<Item = u32> {
        let mut positions = vec![0];
        std::iter::from_fn(move || {
            // Skip the subtree of any entry above `key`.
            while let Some(position) = positions.pop() {
                if let Some(entry) = self.entries.get(position).filter(|entry| entry.key <= key) {
                    positions.extend([2 * position + 1, 2 * position + 2]);
                    return Some(entry.item);
                }
            }
            None
        })
    }

    /// Returns all items, sorted.
    pub fn in_order(&self) -> impl Iterator<Item = u32> + use<K> {
        let mut entries = self.entries.clone();
        entries.sort_unstable_by_key(|entry| (entry.key, entry.order_id));
        entries.into_iter().map(|entry| entry.item)
    }

    /// Adds an item. Calls `on_move(item, position)` for each item that changes position.
    pub fn push(&mut self, key: K, order_id: u64, item: u32, mut on_move: impl FnMut(u32, u32)) {
        self.entries.push(HeapEntry { key, order_id, item });
        self.sift_up(self.entries.len() - 1, &mut on_move);
    }

    /// Removes the item at `position`.
    pub fn remove(&mut self, position: u32, mut on_move: impl FnMut(u32, u32)) {
        let position = position as usize;
        let removed = self.entries.swap_remove(position);
        on_move(removed.item, NOT_IN_HEAP);
        if position < self.entries.len() {
            let position = self.sift_up(position, &mut on_move);
            self.sift_down(position, &mut on_move);
        }
    }

    fn is_before(&self, a: usize, b: usize) -> bool {
        let (a, b) = (&self.entries[a], &self.entries[b]);
        (a.key, a.order_id) < (b.key, b.order_id)
    }

    fn sift_up(&mut self, mut position: usize, on_move: &mut impl FnMut(u32, u32)) -> usize {
        while position > 0 && self.is_before(position, (position - 1) / 2) {
            let parent = (position - 1) / 2;
            self.entries.swap(position, parent);
            on_move(self.entries[position].item, position as u32);
            position = parent;
        }
        on_move(self.entries[position].item, position as u32);
        position
    }

    fn sift_down(&mut self, mut position: usize, on_move: &mut impl FnMut(u32, u32)) {
        loop {
            let (left, right) = (2 * position + 1, 2 * position + 2);
            if left >= self.entries.len() {
                break;
            }
            let child = if right < self.entries.len() && self.is_before(right, left) { right } else { left };
            if !self.is_before(child, position) {
                break;
            }
            self.entries.swap(position, child);
            on_move(self.entries[position].item, position as u32);
            position = child;
        }
        on_move(self.entries[position].item, position as u32);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeSet;

    proptest! {
        #[test]
        fn behaves_like_an_ordered_set(
            steps in prop::collection::vec((0u64..10, any::<prop::sample::Index>(), 0..5), 1..200),
        ) {
            let mut heap = Heap::default();
            let mut positions = vec![NOT_IN_HEAP; steps.len()];
            let mut set = BTreeSet::new();
            for (item, (key, selector, kind)) in (0u32..).zip(steps) {
                if kind < 3 || set.is_empty() {
                    heap.push(key, u64::from(item), item, |item, position| positions[item as usize] = position);
                    set.insert((key, item));
                } else {
                    let removed = *set.iter().nth(selector.index(set.len())).expect("not empty");
                    set.remove(&removed);
                    heap.remove(positions[removed.1 as usize], |item, position| positions[item as usize] = position);
                }
                prop_assert_eq!(heap.first(), set.first().copied());
                let up_to: BTreeSet<u32> = heap.up_to(key).collect();
                prop_assert_eq!(up_to, set.range(..(key + 1, 0)).map(|&(_, item)| item).collect::<BTreeSet<_>>());
            }
        }
    }
}
