//! Responses to `SecurityListRequest` (x) and `SecurityStatusRequest` (e).

use super::{NO_RECORDER, Responder, Version};
use crate::trading::client_id::ID_BYTES_MAX;
use crate::trading::order_tags::*;
use crate::trading::security_status;
use crate::trading::symbols::{EXCHANGE_SYMBOL, NO_SYMBOL, symbol_of};
use crate::wire::message::Message;
use crate::wire::tags::TEXT;
use crate::wire::write::Body;
use engine::command::{Instrument, OrderMinimums};
use gateways::decimal::Decimal;
use gateways::instruments::{Instruments, symbol};

/// Maximum bytes of instrument entries per message. With the other fields they fit in a command of 16 KiB.
const FRAGMENT_BYTES_MAX: usize = 15 * 1024;
/// Maximum instruments per list. A list of that length adds a few megabytes to the log.
const LIST_MAX: usize = 100_000;

/// Values of `SecurityRequestResult` (560).
const VALID: u8 = 0;
const UNSUPPORTED: u8 = 1;
const NONE_FOUND: u8 = 2;
const TEMPORARILY_UNAVAILABLE: u8 = 4;

/// A fragment of a security list: one message.
struct Fragment {
    result: u8,
    /// Number of instruments in all fragments.
    total: usize,
    /// Number of instruments in this fragment.
    count: usize,
    /// Length of their entries in bytes.
    end: usize,
    is_last: bool,
}

impl Fragment {
    fn empty(result: u8) -> Self {
        Self { result, total: 0, count: 0, end: 0, is_last: true }
    }
}

impl Responder {
    /// Responds to a `SecurityListRequest`, in as many fragments as needed.
    pub fn list(&mut self, message: &Message, next_in: u64, instruments: &Instruments, send: &mut impl FnMut(&[u8])) {
        let requested = symbol_of(message).and_then(|symbol| instruments.find(symbol));
        let is_snapshot_request = message.get(SUBSCRIPTION_REQUEST_TYPE).is_none_or(|kind| kind == b"0");
        self.text.clear(); // the buffer is reused for the instrument entries
        match message.get(SECURITY_LIST_REQUEST_TYPE) {
            // Type 0 is Symbol, and type 4 is All Securities.
            Some(b"0" | b"4") if is_snapshot_request && instruments.is_unverified => {
                send(self.fragment(message, next_in, &Fragment::empty(TEMPORARILY_UNAVAILABLE)));
            }
            Some(b"0") if is_snapshot_request => {
                self.send_fragments(message, next_in, requested.into_iter(), instruments, send)
            }
            Some(b"4") if is_snapshot_request && symbol_of(message).is_some() => {
                self.send_fragments(message, next_in, requested.into_iter(), instruments, send);
            }
            Some(b"4") if is_snapshot_request && instruments.all().count() > LIST_MAX => {
                let reason_text = "too many instruments to list; request one Symbol (55) at a time";
                send(self.business_reject(message, reason_text, next_in));
            }
            Some(b"4") if is_snapshot_request => {
                self.send_fragments(message, next_in, instruments.all(), instruments, send)
            }
            _ => send(self.fragment(message, next_in, &Fragment::empty(UNSUPPORTED))),
        }
    }

    fn send_fragments<'a>(
        &mut self,
        message: &Message,
        next_in: u64,
        listed: impl Iterator<Item = &'a Instrument> + Clone,
        instruments: &Instruments,
        send: &mut impl FnMut(&[u8]),
    ) {
        let total = listed.clone().count();
        let result = if total == 0 { NONE_FOUND } else { VALID };
        let mut fragment = Fragment { result, total, count: 0, end: 0, is_last: false };
        for instrument in listed {
            self.add_entry(instrument, instruments.minimums.get(&instrument.id).unwrap_or(&OrderMinimums::NONE));
            if self.text.len() > FRAGMENT_BYTES_MAX {
                send(self.fragment(message, next_in, &fragment));
                self.text.drain(..fragment.end);
                fragment.count = 0;
            }
            (fragment.count, fragment.end) = (fragment.count + 1, self.text.len());
        }
        fragment.is_last = true;
        send(self.fragment(message, next_in, &fragment));
    }

    /// Adds an instrument to the next fragment. FIX 4.4 has no field for its tick size, and no version has one for a
    /// minimum value.
    fn add_entry(&mut self, instrument: &Instrument, minimums: &OrderMinimums) {
        let mut body = Body::new(&mut self.text);
        body.field(SYMBOL, symbol(instrument));
        body.field(SECURITY_ID, symbol(instrument));
        body.field(SECURITY_ID_SOURCE, EXCHANGE_SYMBOL);
        if self.version == Version::Fix50 {
            body.decimal(MIN_PRICE_INCREMENT, Decimal::of(1, instrument.tick_size));
        }
        // The fields of a group must be in the order of the version's dictionary.
        let mut sizes = [(ROUND_LOT, Some(1)), (MIN_TRADE_VOL, minimums.quantity.get())];
        if self.version == Version::Fix50 {
            sizes.reverse();
        }
        for (tag, lots) in sizes {
            if let Some(lots) = lots {
                body.decimal(tag, Decimal::of(lots, instrument.lot_size));
            }
        }
        if let Some(value) = minimums.value.get().and_then(|value| value_of(value, instrument)) {
            self.fields.clear();
            self.fields.extend(b"minimum order value ");
            value.append_to(&mut self.fields);
            body.field(TEXT, &self.fields);
        }
    }

    fn fragment(&mut self, message: &Message, next_in: u64, fragment: &Fragment) -> &[u8] {
        self.fields.clear();
        let mut body = Body::new(&mut self.fields);
        body.field(SECURITY_REQ_ID, message.get(SECURITY_REQ_ID).unwrap_or_default());
        body.number(TOT_NO_RELATED_SYM, fragment.total as u64);
        body.number(SECURITY_REQUEST_RESULT, fragment.result.into());
        body.field(LAST_FRAGMENT, if fragment.is_last { b"Y" } else { b"N" });
        if fragment.count > 0 {
            body.number(NO_RELATED_SYM, fragment.count as u64);
            body.fields(&self.text[..fragment.end]);
        }
        self.encode_message(SECURITY_LIST, next_in)
    }

    /// Responds to a `SecurityStatusRequest`.
    pub fn security_status(&mut self, message: &Message, next_in: u64, instruments: &Instruments) -> &[u8] {
        if message.get(SUBSCRIPTION_REQUEST_TYPE) != Some(b"0") {
            return self.business_reject(
                message,
                "SubscriptionRequestType (263) must be 0 on the order entry port",
                next_in,
            );
        }
        if instruments.is_unverified {
            return self.business_reject(message, NO_RECORDER, next_in);
        }
        let symbol = symbol_of(message).filter(|symbol| symbol.len() <= ID_BYTES_MAX).unwrap_or(NO_SYMBOL);
        let phase = instruments.find(symbol).and_then(|instrument| instruments.phase(instrument.id));
        let id = message.get(SECURITY_STATUS_REQ_ID).unwrap_or_default();
        self.fields.clear();
        security_status::write(id, symbol, phase, false, self.version, &mut Body::new(&mut self.fields));
        self.encode_message(SECURITY_STATUS, next_in)
    }
}

/// Converts ticks × lots to the instrument's currency. Returns `None` if that takes more than 38 digits.
fn value_of(count: i64, instrument: &Instrument) -> Option<Decimal> {
    let (price, lot) = (Decimal::of(count, instrument.tick_size), Decimal::of(1, instrument.lot_size));
    Some(Decimal { mantissa: price.mantissa.checked_mul(lot.mantissa)?, exponent: price.exponent + lot.exponent })
}
