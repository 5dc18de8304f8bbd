//! The pages of a table keyed by session id. A restore skips up to billions of ids, which must cost no memory.

use std::collections::BTreeMap;

/// Ids per page. A long-lived item pins at most one page.
pub const PAGE_LEN: usize = 1 << 10;

/// The widest gap, in pages, that the array spans. A `relaxed` start skips 16 pages.
const GAP_MAX: usize = 256;

/// Pages by number: those since the last wide gap in an array, and earlier ones in a tree.
#[derive(Default)]
pub struct Pages<P> {
    /// The number of the first page in `newest`.
    first: usize,
    newest: Vec<P>,
    earlier: BTreeMap<usize, P>,
}

impl<P: Default> Pages<P> {
    #[inline]
    pub fn get(&self, number: usize) -> Option<&P> {
        self.newest.get(number.wrapping_sub(self.first)).or_else(|| find(&self.earlier, number))
    }

    #[inline]
    pub fn get_mut(&mut self, number: usize) -> Option<&mut P> {
        self.newest.get_mut(number.wrapping_sub(self.first)).or_else(|| find_mut(&mut self.earlier, number))
    }

    /// Returns a page, creating it if necessary.
    pub fn get_or_default(&mut self, number: usize) -> &mut P {
        if number < self.first {
            return self.earlier.entry(number).or_default();
        }
        if number - self.first > self.newest.len() + GAP_MAX {
            self.earlier.extend((self.first..).zip(self.newest.drain(..)));
            self.first = number;
        }
        let index = number - self.first;
        self.newest.resize_with(self.newest.len().max(index + 1), P::default);
        &mut self.newest[index]
    }

    /// Iterates over numbers and pages, ascending.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (usize, &P)> {
        self.earlier
            .iter()
            .map(|(number, page)| (*number, page))
            .chain((self.first..self.first + self.newest.len()).zip(&self.newest))
    }

    /// Iterates over numbers and mutable pages, ascending.
    pub fn iter_mut(&mut self) -> impl Iterator<Item = (usize, &mut P)> {
        self.earlier.iter_mut().map(|(number, page)| (*number, page)).chain((self.first..).zip(&mut self.newest))
    }

    /// Returns the converted pages under the same numbers.
    pub fn map<Q>(&self, convert: impl Fn(&P) -> Q) -> Pages<Q> {
        let earlier = self.earlier.iter().map(|(number, page)| (*number, convert(page))).collect();
        Pages { first: self.first, newest: self.newest.iter().map(convert).collect(), earlier }
    }
}

#[inline(never)]
fn find<P>(pages: &BTreeMap<usize, P>, number: usize) -> Option<&P> {
    pages.get(&number)
}

#[inline(never)]
fn find_mut<P>(pages: &mut BTreeMap<usize, P>, number: usize) -> Option<&mut P> {
    pages.get_mut(&number)
}

/// Returns the number of an id's page, and its index there.
#[inline]
pub fn split(id: u32) -> (usize, usize) {
    (id as usize / PAGE_LEN, id as usize % PAGE_LEN)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn behaves_like_a_map_and_spans_no_wide_gap(steps in prop::collection::vec((0..4usize, 0..600usize), 1..40)) {
            let (mut pages, mut model) = (Pages::<usize>::default(), BTreeMap::new());
            for (value, (region, offset)) in (1..).zip(&steps) {
                *pages.get_or_default(region << 20 | offset) = value;
                model.insert(region << 20 | offset, value);
            }
            let mut pages = pages.map(|page| *page);
            prop_assert!(pages.iter().filter(|(_, page)| **page != 0).eq(model.iter().map(|(n, page)| (*n, page))));
            prop_assert!(pages.iter_mut().count() <= 4 * 600);
            for (number, mut value) in model {
                prop_assert_eq!(pages.get(number), Some(&value));
                prop_assert_eq!(pages.get_mut(number), Some(&mut value));
            }
        }
    }
}
