//! The owners' own fee rates.

use super::wallets::{CachedRates, Wallets};
use super::{Funds, Market};
use crate::limits::{FEE_RATE_MAX, INSTRUMENTS_MAX};
use crate::protocol::command::FeeRates;
use crate::venue::users::UserName;
use std::collections::BTreeMap;

impl FeeRates {
    /// Returns true if the cap and both rates are in range.
    pub(crate) fn are_within(self, cap: i32) -> bool {
        cap <= FEE_RATE_MAX && (0..=cap).contains(&self.taker) && (-FEE_RATE_MAX..=cap).contains(&self.maker)
    }
}

/// An owner, and an instrument id or `None` for all.
type RateKey = (UserName, Option<u32>);

/// The rates of one owner.
#[derive(Debug, Default)]
struct FeeSchedule {
    general: Option<FeeRates>,
    /// By ascending instrument id.
    specific: Vec<(u32, FeeRates)>,
}

impl FeeSchedule {
    #[inline]
    fn position(&self, instrument: u32) -> Result<usize, usize> {
        self.specific.binary_search_by_key(&instrument, |entry| entry.0)
    }

    fn set(&mut self, instrument: Option<u32>, rates: Option<FeeRates>) {
        if let Some(instrument) = instrument {
            let old = self.position(instrument).map_or_else(|index| index..index, |index| index..index + 1);
            self.specific.splice(old, rates.map(|rates| (instrument, rates)));
        } else {
            self.general = rates;
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct OwnerRates {
    entries: BTreeMap<RateKey, FeeRates>,
    /// A copy by owner number, which spares a trade the search by name.
    schedules: Vec<FeeSchedule>,
    /// Rises by `INSTRUMENTS_MAX` with every change of a rate or a cap.
    revision: u64,
}

impl OwnerRates {
    #[inline]
    pub fn count(&self) -> usize {
        self.entries.len()
    }

    pub fn contains(&self, key: &RateKey) -> bool {
        self.entries.contains_key(key)
    }

    /// Returns the entries of one or all owners, sorted.
    pub fn in_order(&self, owner: Option<UserName>) -> impl Iterator<Item = (RateKey, FeeRates)> {
        let entries = self.entries.range((owner.unwrap_or_default(), None)..).map(|(key, rates)| (*key, *rates));
        entries.take_while(move |(key, _)| owner.is_none_or(|owner| owner == key.0))
    }

    /// Creates the schedule of an owner if its number is new.
    pub(super) fn register(&mut self, owner: u32, name: &UserName) {
        if owner as usize == self.schedules.len() {
            let mut schedule = FeeSchedule::default();
            self.in_order(Some(*name)).for_each(|((_, instrument), rates)| schedule.set(instrument, Some(rates)));
            self.schedules.push(schedule);
        }
    }

    pub(super) fn invalidate_caches(&mut self) {
        self.revision += u64::from(INSTRUMENTS_MAX);
    }

    /// Returns the rates that the owners of the taker's and the maker's wallet pay for a trade with each other.
    #[inline(always)]
    pub(super) fn charged(
        &self,
        market: &Market,
        wallets: &mut Wallets,
        [taker, maker]: [u32; 2],
        is_auction: bool,
    ) -> FeeRates {
        let (taker, makers) = if self.entries.is_empty() {
            (market.funding.rates.taker, market.funding.rates)
        } else {
            (self.of(market, wallets, taker).taker, self.of(market, wallets, maker))
        };
        FeeRates { maker: if is_auction { makers.taker } else { makers.maker.max(-taker) }, taker }
    }

    #[inline(always)]
    fn of(&self, market: &Market, wallets: &mut Wallets, wallet: u32) -> FeeRates {
        let ((owner, cached), tag) = (wallets.cached_rates(wallet), self.revision | u64::from(market.instrument));
        if cached.tag != tag {
            *cached = CachedRates { tag, rates: self.look_up(market, owner) };
        }
        cached.rates
    }

    #[cold]
    #[inline(never)]
    fn look_up(&self, market: &Market, owner: u32) -> FeeRates {
        let (schedule, cap) = (&self.schedules[owner as usize], market.funding.fee_cap);
        let rates = match schedule.position(market.instrument) {
            Ok(index) => schedule.specific[index].1,
            Err(_) => schedule.general.unwrap_or(market.funding.rates),
        };
        FeeRates { maker: rates.maker.min(cap), taker: rates.taker.min(cap) }
    }
}

impl Funds {
    /// Sets or removes an owner's rates.
    pub fn set_rates(&mut self, key: RateKey, rates: Option<FeeRates>) {
        self.rates.invalidate_caches();
        match rates {
            Some(rates) => self.rates.entries.insert(key, rates),
            None => self.rates.entries.remove(&key),
        };
        if let Some(owner) = self.wallets.owner(&key.0) {
            self.rates.schedules[owner as usize].set(key.1, rates);
        }
    }

    /// Moves the owners' rates in a retired instrument to its successor, or drops them.
    pub fn replace_instrument(&mut self, instrument: u32, successor: Option<u32>) {
        for (key, rates) in Vec::from_iter(self.rates.in_order(None).filter(|(key, _)| key.1 == Some(instrument))) {
            self.set_rates(key, None);
            if successor.is_some() {
                self.set_rates((key.0, successor), Some(rates));
            }
        }
    }
}
