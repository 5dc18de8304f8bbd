//! JSON encoding of responses and market data. Prices and quantities are strings, because many parsers round numbers.
//!
//! The writer is our own because serde_json is slower here: with the same decimal writer it takes 2.0 times as long for
//! a book message of 3 levels per side, and 2.2 times for one of 20 (2.4 µs instead of 1.1 µs).

use crate::market::summary::InstrumentSummary;
use crate::market::trades::Trade;
use engine::command::Decimal;
use gateways::decimal::{append_amount, append_integer};
use marketdata::calendar::from_epoch_day;
use marketdata::message::TradingPhase;
use marketdata::summary::{Amount, DaySummary, Ohlcv};
use marketdata::{Book, Indication, Terms};

const SECOND_NS: i64 = 1_000_000_000;
const DAY_S: i64 = 86_400;

/// Returns the JSON name of a trading phase.
pub fn phase_name(phase: TradingPhase) -> &'static str {
    match phase {
        TradingPhase::Closed => "closed",
        TradingPhase::PreOpen => "pre_open",
        TradingPhase::OpeningAuction => "opening_auction",
        TradingPhase::Continuous => "continuous",
        TradingPhase::Halt => "halt",
        TradingPhase::ClosingAuction => "closing_auction",
        TradingPhase::NullVal => "unknown",
    }
}

/// A writer that appends one JSON object to a buffer, field by field.
pub struct Object<'a> {
    text: &'a mut Vec<u8>,
    is_empty: bool,
}

impl<'a> Object<'a> {
    /// Opens the object.
    pub fn new(text: &'a mut Vec<u8>) -> Self {
        text.push(b'{');
        Self { text, is_empty: true }
    }

    /// Closes the object.
    pub fn end(self) {
        self.text.push(b'}');
    }

    /// Writes a field name and returns the buffer, to which the caller appends the value.
    #[inline(always)] // a constant name is then copied without a call
    pub fn name(&mut self, name: &str) -> &mut Vec<u8> {
        if !std::mem::replace(&mut self.is_empty, false) {
            self.text.push(b',');
        }
        self.text.push(b'"');
        self.text.extend_from_slice(name.as_bytes());
        self.text.extend_from_slice(b"\":");
        self.text
    }

    /// Writes a string that needs no escaping.
    pub fn literal(&mut self, name: &str, value: &str) {
        let text = self.name(name);
        text.push(b'"');
        text.extend_from_slice(value.as_bytes());
        text.push(b'"');
    }

    /// Writes a string, with escaping.
    pub fn text(&mut self, name: &str, text: &str) {
        serde_json::to_writer(self.name(name), text).expect("writing to a Vec cannot fail");
    }

    /// Writes a value as a string, without allocating.
    pub fn display(&mut self, name: &str, value: impl std::fmt::Display) {
        serde_json::to_writer(self.name(name), &format_args!("{value}")).expect("writing to a Vec cannot fail");
    }

    /// Writes a feed id in hexadecimal.
    pub fn feed(&mut self, feed: u64) {
        self.literal("feed", &format!("{feed:016x}"));
    }

    /// Writes a boolean.
    pub fn boolean(&mut self, name: &str, value: bool) {
        self.name(name).extend_from_slice(if value { b"true" } else { b"false" });
    }

    /// Writes an integer.
    pub fn number(&mut self, name: &str, number: u64) {
        append_integer(number, 1, self.name(name));
    }

    /// Writes `true`.
    pub fn flag(&mut self, name: &str) {
        self.name(name).extend_from_slice(b"true");
    }

    /// Writes a price or a quantity: `count` ticks or lots of this size.
    pub fn amount(&mut self, name: &str, count: i64, size: Decimal) {
        amount(count, size, self.name(name));
    }

    /// Writes the field `instrument` with the symbol.
    pub fn instrument(&mut self, symbol: &[u8; 16]) {
        self.symbol("instrument", symbol);
    }

    /// Writes a symbol.
    pub fn symbol(&mut self, name: &str, symbol: &[u8; 16]) {
        let text = self.name(name);
        text.push(b'"');
        for byte in symbol.iter().take_while(|byte| **byte != 0) {
            match byte {
                b'"' | b'\\' => text.extend([b'\\', *byte]),
                b' '..=b'~' => text.push(*byte),
                _ => text.extend_from_slice(format!("\\u{byte:04x}").as_bytes()),
            }
        }
        text.push(b'"');
    }

    /// Writes price levels as pairs of price and quantity.
    pub fn levels(&mut self, name: &str, levels: impl Iterator<Item = (i64, i64)>, terms: &Terms) {
        list(self.name(name), levels, |(price, quantity), text| {
            text.push(b'[');
            amount(price, terms.tick_size, text);
            text.push(b',');
            amount(quantity, terms.lot_size, text);
            text.push(b']');
        });
    }

    /// Writes the phase and the statistics, omitting whichever is unchanged from `previous`.
    pub fn summary(&mut self, summary: &InstrumentSummary, previous: Option<&InstrumentSummary>, terms: &Terms) {
        if previous.is_none_or(|previous| previous.phase != summary.phase) {
            self.literal("phase", phase_name(summary.phase));
        }
        if let Some((day, indication)) =
            summary.day.filter(|day| previous.is_none_or(|previous| previous.day != Some(*day)))
        {
            let mut fields = Object::new(self.name("statistics"));
            fields.statistics(&day, indication, terms);
            fields.end();
        }
    }

    fn ohlcv(&mut self, values: &Ohlcv, close_name: &str) {
        let Ohlcv { open, high, low, close, volume } = *values;
        for (name, price) in [("open", open), ("high", high), ("low", low), (close_name, close)] {
            if let Some(Amount { count, size }) = price {
                self.amount(name, count, size);
            }
        }
        self.amount("volume", volume.count, volume.size);
    }

    /// Writes the fields of a day's statistics.
    pub fn statistics(&mut self, day: &DaySummary, indication: Option<Indication>, terms: &Terms) {
        let Terms { tick_size: tick, lot_size: lot, .. } = *terms;
        self.ohlcv(&day.values, "last");
        self.number("trades", day.trades);
        if let Some(Indication { price, volume, surplus }) = indication {
            self.amount("auction_price", price, tick);
            self.amount("auction_quantity", volume, lot);
            self.amount("auction_surplus", surplus, lot);
        }
    }
}

/// Writes an array of trades, each in the sizes of its instrument id.
pub fn write_trades<'a>(text: &mut Vec<u8>, trades: impl Iterator<Item = &'a (u32, Trade)>, book: &Book) {
    let trades = trades.filter_map(|(instrument, trade)| Some((&book.listing(*instrument)?.terms, trade)));
    list(text, trades, |(terms, trade), text| {
        let mut fields = Object::new(text);
        fields.number("number", trade.number);
        fields.number("trade_id", trade.id);
        fields.amount("price", trade.price, terms.tick_size);
        fields.amount("quantity", trade.quantity, terms.lot_size);
        if let Some(side) = [None, Some("buy"), Some("sell")].get(usize::from(trade.side)).copied().flatten() {
            fields.literal("side", side);
        }
        if trade.is_busted {
            fields.flag("busted");
        }
        write_time(trade.time_ns, fields.name("time"));
        fields.end();
    });
}

/// Writes an array of the bars that have trades.
pub fn write_bars(text: &mut Vec<u8>, bars: &[(i64, Ohlcv)]) {
    list(text, bars.iter().filter(|(_, values)| values.open.is_some()), |(time_s, values), text| {
        let mut fields = Object::new(text);
        write_time(time_s.saturating_mul(SECOND_NS), fields.name("time"));
        fields.ohlcv(values, "close");
        fields.end();
    });
}

/// Writes the times of bars whose trades were all busted.
pub fn write_empty_bars(text: &mut Vec<u8>, bars: &[(i64, Ohlcv)]) {
    let empty = bars.iter().filter(|(_, values)| values.open.is_none());
    list(text, empty, |(time_s, _), text| write_time(time_s.saturating_mul(SECOND_NS), text));
}

/// Writes an array, calling `write` for each item.
pub fn list<T>(text: &mut Vec<u8>, items: impl Iterator<Item = T>, write: impl Fn(T, &mut Vec<u8>)) {
    text.push(b'[');
    for (index, item) in items.enumerate() {
        if index > 0 {
            text.push(b',');
        }
        write(item, text);
    }
    text.push(b']');
}

fn amount(count: i64, size: Decimal, text: &mut Vec<u8>) {
    text.push(b'"');
    append_amount(count, size, text);
    text.push(b'"');
}

/// Writes a UTC timestamp in RFC 3339 format, with microseconds.
pub fn write_time(time_ns: i64, text: &mut Vec<u8>) {
    let (epoch_s, micro) = (time_ns.div_euclid(SECOND_NS), time_ns.rem_euclid(SECOND_NS) / 1_000);
    let ((year, month, day), day_s) = (from_epoch_day(epoch_s.div_euclid(DAY_S)), epoch_s.rem_euclid(DAY_S));
    let mut time = *b"\"0000-00-00T00:00:00.000000Z\"";
    let (hour, minute, second) = (day_s / 3_600, day_s / 60 % 60, day_s % 60);
    let parts = [
        (1..5, year),
        (6..8, month),
        (9..11, day),
        (12..14, hour),
        (15..17, minute),
        (18..20, second),
        (21..27, micro),
    ];
    for (range, number) in parts {
        let mut number = number.unsigned_abs();
        for digit in time[range].iter_mut().rev() {
            *digit += (number % 10) as u8;
            number /= 10;
        }
    }
    text.extend_from_slice(&time);
}

#[cfg(test)]
mod tests {
    use super::write_time;

    #[test]
    fn a_timestamp_has_microsecond_precision() {
        let mut text = Vec::new();
        write_time(1_798_106_400_000_001_999, &mut text);
        assert_eq!(String::from_utf8_lossy(&text), "\"2026-12-24T10:00:00.000001Z\"");
    }
}
