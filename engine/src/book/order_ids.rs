//! The index from order id to slot. It is filled on demand, so orders that are never addressed by order id cost nothing
//! here.
//!
//! A lookup first indexes the orders placed since the session's last lookup. They are at the end of the session's list,
//! so each order is visited once. An entry stays until its slot is indexed again, which bounds the index by the number
//! of slots.

use crate::book::orders::Orders;
use crate::collections::NONE;
use crate::collections::index::{Index, Secret, hash_of};

/// Slots of orders by order id.
#[derive(Debug, Default)]
pub struct OrderIds {
    index: Index,
    /// The order id under which each slot is indexed, or 0. The order may no longer be live.
    indexed: Vec<u64>,
    secret: Secret,
}

impl OrderIds {
    pub fn new(secret: Secret) -> Self {
        Self { secret, ..Self::default() }
    }

    /// Indexes a session's orders, from the `newest` back to the first that is indexed already.
    pub fn catch_up(&mut self, orders: &Orders, newest: u32) {
        let mut slot = newest;
        while let Some(order) = orders.get(slot)
            && self.indexed.get(slot as usize) != Some(&order.order_id)
        {
            self.insert(slot, order.order_id);
            slot = order.owner_prev;
        }
    }

    /// Returns the slot of the live order with this id, if it is indexed.
    pub fn find(&self, orders: &Orders, order_id: u64) -> Option<u32> {
        let slot =
            self.index.find(hash_of(self.secret, 0, order_id), |slot| self.indexed[slot as usize] == order_id)?;
        (orders[slot].order_id == order_id && orders[slot].owner != NONE).then_some(slot)
    }

    fn insert(&mut self, slot: u32, order_id: u64) {
        let secret = self.secret;
        let hash = |order_id: &u64| hash_of(secret, 0, *order_id);
        if self.indexed.len() <= slot as usize {
            self.indexed.resize(slot as usize + 1, 0);
        }
        let previous = std::mem::replace(&mut self.indexed[slot as usize], order_id);
        if previous != 0 {
            self.index.remove(hash(&previous), slot);
        }
        self.index.insert(hash(&order_id), slot, |slot| &self.indexed[slot as usize], hash);
    }
}
