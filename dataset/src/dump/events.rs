//! An event as a JSON line, with the fields of its class in `seriatim.engine`.

use super::json::{Json, Name, Value};
use engine::Recipient;
use engine::command::{Decimal, Instrument};
use engine::event::{AcceptedExtended, BustedParty, Event, Fill, Party, TradeBusted};
use engine::fees::{Amount, FillFees};
use messages::liquidity::Liquidity;

/// Appends members to a non-empty JSON object. A name alone stands for that field of `$record`.
macro_rules! members {
    ($json:expr, $record:expr; $($name:ident $(= $value:expr)?),+) => {
        $json$(.raw(concat!(", \"", stringify!($name), "\": ")).value(members!(@value $record, $name $(, $value)?)))+
    };
    (@value $record:expr, $name:ident) => { $record.$name };
    (@value $record:expr, $name:ident, $value:expr) => { $value };
}

/// Appends the line of an event that command `seq` has caused.
pub fn write_event(json: &mut Json, seq: u64, event: &Event) {
    json.raw("{\"seq\": ").value(seq).raw(", \"event\": ");
    match event {
        Event::Accepted(e) => members!(
            json.value("Accepted"), e; order_id, cl_ord_id, price, quantity, session, instrument, account,
            side = Name(e.side), ord_type = Name(e.ord_type), time_in_force = Name(e.time_in_force)
        ),
        Event::Rejected(e) => {
            members!(json.value("Rejected"), e; cl_ord_id, session, template_id = e.template, reason = Name(e.reason))
        }
        Event::Filled(e) => filled(json, e),
        Event::Reduced(e) => members!(
            json.value("Reduced"), e; order_id, cl_ord_id, quantity, leaves, session, instrument,
            reason = Name(e.reason)
        ),
        Event::Cancelled(e) => members!(
            json.value("Cancelled"), e; order_id, cl_ord_id, quantity, session, instrument, reason = Name(e.reason)
        ),
        Event::Replaced(e) => members!(
            json.value("Replaced"), e; order_id, cl_ord_id, orig_cl_ord_id, price, quantity, leaves, session,
            instrument, priority_kept
        ),
        Event::MassCancelled(e) => {
            members!(json.value("MassCancelled"), e; affected, session, response = Name(e.response))
        }
        Event::InstrumentDefined(e) => members!(json.value("InstrumentDefined"), e; instrument, session),
        Event::AcceptedExtended(e) => accepted_extended(json, e),
        Event::Triggered(e) => members!(json.value("Triggered"), e; order_id, cl_ord_id, session, instrument),
        Event::Refreshed(e) => {
            members!(json.value("Refreshed"), e; order_id, cl_ord_id, shown, leaves, session, instrument)
        }
        Event::PhaseChanged(e) => members!(json.value("PhaseChanged"), e; instrument, phase = Name(e.phase), session),
        Event::Uncrossed(e) => members!(json.value("Uncrossed"), e; instrument, price, volume, session),
        Event::Administered(e) => members!(json.value("Administered"), e; template_id = e.template, id, session),
        Event::TradeBusted(e) => busted(json, e),
    }
    .raw("}\n");
}

fn filled<'a>(json: &'a mut Json, e: &Fill) -> &'a mut Json {
    let liquidity = if e.auction { Liquidity::Auction } else { Liquidity::Removed };
    members!(
        json.value("Filled"), e; own = e.taker, contra = (!e.is_reported()).then_some(e.maker), price, quantity,
        instrument, side = Name(e.taker_side), liquidity = Name(liquidity), trade_id
    );
    fees(json, e.fees, e.price, e.quantity)
}

fn accepted_extended<'a>(json: &'a mut Json, e: &AcceptedExtended) -> &'a mut Json {
    let attributes = &e.attributes;
    members!(
        json.value("AcceptedExtended"), e; order_id, cl_ord_id, price = e.price.get(), quantity, session, instrument,
        account, side = Name(e.side), ord_type = Name(e.ord_type), time_in_force = Name(e.time_in_force),
        stop_price = attributes.stop_price.get(), display_quantity = attributes.display_quantity.get(),
        minimum_quantity = attributes.minimum_quantity.get(), expire_time_ns = attributes.expire_time_ns.get(),
        self_trade_group = attributes.self_trade_group, post_only = attributes.instructions.get_post_only(),
        self_trade_prevention = Name(attributes.self_trade_prevention)
    )
}

fn busted<'a>(json: &'a mut Json, e: &TradeBusted) -> &'a mut Json {
    members!(
        json.value("TradeBusted"), e; trade_id, own = e.first, contra = (!e.is_reported()).then_some(e.second), price,
        quantity, instrument, side = Name(e.first_side)
    );
    fees(json, e.fees, e.price, e.quantity)
}

/// Appends both fees of a funded trade.
fn fees(json: &mut Json, terms: FillFees, price: i64, quantity: i64) -> &mut Json {
    for (key, party) in [(", \"fee\": ", Recipient::Owner), (", \"contra_fee\": ", Recipient::Maker)] {
        if let Some(fee) = terms.fee(party, price, quantity) {
            json.raw(key).value(fee);
        }
    }
    json
}

impl Value for Party {
    fn write(self, json: &mut Json) {
        members!(json.raw("{\"order_id\": ").value(self.order_id), self; cl_ord_id, leaves, session).raw("}");
    }
}

impl Value for BustedParty {
    fn write(self, json: &mut Json) {
        members!(json.raw("{\"order_id\": ").value(self.order_id), self; cl_ord_id, session).raw("}");
    }
}

impl Value for Instrument {
    fn write(self, json: &mut Json) {
        let symbol = String::from_utf8_lossy(&self.symbol);
        let symbol = symbol.trim_end_matches('\0');
        members!(json.raw("{\"id\": ").value(self.id), self; symbol = symbol, tick_size, lot_size).raw("}");
    }
}

/// An amount as a string, with all its asset's decimals.
impl Value for Amount {
    fn write(self, json: &mut Json) {
        let text = with_point(&self.units.unsigned_abs().to_string(), self.decimals.into());
        json.raw(if self.units < 0 { "\"-" } else { "\"" }).raw(&text).raw("\"");
    }
}

fn with_point(digits: &str, decimals: usize) -> String {
    let mut text = format!("{digits:0>width$}", width = decimals + 1);
    if decimals > 0 {
        text.insert(text.len() - decimals, '.');
    }
    text
}

/// A positive size as a string, in the notation of Python's `Decimal`: `0.01`, but `1E-8` and `5E+1`.
impl Value for Decimal {
    fn write(self, json: &mut Json) {
        let digits = self.mantissa.to_string();
        let magnitude = i32::from(self.exponent) + digits.len() as i32 - 1;
        let is_scientific = self.exponent > 0 || magnitude < -6;
        let decimals = if is_scientific { digits.len() - 1 } else { self.exponent.unsigned_abs().into() };
        let mut text = with_point(&digits, decimals);
        if is_scientific {
            text += &format!("E{magnitude:+}");
        }
        json.value(text.as_str());
    }
}
