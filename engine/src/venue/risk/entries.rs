//! The table of risk entries: limits and counters per session and per account. Users that use the same account number
//! have separate entries with the same limits: the configured entry is stored under the operator, and is copied for
//! each other user on first use.

use super::rate::RateWindow;
use crate::collections::registry::Registry;
use crate::limits::RISK_ENTRIES_MAX;
use crate::logic::owner_limit;
use crate::protocol::command::RiskScope;
use crate::protocol::optional::Optional;
use crate::venue::users::OPERATOR_NUMBER;

/// The subject of a risk entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Scope {
    Session = 1,
    /// An account, across all sessions of its user.
    Account = 2,
}

impl Scope {
    /// Returns `None` for a value that is not in the schema.
    pub fn of(scope: RiskScope) -> Option<Self> {
        match scope {
            RiskScope::Session => Some(Self::Session),
            RiskScope::Account => Some(Self::Account),
            RiskScope::NullVal => None,
        }
    }
}

/// Risk limits. An absent value disables that limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Limits {
    /// Maximum order quantity in lots.
    pub order_quantity_max: Optional,
    /// Maximum order value in ticks × lots.
    pub order_value_max: Optional,
    /// Maximum position in lots, long or short.
    pub position_max: Optional,
    /// Window of the rate limit; 0 for no rate limit.
    pub rate_interval_ns: i64,
    /// Maximum messages per window.
    pub messages_max: u32,
    pub open_orders_max: Option<u32>,
    /// `CancelOn` bits; only for a session.
    pub cancel_on: u8,
}

impl Limits {
    pub const NONE: Self = Self {
        order_quantity_max: Optional::NONE,
        order_value_max: Optional::NONE,
        position_max: Optional::NONE,
        rate_interval_ns: 0,
        messages_max: 0,
        open_orders_max: None,
        cancel_on: 0,
    };
}

/// Limits and counters of one session or account.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RiskEntry {
    pub scope: Scope,
    pub id: u32,
    /// The account's user. Always the operator for a session.
    pub user: u32,
    pub limits: Limits,
    /// True if the kill switch is engaged.
    pub killed: bool,
    /// `CancelOn` bits that the session itself requested.
    pub own_cancel_on: u8,
    /// The grace period that the session requested. Running periods are in `GracePeriods`.
    pub own_grace_ns: Optional,
    /// Number of live orders.
    pub open_orders: u32,
    pub rate: RateWindow,
}

/// All risk entries. Their indexes are stable, and that of a removed entry is reused.
#[derive(Debug, Default)]
pub(crate) struct Entries {
    indexes: Registry,
    entries: Vec<RiskEntry>,
    /// Number of configured entries, as opposed to per-user copies of account entries.
    configured: usize,
    /// The indexes of removed entries. Each is registered under [`free_key`].
    free: Vec<u32>,
}

impl Entries {
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.configured == 0
    }

    /// Returns the number of configured sessions and accounts.
    pub fn count(&self) -> usize {
        self.configured
    }

    /// Returns the index of the entry of a session or of the operator's account.
    #[inline]
    pub fn find(&self, scope: Scope, id: u32) -> Option<u32> {
        self.indexes.find(key_of(scope, OPERATOR_NUMBER, id))
    }

    /// Returns the index of the entry of a user's account, creating it if the account number has limits.
    #[inline]
    pub fn of_account(&mut self, user: u32, id: u32) -> Option<u32> {
        if user == OPERATOR_NUMBER { self.find(Scope::Account, id) } else { self.of_non_operator_account(user, id) }
    }

    fn of_non_operator_account(&mut self, user: u32, id: u32) -> Option<u32> {
        let key = key_of(Scope::Account, user, id);
        self.indexes.find(key).or_else(|| {
            let operator_entry = self[self.find(Scope::Account, id)?];
            self.entries.push(RiskEntry { user, open_orders: 0, rate: RateWindow::default(), ..operator_entry });
            Some(self.indexes.add(key))
        })
    }

    /// Returns the entry of a session, or all users' entries for an account number. `users` is the number of users.
    pub fn all_for(&self, scope: Scope, id: u32, users: u32) -> Vec<u32> {
        (0..users).filter_map(|user| self.indexes.find(key_of(scope, user, id))).collect()
    }

    /// Adds a new entry without limits and returns its index, or `None` if the table is full.
    pub fn add(&mut self, scope: Scope, id: u32, logic_version: u32) -> Option<u32> {
        if self.configured >= owner_limit(RISK_ENTRIES_MAX, logic_version) {
            return None;
        }
        self.configured += 1;
        let (limits, rate) = (Limits::NONE, RateWindow::default());
        let entry = RiskEntry {
            scope,
            id,
            user: OPERATOR_NUMBER,
            limits,
            killed: false,
            own_cancel_on: 0,
            own_grace_ns: Optional::NONE,
            open_orders: 0,
            rate,
        };
        let key = key_of(scope, OPERATOR_NUMBER, id);
        let Some(index) = self.free.pop() else {
            self.entries.push(entry);
            return Some(self.indexes.add(key));
        };
        self.indexes.replace(free_key(index), key);
        self[index] = entry;
        Some(index)
    }

    /// Removes a session's entry, and returns the index that it had. The caller clears its positions.
    pub fn remove_session(&mut self, id: u32) -> Option<u32> {
        let index = self.find(Scope::Session, id)?;
        self.indexes.replace(key_of(Scope::Session, OPERATOR_NUMBER, id), free_key(index));
        self.free.push(index);
        self.configured -= 1;
        Some(index)
    }

    /// Returns all entries with their indexes, unordered.
    pub fn iter(&self) -> impl Iterator<Item = (u32, &RiskEntry)> {
        (0..).zip(&self.entries).filter(|(index, _)| self.indexes.find(free_key(*index)).is_none())
    }
}

impl std::ops::Index<u32> for Entries {
    type Output = RiskEntry;
    #[inline]
    fn index(&self, index: u32) -> &RiskEntry {
        &self.entries[index as usize]
    }
}

impl std::ops::IndexMut<u32> for Entries {
    #[inline]
    fn index_mut(&mut self, index: u32) -> &mut RiskEntry {
        &mut self.entries[index as usize]
    }
}

/// Packs a registry key. There are no more users than sessions, so a user number leaves the top two bits for the scope.
fn key_of(scope: Scope, user: u32, id: u32) -> u64 {
    (scope as u64) << 62 | u64::from(user) << 32 | u64::from(id)
}

/// Returns a registry key without a scope.
fn free_key(index: u32) -> u64 {
    index.into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::logic::LOGIC_VERSION;

    #[test]
    fn a_session_and_an_account_with_the_same_id_have_separate_entries() {
        let mut entries = Entries::default();
        let session = entries.add(Scope::Session, 7, LOGIC_VERSION).expect("the table is not full");
        let account = entries.add(Scope::Account, 7, LOGIC_VERSION).expect("the table is not full");
        entries[account].killed = true;
        assert!(!entries[session].killed);
        assert_eq!(entries.find(Scope::Session, 7), Some(session));
        assert_eq!(entries.find(Scope::Account, 7), Some(account));
        assert_eq!(entries.find(Scope::Account, 8), None);
    }

    #[test]
    fn the_table_holds_exactly_its_limit() {
        let mut entries = Entries::default();
        assert!((0..RISK_ENTRIES_MAX as u32).all(|id| entries.add(Scope::Account, id, LOGIC_VERSION) == Some(id)));
        assert_eq!(entries.add(Scope::Session, 1, LOGIC_VERSION), None);
        assert_eq!(entries.find(Scope::Account, 65_535), Some(65_535));
        assert_eq!(entries.iter().count(), RISK_ENTRIES_MAX);
    }
}
