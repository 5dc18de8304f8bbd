//! The fast-path form of the most common order. The type's invariants let the compiler eliminate most validation.

use crate::limits::{PRICE_MAX_TICKS, QUANTITY_MAX_LOTS};
use crate::protocol::command::{NewOrder, OrdType, Side, TimeInForce};
use crate::protocol::command_fields::Fields;
use crate::protocol::message::current;
use crate::protocol::rows::{CommandRow, NO_PRICE};
use messages::new_order_codec;

const NEW_ORDER: u8 = new_order_codec::SBE_TEMPLATE_ID as u8;
/// Offset of side, order type and time in force in the message. Checking the raw bytes avoids the decoder's enum
/// conversions.
const SIDE_AT: usize = 40;

/// Packs four one-byte fields into a word, so that one comparison checks them all.
const fn pack(kind: u8, side: u8, ord_type: u8, time_in_force: u8) -> u32 {
    u32::from_le_bytes([kind, side, ord_type, time_in_force])
}

/// The packed fields of a good-till-cancel limit buy.
const BUY: u32 = pack(NEW_ORDER, Side::Buy as u8, OrdType::Limit as u8, TimeInForce::GoodTillCancel as u8);
/// Differences from `BUY` for a sell and for an immediate-or-cancel order.
const SELL_BIT: u32 = pack(0, Side::Sell as u8 - Side::Buy as u8, 0, 0);
const IOC_BIT: u32 = pack(0, 0, 0, TimeInForce::ImmediateOrCancel as u8 - TimeInForce::GoodTillCancel as u8);
const _: () = assert!(SELL_BIT.is_power_of_two() && IOC_BIT.is_power_of_two(), "a mask lets no other value pass");

/// A valid limit order that is good-till-cancel or immediate-or-cancel.
#[derive(Clone, Copy, Debug)]
pub struct LimitOrder {
    cl_ord_id: u64,
    pub price: i64,
    quantity: i64,
    instrument: u32,
    account: u32,
    is_sell: bool,
    pub is_immediate: bool,
}

impl LimitOrder {
    /// Converts a row, if it qualifies for the fast path.
    #[inline(always)]
    pub fn of_row(row: &CommandRow) -> Option<Self> {
        let CommandRow { cl_ord_id, price, quantity, instrument, account, .. } = *row;
        let difference = pack(row.kind, row.side, row.ord_type, row.time_in_force).wrapping_sub(BUY);
        let (is_sell, is_immediate) = (difference & SELL_BIT != 0, difference & IOC_BIT != 0);
        let qualifies = difference & !(SELL_BIT | IOC_BIT) == 0
            && (1..=PRICE_MAX_TICKS).contains(&price)
            && (1..=QUANTITY_MAX_LOTS).contains(&quantity)
            && cl_ord_id != 0;
        qualifies.then_some(Self { cl_ord_id, price, quantity, instrument, account, is_sell, is_immediate })
    }

    /// Converts a new order, if it qualifies for the fast path.
    #[inline(always)]
    pub fn of(order: &NewOrder) -> Option<Self> {
        Self::with_values(order, [order.side as u8, order.ord_type as u8, order.time_in_force as u8])
    }

    /// Decodes `body`, if it qualifies for the fast path and has the block length of the current schema.
    #[inline(always)]
    pub fn of_body(body: &[u8]) -> Option<Self> {
        let message = current(body, new_order_codec::SBE_BLOCK_LENGTH, new_order_codec::SBE_TEMPLATE_ID)?;
        Self::with_values(&Fields::current(message).new_order(), *message[SIDE_AT..].first_chunk()?)
    }

    #[inline(always)]
    fn with_values(order: &NewOrder, [side, ord_type, time_in_force]: [u8; 3]) -> Option<Self> {
        Self::of_row(&CommandRow {
            kind: NEW_ORDER,
            side,
            ord_type,
            time_in_force,
            instrument: order.instrument,
            account: order.account,
            cl_ord_id: order.cl_ord_id,
            price: order.price.unwrap_or(NO_PRICE),
            quantity: order.quantity,
            ..CommandRow::default()
        })
    }

    /// Converts back to the general form.
    #[inline(always)]
    pub fn as_new_order(&self) -> NewOrder {
        let Self { cl_ord_id, price, quantity, instrument, account, is_sell, is_immediate } = *self;
        let side = if is_sell { Side::Sell } else { Side::Buy };
        let time_in_force = if is_immediate { TimeInForce::ImmediateOrCancel } else { TimeInForce::GoodTillCancel };
        NewOrder {
            cl_ord_id,
            price: Some(price),
            quantity,
            instrument,
            account,
            side,
            ord_type: OrdType::Limit,
            time_in_force,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::COMMAND_BODY_BYTES_MAX;
    use crate::protocol::command::Command;
    use crate::protocol::rows::encode_command;

    #[test]
    fn only_gtc_and_ioc_limit_orders_take_the_fast_path() {
        let values = || (0..6).chain([0x7f, 0x80, 0x81, 0xff]);
        let valid_row = CommandRow { kind: NEW_ORDER, cl_ord_id: 1, price: 2, quantity: 3, ..CommandRow::default() };
        let mut body = [0; COMMAND_BODY_BYTES_MAX];
        encode_command(&valid_row, &mut body);
        for [side, ord_type, time_in_force] in
            values().flat_map(|side| values().flat_map(move |kind| values().map(move |tif| [side, kind, tif])))
        {
            let row = CommandRow { side, ord_type, time_in_force, ..valid_row };
            let Ok(Command::New(order)) = row.command() else { panic!("expected a new order") };
            let fast_path = [TimeInForce::GoodTillCancel, TimeInForce::ImmediateOrCancel];
            let qualifies = order.side != Side::NullVal
                && order.ord_type == OrdType::Limit
                && fast_path.contains(&order.time_in_force);
            body[SIDE_AT..][..3].copy_from_slice(&[side, ord_type, time_in_force]);
            for converted in [LimitOrder::of_row(&row), LimitOrder::of(&order), LimitOrder::of_body(&body)] {
                assert_eq!(converted.map(|converted| converted.as_new_order()), qualifies.then_some(order), "{row:?}");
            }
            assert!([9, 11, 12].iter().all(|&kind| LimitOrder::of_row(&CommandRow { kind, ..row }).is_none()));
        }
    }
}
