//! The form of a session's reports. It changes only with a logged command, so a resent report keeps its original form
//! whatever the settings or the release of the gateway that resends it.

use crate::trading::commands::{fix_fields, predates_schema_6, template};
use crate::trading::order_tags::TRANSACT_TIME;
use crate::wire::fields::field;
use crate::wire::tags::{LOGON, MSG_TYPE};
use crate::wire::time::{TIME_BYTES, write_time};
use crate::wire::write::Body;
use messages::set_numbers_codec;

/// The private field that ends the logged `Logon` of a client with microsecond timestamps. Journals store it, so it
/// never changes.
const MICROSECONDS_FIELD: &[u8] = b"20010=6\x01";
/// The private field before it, if reports name the currency of a fee.
const FEE_CURRENCY_FIELD: &[u8] = b"20012=Y\x01";

/// The form of the reports. Checkpoints store the discriminant.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ReportFormat {
    /// `TransactTime` (60) has milliseconds.
    #[default]
    Milliseconds = 0,
    /// `TransactTime` (60) has microseconds.
    Microseconds = 1,
    /// The form of gateways before schema version 6: milliseconds, and no trade id.
    BeforeSchema6 = 2,
    /// Like `Milliseconds`, and a fee has its currency.
    MillisecondsAndCurrency = 3,
    /// Like `Microseconds`, and a fee has its currency.
    MicrosecondsAndCurrency = 4,
}

impl ReportFormat {
    /// Returns the format with this discriminant.
    pub fn from_code(code: u64) -> Option<Self> {
        use ReportFormat::*;
        [Milliseconds, Microseconds, BeforeSchema6, MillisecondsAndCurrency, MicrosecondsAndCurrency]
            .into_iter()
            .find(|format| *format as u64 == code)
    }

    /// Returns the format with these properties.
    pub fn new(has_microseconds: bool, has_fee_currency: bool) -> Self {
        match (has_microseconds, has_fee_currency) {
            (false, false) => Self::Milliseconds,
            (true, false) => Self::Microseconds,
            (false, true) => Self::MillisecondsAndCurrency,
            (true, true) => Self::MicrosecondsAndCurrency,
        }
    }

    fn has_microseconds(self) -> bool {
        matches!(self, Self::Microseconds | Self::MicrosecondsAndCurrency)
    }

    /// Returns true if a report with a fee names its currency.
    pub fn has_fee_currency(self) -> bool {
        matches!(self, Self::MillisecondsAndCurrency | Self::MicrosecondsAndCurrency)
    }

    /// Appends the private fields by which a logged `Logon` selects this format.
    pub fn append_to_logon(self, logon: &mut Vec<u8>) {
        if self.has_fee_currency() {
            logon.extend_from_slice(FEE_CURRENCY_FIELD);
        }
        if self.has_microseconds() {
            logon.extend_from_slice(MICROSECONDS_FIELD);
        }
    }

    /// Returns a logged `Logon` without its private fields, and the format that they select.
    pub fn split_logon(mut logon: &[u8]) -> (&[u8], Self) {
        let [has_microseconds, has_fee_currency] = [MICROSECONDS_FIELD, FEE_CURRENCY_FIELD]
            .map(|field| logon.strip_suffix(field).inspect(|rest| logon = rest).is_some());
        (logon, Self::new(has_microseconds, has_fee_currency))
    }

    /// Returns the format after one of the session's commands.
    #[inline]
    pub fn after(self, command: &[u8]) -> Self {
        let is_message = template(command) == set_numbers_codec::SBE_TEMPLATE_ID;
        if predates_schema_6(command) && !fix_fields(command).is_empty() {
            Self::BeforeSchema6
        } else if is_message && field(fix_fields(command), MSG_TYPE) == Some(LOGON) {
            Self::split_logon(command).1
        } else {
            self
        }
    }

    /// Writes `TransactTime` (60).
    pub fn write_transact_time(self, time_ns: i64, body: &mut Body) {
        if !self.has_microseconds() {
            return body.field(TRANSACT_TIME, &write_time(time_ns));
        }
        let (mut text, micro) = ([0; TIME_BYTES + 3], time_ns.rem_euclid(1_000_000) / 1_000);
        text[..TIME_BYTES].copy_from_slice(&write_time(time_ns));
        text[TIME_BYTES..].copy_from_slice(&[micro / 100, micro / 10 % 10, micro % 10].map(|digit| b'0' + digit as u8));
        body.field(TRANSACT_TIME, &text);
    }
}
