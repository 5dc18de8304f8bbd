//! Customers and their keys. A customer is a user whose name is never reused, and who logs on through gateways.

use crate::limits::{CUSTOMER_CHANGES_KEPT, CUSTOMER_KEYS_MAX};
use crate::protocol::command::{CustomerKey, KeyHash};
use std::collections::{BTreeMap, VecDeque};

/// The status of a customer. Snapshots store the numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CustomerStatus {
    /// Unrestricted.
    Open = 1,
    /// May not enter orders, and no funds may leave.
    Frozen = 2,
    /// Ended for good.
    Closed = 3,
}

#[derive(Debug)]
pub(crate) struct Customer {
    pub status: CustomerStatus,
    /// The valid keys, oldest first.
    pub keys: Vec<CustomerKey>,
    /// The latest revoked keys, oldest first. They keep a late repeat of `IssueKey` from reviving one.
    pub revoked: Vec<KeyHash>,
}

/// All customers, by user number.
#[derive(Debug, Default)]
pub(crate) struct Customers {
    by_user: Vec<Option<Customer>>,
    count: usize,
    /// The number of frozen and closed customers.
    restricted: usize,
    /// The customer of each valid or revoked key.
    by_key: BTreeMap<KeyHash, u32>,
    /// The number of changes so far.
    pub revision: u64,
    /// The customers of the latest changes, oldest first. A snapshot omits them.
    changed: VecDeque<u32>,
}

impl Customers {
    #[inline]
    pub fn get(&self, user: u32) -> Option<&Customer> {
        self.by_user.get(user as usize)?.as_ref()
    }

    #[inline]
    pub fn status(&self, user: u32) -> Option<CustomerStatus> {
        self.get(user).map(|customer| customer.status)
    }

    pub fn count(&self) -> usize {
        self.count
    }

    pub fn key_count(&self) -> usize {
        self.by_key.len()
    }

    /// Returns true if any customer may not enter orders. Until then, orders skip the check.
    #[inline]
    pub fn has_restricted(&self) -> bool {
        self.restricted != 0
    }

    /// Sets the status of a new or existing customer. A closed one keeps no keys.
    pub fn set_status(&mut self, user: u32, status: CustomerStatus) {
        self.by_user.resize_with(self.by_user.len().max(user as usize + 1), || None);
        let customer = self.by_user[user as usize].get_or_insert_with(|| {
            self.count += 1;
            Customer { status: CustomerStatus::Open, keys: Vec::new(), revoked: Vec::new() }
        });
        self.restricted += usize::from(status != CustomerStatus::Open);
        self.restricted -= usize::from(std::mem::replace(&mut customer.status, status) != CustomerStatus::Open);
        if status == CustomerStatus::Closed {
            let valid = std::mem::take(&mut customer.keys).into_iter().map(|key| key.hash);
            valid.chain(std::mem::take(&mut customer.revoked)).for_each(|hash| _ = self.by_key.remove(&hash));
        }
    }

    /// Returns true if a key is valid or revoked.
    pub fn has_key(&self, hash: &KeyHash) -> bool {
        self.by_key.contains_key(hash)
    }

    /// Returns true if the hash of a valid key begins with `prefix`.
    pub fn has_valid_key(&self, prefix: &[u8]) -> bool {
        let first: KeyHash = std::array::from_fn(|index| prefix.get(index).copied().unwrap_or(0));
        let mut matches = self.by_key.range(first..).take_while(|(hash, _)| hash.starts_with(prefix));
        matches.any(|(hash, &user)| self.get(user).is_some_and(|it| it.keys.iter().any(|key| key.hash == *hash)))
    }

    /// Adds a key that no customer has.
    pub fn issue(&mut self, user: u32, key: CustomerKey) {
        let keys = &mut self.by_user[user as usize].as_mut().expect("a customer").keys;
        keys.reserve_exact(1);
        keys.push(key);
        self.by_key.insert(key.hash, user);
    }

    /// Revokes a key that is not revoked yet, and that no other customer has.
    pub fn revoke(&mut self, user: u32, hash: KeyHash) {
        let customer = self.by_user[user as usize].as_mut().expect("a customer");
        customer.keys.retain(|key| key.hash != hash);
        if customer.revoked.len() == CUSTOMER_KEYS_MAX {
            self.by_key.remove(&customer.revoked.remove(0));
        }
        customer.revoked.push(hash);
        self.by_key.insert(hash, user);
    }

    pub fn note_change(&mut self, user: u32) {
        if self.changed.len() == CUSTOMER_CHANGES_KEPT {
            self.changed.pop_front();
        }
        self.changed.push_back(user);
        self.revision += 1;
    }

    /// Returns the customer of each change after `revision`, or `None` if not all of them are kept.
    pub fn changed_after(&self, revision: u64) -> Option<impl Iterator<Item = u32>> {
        let count = usize::try_from(self.revision.checked_sub(revision)?).ok()?;
        Some(self.changed.range(self.changed.len().checked_sub(count)?..).copied())
    }
}
