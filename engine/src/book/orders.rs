//! The slab of live orders. Orders take one cache line each and are linked by slot number.

use crate::collections::NONE;
use crate::limits::{ORDERS_MAX, QUANTITY_MAX_LOTS};
use prefetch::prefetch;
use std::collections::TryReserveError;

/// A live order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(align(64))]
pub struct Order {
    /// Order id, assigned by the engine.
    pub order_id: u64,
    /// Client order id.
    pub cl_ord_id: u64,
    /// Open quantity in lots.
    pub leaves: i64,
    /// Filled lots in the low `FILLED_BITS`. Above them, the index of the order's record in
    /// [`crate::book::special::Specials`], or 0 for a plain order.
    pub filled_and_special: u64,
    pub session: u32,
    /// The session's slot in [`crate::book::owners::Owners`]; `NONE` in a free slot.
    pub owner: u32,
    pub account: u32,
    /// Price level in [`crate::book::ladder::Ladders`]; `NONE` for an untriggered stop.
    pub level: u32,
    /// Next order in the level's queue.
    pub next: u32,
    /// Previous order in the level's queue.
    pub prev: u32,
    /// Next newer order of the session.
    pub owner_next: u32,
    /// Next older order of the session.
    pub owner_prev: u32,
}

const _: () = assert!(size_of::<Order>() == 64, "an order is one cache line");

/// An order with no owner and no links.
pub const BLANK: Order = Order {
    order_id: 0,
    cl_ord_id: 0,
    leaves: 0,
    filled_and_special: 0,
    session: 0,
    account: 0,
    level: NONE,
    next: NONE,
    prev: NONE,
    owner: NONE,
    owner_next: NONE,
    owner_prev: NONE,
};

/// Width of the filled quantity in `Order::filled_and_special`.
const FILLED_BITS: u32 = 40;

const _: () = assert!(QUANTITY_MAX_LOTS < 1 << FILLED_BITS, "the filled quantity fits its bits");
const _: () = assert!((ORDERS_MAX as u64) < 1 << (64 - FILLED_BITS), "every record index fits its bits");

impl Order {
    /// Returns the filled quantity in lots.
    #[inline]
    pub fn filled(&self) -> i64 {
        (self.filled_and_special & ((1 << FILLED_BITS) - 1)) as i64
    }

    /// Adds to the filled quantity.
    #[inline]
    pub fn fill(&mut self, quantity: i64) {
        self.filled_and_special += quantity as u64;
    }

    /// Returns true if the order has a record in `Specials`.
    #[inline]
    pub fn is_special(&self) -> bool {
        self.filled_and_special >> FILLED_BITS != 0
    }

    /// Returns the index of the order's record, or 0.
    #[inline]
    pub fn special(&self) -> u32 {
        (self.filled_and_special >> FILLED_BITS) as u32
    }

    /// Sets the index of the order's record. Must be called at most once.
    pub fn set_special(&mut self, number: u32) {
        self.filled_and_special |= u64::from(number) << FILLED_BITS;
    }
}

/// A slab of orders.
#[derive(Debug)]
pub struct Orders {
    slots: Vec<Order>,
    free: u32,
    live: u32,
}

impl Orders {
    pub fn new() -> Self {
        Self { slots: Vec::new(), free: NONE, live: 0 }
    }

    /// Returns the number of live orders.
    #[inline]
    pub fn live(&self) -> u32 {
        self.live
    }

    /// Returns the order in `slot`, or `None` for `NONE`.
    #[inline]
    pub fn get(&self, slot: u32) -> Option<&Order> {
        self.slots.get(slot as usize)
    }

    #[inline(always)]
    pub fn get_mut(&mut self, slot: u32) -> Option<&mut Order> {
        self.slots.get_mut(slot as usize)
    }

    #[inline]
    pub fn prefetch(&self, slot: u32) {
        self.get(slot).inspect(|order| prefetch(*order));
    }

    pub fn reserve(&mut self, orders: usize) {
        self.slots.reserve(orders);
    }

    /// Reserves capacity for `orders` more orders and pre-faults the memory.
    pub fn preallocate(&mut self, orders: usize) -> Result<(), TryReserveError> {
        self.slots.try_reserve(orders)?;
        let len = self.slots.len();
        self.slots.resize(len + orders, BLANK);
        self.slots.truncate(len);
        Ok(())
    }

    /// Stores an order and returns its slot.
    pub fn add(&mut self, order: Order) -> u32 {
        let slot = self.allocate();
        self[slot] = order;
        slot
    }

    /// Allocates a slot for the caller to fill, reusing the most recently freed one.
    #[inline(always)]
    pub fn allocate(&mut self) -> u32 {
        self.live += 1;
        match self.slots.get(self.free as usize) {
            Some(free) => std::mem::replace(&mut self.free, free.next),
            None => self.grow(),
        }
    }

    #[cold]
    fn grow(&mut self) -> u32 {
        self.slots.push(BLANK);
        self.slots.len() as u32 - 1
    }

    /// Frees the slot of an order that is fully unlinked.
    #[inline]
    pub fn remove(&mut self, slot: u32) {
        self.live -= 1;
        let free = self.free;
        let order = &mut self[slot];
        (order.next, order.owner) = (free, NONE);
        self.free = slot;
    }

    /// Returns all orders that are linked to an owner, with their slots.
    pub fn owned(&self) -> impl Iterator<Item = (u32, &Order)> {
        (0..).zip(&self.slots).filter(|(_, order)| order.owner != NONE)
    }
}

impl std::ops::Index<u32> for Orders {
    type Output = Order;
    #[inline]
    fn index(&self, slot: u32) -> &Order {
        &self.slots[slot as usize]
    }
}

impl std::ops::IndexMut<u32> for Orders {
    #[inline]
    fn index_mut(&mut self, slot: u32) -> &mut Order {
        &mut self.slots[slot as usize]
    }
}
