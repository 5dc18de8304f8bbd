//! Turns sizes into units. The size of a buy or of a trade's value is in ticks × lots, and that of a sell in lots.
//!
//! A size can need 80 bits and its factor 107, but nearly all fit 64. Such *narrow* sizes take far fewer
//! instructions and give the same result. Their bounds are computed once per book, so no product here wraps.

use crate::limits::FEE_RATE_MAX;
use crate::protocol::fees::{RATE_SCALE, fee};

/// The units that an order holds per unit of its size.
#[derive(Clone, Copy, Debug)]
pub(crate) struct HoldScale {
    /// The factor with its fee is `whole` + `millionths` / 10^6.
    whole: u64,
    millionths: u64,
    narrow_max: u64,
    fee_rate: i32,
    units: i128,
    /// The largest size whose hold is within the asset's maximum.
    size_max: u128,
}

impl HoldScale {
    pub fn new(units: i128, fee_rate: i32, max_units: i128) -> Self {
        let one = u128::from(RATE_SCALE);
        let scaled = units as u128 * (one + fee_rate as u128);
        let size_max = ((max_units as u128 + 1) * one - 1) / scaled;
        let (whole, millionths) = (u64::try_from(scaled / one), (scaled % one) as u64);
        let narrow_max = whole.map_or(0, |_| size_max.min((u64::MAX / millionths.max(1)).into()) as u64);
        Self { whole: whole.unwrap_or(0), millionths, narrow_max, fee_rate, units, size_max }
    }

    /// Returns the hold for `size`, or `None` if it exceeds the asset's maximum.
    #[inline(always)]
    pub fn checked_units(&self, size: u128) -> Option<i128> {
        self.narrow_units(size).or_else(|| (size <= self.size_max).then(|| self.wide_units(size)))
    }

    /// Returns the hold for a size that is known to be within the maximum.
    #[inline(always)]
    pub fn units(&self, size: u128) -> i128 {
        self.narrow_units(size).unwrap_or_else(|| self.wide_units(size))
    }

    #[inline(always)]
    fn narrow_units(&self, size: u128) -> Option<i128> {
        let size = (size <= self.narrow_max.into()).then_some(size as u64)?;
        let fraction = size.wrapping_mul(self.millionths) / RATE_SCALE;
        Some((u128::from(size) * u128::from(self.whole)).wrapping_add(fraction.into()) as i128)
    }

    #[cold]
    #[inline(never)]
    fn wide_units(&self, size: u128) -> i128 {
        let value = size as i128 * self.units;
        value + fee(value, self.fee_rate)
    }
}

/// The factors of a trade with a narrow size. They are only meaningful if there is such a size.
#[derive(Clone, Copy, Debug)]
pub(super) struct TradeScale {
    narrow_max: u64,
    lot_units: i64,
    tick_lot_units: i64,
    /// `tick_lot_units` is `millions` × 10^6 + `rest`.
    millions: i64,
    rest: i64,
}

impl TradeScale {
    pub fn new(lot_units: i128, tick_lot_units: i128) -> Self {
        let fits = lot_units.max(tick_lot_units) <= i64::MAX.into();
        let (lot_units, tick_lot_units) = (lot_units as i64, tick_lot_units as i64);
        let (millions, rest) = (tick_lot_units / RATE_SCALE as i64, tick_lot_units % RATE_SCALE as i64);
        let narrow_max = if fits { (i64::MAX / millions.max(rest * i64::from(FEE_RATE_MAX))) as u64 } else { 0 };
        Self { narrow_max, lot_units, tick_lot_units, millions, rest }
    }

    #[inline(always)]
    pub fn narrow(&self, size: u128) -> Option<i64> {
        (size <= self.narrow_max.into()).then_some(size as i64)
    }

    #[inline(always)]
    pub fn base_units(&self, lots: i64) -> i128 {
        i128::from(lots) * i128::from(self.lot_units)
    }

    #[inline(always)]
    pub fn value(&self, size: i64) -> i128 {
        i128::from(size) * i128::from(self.tick_lot_units)
    }

    #[inline(always)]
    pub fn fee(&self, size: i64, rate: i32) -> i128 {
        let fraction = size.wrapping_mul(self.rest).wrapping_mul(rate.into()) / RATE_SCALE as i64;
        i128::from(size.wrapping_mul(self.millions)) * i128::from(rate) + i128::from(fraction)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::{SUPPLY_MAX_UNITS, TICK_LOT_MANTISSA_MAX};
    use proptest::prelude::*;

    fn factors() -> impl Strategy<Value = i128> {
        (1..=TICK_LOT_MANTISSA_MAX, 0..28_u32).prop_map(|(mantissa, exponent)| mantissa * 10_i128.pow(exponent))
    }

    proptest! {
        #[test]
        fn holds_are_exact_at_each_bound(units in factors(), rate in 0..=FEE_RATE_MAX) {
            let scale = HoldScale::new(units, rate, SUPPLY_MAX_UNITS);
            for size in [0, scale.narrow_max.into(), scale.size_max].into_iter().flat_map(|size| [size, size + 1]) {
                let value = size as i128 * units;
                let hold = value + value * i128::from(rate) / 1_000_000;
                prop_assert_eq!(scale.checked_units(size), (hold <= SUPPLY_MAX_UNITS).then_some(hold));
            }
        }

        #[test]
        fn the_largest_narrow_trade_is_exact(lot in factors(), units in factors(), rate in -FEE_RATE_MAX..0) {
            let scale = TradeScale::new(lot, units);
            let (size, value) = (scale.narrow_max as i64, i128::from(scale.narrow_max) * units);
            prop_assert_eq!((scale.base_units(size), scale.value(-size)), (i128::from(size) * lot, -value));
            for rate in [rate, FEE_RATE_MAX] {
                prop_assert_eq!(scale.fee(size, rate), value * i128::from(rate) / 1_000_000);
            }
        }
    }
}
