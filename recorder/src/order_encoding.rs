//! The encoding of an order's state.

use crate::encoding::{Decoder, Encoder};
use engine::command::{ExecInst, Optional};
use engine::order_state::{Order, State};

/// The states, by their encoded value.
const STATES: [State; 6] =
    [State::Live, State::Filled, State::DoneForDay, State::Cancelled, State::Expired, State::Rejected];

/// Writes every field.
pub fn write_order(order: &Order, out: &mut Encoder) {
    out.unsigned(order.order_id);
    out.unsigned(order.cl_ord_id);
    [order.instrument, order.account, order.self_trade_group].into_iter().for_each(|id| out.unsigned(id));
    let state = STATES.iter().position(|state| *state == order.state).unwrap_or_default() as u8;
    let (instructions, prevention) = (order.instructions.0, order.self_trade_prevention as u8);
    out.0.extend([order.side, order.ord_type, order.time_in_force, state, order.reason as u8]);
    out.0.extend([instructions, prevention]);
    let terms = [order.price, order.stop_price, order.display_quantity, order.minimum_quantity, order.expire_ns];
    let flags = terms.iter().map(|term| !term.is_none()).chain([order.is_replaced, order.is_untriggered]);
    out.0.push(flags.enumerate().map(|(bit, is_set)| u8::from(is_set) << bit).sum());
    terms.into_iter().filter_map(Optional::get).for_each(|term| out.signed(term));
    [order.quantity, order.leaves, order.traded, order.busted].into_iter().for_each(|lots| out.signed(lots));
    out.signed(order.value);
}

/// Reads what [`write_order`] wrote.
pub fn read_order(input: &mut Decoder) -> Option<Order> {
    let (order_id, cl_ord_id) = (input.unsigned()?, input.unsigned()?);
    let (instrument, account, self_trade_group) = (input.unsigned()?, input.unsigned()?, input.unsigned()?);
    let [side, ord_type, time_in_force, state, reason, instructions, prevention, flags] =
        input.0.split_off(..8)?.try_into().ok()?;
    let is_set = |bit: u8| flags >> bit & 1 == 1;
    let mut term = |bit| Some(Optional::from(if is_set(bit) { Some(input.signed()?) } else { None }));
    Some(Order {
        id: (),
        order_id,
        cl_ord_id,
        instrument,
        account,
        self_trade_group,
        side,
        ord_type,
        time_in_force,
        state: *STATES.get(usize::from(state))?,
        reason: reason.into(),
        instructions: ExecInst(instructions),
        self_trade_prevention: prevention.into(),
        price: term(0)?,
        stop_price: term(1)?,
        display_quantity: term(2)?,
        minimum_quantity: term(3)?,
        expire_ns: term(4)?,
        is_replaced: is_set(5),
        is_untriggered: is_set(6),
        quantity: input.signed()?,
        leaves: input.signed()?,
        traded: input.signed()?,
        busted: input.signed()?,
        value: input.signed()?,
    })
}
