//! Maps the engine's reject and cancel reasons to FIX reason codes and texts.

use crate::trading::execution::Version;
use engine::event::{CancelReason, RejectReason};
use messages::reason_texts;

pub use messages::reason_texts::reject_text;

/// `OrdRejReason` (103) and `CxlRejReason` (102) for an off-tick price. Only FIX 5.0 SP2 defines it.
pub const INVALID_PRICE_INCREMENT: u8 = 18;

/// Returns `OrdRejReason` (103). A reason that FIX has no code for is Broker/Exchange Option (0).
pub fn ord_rej_reason(reason: RejectReason, version: Version) -> u8 {
    match reason {
        RejectReason::UnknownInstrument | RejectReason::InstrumentDelisted => 1,
        RejectReason::WrongPhase | RejectReason::Halted => 2,
        RejectReason::QuantityAboveMaximum
        | RejectReason::ValueAboveMaximum
        | RejectReason::TooManyOpenOrders
        | RejectReason::PositionAboveMaximum
        | RejectReason::InsufficientFunds
        | RejectReason::TooManyWallets
        | RejectReason::TooManyAccounts
        | RejectReason::RateExceeded => 3,
        RejectReason::DuplicateClOrdId => 6,
        RejectReason::OutsidePriceBand | RejectReason::OutsideCollar if version == Version::Fix50 => 16,
        _ if version == Version::Fix42 => 0,
        RejectReason::InvalidSide
        | RejectReason::InvalidOrdType
        | RejectReason::InvalidTimeInForce
        | RejectReason::InvalidStopPrice
        | RejectReason::InvalidDisplayQuantity
        | RejectReason::InvalidMinimumQuantity
        | RejectReason::InvalidExpireTime
        | RejectReason::InvalidInstructions => 11,
        RejectReason::InvalidQuantity | RejectReason::QuantityBelowMinimum | RejectReason::ValueBelowMinimum => 13,
        RejectReason::AnotherUsers => 15,
        _ => 0,
    }
}

/// Returns `CxlRejReason` (102) for a cancel or replace of an order that the gateway knows.
pub fn cxl_rej_reason(reason: RejectReason, version: Version) -> u8 {
    match reason {
        RejectReason::UnknownOrder => 0, // Too Late to Cancel
        RejectReason::DuplicateClOrdId if version != Version::Fix42 => 6,
        RejectReason::OutsidePriceBand | RejectReason::OutsideCollar if version == Version::Fix50 => 8,
        _ => 2,
    }
}

/// Returns `MassCancelRejectReason` (532). FIX 4.4 defines 99 too, but the QuickFIX/J dictionary allows only one
/// character.
pub fn mass_cancel_reject_reason(reason: RejectReason, version: Version) -> u8 {
    match reason {
        RejectReason::UnknownInstrument => 1,
        _ if version == Version::Fix50 => 99,
        _ => 0,
    }
}

/// Returns the `Text` (58) for a cancel or reduction; empty for one that the client requested.
pub fn cancel_text(reason: CancelReason) -> &'static str {
    match reason {
        CancelReason::Requested => "",
        _ => reason_texts::cancel_text(reason),
    }
}
