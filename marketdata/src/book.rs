//! The public order books, built from public messages alone. Publisher and receivers use the same implementation.

mod amendments;
pub(crate) mod lookahead;

use crate::listing::{Listing, Terms};
use crate::message::{EventPosition, Message, RETIRED, Side};
use crate::slab::{NONE, Slab};
use engine::index::{Index, hash_of};
use engine::limits::{INSTRUMENTS_MAX, ORDERS_MAX, PRICE_MAX_TICKS, QUANTITY_MAX_LOTS};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

const PRICES: RangeInclusive<i64> = 1..=PRICE_MAX_TICKS;
const QUANTITIES: RangeInclusive<i64> = 1..=QUANTITY_MAX_LOTS;
const RECENT_ENTRIES_PER_LEVEL: usize = 4;

/// The reason a message does not apply to the book: it is invalid, or an earlier one was missed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BookError {
    /// The instrument is not listed.
    Instrument,
    /// The order is unknown, or a duplicate.
    Order,
    /// A price, quantity or id is out of range, or there are too many orders.
    Range,
    /// The level does not match the sum of its orders.
    Level,
}

/// An aggregated price level.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Level {
    /// Price in ticks.
    pub price: i64,
    /// Total displayed quantity in lots.
    pub quantity: i64,
    /// Number of orders.
    pub orders: u32,
}

/// The public view of a resting order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RestingOrder {
    /// Order id.
    pub order_id: u64,
    /// Price in ticks.
    pub price: i64,
    /// Displayed quantity in lots.
    pub shown: i64,
    /// Instrument id.
    pub instrument: u32,
    /// Buy or sell.
    pub side: Side,
}

#[derive(Debug)]
#[repr(align(32))]
struct OrderSlot {
    order_id: u64,
    shown: i64,
    level: u32,
    prev: u32,
    next: u32,
    side: Side,
}

#[derive(Debug)]
#[repr(align(64))]
struct LevelSlot {
    price: i64,
    quantity: i64,
    orders: u32,
    listing: u32,
    side: Side,
    head: u32,
    tail: u32,
    /// Quantity and order count at the start of the command, if the level has been touched since.
    before: Option<(i64, u32)>,
}

/// The public books of all instruments.
#[derive(Debug, Default)]
pub struct Book {
    orders: Slab<OrderSlot>,
    levels: Slab<LevelSlot>,
    by_id: Index,
    /// A direct-mapped cache of level slots, which spares most searches of a listing's tree. Its length is a power of
    /// two.
    recent_levels: Vec<u32>,
    /// Index in `listings` by instrument id, or `NONE`.
    by_instrument: Vec<u32>,
    listings: Vec<Listing>,
    /// Symbol and id of each instrument that is not retired.
    symbols: BTreeSet<([u8; 16], u32)>,
    /// The next id of each amended one. Snapshots may list them in any order.
    successors: BTreeMap<u32, u32>,
    /// Levels touched since [`Book::flush_levels`], in order of first change.
    changed: Vec<u32>,
}

impl Book {
    /// Returns all instruments in listing order.
    pub fn listings(&self) -> &[Listing] {
        &self.listings
    }

    /// Returns the listing of an instrument.
    #[inline]
    pub fn listing(&self, instrument: u32) -> Option<&Listing> {
        self.index_of(instrument).map(|index| &self.listings[index as usize])
    }

    /// Returns the listing that has this symbol now. In old journals several may share one; the lowest id wins.
    pub fn find(&self, symbol: &[u8]) -> Option<&Listing> {
        let mut padded = [0; 16];
        padded.get_mut(..symbol.len())?.copy_from_slice(symbol);
        self.listing(self.symbols.range((padded, 0)..=(padded, u32::MAX)).next()?.1)
    }

    /// Marks an instrument as retired, which frees its symbol.
    pub(crate) fn retire(&mut self, instrument: u32) -> Result<(), BookError> {
        let listing = self.listing_mut(instrument).ok_or(BookError::Instrument)?;
        listing.is_retired = true;
        let symbol = listing.terms.symbol;
        self.symbols.remove(&(symbol, instrument));
        Ok(())
    }

    /// Returns the listing of an instrument for modification.
    #[inline]
    pub fn listing_mut(&mut self, instrument: u32) -> Option<&mut Listing> {
        self.index_of(instrument).map(|index| &mut self.listings[index as usize])
    }

    /// Returns the number of displayed orders in all books.
    pub fn orders_shown(&self) -> usize {
        self.orders.used()
    }

    /// Returns a displayed order by id.
    #[inline]
    pub fn order(&self, order_id: u64) -> Option<RestingOrder> {
        self.slot_of(order_id).map(|slot| self.resting(slot))
    }

    /// Returns the levels of one side, best first.
    pub fn levels(&self, instrument: u32, side: Side) -> impl Iterator<Item = Level> + '_ {
        self.level_slots(instrument, side).map(|slot| {
            let LevelSlot { price, quantity, orders, .. } = self.levels[slot];
            Level { price, quantity, orders }
        })
    }

    /// Returns the orders of one side in priority order.
    pub fn queue(&self, instrument: u32, side: Side) -> impl Iterator<Item = RestingOrder> + '_ {
        self.level_slots(instrument, side).flat_map(|level| self.orders_at(level))
    }

    /// Applies a public message.
    #[inline]
    pub fn apply(&mut self, position: &EventPosition, message: &Message) -> Result<(), BookError> {
        match *message {
            Message::OrderAdded { order_id, price, shown, side } => {
                self.add(position.instrument, side, order_id, price, shown)
            }
            Message::OrderExecuted { order_id, shown, .. } => self.set_shown(order_id, shown),
            Message::OrderReduced { order_id, shown } if shown > 0 => self.set_shown(order_id, shown),
            Message::OrderReduced { .. } => Err(BookError::Range),
            Message::OrderReplaced { order_id, shown, priority_kept: true, .. } => self.set_shown(order_id, shown),
            Message::OrderReplaced { order_id, price, shown, .. } => {
                let order = self.order(order_id).ok_or(BookError::Order)?;
                self.set_shown(order_id, 0)?;
                self.add(order.instrument, order.side, order_id, price, shown)
            }
            Message::OrderRefreshed { order_id, shown, priority_kept: true, .. } => self.set_shown(order_id, shown),
            Message::OrderRefreshed { order_id, price, shown, side, .. } => {
                self.add(position.instrument, side, order_id, price, shown)
            }
            Message::OrderDeleted { order_id } => self.set_shown(order_id, 0),
            Message::LevelChanged { price, quantity, orders, side } => {
                let actual =
                    self.level(position.instrument, side, price).unwrap_or(Level { price, quantity: 0, orders: 0 });
                if actual == (Level { price, quantity, orders }) { Ok(()) } else { Err(BookError::Level) }
            }
            Message::MarketPhase { .. } if position.flags & RETIRED != 0 => {
                self.retire(position.instrument)?;
                self.apply_instrument(position.instrument, message)
            }
            _ => self.apply_instrument(position.instrument, message),
        }
    }

    fn apply_instrument(&mut self, instrument: u32, message: &Message) -> Result<(), BookError> {
        if let Message::InstrumentListed { symbol, tick_size, lot_size } = *message {
            return self.list(instrument, Terms { symbol, tick_size, lot_size });
        }
        let listing = self.listing_mut(instrument).ok_or(BookError::Instrument)?;
        match *message {
            Message::MarketPhase { phase } => listing.set_phase(phase),
            Message::Indicative(indication) => listing.indication = indication,
            Message::Statistics(statistics) => listing.statistics = statistics,
            _ => {}
        }
        Ok(())
    }

    /// Calls `on_change` for each level that the command changed, in order of first change, and removes empty levels.
    pub fn flush_levels(&mut self, mut on_change: impl FnMut(u32, Side, Level)) {
        for index in 0..self.changed.len() {
            let slot = self.changed[index];
            let level = &mut self.levels[slot];
            let before = level.before.take();
            let LevelSlot { price, quantity, orders, listing, side, .. } = *level;
            let listing = &mut self.listings[listing as usize];
            if before != Some((quantity, orders)) {
                on_change(listing.instrument, side, Level { price, quantity, orders });
            }
            if orders == 0 {
                listing.sides[side_index(side)].remove(&price);
                self.levels[slot].listing = NONE; // for `recent_levels`
                self.levels.remove(slot);
            }
        }
        self.changed.clear();
    }

    /// Removes all orders of an instrument.
    pub fn clear(&mut self, instrument: u32) {
        for side in [Side::Buy, Side::Sell] {
            let ids: Vec<u64> = self.queue(instrument, side).map(|order| order.order_id).collect();
            for order_id in ids {
                self.set_shown(order_id, 0).expect("the order is in the book");
            }
        }
        self.flush_levels(|_, _, _| {});
    }

    fn list(&mut self, instrument: u32, terms: Terms) -> Result<(), BookError> {
        if instrument >= INSTRUMENTS_MAX {
            return Err(BookError::Range);
        }
        if let Some(listing) = self.listing_mut(instrument) {
            listing.terms = terms;
            return Ok(());
        }
        let required_len = instrument as usize + 1;
        if self.by_instrument.len() < required_len {
            self.by_instrument.resize(required_len, NONE);
        }
        self.by_instrument[instrument as usize] = self.listings.len() as u32;
        self.symbols.insert((terms.symbol, instrument));
        self.listings.push(Listing::new(instrument, terms));
        Ok(())
    }

    #[inline]
    fn add(&mut self, instrument: u32, side: Side, order_id: u64, price: i64, shown: i64) -> Result<(), BookError> {
        let listing = self.index_of(instrument).ok_or(BookError::Instrument)?;
        let in_range = PRICES.contains(&price) && QUANTITIES.contains(&shown);
        if !in_range || self.orders.used() >= ORDERS_MAX as usize {
            return Err(BookError::Range);
        }
        if self.slot_of(order_id).is_some() {
            return Err(BookError::Order);
        }
        let level = self.level_for(listing, side, price);
        self.touch(level);
        let prev = self.levels[level].tail;
        let slot = self.orders.add(OrderSlot { order_id, shown, level, prev, next: NONE, side });
        let hash = |order: &OrderSlot| hash_of(0, 0, order.order_id);
        self.by_id.insert(hash(&self.orders[slot]), slot, |slot| &self.orders[slot], hash);
        let entry = &mut self.levels[level];
        entry.tail = slot;
        entry.quantity += shown;
        entry.orders += 1;
        match prev {
            NONE => entry.head = slot,
            _ => self.orders[prev].next = slot,
        }
        Ok(())
    }

    /// Sets an order's displayed quantity. 0 removes the order.
    #[inline]
    fn set_shown(&mut self, order_id: u64, shown: i64) -> Result<(), BookError> {
        let slot = self.slot_of(order_id).ok_or(BookError::Order)?;
        if !(0..=QUANTITY_MAX_LOTS).contains(&shown) {
            return Err(BookError::Range);
        }
        let level = self.orders[slot].level;
        self.touch(level);
        let previous_shown = std::mem::replace(&mut self.orders[slot].shown, shown);
        self.levels[level].quantity += shown - previous_shown;
        if shown == 0 {
            self.unlink(slot);
        }
        Ok(())
    }

    fn unlink(&mut self, slot: u32) {
        let OrderSlot { order_id, level, prev, next, .. } = self.orders[slot];
        let entry = &mut self.levels[level];
        entry.orders -= 1;
        match prev {
            NONE => entry.head = next,
            _ => self.orders[prev].next = next,
        }
        match next {
            NONE => entry.tail = prev,
            _ => self.orders[next].prev = prev,
        }
        self.by_id.remove(hash_of(0, 0, order_id), slot);
        self.orders[slot].level = NONE; // marks the slot as free
        self.orders.remove(slot);
    }

    #[inline]
    fn touch(&mut self, slot: u32) {
        let level = &mut self.levels[slot];
        if level.before.is_none() {
            level.before = Some((level.quantity, level.orders));
            self.changed.push(slot);
        }
    }

    #[inline]
    fn level_for(&mut self, listing: u32, side: Side, price: i64) -> u32 {
        if let Some(slot) = self.recent_level(listing, side, price) {
            return slot;
        }
        let levels = &mut self.levels;
        let slot = *self.listings[listing as usize].sides[side_index(side)].entry(price).or_insert_with(|| {
            let (quantity, orders, head, tail) = (0, 0, NONE, NONE);
            levels.add(LevelSlot { price, quantity, orders, listing, side, head, tail, before: None })
        });
        if self.recent_levels.len() < RECENT_ENTRIES_PER_LEVEL * self.levels.used() {
            self.recent_levels.resize((RECENT_ENTRIES_PER_LEVEL * self.levels.used()).next_power_of_two(), NONE);
        }
        let entry = self.recent_entry(listing, side, price);
        self.recent_levels[entry] = slot;
        slot
    }

    /// Returns a level's index in `recent_levels`. Both sides of a price are adjacent, and so are consecutive prices.
    /// Multiples of the golden ratio spread the listings evenly.
    #[inline]
    fn recent_entry(&self, listing: u32, side: Side, price: i64) -> usize {
        let length = self.recent_levels.len();
        let start = (listing.wrapping_mul(0x9e37_79b9) as usize * (length / 2)) >> u32::BITS;
        (start.wrapping_add(price as usize) << 1 | side_index(side)) & length.saturating_sub(1)
    }

    #[inline]
    fn recent_level(&self, listing: u32, side: Side, price: i64) -> Option<u32> {
        let slot = *self.recent_levels.get(self.recent_entry(listing, side, price))?;
        self.is_level(slot, listing, side, price).then_some(slot)
    }

    #[inline]
    fn is_level(&self, slot: u32, listing: u32, side: Side, price: i64) -> bool {
        self.levels.get(slot).is_some_and(|level| (level.listing, level.side, level.price) == (listing, side, price))
    }

    fn level(&self, instrument: u32, side: Side, price: i64) -> Option<Level> {
        let listing = self.index_of(instrument)?;
        // A command's last messages name the levels that it has changed, which are mostly one or two.
        let changed = self.changed.iter().take(2).find(|&&slot| self.is_level(slot, listing, side, price));
        let slot = *changed.or_else(|| self.listings[listing as usize].sides[side_index(side)].get(&price))?;
        let LevelSlot { quantity, orders, .. } = self.levels[slot];
        Some(Level { price, quantity, orders })
    }

    #[inline]
    fn index_of(&self, instrument: u32) -> Option<u32> {
        self.by_instrument.get(instrument as usize).copied().filter(|&index| index != NONE)
    }

    #[inline]
    fn slot_of(&self, order_id: u64) -> Option<u32> {
        self.by_id.find(hash_of(0, 0, order_id), |slot| self.orders[slot].order_id == order_id)
    }

    fn resting(&self, slot: u32) -> RestingOrder {
        let OrderSlot { order_id, shown, level, .. } = self.orders[slot];
        let LevelSlot { price, listing, side, .. } = self.levels[level];
        RestingOrder { order_id, price, shown, instrument: self.listings[listing as usize].instrument, side }
    }

    /// Returns the non-empty levels of a side, best first.
    fn level_slots(&self, instrument: u32, side: Side) -> impl Iterator<Item = u32> + '_ {
        let listed = self.listing(instrument).filter(|_| side != Side::NullVal);
        let levels = listed.into_iter().flat_map(move |listing| {
            let (buys, sells) = (&listing.sides[0], &listing.sides[1]);
            let best_buys = (side == Side::Buy).then(|| buys.values().rev());
            let best_sells = (side == Side::Sell).then(|| sells.values());
            best_buys.into_iter().flatten().chain(best_sells.into_iter().flatten()).copied()
        });
        levels.filter(|&slot| self.levels[slot].orders > 0)
    }

    fn orders_at(&self, level: u32) -> impl Iterator<Item = RestingOrder> + '_ {
        let non_null = |slot: u32| (slot != NONE).then_some(slot);
        std::iter::successors(non_null(self.levels[level].head), move |&slot| non_null(self.orders[slot].next))
            .map(|slot| self.resting(slot))
    }
}

fn side_index(side: Side) -> usize {
    usize::from(side == Side::Sell)
}
