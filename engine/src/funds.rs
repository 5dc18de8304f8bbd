//! Read-only views of the funds, and the postings that followers of the log record.

use crate::engine::Engine;
use crate::protocol::command::{Asset, SourceName, WalletId};
use crate::protocol::fees::Amount;
use crate::venue::users::UserName;

pub use crate::venue::funds::records::*;

impl Engine {
    /// Returns true if an asset, a source of transfers or an owner's fee rate exists.
    #[inline]
    pub fn has_funds(&self) -> bool {
        !self.funds.is_empty()
    }

    /// Returns a digest of all balances in constant time, or `None` if no asset exists.
    #[inline]
    pub fn funds_digest(&self) -> Option<u64> {
        self.funds.wallets.digest()
    }

    /// Returns the owner of the wallets that a session's next order would use.
    pub fn owner_of(&self, session: u32) -> UserName {
        *self.users.name(self.users.of(session))
    }

    /// Returns all assets by name.
    pub fn assets(&self) -> impl Iterator<Item = Asset> {
        self.funds.assets.values().map(|asset| asset.definition)
    }

    /// Returns the assets and fees of an instrument, even a retired one; `None` if it is unknown or unfunded.
    pub fn funding(&self, instrument: u32) -> Option<Funding> {
        Some(self.funds.markets.get(self.books.find(instrument)?)?.funding)
    }

    /// Returns all balances by owner, account and asset.
    pub fn wallets(&self) -> impl Iterator<Item = Balance> {
        self.funds.wallets.in_order(None).map(|wallet| self.funds.wallets.balance(wallet))
    }

    /// Returns the source, number, wallet and amount of each pending withdrawal, by source and number.
    pub fn pending_withdrawals(&self) -> impl Iterator<Item = (SourceName, u64, WalletId, Amount)> {
        let withdrawals = self.funds.withdrawals.all();
        withdrawals.map(|((source, number), pending)| (source, number, pending.wallet, pending.amount))
    }

    /// Returns the last number that a source has consumed; 0 for an unknown source.
    pub fn last_transfer_number(&self, source: &SourceName) -> u64 {
        self.funds.sources.get(source).map_or(0, |source| source.last_number)
    }

    /// Returns a source's last number at the latest restore, or `None` if there has been no restore.
    pub fn restored_after(&self, source: &SourceName) -> Option<u64> {
        let number = self.funds.sources.get(source).map_or(0, |source| source.restored_after);
        (!self.trades.skipped.is_empty()).then_some(number)
    }

    /// Lowers the limit of wallets, so that a test can reach it. An epoch or a snapshot resets it.
    #[doc(hidden)]
    pub fn limit_wallets(&mut self, wallets_max: usize) {
        self.funds.capacity.wallets_max =
            wallets_max.clamp(self.funds.wallets.count(), self.funds.capacity.wallets_max);
    }

    /// Starts recording postings, decided transfers and changed wallets. Snapshots do not keep this setting.
    pub fn record_postings(&mut self) {
        self.funds.wallets.changes.get_or_insert_default();
    }

    /// Discards everything recorded so far. Call it before each frame.
    #[inline]
    pub fn clear_postings(&mut self) {
        if let Some(changes) = &mut self.funds.wallets.changes {
            changes.clear();
        }
    }

    /// Returns the postings since [`Engine::clear_postings`].
    #[inline]
    pub fn postings(&self) -> &[Posting] {
        self.funds.wallets.changes.as_ref().map_or(&[], |changes| &changes.postings)
    }

    /// Returns the last transfer that consumed a number since [`Engine::clear_postings`].
    #[inline]
    pub fn decided_transfer(&self) -> Option<&DecidedTransfer> {
        self.funds.wallets.changes.as_ref()?.transfer.as_ref()
    }

    /// Returns the wallets that were opened or written since [`Engine::clear_postings`], sorted. A wallet is included
    /// even if its changes cancel out.
    pub fn changed_wallets(&self) -> Vec<Balance> {
        let changed = self.funds.wallets.changes.iter().flat_map(|changes| &changes.wallets);
        let mut balances = Vec::from_iter(changed.map(|&wallet| self.funds.wallets.balance(wallet)));
        balances.sort_unstable_by_key(|balance| balance.wallet);
        balances.dedup();
        balances
    }
}
