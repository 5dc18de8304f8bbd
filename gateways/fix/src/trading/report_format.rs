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
pub const MICROSECONDS_FIELD: &[u8] = b"20010=6\x01";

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
}

impl ReportFormat {
    /// Returns the format with this discriminant.
    pub fn from_code(code: u64) -> Option<Self> {
        [Self::Milliseconds, Self::Microseconds, Self::BeforeSchema6].into_iter().find(|format| *format as u64 == code)
    }

    /// Returns the format for a client's setting.
    pub fn of_setting(has_microseconds: bool) -> Self {
        if has_microseconds { Self::Microseconds } else { Self::Milliseconds }
    }

    /// Returns the format after one of the session's commands.
    #[inline]
    pub fn after(self, command: &[u8]) -> Self {
        let is_message = template(command) == set_numbers_codec::SBE_TEMPLATE_ID;
        if predates_schema_6(command) && !fix_fields(command).is_empty() {
            Self::BeforeSchema6
        } else if is_message && field(fix_fields(command), MSG_TYPE) == Some(LOGON) {
            Self::of_setting(command.ends_with(MICROSECONDS_FIELD))
        } else {
            self
        }
    }

    /// Writes `TransactTime` (60).
    pub fn write_transact_time(self, time_ns: i64, body: &mut Body) {
        if self != Self::Microseconds {
            return body.field(TRANSACT_TIME, &write_time(time_ns));
        }
        let (mut text, micro) = ([0; TIME_BYTES + 3], time_ns.rem_euclid(1_000_000) / 1_000);
        text[..TIME_BYTES].copy_from_slice(&write_time(time_ns));
        text[TIME_BYTES..].copy_from_slice(&[micro / 100, micro / 10 % 10, micro % 10].map(|digit| b'0' + digit as u8));
        body.field(TRANSACT_TIME, &text);
    }
}
