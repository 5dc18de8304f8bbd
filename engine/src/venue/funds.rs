//! Assets, wallets, fee rates and transfers. `rules::funding` and `rules::transfers` execute their commands, and
//! `rules::funds_check` checks orders against them.
//!
//! No amount can overflow. A hold, a trade or a transfer is at most its asset's maximum, no wallet's available amount
//! is below minus that maximum, and each asset sums to zero. The order path therefore omits the overflow checks.

mod assets;
mod capacity;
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
pub(crate) use capacity::Capacity;
pub(crate) use holds::{FundsCheck, Hold};
pub(crate) use markets::Market;
pub(crate) use settlement::{Execution, Settlement};
pub(crate) use transfers::{Source, Withdrawal};
pub(crate) use wallets::{Payment, is_trading_owner};

use crate::protocol::command::{AssetName, SourceName};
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
    /// By order slot. Without a funded order, an entry has no units, and its other fields are meaningless.
    holds: Vec<Hold>,
    /// The number of holds to preallocate.
    pub reserved_slots: usize,
    /// The funded order that is being entered or matched. Its amount is not held.
    pub taker: Hold,
    /// The lots for which that amount was computed; 0 if unknown.
    taker_lots: i64,
    pub capacity: Capacity,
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
}
