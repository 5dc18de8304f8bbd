//! The fields with which a message names its instruments.

use crate::trading::order_tags::{MARKET_DATA_REQUEST, SECURITY_ID, SECURITY_ID_SOURCE, SYMBOL};
use crate::wire::message::Message;

/// FIX's placeholder for an absent `Symbol` (55).
pub const NO_SYMBOL: &[u8] = b"[N/A]";

/// The `SecurityIDSource` (22) under which `SecurityID` (48) is the venue's symbol.
pub const EXCHANGE_SYMBOL: &[u8] = b"8";

/// Returns Symbol (55) or, if that is absent or [`NO_SYMBOL`], a SecurityID (48) that is an exchange symbol.
pub fn symbol_of<'a>(message: &Message<'a>) -> Option<&'a [u8]> {
    let security_id = || message.get(SECURITY_ID).filter(|_| message.get(SECURITY_ID_SOURCE) == Some(EXCHANGE_SYMBOL));
    message.get(SYMBOL).filter(|symbol| *symbol != NO_SYMBOL).or_else(security_id)
}

/// Returns the symbol of each instrument that a request names. Only a market data request can name several.
pub fn symbols_of<'a>(message: &Message<'a>) -> impl Iterator<Item = &'a [u8]> + use<'a> {
    let (message, has_group) = (*message, message.kind() == MARKET_DATA_REQUEST);
    let entries = message.fields().enumerate().filter(move |(_, (tag, _))| has_group && *tag == SYMBOL);
    let symbols = entries.map(move |(index, (_, symbol))| {
        let get = |wanted| message.entry(index).find(|(tag, _)| *tag == wanted).map(|(_, value)| value);
        let is_by_id = symbol == NO_SYMBOL && get(SECURITY_ID_SOURCE) == Some(EXCHANGE_SYMBOL);
        if is_by_id { get(SECURITY_ID).unwrap_or(symbol) } else { symbol }
    });
    symbols.chain(symbol_of(&message).filter(|_| !has_group))
}
