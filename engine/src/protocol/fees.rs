//! The fees that travel with a fill or a bust, so that no reader needs the rates that applied at the time.

use crate::protocol::party::Recipient;
use crate::protocol::rows::EventRow;
use std::fmt;

/// Rates are in millionths of a trade's value.
pub(crate) const RATE_SCALE: u64 = 1_000_000;

/// Returns the fee on `value` at `rate`, rounded toward zero. The value must not be negative, and their product must
/// fit an `i128`.
#[inline(always)]
pub fn fee(value: i128, rate: i32) -> i128 {
    debug_assert!(value >= 0 && value.checked_mul(rate.into()).is_some());
    let units = millionth((value as u128).wrapping_mul(rate.unsigned_abs().into())) as i128;
    if rate < 0 { -units } else { units }
}

/// Divides by [`RATE_SCALE`]. A 128-bit division is a library call, while 64-bit ones compile to multiplications.
#[inline(always)]
fn millionth(value: u128) -> u128 {
    const DIGIT_BITS: u32 = RATE_SCALE.leading_zeros();
    if let Ok(small) = u64::try_from(value) {
        return (small / RATE_SCALE).into();
    }
    let (mut quotient, mut remainder) = (0, 0);
    for shift in [2 * DIGIT_BITS, DIGIT_BITS, 0] {
        let dividend = remainder << DIGIT_BITS | ((value >> shift) as u64 % (1 << DIGIT_BITS));
        quotient |= u128::from(dividend / RATE_SCALE) << shift;
        remainder = dividend % RATE_SCALE;
    }
    quotient
}

/// An exact amount of an asset. It is displayed in whole assets, without an exponent or trailing zeros.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Amount {
    /// The amount in the asset's smallest unit.
    pub units: i128,
    /// Number of decimals of the asset.
    pub decimals: u8,
}

impl fmt::Display for Amount {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (sign, units) = (if self.units < 0 { "-" } else { "" }, self.units.unsigned_abs());
        let scale = 10_u128.saturating_pow(self.decimals.into());
        let (whole, mut fraction, mut digits) = (units / scale, units % scale, usize::from(self.decimals));
        if fraction == 0 {
            return write!(out, "{sign}{whole}");
        }
        while fraction % 10 == 0 {
            (fraction, digits) = (fraction / 10, digits - 1);
        }
        write!(out, "{sign}{whole}.{fraction:0digits$}")
    }
}

/// The terms that give both fees of a trade from its price and quantity; 0 if the trade was not funded.
///
/// Two 128-bit fees would not fit an [`EventRow`]. `docs/reference/rows.md` lists the bits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(transparent)]
pub struct FillFees(pub u64);

const RATE_BITS: u32 = 18;
const RATE_MASK: u64 = (1 << RATE_BITS) - 1;
const POWER_MASK: u64 = (1 << 5) - 1;
const DECIMALS_AT: u32 = 36;
const EXPONENT_AT: u32 = 41;
const MANTISSA_AT: u32 = 46;

impl FillFees {
    /// The terms of an unfunded trade.
    pub const NONE: Self = Self(0);

    /// Packs the effective rates. One tick times one lot is `mantissa` × 10^`exponent` units of the quote asset, which
    /// has `decimals`.
    #[inline]
    pub const fn new(taker_rate: i32, maker_rate: i32, mantissa: u32, exponent: u8, decimals: u8) -> Self {
        debug_assert!(mantissa != 0 && mantissa >> (u64::BITS - MANTISSA_AT) == 0);
        debug_assert!((exponent | decimals) as u64 <= POWER_MASK);
        let powers = (decimals as u64) << DECIMALS_AT | (exponent as u64) << EXPONENT_AT;
        Self(powers | (mantissa as u64) << MANTISSA_AT).with_rates(taker_rate, maker_rate)
    }

    /// Adds the rates to terms that have none.
    #[inline]
    pub(crate) const fn with_rates(self, taker_rate: i32, maker_rate: i32) -> Self {
        debug_assert!((taker_rate.unsigned_abs() | maker_rate.unsigned_abs()) >> (RATE_BITS - 1) == 0);
        Self(self.0 | (taker_rate as u64 & RATE_MASK) | (maker_rate as u64 & RATE_MASK) << RATE_BITS)
    }

    /// Returns true if the trade moved funds, even without a fee.
    #[inline]
    pub const fn is_funded(self) -> bool {
        self.0 != 0
    }

    /// Returns a party's rate. [`Recipient::Owner`] is the taker, or the only party of a one-sided row.
    #[inline]
    pub fn rate(self, party: Recipient) -> i32 {
        const UNUSED_BITS: u32 = i32::BITS - RATE_BITS;
        let bits = if party == Recipient::Maker { self.0 >> RATE_BITS } else { self.0 };
        (bits as i32) << UNUSED_BITS >> UNUSED_BITS
    }

    /// Returns the terms as one party receives them: without the other's rate.
    #[inline]
    pub fn for_recipient(self, recipient: Recipient) -> Self {
        Self(self.0 >> DECIMALS_AT << DECIMALS_AT | (self.rate(recipient) as u64 & RATE_MASK))
    }

    /// Returns the trade's value in the quote asset; `None` if it was not funded, or is too large to be a real one.
    #[inline]
    pub fn value(self, price: i64, quantity: i64) -> Option<Amount> {
        if !self.is_funded() {
            return None;
        }
        let step = i128::from(self.0 >> MANTISSA_AT) * 10_i128.pow((self.0 >> EXPONENT_AT & POWER_MASK) as u32);
        let units = step.checked_mul(i128::from(price) * i128::from(quantity))?;
        let decimals = (self.0 >> DECIMALS_AT & POWER_MASK) as u8;
        (0..=i128::MAX >> RATE_BITS).contains(&units).then_some(Amount { units, decimals })
    }

    /// Returns a party's fee in the quote asset, negative for a rebate; `None` as for [`FillFees::value`].
    #[inline]
    pub fn fee(self, party: Recipient, price: i64, quantity: i64) -> Option<Amount> {
        self.value(price, quantity).map(|value| Amount { units: fee(value.units, self.rate(party)), ..value })
    }
}

impl EventRow {
    /// Returns the fee terms of a fill or a bust, and [`FillFees::NONE`] for other kinds.
    #[inline]
    pub fn fees(&self) -> FillFees {
        if !self.is_two_sided() {
            return FillFees::NONE;
        }
        let high = u64::from(self.template) | u64::from(self.ord_type) << 16 | u64::from(self.time_in_force) << 24;
        FillFees(u64::from(self.account) | high << 32)
    }

    /// Returns this fill or bust with other fee terms.
    #[inline(always)]
    pub fn with_fees(self, FillFees(bits): FillFees) -> Self {
        let (account, template) = (bits as u32, (bits >> 32) as u16);
        Self { account, template, ord_type: (bits >> 48) as u8, time_in_force: (bits >> 56) as u8, ..self }
    }

    /// Returns the fee that the owner of `order_id` pays for a funded fill, or gets back from a bust. It is in the
    /// quote asset, and negative for a rebate.
    #[inline]
    pub fn fee(&self) -> Option<Amount> {
        self.fees().fee(Recipient::Owner, self.price, self.quantity)
    }
}
