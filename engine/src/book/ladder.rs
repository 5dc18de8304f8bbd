//! Sorted price levels, one ladder per side of each book. Levels are keyed so that the best price has the lowest key:
//! an ask's key is its price, and a bid's key is its mirrored (bit-inverted) price. The same code thus serves both
//! sides, and "at this price or better" is `key <= limit`.

mod lookahead;

use crate::book::orders::{Order, Orders};
use crate::collections::NONE;
use crate::collections::trie::{Nodes, STRIDE_BITS};
use crate::limits::{INSTRUMENTS_MAX, PRICE_BITS};
pub use crate::venue::ladder_ids::{book_of, ladder_of, opposite, side_of};
use std::hint::select_unpredictable;

/// The FIFO queue of orders at one price on one side. It is a linked list, because contiguous queues are about 15%
/// slower on `seriatim bench engine`. Linking each level to its neighbours gains nothing either.
#[derive(Clone, Debug)]
#[repr(align(32))]
pub struct Level {
    /// The key in the low `PRICE_BITS` and the ladder above them, packed so that two levels fit a cache line.
    key_and_ladder: u64,
    /// Total displayed quantity in lots.
    pub quantity: i64,
    /// Slot of the first order.
    pub head: u32,
    /// Slot of the last order. In a free level, the next free level.
    tail: u32,
    /// Number of orders.
    pub orders: u32,
    /// The trie leaf that links to this level.
    leaf: u32,
}

const _: () = assert!(size_of::<Level>() == 32, "two levels are a cache line");
const _: () = assert!(2 * INSTRUMENTS_MAX as u64 <= 1 << (64 - PRICE_BITS), "a ladder fits above a key");

impl Level {
    /// Returns the sort key: the price, mirrored for a bid.
    #[inline]
    pub fn key(&self) -> u64 {
        self.key_and_ladder & ((1 << PRICE_BITS) - 1)
    }

    #[inline]
    pub fn ladder(&self) -> u32 {
        (self.key_and_ladder >> PRICE_BITS) as u32
    }
}

/// One side of a book.
#[derive(Clone, Debug)]
#[repr(align(32))]
struct Ladder {
    /// Key of the best level, or `u64::MAX` if there is none. Cached because most orders only check whether they cross.
    best_key: u64,
    best: u32,
    root: u32,
    /// The most recently used even and odd trie leaves. Prices cluster, but may straddle a leaf boundary.
    leaves: [u32; 2],
    instrument: u32,
}

/// Returns the index in `Ladder::leaves` at which the leaf of `key` may be cached.
#[inline(always)]
fn leaf_cache_index(key: u64) -> usize {
    (key >> STRIDE_BITS) as usize % 2
}

/// The ladders of all books, sharing one pool of levels and trie nodes.
#[derive(Debug)]
pub struct Ladders {
    ladders: Vec<Ladder>,
    levels: Vec<Level>,
    free: u32,
    nodes: Nodes,
}

/// Converts a price to its key in a ladder, or a key back to its price.
#[inline]
pub fn convert_price_key(ladder: u32, key: u64) -> u64 {
    let is_bid = u64::from(ladder & 1 == 0);
    key ^ (is_bid << PRICE_BITS).wrapping_sub(is_bid)
}

impl Ladders {
    pub fn new() -> Self {
        Self { ladders: Vec::new(), levels: Vec::new(), free: NONE, nodes: Nodes::new() }
    }

    /// Adds the two ladders of a new book and returns the book's number.
    pub fn open(&mut self, instrument: u32) -> u32 {
        let book = self.ladders.len() as u32 / 2;
        let empty = Ladder { best_key: u64::MAX, best: NONE, root: NONE, leaves: [NONE; 2], instrument };
        self.ladders.extend([empty.clone(), empty]);
        book
    }

    #[inline]
    pub fn instrument(&self, ladder: u32) -> u32 {
        self.ladders[ladder as usize].instrument
    }

    /// Returns the best level, or `NONE`.
    #[inline]
    pub fn best(&self, ladder: u32) -> u32 {
        self.ladders[ladder as usize].best
    }

    /// Returns the best level if its key is at most `limit`, otherwise `NONE`.
    #[inline]
    pub fn best_within(&self, ladder: u32, limit: u64) -> u32 {
        let Ladder { best_key, best, .. } = self.ladders[ladder as usize];
        if best_key <= limit { best } else { NONE }
    }

    /// Returns the next worse level, or `NONE`.
    pub fn next(&self, level: u32) -> u32 {
        let level = &self[level];
        self.nodes.next(level.leaf, level.key())
    }

    /// Returns the level at `price`, or `NONE`.
    pub fn find(&self, ladder: u32, price: i64) -> u32 {
        self.nodes.find(self.ladders[ladder as usize].root, convert_price_key(ladder, price as u64)).unwrap_or(NONE)
    }

    #[inline]
    pub fn price(&self, level: u32) -> i64 {
        let level = &self[level];
        convert_price_key(level.ladder(), level.key()) as i64
    }

    /// Appends an order that displays `shown` to the queue at `price`, creating the level if needed.
    #[inline(always)]
    pub fn join(&mut self, orders: &mut Orders, ladder: u32, price: i64, slot: u32, shown: i64) {
        let (level, prev) = self.append(orders, ladder, price, slot, shown);
        let order = &mut orders[slot];
        (order.level, order.prev, order.next) = (level, prev, NONE);
    }

    /// Like [`Ladders::join`], for an order that is not stored yet. Returns its level and its predecessor.
    #[inline(always)]
    pub fn append(&mut self, orders: &mut Orders, ladder: u32, price: i64, slot: u32, shown: i64) -> (u32, u32) {
        let key = convert_price_key(ladder, price as u64);
        let leaf = self.leaf(ladder, key);
        let Some(level_slot) = self.nodes.value(leaf, key) else {
            return (self.open_level(ladder, leaf, key, slot, shown), NONE);
        };
        let level = &mut self[level_slot];
        let tail = std::mem::replace(&mut level.tail, slot);
        level.orders += 1;
        level.quantity += shown;
        orders[tail].next = slot;
        (level_slot, tail)
    }

    /// Unlinks an order that displayed `shown` from its queue, and removes the level if it becomes empty.
    #[inline(always)]
    pub fn leave(&mut self, orders: &mut Orders, slot: u32, shown: i64) {
        let Order { level: level_slot, next, prev, .. } = orders[slot];
        let level = &mut self[level_slot];
        if level.orders <= 1 {
            return self.close(level_slot);
        }
        level.orders -= 1;
        level.quantity -= shown;
        *orders.get_mut(next).map_or(&mut level.tail, |next| &mut next.prev) = prev;
        *orders.get_mut(prev).map_or(&mut level.head, |prev| &mut prev.next) = next;
    }

    /// Like [`Ladders::leave`], for a level's first order once it displays nothing. `next` is its successor.
    #[inline(always)]
    pub fn pop(&mut self, orders: &mut Orders, level_slot: u32, next: u32) {
        let Some(first) = orders.get_mut(next) else { return self.close(level_slot) };
        first.prev = NONE;
        let level = &mut self[level_slot];
        level.head = next;
        level.orders -= 1;
    }

    /// Returns true if the ladder displays at least `quantity` at keys up to `limit`.
    pub fn has_liquidity(&self, ladder: u32, limit: u64, quantity: i64) -> bool {
        let mut remaining = quantity;
        let mut level_slot = self.best(ladder);
        while level_slot != NONE && self[level_slot].key() <= limit {
            remaining -= self[level_slot].quantity.min(remaining);
            if remaining == 0 {
                return true;
            }
            level_slot = self.next(level_slot);
        }
        false
    }

    /// Returns the trie leaf for `key`, creating it if needed.
    #[inline(always)]
    fn leaf(&mut self, ladder: u32, key: u64) -> u32 {
        let Ladder { leaves, root, .. } = &mut self.ladders[ladder as usize];
        let leaf = &mut leaves[leaf_cache_index(key)];
        if !self.nodes.is_leaf_of(*leaf, key) {
            *leaf = self.nodes.leaf(root, key);
        }
        *leaf
    }

    /// Opens a level with its first order.
    #[inline(always)]
    fn open_level(&mut self, ladder: u32, leaf: u32, key: u64, slot: u32, shown: i64) -> u32 {
        let key_and_ladder = u64::from(ladder) << PRICE_BITS | key;
        let level = Level { key_and_ladder, quantity: shown, head: slot, tail: slot, orders: 1, leaf };
        let mut level_slot = self.free;
        if level_slot == NONE {
            level_slot = self.levels.len() as u32;
            self.levels.push(level);
        } else {
            self.free = self[level_slot].tail;
            self[level_slot] = level;
        }
        self.nodes.set_value(leaf, key, level_slot);
        let ladder = &mut self.ladders[ladder as usize];
        ladder.best = select_unpredictable(key < ladder.best_key, level_slot, ladder.best);
        ladder.best_key = ladder.best_key.min(key);
        level_slot
    }

    #[inline(always)]
    fn close(&mut self, level_slot: u32) {
        let level = &mut self.levels[level_slot as usize];
        level.tail = std::mem::replace(&mut self.free, level_slot);
        let (key, leaf, ladder) = (level.key(), level.leaf, &mut self.ladders[level.ladder() as usize]);
        let is_leaf_in_use = self.nodes.clear_value(&mut ladder.root, leaf, key);
        if !is_leaf_in_use && ladder.leaves[leaf_cache_index(key)] == leaf {
            ladder.leaves[leaf_cache_index(key)] = NONE;
        }
        if ladder.best == level_slot {
            (ladder.best_key, ladder.best) = if is_leaf_in_use {
                self.nodes.lowest_of_leaf(leaf)
            } else {
                self.nodes.lowest(ladder.root).unwrap_or((u64::MAX, NONE))
            };
        }
    }
}

impl std::ops::Index<u32> for Ladders {
    type Output = Level;
    #[inline]
    fn index(&self, level: u32) -> &Level {
        &self.levels[level as usize]
    }
}

impl std::ops::IndexMut<u32> for Ladders {
    #[inline]
    fn index_mut(&mut self, level: u32) -> &mut Level {
        &mut self.levels[level as usize]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::book::orders::BLANK;
    use crate::protocol::command::Side;
    use proptest::prelude::*;
    use std::collections::BTreeMap;

    fn price() -> impl Strategy<Value = i64> {
        prop_oneof![1i64..200, (0u32..41).prop_map(|bit| 1 << bit), 1i64..=crate::limits::PRICE_MAX_TICKS]
    }

    fn order() -> Order {
        Order { leaves: 3, ..BLANK }
    }

    fn queue(ladders: &Ladders, orders: &Orders, level: u32) -> Vec<u32> {
        let non_null = |slot: u32| (slot != NONE).then_some(slot);
        std::iter::successors(non_null(ladders[level].head), |&slot| non_null(orders[slot].next)).collect()
    }

    proptest! {
        #[test]
        fn behaves_like_a_map_of_queues(
            side in prop::sample::select(vec![Side::Buy, Side::Sell]),
            steps in prop::collection::vec((price(), any::<prop::sample::Index>(), 0..5), 1..200),
        ) {
            let (mut ladders, mut orders) = (Ladders::new(), Orders::new());
            let ladder = ladder_of(ladders.open(1), side);
            let mut map: BTreeMap<i64, Vec<u32>> = BTreeMap::new();
            let mut live = Vec::new();
            for (price, selector, kind) in steps {
                if kind < 3 || live.is_empty() {
                    let slot = orders.add(order());
                    ladders.join(&mut orders, ladder, price, slot, 3);
                    map.entry(price).or_default().push(slot);
                    live.push((price, slot));
                } else {
                    let (price, slot) = live.swap_remove(selector.index(live.len()));
                    ladders.leave(&mut orders, slot, 3);
                    orders.remove(slot);
                    map.get_mut(&price).expect("live").retain(|&other| other != slot);
                    map.retain(|_, queue| !queue.is_empty());
                }
                let mut levels = Vec::new();
                let mut level_slot = ladders.best(ladder);
                while level_slot != NONE {
                    prop_assert_eq!(ladders[level_slot].quantity, 3 * i64::from(ladders[level_slot].orders));
                    levels.push((ladders.price(level_slot), queue(&ladders, &orders, level_slot)));
                    level_slot = ladders.next(level_slot);
                }
                prop_assert_eq!(ladders.find(ladder, price) != NONE, map.contains_key(&price));
                let mut expected: Vec<_> = map.clone().into_iter().collect();
                if side == Side::Buy {
                    expected.reverse();
                }
                prop_assert_eq!(levels, expected);
                prop_assert!(ladders.nodes.used() <= 2 * map.len());
            }
            for (_, slot) in live {
                ladders.leave(&mut orders, slot, 3);
            }
            prop_assert_eq!(ladders.nodes.used(), 0);
        }
    }
}
