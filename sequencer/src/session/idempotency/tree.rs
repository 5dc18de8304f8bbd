//! The keys that were stored before logic version `COMPACT_KEYS`. The order of their eviction is part of those
//! versions' state hashes.

use super::{KeyedOutcome, SessionKey};
use crate::log::origin::CommandKey;
use crate::session::outcome::Outcome;
use crate::session::tenants::QuotaHolder;
use std::collections::{BTreeMap, BTreeSet};

/// Whole keys with their results, at about 200 bytes each.
#[derive(Default)]
pub(super) struct KeyTree {
    commands: BTreeMap<SessionKey, KeyedOutcome>,
    by_expiry: BTreeSet<(i64, SessionKey)>,
    /// Expired sessions whose keys have not been evicted yet.
    expired_ids: BTreeSet<u32>,
}

impl KeyTree {
    pub fn count(&self) -> u32 {
        self.commands.len() as u32
    }

    /// Iterates over all keys, ascending.
    pub fn iter(&self) -> impl Iterator<Item = (&SessionKey, &KeyedOutcome)> {
        self.commands.iter()
    }

    pub fn find(&self, key: &SessionKey, now_ns: i64) -> Option<Outcome> {
        self.commands.get(key).filter(|entry| entry.ends_ns > now_ns).map(|entry| entry.outcome)
    }

    /// Stores a result. If it replaces an expired one under the same key, returns the holder of that.
    pub fn insert(&mut self, key: SessionKey, entry: KeyedOutcome) -> Option<QuotaHolder> {
        let replaced = self.remove(&key);
        self.commands.insert(key, entry);
        self.by_expiry.insert((entry.ends_ns, key));
        replaced
    }

    /// Queues the keys of an expired session for eviction.
    pub fn forget(&mut self, session: u32) {
        if self.first_key_of(session).is_some() {
            self.expired_ids.insert(session);
        }
    }

    /// Returns the time at which the next eviction is due.
    pub fn due_ns(&self) -> i64 {
        let next_ns = self.by_expiry.first().map_or(i64::MAX, |(ends_ns, _)| *ends_ns);
        if self.expired_ids.is_empty() { next_ns } else { i64::MIN }
    }

    /// Evicts one due key, and returns its holder.
    pub fn evict(&mut self, now_ns: i64) -> Option<QuotaHolder> {
        let expired = || self.by_expiry.first().filter(|(ends_ns, _)| *ends_ns <= now_ns).map(|(_, key)| *key);
        let key = self.expired_ids.first().and_then(|session| self.first_key_of(*session)).or_else(expired)?;
        let holder = self.remove(&key);
        if self.expired_ids.contains(&key.0) && self.first_key_of(key.0).is_none() {
            self.expired_ids.remove(&key.0);
        }
        holder
    }

    fn first_key_of(&self, session: u32) -> Option<SessionKey> {
        let last = (session, [u8::MAX; 16]);
        self.commands.range((session, CommandKey::default())..=last).next().map(|(key, _)| *key)
    }

    fn remove(&mut self, key: &SessionKey) -> Option<QuotaHolder> {
        let KeyedOutcome { holder, ends_ns, .. } = self.commands.remove(key)?;
        self.by_expiry.remove(&(ends_ns, *key));
        Some(holder)
    }
}
