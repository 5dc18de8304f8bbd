//! Checks that each account name of an owner keeps one number, and shares it with no other.

use engine::command::TransferAction::{self, Deposit, Move, Withdraw};
use engine::extensions::{AccountName, Extensions};
use engine::{Engine, UserName};
use std::collections::BTreeMap;

/// The names that accepted commands have used.
#[derive(Default)]
pub struct AccountNames {
    numbers: BTreeMap<(UserName, AccountName), u32>,
    names: BTreeMap<(UserName, u32), AccountName>,
}

impl AccountNames {
    /// Checks the number under which a command has used a name, and returns it.
    pub fn used(&mut self, owner: UserName, name: AccountName, number: u32) -> Result<u32, String> {
        let first = *self.numbers.entry((owner, name)).or_insert(number);
        if first != number {
            return Err(format!("the name of account {first} has reached account {number}"));
        }
        let is_own = *self.names.entry((owner, number)).or_insert(name) == name;
        is_own.then_some(number).ok_or_else(|| format!("two names have reached account {number}"))
    }

    /// Replaces the accounts of an accepted transfer with the numbers of their names.
    pub fn resolve(&mut self, action: &mut TransferAction, names: Extensions, engine: &Engine) -> Result<(), String> {
        let mut number = |owner, name| {
            self.used(owner, name, engine.account_number(&owner, &name).ok_or("a transfer's account has no number")?)
        };
        if let (Deposit { wallet, .. } | Withdraw { wallet, .. } | Move { wallet, .. }, Some(name)) =
            (&mut *action, names.account)
        {
            wallet.account = number(wallet.owner, name)?;
        }
        if let (Move { to_owner, to_account, .. }, Some(name)) = (action, names.to_account) {
            *to_account = number(*to_owner, name)?;
        }
        Ok(())
    }
}
