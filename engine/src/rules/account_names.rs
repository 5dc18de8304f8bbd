//! Named accounts. The first accepted command that uses a name gives it a number, which it keeps.

use super::CommandResult;
use crate::engine::Engine;
use crate::logic::EXTENSIONS;
use crate::protocol::command::TransferAction;
use crate::protocol::event::{Event, RejectReason};
use crate::protocol::extensions::{AccountName, Extensions};
use crate::venue::funds::is_trading_owner;
use crate::venue::risk::Scope;
use crate::venue::users::UserName;
use messages::name_account_codec;

/// The owner and the number of each name that the current command has introduced.
pub(super) type NewNames = [Option<(UserName, u32)>; 2];

impl Engine {
    /// Returns the number that an owner's account name has, or would get now. `None` if all its candidates are taken.
    pub fn account_number(&self, owner: &UserName, name: &AccountName) -> Option<u32> {
        self.account_names.find(owner, name).or_else(|| self.free_number(owner, name))
    }

    /// Returns [`Engine::account_number`] for a session's order command, if that names its account.
    pub fn named_account(&self, session: u32, body: &[u8]) -> Option<u32> {
        let name = Extensions::of(body)?.account.filter(|_| self.logic_version >= EXTENSIONS)?;
        self.account_number(&self.owner_of(session), &name)
    }

    /// Wallets and limits under a name's first candidate are its own, from the time when names were only hashed. Under
    /// any other candidate they are somebody else's. Equal names share a number among owners, as equal numbers do.
    #[cold]
    fn free_number(&self, owner: &UserName, name: &AccountName) -> Option<u32> {
        let [hashed, others @ ..] = name.candidates();
        let (names, wallets) = (&self.account_names, &self.funds.wallets);
        let first = Some(hashed).filter(|_| !names.is_named(owner, hashed));
        if first.is_some() && (names.name_of(hashed).is_none_or(|it| it == name) || wallets.has_account(*owner, hashed))
        {
            return first;
        }
        let spare = others.into_iter().find(|&number| {
            names
                .name_of(number)
                .map_or_else(|| self.risk.entries.find(Scope::Account, number).is_none(), |it| it == name)
                && !names.is_named(owner, number)
                && !wallets.has_account(*owner, number)
                && [None, self.users.assignee(hashed)].contains(&self.users.assignee(number))
        });
        // Other owners must not be able to block a name by taking all its candidates.
        spare.or(first)
    }

    /// Returns the number of a name. A new name is recorded, and noted in `new` for [`Engine::forget_names`].
    pub(super) fn claim_name(
        &mut self,
        owner: UserName,
        name: &AccountName,
        new: &mut NewNames,
    ) -> Result<u32, RejectReason> {
        if let Some(number) = self.account_names.find(&owner, name) {
            return Ok(number);
        }
        let number = self.free_number(&owner, name).filter(|_| self.account_names.has_capacity(&owner));
        let number = number.ok_or(RejectReason::TooManyAccounts)?;
        self.account_names.insert(owner, number, *name);
        *new = [Some((owner, number)), new[0]];
        Ok(number)
    }

    /// Removes the names that a rejected command has introduced.
    pub(super) fn forget_names(&mut self, new: NewNames) {
        new.into_iter().flatten().for_each(|(owner, number)| self.account_names.remove(owner, number));
    }

    /// Replaces a transfer's accounts with the numbers of their names.
    pub(super) fn claim_transfer_names(
        &mut self,
        action: &mut TransferAction,
        names: &Extensions,
        new: &mut NewNames,
    ) -> CommandResult {
        use TransferAction::{Deposit, Move, Withdraw};
        if let (Deposit { wallet, .. } | Withdraw { wallet, .. } | Move { wallet, .. }, Some(name)) =
            (&mut *action, &names.account)
        {
            wallet.account = self.claim_name(wallet.owner, name, new)?;
        }
        if let (Move { to_owner, to_account, .. }, Some(name)) = (action, &names.to_account) {
            *to_account = self.claim_name(*to_owner, name, new)?;
        }
        Ok(())
    }

    pub(crate) fn name_account(
        &mut self,
        session: u32,
        owner: UserName,
        name: &AccountName,
        events: &mut Vec<Event>,
    ) -> CommandResult {
        let owner = self.existing_owner(owner)?;
        if !is_trading_owner(&owner) {
            return Err(RejectReason::InvalidOwner);
        }
        let number = self.claim_name(owner, name, &mut NewNames::default())?;
        self.administered(session, name_account_codec::SBE_TEMPLATE_ID, number, events);
        Ok(())
    }
}
