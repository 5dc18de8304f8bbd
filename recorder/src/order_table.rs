//! One session's live orders, by order id.

use crate::checkpoint::LiveOrder;
use engine::index::{Index, hash_of};
use prefetch::prefetch_all;

#[derive(Default)]
pub struct OrderTable {
    /// A free slot has the order id 0.
    slots: Vec<LiveOrder>,
    free: Vec<u32>,
    index: Index,
}

impl OrderTable {
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub fn len(&self) -> usize {
        self.slots.len() - self.free.len()
    }

    /// Prefetches what [`OrderTable::prefetch_order`] reads.
    #[inline(always)]
    pub fn prefetch_index(&self, order_id: u64) {
        self.index.prefetch(hash(order_id));
        prefetch::prefetch_address_to_write(self.free.as_ptr().wrapping_add(self.free.len().saturating_sub(1)).cast());
    }

    /// Prefetches an order, or else the slot that it will probably take.
    #[inline(always)]
    pub fn prefetch_order(&self, order_id: u64) {
        let order = self.slots.get(self.index.candidate(hash(order_id)) as usize);
        order.or_else(|| self.slots.get(*self.free.last()? as usize)).inspect(|order| prefetch_all(*order));
    }

    /// Adds an order that is not in the table.
    #[inline(always)]
    pub fn insert(&mut self, order: LiveOrder) {
        let hash = hash(order.now.order_id);
        let slot = match self.free.pop() {
            Some(slot) => {
                self.slots[slot as usize] = order;
                slot
            }
            None => {
                self.slots.push(order);
                self.slots.len() as u32 - 1
            }
        };
        self.index.insert(hash, slot, |slot| &self.slots[slot as usize].now.order_id, |id| self::hash(*id));
    }

    /// Returns an order and its slot.
    #[inline(always)]
    pub fn find(&mut self, order_id: u64) -> Option<(u32, &mut LiveOrder)> {
        self.slot_of(order_id).map(|slot| (slot, &mut self.slots[slot as usize]))
    }

    pub fn get(&self, order_id: u64) -> Option<&LiveOrder> {
        self.slot_of(order_id).map(|slot| &self.slots[slot as usize])
    }

    #[inline(always)]
    fn slot_of(&self, order_id: u64) -> Option<u32> {
        self.index.find(hash(order_id), |slot| self.slots[slot as usize].now.order_id == order_id)
    }

    #[inline(always)]
    pub fn remove(&mut self, slot: u32) {
        let order_id = std::mem::take(&mut self.slots[slot as usize].now.order_id);
        self.index.remove(hash(order_id), slot);
        self.free.push(slot);
    }

    /// Returns the orders by ascending id.
    pub fn sorted(&self) -> impl ExactSizeIterator<Item = &LiveOrder> {
        let keyed = self.slots.iter().map(|order| (order.now.order_id, order));
        let mut orders: Vec<_> = keyed.filter(|(order_id, _)| *order_id != 0).collect();
        orders.sort_unstable_by_key(|(order_id, _)| *order_id);
        orders.into_iter().map(|(_, order)| order)
    }
}

/// The engine assigns order ids, so the hash needs no secret.
#[inline(always)]
fn hash(order_id: u64) -> u32 {
    hash_of(0, 0, order_id)
}
