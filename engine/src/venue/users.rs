//! Ownership of sessions, accounts and self-trade groups. A session belongs to the user who opened it, and accounts and
//! groups to their assignee until the epoch ends. Everything else belongs to the operator. Without users, lookups are
//! skipped.

use crate::collections::registry::Registry;
use messages::assigned_kind::AssignedKind;
use std::collections::{BTreeMap, BTreeSet};

/// A user or tenant name: ASCII, padded with zeros.
pub type UserName = [u8; 16];

/// Name of the operator, who holds the venue's own key.
pub const OPERATOR: UserName = [0; 16];

/// User number of the operator, and the default owner.
pub(crate) const OPERATOR_NUMBER: u32 = 0;

/// Returns true for a valid user name: 1 to 16 graphic characters.
pub(crate) fn is_user_name(name: &UserName) -> bool {
    *name != OPERATOR && name.iter().skip_while(|byte| byte.is_ascii_graphic()).all(|byte| *byte == 0)
}

/// Returns true for a tenant name. It contains a space, so no user can have it.
pub(crate) fn is_tenant_name(name: &UserName) -> bool {
    name.contains(&b' ')
}

/// The owners of sessions, accounts and self-trade groups. Users are numbered in order of first appearance; no event or
/// snapshot depends on the numbers. A tenant is numbered like a user and has a user as its parent.
#[derive(Debug)]
pub(crate) struct Users {
    by_name: BTreeMap<UserName, u32>,
    /// Names by number.
    names: Vec<UserName>,
    /// Index in `owners` by session.
    sessions: Registry,
    /// Pairs of session and user.
    owners: Vec<(u32, u32)>,
    /// Pairs of user and session. A tenant's sessions are also listed under its user, unless that is the operator.
    by_user: BTreeSet<(u32, u32)>,
    accounts: AssignedRanges,
    groups: AssignedRanges,
    /// By user: the number of sessions with risk entries, including its tenants'. Unused for the operator.
    risk_entry_counts: Vec<u32>,
    /// The parent user of each tenant.
    parents: Vec<Option<u32>>,
}

impl Default for Users {
    fn default() -> Self {
        let by_name = BTreeMap::from([(OPERATOR, OPERATOR_NUMBER)]);
        Self {
            by_name,
            names: vec![OPERATOR],
            sessions: Registry::default(),
            owners: Vec::new(),
            by_user: BTreeSet::new(),
            accounts: AssignedRanges::default(),
            groups: AssignedRanges::default(),
            risk_entry_counts: Vec::new(),
            parents: Vec::new(),
        }
    }
}

impl Users {
    /// Returns the number of users and tenants, including the operator.
    pub fn count(&self) -> u32 {
        self.by_name.len() as u32
    }

    /// Returns all names and numbers, sorted by name, the operator first.
    pub fn by_name(&self) -> impl Iterator<Item = (&UserName, u32)> {
        self.by_name.iter().map(|(name, &user)| (name, user))
    }

    /// Returns the number of a known user.
    pub fn find(&self, name: &UserName) -> Option<u32> {
        self.by_name.get(name).copied()
    }

    /// Returns the number of a user, assigning one if the name is new.
    pub fn intern(&mut self, name: UserName) -> u32 {
        *self.by_name.entry(name).or_insert_with(|| {
            self.names.push(name);
            self.names.len() as u32 - 1
        })
    }

    pub fn name(&self, user: u32) -> &UserName {
        &self.names[user as usize]
    }

    /// Returns the owner of a session.
    #[inline]
    pub fn of(&self, session: u32) -> u32 {
        if self.owners.is_empty() {
            return OPERATOR_NUMBER;
        }
        self.look_up(session)
    }

    /// Returns the number of users and tenants.
    pub fn name_count(&self) -> usize {
        self.names.len()
    }

    /// Prefetches for a later call of [`Users::of`].
    #[inline]
    pub fn prefetch(&self, session: u32) {
        self.sessions.prefetch(session.into());
    }

    #[cold]
    fn look_up(&self, session: u32) -> u32 {
        self.sessions.find(session.into()).map_or(OPERATOR_NUMBER, |index| self.owners[index as usize].1)
    }

    /// Records the owner of a session. Returns false if it already has one, or if `user` is the operator.
    pub fn open(&mut self, session: u32, user: u32) -> bool {
        let is_new = user != OPERATOR_NUMBER && self.sessions.find(session.into()).is_none();
        if is_new {
            self.sessions.add(session.into());
            self.owners.push((session, user));
            self.by_user.insert((user, session));
        }
        is_new
    }

    /// Forgets the owner of a session.
    pub fn remove(&mut self, session: u32) {
        let (Some(index), Some(&(last, _))) = (self.sessions.find(session.into()), self.owners.last()) else { return };
        self.sessions.swap_remove(session.into(), last.into());
        let (_, owner) = self.owners.swap_remove(index as usize);
        for user in [owner].into_iter().chain(self.parent(owner)) {
            self.by_user.remove(&(user, session));
        }
    }

    /// Moves a session from a user to one of its tenants. `has_limits` is true if the session has a risk entry.
    pub fn transfer(&mut self, session: u32, tenant: u32, has_limits: bool) {
        match self.sessions.find(session.into()) {
            Some(index) => self.owners[index as usize].1 = tenant,
            None => _ = self.open(session, tenant),
        }
        self.by_user.insert((tenant, session));
        if has_limits {
            self.increment_risk_entries(tenant);
        }
    }

    /// Returns the user of a tenant, or `None` for a user.
    pub fn parent(&self, tenant: u32) -> Option<u32> {
        self.parents.get(tenant as usize).copied().flatten()
    }

    pub fn set_parent(&mut self, tenant: u32, user: u32) {
        self.parents.resize(self.parents.len().max(tenant as usize + 1), None);
        self.parents[tenant as usize] = Some(user);
        if user != OPERATOR_NUMBER {
            let sessions = Vec::from_iter(self.sessions_of(tenant).map(|session| (user, session)));
            self.by_user.extend(sessions);
        }
    }

    pub fn has_tenants(&self) -> bool {
        !self.parents.is_empty()
    }

    /// Returns true if `owner` is `user` or one of its tenants.
    pub fn includes(&self, user: u32, owner: u32) -> bool {
        owner == user || self.parent(owner) == Some(user)
    }

    /// Returns the usage that counts against the quota of a user or tenant. Tenants share their user's remaining quota,
    /// so a tenant is charged its own usage plus the user's total, unless that user is the operator.
    pub fn quota_used(&self, owner: u32, used_by: impl Fn(u32) -> u32) -> u32 {
        used_by(owner) + self.parent(owner).filter(|&user| user != OPERATOR_NUMBER).map_or(0, &used_by)
    }

    /// Returns all sessions not owned by the operator, with their users, unordered.
    pub fn sessions(&self) -> &[(u32, u32)] {
        &self.owners
    }

    /// Returns the sessions of a user and its tenants in ascending order; none for the operator.
    pub fn sessions_of(&self, user: u32) -> impl Iterator<Item = u32> {
        self.by_user.range((user, 0)..=(user, u32::MAX)).map(|&(_, session)| session)
    }

    /// Counts a new risk entry of a session against its owner and that owner's parent.
    pub fn count_risk_entry(&mut self, session: u32) {
        let owner = self.of(session);
        [owner].into_iter().chain(self.parent(owner)).for_each(|user| self.increment_risk_entries(user));
    }

    /// Undoes [`Users::count_risk_entry`].
    pub fn uncount_risk_entry(&mut self, session: u32) {
        let owner = self.of(session);
        for user in [owner].into_iter().chain(self.parent(owner)).filter(|&user| user != OPERATOR_NUMBER) {
            self.risk_entry_counts[user as usize] -= 1;
        }
    }

    fn increment_risk_entries(&mut self, user: u32) {
        self.risk_entry_counts.resize(self.risk_entry_counts.len().max(user as usize + 1), 0);
        self.risk_entry_counts[user as usize] += 1;
    }

    /// Returns how many of a user's sessions have risk entries. Not meaningful for the operator.
    pub fn risk_entry_count(&self, user: u32) -> u32 {
        self.risk_entry_counts.get(user as usize).copied().unwrap_or(0)
    }

    /// Returns true if any account or group is assigned, so that orders must be checked.
    #[inline]
    pub fn has_assignments(&self) -> bool {
        !self.accounts.0.is_empty() || !self.groups.0.is_empty()
    }

    /// Returns true if a user may use an account and a self-trade group (0 for none). A tenant inherits its user's
    /// assignments.
    #[cold]
    pub fn may_use(&self, user: u32, account: u32, group: u32) -> bool {
        let is_free = |owner: Option<u32>| owner.is_none_or(|owner| self.includes(owner, user));
        is_free(self.accounts.owner(account)) && is_free(self.groups.owner(group))
    }

    /// Returns the user for whom an account is reserved.
    pub fn assignee(&self, account: u32) -> Option<u32> {
        self.accounts.owner(account)
    }

    /// Returns the assigned ranges of a kind.
    pub fn assigned(&self, kind: AssignedKind) -> &[Range] {
        if kind == AssignedKind::Account { &self.accounts.0 } else { &self.groups.0 }
    }

    /// Assigns accounts or groups to a user. Returns false if the range is empty, includes 0 or overlaps another.
    pub fn assign(&mut self, kind: AssignedKind, range: Range) -> bool {
        match kind {
            AssignedKind::Account => self.accounts.add(range),
            AssignedKind::SelfTradeGroup => self.groups.add(range),
            AssignedKind::NullVal => false,
        }
    }

    /// Clears all assignments.
    pub fn clear_assignments(&mut self) {
        (self.accounts, self.groups) = (AssignedRanges::default(), AssignedRanges::default());
    }
}

/// An inclusive range of account or group numbers that belongs to one user.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Range {
    pub first: u32,
    pub last: u32,
    pub user: u32,
}

/// Disjoint ranges in ascending order.
#[derive(Debug, Default)]
struct AssignedRanges(Vec<Range>);

impl AssignedRanges {
    fn owner(&self, number: u32) -> Option<u32> {
        let end = self.0.partition_point(|range| range.first <= number);
        self.0[..end].last().filter(|range| number <= range.last).map(|range| range.user)
    }

    fn add(&mut self, range: Range) -> bool {
        let index = self.0.partition_point(|other| other.first <= range.first);
        let is_free = self.0[..index].last().is_none_or(|before| before.last < range.first)
            && self.0.get(index).is_none_or(|next| range.last < next.first);
        let is_valid = range.first > 0 && range.first <= range.last && range.user != OPERATOR_NUMBER;
        if is_valid && is_free {
            self.0.insert(index, range);
        }
        is_valid && is_free
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn assignments_behave_like_a_map(steps in prop::collection::vec((0u32..30, 0u32..5, 0u32..3), 0..40)) {
            let (mut assigned, mut map) = (AssignedRanges::default(), BTreeMap::new());
            for (first, extra, user) in steps {
                let range = Range { first, last: first + extra, user };
                let is_free = first > 0 && user > 0 && (first..=first + extra).all(|number| !map.contains_key(&number));
                prop_assert_eq!(assigned.add(range), is_free);
                if is_free {
                    map.extend((first..=first + extra).map(|number| (number, user)));
                }
            }
            prop_assert!((0..40).all(|number| assigned.owner(number) == map.get(&number).copied()));
        }
    }
}
