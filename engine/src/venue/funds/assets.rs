//! Assets, and the conversion of decimal amounts to their units.

use super::records::{EXTERNAL_OWNER, FEES_OWNER};
use crate::limits::{SUPPLY_MAX_UNITS, SUPPLY_MAX_WHOLE};
use crate::protocol::command::{Asset, WalletId, WideDecimal};
use crate::protocol::fees::Amount;

/// A defined asset.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AssetEntry {
    pub definition: Asset,
    /// Position in the order of definition. No event or snapshot depends on it.
    pub number: u32,
}

impl Asset {
    /// Returns the largest supply, hold or transfer.
    pub(crate) fn max_units(&self) -> i128 {
        SUPPLY_MAX_UNITS.min(SUPPLY_MAX_WHOLE * 10_i128.pow(self.decimals.into()))
    }

    /// Converts whole assets to units. Returns `None` unless the result is exact, positive and within the maximum.
    pub(crate) fn amount(&self, whole: WideDecimal) -> Option<Amount> {
        let (mantissa, exponent) = whole.normalized();
        let scale = 10_i128.checked_pow((exponent + i32::from(self.decimals)).try_into().ok()?)?;
        let units = mantissa.checked_mul(scale).filter(|units| (1..=self.max_units()).contains(units))?;
        Some(Amount { units, decimals: self.decimals })
    }

    pub(crate) fn fees_wallet(&self) -> WalletId {
        WalletId { owner: FEES_OWNER, account: 0, asset: self.name }
    }

    pub(crate) fn external_wallet(&self) -> WalletId {
        WalletId { owner: EXTERNAL_OWNER, account: 0, asset: self.name }
    }
}
