//! Ownership of sessions, accounts and self-trade groups, and the per-user quotas.

use super::CommandResult;
use crate::collections::NONE;
use crate::engine::Engine;
use crate::limits::{OPERATOR_RESERVE_DIVISOR, RISK_ENTRIES_OWN_MAX};
use crate::logic::{OWNERSHIP, owner_limit};
use crate::protocol::event::RejectReason;
use crate::venue::risk::Scope;
use crate::venue::users::{OPERATOR, OPERATOR_NUMBER, Range, UserName};
use messages::assigned_kind::AssignedKind;

impl Engine {
    /// Handles a logon, which normally ends the session's grace period. The first user given for a session owns it, so
    /// call this before the session sends commands. Until then the session belongs to the operator.
    pub fn session_opened(&mut self, session: u32, user: UserName) {
        self.stop_grace_on_logon_change(session);
        if self.logic_version < OWNERSHIP || user == OPERATOR {
            return;
        }
        let user = self.users.intern(user);
        if self.users.open(session, user) {
            self.transfer_orders(session, user);
            if self.risk.entries.find(Scope::Session, session).is_some() {
                self.users.count_risk_entry(session);
            }
        }
    }

    /// Returns true if `user` owns the session. A session with a tenant is owned by that tenant.
    pub fn is_owner(&self, session: u32, user: &UserName) -> bool {
        self.users.find(user) == Some(self.users.of(session))
    }

    /// Returns true if the engine tracks a non-zero position for the session, or its kill switch is engaged.
    pub fn has_position_or_kill_switch(&self, session: u32) -> bool {
        self.risk.entries.find(Scope::Session, session).is_some_and(|entry| {
            let is_open = |book| self.risk.positions.of(entry, book).position() != 0;
            self.risk.entries[entry].killed || self.books.in_order().any(is_open)
        })
    }

    /// Returns the sessions not owned by the operator, unordered. Expired ones are included until
    /// [`Engine::release_owner`].
    pub fn owned_sessions(&self) -> impl Iterator<Item = u32> {
        self.users.sessions().iter().map(|&(session, _)| session)
    }

    /// Reserves the accounts or self-trade groups `first..=last` for `user` until the next epoch. Returns false, with
    /// no change, if the range is invalid or overlaps an assigned one.
    pub fn assign(&mut self, kind: AssignedKind, first: u32, last: u32, user: UserName) -> bool {
        if self.logic_version < OWNERSHIP || user == OPERATOR {
            return false;
        }
        let user = self.users.intern(user);
        self.users.assign(kind, Range { first, last, user })
    }

    /// Clears all assignments within an epoch.
    pub fn clear_assignments(&mut self) {
        self.users.clear_assignments();
    }

    /// Clears all assignments for a new epoch. On an upgrade to [`OWNERSHIP`], each account's position becomes the
    /// starting position for every user of that account number.
    pub(crate) fn reset_ownership(&mut self, version: u32) {
        self.users.clear_assignments();
        if self.logic_version < OWNERSHIP && version >= OWNERSHIP {
            self.risk.positions.rebase();
        }
    }

    /// Moves the counts of a session's live orders from the operator to a user, or from a user to its tenant.
    pub(super) fn transfer_orders(&mut self, session: u32, user: u32) {
        let oldest = if self.risk.is_active() { self.books.oldest_of(session) } else { NONE };
        let live: Vec<u32> = self.walk(oldest, |order| order.owner_next).collect();
        live.iter().for_each(|&slot| self.risk.on_removed(self.books.exposure(slot)));
        self.books.owners.transfer(&self.books.orders, session, user);
        live.iter().for_each(|&slot| self.risk.on_added(self.books.exposure(slot)));
    }

    /// Checks that the user may use this account and self-trade group.
    #[inline]
    pub(super) fn check_ownership(&self, user: u32, account: u32, group: u32) -> CommandResult {
        let is_rejected = self.users.has_assignments() && !self.users.may_use(user, account, group);
        if is_rejected { Err(RejectReason::AnotherUsers) } else { Ok(()) }
    }

    /// Returns true if a session may create its own risk entry. Its user's entry count must be below the number of free
    /// entries.
    pub(super) fn may_create_entry(&self, session: u32) -> bool {
        let (user, free) = (self.users.of(session), self.own_entries_max().saturating_sub(self.risk.entries.count()));
        free > 0
            && (user == OPERATOR_NUMBER
                || (self.users.quota_used(user, |user| self.users.risk_entry_count(user)) as usize) < free)
    }

    /// Returns the number of risk entries at which sessions create no more.
    pub(crate) fn own_entries_max(&self) -> usize {
        owner_limit(2 * RISK_ENTRIES_OWN_MAX, self.logic_version) / 2
    }

    /// Returns true if a live order quota could be reached. That is impossible below a third of the capacity, even for
    /// a tenant, whose orders count twice.
    #[inline]
    pub(super) fn is_near_capacity(&self) -> bool {
        self.books.orders.live() >= self.orders_max / 3 - self.orders_max / OPERATOR_RESERVE_DIVISOR
    }

    /// Checks the live order quota. A user must hold fewer orders than there are free slots, so that no user can
    /// exhaust the capacity. The operator has a reserve.
    #[cold]
    pub(super) fn check_quota(&self, user: u32) -> CommandResult {
        let free = self.orders_max.saturating_sub(self.books.orders.live());
        let free_for_users = free.saturating_sub(self.orders_max / OPERATOR_RESERVE_DIVISOR);
        match user {
            OPERATOR_NUMBER if free == 0 => Err(RejectReason::BookFull),
            OPERATOR_NUMBER => Ok(()),
            _ if free_for_users == 0 => Err(RejectReason::BookFull),
            _ if self.users.quota_used(user, |user| self.books.owners.live_orders(user)) >= free_for_users => {
                Err(RejectReason::ShareUsed)
            }
            _ => Ok(()),
        }
    }
}
