//! Paged table keyed by session id. Ids only increase. Removed ids are kept as ranges, so expired sessions take almost
//! no memory.

use super::pages::{PAGE_LEN, Pages, split};
use std::collections::BTreeMap;

/// A table keyed by session id that remembers which ids were removed.
pub struct ById<T> {
    pages: Pages<Vec<Option<T>>>,
    /// The first and last id of each run of removed items.
    removed: BTreeMap<u32, u32>,
    last_id: u32,
    count: u32,
}

impl<T> Default for ById<T> {
    fn default() -> Self {
        Self { pages: Pages::default(), removed: BTreeMap::new(), last_id: 0, count: 0 }
    }
}

impl<T> ById<T> {
    /// Returns the item with this id.
    #[inline]
    pub fn get(&self, id: u32) -> Option<&T> {
        let (page, index) = split(id);
        self.pages.get(page)?.get(index)?.as_ref()
    }

    /// Returns the item with this id, mutably.
    #[inline]
    pub fn get_mut(&mut self, id: u32) -> Option<&mut T> {
        let (page, index) = split(id);
        self.pages.get_mut(page)?.get_mut(index)?.as_mut()
    }

    /// Prefetches the item with this id.
    #[inline]
    pub fn prefetch(&self, id: u32) {
        let (page, index) = split(id);
        self.pages.get(page).and_then(|items| items.get(index)).inspect(|item| prefetch::prefetch_all(*item));
    }

    /// Adds an item. `id` must be above all earlier ids.
    pub fn push(&mut self, id: u32, item: T) {
        let (page, index) = split(id);
        let items = self.pages.get_or_default(page);
        items.resize_with(index, || None);
        items.push(Some(item));
        self.last_id = id;
        self.count += 1;
    }

    /// Removes an item permanently.
    pub fn remove(&mut self, id: u32) {
        let (page, index) = split(id);
        let Some(items) = self.pages.get_mut(page) else { return };
        if items.get_mut(index).and_then(Option::take).is_none() {
            return;
        }
        if items.iter().all(Option::is_none) {
            *items = Vec::new();
        }
        self.count -= 1;
        self.record_removed(id, id);
    }

    /// Records the ids `first..=last`, which were removed before this table was built.
    pub fn push_removed(&mut self, first: u32, last: u32) {
        self.last_id = self.last_id.max(last);
        self.record_removed(first, last);
    }

    fn record_removed(&mut self, first: u32, last: u32) {
        let last = self.removed.remove(&(last + 1)).unwrap_or(last);
        match self.removed.range_mut(..first).next_back() {
            Some((_, previous_last)) if *previous_last + 1 == first => *previous_last = last,
            _ => _ = self.removed.insert(first, last),
        }
    }

    /// Returns true if this id once had an item that has been removed.
    pub fn was_removed(&self, id: u32) -> bool {
        self.removed.range(..=id).next_back().is_some_and(|(_, last)| id <= *last)
    }

    /// Iterates over the removed ids as inclusive ranges, ascending.
    pub fn removed(&self) -> impl Iterator<Item = (u32, u32)> {
        self.removed.iter().map(|(first, last)| (*first, *last))
    }

    /// Returns a table with the same ids and mapped items.
    pub fn map<U>(&self, convert: impl Fn(&T) -> U) -> ById<U> {
        let page = |items: &Vec<Option<T>>| items.iter().map(|item| item.as_ref().map(&convert)).collect();
        let (pages, removed) = (self.pages.map(page), self.removed.clone());
        ById { pages, removed, last_id: self.last_id, count: self.count }
    }

    /// Returns the highest id ever added, or 0.
    pub fn last_id(&self) -> u32 {
        self.last_id
    }

    /// Returns the number of items ever added.
    pub fn total_count(&self) -> u32 {
        self.count + self.removed().map(|(first, last)| last - first + 1).sum::<u32>()
    }

    /// Returns the number of items.
    pub fn count(&self) -> u32 {
        self.count
    }

    /// Iterates over ids and items, ascending.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (u32, &T)> {
        let slots = self.pages.iter().flat_map(|(page, items)| {
            items.iter().enumerate().map(move |(index, item)| (first_id_of(page) + index as u32, item))
        });
        slots.filter_map(|(id, item)| Some((id, item.as_ref()?)))
    }

    /// Iterates over ids and mutable items, ascending.
    pub fn iter_mut(&mut self) -> impl Iterator<Item = (u32, &mut T)> {
        let slots = self.pages.iter_mut().flat_map(|(page, items)| (first_id_of(page)..).zip(items));
        slots.filter_map(|(id, item)| Some((id, item.as_mut()?)))
    }
}

fn first_id_of(page: usize) -> u32 {
    (page * PAGE_LEN) as u32
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeMap;

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]
        #[test]
        fn behaves_like_a_map_that_remembers_removed_ids(
            steps in prop::collection::vec((0..3u32, 0..2_000u32), 1..50),
        ) {
            let (mut table, mut model) = (ById::default(), BTreeMap::new());
            for (step, value) in steps {
                match step {
                    0 => {
                        let id = table.last_id() + 1 + value % 3 * 500;
                        table.push(id, value);
                        model.insert(id, Some(value));
                    }
                    1 => {
                        table.push_removed(table.last_id() + 1, table.last_id() + 1);
                        model.insert(table.last_id(), None);
                    }
                    _ => {
                        let id = model.keys().nth(value as usize % model.len().max(1)).copied().unwrap_or(value);
                        table.remove(id);
                        model.entry(id).and_modify(|item| *item = None);
                    }
                }
            }
            prop_assert_eq!(table.total_count() as usize, model.len());
            let table = table.map(|item| *item);
            let live_items = || model.iter().filter_map(|(id, item)| Some((*id, item.as_ref()?)));
            prop_assert!(table.iter().eq(live_items()));
            prop_assert_eq!(table.count() as usize, live_items().count());
            let removed = table.removed().flat_map(|(first, last)| first..=last);
            prop_assert!(removed.eq(model.iter().filter(|(_, item)| item.is_none()).map(|(id, _)| *id)));
            let ids = || 0..table.last_id() + 2;
            prop_assert!(ids().all(|id| table.was_removed(id) == matches!(model.get(&id), Some(None))));
            prop_assert!(ids().all(|id| table.get(id) == model.get(&id).and_then(Option::as_ref)));
        }
    }

    #[test]
    fn removed_items_free_their_pages() {
        let mut table = ById::default();
        for id in 1..=10_000 {
            table.push(id, [0u8; 64]);
            table.remove(id);
        }
        assert_eq!(table.pages.iter().map(|(_, page)| page.capacity()).sum::<usize>(), 0);
        assert!(table.removed().eq([(1, 10_000)]));
    }
}
