//! Idempotency keys and their outcomes. A command resent under its key gets the original outcome and is not executed
//! again. Replicated state.
//!
//! From logic version `COMPACT_KEYS` on, new keys are packed into pages. Older keys stay in their tree until they
//! expire, so an upgrade converts nothing.

mod page;
mod pages;
mod snapshot;
mod tree;

use crate::limits::{
    FORMER_IDEMPOTENCY_KEYS_MAX, IDEMPOTENCY_KEYS_DEFAULT, IDEMPOTENCY_KEYS_MAX, IDEMPOTENCY_KEYS_MIN,
    KEY_EVICTIONS_MAX, KEY_RESERVE_DIVISOR,
};
use crate::log::origin::CommandKey;
use crate::quota::{Quota, QuotaStatus};
use crate::session::outcome::Outcome;
use crate::session::tenants::{QuotaHolder, Usage};
use engine::TableUsage;
use engine::logic::KEY_LIFE_NS;
use pages::KeyPages;
use tree::KeyTree;

/// A key with its session id; keys are scoped to a session.
pub type SessionKey = (u32, CommandKey);

/// The operator's settings for idempotency keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyLimits {
    /// Capacity of the table. Lowering it below the number of keys evicts none.
    pub keys_max: u32,
    /// Lifetime of a key that states none.
    pub default_life_ns: i64,
}

impl KeyLimits {
    /// The settings of an epoch that states none.
    pub const DEFAULT: Self = Self { keys_max: IDEMPOTENCY_KEYS_DEFAULT, default_life_ns: KEY_LIFE_NS };

    /// Returns true if a log may have these settings.
    pub fn is_valid(self) -> bool {
        (IDEMPOTENCY_KEYS_MIN..=IDEMPOTENCY_KEYS_MAX).contains(&self.keys_max) && self.default_life_ns > 0
    }
}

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
    /// `None` before logic version `COMPACT_KEYS`.
    limits: Option<KeyLimits>,
    pages: KeyPages,
    tree: KeyTree,
    /// Number of keys per user and tenant.
    usage: Usage,
    /// The holder that was nearest to its quota when it last added a key. Only for metrics, and not replicated.
    heaviest: QuotaHolder,
    /// Time at which the next eviction is due.
    due_ns: i64,
}

impl Default for IdempotencyKeys {
    fn default() -> Self {
        let (pages, tree, usage, heaviest) = Default::default();
        Self { limits: None, pages, tree, usage, heaviest, due_ns: i64::MAX }
    }
}

impl IdempotencyKeys {
    /// Applies the settings of an epoch of logic version `COMPACT_KEYS` or later.
    pub fn set_limits(&mut self, limits: KeyLimits) {
        self.limits = Some(limits);
    }

    /// Returns the settings in effect.
    pub fn limits(&self) -> KeyLimits {
        self.limits.unwrap_or(KeyLimits { keys_max: FORMER_IDEMPOTENCY_KEYS_MAX, ..KeyLimits::DEFAULT })
    }

    /// Returns the number of keys, including those awaiting eviction.
    pub fn count(&self) -> u32 {
        self.pages.count() + self.tree.count()
    }

    /// Returns the outcome stored under this key, unless it has expired.
    pub fn find(&self, key: &SessionKey, now_ns: i64) -> Option<Outcome> {
        self.pages.find(key, now_ns).or_else(|| self.tree.find(key, now_ns))
    }

    /// Returns true if the holder may add a key. While evictions are pending the usage is not exact, so the key is
    /// allowed.
    pub fn has_capacity(&self, holder: QuotaHolder, now_ns: i64) -> bool {
        self.is_eviction_due(now_ns) || self.usage.check(self.quota(), holder, self.count()) == QuotaStatus::Available
    }

    fn quota(&self) -> Quota {
        let max = self.limits().keys_max;
        Quota { max, reserved: max / KEY_RESERVE_DIVISOR }
    }

    /// Returns the usage of the table, and that of the quota of its heaviest user.
    pub fn table_usage(&self) -> [TableUsage; 2] {
        let (Quota { max, reserved }, count) = (self.quota(), self.count());
        let (held, left) = (self.usage.charge(self.heaviest), (max - reserved).saturating_sub(count));
        [
            TableUsage::new("idempotency_keys", count as usize, max as usize),
            TableUsage::new("idempotency_key_share", held as usize, left.max(held) as usize),
        ]
    }

    /// Stores the result of a key that [`IdempotencyKeys::find`] does not find.
    pub fn insert(&mut self, key: SessionKey, entry: KeyedOutcome) {
        if self.limits.is_some() {
            self.pages.insert(&key, &entry);
        } else if let Some(replaced) = self.tree.insert(key, entry) {
            self.usage.remove(replaced);
        }
        self.charge(entry.holder, 1);
        self.due_ns = self.due_ns.min(entry.ends_ns);
    }

    fn charge(&mut self, holder: QuotaHolder, keys: u32) {
        self.usage.add_units(holder, keys);
        if holder != self.heaviest && self.usage.charge(holder) > self.usage.charge(self.heaviest) {
            self.heaviest = holder;
        }
    }

    /// Queues the keys of an expired session for eviction.
    pub fn forget(&mut self, session: u32) {
        self.pages.forget(session);
        self.tree.forget(session);
        self.schedule_eviction();
    }

    /// Returns true if an eviction is due.
    #[inline]
    pub fn is_eviction_due(&self, now_ns: i64) -> bool {
        self.due_ns <= now_ns
    }

    /// Evicts a bounded number of due keys, so that no frame waits for all of them.
    #[cold]
    pub fn evict_due(&mut self, now_ns: i64) {
        let evicted = std::iter::from_fn(|| self.tree.evict(now_ns).or_else(|| self.pages.evict(now_ns)));
        evicted.take(KEY_EVICTIONS_MAX).for_each(|holder| self.usage.remove(holder));
        self.schedule_eviction();
    }

    fn schedule_eviction(&mut self) {
        self.due_ns = self.tree.due_ns().min(self.pages.due_ns());
    }
}
