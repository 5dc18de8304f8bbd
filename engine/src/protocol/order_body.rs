//! Encodes order commands and trade reports as a client sends them.

use crate::message;
use crate::protocol::command::{Command, ExtendedOrder, ExtendedReplace, OrderRef};

/// Writes the command's SBE body, header included, to the front of `buffer` and returns its length.
///
/// # Panics
/// If the command is neither an order command nor a report, or if `buffer` is shorter than the body;
/// [`crate::limits::COMMAND_BODY_BYTES_MAX`] is always enough.
#[inline(always)]
pub fn encode_order_command(command: &Command, buffer: &mut [u8]) -> usize {
    match command {
        Command::New(order) => message!(new_order_codec::NewOrderEncoder, buffer, |message| {
            message.cl_ord_id(order.cl_ord_id).price_opt(order.price).order_qty(order.quantity);
            message.instrument(order.instrument).account(order.account).side(order.side);
            message.ord_type(order.ord_type).time_in_force(order.time_in_force)
        }),
        Command::NewExtended(extended) => encode_extended(extended, buffer),
        Command::Cancel(cancel) => message!(cancel_order_codec::CancelOrderEncoder, buffer, |message| {
            message.orig_cl_ord_id(cancel.orig_cl_ord_id)
        }),
        Command::Reduce(reduce) => message!(reduce_order_codec::ReduceOrderEncoder, buffer, |message| {
            message.orig_cl_ord_id(reduce.orig_cl_ord_id).reduce_qty(reduce.quantity)
        }),
        Command::Replace(replace) => message!(replace_order_codec::ReplaceOrderEncoder, buffer, |message| {
            message.cl_ord_id(replace.cl_ord_id).orig_cl_ord_id(replace.orig_cl_ord_id);
            message.price(replace.price).order_qty(replace.quantity)
        }),
        Command::MassCancel(cancel) => message!(mass_cancel_codec::MassCancelEncoder, buffer, |message| {
            message.instrument_opt(cancel.instrument).side(cancel.side).account_opt(cancel.account)
        }),
        Command::CancelExtended(order) => encode_cancel_extended(order, buffer),
        Command::ReplaceExtended(replace) => encode_replace_extended(replace, buffer),
        Command::ReportTrade(report) => message!(report_trade_codec::ReportTradeEncoder, buffer, |message| {
            message.last_px(report.price).last_qty(report.quantity).instrument(report.instrument);
            message.aggressor(report.aggressor).kind(report.kind).price_offset(report.price_offset)
        }),
        Command::ReportExecution(reduce) => {
            message!(report_execution_codec::ReportExecutionEncoder, buffer, |message| {
                message.orig_cl_ord_id(reduce.orig_cl_ord_id).quantity(reduce.quantity)
            })
        }
        Command::SetLastPrice(set) => message!(set_last_price_codec::SetLastPriceEncoder, buffer, |message| {
            message.last_px(set.price).uncross_qty(set.uncross_quantity).instrument(set.instrument)
        }),
        Command::ReportAggressor(order) => {
            message!(report_aggressor_codec::ReportAggressorEncoder, buffer, |message| {
                message.cl_ord_id(order.cl_ord_id).price(order.price).order_qty(order.quantity);
                message.instrument(order.instrument).side(order.side).self_trade_prevention(order.self_trade_prevention)
            })
        }
        _ => unreachable!("not an order command"),
    }
}

fn encode_extended(extended: &ExtendedOrder, buffer: &mut [u8]) -> usize {
    let ExtendedOrder { order, attributes } = extended;
    message!(new_order_extended_codec::NewOrderExtendedEncoder, buffer, |message| {
        message.cl_ord_id(order.cl_ord_id).price_opt(order.price).order_qty(order.quantity);
        message.stop_px_opt(attributes.stop_price.get()).display_qty_opt(attributes.display_quantity.get());
        message.min_qty_opt(attributes.minimum_quantity.get()).expire_time_opt(attributes.expire_time_ns.get());
        message.instrument(order.instrument).account(order.account).self_trade_group(attributes.self_trade_group);
        message.side(order.side).ord_type(order.ord_type).time_in_force(order.time_in_force);
        message.instructions(attributes.instructions);
        message.self_trade_prevention(attributes.self_trade_prevention)
    })
}

fn encode_cancel_extended(order: &OrderRef, buffer: &mut [u8]) -> usize {
    message!(cancel_order_extended_codec::CancelOrderExtendedEncoder, buffer, |message| {
        message.order_id(order.order_id).orig_cl_ord_id(order.orig_cl_ord_id);
        message.instrument_opt(order.instrument).side(order.side)
    })
}

fn encode_replace_extended(replace: &ExtendedReplace, buffer: &mut [u8]) -> usize {
    let ExtendedReplace { order, expected, .. } = replace;
    message!(replace_order_extended_codec::ReplaceOrderExtendedEncoder, buffer, |message| {
        message.order_id(order.order_id).orig_cl_ord_id(order.orig_cl_ord_id).cl_ord_id(replace.cl_ord_id);
        message.instrument_opt(order.instrument).side(order.side);
        message.price_opt(replace.price.get()).stop_px_opt(replace.stop_price.get());
        message.order_qty_opt(replace.quantity.get());
        message.display_qty_opt(expected.display_quantity.get()).expire_time_opt(expected.expire_time_ns.get());
        message.account_opt(expected.account.get()).self_trade_group_opt(expected.self_trade_group.get());
        message.ord_type_opt(expected.ord_type.map(u8::from)).time_in_force_opt(expected.time_in_force.map(u8::from));
        message.instructions_opt(expected.instructions.map(|instructions| instructions.0));
        message.self_trade_prevention_opt(expected.self_trade_prevention.map(u8::from))
    })
}
