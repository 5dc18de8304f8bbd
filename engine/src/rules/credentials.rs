//! Binds users and tenants to their secrets. A name in a settings file can be reused, so another secret under a removed
//! name locks an owner that has a wallet or orders, until an operator enables it.

use super::CommandResult;
use super::owner_names::is_alias;
use crate::engine::Engine;
use crate::limits::CLIENTS_MAX;
use crate::logic::CUSTOMERS;
use crate::protocol::command::{ListClient, SecretDigest};
use crate::protocol::event::{Event, RejectReason};
use crate::venue::credentials::{Binding, BindingStatus, is_successor};
use crate::venue::funds::is_trading_owner;
use crate::venue::users::{OPERATOR, UserName, is_tenant_name, is_user_name};
use messages::list_client_codec;

impl Engine {
    /// Binds a user to its secret, unless that is unknown. Call it before [`Engine::set_listed`] lists the user.
    pub fn bind_user(&mut self, name: UserName, secret: SecretDigest) {
        if self.logic_version >= CUSTOMERS && is_user_name(&name) && secret != SecretDigest::default() {
            self.bind(name, secret);
        }
    }

    /// Returns true if the owner is listed with this secret, so that binding it again would change nothing.
    pub fn is_bound(&self, owner: &UserName, secret: SecretDigest) -> bool {
        self.credentials.bindings.get(owner) == Some(&Binding::to(secret))
    }

    /// Lists or removes a gateway's client. The ack's id is 1 if its owner is locked. A removal with a secret applies
    /// only to that secret, so it is safe to repeat, and does not undo another gateway's rotation.
    pub(super) fn list_client(&mut self, session: u32, client: &ListClient, events: &mut Vec<Event>) -> CommandResult {
        let ListClient { alias, owner, secret, gateway, listed } = *client;
        if !is_alias(&alias) || !is_trading_owner(&owner) || owner == OPERATOR {
            return Err(RejectReason::InvalidOwner);
        }
        let (credentials, is_tenant) = (&mut self.credentials, is_tenant_name(&owner));
        if listed {
            let is_full = credentials.aliases().len().max(credentials.bindings.len()) >= CLIENTS_MAX;
            if is_full && !credentials.aliases().contains_key(&(alias, owner)) {
                return Err(RejectReason::TooManyCustomers);
            }
            credentials.add_alias(alias, owner, gateway);
            if is_tenant {
                self.bind(owner, secret);
            }
        } else if secret == SecretDigest::default()
            || credentials.bindings.get(&owner).is_some_and(|binding| binding.is_listed_with(&secret))
        {
            credentials.remove_alias(alias, owner);
            if is_tenant && !credentials.has_alias(&owner) {
                self.unbind(&owner);
            }
        }
        self.administered(session, list_client_codec::SBE_TEMPLATE_ID, self.is_locked(&owner).into(), events);
        Ok(())
    }

    /// Call it when the log reaches [`CUSTOMERS`].
    pub(crate) fn mark_unclaimed_tenants(&mut self) {
        let owners = self.funds.wallets.in_order(None).map(|wallet| self.funds.wallets.id(wallet).owner);
        for tenant in owners.filter(|owner| is_tenant_name(owner) && is_trading_owner(owner)) {
            self.credentials.bindings.insert(tenant, Binding::UNCLAIMED);
        }
    }

    fn bind(&mut self, owner: UserName, secret: SecretDigest) {
        let (before, is_customer) = (self.credentials.bindings.get(&owner), self.customer_status(&owner).is_some());
        let is_same_person = match before {
            Some(binding) => binding.continues_with(&secret),
            None => !(is_customer || is_successor(&secret) || self.user_status(&owner).removed),
        };
        // Even an empty wallet has a statement, and a bust can refill it. A user's key also reaches its tenants.
        let has_wallet = |name: &UserName| self.funds.wallets.in_order(Some(*name)).next().is_some();
        let is_in_use = |session| self.has_orders(session) || has_wallet(self.users.name(self.users.of(session)));
        let sessions = || self.users.find(&owner).into_iter().flat_map(|user| self.users.sessions_of(user));
        // The transfers that a restore has lost are sent again, and may open its first wallet.
        let is_in_doubt = |binding: &Binding| matches!(binding.status, BindingStatus::Restored | BindingStatus::Locked);
        let awaits_funds = self.has_funds() && before.map_or(is_successor(&secret), is_in_doubt);
        let is_safe =
            is_same_person || !(is_customer || awaits_funds || has_wallet(&owner) || sessions().any(is_in_use));
        let after = if is_safe {
            Binding::to(secret)
        } else {
            self.statuses.bump_revision();
            let former = before.map(|binding| binding.secret).unwrap_or_default();
            Binding { status: BindingStatus::Locked, secret: former, listed: secret }
        };
        self.credentials.bindings.insert(owner, after);
    }

    /// A customer exists without such a credential, so it is as if it had never been listed.
    pub(super) fn unbind(&mut self, owner: &UserName) {
        if self.customer_status(owner).is_some() {
            self.credentials.bindings.remove(owner);
        } else if let Some(binding) = self.credentials.bindings.get_mut(owner) {
            binding.status = BindingStatus::Removed;
        }
    }

    /// Records an operator's word that the owner's present or next secret is the same person's.
    pub(super) fn confirm_binding(&mut self, owner: &UserName) {
        if let Some(binding) = self.credentials.bindings.get_mut(owner) {
            *binding = Binding::to(binding.listed);
        }
    }

    pub(super) fn is_locked(&self, owner: &UserName) -> bool {
        self.credentials.status(owner) == Some(BindingStatus::Locked)
    }
}
