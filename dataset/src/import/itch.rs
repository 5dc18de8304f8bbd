//! Decodes Nasdaq TotalView-ITCH 5.0. Integers are big-endian, and prices have four decimals.

use super::row::{ABSENT, Action, EVERY_INSTRUMENT, MarketRow};
use std::collections::{BTreeMap, BTreeSet};

/// A stock's symbol, padded with spaces.
pub type Stock = [u8; 8];

/// Length of the fields that every message starts with: type, stock locate, tracking number and timestamp.
const HEADER_BYTES: usize = 11;
/// Timestamps count from midnight, and the day on which daylight saving time ends has 25 hours.
const TIMESTAMP_MAX_NS: u64 = 25 * 3_600 * 1_000_000_000;

/// Returns the length of a message of this type.
pub fn message_bytes(kind: u8) -> Option<usize> {
    Some(match kind {
        b'S' | b'W' => 12,
        b'D' | b'B' => 19,
        b'Y' | b'N' => 20,
        b'h' => 21,
        b'X' => 23,
        b'H' => 25,
        b'L' => 26,
        b'K' => 28,
        b'E' => 31,
        b'V' | b'J' | b'U' => 35,
        b'A' | b'C' => 36,
        b'R' => 39,
        b'F' | b'Q' => 40,
        b'P' => 44,
        b'O' => 48,
        b'I' => 50,
        _ => return None,
    })
}

/// The reason why a message is invalid.
pub type DecodeError = &'static str;

/// A decoder of one file.
pub struct ItchDecoder {
    midnight_ns: i64,
    /// Size of the length prefix before each message: 2 as in Nasdaq's files, or 0 if there is none.
    prefix_bytes: usize,
    /// The stocks to decode; empty for all.
    wanted: BTreeSet<Stock>,
    /// By stock locate: the stock and its instrument id, which is 0 if it is not wanted.
    locates: Vec<Option<(Stock, u32)>>,
    ids: BTreeMap<Stock, u32>,
    /// The wanted stocks so far. Their instrument ids count from 1.
    pub stocks: Vec<Stock>,
    /// Number of valid messages so far.
    pub messages: u64,
    /// Number of order and trade messages of stocks that are not wanted.
    pub unwanted: u64,
}

impl ItchDecoder {
    /// Creates a decoder for the day that begins at `midnight_ns`.
    pub fn new(midnight_ns: i64, has_prefixes: bool, wanted: BTreeSet<Stock>) -> Self {
        let (prefix_bytes, locates) = (2 * usize::from(has_prefixes), vec![None; 1 << u16::BITS]);
        Self {
            midnight_ns,
            prefix_bytes,
            wanted,
            locates,
            ids: BTreeMap::new(),
            stocks: vec![],
            messages: 0,
            unwanted: 0,
        }
    }

    /// Decodes the complete messages at the start of `bytes`, and returns their length.
    pub fn decode(&mut self, bytes: &[u8], rows: &mut Vec<MarketRow>) -> Result<usize, DecodeError> {
        let mut rest = bytes;
        while let Some(&kind) = rest.get(self.prefix_bytes) {
            // Some programs write 0 for each length. A longer message, or an unknown type, is from a later revision.
            let length = match (number(&rest[..self.prefix_bytes]) as usize, message_bytes(kind)) {
                (0, Some(length)) => length,
                (stated, Some(length)) if stated < length => return Err("is too short for its type"),
                (stated, _) if kind.is_ascii_alphabetic() && (HEADER_BYTES..=u8::MAX.into()).contains(&stated) => {
                    stated
                }
                _ => return Err("has an unknown type or an invalid length"),
            };
            let Some((message, after)) = rest[self.prefix_bytes..].split_at_checked(length) else { break };
            rows.extend(self.row(message)?);
            self.messages += 1;
            rest = after;
        }
        Ok(bytes.len() - rest.len())
    }

    fn row(&mut self, message: &[u8]) -> Result<Option<MarketRow>, DecodeError> {
        let field = |offset: usize, length: usize| number(&message[offset..offset + length]);
        let amount = |offset: usize| field(offset, 4) as i64;
        let timestamp =
            Some(field(5, 6)).filter(|&time| time <= TIMESTAMP_MAX_NS).ok_or("has a time beyond the end of the day")?;
        let header = MarketRow {
            message: self.messages + 1,
            time_ns: self.midnight_ns + timestamp as i64,
            ..MarketRow::default()
        };
        let (action, stock_offset, quantity, price) = match message[0] {
            b'S' => return Ok(self.system_event(message[11], header)),
            b'R' => (Action::List, Some(11), ABSENT, ABSENT),
            b'H' if message[19] == b'T' => (Action::Resume, Some(11), ABSENT, ABSENT),
            b'H' => (Action::Halt, Some(11), ABSENT, ABSENT),
            b'A' | b'F' => (Action::Add, Some(24), amount(20), amount(32)),
            b'E' => (Action::Execute, None, amount(19), ABSENT),
            b'C' if message[31] == b'N' => (Action::CrossExecution, None, amount(19), amount(32)),
            b'C' => (Action::Execute, None, amount(19), amount(32)),
            b'X' => (Action::Reduce, None, amount(19), ABSENT),
            b'D' => (Action::Delete, None, ABSENT, ABSENT),
            b'U' => (Action::Replace, None, amount(27), amount(31)),
            b'P' => (Action::HiddenTrade, Some(24), amount(20), amount(32)),
            b'Q' => (Action::CrossTrade, Some(19), field(11, 8).try_into().unwrap_or(ABSENT), amount(27)),
            b'B' => (Action::BrokenTrade, None, ABSENT, ABSENT),
            _ => return Ok(None),
        };
        let has_order = !matches!(message[0], b'R' | b'H' | b'Q' | b'B');
        let side = match (action, message.get(19)) {
            (Action::Add, Some(b'B')) => 1,
            (Action::Add, Some(b'S')) => 2,
            (Action::Add, _) => return Err("has a side other than B and S"),
            _ => 0,
        };
        let stock = stock_offset.and_then(|offset| message[offset..].first_chunk().copied());
        let Some(instrument) = self.instrument(field(1, 2) as usize, stock)? else {
            self.unwanted += u64::from(has_order || action == Action::CrossTrade);
            return Ok(None);
        };
        Ok(Some(MarketRow {
            order: if has_order { field(11, 8) } else { 0 },
            new_order: if action == Action::Replace { field(19, 8) } else { 0 },
            price,
            quantity,
            instrument,
            action: action as u8,
            side,
            match_number: match message[0] {
                b'B' => field(11, 8),
                b'E' | b'C' => field(23, 8),
                b'Q' => field(31, 8),
                b'P' => field(36, 8),
                _ => 0,
            },
            ..header
        }))
    }

    /// Returns the row for the start or the end of system hours. Nasdaq also trades outside of its market hours.
    fn system_event(&self, code: u8, header: MarketRow) -> Option<MarketRow> {
        let action = match code {
            b'S' => Action::Open,
            b'E' => Action::Close,
            _ => return None,
        };
        (!self.stocks.is_empty()).then_some(MarketRow { action: action as u8, instrument: EVERY_INSTRUMENT, ..header })
    }

    /// Returns the instrument id for a stock locate: `None` if it is not wanted, and 0 if no message has named it.
    fn instrument(&mut self, locate: usize, stock: Option<Stock>) -> Result<Option<u32>, DecodeError> {
        match (self.locates[locate], stock) {
            (Some((known, _)), Some(stock)) if known != stock => {
                return Err("has the stock locate of another stock; a file must hold one day of one feed");
            }
            (None, Some(stock)) => {
                if stock[0] == b' ' || !stock.iter().all(|&byte| byte == b' ' || byte.is_ascii_graphic()) {
                    return Err("has a stock symbol that is not text");
                }
                let is_wanted = self.wanted.is_empty() || self.wanted.contains(&stock);
                let id = *self.ids.entry(stock).or_insert_with(|| {
                    self.stocks.extend(is_wanted.then_some(stock));
                    if is_wanted { self.stocks.len() as u32 } else { 0 }
                });
                self.locates[locate] = Some((stock, id));
            }
            _ => {}
        }
        Ok(match self.locates[locate] {
            Some((_, id)) => (id != 0).then_some(id),
            None => self.wanted.is_empty().then_some(0),
        })
    }
}

fn number(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0, |value, &byte| value << 8 | u64::from(byte))
}
