//! The wallets. Every change of a balance goes through this file, which keeps the digest and the postings.

use super::AssetEntry;
use super::records::{Balance, DecidedTransfer, FEES_OWNER, Posting, PostingKind};
use crate::collections::registry::Registry;
use crate::limits::{ASSETS_MAX, WALLETS_MAX};
use crate::protocol::command::{FeeRates, WalletId};
use crate::protocol::event::RejectReason;
use crate::protocol::fees::Amount;
use crate::protocol::hash;
use crate::venue::users::{OPERATOR, UserName, is_user_name};
use std::collections::{BTreeMap, BTreeSet};

/// Returns true for the name of the operator, a user or a tenant.
pub(crate) fn is_trading_owner(name: &UserName) -> bool {
    let is_tenant = || name.starts_with(b"t ") && is_user_name(&(u128::from_le_bytes(*name) >> 16).to_le_bytes());
    *name == OPERATOR || is_user_name(name) || is_tenant()
}

impl WalletId {
    /// Returns true if a transfer may name this owner and account.
    pub(crate) fn is_addressable(&self) -> bool {
        is_trading_owner(&self.owner) || (self.owner, self.account) == (FEES_OWNER, 0)
    }
}

/// An owner's rates in the instrument in which a wallet last paid a fee.
#[derive(Debug, Default)]
pub(super) struct CachedRates {
    /// The revision of the rates plus the instrument id.
    pub tag: u64,
    pub rates: FeeRates,
}

/// The fields of a wallet that orders use, in one cache line.
#[derive(Debug)]
#[repr(align(64))]
pub(crate) struct Wallet {
    pub total: i128,
    pub held: i128,
    /// Its factor in the digest.
    weight: u64,
    /// The owner's number.
    pub owner: u32,
    decimals: u8,
    cached_rates: CachedRates,
}

const _: () = assert!(size_of::<Wallet>() == 64, "a wallet is one cache line");

impl Wallet {
    #[inline(always)]
    pub fn available(&self) -> i128 {
        self.total.wrapping_sub(self.held)
    }
}

/// A movement of units between two wallets of one asset; in the other direction if they are negative.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Payment {
    pub kind: PostingKind,
    pub from: u32,
    pub to: u32,
    pub units: i128,
}

/// The changes that are recorded for a follower of the log.
#[derive(Debug, Default)]
pub(crate) struct Changes {
    pub postings: Vec<Posting>,
    /// With duplicates.
    pub wallets: Vec<u32>,
    pub transfer: Option<DecidedTransfer>,
}

impl Changes {
    #[inline]
    pub fn clear(&mut self) {
        self.postings.clear();
        self.wallets.clear();
        self.transfer = None;
    }

    #[cold]
    #[inline(never)]
    fn note_hold(&mut self, wallet: u32, units: i128) {
        if units != 0 {
            self.wallets.push(wallet);
        }
    }
}

/// All wallets, numbered as they are opened. Owners are numbered apart from users, since they need not have logged on.
/// No event or snapshot depends on either number.
#[derive(Debug, Default)]
pub(crate) struct Wallets {
    wallets: Vec<Wallet>,
    ids: Vec<WalletId>,
    by_id: BTreeMap<WalletId, u32>,
    by_key: Registry,
    /// Owner numbers by name. Integers compare faster than bytes.
    owners: BTreeMap<u128, u32>,
    /// Owner and number of each wallet that is in deficit, and of some that no longer are.
    deficits: BTreeSet<(u32, u32)>,
    weighted_totals: u64,
    weighted_holds: u64,
    pub changes: Option<Box<Changes>>,
}

const _: () = assert!(WALLETS_MAX * ASSETS_MAX <= 1 << 32, "an owner and an asset fit half of a key");

#[inline]
fn key_of(owner: u32, account: u32, asset: u32) -> u64 {
    u64::from(account) << 32 | u64::from(owner << ASSETS_MAX.ilog2() | asset)
}

impl Wallets {
    #[inline]
    pub fn digest(&self) -> Option<u64> {
        let digest = || self.weighted_totals.wrapping_add(self.weighted_holds.wrapping_mul(hash::MULTIPLIER));
        (!self.wallets.is_empty()).then(digest)
    }

    #[inline(always)]
    pub fn prefetch(&self, wallet: u32) {
        self.wallets.get(wallet as usize).inspect(|wallet| prefetch::prefetch(*wallet));
    }

    #[inline]
    pub fn count(&self) -> usize {
        self.wallets.len()
    }

    pub fn find(&self, id: &WalletId) -> Option<u32> {
        self.by_id.get(id).copied()
    }

    /// Returns a wallet that is known to be open.
    pub fn existing(&self, id: &WalletId) -> u32 {
        self.by_id[id]
    }

    /// Like [`Wallets::find`], in constant time.
    #[inline]
    pub fn find_by_numbers(&self, owner: u32, account: u32, asset: u32) -> Option<u32> {
        self.by_key.find(key_of(owner, account, asset))
    }

    /// Returns the number of an owner that has a wallet.
    pub fn owner(&self, name: &UserName) -> Option<u32> {
        self.owners.get(&u128::from_le_bytes(*name)).copied()
    }

    pub fn id(&self, wallet: u32) -> &WalletId {
        &self.ids[wallet as usize]
    }

    pub fn balance(&self, wallet: u32) -> Balance {
        let Wallet { total, held, decimals, .. } = self[wallet];
        let [total, held] = [total, held].map(|units| Amount { units, decimals });
        Balance { wallet: *self.id(wallet), total, held }
    }

    /// Returns the wallets of one or all owners, sorted by id.
    pub fn in_order(&self, owner: Option<UserName>) -> impl Iterator<Item = u32> {
        let first = WalletId { owner: owner.unwrap_or_default(), account: 0, asset: [0; 16] };
        let own = self.by_id.range(first..).take_while(move |(id, _)| owner.is_none_or(|owner| owner == id.owner));
        own.map(|(_, &wallet)| wallet)
    }

    /// Checks that those of `ids` that are not open can be opened.
    pub fn check_capacity(&self, ids: &[WalletId]) -> Result<(), RejectReason> {
        let missing = ids.iter().filter(|id| self.find(id).is_none()).count();
        if self.wallets.len() + missing <= WALLETS_MAX { Ok(()) } else { Err(RejectReason::TooManyWallets) }
    }

    pub(super) fn open(&mut self, id: &WalletId, asset: &AssetEntry) -> u32 {
        let next_owner = self.owners.len() as u32;
        let owner = *self.owners.entry(u128::from_le_bytes(id.owner)).or_insert(next_owner);
        let wallet = self.by_key.add(key_of(owner, id.account, asset.number));
        let weight = hash::chain_blocks(hash::SEED, &id.blocks()) | 1;
        self.wallets.push(Wallet {
            total: 0,
            held: 0,
            weight,
            owner,
            decimals: asset.definition.decimals,
            cached_rates: CachedRates::default(),
        });
        self.ids.push(*id);
        self.by_id.insert(*id, wallet);
        if let Some(changes) = &mut self.changes {
            changes.wallets.push(wallet);
        }
        wallet
    }

    /// Returns a wallet's owner, and its cache of that owner's rates.
    #[inline(always)]
    pub(super) fn cached_rates(&mut self, wallet: u32) -> (u32, &mut CachedRates) {
        let entry = &mut self.wallets[wallet as usize];
        (entry.owner, &mut entry.cached_rates)
    }

    /// Holds more units, or releases them if they are negative.
    #[inline(always)]
    pub fn add_held(&mut self, wallet: u32, units: i128) {
        let entry = &mut self.wallets[wallet as usize];
        entry.held = entry.held.wrapping_add(units);
        self.weighted_holds = self.weighted_holds.wrapping_add(entry.weight.wrapping_mul(units as u64));
        if let Some(changes) = &mut self.changes {
            changes.note_hold(wallet, units);
        }
    }

    /// Adds units to the totals of wallets, without postings.
    #[inline(always)]
    pub fn add_totals<const N: usize>(&mut self, changes: [(u32, i128); N]) {
        let (wallets, mut weighted) = (&mut self.wallets[..], self.weighted_totals);
        for &(wallet, units) in &changes {
            let entry = &mut wallets[wallet as usize];
            entry.total = entry.total.wrapping_add(units);
            weighted = weighted.wrapping_add(entry.weight.wrapping_mul(units as u64));
        }
        self.weighted_totals = weighted;
    }

    /// Makes a payment and records its postings. `trade` is the id and the instrument of its trade.
    pub fn pay(&mut self, Payment { kind, from, to, units }: Payment, trade: Option<(u64, u32)>) {
        let (payer, payee) = if units < 0 { (to, from) } else { (from, to) };
        let (trade_id, instrument) = trade.unzip();
        for (number, units) in [(payer, -units.abs()), (payee, units.abs())] {
            self.add_totals([(number, units)]);
            if let Some(changes) = self.changes.as_mut().filter(|_| units != 0) {
                let (wallet, entry) = (self.ids[number as usize], &self.wallets[number as usize]);
                let [amount, total] = [units, entry.total].map(|units| Amount { units, decimals: entry.decimals });
                changes.postings.push(Posting { kind, wallet, amount, total, trade_id, instrument });
                changes.wallets.push(number);
            }
        }
    }

    /// Remembers a wallet if it is in deficit, which only a bust can cause.
    pub fn note_deficit(&mut self, wallet: u32) {
        if self[wallet].available() < 0 {
            self.deficits.insert((self[wallet].owner, wallet));
        }
    }

    /// Returns true if any wallet of the owner has a negative available amount.
    pub fn is_in_deficit(&mut self, owner: u32) -> bool {
        while let Some(&(_, wallet)) = self.deficits.range((owner, 0)..=(owner, u32::MAX)).next() {
            if self[wallet].available() < 0 {
                return true;
            }
            self.deficits.remove(&(owner, wallet));
        }
        false
    }
}

impl std::ops::Index<u32> for Wallets {
    type Output = Wallet;
    #[inline(always)]
    fn index(&self, wallet: u32) -> &Wallet {
        &self.wallets[wallet as usize]
    }
}
