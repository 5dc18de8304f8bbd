//! Exact conversion between decimal prices and quantities, as clients write them, and the engine's ticks and lots.

pub use engine::command::Decimal as Size;

/// Decimal places of an average price beyond those of the tick size. Intermediate values fit in an i128 even for the
/// largest order and tick size.
const AVERAGE_DIGITS: u32 = 6;

/// `mantissa × 10^exponent`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Decimal {
    /// The significant digits.
    pub mantissa: i128,
    /// The power of ten.
    pub exponent: i32,
}

impl Decimal {
    /// Returns the value of `count` ticks or lots of this size.
    pub fn of(count: i64, size: Size) -> Self {
        Self { mantissa: i128::from(count) * i128::from(size.mantissa), exponent: size.exponent.into() }
    }

    /// Returns the average price of `traded` lots worth `value` ticks × lots; 0 if nothing was traded.
    pub fn average(value: i128, traded: i64, tick: Size) -> Self {
        let exponent = i32::from(tick.exponent) - AVERAGE_DIGITS as i32;
        if value == 0 {
            return Self { mantissa: 0, exponent };
        }
        let (traded, tick_size) = (i128::from(traded.max(1)), i128::from(tick.mantissa) * 10_i128.pow(AVERAGE_DIGITS));
        let (ticks, rest) = (value / traded, value % traded);
        Self { mantissa: ticks * tick_size + (2 * rest * tick_size + traded) / (2 * traded), exponent }
    }

    /// Parses a decimal. Returns None if the text is not a number or has too many digits.
    pub fn read(text: &[u8]) -> Option<Self> {
        let unsigned = text.strip_prefix(b"-").unwrap_or(text);
        let (whole, fraction) = match unsigned.iter().position(|byte| *byte == b'.') {
            Some(point) => (&unsigned[..point], &unsigned[point + 1..]),
            None => (unsigned, &[][..]),
        };
        let zeros = |digits: &[u8]| digits.iter().rev().take_while(|digit| **digit == b'0').count();
        let fraction = &fraction[..fraction.len() - zeros(fraction)];
        let zeros = if fraction.is_empty() { zeros(whole) } else { 0 };
        let add = |number: i128, digit: &u8| {
            let digit = digit.is_ascii_digit().then(|| i128::from(digit - b'0'))?;
            number.checked_mul(10)?.checked_add(digit)
        };
        let digits = whole[..whole.len() - zeros].iter().chain(fraction);
        let mantissa = digits.into_iter().try_fold(0, add).filter(|_| unsigned.iter().any(u8::is_ascii_digit))?;
        Some(Self {
            mantissa: if unsigned.len() < text.len() { -mantissa } else { mantissa },
            exponent: zeros as i32 - fraction.len() as i32,
        })
    }

    /// Appends the number without trailing zeros after the point.
    pub fn append_to(self, text: &mut Vec<u8>) {
        self.append::<true>(text);
    }

    fn append<const TRIMS_ZEROS: bool>(self, text: &mut Vec<u8>) {
        if self.mantissa == 0 && (TRIMS_ZEROS || self.exponent >= 0) {
            return text.push(b'0');
        }
        let mut buffer = itoa::Buffer::new();
        let mut digits = buffer.format(self.mantissa.unsigned_abs()).as_bytes();
        let mut places = self.exponent.min(0).unsigned_abs() as usize;
        while let Some(rest) = digits.strip_suffix(b"0").filter(|_| TRIMS_ZEROS && places > 0) {
            (digits, places) = (rest, places - 1);
        }
        if self.mantissa < 0 {
            text.push(b'-');
        }
        let (whole, fraction) = digits.split_at(digits.len().saturating_sub(places));
        text.extend_from_slice(if whole.is_empty() { b"0" } else { whole });
        if places > 0 {
            text.push(b'.');
            text.resize(text.len() + places - fraction.len(), b'0');
            text.extend_from_slice(fraction);
        }
        text.resize(text.len() + self.exponent.max(0) as usize, b'0');
    }

    /// Converts to ticks or lots of this size. Returns None if the result is not an integer or overflows.
    pub fn to_increments(self, size: Size) -> Option<i64> {
        let exponent_difference = i32::from(size.exponent) - self.exponent;
        let power = 10_i128.checked_pow(exponent_difference.unsigned_abs())?;
        let (value, size) = match (self.mantissa, i128::from(size.mantissa)) {
            (value, size) if exponent_difference > 0 => (value, size.checked_mul(power)?),
            (value, size) => (value.checked_mul(power)?, size),
        };
        let count = value.checked_div(size).filter(|count| count * size == value)?;
        i64::try_from(count).ok()
    }
}

/// Appends `count` ticks or lots with as many decimal places as `size` has, trailing zeros included.
pub fn append_amount(count: i64, size: Size, text: &mut Vec<u8>) {
    Decimal::of(count, size).append::<false>(text);
}

/// Appends an integer, padded with leading zeros to `min_digits`.
#[inline]
pub fn append_integer(number: u64, min_digits: usize, text: &mut Vec<u8>) {
    let mut buffer = itoa::Buffer::new();
    let digits = buffer.format(number).as_bytes();
    text.resize(text.len() + min_digits.saturating_sub(digits.len()), b'0');
    text.extend_from_slice(digits);
}

#[cfg(test)]
mod tests {
    use super::{Decimal, Size, append_amount};
    use proptest::prelude::*;

    fn written(value: Decimal) -> String {
        let mut text = Vec::new();
        value.append_to(&mut text);
        String::from_utf8(text).expect("digits are ASCII")
    }

    #[test]
    fn a_price_converts_only_if_it_is_a_whole_number_of_ticks() {
        let cent = Size { mantissa: 1, exponent: -2 };
        let quarter = Size { mantissa: 25, exponent: -2 };
        let hundred = Size { mantissa: 1, exponent: 2 };
        for (price, size, count) in [
            ("100.5", cent, Some(10_050)),
            ("100.50000000000000000000000000000000000000000000", cent, Some(10_050)),
            ("-0.01", cent, Some(-1)),
            (".5", quarter, Some(2)),
            ("7.", quarter, Some(28)),
            ("0.30", quarter, None),
            ("100.505", cent, None),
            ("1200", hundred, Some(12)),
            ("1250", hundred, None),
            ("99999999999999999999", cent, None),
            ("9999999999999999999999999999999999999999999999", cent, None),
            (".", cent, None),
            ("", cent, None),
            ("1e5", cent, None),
        ] {
            let read = Decimal::read(price.as_bytes()).and_then(|price| price.to_increments(size));
            assert_eq!(read, count, "{price} in {size:?}");
        }
    }

    #[test]
    fn an_average_has_as_many_digits_as_it_needs() {
        let cent = Size { mantissa: 1, exponent: -2 };
        for (value, traded, average) in
            [(0, 0, "0"), (30_000, 3, "100"), (10_050 + 10_051, 2, "100.505"), (10_001, 3, "33.33666667")]
        {
            assert_eq!(written(Decimal::average(value, traded, cent)), average);
        }
    }

    #[test]
    fn an_amount_has_the_decimal_places_of_its_size() {
        for (count, mantissa, exponent, text) in [
            (10_050, 1, -2, "100.50"),
            (-5, 1, -2, "-0.05"),
            (3, 25, -2, "0.75"),
            (3, 1, 0, "3"),
            (12, 5, 2, "6000"),
            (0, 1, 2, "0"),
            (0, 1, -1, "0.0"),
        ] {
            let mut written = Vec::new();
            append_amount(count, Size { mantissa, exponent }, &mut written);
            assert_eq!(written, text.as_bytes());
        }
    }

    proptest! {
        #[test]
        fn ticks_round_trip_through_text(
            count in 0..=engine::limits::PRICE_MAX_TICKS,
            mantissa in 1..i64::MAX,
            exponent in -engine::limits::EXPONENT_MAX..=engine::limits::EXPONENT_MAX,
        ) {
            let size = Size { mantissa, exponent };
            let text = written(Decimal::of(count, size));
            let read = Decimal::read(text.as_bytes()).and_then(|price| price.to_increments(size));
            prop_assert_eq!(read, Some(count), "{}", text);
        }
    }
}
