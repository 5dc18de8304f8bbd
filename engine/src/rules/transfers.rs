//! Deposits, withdrawals and transfers. A refused one consumes its number too, so that a late retry cannot succeed.

use super::account_names::NewNames;
use super::{CommandResult, check};
use crate::engine::Engine;
use crate::limits::SOURCES_MAX;
use crate::protocol::command::{SourceName, Transfer, TransferAction, WalletId, WideDecimal};
use crate::protocol::event::RejectReason;
use crate::protocol::extensions::Extensions;
use crate::protocol::fees::Amount;
use crate::protocol::hash;
use crate::venue::funds::records::{DecidedTransfer, EXTERNAL_OWNER, PostingKind};
use crate::venue::funds::{Funds, Payment, Withdrawal};

impl Engine {
    /// Executes a transfer unless its number is consumed. Returns true for the repeat of one that succeeded.
    pub(super) fn transfer(&mut self, transfer: &Transfer, names: &Extensions) -> Result<bool, RejectReason> {
        let (funds, number, unnamed) = (&mut self.funds, transfer.number, transfer.action.digest());
        let digest = [names.account, names.to_account].into_iter().flatten().fold(unnamed, |digest, name| {
            hash::chain_blocks(digest, &[i128::from_le_bytes(std::array::from_fn(|index| name.0[index]))])
        });
        match funds.sources.get(&transfer.source) {
            _ if number == 0 => return Err(RejectReason::InvalidSource),
            // Earlier logic versions ignore the names, and a retry may span the upgrade.
            Some(source) if number <= source.last_number => {
                return source.repeat(number, [digest, unnamed]).map(|()| true);
            }
            Some(source) if number - 1 > source.last_number => return Err(RejectReason::TransferGap),
            Some(_) => {}
            None if number == 1 && check::is_valid_symbol(&transfer.source) && funds.sources.len() < SOURCES_MAX => {}
            None => return Err(RejectReason::InvalidSource),
        }
        let (mut transfer, mut new_names) = (*transfer, NewNames::default());
        let claimed = self
            .resolve_transfer(&mut transfer.action, names)
            .and_then(|()| self.claim_transfer_names(&mut transfer.action, names, &mut new_names));
        let (funds, transfer) = (&mut self.funds, &transfer);
        let (wallet, amount) = funds.wallet_and_amount(transfer);
        let result = match transfer.action {
            _ if claimed.is_err() => claimed,
            TransferAction::Deposit { wallet, amount } => funds.deposit(&wallet, amount),
            TransferAction::Withdraw { wallet, amount } => funds.withdraw((transfer.source, number), wallet, amount),
            TransferAction::Settle { withdrawal, paid } => funds.settle_withdrawal((transfer.source, withdrawal), paid),
            TransferAction::Move { wallet, amount, to_owner, to_account } => {
                funds.move_between(&wallet, &WalletId { owner: to_owner, account: to_account, ..wallet }, amount)
            }
        };
        funds.sources.entry(transfer.source).or_default().record(digest, result);
        if let Some(changes) = &mut funds.wallets.changes {
            changes.transfer = Some(DecidedTransfer { transfer: *transfer, result, wallet, amount });
        }
        result.map(|()| false).inspect_err(|_| self.forget_names(new_names))
    }
}

impl Funds {
    /// Returns the fields of [`DecidedTransfer`] for a transfer that is about to be executed.
    fn wallet_and_amount(&self, transfer: &Transfer) -> (Option<WalletId>, Option<Amount>) {
        match transfer.action {
            TransferAction::Deposit { wallet, amount }
            | TransferAction::Withdraw { wallet, amount }
            | TransferAction::Move { wallet, amount, .. } => {
                (Some(wallet), self.assets.get(&wallet.asset).and_then(|asset| asset.definition.amount(amount)))
            }
            TransferAction::Settle { withdrawal, .. } => {
                let pending = self.withdrawals.get((transfer.source, withdrawal));
                pending.map(|pending| (pending.wallet, pending.amount)).unzip()
            }
        }
    }

    /// Validates the owner, the asset and the amount of a transfer.
    fn checked_amount(&self, wallet: &WalletId, amount: WideDecimal) -> Result<Amount, RejectReason> {
        if !wallet.is_addressable() {
            return Err(RejectReason::InvalidOwner);
        }
        let asset = self.assets.get(&wallet.asset).ok_or(RejectReason::UnknownAsset)?;
        asset.definition.amount(amount).ok_or(RejectReason::InvalidAmount)
    }

    /// Returns a wallet that can pay `units`. Funds cannot leave an owner who is in deficit.
    fn paying_wallet(&mut self, id: &WalletId, units: i128, leaves_owner: bool) -> Result<u32, RejectReason> {
        let wallet = self.wallets.find(id).filter(|&wallet| units <= self.wallets[wallet].available());
        let wallet = wallet.ok_or(RejectReason::InsufficientFunds)?;
        let is_blocked = leaves_owner && self.wallets.is_in_deficit(self.wallets[wallet].owner);
        if is_blocked { Err(RejectReason::OwnerInDeficit) } else { Ok(wallet) }
    }

    fn credit(&mut self, kind: PostingKind, from: u32, to: &WalletId, units: i128) -> CommandResult {
        let [to] = self.open_wallets([*to])?;
        self.wallets.pay(Payment { kind, from, to, units }, None);
        Ok(())
    }

    fn deposit(&mut self, wallet: &WalletId, amount: WideDecimal) -> CommandResult {
        let units = self.checked_amount(wallet, amount)?.units;
        let asset = self.assets[&wallet.asset].definition;
        let external = self.wallets.existing(&asset.external_wallet());
        if units - self.wallets[external].total > asset.max_units() {
            return Err(RejectReason::SupplyExceeded);
        }
        self.credit(PostingKind::Deposit, external, wallet, units)
    }

    fn withdraw(&mut self, id: (SourceName, u64), wallet: WalletId, amount: WideDecimal) -> CommandResult {
        let amount = self.checked_amount(&wallet, amount)?;
        let payer = self.paying_wallet(&wallet, amount.units, true)?;
        if self.withdrawals.count() >= self.capacity.withdrawals_max {
            return Err(RejectReason::TooManyWithdrawals);
        }
        self.wallets.add_held(payer, amount.units);
        self.wallets.pin(payer);
        self.withdrawals.add(id, Withdrawal { wallet, amount });
        Ok(())
    }

    fn settle_withdrawal(&mut self, id: (SourceName, u64), is_paid: bool) -> CommandResult {
        let Withdrawal { wallet, amount } = self.withdrawals.remove(id).ok_or(RejectReason::UnknownWithdrawal)?;
        let from = self.wallets.existing(&wallet);
        self.wallets.add_held(from, -amount.units);
        self.wallets.unpin(from);
        if is_paid {
            let to = self.wallets.existing(&WalletId { owner: EXTERNAL_OWNER, account: 0, ..wallet });
            self.wallets.pay(Payment { kind: PostingKind::Withdrawal, from, to, units: amount.units }, None);
        }
        Ok(())
    }

    fn move_between(&mut self, from: &WalletId, to: &WalletId, amount: WideDecimal) -> CommandResult {
        if from == to || !to.is_addressable() {
            return Err(RejectReason::InvalidOwner);
        }
        let units = self.checked_amount(from, amount)?.units;
        let payer = self.paying_wallet(from, units, from.owner != to.owner)?;
        self.credit(PostingKind::Transfer, payer, to, units)
    }
}
