//! Idempotency keys and their outcomes. A command resent under its key gets the original outcome and is not executed
//! again. Replicated state.

use crate::limits::{IDEMPOTENCY_KEY_QUOTA, KEY_EVICTIONS_MAX};
use crate::log::origin::CommandKey;
use crate::quota::QuotaStatus;
use crate::session::outcome::Outcome;
use crate::session::tenants::{QuotaHolder, Usage};
use std::collections::{BTreeMap, BTreeSet};

/// A key with its session id; keys are scoped to a session.
pub type SessionKey = (u32, CommandKey);

/// The stored result of a keyed command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyedOutcome {
    /// The user and tenant whose quota the key counts against.
    pub holder: QuotaHolder,
    /// Time at which the key expires.
    pub ends_ns: i64,
    /// The command's outcome. Its checksum is that of the body without the origin.
    pub outcome: Outcome,
}

/// The idempotency keys of all sessions.
pub struct IdempotencyKeys {
    commands: BTreeMap<SessionKey, KeyedOutcome>,
    by_expiry: BTreeSet<(i64, SessionKey)>,
    /// Number of keys per user and tenant.
    usage: Usage,
    /// Expired sessions whose keys have not been evicted yet.
    expired_ids: BTreeSet<u32>,
    /// Time at which the next eviction is due.
    due_ns: i64,
}

impl Default for IdempotencyKeys {
    fn default() -> Self {
        let (commands, by_expiry, usage, expired_ids) = Default::default();
        Self { commands, by_expiry, usage, expired_ids, due_ns: i64::MAX }
    }
}

impl IdempotencyKeys {
    /// Returns the number of keys, including those awaiting eviction.
    pub fn count(&self) -> u32 {
        self.commands.len() as u32
    }

    /// Iterates over all keys, ascending.
    pub fn iter(&self) -> impl Iterator<Item = (&SessionKey, &KeyedOutcome)> {
        self.commands.iter()
    }

    /// Returns the result stored under this key, unless it has expired.
    pub fn find(&self, key: &SessionKey, now_ns: i64) -> Option<&KeyedOutcome> {
        self.commands.get(key).filter(|entry| entry.ends_ns > now_ns)
    }

    /// Returns true if the holder may add a key. While evictions are pending the usage is not exact, so the key is
    /// allowed.
    pub fn has_capacity(&self, holder: QuotaHolder, now_ns: i64) -> bool {
        self.is_eviction_due(now_ns)
            || self.usage.check(IDEMPOTENCY_KEY_QUOTA, holder, self.count()) == QuotaStatus::Available
    }

    /// Stores a result, replacing an expired one under the same key.
    pub fn insert(&mut self, key: SessionKey, entry: KeyedOutcome) {
        self.remove(&key);
        self.commands.insert(key, entry);
        self.by_expiry.insert((entry.ends_ns, key));
        self.usage.add(entry.holder);
        self.due_ns = self.due_ns.min(entry.ends_ns);
    }

    /// Queues the keys of an expired session for eviction.
    pub fn forget(&mut self, session: u32) {
        if self.first_key_of(session).is_some() {
            self.expired_ids.insert(session);
            self.due_ns = i64::MIN;
        }
    }

    /// Returns true if an eviction is due.
    #[inline]
    pub fn is_eviction_due(&self, now_ns: i64) -> bool {
        self.due_ns <= now_ns
    }

    /// Evicts a bounded number of due keys, so that no frame waits for all of them.
    #[cold]
    pub fn evict_due(&mut self, now_ns: i64) {
        for _ in 0..KEY_EVICTIONS_MAX {
            let expired = || self.by_expiry.first().filter(|(ends_ns, _)| *ends_ns <= now_ns).map(|(_, key)| *key);
            let Some(key) = self.expired_ids.first().and_then(|session| self.first_key_of(*session)).or_else(expired)
            else {
                break;
            };
            self.remove(&key);
            if self.expired_ids.contains(&key.0) && self.first_key_of(key.0).is_none() {
                self.expired_ids.remove(&key.0);
            }
        }
        let next_ns = self.by_expiry.first().map_or(i64::MAX, |(ends_ns, _)| *ends_ns);
        self.due_ns = if self.expired_ids.is_empty() { next_ns } else { i64::MIN };
    }

    fn first_key_of(&self, session: u32) -> Option<SessionKey> {
        let last = (session, [u8::MAX; 16]);
        self.commands.range((session, CommandKey::default())..=last).next().map(|(key, _)| *key)
    }

    fn remove(&mut self, key: &SessionKey) {
        let Some(KeyedOutcome { holder, ends_ns, .. }) = self.commands.remove(key) else { return };
        self.by_expiry.remove(&(ends_ns, *key));
        self.usage.remove(holder);
    }
}
