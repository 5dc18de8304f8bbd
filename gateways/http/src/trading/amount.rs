//! Prices and quantities in a request: decimal numbers, as JSON numbers or as strings.

use crate::trading::problem::{Problem, excerpt};
use gateways::decimal::{Decimal, Size, append_amount};
use std::borrow::Cow;

/// Exclusive bound of the mantissas that a double holds exactly: those of up to 15 digits.
const DOUBLE_MANTISSA_END: u128 = 10_u128.pow(15);
/// Largest absolute exponent, far beyond that of any tick or lot size.
const EXPONENT_MAX: u32 = 1_000;

/// A number that has not been compared with a tick or lot size yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Amount<'a> {
    text: Cow<'a, str>,
    /// None if it has too many digits for any instrument.
    value: Option<Decimal>,
    is_json_number: bool,
}

impl<'a> Amount<'a> {
    /// Parses a number with an optional sign, fraction and exponent. Blanks around it and underscores in it are
    /// skipped.
    pub fn parse(text: Cow<'a, str>, is_json_number: bool) -> Option<Self> {
        let text = if text.contains('_') { Cow::Owned(text.replace('_', "")) } else { text };
        let number = text.trim();
        let (digits, exponent) = number.split_once(['e', 'E']).unwrap_or((number, "0"));
        let (whole, fraction) = strip_sign(digits).split_once('.').unwrap_or((strip_sign(digits), ""));
        let are_digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
        let is_number = [whole, fraction, strip_sign(exponent)].into_iter().all(are_digits)
            && whole.len() + fraction.len() > 0
            && !strip_sign(exponent).is_empty();
        if !is_number {
            return None;
        }
        let exponent = exponent.parse::<i32>().ok().filter(|exponent| exponent.unsigned_abs() <= EXPONENT_MAX);
        let value = Decimal::read(digits.strip_prefix('+').unwrap_or(digits).as_bytes()).zip(exponent);
        let value = value.map(|(value, exponent)| Decimal { exponent: value.exponent + exponent, ..value });
        Some(Self { text, value, is_json_number })
    }

    /// Returns the number of ticks or lots, or `None` if that is not an integer that fits in a command.
    pub fn exact_count(&self, size: Size) -> Option<i64> {
        self.value?.to_increments(size).filter(|count| *count != i64::MIN)
    }

    /// Returns the number of ticks or lots, or an error about the field `name`.
    pub fn to_increments(&self, name: &str, size: Size) -> Result<i64, Problem> {
        self.exact_count(size).or_else(|| self.as_double()?.exact_count(size)).ok_or_else(|| {
            let mut step = Vec::new();
            append_amount(1, size, &mut step);
            let (value, step) = (excerpt(&self.text), String::from_utf8_lossy(&step));
            let message = format!("{name} is {value}, which is not a multiple of {step} within the venue's range");
            Problem { status: 409, code: format!("invalid_{name}"), message }
        })
    }

    /// Returns the shortest decimal for the same double: some JSON writers print 0.1 as 0.10000000000000001.
    fn as_double(&self) -> Option<Amount<'static>> {
        let double = self.text.parse::<serde_json::Number>().ok().filter(|_| self.is_json_number)?;
        let shortest = Amount::parse(double.to_string().into(), false)?;
        (shortest.value?.mantissa.unsigned_abs() < DOUBLE_MANTISSA_END).then_some(shortest)
    }

    /// Returns a canonical text, which is the same for all spellings of this number.
    pub fn canonical(&self) -> String {
        match self.value {
            Some(Decimal { mantissa: 0, .. }) => "0".into(),
            Some(Decimal { mantissa, exponent }) => format!("{mantissa}e{exponent}"),
            None => self.text.to_string(),
        }
    }
}

fn strip_sign(text: &str) -> &str {
    text.strip_prefix(['+', '-']).unwrap_or(text)
}
