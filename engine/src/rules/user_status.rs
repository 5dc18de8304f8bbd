//! Disabling and killing a user. Both apply to all present and future sessions of the user and of its tenants.

use super::CommandResult;
use crate::engine::Engine;
use crate::limits::RESTRICTED_USERS_MAX;
use crate::logic::{CUSTOMERS, USER_STATUS, owner_limit};
use crate::protocol::command::{Command, SetUserStatus, UserAction};
use crate::protocol::event::{CancelReason, Event, RejectReason};
use crate::venue::customers::CustomerStatus;
use crate::venue::statuses::UserStatus;
use crate::venue::users::{OPERATOR_NUMBER, UserName, is_user_name};
use messages::set_user_status_codec;

impl Engine {
    /// Returns the status of a user or tenant, excluding any status that a tenant inherits from its user. A locked
    /// owner and a closed customer count as disabled.
    pub fn user_status(&self, name: &UserName) -> UserStatus {
        let user = self.users.find(name);
        let status = user.map(|user| self.statuses.of(user)).unwrap_or_default();
        let is_closed = user.and_then(|user| self.customers.status(user)) == Some(CustomerStatus::Closed);
        UserStatus { disabled: status.disabled || is_closed || self.is_locked(name), ..status }
    }

    /// Returns the users that the log records as listed, sorted by name.
    pub fn listed_users(&self) -> impl Iterator<Item = &UserName> {
        self.users.by_name().filter(|&(_, user)| self.statuses.of(user).listed).map(|(name, _)| name)
    }

    /// Returns the users that the log records as removed from the list, sorted by name.
    pub fn removed_users(&self) -> impl Iterator<Item = &UserName> {
        self.users.by_name().filter(|&(_, user)| self.statuses.of(user).removed).map(|(name, _)| name)
    }

    /// Returns a counter that changes whenever a user's status is set.
    #[inline]
    pub fn status_revision(&self) -> u64 {
        self.statuses.revision()
    }

    /// Records that a user has been added to or removed from the user list. A removed user counts as disabled until
    /// listed again or enabled. Returns false, and changes nothing, below logic version 7 or for an invalid user name.
    pub fn set_listed(&mut self, name: UserName, listed: bool) -> bool {
        if self.logic_version < USER_STATUS || !is_user_name(&name) {
            return false;
        }
        let user = self.users.intern(name);
        let before = self.statuses.of(user);
        let removed = !listed && (before.listed || before.removed) && self.customers.get(user).is_none();
        self.statuses.set(user, UserStatus { listed, removed, ..before });
        if !listed {
            self.unbind(&name);
        }
        true
    }

    /// Changes a user's status. The ack carries the number of the user's sessions, which is 0 for a mistyped name.
    pub(crate) fn set_user_status(
        &mut self,
        session: u32,
        set: &SetUserStatus,
        events: &mut Vec<Event>,
    ) -> CommandResult {
        let user = self.addressed_user(set)?;
        let before = self.statuses.of(user);
        let after = match set.action {
            UserAction::Disable => UserStatus { disabled: true, ..before },
            UserAction::Enable => UserStatus { listed: before.listed, ..UserStatus::default() },
            UserAction::Kill => UserStatus { killed: true, ..before },
            UserAction::Release => UserStatus { killed: false, ..before },
            UserAction::NullVal => return Err(RejectReason::InvalidUser),
        };
        let restricted_max = owner_limit(RESTRICTED_USERS_MAX, self.logic_version);
        if after.is_restricted() && !before.is_restricted() && self.statuses.restricted_count() >= restricted_max {
            return Err(RejectReason::TooManyLimits);
        }
        self.statuses.set(user, after);
        if set.action == UserAction::Enable {
            self.confirm_binding(&self.users.name(user).clone());
        }
        let sessions = self.users.sessions_of(user).count();
        self.administered(session, set_user_status_codec::SBE_TEMPLATE_ID, sessions as u32, events);
        if set.action == UserAction::Kill {
            self.begin_cancel_user(user);
        }
        Ok(())
    }

    /// Returns the named owner, or the tenant of the named session, but never the operator. A session without a tenant
    /// is rejected: it may still belong to a gateway's user, and disabling that user would disable all its tenants.
    fn addressed_user(&mut self, set: &SetUserStatus) -> Result<u32, RejectReason> {
        let name = if set.session == 0 { self.resolve_owner(set.user)? } else { set.user };
        let is_tenant = self.credentials.bindings.contains_key(&name)
            || self.users.find(&name).is_some_and(|user| self.users.parent(user).is_some());
        let user = match set.session {
            0 if is_user_name(&name) || is_tenant && self.logic_version >= CUSTOMERS => self.users.intern(name),
            session if set.user == UserName::default() && self.users.parent(self.users.of(session)).is_some() => {
                self.users.of(session)
            }
            _ => OPERATOR_NUMBER,
        };
        if user == OPERATOR_NUMBER { Err(RejectReason::InvalidUser) } else { Ok(user) }
    }

    /// Starts cancelling the orders of a user and its tenants, by ascending session.
    pub(super) fn begin_cancel_user(&mut self, user: u32) {
        for session in Vec::from_iter(self.users.sessions_of(user).filter(|&session| self.has_orders(session))) {
            self.begin_cancel_session(session, CancelReason::KillSwitch);
        }
    }

    /// Checks that a user or tenant may enter or replace orders.
    pub(super) fn check_user_status(&self, user: u32) -> CommandResult {
        if self.is_disabled(user) {
            return Err(RejectReason::UserDisabled);
        }
        match self.customers.status(self.users.parent(user).unwrap_or(user)) {
            Some(CustomerStatus::Closed) => Err(RejectReason::UserDisabled),
            Some(CustomerStatus::Frozen) => Err(RejectReason::CustomerFrozen),
            _ if self.statuses_of(user).any(|status| status.killed) => Err(RejectReason::Killed),
            _ => Ok(()),
        }
    }

    /// Returns true for an administrative command that was still in flight when its sender was disabled.
    #[inline]
    pub(crate) fn is_disabled_administrator(&self, session: u32, command: &Command) -> bool {
        self.statuses.restricted_count() != 0 && command.is_administration() && self.is_disabled(self.users.of(session))
    }

    fn is_disabled(&self, user: u32) -> bool {
        self.statuses_of(user).any(UserStatus::is_disabled)
    }

    /// Returns the user's own status and, for a tenant, that of its parent.
    pub(super) fn statuses_of(&self, user: u32) -> impl Iterator<Item = UserStatus> {
        [user].into_iter().chain(self.users.parent(user)).map(|user| self.statuses.of(user))
    }
}
