//! Resolves the name of an owner in a command, and decides whether funds may reach or leave that owner.

use super::CommandResult;
use crate::engine::Engine;
use crate::logic::CUSTOMERS;
use crate::protocol::command::{TransferAction, WalletId};
use crate::protocol::event::RejectReason;
use crate::protocol::extensions::{AccountName, Extensions};
use crate::venue::credentials::BindingStatus;
use crate::venue::customers::CustomerStatus;
use crate::venue::funds::is_trading_owner;
use crate::venue::funds::records::FEES_OWNER;
use crate::venue::users::{OPERATOR, UserName, is_user_name};

/// Returns the rest of a name that begins with `prefix`, if that rest is a valid user name.
fn after(prefix: &str, name: &UserName) -> Option<UserName> {
    let rest = name.strip_prefix(prefix.as_bytes())?;
    Some(std::array::from_fn(|index| rest.get(index).copied().unwrap_or(0))).filter(is_user_name)
}

/// Returns true for the name of a gateway's client. One that is no valid user name is sent as `a ` and a digest.
pub(crate) fn is_alias(name: &UserName) -> bool {
    ["key:", "fix:", "a "].iter().any(|prefix| after(prefix, name).is_some())
}

/// Returns true for a name that stands for another.
pub(crate) fn is_spelling(name: &UserName) -> bool {
    is_alias(name) || ["user:", "venue:", "tenant:"].iter().any(|prefix| after(prefix, name).is_some())
}

impl Engine {
    /// Returns the owner that a command means by `name`. A user who is really called `key:bob` keeps that name.
    pub fn resolve_owner(&self, name: UserName) -> Result<UserName, RejectReason> {
        if self.logic_version < CUSTOMERS || !is_spelling(&name) || self.has_had_access(&name) {
            return Ok(name);
        }
        match &name {
            b"venue:operator\0\0" => Ok(OPERATOR),
            b"venue:fees\0\0\0\0\0\0" => Ok(FEES_OWNER),
            _ => {
                let mut owners = after("user:", &name).into_iter().chain(self.credentials.owners_of(name));
                owners.next().filter(|_| owners.next().is_none()).ok_or(RejectReason::InvalidOwner)
            }
        }
    }

    /// Returns true if the log shows that an owner exists, or once did.
    pub fn is_known_owner(&self, owner: &UserName) -> bool {
        [OPERATOR, FEES_OWNER].contains(owner) || self.has_had_access(owner) || self.has_funds_or_orders(owner)
    }

    fn has_had_access(&self, owner: &UserName) -> bool {
        let is_in_use = |user| {
            let status = self.statuses.of(user);
            let has_session = self.users.sessions_of(user).next().is_some();
            has_session || status.listed || status.removed || self.customers.get(user).is_some()
        };
        self.users.find(owner).is_some_and(is_in_use)
            || self.credentials.has_alias(owner)
            || self.credentials.bindings.contains_key(owner)
    }

    /// Returns true if the owner has a wallet that is not empty, or a live order. Its tenants' do not count.
    pub(super) fn has_funds_or_orders(&self, owner: &UserName) -> bool {
        let (wallets, users) = (&self.funds.wallets, &self.users);
        let has_orders = |user| users.sessions_of(user).any(|each| users.of(each) == user && self.has_orders(each));
        wallets.in_order(Some(*owner)).any(|wallet| wallets[wallet].total != 0 || wallets[wallet].held != 0)
            || users.find(owner).is_some_and(has_orders)
    }

    /// Like [`Engine::resolve_owner`], but a venue that has customers also rejects an unknown name. Other venues cannot
    /// tell that from a user who has not logged on yet.
    pub(super) fn existing_owner(&self, name: UserName) -> Result<UserName, RejectReason> {
        let owner = self.resolve_owner(name)?;
        let is_unknown = self.customers.count() != 0 && is_trading_owner(&owner) && !self.is_known_owner(&owner);
        if is_unknown { Err(RejectReason::InvalidOwner) } else { Ok(owner) }
    }

    /// Replaces the names in a transfer by their owners, up to the first that is rejected.
    pub(super) fn resolve_transfer(&self, action: &mut TransferAction, names: &Extensions) -> CommandResult {
        match action {
            _ if self.logic_version < CUSTOMERS => Ok(()),
            TransferAction::Settle { .. } => Ok(()),
            TransferAction::Deposit { wallet, .. } => self.resolve_payee(wallet, names.account),
            TransferAction::Withdraw { wallet, .. } => self.resolve_payer(wallet),
            TransferAction::Move { wallet, to_owner, to_account, .. } => {
                self.resolve_payer(wallet)?;
                let mut payee = WalletId { owner: *to_owner, account: *to_account, ..*wallet };
                self.resolve_payee(&mut payee, names.to_account).map(|()| *to_owner = payee.owner)
            }
        }
    }

    fn resolve_payer(&self, wallet: &mut WalletId) -> CommandResult {
        // Earlier logic versions credited `key:bob` literally, and those funds must stay within reach.
        if self.total_and_held(wallet) == (0, 0) {
            wallet.owner = self.existing_owner(wallet.owner)?;
        }
        let is_frozen = self.customer_status(&wallet.owner) == Some(CustomerStatus::Frozen);
        if is_frozen { Err(RejectReason::CustomerFrozen) } else { Ok(()) }
    }

    /// An owner that nobody can use receives funds only to cover a deficit.
    fn resolve_payee(&self, wallet: &mut WalletId, name: Option<AccountName>) -> CommandResult {
        wallet.owner = self.existing_owner(wallet.owner)?;
        let is_removed = self.user_status(&wallet.owner).removed
            || self.customer_status(&wallet.owner) == Some(CustomerStatus::Closed)
            || matches!(self.credentials.status(&wallet.owner), Some(BindingStatus::Removed | BindingStatus::Locked));
        let account = name.and_then(|name| self.account_names.find(&wallet.owner, &name)).unwrap_or(wallet.account);
        let (total, held) = self.total_and_held(&WalletId { account, ..*wallet });
        if is_removed && total >= held { Err(RejectReason::InvalidOwner) } else { Ok(()) }
    }

    fn total_and_held(&self, id: &WalletId) -> (i128, i128) {
        let wallets = &self.funds.wallets;
        wallets.find(id).map_or((0, 0), |wallet| (wallets[wallet].total, wallets[wallet].held))
    }
}
