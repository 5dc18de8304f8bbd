//! Opens wallets within the venue's capacity.
//!
//! An empty wallet stays open until a full venue needs its slot. Readers therefore see balances of zero, and an order
//! that empties or refills a wallet neither frees nor allocates.

use super::Funds;
use crate::limits::{FORMER_WALLETS_MAX, WALLETS_MAX, WITHDRAWALS_MAX};
use crate::logic::{LOGIC_VERSION, OWNER_CAPACITY, owner_limit};
use crate::protocol::command::WalletId;
use crate::protocol::event::RejectReason;
use crate::venue::users::UserName;

/// The limits of wallets and pending withdrawals under a logic version.
#[derive(Debug)]
pub(crate) struct Capacity {
    pub wallets_max: usize,
    replaces_unused: bool,
    pub withdrawals_max: usize,
}

impl Capacity {
    pub fn of(logic_version: u32) -> Self {
        let replaces_unused = logic_version >= OWNER_CAPACITY;
        let wallets_max = if replaces_unused { WALLETS_MAX } else { FORMER_WALLETS_MAX };
        Self { wallets_max, replaces_unused, withdrawals_max: owner_limit(WITHDRAWALS_MAX, logic_version) }
    }
}

impl Default for Capacity {
    fn default() -> Self {
        Self::of(LOGIC_VERSION)
    }
}

impl Funds {
    /// Returns wallets of defined assets, opening all that are missing or none. This may close unused wallets, so it
    /// must precede the command's other changes of wallets.
    pub fn open_wallets<const N: usize>(&mut self, ids: [WalletId; N]) -> Result<[u32; N], RejectReason> {
        let found = ids.map(|id| self.wallets.find(&id));
        let missing = (0..N).filter(|&index| found[index].is_none() && !ids[..index].contains(&ids[index])).count();
        // The pins keep one of these wallets from replacing another.
        found.iter().flatten().for_each(|&wallet| self.wallets.pin(wallet));
        let fits = self.wallets_in_use() + missing <= self.capacity.wallets_max;
        let opened = fits.then(|| ids.map(|id| self.pinned_wallet(&id)));
        found.iter().flatten().chain(opened.iter().flatten()).for_each(|&wallet| self.wallets.unpin(wallet));
        opened.ok_or(RejectReason::TooManyWallets)
    }

    /// Returns the number of wallets that a new one cannot replace.
    pub fn wallets_in_use(&self) -> usize {
        self.wallets.count() - if self.capacity.replaces_unused { self.wallets.unused_count() } else { 0 }
    }

    fn pinned_wallet(&mut self, id: &WalletId) -> u32 {
        let wallet = self.wallets.find(id).unwrap_or_else(|| self.open_wallet(id));
        self.wallets.pin(wallet);
        wallet
    }

    pub fn is_full(&self) -> bool {
        self.wallets.count() >= self.capacity.wallets_max
    }

    /// Opens a new wallet. The caller has checked the capacity.
    pub fn open_wallet(&mut self, id: &WalletId) -> u32 {
        let (owner, replaces) = (self.intern_owner(&id.owner), self.is_full());
        let wallet = self.wallets.open(id, owner, &self.assets[&id.asset], replaces);
        self.cache.grow(self.wallets.count());
        if replaces {
            self.cache.invalidate();
        }
        wallet
    }

    /// Returns an owner's number, assigning one if necessary.
    pub fn intern_owner(&mut self, name: &UserName) -> u32 {
        let owner = self.wallets.intern_owner(name);
        self.rates.register(owner, name);
        owner
    }
}
