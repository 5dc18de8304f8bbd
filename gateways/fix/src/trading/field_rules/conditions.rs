//! Conditions under which a field is accepted, because it only requests the venue's normal behaviour.

use super::{Condition, is_selecting, selects_without_symbol};
use crate::trading::order_tags::*;
use crate::trading::symbols::{symbol_of, symbols_of};
use crate::wire::tags::SENDING_TIME;
use crate::wire::time::read_time;
use gateways::decimal::Decimal;

/// EffectiveTime (168) has been reached, by the sender's own clock.
pub const ALREADY_EFFECTIVE: Condition = Condition {
    holds: |message, value| {
        let sent_ns = message.get(SENDING_TIME).and_then(read_time);
        read_time(value).zip(sent_ns).is_some_and(|(effective_ns, sent_ns)| effective_ns <= sent_ns)
    },
    requirement: "must not be after SendingTime (52): orders take effect at once",
};

/// The field repeats the quantity that the order displays.
pub const DISPLAYED_QUANTITY: Condition = Condition {
    holds: |message, value| {
        let displayed = [DISPLAY_QTY, MAX_FLOOR, ORDER_QTY].iter().find_map(|tag| message.get(*tag));
        displayed.and_then(Decimal::read).is_some_and(|displayed| Decimal::read(value) == Some(displayed))
    },
    requirement: "must equal the displayed quantity; set that with MaxFloor (111) or DisplayQty (1138)",
};

/// For a currency pair, Currency (15) is the unit of OrderQty (38), which the venue counts in the base currency.
pub const QUANTITY_CURRENCY: Condition = Condition {
    holds: |message, value| {
        let has_quantity = [NEW_ORDER, REPLACE_REQUEST].contains(&message.kind());
        let is_other_unit = has_quantity && symbol_of(message).is_some_and(|symbol| is_other_than_base(symbol, value));
        !is_other_unit && !selects_without_symbol(message)
    },
    requirement: "needs a Symbol (55), and must be the base currency of a pair, which is the unit of quantities",
};

/// Common quote currencies. They distinguish a pair such as BTC-USD from a share class such as BRK-B or a product such
/// as BTC-PERP.
const QUOTE_CURRENCIES: [&[u8]; 24] = [
    b"AUD", b"BRL", b"BTC", b"CAD", b"CHF", b"CNH", b"CNY", b"DKK", b"ETH", b"EUR", b"GBP", b"HKD", b"INR", b"JPY",
    b"KRW", b"MXN", b"NOK", b"NZD", b"SEK", b"SGD", b"USD", b"USDC", b"USDT", b"ZAR",
];

/// Returns true if the symbol is a currency pair whose first currency is not `currency`. Instruments have no
/// currencies, so the symbol's form decides.
fn is_other_than_base(symbol: &[u8], currency: &[u8]) -> bool {
    const CODE_BYTES_MIN: usize = 3;
    let mut parts = symbol.split(|byte| b"/-_".contains(byte));
    let (Some(base), Some(quote)) = (parts.next(), parts.next()) else {
        return symbol.strip_suffix(currency).is_some_and(|base| base.len() >= CODE_BYTES_MIN);
    };
    let has_slash = symbol[base.len()] == b'/';
    let is_pair = quote.eq_ignore_ascii_case(currency)
        || has_slash && quote.len() >= CODE_BYTES_MIN
        || QUOTE_CURRENCIES.iter().any(|known| known.eq_ignore_ascii_case(quote));
    is_pair && !base.eq_ignore_ascii_case(currency)
}

/// OrigOrdModTime (586) guards against acting on an order that was replaced meanwhile, which the check of OrigClOrdID
/// (41) does too.
pub const HAS_ORIG_CL_ORD_ID: Condition = Condition {
    holds: |message, _| message.get(ORIG_CL_ORD_ID).is_some(),
    requirement: "needs OrigClOrdID (41), which is checked instead",
};

/// SecurityID (48) selects the instrument, or is compared with Symbol (55), only if SecurityIDSource (22) is 8,
/// exchange symbol, because the venue knows no external identifiers.
pub const SECURITY_ID_CONSISTENT: Condition = Condition {
    holds: |message, value| {
        let is_exchange_symbol = message.get(SECURITY_ID_SOURCE) == Some(b"8");
        // A market data request may name several symbols.
        let is_named = || symbols_of(message).any(|symbol| symbol == value);
        let contradicts = is_exchange_symbol && symbol_of(message).is_some() && !is_named();
        !contradicts && !selects_without_symbol(message)
    },
    requirement: "needs a Symbol (55), and must equal it if SecurityIDSource (22) is 8",
};

/// CFICode (461) is that of a common share, or of an unspecified equity, and so selects no derivative of the symbol.
pub const COMMON_SHARE: Condition = Condition {
    holds: |message, value| (value.starts_with(b"ES") || value.starts_with(b"EX")) && !selects_without_symbol(message),
    requirement: "needs a Symbol (55), and must begin with ES or EX",
};

/// In a mass request, a party that is a client, an investor, or a customer, position or clearing account would be a
/// filter. The engine does not have the parties of orders.
pub const ROLE_WITHOUT_FILTER: Condition = Condition {
    holds: |message, value| !(matches!(value, b"3" | b"5" | b"24" | b"38" | b"83") && is_selecting(message)),
    requirement: "cannot select a client or an account; use Account (1)",
};
