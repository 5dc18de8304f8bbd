//! Assets, wallets, fee rates and transfers. `rules::funding` and `rules::transfers` execute their commands, and
//! `rules::funds_check` checks orders against them.
//!
//! No amount can overflow. A hold, a trade or a transfer is at most its asset's maximum, no wallet's available amount
//! is below minus that maximum, and each asset sums to zero. The order path therefore omits the overflow checks.

mod assets;
mod holds;
mod lookup;
mod markets;
mod prefetcher;
mod rates;
pub mod records;
mod scales;
mod settlement;
mod transfers;
mod wallets;

pub(crate) use assets::AssetEntry;
pub(crate) use holds::{FundsCheck, Hold};
pub(crate) use markets::Market;
pub(crate) use settlement::{Execution, Settlement};
pub(crate) use transfers::{Source, Withdrawal};
pub(crate) use wallets::{Payment, is_trading_owner};

use crate::protocol::command::{AssetName, SourceName, WalletId};
use std::collections::BTreeMap;

/// The state of all funds. In an unfunded book, each hook costs only the test of [`Funds::is_funded`].
#[derive(Debug, Default)]
pub(crate) struct Funds {
    pub assets: BTreeMap<AssetName, AssetEntry>,
    pub markets: markets::Markets,
    pub wallets: wallets::Wallets,
    pub rates: rates::OwnerRates,
    pub sources: BTreeMap<SourceName, Source>,
    pub withdrawals: transfers::Withdrawals,
    pub settlements: settlement::Settlements,
    /// By order slot. An entry is only meaningful while its slot has a funded order.
    holds: Vec<Hold>,
    /// The number of holds to preallocate.
    pub reserved_slots: usize,
    /// The funded order that is being entered or matched. Its amount is not held.
    pub taker: Hold,
    /// The lots for which that amount was computed; 0 if unknown.
    taker_lots: i64,
    cache: lookup::WalletCache,
    prefetcher: prefetcher::WalletPrefetcher,
}

impl Funds {
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.assets.is_empty() && self.sources.is_empty() && self.rates.count() == 0
    }

    #[inline(always)]
    pub fn is_funded(&self, book: u32) -> bool {
        self.markets.get(book).is_some()
    }

    /// Returns a wallet of a defined asset, opening it if necessary. The caller has checked the capacity.
    pub fn open_wallet(&mut self, id: &WalletId) -> u32 {
        self.wallets.find(id).unwrap_or_else(|| {
            let wallet = self.wallets.open(id, &self.assets[&id.asset]);
            self.cache.grow(self.wallets.count());
            self.rates.register(self.wallets[wallet].owner, &id.owner);
            wallet
        })
    }
}
