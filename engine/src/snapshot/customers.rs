//! The snapshot sections of customers and of credentials, which are also the responses to queries for them.

use super::statuses::next_name;
use super::{CREDENTIALS, CUSTOMERS, Reader, SnapshotError, Writer};
use crate::engine::Engine;
use crate::limits::{ASSIGNED_ID_MAX, CUSTOMER_KEYS_MAX, CUSTOMERS_MAX, KEYS_MAX};
use crate::protocol::command::{CustomerKey, KeyHash, SecretDigest};
use crate::rules::owner_names::{is_alias, is_spelling};
use crate::venue::credentials::Binding;
use crate::venue::credentials::BindingStatus::{self, Listed, Locked, Removed, Restored};
use crate::venue::customers::CustomerStatus::{self, Closed, Frozen, Open};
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
        self.customers.revision = for_each_customer(reader, |reader, customer| self.load_customer(reader, customer))?;
        reader.check(self.customers.count() != 0, "no customers")?;
        let fits = self.customers.count() <= CUSTOMERS_MAX && self.customers.key_count() <= KEYS_MAX;
        reader.check(fits, "too many customers or keys")
    }

    fn load_customer(&mut self, reader: &Reader, customer: CustomerEntry) -> Result<(), SnapshotError> {
        let user = self.users.intern(customer.name);
        self.customers.set_status(user, customer.status);
        for key in customer.keys {
            reader.check(!self.customers.has_key(&key.hash), "repeated key")?;
            self.customers.issue(user, key);
        }
        for hash in customer.revoked {
            reader.check(!self.customers.has_key(&hash), "repeated key")?;
            self.customers.revoke(user, hash);
        }
        Ok(())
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
        let (CredentialEntries { bindings, aliases }, credentials) =
            (credential_entries(reader)?, &mut self.credentials);
        for (owner, status, secret, listed) in bindings {
            credentials.bindings.insert(owner, Binding { status, secret, listed });
        }
        aliases.into_iter().for_each(|(alias, owner, gateway)| credentials.add_alias(alias, owner, gateway));
        reader.check(!credentials.is_empty(), "no credentials")
    }
}

/// A customer in the `CUST` section.
#[derive(Debug)]
pub struct CustomerEntry {
    /// The name.
    pub name: UserName,
    /// The status.
    pub status: CustomerStatus,
    /// The valid keys, oldest first.
    pub keys: Vec<CustomerKey>,
    /// The latest revoked keys, oldest first.
    pub revoked: Vec<KeyHash>,
}

/// The contents of the `CRED` section.
#[derive(Debug, Default)]
pub struct CredentialEntries {
    /// Each owner with its status, the secret to which it is bound, and the secret that was listed last.
    pub bindings: Vec<(UserName, BindingStatus, SecretDigest, SecretDigest)>,
    /// Each alias with an owner, and the gateway that has last listed the pair.
    pub aliases: Vec<(UserName, UserName, u64)>,
}

/// Passes each customer in the payload of [`Engine::write_customers`] to `visit`, and returns the revision.
pub fn read_customers(payload: &[u8], mut visit: impl FnMut(CustomerEntry)) -> Result<u64, SnapshotError> {
    Reader::read_payload(payload, CUSTOMERS, |reader| {
        for_each_customer(reader, |_, customer| {
            visit(customer);
            Ok(())
        })
    })
}

/// Reads the payload of [`Engine::write_credentials`].
pub fn read_credentials(payload: &[u8]) -> Result<CredentialEntries, SnapshotError> {
    Reader::read_payload(payload, CREDENTIALS, credential_entries)
}

fn for_each_customer(
    reader: &mut Reader,
    mut visit: impl FnMut(&Reader, CustomerEntry) -> Result<(), SnapshotError>,
) -> Result<u64, SnapshotError> {
    let (revision, mut previous) = (reader.u64()?, OPERATOR);
    reader.check(revision <= ASSIGNED_ID_MAX, "revision out of range")?;
    while !reader.is_empty() {
        let name = next_name(reader, &mut previous)?;
        reader.check(is_user_name(&name) && !is_spelling(&name), "invalid name of a customer")?;
        let (status, valid, revoked) = (load_status(reader, &[Open, Frozen, Closed])?, reader.u32()?, reader.u32()?);
        let keys_max = if status == Closed { 0 } else { CUSTOMER_KEYS_MAX };
        reader.check(valid.max(revoked) as usize <= keys_max, "too many keys of a customer")?;
        let keys = (0..valid).map(|_| load_key(reader)).collect::<Result<_, _>>()?;
        let revoked = (0..revoked).map(|_| load_key_hash(reader)).collect::<Result<_, _>>()?;
        visit(reader, CustomerEntry { name, status, keys, revoked })?;
    }
    Ok(revision)
}

fn load_key(reader: &mut Reader) -> Result<CustomerKey, SnapshotError> {
    let (hash, requests_per_second, orders_per_second) = (load_key_hash(reader)?, reader.u32()?, reader.u32()?);
    let key = CustomerKey { hash, requests_per_second, orders_per_second, read_only: reader.flag()? };
    reader.check(key.is_valid(), "invalid key").map(|()| key)
}

fn load_key_hash(reader: &mut Reader) -> Result<KeyHash, SnapshotError> {
    let hash: KeyHash = reader.bytes(size_of::<KeyHash>())?.try_into().expect("a hash's length");
    reader.check(hash != KeyHash::default(), "empty key").map(|()| hash)
}

fn credential_entries(reader: &mut Reader) -> Result<CredentialEntries, SnapshotError> {
    let mut entries = CredentialEntries::default();
    let is_owner = |name: &UserName| is_trading_owner(name) && *name != OPERATOR;
    reader.sorted_list(Reader::name, |reader, owner| {
        reader.check(is_owner(&owner), "invalid binding")?;
        let status = load_status(reader, &[Listed, Restored, Removed, Locked])?;
        entries.bindings.push((owner, status, reader.name()?, reader.name()?));
        Ok(())
    })?;
    let load_pair = |reader: &mut Reader| Ok((reader.name()?, reader.name()?));
    reader.sorted_list(load_pair, |reader, (alias, owner)| {
        reader.check(is_alias(&alias) && is_owner(&owner), "invalid alias")?;
        entries.aliases.push((alias, owner, reader.u64()?));
        Ok(())
    })?;
    Ok(entries)
}

/// Reads one of `statuses`, which are numbered from 1.
fn load_status<T: Copy>(reader: &mut Reader, statuses: &[T]) -> Result<T, SnapshotError> {
    let index = usize::from(reader.u8()?).wrapping_sub(1);
    statuses.get(index).copied().ok_or_else(|| reader.invalid("invalid status"))
}
