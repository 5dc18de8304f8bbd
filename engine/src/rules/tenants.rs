//! Tenants: clients of a gateway that have no user at the venue. A tenant logs on through the gateway's user, but has
//! its own accounts, self-trade groups and quotas.

use crate::engine::Engine;
use crate::logic::TENANTS;
use crate::venue::risk::Scope;
use crate::venue::users::{UserName, is_tenant_name};

impl Engine {
    /// Permanently assigns a session and its live orders to a tenant of the session's user. With `inherit_positions`, a
    /// new tenant's accounts start at the positions of the user's accounts, in which the session has traded so far.
    ///
    /// Returns false, with no change, below logic version 7, if the name is invalid or belongs to another user's
    /// tenant, or if the session belongs to another tenant.
    pub fn set_tenant(&mut self, session: u32, name: UserName, inherit_positions: bool) -> bool {
        if self.logic_version < TENANTS || !is_tenant_name(&name) {
            return false;
        }
        // A tenant that was disabled before its first logon has no user yet.
        let existing = self.users.find(&name).filter(|&tenant| self.users.parent(tenant).is_some());
        let user = self.users.of(session);
        // If the session already has a tenant, `user` is that tenant.
        if self.users.parent(user).is_some() {
            return existing == Some(user);
        }
        if existing.is_some_and(|tenant| self.users.parent(tenant) != Some(user)) {
            return false;
        }
        let tenant = self.users.intern(name);
        if existing.is_none() {
            self.register_tenant(tenant, user);
            if inherit_positions {
                self.risk.copy_account_positions(user, tenant);
            }
        }
        let has_limits = self.risk.entries.find(Scope::Session, session).is_some();
        self.users.transfer(session, tenant, has_limits);
        self.transfer_orders(session, tenant);
        true
    }

    pub(crate) fn register_tenant(&mut self, tenant: u32, user: u32) {
        self.users.set_parent(tenant, user);
        self.books.owners.set_parent(tenant, user);
    }
}
