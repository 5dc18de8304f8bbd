//! Finds the two wallets of an order: in a cache, else by numbers, and by name only for the first order.

use super::holds::{FundsCheck, check_available};
use super::{Funds, is_trading_owner};
use crate::collections::NONE;
use crate::protocol::event::RejectReason;
use crate::venue::ladder_ids::book_of;
use crate::venue::users::Users;

/// Cache entries per wallet. Few enough collide that the branch on a hit is predictable.
const ENTRIES_PER_WALLET: usize = 8;
/// Leaves room for many sessions of few users.
const ENTRIES_MIN: usize = 1 << 12;
/// Beyond this size, a hit is no faster than the lookup by numbers.
const ENTRIES_MAX: usize = 1 << 16;

/// The fields of an order that determine its wallets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Key {
    user: u32,
    account: u32,
    book: u32,
    /// The cache's revision.
    revision: u32,
}

const EMPTY: (Key, [u32; 2]) = (Key { user: NONE, account: 0, book: NONE, revision: 0 }, [NONE; 2]);

/// A direct-mapped cache. A book's assets never change, so entries become stale only when a wallet is closed.
#[derive(Debug, Default)]
pub(super) struct WalletCache {
    /// The length is a power of two, or 0.
    entries: Vec<(Key, [u32; 2])>,
    /// The owner number of each user that has been looked up.
    owners: Vec<Option<u32>>,
    revision: u32,
}

impl WalletCache {
    /// Unlike its user, a session is known without a lookup. Consecutive sessions stay neighbours and do not collide.
    #[inline(always)]
    fn index(&self, session: u32, account: u32, book: u32) -> usize {
        let offset = account.wrapping_mul(0x9e37_79b9).wrapping_add(book.wrapping_mul(0x6a09_e667)) >> 16;
        (session as usize + offset as usize) & self.entries.len().wrapping_sub(1)
    }

    /// Prefetches the entry of an order, and returns its index.
    #[inline(always)]
    pub fn prefetch(&self, session: u32, account: u32, book: u32) -> u32 {
        let index = self.index(session, account, book);
        prefetch::prefetch(&self.entries[index]);
        index as u32
    }

    /// Returns the wallets in an entry, which may be another key's or `NONE`.
    #[inline(always)]
    pub fn candidates(&self, index: u32) -> [u32; 2] {
        self.entries[index as usize].1
    }

    pub fn invalidate(&mut self) {
        self.revision = self.revision.wrapping_add(1);
        if self.revision == 0 {
            self.entries.fill(EMPTY);
        }
    }

    pub fn grow(&mut self, wallets: usize) {
        self.entries.resize((wallets * ENTRIES_PER_WALLET).next_power_of_two().clamp(ENTRIES_MIN, ENTRIES_MAX), EMPTY);
    }
}

impl Funds {
    /// Returns an order's quote and base wallet. One must exist, and the other is opened only if `units` are available.
    #[inline(always)]
    pub(super) fn order_wallets(
        &mut self,
        users: &Users,
        order: FundsCheck,
        units: i128,
    ) -> Result<[u32; 2], RejectReason> {
        let FundsCheck { session, user, account, ladder, .. } = order;
        let key = Key { user, account, book: book_of(ladder), revision: self.cache.revision };
        let index = self.cache.index(session, account, key.book);
        if self.cache.entries[index].0 != key {
            self.cache.entries[index] = (key, self.look_up_wallets(users, user, account, ladder, units)?);
        }
        Ok(self.cache.entries[index].1)
    }

    #[cold]
    #[inline(never)]
    fn look_up_wallets(
        &mut self,
        users: &Users,
        user: u32,
        account: u32,
        ladder: u32,
        units: i128,
    ) -> Result<[u32; 2], RejectReason> {
        let owner = self.owner_number(users, user).ok_or(RejectReason::InsufficientFunds)?;
        let market = &self.markets[book_of(ladder)];
        match market.assets.map(|asset| self.wallets.find_by_numbers(owner, account, asset)) {
            [Some(quote), Some(base)] => Ok([quote, base]),
            [None, None] => Err(RejectReason::InsufficientFunds),
            found => {
                check_available(units, found[ladder as usize % 2].map_or(0, |spent| self.wallets[spent].available()))?;
                self.open_wallets(market.wallet_ids(*users.name(user), account))
            }
        }
    }

    /// Returns the owner number of a user that has or had a wallet and may trade with it.
    fn owner_number(&mut self, users: &Users, user: u32) -> Option<u32> {
        self.cache.owners.resize(users.count() as usize, None);
        let owner = &mut self.cache.owners[user as usize];
        if owner.is_none() && is_trading_owner(users.name(user)) {
            *owner = self.wallets.owner(users.name(user));
        }
        *owner
    }
}
