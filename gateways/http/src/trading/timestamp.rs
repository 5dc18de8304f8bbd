//! Parsing of timestamps in requests.

use gateways::decimal::{Decimal, Size};
use marketdata::calendar::to_epoch_day;

const SECOND_US: i64 = 1_000_000;
/// A Unix time above this (the year 2603) is taken to be in milliseconds.
const UNIX_SECONDS_MAX: i64 = 20_000_000_000;

/// Parses an RFC 3339 or Unix time into microseconds since 1970. The former may omit its seconds and the colon of its
/// offset.
pub fn parse_us(text: &str) -> Option<i64> {
    rfc_3339_us(text).or_else(|| unix_us(text))
}

fn unix_us(text: &str) -> Option<i64> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let places: i8 = if whole.parse::<i64>().ok()? > UNIX_SECONDS_MAX { 3 } else { 6 };
    let truncated = format!("{whole}.{}", fraction.get(..fraction.len().min(places as usize))?);
    // The digits that were cut off must be valid too.
    Decimal::read(text.as_bytes())?;
    Decimal::read(truncated.as_bytes())?.to_increments(Size { mantissa: 1, exponent: -places })
}

fn rfc_3339_us(text: &str) -> Option<i64> {
    let mut text = Cursor(text);
    let year = text.number(4, 9_999)?;
    let month = text.skip_separator(&['-'])?.number(2, 12)?;
    let day = text.skip_separator(&['-'])?.number(2, 31)?;
    let hour = text.skip_separator(&['T', 't', ' ', '_'])?.number(2, 23)?;
    let minute = text.skip_separator(&[':'])?.number(2, 59)?;
    let (mut second, mut fraction_us) = (0, 0);
    if text.skip_separator(&[':']).is_some() {
        second = text.number(2, 59)?;
        if text.skip_separator(&['.', ',']).is_some() {
            fraction_us = text.fraction_us()?;
        }
    }
    let minutes = (to_epoch_day((year, month, day))? * 24 + hour) * 60 + minute - text.offset_minutes()?;
    text.0.is_empty().then_some((minutes * 60 + second) * SECOND_US + fraction_us)
}

/// The text that is still to be read.
struct Cursor<'a>(&'a str);

impl Cursor<'_> {
    fn skip_separator(&mut self, separators: &[char]) -> Option<&mut Self> {
        self.0 = self.0.strip_prefix(separators)?;
        Some(self)
    }

    fn number(&mut self, digits: usize, max: i64) -> Option<i64> {
        let (number, rest) = self.0.split_at_checked(digits)?;
        self.0 = rest;
        number.parse().ok().filter(|value| *value <= max && number.bytes().all(|byte| byte.is_ascii_digit()))
    }

    fn fraction_us(&mut self) -> Option<i64> {
        let (digits, rest) = self.0.split_at(self.0.bytes().take_while(u8::is_ascii_digit).count());
        self.0 = rest;
        let precision = digits.len().min(6);
        Some(digits[..precision].parse::<i64>().ok()? * 10_i64.pow(6 - precision as u32))
    }

    fn offset_minutes(&mut self) -> Option<i64> {
        if self.skip_separator(&['Z', 'z']).is_some() {
            return Some(0);
        }
        let sign = if self.0.starts_with('+') { 1 } else { -1 };
        let hours = self.skip_separator(&['+', '-', '−'])?.number(2, 23)?;
        self.skip_separator(&[':']);
        Some(sign * (hours * 60 + self.number(2, 59)?))
    }
}
