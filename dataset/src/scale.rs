//! Exact conversion of ticks, lots and amounts to the integers of a decimal column.

use engine::command::{Decimal, TransferAction};
use engine::fees::Amount;
use engine::funds::DecidedTransfer;

/// Decimal places of an amount's column: those of the finest asset.
const AMOUNT_DECIMALS: u8 = 18;
/// Exclusive bound of a value with 38 digits, the most that `decimal128` holds.
const VALUE_END: u128 = 10_u128.pow(38);

/// The reason why a value has no exact representation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ScaleError {
    /// It has too many decimal places.
    TooManyPlaces,
    /// It has more than 38 digits.
    TooManyDigits,
}

/// A tick size or lot size, for a column with a given number of decimal places.
#[derive(Clone, Copy, Debug)]
pub struct Scale {
    /// The size in units of the column, if that is a whole number that fits; otherwise 0.
    factor: i64,
    mantissa: i64,
    /// The power of ten that turns the mantissa into units of the column.
    shift: i32,
}

impl Scale {
    /// Creates the scale of a positive size.
    pub fn new(size: Decimal, decimals: u8) -> Self {
        let (mantissa, shift) = (size.mantissa, i32::from(size.exponent) + i32::from(decimals));
        let mut scale = Self { factor: 0, mantissa, shift };
        scale.factor = scale.apply_checked(1).ok().and_then(|factor| factor.try_into().ok()).unwrap_or(0);
        scale
    }

    /// Returns the column's integer for this many ticks or lots.
    #[inline]
    pub fn apply(&self, count: i64) -> Result<i128, ScaleError> {
        // The product of two 63-bit factors has at most 38 digits.
        if self.factor == 0 { self.apply_checked(count) } else { Ok(i128::from(count) * i128::from(self.factor)) }
    }

    #[cold]
    fn apply_checked(&self, count: i64) -> Result<i128, ScaleError> {
        let (product, power) = (i128::from(count) * i128::from(self.mantissa), 10_i128.pow(self.shift.unsigned_abs()));
        if self.shift < 0 {
            return if product % power == 0 { Ok(product / power) } else { Err(ScaleError::TooManyPlaces) };
        }
        product.checked_mul(power).filter(|value| value.unsigned_abs() < VALUE_END).ok_or(ScaleError::TooManyDigits)
    }
}

/// Returns the column's integer for a number that a client has sent; `None` if the column cannot hold it exactly.
pub fn stated_value(number: gateways::decimal::Decimal, decimals: u8) -> Option<i128> {
    // A parsed number has no trailing zeros after the point, so a negative shift would drop a digit.
    let power = 10_i128.checked_pow((number.exponent + i32::from(decimals)).try_into().ok()?)?;
    number.mantissa.checked_mul(power).filter(|value| value.unsigned_abs() < VALUE_END)
}

/// Returns the integer of an amount's column; `None` if it has more than 38 digits.
pub fn amount_value(Amount { units, decimals }: Amount) -> Option<i128> {
    stated_value(gateways::decimal::Decimal { mantissa: units, exponent: -i32::from(decimals) }, AMOUNT_DECIMALS)
}

/// Returns a transfer's amount. If the engine could not convert it, that is the stated one, provided it fits a column.
pub fn transfer_amount(decided: &DecidedTransfer) -> Option<Amount> {
    use TransferAction::{Deposit, Move, Withdraw};
    decided.amount.or_else(|| {
        let (Deposit { amount, .. } | Withdraw { amount, .. } | Move { amount, .. }) = decided.transfer.action else {
            return None;
        };
        let stated = gateways::decimal::Decimal { mantissa: amount.mantissa(), exponent: amount.exponent().into() };
        Some(Amount { units: stated_value(stated, AMOUNT_DECIMALS)?, decimals: AMOUNT_DECIMALS })
    })
}
