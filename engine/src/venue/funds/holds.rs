//! The holds of live orders, stored by slot so that an `Order` stays one cache line.
//!
//! As for the risk counters, a taker is not live while it trades. It has passed the funds check, so it pays from the
//! available amount, and its remainder is held afterwards.

use super::{Funds, is_trading_owner};
use crate::book::ladder::book_of;
use crate::collections::NONE;
use crate::protocol::event::RejectReason;
use crate::rules::{CommandResult, check};
use crate::venue::users::Users;
use std::collections::TryReserveError;
use std::hint::select_unpredictable;

/// The wallets of a funded order, and the amount that it holds.
#[derive(Clone, Copy, Debug, Default)]
#[repr(align(32))]
pub(crate) struct Hold {
    pub units: i128,
    /// The order's size per lot; see [`Hold::factor`].
    pub factor: u64,
    /// The quote and the base wallet, which buys and sells spend.
    pub wallets: [u32; 2],
}

impl Hold {
    /// Returns the size per lot: 1 for a sell, the limit price for a buy, and 0 for a buy without one.
    #[inline(always)]
    pub fn factor(ladder: u32, price: Option<i64>) -> u64 {
        select_unpredictable(ladder & 1 == 0, price.unwrap_or(0) as u64, 1)
    }

    #[inline(always)]
    pub fn size(factor: u64, lots: i64) -> u128 {
        u128::from(factor) * u128::from(lots as u64)
    }

    /// Returns the wallet that an order in this ladder spends.
    #[inline(always)]
    pub fn spent_wallet(&self, ladder: u32) -> u32 {
        self.wallets[ladder as usize % 2]
    }
}

/// The wallets of a user's latest funded order.
#[derive(Clone, Copy, Debug)]
pub(super) struct RecentWallets {
    book: u32,
    account: u32,
    wallets: [u32; 2],
    /// The user's number as an owner.
    owner: u32,
}

const NO_WALLETS: RecentWallets = RecentWallets { book: NONE, account: 0, wallets: [NONE; 2], owner: NONE };

#[inline(always)]
fn check_available(needed: i128, available: i128) -> CommandResult {
    if needed <= available || needed <= 0 { Ok(()) } else { check::reject(RejectReason::InsufficientFunds) }
}

impl Funds {
    /// Checks the funds of a new order, opens its wallets and makes it the taker.
    #[inline(always)]
    pub fn admit(
        &mut self,
        users: &Users,
        user: u32,
        account: u32,
        ladder: u32,
        factor: u64,
        size: u128,
    ) -> CommandResult {
        let Some(units) = self.markets[book_of(ladder)].scale(ladder).checked_units(size) else {
            return check::reject(RejectReason::InsufficientFunds);
        };
        let wallets = match self.find_wallets(user, account, book_of(ladder)) {
            Some(wallets) => wallets,
            None => self.open_wallets(users, user, account, ladder, units)?,
        };
        self.taker = Hold { units, factor, wallets };
        check_available(units, self.wallets[self.taker.spent_wallet(ladder)].available())
    }

    /// Returns an order's wallets if both are open and its user has had a funded order.
    #[inline(always)]
    fn find_wallets(&mut self, user: u32, account: u32, book: u32) -> Option<[u32; 2]> {
        let recent = self.recent_wallets.get_mut(user as usize)?;
        if (recent.book, recent.account) != (book, account) {
            let (owner, [quote, base]) =
                (Some(recent.owner).filter(|&owner| owner != NONE)?, self.markets[book].assets);
            let find = |asset| self.wallets.find_by_numbers(owner, account, asset);
            *recent = RecentWallets { book, account, wallets: [find(quote)?, find(base)?], owner };
        }
        Some(recent.wallets)
    }

    /// Finds an order's wallets by name. One must exist, and the other is opened only if `units` are available.
    #[cold]
    fn open_wallets(
        &mut self,
        users: &Users,
        user: u32,
        account: u32,
        ladder: u32,
        units: i128,
    ) -> Result<[u32; 2], RejectReason> {
        let (name, book) = (users.name(user), book_of(ladder));
        let ids = self.markets[book].wallet_ids(*name, account);
        let found = ids.map(|id| self.wallets.find(&id));
        if found == [None; 2] || !is_trading_owner(name) {
            return Err(RejectReason::InsufficientFunds);
        }
        check_available(units, found[ladder as usize % 2].map_or(0, |wallet| self.wallets[wallet].available()))?;
        self.wallets.check_capacity(&ids)?;
        let wallets = ids.map(|id| self.open_wallet(&id));
        let owner = self.wallets[wallets[0]].owner;
        self.recent_wallets.resize(users.count() as usize, NO_WALLETS);
        self.recent_wallets[user as usize] = RecentWallets { book, account, wallets, owner };
        Ok(wallets)
    }

    pub fn hold(&self, slot: u32) -> &Hold {
        &self.holds[slot as usize]
    }

    /// Checks that a live order's hold can change to that of `size`.
    #[inline]
    pub fn check_increase(&self, slot: u32, ladder: u32, size: u128) -> CommandResult {
        let (hold, scale) = (self.hold(slot), self.markets[book_of(ladder)].scale(ladder));
        let units = scale.checked_units(size).ok_or(RejectReason::InsufficientFunds)?;
        check_available(units - hold.units, self.wallets[hold.spent_wallet(ladder)].available())
    }

    /// Checks the funds for a replace and notes its price, which the next hook applies to the hold.
    pub fn admit_replace(&mut self, slot: u32, ladder: u32, price: i64, leaves: i64) -> CommandResult {
        // The replace of a stop-market order sets its stop price, not a limit.
        let factor = Hold::factor(ladder, (self.hold(slot).factor != 0).then_some(price));
        self.check_increase(slot, ladder, Hold::size(factor, leaves))?;
        self.holds[slot as usize].factor = factor;
        Ok(())
    }

    /// Holds the funds of the taker, which has become live in `slot`.
    #[inline(never)]
    pub fn on_added(&mut self, slot: u32, ladder: u32, leaves: i64) {
        let units = self.markets[book_of(ladder)].scale(ladder).units(Hold::size(self.taker.factor, leaves));
        if slot as usize >= self.holds.len() {
            self.grow(slot);
        }
        self.holds[slot as usize] = Hold { units, ..self.taker };
        self.wallets.add_held(self.taker.spent_wallet(ladder), units);
    }

    #[cold]
    fn grow(&mut self, slot: u32) {
        self.holds.resize(slot as usize + 1, Hold::default());
    }

    /// Allocates and touches the memory for the holds of `slots` orders and for the settlements, if an asset exists.
    pub fn preallocate(&mut self, slots: usize) -> Result<(), TryReserveError> {
        if !self.assets.is_empty() {
            self.holds.try_reserve(slots.saturating_sub(self.holds.len()))?;
            self.holds.resize(slots.max(self.holds.len()), Hold::default());
            self.settlements.preallocate();
        }
        Ok(())
    }

    /// Releases the hold of a live order.
    #[inline(never)]
    pub fn on_removed(&mut self, slot: u32, ladder: u32) {
        let hold = &self.holds[slot as usize];
        self.wallets.add_held(hold.spent_wallet(ladder), -hold.units);
    }

    /// Adjusts the hold of a live order to its new leaves.
    #[inline(always)]
    pub fn on_changed(&mut self, slot: u32, ladder: u32, leaves: i64) {
        let hold = &mut self.holds[slot as usize];
        let units = self.markets[book_of(ladder)].scale(ladder).units(Hold::size(hold.factor, leaves));
        let increase = units - std::mem::replace(&mut hold.units, units);
        self.wallets.add_held(hold.spent_wallet(ladder), increase);
    }

    /// Makes a live order the taker, and reduces its hold to that of `held_lots`.
    pub fn make_taker(&mut self, slot: u32, ladder: u32, held_lots: i64) {
        self.taker = *self.hold(slot);
        self.on_changed(slot, ladder, held_lots);
    }
}
