//! Opening, freezing and closing customers, and issuing and revoking their keys. Each command is safe to repeat.

use super::owner_names::is_spelling;
use crate::engine::Engine;
use crate::limits::{CUSTOMER_KEYS_MAX, CUSTOMERS_MAX, KEY_RATE_MAX, KEYS_MAX};
use crate::protocol::command::{CustomerAction, CustomerCommand, CustomerKey, KeyHash};
use crate::protocol::event::{Event, RejectReason};
use crate::rules::CommandResult;
use crate::venue::customers::{Customer, CustomerStatus};
use crate::venue::users::{UserName, is_user_name};

/// The user number of the customer that a command has changed; `None` for a repeat.
type Changed = Result<Option<u32>, RejectReason>;

impl Engine {
    /// Returns the status of a customer, or `None` for any other name.
    pub fn customer_status(&self, name: &UserName) -> Option<CustomerStatus> {
        self.customers.status(self.users.find(name)?)
    }

    /// Returns true if the hash of a customer's valid key begins with `prefix`.
    pub fn has_valid_key(&self, prefix: &[u8]) -> bool {
        self.customers.has_valid_key(prefix)
    }

    /// Returns the number of commands that have changed a customer.
    #[inline]
    pub fn customer_revision(&self) -> u64 {
        self.customers.revision
    }

    /// Returns the customer of each change after `revision`, or `None` if those are not all known.
    pub fn customers_changed_after(&self, revision: u64) -> Option<impl Iterator<Item = &UserName>> {
        Some(self.customers.changed_after(revision)?.map(|user| self.users.name(user)))
    }

    #[cold]
    pub(crate) fn apply_customer_command(
        &mut self,
        session: u32,
        command: &CustomerCommand,
        events: &mut Vec<Event>,
    ) -> CommandResult {
        let changed = match *command {
            CustomerCommand::ListClient(client) => return self.list_client(session, &client, events),
            CustomerCommand::SetStatus(name, action) => self.set_customer_status(self.resolve_owner(name)?, action),
            CustomerCommand::IssueKey(name, key) => self.issue_key(&self.resolve_owner(name)?, key),
            CustomerCommand::RevokeKey(name, hash) => self.revoke_key(&self.resolve_owner(name)?, hash),
        }?;
        self.administered(session, command.template(), changed.is_none().into(), events);
        if let Some(user) = changed {
            self.customers.note_change(user);
            if let CustomerCommand::SetStatus(_, CustomerAction::Freeze) = command {
                self.begin_cancel_user(user);
            }
        }
        Ok(())
    }

    fn customer(&self, name: &UserName) -> Result<(u32, &Customer), RejectReason> {
        let user = self.users.find(name);
        user.zip(user.and_then(|user| self.customers.get(user))).ok_or(RejectReason::UnknownCustomer)
    }

    fn set_customer_status(&mut self, name: UserName, action: CustomerAction) -> Changed {
        let before = self.customer_status(&name);
        let after = match (action, before) {
            (CustomerAction::NullVal, _) => return Err(RejectReason::InvalidUser),
            (CustomerAction::Open, None) => self.check_new_customer(&name).map(|()| CustomerStatus::Open)?,
            (_, None) => return Err(RejectReason::UnknownCustomer),
            (CustomerAction::Close, Some(CustomerStatus::Closed)) => return Ok(None),
            (_, Some(CustomerStatus::Closed)) => return Err(RejectReason::CustomerClosed),
            (CustomerAction::Open, _) => return Ok(None), // a late repeat must not unfreeze
            (CustomerAction::Freeze, _) => CustomerStatus::Frozen,
            (CustomerAction::Unfreeze, _) => CustomerStatus::Open,
            (CustomerAction::Close, _) if self.has_funds_or_orders(&name) => {
                return Err(RejectReason::CustomerNotEmpty);
            }
            (CustomerAction::Close, _) => CustomerStatus::Closed,
        };
        let user = self.users.intern(name);
        self.customers.set_status(user, after);
        Ok((before != Some(after)).then_some(user))
    }

    fn check_new_customer(&self, name: &UserName) -> CommandResult {
        if !is_user_name(name) || is_spelling(name) {
            Err(RejectReason::InvalidOwner)
        } else if self.is_known_owner(name) {
            Err(RejectReason::NameInUse)
        } else if self.customers.count() == CUSTOMERS_MAX {
            Err(RejectReason::TooManyCustomers)
        } else {
            Ok(())
        }
    }

    fn issue_key(&mut self, name: &UserName, key: CustomerKey) -> Changed {
        let (user, customer) = self.customer(name)?;
        if customer.status == CustomerStatus::Closed {
            Err(RejectReason::CustomerClosed)
        } else if customer.keys.contains(&key) {
            Ok(None)
        } else if !key.is_valid() || self.customers.has_key(&key.hash) {
            Err(RejectReason::InvalidKey)
        } else if customer.keys.len() == CUSTOMER_KEYS_MAX || self.customers.key_count() == KEYS_MAX {
            Err(RejectReason::TooManyCustomers)
        } else {
            self.customers.issue(user, key);
            Ok(Some(user))
        }
    }

    fn revoke_key(&mut self, name: &UserName, hash: KeyHash) -> Changed {
        let ((user, customer), is_all) = (self.customer(name)?, hash == KeyHash::default());
        let hashes = Vec::from_iter(customer.keys.iter().map(|key| key.hash).filter(|each| is_all || *each == hash));
        if hashes.is_empty() {
            let is_repeat = is_all || customer.status == CustomerStatus::Closed || customer.revoked.contains(&hash);
            return if is_repeat { Ok(None) } else { Err(RejectReason::UnknownKey) };
        }
        hashes.into_iter().for_each(|hash| self.customers.revoke(user, hash));
        Ok(Some(user))
    }
}

impl CustomerKey {
    pub(crate) fn is_valid(&self) -> bool {
        self.hash != KeyHash::default() && self.requests_per_second.max(self.orders_per_second) <= KEY_RATE_MAX
    }
}
