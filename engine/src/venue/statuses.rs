//! The status of each user: listed, removed from the list, disabled or killed.

/// The status of a user or tenant. An unknown name has the default status.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct UserStatus {
    /// In the node's list of users.
    pub listed: bool,
    /// Removed from the list, which counts as disabled.
    pub removed: bool,
    /// Disabled by an administrator.
    pub disabled: bool,
    /// The user's kill switch is engaged.
    pub killed: bool,
}

impl UserStatus {
    /// Returns true if logons and new orders are refused.
    pub fn is_disabled(self) -> bool {
        self.disabled || self.removed
    }

    /// Returns true if new orders are rejected, for any reason.
    pub(crate) fn is_restricted(self) -> bool {
        self.is_disabled() || self.killed
    }
}

/// Statuses by user number.
#[derive(Debug, Default)]
pub(crate) struct Statuses {
    by_user: Vec<UserStatus>,
    restricted: usize,
    revision: u64,
}

impl Statuses {
    pub fn of(&self, user: u32) -> UserStatus {
        self.by_user.get(user as usize).copied().unwrap_or_default()
    }

    pub fn set(&mut self, user: u32, status: UserStatus) {
        self.by_user.resize(self.by_user.len().max(user as usize + 1), UserStatus::default());
        let before = std::mem::replace(&mut self.by_user[user as usize], status);
        self.restricted = self.restricted + usize::from(status.is_restricted()) - usize::from(before.is_restricted());
        self.bump_revision();
    }

    /// Makes the sequencer check all logons again.
    pub fn bump_revision(&mut self) {
        self.revision += 1;
    }

    /// Returns the number of users that may not enter orders. While it is 0, orders skip the check.
    #[inline]
    pub fn restricted_count(&self) -> usize {
        self.restricted
    }

    /// Returns a counter that changes whenever a status is set. It is not part of the replicated state.
    #[inline]
    pub fn revision(&self) -> u64 {
        self.revision
    }

    pub fn is_empty(&self) -> bool {
        self.by_user.iter().all(|status| *status == UserStatus::default())
    }
}
