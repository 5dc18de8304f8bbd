//! The holds of live orders, stored by slot so that an `Order` stays one cache line.
//!
//! As for the risk counters, a taker is not live while it trades. It has passed the funds check, so it pays from the
//! available amount, and its remainder is held afterwards.

use super::Funds;
use super::scales::HoldScale;
use super::wallets::Wallets;
use crate::protocol::event::RejectReason;
use crate::venue::ladder_ids::book_of;
use crate::venue::users::Users;
use prefetch::prefetch;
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

    /// Holds the amount for `leaves` instead. Without leaves, the order is no longer live.
    #[inline(always)]
    pub(super) fn resize(&mut self, scale: &HoldScale, ladder: u32, leaves: i64, wallets: &mut Wallets) {
        let units = scale.units(Self::size(self.factor, leaves));
        let increase = units.wrapping_sub(std::mem::replace(&mut self.units, units));
        wallets.add_held(self.spent_wallet(ladder), increase);
        if leaves == 0 {
            self.wallets.into_iter().for_each(|wallet| wallets.unpin(wallet));
        }
    }

    /// Returns the wallet that an order in this ladder spends.
    #[inline(always)]
    pub fn spent_wallet(&self, ladder: u32) -> u32 {
        self.wallets[ladder as usize % 2]
    }
}

/// A new order as the funds check sees it.
#[derive(Clone, Copy)]
pub(crate) struct FundsCheck {
    pub session: u32,
    pub user: u32,
    pub account: u32,
    pub ladder: u32,
    pub leaves: i64,
    pub factor: u64,
    /// The size that it must be able to pay for.
    pub size: u128,
}

#[inline(always)]
pub(super) fn check_available(needed: i128, available: i128) -> Result<(), RejectReason> {
    if needed <= available { Ok(()) } else { check_nothing_needed(needed) }
}

/// A wallet in deficit still allows a command that needs nothing.
#[cold]
fn check_nothing_needed(needed: i128) -> Result<(), RejectReason> {
    if needed <= 0 { Ok(()) } else { Err(RejectReason::InsufficientFunds) }
}

impl Funds {
    /// Checks that a new order can pay, opens its wallets and makes it the taker.
    #[inline(always)]
    pub fn admit(&mut self, users: &Users, order: FundsCheck) -> Result<(), RejectReason> {
        let FundsCheck { ladder, leaves, factor, size, .. } = order;
        let Some(units) = self.markets[book_of(ladder)].scale(ladder).checked_units(size) else {
            return Err(RejectReason::InsufficientFunds);
        };
        let wallets = self.order_wallets(users, order, units)?;
        (self.taker, self.taker_lots) = (Hold { units, factor, wallets }, leaves);
        check_available(units, self.wallets[self.taker.spent_wallet(ladder)].available())
    }

    #[inline(always)]
    pub fn hold(&self, slot: u32) -> &Hold {
        &self.holds[slot as usize]
    }

    /// Returns the slot and the hold of each live order that holds any funds.
    pub fn live_holds(&self) -> impl Iterator<Item = (u32, &Hold)> {
        (0..).zip(&self.holds).filter(|(_, hold)| hold.units != 0)
    }

    /// Prefetches the holds in the slots that `slots` returns, if there are any holds.
    #[inline(always)]
    pub fn prefetch_holds(&self, slots: impl FnOnce() -> [u32; 2]) {
        if !self.holds.is_empty() {
            slots().into_iter().filter_map(|slot| self.holds.get(slot as usize)).for_each(prefetch);
        }
    }

    /// Checks that a live order's hold can change to that of `size`.
    #[inline]
    pub fn check_increase(&self, slot: u32, ladder: u32, size: u128) -> Result<(), RejectReason> {
        let (hold, scale) = (self.hold(slot), self.markets[book_of(ladder)].scale(ladder));
        let units = scale.checked_units(size).ok_or(RejectReason::InsufficientFunds)?;
        check_available(units - hold.units, self.wallets[hold.spent_wallet(ladder)].available())
    }

    /// Checks the funds for a replace and notes its price, which the next hook applies to the hold.
    pub fn admit_replace(&mut self, slot: u32, ladder: u32, price: i64, leaves: i64) -> Result<(), RejectReason> {
        // The replace of a stop-market order sets its stop price, not a limit.
        let factor = Hold::factor(ladder, (self.hold(slot).factor != 0).then_some(price));
        self.check_increase(slot, ladder, Hold::size(factor, leaves))?;
        self.holds[slot as usize].factor = factor;
        Ok(())
    }

    /// Holds the funds of the taker, which has become live in `slot`.
    #[inline(always)]
    pub fn on_added(&mut self, slot: u32, ladder: u32, leaves: i64) {
        let units = if leaves == self.taker_lots {
            self.taker.units
        } else {
            self.markets[book_of(ladder)].scale(ladder).units(Hold::size(self.taker.factor, leaves))
        };
        if slot as usize >= self.holds.len() {
            self.grow(slot);
        }
        self.holds[slot as usize] = Hold { units, ..self.taker };
        self.wallets.add_held(self.taker.spent_wallet(ladder), units);
        self.taker.wallets.into_iter().for_each(|wallet| self.wallets.pin(wallet));
    }

    #[cold]
    fn grow(&mut self, slot: u32) {
        self.holds.resize(slot as usize + 1, Hold::default());
    }

    /// Allocates and touches the memory for the holds of `slots` orders and for the settlements, once an asset exists.
    pub fn preallocate(&mut self, slots: usize) -> Result<(), TryReserveError> {
        self.reserved_slots = slots;
        if !self.assets.is_empty() {
            self.holds.try_reserve(slots.saturating_sub(self.holds.len()))?;
            self.holds.resize(slots.max(self.holds.len()), Hold::default());
            self.settlements.preallocate();
        }
        Ok(())
    }

    /// Releases the hold of a live order.
    #[inline(always)]
    pub fn on_removed(&mut self, slot: u32, ladder: u32) {
        let hold = &mut self.holds[slot as usize];
        self.wallets.add_held(hold.spent_wallet(ladder), std::mem::take(&mut hold.units).wrapping_neg());
        hold.wallets.into_iter().for_each(|wallet| self.wallets.unpin(wallet));
    }

    /// Adjusts the hold of a live order to its new leaves.
    pub fn on_changed(&mut self, slot: u32, ladder: u32, leaves: i64) {
        let scale = self.markets[book_of(ladder)].scale(ladder);
        self.holds[slot as usize].resize(scale, ladder, leaves, &mut self.wallets);
    }

    /// Makes a live order the taker, and reduces its hold to that of `held_lots`.
    pub fn make_taker(&mut self, slot: u32, ladder: u32, held_lots: i64) {
        (self.taker, self.taker_lots) = (*self.hold(slot), 0);
        self.on_changed(slot, ladder, held_lots);
    }
}
