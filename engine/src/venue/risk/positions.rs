//! Positions and open quantities per risk entry and book.

use crate::collections::registry::Registry;
use crate::position::signed_lots;
use crate::protocol::command::Side;

/// An entry's position and open quantities in one book.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Holding {
    /// Lots bought minus lots sold since the position was set. 128 bits, because the number of trades is unbounded.
    pub traded: i128,
    /// The position that the operator last set. All users' entries for an account number share the operator's value.
    pub set: i128,
    /// Open lots of live buy orders.
    pub buys: i64,
    /// Open lots of live sell orders.
    pub sells: i64,
}

impl Holding {
    /// Returns the worst-case position if all live orders on `side` and `extra_lots` lots were filled: long for a buy,
    /// short for a sell.
    pub fn worst_case(&self, side: Side, extra_lots: i64) -> i128 {
        match side {
            Side::Buy => self.position() + i128::from(self.buys) + i128::from(extra_lots),
            _ => -self.position() + i128::from(self.sells) + i128::from(extra_lots),
        }
    }

    /// Returns the position in lots, negative if short.
    pub fn position(&self) -> i128 {
        self.set + self.traded
    }

    fn open_lots(&mut self, side: Side) -> &mut i64 {
        if side == Side::Buy { &mut self.buys } else { &mut self.sells }
    }
}

/// The holdings of all entries.
#[derive(Debug, Default)]
pub(crate) struct Positions {
    indexes: Registry,
    /// Entry, book and holding, by registry index.
    holdings: Vec<(u32, u32, Holding)>,
}

impl Positions {
    /// Returns an entry's holding in a book.
    #[inline]
    pub fn of(&self, entry: u32, book: u32) -> Holding {
        let index = self.indexes.find(key_of(entry, book));
        index.map_or_else(Holding::default, |index| self.holdings[index as usize].2)
    }

    /// Returns an entry's holding in a book, creating it if needed.
    #[inline]
    pub fn get_or_insert(&mut self, entry: u32, book: u32) -> &mut Holding {
        let key = key_of(entry, book);
        let index = self.indexes.find(key).unwrap_or_else(|| {
            self.holdings.push((entry, book, Holding::default()));
            self.indexes.add(key)
        });
        &mut self.holdings[index as usize].2
    }

    /// Empties a holding, for the next entry that gets this index.
    pub fn clear(&mut self, entry: u32, book: u32) {
        if let Some(index) = self.indexes.find(key_of(entry, book)) {
            self.holdings[index as usize].2 = Holding::default();
        }
    }

    /// Empties all holdings of the entries that match.
    pub fn clear_all(&mut self, matches: impl Fn(u32) -> bool) {
        self.holdings.iter_mut().filter(|(entry, ..)| matches(*entry)).for_each(|it| it.2 = Holding::default());
    }

    /// Adds `lots`, which may be negative, to the open quantity of a side.
    #[inline]
    pub fn add_open(&mut self, entry: u32, book: u32, side: Side, lots: i64) {
        *self.get_or_insert(entry, book).open_lots(side) += lots;
    }

    /// Adds a trade to the position.
    #[inline]
    pub fn trade(&mut self, entry: u32, book: u32, side: Side, lots: i64) {
        self.get_or_insert(entry, book).traded += i128::from(signed_lots(side, lots));
    }

    /// Makes every current position the new baseline: adds `traded` to `set`, and resets `traded`.
    pub fn rebase(&mut self) {
        for (_, _, holding) in &mut self.holdings {
            (holding.set, holding.traded) = (holding.position(), 0);
        }
    }

    /// Returns all non-empty holdings with their entry and book, unordered.
    pub fn iter(&self) -> impl Iterator<Item = &(u32, u32, Holding)> {
        self.holdings.iter().filter(|(_, _, holding)| *holding != Holding::default())
    }
}

fn key_of(entry: u32, book: u32) -> u64 {
    u64::from(entry) << 32 | u64::from(book)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeMap;

    #[derive(Clone, Copy, Debug)]
    enum Step {
        Open(Side, i64),
        Close(Side, i64),
        Trade(Side, i64),
    }

    fn step() -> impl Strategy<Value = Step> {
        (0..3, prop::bool::ANY, 1i64..1_000).prop_map(|(kind, buy, lots)| {
            let side = if buy { Side::Buy } else { Side::Sell };
            match kind {
                0 => Step::Open(side, lots),
                1 => Step::Close(side, lots),
                _ => Step::Trade(side, lots),
            }
        })
    }

    proptest! {
        #[test]
        fn holdings_are_the_sums_of_their_updates(steps in prop::collection::vec((0u32..4, 0u32..30, step()), 0..200)) {
            let (mut positions, mut sums) = (Positions::default(), BTreeMap::<_, [i64; 3]>::new());
            for (entry, book, step) in steps {
                let sum = sums.entry((entry, book)).or_default();
                let index = |side| 1 + usize::from(side == Side::Sell);
                match step {
                    Step::Open(side, lots) => {
                        positions.add_open(entry, book, side, lots);
                        sum[index(side)] += lots;
                    }
                    Step::Close(side, lots) => {
                        positions.add_open(entry, book, side, -lots);
                        sum[index(side)] -= lots;
                    }
                    Step::Trade(side, lots) => {
                        positions.trade(entry, book, side, lots);
                        sum[0] += if side == Side::Buy { lots } else { -lots };
                    }
                }
            }
            for (&(entry, book), &[position, buys, sells]) in &sums {
                let expected = Holding { traded: position.into(), set: 0, buys, sells };
                prop_assert_eq!(positions.of(entry, book), expected);
                prop_assert_eq!(expected.worst_case(Side::Buy, 5), i128::from(position + buys + 5));
                prop_assert_eq!(expected.worst_case(Side::Sell, 5), i128::from(sells - position + 5));
            }
            prop_assert_eq!(positions.iter().count(), sums.values().filter(|sum| **sum != [0; 3]).count());
        }
    }
}
