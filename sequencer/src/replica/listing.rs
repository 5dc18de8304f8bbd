//! Tracks when the listing may have changed: instruments, assets, fees, calendars and their assignments.

use super::Replica;
use messages::{
    amend_instrument_codec, assign_calendar_codec, define_asset_codec, define_funded_instrument_codec,
    define_instrument_codec, delist_instrument_codec, set_calendar_codec, set_fees_codec,
};

/// Returns true if a command of this template may change the listing.
#[inline]
pub(super) fn is_listing_command(template: u16) -> bool {
    matches!(
        template,
        define_instrument_codec::SBE_TEMPLATE_ID
            | define_funded_instrument_codec::SBE_TEMPLATE_ID
            | amend_instrument_codec::SBE_TEMPLATE_ID
            | delist_instrument_codec::SBE_TEMPLATE_ID
            | define_asset_codec::SBE_TEMPLATE_ID
            | set_fees_codec::SBE_TEMPLATE_ID
            | set_calendar_codec::SBE_TEMPLATE_ID
            | assign_calendar_codec::SBE_TEMPLATE_ID
    )
}

impl Replica {
    /// Returns a seq after which the listing has not changed: that of the last listing command, even a rejected one, or
    /// else of the loaded snapshot.
    pub fn listing_seq(&self) -> u64 {
        self.listing_seq
    }
}
