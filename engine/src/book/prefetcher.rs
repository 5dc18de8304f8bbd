//! Software-pipelined prefetching for upcoming commands.
//!
//! In books much larger than the cache, a command suffers a chain of dependent cache misses. A cancel reads the index,
//! the order and its neighbours. A new order reads the leaf and level of its price, the best opposite level and the
//! maker. So each command is hinted in advance, and advances one stage every [`STRIDE`] hints. A stage reads what the
//! previous stage prefetched, which has arrived by then, and prefetches what the next one needs.
//!
//! All of this is speculative, because commands executed in between may change the books. It never affects the outcome.

use crate::book::books::Books;
use crate::book::ladder::{convert_price_key, ladder_of, opposite};
use crate::collections::NONE;
use crate::protocol::command::PrefetchHint;

/// Number of commands between two stages. Executing this many takes longer than a cache miss.
const STRIDE: usize = 4;
/// Number of pipeline stages: the length of a command's longest chain of dependent reads.
const STAGES: usize = 5;
/// Best distance, in commands, at which to call [`crate::Engine::prefetch`].
pub const LOOKAHEAD: usize = STAGES * STRIDE;
/// Capacity of the pipeline, including the latest hint.
const RING: usize = 32;

const _: () = assert!(RING > LOOKAHEAD && RING.is_power_of_two());

/// The lookup state of an upcoming command.
#[derive(Clone, Copy, Debug)]
struct Lookup {
    /// Hash of its client order id.
    hash: u32,
    slot: u32,
    /// The ladder in which it would rest.
    ladder: u32,
    leaf: u32,
    key: u64,
    level: u32,
    /// The order that it would trade with first.
    maker: u32,
}

const NO_LOOKUP: Lookup = Lookup { hash: 0, slot: NONE, ladder: NONE, leaf: NONE, key: 0, level: NONE, maker: NONE };

/// Prefetches the memory that upcoming commands will touch.
#[derive(Debug)]
pub struct Prefetcher {
    lookups: [Lookup; RING],
    hints: usize,
    /// Instrument of the last hinted new order. Its book is already in the cache.
    instrument: u32,
}

impl Default for Prefetcher {
    fn default() -> Self {
        Self { lookups: [NO_LOOKUP; RING], hints: 0, instrument: NONE }
    }
}

impl Prefetcher {
    /// Adds the next upcoming command and advances the pipeline. Pass `None` if it is unknown or addresses no order.
    #[inline]
    pub fn push(&mut self, books: &Books, hint: Option<PrefetchHint>) {
        self.hints = self.hints.wrapping_add(1);
        *self.hinted_ago(0) = hint.map_or(NO_LOOKUP, |hint| self.begin(books, hint));
        books.find_order_and_ladder(self.hinted_ago(STRIDE));
        books.find_leaf_and_maker(self.hinted_ago(2 * STRIDE));
        books.find_level(self.hinted_ago(3 * STRIDE));
        books.find_last(self.hinted_ago(4 * STRIDE));
    }

    /// Returns the slots of the order and of the maker that the last `push` found, or `NONE`.
    #[inline]
    pub fn found_slots(&mut self) -> [u32; 2] {
        [self.hinted_ago(STRIDE).slot, self.hinted_ago(2 * STRIDE).maker]
    }

    #[inline]
    fn hinted_ago(&mut self, commands: usize) -> &mut Lookup {
        &mut self.lookups[self.hints.wrapping_sub(commands) % RING]
    }

    #[inline]
    fn begin(&mut self, books: &Books, hint: PrefetchHint) -> Lookup {
        let hash = books.hash_of(hint.session, hint.cl_ord_id);
        books.by_cl_ord_id.prefetch(hash);
        let mut lookup = Lookup { hash, ..NO_LOOKUP };
        if let Some((instrument, side, price)) = hint.terms
            && std::mem::replace(&mut self.instrument, instrument) != instrument
            && let Some(book) = books.find(instrument)
        {
            lookup.ladder = ladder_of(book, side);
            lookup.key = convert_price_key(lookup.ladder, price as u64);
            books.ladders.prefetch_ladder(lookup.ladder);
        }
        lookup
    }
}

impl Books {
    #[inline(always)]
    fn find_order_and_ladder(&self, lookup: &mut Lookup) {
        lookup.slot = self.by_cl_ord_id.candidate(lookup.hash);
        self.orders.prefetch(lookup.slot);
        if lookup.ladder != NONE {
            self.ladders.prefetch_recent_leaf(lookup.ladder, lookup.key);
            self.ladders.prefetch(self.best_opposite_level(lookup));
        }
    }

    #[inline(always)]
    fn find_leaf_and_maker(&self, lookup: &mut Lookup) {
        self.prefetch_neighbours(lookup.slot);
        if lookup.ladder != NONE {
            lookup.leaf = self.ladders.recent_leaf(lookup.ladder, lookup.key);
            self.ladders.prefetch_link(lookup.leaf, lookup.key);
            lookup.maker = self.ladders.first(self.best_opposite_level(lookup));
            self.orders.prefetch(lookup.maker);
        }
    }

    #[inline(always)]
    fn find_level(&self, lookup: &mut Lookup) {
        if let Some(maker) = self.orders.get(lookup.maker) {
            self.prefetch_neighbours(lookup.maker);
            self.by_cl_ord_id.prefetch(self.hash_of(maker.session, maker.cl_ord_id));
            self.ladders.prefetch_parents(maker.level);
        } else if self.count() > 1
            && let Some(order) = self.orders.get(lookup.slot)
        {
            self.ladders.prefetch_parents(order.level);
        }
        lookup.level = self.ladders.in_leaf(lookup.leaf, lookup.key);
        self.ladders.prefetch(lookup.level);
    }

    #[inline(always)]
    fn find_last(&self, lookup: &Lookup) {
        self.orders.prefetch(self.ladders.last(lookup.level));
    }

    /// Returns the level with which the order would trade first, or `NONE`.
    #[inline(always)]
    fn best_opposite_level(&self, lookup: &Lookup) -> u32 {
        let maker_ladder = opposite(lookup.ladder);
        // The order's key is converted to its price, and that to a key of the opposite ladder.
        self.ladders
            .best_within(maker_ladder, convert_price_key(maker_ladder, convert_price_key(lookup.ladder, lookup.key)))
    }

    /// Prefetches an order's level and the orders that link to it.
    #[inline(always)]
    fn prefetch_neighbours(&self, slot: u32) {
        if let Some(order) = self.orders.get(slot) {
            self.ladders.prefetch(order.level);
            let links = [order.next, order.prev, order.owner_next, order.owner_prev];
            links.iter().for_each(|&link| self.orders.prefetch(link));
        }
    }
}
