//! Checks that funds reach only customers who exist, leave no frozen one, and stay with no closed one.

use super::ledger::{Ledger, Name, text};
use crate::actors::treasury::CUSTOMERS;
use engine::CustomerStatus::{self, Closed, Frozen, Open};
use engine::command::{Command, CustomerAction, CustomerCommand, FundsCommand, TransferAction};
use std::collections::{BTreeMap, BTreeSet};

/// Model of the customers' statuses.
#[derive(Default)]
pub struct CustomerChecker {
    statuses: BTreeMap<Name, CustomerStatus>,
    /// The names that were funded as users, before the venue had a customer.
    users: BTreeSet<Name>,
}

impl CustomerChecker {
    /// Checks a command that was accepted, and not as a repeat.
    pub fn accepted(&mut self, command: &Command, ledger: &Ledger) -> Result<(), String> {
        match *command {
            Command::Customer(CustomerCommand::SetStatus(name, action)) => self.set_status(name, action, ledger),
            Command::Funds(FundsCommand::Transfer(transfer)) => match transfer.action {
                TransferAction::Deposit { wallet, .. } => self.check_payee(&wallet.owner),
                TransferAction::Withdraw { wallet, .. } => self.check_payer(&wallet.owner),
                TransferAction::Move { wallet, to_owner, .. } => {
                    self.check_payer(&wallet.owner).and(self.check_payee(&to_owner))
                }
                TransferAction::Settle { .. } => Ok(()),
            },
            _ => Ok(()),
        }
    }

    fn set_status(&mut self, name: Name, action: CustomerAction, ledger: &Ledger) -> Result<(), String> {
        let status = match (action, self.statuses.get(&name), ledger.has_funds(name)) {
            (CustomerAction::Open, None, false) | (CustomerAction::Unfreeze, Some(Frozen), _) => Open,
            (CustomerAction::Freeze, Some(Open), _) => Frozen,
            (CustomerAction::Close, Some(Open | Frozen), false) => Closed,
            other => return Err(format!("{:?} was changed; action, status and funds: {other:?}", text(&name))),
        };
        self.statuses.insert(name, status);
        Ok(())
    }

    fn check_payer(&self, name: &Name) -> Result<(), String> {
        if self.statuses.get(name) == Some(&Frozen) {
            Err(format!("funds left the frozen {:?}", text(name)))
        } else {
            Ok(())
        }
    }

    fn check_payee(&mut self, name: &Name) -> Result<(), String> {
        self.users.extend(self.statuses.is_empty().then_some(name));
        match self.statuses.get(name) {
            Some(Closed) => Err(format!("funds reached the closed {:?}", text(name))),
            None if CUSTOMERS.contains(name) && !self.users.contains(name) => {
                Err(format!("funds reached {:?}, who was never opened", text(name)))
            }
            _ => Ok(()),
        }
    }
}
