//! The credentials that settings files list, as far as the log must know them: the owner behind each alias, such as
//! `key:bob`, and the secret to which each user or tenant is bound.

use crate::protocol::command::SecretDigest;
use crate::venue::users::{OPERATOR, UserName};
use std::collections::BTreeMap;
use std::ops::Range;

/// The first byte of a [`SecretDigest`] has this flag if the owner has had another holder. Its other bits count how
/// often the venue's settings have added the name after a removal.
const IS_SUCCESSOR: u8 = 0x80;
/// The holder's id. It outlasts a rotation that the sender has seen, and a change of the hash's salt.
const HOLDER: Range<usize> = 1..8;
const HASH: Range<usize> = 8..16;

/// Returns true if the sender knows of an earlier holder, of whom the log may have no record.
pub(crate) fn is_successor(secret: &SecretDigest) -> bool {
    secret[0] & IS_SUCCESSOR != 0
}

/// The status of an owner's credential. Snapshots store the numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BindingStatus {
    /// Another secret counts as a rotation.
    Listed = 1,
    /// Not listed again since a restore.
    Restored = 2,
    /// No longer listed.
    Removed = 3,
    /// Listed with a secret that may be a stranger's.
    Locked = 4,
}

/// The secret that leads to an owner.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Binding {
    pub status: BindingStatus,
    /// The secret to which the owner's funds and orders belong.
    pub secret: SecretDigest,
    /// The secret that was listed last. It replaces `secret` when a locked owner is enabled.
    pub listed: SecretDigest,
}

impl Binding {
    /// That of a tenant whose wallet predates bindings. Any secret claims it, unless its name counts as reused.
    pub const UNCLAIMED: Self = Self { status: BindingStatus::Restored, secret: [0; 16], listed: [0; 16] };

    pub fn to(secret: SecretDigest) -> Self {
        Self { status: BindingStatus::Listed, secret, listed: secret }
    }

    pub fn is_listed_with(&self, secret: &SecretDigest) -> bool {
        matches!(self.status, BindingStatus::Listed | BindingStatus::Locked) && self.listed[HASH] == secret[HASH]
    }

    /// Returns true if `secret` is this owner's, or a rotation of it.
    pub fn continues_with(&self, secret: &SecretDigest) -> bool {
        let is_same = self.secret[HASH] == secret[HASH];
        match self.status {
            _ if *self == Self::UNCLAIMED => secret[0] == 0,
            // A higher count reveals a removal that no gateway has reported.
            BindingStatus::Listed => is_same || secret[0] & !IS_SUCCESSOR <= self.secret[0] & !IS_SUCCESSOR,
            BindingStatus::Restored => is_same || self.secret[HOLDER] == secret[HOLDER],
            BindingStatus::Removed => is_same,
            // A gateway with outdated settings may list the former secret, while another admits the new one.
            BindingStatus::Locked => false,
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Credentials {
    pub bindings: BTreeMap<UserName, Binding>,
    /// The gateway that has last listed each pair of alias and owner.
    aliases: BTreeMap<(UserName, UserName), u64>,
    alias_counts: BTreeMap<UserName, u32>,
}

impl Credentials {
    pub fn is_empty(&self) -> bool {
        self.bindings.is_empty() && self.aliases.is_empty()
    }

    pub fn status(&self, owner: &UserName) -> Option<BindingStatus> {
        self.bindings.get(owner).map(|binding| binding.status)
    }

    pub fn aliases(&self) -> &BTreeMap<(UserName, UserName), u64> {
        &self.aliases
    }

    pub fn has_alias(&self, owner: &UserName) -> bool {
        self.alias_counts.contains_key(owner)
    }

    /// Returns the owners behind an alias. Gateways with different settings may give it several.
    pub fn owners_of(&self, alias: UserName) -> impl Iterator<Item = UserName> {
        self.aliases.range((alias, OPERATOR)..=(alias, [u8::MAX; 16])).map(|(&(_, owner), _)| owner)
    }

    pub fn add_alias(&mut self, alias: UserName, owner: UserName, gateway: u64) {
        if self.aliases.insert((alias, owner), gateway).is_none() {
            *self.alias_counts.entry(owner).or_default() += 1;
        }
    }

    pub fn remove_alias(&mut self, alias: UserName, owner: UserName) {
        if self.aliases.remove(&(alias, owner)).is_some()
            && let Some(count @ 2..) = self.alias_counts.remove(&owner)
        {
            self.alias_counts.insert(owner, count - 1);
        }
    }

    /// Notes that the log may have lost changes of the credentials.
    pub fn mark_restored(&mut self) {
        for binding in self.bindings.values_mut().filter(|binding| binding.status == BindingStatus::Listed) {
            binding.status = BindingStatus::Restored;
        }
    }
}
