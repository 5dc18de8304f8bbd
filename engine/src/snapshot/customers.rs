//! The snapshot sections of customers and of credentials, which are also the responses to queries for them.

use super::statuses::next_name;
use super::{Reader, SnapshotError, Writer};
use crate::engine::Engine;
use crate::limits::{ASSIGNED_ID_MAX, CUSTOMER_KEYS_MAX, CUSTOMERS_MAX, KEYS_MAX};
use crate::protocol::command::{CustomerKey, KeyHash};
use crate::rules::owner_names::{is_alias, is_spelling};
use crate::venue::credentials::Binding;
use crate::venue::credentials::BindingStatus::{self, Listed, Locked, Removed, Restored};
use crate::venue::customers::CustomerStatus::{Closed, Frozen, Open};
use crate::venue::funds::is_trading_owner;
use crate::venue::users::{OPERATOR, UserName, is_user_name};
use std::collections::BTreeSet;

impl Engine {
    /// Appends the payload of the snapshot's `CUST` section, with all customers or with those among `names`.
    pub fn write_customers(&self, names: Option<BTreeSet<&UserName>>, out: &mut Vec<u8>) {
        Writer::append(out, |out| match names {
            Some(names) => self.save_customers(names.into_iter().filter_map(|name| self.users.find(name)), out),
            None => self.save_customers(self.users.by_name().map(|(_, user)| user), out),
        });
    }

    /// Returns the number of owners or of wallets, whichever is larger. It measures the work of writing them all.
    pub fn owner_entries(&self) -> usize {
        self.users.name_count().max(self.funds.wallets.count())
    }

    /// Appends the payload of the snapshot's `CRED` section.
    pub fn write_credentials(&self, out: &mut Vec<u8>) {
        Writer::append(out, |out| self.save_credentials(out));
    }

    /// Returns the status of a user's or tenant's credential, if the log knows its secret.
    pub fn binding_status(&self, owner: &UserName) -> Option<BindingStatus> {
        self.credentials.status(owner)
    }

    pub(super) fn save_customers(&self, users: impl Iterator<Item = u32>, out: &mut Writer) {
        out.u64(self.customers.revision);
        for (user, customer) in users.filter_map(|user| Some((user, self.customers.get(user)?))) {
            out.bytes(self.users.name(user));
            out.u8(customer.status as u8);
            out.count(customer.keys.len());
            out.count(customer.revoked.len());
            for key in &customer.keys {
                out.bytes(&key.hash);
                out.u32(key.requests_per_second);
                out.u32(key.orders_per_second);
                out.flag(key.read_only);
            }
            out.bytes(customer.revoked.as_flattened());
        }
    }

    pub(super) fn load_customers(&mut self, reader: &mut Reader) -> Result<(), SnapshotError> {
        self.customers.revision = reader.u64()?;
        reader.check(self.customers.revision <= ASSIGNED_ID_MAX, "revision out of range")?;
        let mut previous = OPERATOR;
        while previous == OPERATOR || !reader.is_empty() {
            let name = next_name(reader, &mut previous)?;
            reader.check(is_user_name(&name) && !is_spelling(&name), "invalid name of a customer")?;
            let (user, status) = (self.users.intern(name), load_status(reader, &[Open, Frozen, Closed])?);
            self.customers.set_status(user, status);
            let (valid, revoked) = (reader.u32()?, reader.u32()?);
            let keys_max = if status == Closed { 0 } else { CUSTOMER_KEYS_MAX };
            reader.check(valid.max(revoked) as usize <= keys_max, "too many keys of a customer")?;
            for _ in 0..valid {
                let (hash, requests_per_second, orders_per_second) =
                    (self.load_key_hash(reader)?, reader.u32()?, reader.u32()?);
                let key = CustomerKey { hash, requests_per_second, orders_per_second, read_only: reader.flag()? };
                reader.check(key.is_valid(), "invalid key")?;
                self.customers.issue(user, key);
            }
            for _ in 0..revoked {
                let hash = self.load_key_hash(reader)?;
                self.customers.revoke(user, hash);
            }
        }
        let fits = self.customers.count() <= CUSTOMERS_MAX && self.customers.key_count() <= KEYS_MAX;
        reader.check(fits, "too many customers or keys")
    }

    fn load_key_hash(&self, reader: &mut Reader) -> Result<KeyHash, SnapshotError> {
        let hash: KeyHash = reader.bytes(size_of::<KeyHash>())?.try_into().expect("a hash's length");
        reader.check(hash != KeyHash::default() && !self.customers.has_key(&hash), "empty or repeated key")?;
        Ok(hash)
    }

    pub(super) fn save_credentials(&self, out: &mut Writer) {
        out.list(&self.credentials.bindings, |out, (owner, binding)| {
            out.bytes(owner);
            out.u8(binding.status as u8);
            out.bytes(&binding.secret);
            out.bytes(&binding.listed);
        });
        out.list(self.credentials.aliases(), |out, ((alias, owner), &gateway)| {
            out.bytes(alias);
            out.bytes(owner);
            out.u64(gateway);
        });
    }

    pub(super) fn load_credentials(&mut self, reader: &mut Reader) -> Result<(), SnapshotError> {
        let credentials = &mut self.credentials;
        let mut previous = OPERATOR;
        for _ in 0..reader.u32()? {
            let (owner, status) =
                (next_name(reader, &mut previous)?, load_status(reader, &[Listed, Restored, Removed, Locked])?);
            reader.check(is_trading_owner(&owner), "invalid binding")?;
            credentials.bindings.insert(owner, Binding { status, secret: reader.name()?, listed: reader.name()? });
        }
        for _ in 0..reader.u32()? {
            let (alias, owner) = (reader.name()?, reader.name()?);
            reader.check(is_alias(&alias) && is_trading_owner(&owner) && owner != OPERATOR, "invalid alias")?;
            reader.check(credentials.aliases().keys().next_back() < Some(&(alias, owner)), "aliases out of order")?;
            credentials.add_alias(alias, owner, reader.u64()?);
        }
        reader.check(!credentials.is_empty(), "no credentials")
    }
}

/// Reads one of `statuses`, which are numbered from 1.
fn load_status<T: Copy>(reader: &mut Reader, statuses: &[T]) -> Result<T, SnapshotError> {
    let index = usize::from(reader.u8()?).wrapping_sub(1);
    statuses.get(index).copied().ok_or_else(|| reader.invalid("invalid status"))
}
