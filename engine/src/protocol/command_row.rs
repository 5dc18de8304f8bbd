//! Converts command rows to commands and to SBE messages.

use crate::protocol::command::PrefetchHint;
use crate::protocol::command::{
    CancelOrder, Command, MassCancel, NewOrder, OptionalSide, OrdType, ReduceOrder, ReplaceOrder, Side, TimeInForce,
};
use crate::protocol::decode::Rejection;
use crate::protocol::message::header;
use crate::protocol::order_body::encode_order_command;
use crate::protocol::rows::{ALL_INSTRUMENTS, CommandRow, NO_PRICE};
use messages::{
    cancel_order_codec, mass_cancel_codec, message_header_codec::ENCODED_LENGTH, new_order_codec, reduce_order_codec,
    replace_order_codec,
};
use std::hint::select_unpredictable;

impl CommandRow {
    /// Returns the row's prefetch hint.
    #[inline]
    pub fn prefetch_hint(&self) -> PrefetchHint {
        let is_new = u16::from(self.kind) == new_order_codec::SBE_TEMPLATE_ID;
        PrefetchHint {
            session: self.session,
            cl_ord_id: select_unpredictable(is_new, self.cl_ord_id, self.orig_cl_ord_id),
            terms: select_unpredictable(is_new, Some((self.instrument, Side::from(self.side), self.price)), None),
            account: self.account,
        }
    }

    /// Returns the command if it is a cancel.
    #[inline(always)]
    pub(crate) fn cancel(&self) -> Option<CancelOrder> {
        (u16::from(self.kind) == cancel_order_codec::SBE_TEMPLATE_ID)
            .then_some(CancelOrder { orig_cl_ord_id: self.orig_cl_ord_id })
    }

    /// Returns the command, or a rejection if the kind is unknown.
    #[inline(always)]
    pub fn command(&self) -> Result<Command, Rejection> {
        Ok(match u16::from(self.kind) {
            new_order_codec::SBE_TEMPLATE_ID => Command::New(NewOrder {
                cl_ord_id: self.cl_ord_id,
                price: (self.price != NO_PRICE).then_some(self.price),
                quantity: self.quantity,
                instrument: self.instrument,
                account: self.account,
                side: Side::from(self.side),
                ord_type: OrdType::from(self.ord_type),
                time_in_force: TimeInForce::from(self.time_in_force),
            }),
            cancel_order_codec::SBE_TEMPLATE_ID => Command::Cancel(CancelOrder { orig_cl_ord_id: self.orig_cl_ord_id }),
            reduce_order_codec::SBE_TEMPLATE_ID => {
                Command::Reduce(ReduceOrder { orig_cl_ord_id: self.orig_cl_ord_id, quantity: self.quantity })
            }
            replace_order_codec::SBE_TEMPLATE_ID => Command::Replace(ReplaceOrder {
                cl_ord_id: self.cl_ord_id,
                orig_cl_ord_id: self.orig_cl_ord_id,
                price: self.price,
                quantity: self.quantity,
            }),
            mass_cancel_codec::SBE_TEMPLATE_ID => Command::MassCancel(MassCancel {
                instrument: (self.instrument != ALL_INSTRUMENTS).then_some(self.instrument),
                side: OptionalSide::from(self.side),
                account: None,
            }),
            kind => return Err(Rejection::unknown(kind)),
        })
    }
}

/// Writes the row's SBE body, header included, to the front of `buffer` and returns its length. An unknown kind becomes
/// an empty message of that template, which the engine rejects.
///
/// # Panics
/// If `buffer` is shorter than the body; [`crate::limits::COMMAND_BODY_BYTES_MAX`] is always enough.
#[inline(always)]
pub fn encode_command(row: &CommandRow, buffer: &mut [u8]) -> usize {
    match row.command() {
        Ok(command) => encode_order_command(&command, buffer),
        Err(_) => {
            buffer[..ENCODED_LENGTH].copy_from_slice(&header(0, u16::from(row.kind)));
            ENCODED_LENGTH
        }
    }
}
