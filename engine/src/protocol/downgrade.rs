//! Adapts events to a peer of an earlier schema version, whose decoder fails on a reason that it does not know.

use crate::protocol::encode::VERSION_WITHOUT_FEES;
use crate::protocol::event::{CancelReason, RejectReason};
use crate::protocol::fees::FillFees;
use crate::protocol::message::{has_header, header};
use crate::protocol::rows::EventRow;
use messages::{cancelled_codec, message_header_codec::ENCODED_LENGTH, outcome_codec, reduced_codec, rejected_codec};

/// Block length and template of the events that have a reason. It is the last byte of each.
const WITH_REASON: [(u16, u16); 4] = [
    (cancelled_codec::SBE_BLOCK_LENGTH, cancelled_codec::SBE_TEMPLATE_ID),
    (reduced_codec::SBE_BLOCK_LENGTH, reduced_codec::SBE_TEMPLATE_ID),
    (rejected_codec::SBE_BLOCK_LENGTH, rejected_codec::SBE_TEMPLATE_ID),
    (outcome_codec::SBE_BLOCK_LENGTH, outcome_codec::SBE_TEMPLATE_ID),
];

/// Replaces the reason of an encoded event with the nearest one that schema `version` has. Fee fields stay, because
/// an SBE decoder skips them.
#[inline]
pub fn downgrade_body(body: &mut [u8], version: u16) {
    for (block_length, template) in WITH_REASON {
        if has_header(body, header(block_length, template))
            && let Some(reason) = body.get_mut(ENCODED_LENGTH + usize::from(block_length) - 1)
        {
            *reason = known_reason(template, *reason, version);
        }
    }
}

/// Returns a row with the nearest reason that schema `version` has, and without fee terms if it has none.
#[inline]
pub fn downgrade_row(row: &EventRow, version: u16) -> EventRow {
    if row.is_two_sided() && version <= VERSION_WITHOUT_FEES {
        return row.with_fees(FillFees::NONE);
    }
    EventRow { reason: known_reason(row.kind.into(), row.reason, version), ..*row }
}

#[inline]
fn known_reason(template: u16, code: u8, version: u16) -> u8 {
    // Codes only ascend, so the last one of each release tells which it knows.
    let (last_reject, last_cancel) = match version {
        ..=4 => (RejectReason::TooManyLimits, CancelReason::Collar),
        5 => (RejectReason::TooManyKeys, CancelReason::ValueAboveMaximum),
        6 => (RejectReason::InvalidAmendment, CancelReason::InstrumentAmended),
        7 => (RejectReason::TooManyWithdrawals, CancelReason::InsufficientFunds),
        _ => return code,
    };
    match template {
        rejected_codec::SBE_TEMPLATE_ID | outcome_codec::SBE_TEMPLATE_ID if code > last_reject as u8 => {
            older_reject_reason(code.into(), last_reject) as u8
        }
        cancelled_codec::SBE_TEMPLATE_ID | reduced_codec::SBE_TEMPLATE_ID if code > last_cancel as u8 => {
            older_cancel_reason(code.into(), last_cancel) as u8
        }
        _ => code,
    }
}

#[cold]
fn older_reject_reason(reason: RejectReason, last_known: RejectReason) -> RejectReason {
    use RejectReason::*;
    match reason {
        // A treasury program must see that its transfer has consumed its number.
        CustomerFrozen if last_known as u8 >= InsufficientFunds as u8 => InsufficientFunds,
        InsufficientFunds | SupplyExceeded | OwnerInDeficit => ValueAboveMaximum,
        UnknownAsset | InvalidAsset | InexactSizes | InvalidAmendment => InvalidInstrument,
        InstrumentHasOrders | DuplicateSymbol => InstrumentExists,
        TooManyWallets | TooManyWithdrawals | TooManyKeys => TooManyLimits,
        Halted | InstrumentDelisted | InstrumentAmended => WrongPhase,
        QuantityBelowMinimum | ValueBelowMinimum => InvalidQuantity,
        TooManyAccounts => TooManyLimits,
        ShareUsed => TooManyOpenOrders,
        NullVal => NullVal, // an outcome that is not a reject
        _ => NotAllowed,
    }
}

#[cold]
fn older_cancel_reason(reason: CancelReason, last_known: CancelReason) -> CancelReason {
    use CancelReason::*;
    match reason {
        InsufficientFunds if last_known as u8 >= ValueAboveMaximum as u8 => ValueAboveMaximum,
        InstrumentDelisted | InstrumentAmended => DayEnded,
        AuctionEnded => Expired,
        Executed => Requested,
        _ => Unfilled,
    }
}
