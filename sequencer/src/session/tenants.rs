//! Tenants: clients of a gateway that have no user at the venue. The gateway's user opens their sessions and gives each
//! tenant a label; the engine treats every tenant as a separate owner.

use crate::quota::{Quota, QuotaStatus};
pub use crate::session::names::ClientTag;
use crate::session::names::SessionName;
use crate::session::users::{OPERATOR, UserName};
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;

const ALPHABET: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

/// The tenant that a session belongs to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tenant {
    /// Chosen by the gateway. Sessions of one user with the same label have the same tenant.
    pub label: SessionName,
    /// The tenant's name in the engine; see [`tenant_name`].
    pub name: UserName,
}

impl Tenant {
    /// Returns the tenant of `user` with this label.
    pub fn new(user: &UserName, label: SessionName) -> Self {
        Self { label, name: tenant_name(user, &label) }
    }
}

/// Returns the engine's name for a tenant: `t`, a space, and 84 bits of the SHA-256 of user and label. It is part of
/// the replicated state, so it must never change.
pub fn tenant_name(user: &UserName, label: &SessionName) -> UserName {
    let digest = Sha256::new().chain_update(user).chain_update(label).finalize();
    let mut name = *b"t               ";
    name[2..].iter_mut().zip(digest).for_each(|(letter, byte)| *letter = ALPHABET[usize::from(byte) % ALPHABET.len()]);
    name
}

/// The user and tenant whose quota a session or a key counts against.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct QuotaHolder {
    /// The session's user.
    pub user: UserName,
    /// The name of the session's tenant, if it has one.
    pub tenant: Option<UserName>,
}

/// The number of sessions, or of keys, per user and tenant. A user's count includes its tenants'.
#[derive(Default)]
pub(crate) struct Usage(BTreeMap<UserName, u32>);

impl Usage {
    pub fn add(&mut self, holder: QuotaHolder) {
        self.add_units(holder, 1);
    }

    pub fn add_units(&mut self, holder: QuotaHolder, units: u32) {
        [holder.user].into_iter().chain(holder.tenant).for_each(|name| *self.0.entry(name).or_default() += units);
    }

    pub fn remove(&mut self, holder: QuotaHolder) {
        for name in [holder.user].into_iter().chain(holder.tenant) {
            match self.0.get_mut(&name) {
                Some(count) if *count > 1 => *count -= 1,
                _ => _ = self.0.remove(&name),
            }
        }
    }

    /// Returns the units that count against the holder's quota. A tenant's quota comes out of its user's, so that a
    /// user gains nothing by inventing tenants. The operator has no quota to divide.
    pub fn charge(&self, holder: QuotaHolder) -> u32 {
        let names = [holder.user].into_iter().chain(holder.tenant).filter(|name| *name != OPERATOR);
        names.filter_map(|name| self.0.get(&name)).sum()
    }

    /// Checks if the holder may take another unit, given the total `in_use`.
    pub fn check(&self, quota: Quota, holder: QuotaHolder, in_use: u32) -> QuotaStatus {
        quota.check(holder.tenant.unwrap_or(holder.user), self.charge(holder), in_use)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const QUOTA: Quota = Quota { max: 70, reserved: 10 };

    /// Takes units until the holder's quota is exhausted, and returns their number.
    fn fill(usage: &mut Usage, in_use: &mut u32, user: UserName, tenant: Option<u8>) -> u32 {
        let (holder, before) =
            (QuotaHolder { user, tenant: tenant.map(|label| tenant_name(&user, &[label; 64])) }, *in_use);
        while usage.check(QUOTA, holder, *in_use) == QuotaStatus::Available {
            usage.add(holder);
            *in_use += 1;
        }
        *in_use - before
    }

    #[test]
    fn each_tenant_of_the_operator_has_a_quota_like_a_user() {
        let (mut usage, mut in_use) = (Usage::default(), 0);
        assert_eq!([1, 2].map(|label| fill(&mut usage, &mut in_use, OPERATOR, Some(label))), [30, 15]);
    }

    #[test]
    fn the_tenants_of_a_user_divide_its_quota() {
        let (mut usage, mut in_use) = (Usage::default(), 0);
        let taken = [1, 2, 3, 4, 5].map(|label| fill(&mut usage, &mut in_use, [b'a'; 16], Some(label)));
        assert_eq!(taken, [20, 7, 2, 1, 0]);
        assert_eq!(fill(&mut usage, &mut in_use, [b'a'; 16], None), 0);
        assert_eq!(fill(&mut usage, &mut in_use, [b'b'; 16], None), 15);
    }
}
