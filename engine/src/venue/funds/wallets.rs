//! The wallets. Every change of a balance goes through this file, which keeps the digest and the postings, and
//! asserts that money is conserved.

use super::AssetEntry;
use super::records::{Balance, DecidedTransfer, FEES_OWNER, Posting, PostingKind};
use crate::collections::heap::{Heap, NOT_IN_HEAP};
use crate::collections::registry::{Key, Registry};
use crate::invariant;
use crate::limits::ASSETS_MAX;
use crate::protocol::command::{FeeRates, WalletId};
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
    /// The number of live orders and pending withdrawals that need it, plus one for the venue's own wallets.
    pins: u32,
    cached_rates: CachedRates,
}

const _: () = assert!(size_of::<Wallet>() == 64, "a wallet is one cache line");
const _: () = assert!(ASSETS_MAX <= u16::MAX as usize, "an asset's number fits into `Wallets::assets`");

impl Wallet {
    #[inline(always)]
    pub fn available(&self) -> i128 {
        self.total.wrapping_sub(self.held)
    }
}

/// A wallet's id in numbers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct WalletKey {
    owner: u32,
    account: u32,
    asset: u32,
}

impl Key for WalletKey {
    #[inline]
    fn bits(self) -> u64 {
        u64::from(self.account) << 32 ^ u64::from(self.owner) << ASSETS_MAX.ilog2() ^ u64::from(self.asset)
    }
}

/// The fields of a wallet that orders do not use.
#[derive(Debug)]
struct Details {
    id: WalletId,
    decimals: u8,
    /// Its position among the unused wallets.
    position: u32,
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

/// All wallets by number. Owners are numbered apart from users, since they need not have logged on, and keep their
/// numbers when their wallets close. No event or snapshot depends on either number.
#[derive(Debug, Default)]
pub(crate) struct Wallets {
    wallets: Vec<Wallet>,
    details: Vec<Details>,
    /// The number of each wallet's asset. Every trade reads it, and a `Wallet` has no byte to spare.
    assets: Vec<u16>,
    by_id: BTreeMap<WalletId, u32>,
    by_key: Registry<WalletKey>,
    /// The wallets without a total or a pin. It has capacity for all, so that an order never allocates.
    unused: Heap<WalletId>,
    /// Owner numbers by name. Integers compare faster than bytes.
    owners: BTreeMap<u128, u32>,
    owner_names: Vec<UserName>,
    /// Owner and number of each wallet that is in deficit, and of some that no longer are.
    deficits: BTreeSet<(u32, u32)>,
    weighted_totals: u64,
    weighted_holds: u64,
    pub changes: Option<Box<Changes>>,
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

    /// Returns true if the owner has a wallet in this account.
    pub fn has_account(&self, owner: UserName, account: u32) -> bool {
        let [first, last] = [0, u8::MAX].map(|byte| WalletId { owner, account, asset: [byte; 16] });
        self.by_id.range(first..=last).next().is_some()
    }

    /// Returns a wallet that is known to be open.
    pub fn existing(&self, id: &WalletId) -> u32 {
        self.by_id[id]
    }

    /// Like [`Wallets::find`], in constant time.
    #[inline]
    pub fn find_by_numbers(&self, owner: u32, account: u32, asset: u32) -> Option<u32> {
        self.by_key.find(WalletKey { owner, account, asset })
    }

    /// Returns the number of an owner that has or had a wallet.
    pub fn owner(&self, name: &UserName) -> Option<u32> {
        self.owners.get(&u128::from_le_bytes(*name)).copied()
    }

    pub fn owner_name(&self, owner: u32) -> &UserName {
        &self.owner_names[owner as usize]
    }

    pub(super) fn intern_owner(&mut self, name: &UserName) -> u32 {
        *self.owners.entry(u128::from_le_bytes(*name)).or_insert_with(|| {
            self.owner_names.push(*name);
            self.owner_names.len() as u32 - 1
        })
    }

    pub fn id(&self, wallet: u32) -> &WalletId {
        &self.details[wallet as usize].id
    }

    pub fn balance(&self, wallet: u32) -> Balance {
        let Wallet { total, held, .. } = self[wallet];
        let decimals = self.details[wallet as usize].decimals;
        let [total, held] = [total, held].map(|units| Amount { units, decimals });
        Balance { wallet: *self.id(wallet), total, held }
    }

    /// Returns the wallets of one or all owners, sorted by id. They may be empty.
    pub fn in_order(&self, owner: Option<UserName>) -> impl Iterator<Item = u32> {
        let first = WalletId { owner: owner.unwrap_or_default(), account: 0, asset: [0; 16] };
        let own = self.by_id.range(first..).take_while(move |(id, _)| owner.is_none_or(|owner| owner == id.owner));
        own.map(|(_, &wallet)| wallet)
    }

    pub(super) fn unused_count(&self) -> usize {
        self.unused.count()
    }

    /// Opens a wallet. With `replaces`, it closes the unused wallet with the lowest id, and takes its number.
    pub(super) fn open(&mut self, id: &WalletId, owner: u32, asset: &AssetEntry, replaces: bool) -> u32 {
        let key = WalletKey { owner, account: id.account, asset: asset.number };
        let weight = hash::chain_blocks(hash::SEED, &id.blocks()) | 1;
        let entry = Wallet { total: 0, held: 0, weight, owner, pins: 0, cached_rates: CachedRates::default() };
        let details = Details { id: *id, decimals: asset.definition.decimals, position: NOT_IN_HEAP };
        let wallet = if replaces {
            let (closed, wallet) = self.unused.first().expect("the caller has checked the capacity");
            self.pin(wallet); // takes it out of the heap
            let Wallet { owner, total, held, .. } = std::mem::replace(&mut self.wallets[wallet as usize], entry);
            invariant!(total == 0 && held == 0, "a wallet with funds was closed");
            self.details[wallet as usize] = details;
            let asset = std::mem::replace(&mut self.assets[wallet as usize], key.asset as u16).into();
            self.by_key.replace(WalletKey { owner, account: closed.account, asset }, key);
            self.by_id.remove(&closed);
            self.deficits.remove(&(owner, wallet));
            wallet
        } else {
            self.wallets.push(entry);
            self.details.push(details);
            self.assets.push(key.asset as u16);
            self.unused.reserve(self.wallets.len());
            self.by_key.add(key)
        };
        self.by_id.insert(*id, wallet);
        self.update_unused(wallet);
        if let Some(changes) = &mut self.changes {
            changes.wallets.push(wallet);
        }
        wallet
    }

    /// Keeps a wallet open, even if it is empty, until [`Wallets::unpin`].
    #[inline(always)]
    pub fn pin(&mut self, wallet: u32) {
        self.add_pins(wallet, 1);
    }

    #[inline(always)]
    pub fn unpin(&mut self, wallet: u32) {
        self.add_pins(wallet, -1);
    }

    #[inline(always)]
    fn add_pins(&mut self, wallet: u32, pins: i32) {
        let entry = &mut self.wallets[wallet as usize];
        entry.pins = entry.pins.wrapping_add_signed(pins);
        if entry.total == 0 && entry.pins <= 1 {
            self.update_unused(wallet);
        }
    }

    #[cold]
    #[inline(never)]
    fn update_unused(&mut self, wallet: u32) {
        let is_unused = self[wallet].total == 0 && self[wallet].pins == 0;
        let Details { id, position, .. } = self.details[wallet as usize];
        let on_move = |moved: u32, position| self.details[moved as usize].position = position;
        match (is_unused, position != NOT_IN_HEAP) {
            (true, false) => self.unused.push(id, 0, wallet, on_move),
            (false, true) => self.unused.remove(position, on_move),
            _ => {}
        }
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
        invariant!(entry.held >= 0, "more funds were released than were held");
        self.weighted_holds = self.weighted_holds.wrapping_add(entry.weight.wrapping_mul(units as u64));
        if let Some(changes) = &mut self.changes {
            changes.note_hold(wallet, units);
        }
    }

    /// Moves units between wallets of one asset, without postings. The changes must sum to zero.
    #[inline(always)]
    pub fn add_totals<const N: usize>(&mut self, changes: [(u32, i128); N]) {
        self.check_conserved(changes);
        self.add_unbalanced(changes);
    }

    /// Sets the total of a new wallet from a snapshot. The caller checks that each asset sums to zero.
    pub fn load_total(&mut self, wallet: u32, units: i128) {
        self.add_unbalanced([(wallet, units)]);
    }

    #[inline(always)]
    fn check_conserved<const N: usize>(&self, changes: [(u32, i128); N]) {
        let (asset, mut sum) = (self.assets[changes[0].0 as usize], 0_i128);
        for &(wallet, units) in &changes {
            invariant!(self.assets[wallet as usize] == asset, "funds were moved from one asset to another");
            sum = sum.wrapping_add(units);
        }
        invariant!(sum == 0, "the changes of a payment do not sum to zero");
    }

    #[inline(always)]
    fn add_unbalanced<const N: usize>(&mut self, changes: [(u32, i128); N]) {
        let (wallets, mut weighted) = (&mut self.wallets[..], self.weighted_totals);
        let mut touches_zero = false;
        for &(wallet, units) in &changes {
            let entry = &mut wallets[wallet as usize];
            entry.total = entry.total.wrapping_add(units);
            touches_zero |= (entry.total == 0) | (entry.total == units);
            weighted = weighted.wrapping_add(entry.weight.wrapping_mul(units as u64));
        }
        self.weighted_totals = weighted;
        if touches_zero {
            changes.iter().for_each(|&(wallet, _)| self.update_unused(wallet));
        }
    }

    /// Makes a payment and records its postings. `trade` is the id and the instrument of its trade.
    pub fn pay(&mut self, Payment { kind, from, to, units }: Payment, trade: Option<(u64, u32)>) {
        let (payer, payee) = if units < 0 { (to, from) } else { (from, to) };
        let (trade_id, instrument) = trade.unzip();
        let legs = [(payer, -units.abs()), (payee, units.abs())];
        self.check_conserved(legs);
        for (number, units) in legs {
            self.add_unbalanced([(number, units)]);
            if let Some(changes) = self.changes.as_mut().filter(|_| units != 0) {
                let Details { id: wallet, decimals, .. } = self.details[number as usize];
                let [amount, total] =
                    [units, self.wallets[number as usize].total].map(|units| Amount { units, decimals });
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

    /// Returns the wallets whose available amount is negative.
    pub fn in_deficit(&self) -> impl Iterator<Item = u32> {
        self.deficits.iter().map(|&(_, wallet)| wallet).filter(|&wallet| self[wallet].available() < 0)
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::command::Asset;

    /// Wallets 0 and 1 have one asset, and wallet 2 another.
    fn wallets() -> Wallets {
        let mut wallets = Wallets::default();
        for (account, number) in [(0, 0), (1, 0), (0, 1)] {
            let asset = AssetEntry { definition: Asset { name: [b'A' + number as u8; 16], decimals: 2 }, number };
            let owner = wallets.intern_owner(&OPERATOR);
            wallets.open(&WalletId { owner: OPERATOR, account, asset: asset.definition.name }, owner, &asset, false);
        }
        wallets
    }

    #[test]
    #[should_panic(expected = "do not sum to zero")]
    fn money_cannot_be_created() {
        wallets().add_totals([(0, -5), (1, 6)]);
    }

    #[test]
    #[should_panic(expected = "from one asset to another")]
    fn a_trade_cannot_pay_into_a_wallet_of_another_asset() {
        wallets().add_totals([(0, -5), (1, 4), (2, 1)]);
    }

    #[test]
    #[should_panic(expected = "from one asset to another")]
    fn a_transfer_cannot_pay_into_a_wallet_of_another_asset() {
        wallets().pay(Payment { kind: PostingKind::Transfer, from: 0, to: 2, units: 5 }, None);
    }

    #[test]
    #[should_panic(expected = "released than were held")]
    fn a_hold_cannot_be_released_twice() {
        let mut wallets = wallets();
        [5, -5, -5].into_iter().for_each(|units| wallets.add_held(0, units));
    }
}
