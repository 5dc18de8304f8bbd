//! Order ownership: an intrusive list of each session's live orders, oldest first, and a count per user. At most one
//! session without orders is retained.

use crate::book::orders::Orders;
use crate::collections::NONE;
use crate::collections::trie::Nodes;
use crate::venue::users::OPERATOR_NUMBER;

#[derive(Clone, Copy, Debug)]
struct Owner {
    session: u32,
    oldest: u32,
    /// Newest order or, in a free slot, the next free slot.
    newest: u32,
    user: u32,
}

/// All sessions with live orders.
#[derive(Debug)]
pub struct Owners {
    slots: Vec<Owner>,
    free: u32,
    /// Trie from session to slot. It is ordered because kill switches iterate over sessions.
    nodes: Nodes,
    root: u32,
    /// The most recently used owner. Commands of one session tend to arrive in runs.
    recent: u32,
    /// The owner that most recently became empty. It is retained because it is likely to send another order soon.
    retained_empty: u32,
    /// Cursors into the lists. Each holds an order's slot, or `NONE` at the end, and advances when that order is
    /// removed.
    cursors: Vec<u32>,
    /// Live order count by user. The operator is not counted, and this is empty while there is no other user.
    live_by_user: Vec<u32>,
    /// The parent user of each tenant, whose count includes the tenant's orders. Other entries hold the operator.
    parents: Vec<u32>,
}

/// Marks a free entry of `Owners::cursors`.
const UNUSED: u32 = NONE - 1;

impl Owners {
    pub fn new() -> Self {
        Self {
            slots: Vec::new(),
            free: NONE,
            nodes: Nodes::new(),
            root: NONE,
            recent: NONE,
            retained_empty: NONE,
            cursors: Vec::new(),
            live_by_user: Vec::new(),
            parents: Vec::new(),
        }
    }

    /// Returns the user of an owner slot.
    #[inline]
    pub fn user(&self, owner: u32) -> u32 {
        if self.live_by_user.is_empty() { OPERATOR_NUMBER } else { self.slots[owner as usize].user }
    }

    /// Returns the number of live orders of a user other than the operator, including its tenants'.
    pub fn live_orders(&self, user: u32) -> u32 {
        self.live_by_user.get(user as usize).copied().unwrap_or(0)
    }

    /// Makes a tenant's orders count against its user too.
    pub fn set_parent(&mut self, tenant: u32, user: u32) {
        self.live_by_user.resize(self.live_by_user.len().max(user as usize + 1), 0);
        self.parents.resize(self.parents.len().max(tenant as usize + 1), OPERATOR_NUMBER);
        self.parents[tenant as usize] = user;
    }

    /// Moves a session and its live orders from the operator to a user, or from a user to its tenant.
    pub fn transfer(&mut self, orders: &Orders, session: u32, user: u32) {
        self.live_by_user.resize(self.live_by_user.len().max(user as usize + 1), 0);
        if let Some(owner) = self.find(session) {
            let owner = &mut self.slots[owner as usize];
            owner.user = user;
            let non_null = |slot: u32| (slot != NONE).then_some(slot);
            let live = std::iter::successors(non_null(owner.oldest), |&slot| non_null(orders[slot].owner_next));
            self.live_by_user[user as usize] += live.count() as u32;
        }
    }

    /// Adds `orders`, which may be negative, to the counts of an owner's user and that user's parent.
    #[cold]
    fn adjust_live_counts(&mut self, owner: u32, orders: i32) {
        let user = self.user(owner);
        let parent = self.parents.get(user as usize).copied().unwrap_or(OPERATOR_NUMBER);
        for user in [user, parent].into_iter().filter(|&user| user != OPERATOR_NUMBER) {
            let live_count = &mut self.live_by_user[user as usize];
            *live_count = live_count.wrapping_add_signed(orders);
        }
    }

    /// Returns the session's oldest live order, or `NONE`.
    pub fn oldest(&self, session: u32) -> u32 {
        self.find(session).map_or(NONE, |owner| self.slots[owner as usize].oldest)
    }

    /// Returns the session's newest live order, or `NONE`.
    pub fn newest(&self, session: u32) -> u32 {
        self.find(session).map_or(NONE, |owner| self.slots[owner as usize].newest)
    }

    /// Returns the lowest session at or above `session` that has live orders, and its oldest order.
    pub fn first_from(&self, session: u32) -> Option<(u32, u32)> {
        let (session, owner) = self.nodes.first_from(self.root, session.into())?;
        match self.slots[owner as usize].oldest {
            NONE => self.first_from((session as u32).checked_add(1)?),
            oldest => Some((session as u32, oldest)),
        }
    }

    /// Appends an order to its session's list. It must be the session's newest, and `user` must own the session.
    pub fn link(&mut self, orders: &mut Orders, slot: u32, user: u32) {
        let (owner, prev) = self.append(orders, slot, orders[slot].session, user);
        let order = &mut orders[slot];
        (order.owner, order.owner_prev, order.owner_next) = (owner, prev, NONE);
    }

    /// Like [`Owners::link`], for an order that is not stored yet. Returns its owner slot and its predecessor.
    #[inline(always)]
    pub fn append(&mut self, orders: &mut Orders, slot: u32, session: u32, user: u32) -> (u32, u32) {
        let list = match self.slots.get_mut(self.recent as usize) {
            Some(recent) if recent.session == session => recent,
            _ => self.switch_to(session, user),
        };
        let newest = std::mem::replace(&mut list.newest, slot);
        match orders.get_mut(newest) {
            Some(newest) => newest.owner_next = slot,
            None => list.oldest = slot,
        }
        if !self.live_by_user.is_empty() {
            self.adjust_live_counts(self.recent, 1);
        }
        (self.recent, newest)
    }

    /// Removes an order from its session's list.
    #[inline(always)]
    pub fn unlink(&mut self, orders: &mut Orders, slot: u32) {
        let order = &orders[slot];
        let (owner, next, prev) = (order.owner, order.owner_next, order.owner_prev);
        match orders.get_mut(next) {
            Some(next) => next.owner_prev = prev,
            None => self.slots[owner as usize].newest = prev,
        }
        match orders.get_mut(prev) {
            Some(prev) => prev.owner_next = next,
            None => {
                self.slots[owner as usize].oldest = next;
                if next == NONE && owner != self.retained_empty {
                    self.retain_empty(owner);
                }
            }
        }
        if !self.cursors.is_empty() {
            self.advance_cursors(slot, next);
        }
        if !self.live_by_user.is_empty() {
            self.adjust_live_counts(owner, -1);
        }
    }

    /// Retains an owner that has become empty, and frees the previously retained owner if it is still empty.
    #[inline(never)]
    fn retain_empty(&mut self, owner: u32) {
        let previous = std::mem::replace(&mut self.retained_empty, owner);
        if self.slots.get(previous as usize).is_some_and(|owner| owner.oldest == NONE) {
            self.free_owner(previous);
        }
    }

    /// Opens a cursor at the order in `slot` and returns its handle.
    pub fn open_cursor(&mut self, slot: u32) -> usize {
        let handle = self.cursors.iter().position(|&cursor| cursor == UNUSED).unwrap_or(self.cursors.len());
        if handle == self.cursors.len() {
            self.cursors.push(slot);
        } else {
            self.cursors[handle] = slot;
        }
        handle
    }

    /// Returns the slot at a cursor, or `NONE` at the end of the list.
    pub fn cursor_slot(&self, cursor: usize) -> u32 {
        self.cursors[cursor]
    }

    /// Closes a cursor and returns the slot that it was at.
    pub fn close_cursor(&mut self, cursor: usize) -> u32 {
        let slot = std::mem::replace(&mut self.cursors[cursor], UNUSED);
        while self.cursors.last() == Some(&UNUSED) {
            self.cursors.pop();
        }
        slot
    }

    #[cold]
    fn advance_cursors(&mut self, slot: u32, next: u32) {
        for cursor in self.cursors.iter_mut().filter(|cursor| **cursor == slot) {
            *cursor = next;
        }
    }

    #[inline(always)]
    fn find(&self, session: u32) -> Option<u32> {
        if self.slots.get(self.recent as usize).is_some_and(|recent| recent.session == session) {
            return Some(self.recent);
        }
        self.nodes.find(self.root, session.into())
    }

    /// Finds or creates a session's owner and makes it the most recently used one.
    #[inline(never)]
    fn switch_to(&mut self, session: u32, user: u32) -> &mut Owner {
        self.recent = self.nodes.find(self.root, session.into()).unwrap_or_else(|| self.add(session, user));
        &mut self.slots[self.recent as usize]
    }

    fn add(&mut self, session: u32, user: u32) -> u32 {
        let owner = Owner { session, oldest: NONE, newest: NONE, user };
        let slot = self.free;
        let slot = if slot == NONE {
            self.slots.push(owner);
            (self.slots.len() - 1) as u32
        } else {
            self.free = self.slots[slot as usize].newest;
            self.slots[slot as usize] = owner;
            slot
        };
        let leaf = self.nodes.leaf(&mut self.root, session.into());
        self.nodes.set_value(leaf, session.into(), slot);
        slot
    }

    fn free_owner(&mut self, owner: u32) {
        let entry = &mut self.slots[owner as usize];
        let session = entry.session.into();
        entry.newest = self.free;
        let leaf = self.nodes.leaf(&mut self.root, session);
        self.nodes.clear_value(&mut self.root, leaf, session);
        self.free = owner;
        self.recent = NONE;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::book::orders::{BLANK, Order};
    use proptest::prelude::*;
    use std::collections::BTreeMap;

    proptest! {
        #[test]
        fn sessions_are_iterated_in_ascending_order(
            steps in prop::collection::vec(
                (prop_oneof![0u32..200, any::<u32>()], any::<prop::sample::Index>(), 0..5), 1..200,
            ),
        ) {
            let (mut owners, mut orders) = (Owners::new(), Orders::new());
            let mut live: BTreeMap<u32, Vec<u32>> = BTreeMap::new();
            for (session, selector, kind) in steps {
                if kind < 3 || live.is_empty() {
                    let slot = orders.add(Order { session, ..BLANK });
                    owners.link(&mut orders, slot, OPERATOR_NUMBER);
                    live.entry(session).or_default().push(slot);
                } else {
                    let index = selector.index(live.len());
                    let (&owner, slots) = live.iter_mut().nth(index).expect("not empty");
                    let slot = slots.remove(selector.index(slots.len()));
                    owners.unlink(&mut orders, slot);
                    orders.remove(slot);
                    if slots.is_empty() {
                        live.remove(&owner);
                    }
                }
                let next = live.range(session..).next().map(|(&session, slots)| (session, slots[0]));
                prop_assert_eq!(owners.first_from(session), next);
                prop_assert_eq!(owners.oldest(session), live.get(&session).map_or(NONE, |slots| slots[0]));
            }
        }
    }
}
