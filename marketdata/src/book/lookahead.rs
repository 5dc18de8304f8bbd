//! Prefetches for a group of upcoming changes. Each pass requests, for the whole group, the memory that the next pass
//! reads, so that the cache misses overlap. Any slot that it follows may be stale.

use super::{Book, side_index};
use crate::message::{EventPosition, Message, Side};
use crate::slab::NONE;
use engine::event::Event;
use engine::index::hash_of;
use prefetch::prefetch;

/// The changes that are prefetched together. Their cache lines fit into the first-level cache.
pub const GROUP: usize = 32;
/// Number of orders below which the books fit in the cache, and prefetching does not pay.
const ORDERS_MIN: usize = 4_096;

/// An upcoming change of an order.
#[derive(Clone, Copy)]
pub struct Hint {
    order_id: u64,
    instrument: u32,
    /// The price at which it may join a queue, and its side unless it is resting.
    price: Option<i64>,
    side: Option<Side>,
}

impl Hint {
    #[inline]
    pub(crate) fn of_message(
        &(EventPosition { instrument, .. }, ref message): &(EventPosition, Message),
    ) -> Option<Self> {
        let (order_id, price, side) = match *message {
            Message::OrderAdded { order_id, price, side, .. } => (order_id, Some(price), Some(side)),
            Message::OrderReplaced { order_id, price, .. } => (order_id, Some(price), None),
            Message::OrderExecuted { order_id, .. }
            | Message::OrderReduced { order_id, .. }
            | Message::OrderDeleted { order_id } => (order_id, None, None),
            _ => return None,
        };
        Some(Self { order_id, instrument, price, side })
    }

    #[inline]
    pub(crate) fn of_event(event: &Event) -> Option<Self> {
        let (order_id, instrument, price, side) = match event {
            Event::Accepted(order) => (order.order_id, order.instrument, order.price, Some(order.side)),
            Event::AcceptedExtended(order) => (order.order_id, order.instrument, order.price.get(), Some(order.side)),
            Event::Replaced(order) => (order.order_id, order.instrument, Some(order.price), None),
            Event::Filled(fill) => (fill.maker.order_id, fill.instrument, None, None),
            Event::Reduced(order) => (order.order_id, order.instrument, None, None),
            Event::Cancelled(order) => (order.order_id, order.instrument, None, None),
            _ => return None,
        };
        Some(Self { order_id, instrument, price, side })
    }
}

/// The progress of one hint.
#[derive(Clone, Copy)]
struct Lookup {
    hash: u32,
    /// The entries in `Book::recent_levels` of the joined level, for a buy and for a sell.
    entries: Option<[usize; 2]>,
    side: Option<Side>,
    order: u32,
    joined: u32,
}

impl Book {
    /// Prefetches for the first [`GROUP`] hints. It changes nothing.
    pub(crate) fn prefetch(&self, hints: impl Iterator<Item = Hint>) {
        if self.orders.used() < ORDERS_MIN {
            return;
        }
        let (mut lookups, mut count) =
            ([Lookup { hash: 0, entries: None, side: None, order: NONE, joined: NONE }; GROUP], 0);
        for (lookup, hint) in lookups.iter_mut().zip(hints) {
            let entries =
                |(listing, price)| [Side::Buy, Side::Sell].map(|side| self.recent_entry(listing, side, price));
            (lookup.hash, lookup.side) = (hash_of(0, 0, hint.order_id), hint.side);
            lookup.entries = self.index_of(hint.instrument).zip(hint.price).map(entries);
            self.by_id.prefetch(lookup.hash);
            lookup.entries.inspect(|[entry, _]| prefetch(&self.recent_levels[*entry]));
            count += 1;
        }
        let lookups = &mut lookups[..count];
        for lookup in lookups.iter_mut().filter(|lookup| lookup.side.is_none()) {
            lookup.order = self.by_id.candidate(lookup.hash);
            self.orders.prefetch(lookup.order);
        }
        for lookup in lookups.iter_mut() {
            if let Some(order) = self.orders.get(lookup.order) {
                self.levels.prefetch(order.level);
                self.orders.prefetch(order.prev);
                self.orders.prefetch(order.next);
                lookup.side = Some(order.side);
            }
            if let Some((entries, side)) = lookup.entries.zip(lookup.side) {
                lookup.joined = self.recent_levels[entries[side_index(side)]];
                self.levels.prefetch(lookup.joined);
            }
        }
        for level in lookups.iter().filter_map(|lookup| self.levels.get(lookup.joined)) {
            self.orders.prefetch(level.tail);
        }
    }
}
