//! The permanent numbers of named accounts. Clients choose the keys, so the table is a tree and not a hash table.

use crate::limits::{ACCOUNT_NAMES_GUARANTEED, ACCOUNT_NAMES_MAX};
use crate::protocol::extensions::AccountName;
use crate::venue::users::UserName;
use std::collections::BTreeMap;

/// The names of all owners' accounts.
#[derive(Debug, Default)]
pub(crate) struct AccountNames {
    /// By account number and owner.
    names: BTreeMap<(u32, UserName), AccountName>,
    counts: BTreeMap<UserName, usize>,
}

impl AccountNames {
    pub fn is_empty(&self) -> bool {
        self.names.is_empty()
    }

    pub fn count(&self) -> usize {
        self.names.len()
    }

    /// Returns the entries by account number and owner.
    pub fn in_order(&self) -> impl Iterator<Item = (&(u32, UserName), &AccountName)> {
        self.names.iter()
    }

    /// Returns the number that an owner's name has.
    pub fn find(&self, owner: &UserName, name: &AccountName) -> Option<u32> {
        name.candidates().into_iter().find(|&number| self.names.get(&(number, *owner)) == Some(name))
    }

    pub fn is_named(&self, owner: &UserName, number: u32) -> bool {
        self.names.contains_key(&(number, *owner))
    }

    /// Returns the name that has a number. If owners differ, it is the first owner's.
    pub fn name_of(&self, number: u32) -> Option<&AccountName> {
        self.names.range((number, [0; 16])..=(number, [u8::MAX; 16])).next().map(|(_, name)| name)
    }

    /// Returns true if the owner's quota allows another name.
    pub fn has_capacity(&self, owner: &UserName) -> bool {
        let free = ACCOUNT_NAMES_MAX.saturating_sub(self.names.len());
        self.counts.get(owner).is_none_or(|&count| count < free.max(ACCOUNT_NAMES_GUARANTEED))
    }

    pub fn insert(&mut self, owner: UserName, number: u32, name: AccountName) {
        self.names.insert((number, owner), name);
        *self.counts.entry(owner).or_default() += 1;
    }

    /// Undoes [`AccountNames::insert`], for a command that is rejected.
    pub fn remove(&mut self, owner: UserName, number: u32) {
        self.names.remove(&(number, owner));
        if let Some(count @ 2..) = self.counts.remove(&owner) {
            self.counts.insert(owner, count - 1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_owner_takes_at_most_half_of_the_free_entries_and_a_full_table_keeps_nobody_out() {
        let (mut names, mut numbers) = (AccountNames::default(), 0..);
        let taken = Vec::from_iter((0..16).map(|owner| {
            while names.has_capacity(&[owner; 16]) {
                names.insert([owner; 16], numbers.next().unwrap(), AccountName([0; 32]));
            }
            names.counts[&[owner; 16]]
        }));
        assert_eq!([taken[0], taken[1]], [ACCOUNT_NAMES_MAX / 2, ACCOUNT_NAMES_MAX / 4]);
        assert_eq!(taken[15], ACCOUNT_NAMES_GUARANTEED);
    }
}
