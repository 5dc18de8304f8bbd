//! `SecurityStatus` (f): an instrument's trading status and phase.

use crate::trading::execution::Version;
use crate::trading::order_tags::*;
use crate::wire::write::Body;
use messages::trading_phase::TradingPhase;

/// `SecurityTradingStatus` (326) if the instrument or its phase is unknown.
const UNKNOWN: &[u8] = b"20";

/// Writes the body. `is_update` sets `UnsolicitedIndicator` (325).
pub fn write(
    id: &[u8],
    symbol: &[u8],
    phase: Option<TradingPhase>,
    is_update: bool,
    version: Version,
    body: &mut Body,
) {
    let (status, session_sub_id) = phase.map_or((UNKNOWN, None), |phase| status_codes(phase, version));
    body.field(SYMBOL, symbol);
    body.field(SECURITY_STATUS_REQ_ID, id);
    body.field(UNSOLICITED_INDICATOR, if is_update { b"Y" } else { b"N" });
    body.field(SECURITY_TRADING_STATUS, status);
    if let Some(session_sub_id) = session_sub_id.filter(|_| version != Version::Fix42) {
        body.field(TRADING_SESSION_SUB_ID, session_sub_id);
    }
}

/// Returns `SecurityTradingStatus` (326) and `TradingSessionSubID` (625). FIX 4.2 can express pre-open and the opening
/// auction only as Price Indication (5).
fn status_codes(phase: TradingPhase, version: Version) -> (&'static [u8], Option<&'static [u8]>) {
    let or_price_indication = |status: &'static [u8]| if version == Version::Fix42 { b"5" } else { status };
    match phase {
        TradingPhase::Closed => (b"18", Some(b"5")),
        TradingPhase::PreOpen => (or_price_indication(b"21"), Some(b"1")),
        TradingPhase::OpeningAuction => (or_price_indication(b"22"), Some(b"2")),
        TradingPhase::Continuous => (b"17", Some(b"3")),
        TradingPhase::Halt => (b"2", Some(b"7")),
        TradingPhase::ClosingAuction => (b"5", Some(b"4")),
        TradingPhase::NullVal => (UNKNOWN, None),
    }
}
