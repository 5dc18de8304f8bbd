//! Encodes public messages.

use crate::message::{Decimal, EventPosition, Indication, Message, Statistics};
use messages::Writer;
use messages::boolean::Boolean;
use messages::decimal_codec::DecimalEncoder;
use messages::market_flags::MarketFlags;

/// Encodes the fields that all messages start with, then the message's own.
macro_rules! public {
    ($codec:ident :: $encoder:ident, $buffer:expr, $position:expr, |$message:ident| $fields:expr) => {
        engine::message!($codec::$encoder, $buffer, |$message| {
            $message
                .seq($position.seq)
                .time($position.time_ns)
                .index($position.index)
                .instrument($position.instrument)
                .flags(MarketFlags($position.flags));
            $fields
        })
    };
}

/// Writes a message, SBE header included, to the front of `buffer` and returns its length.
///
/// # Panics
/// If `buffer` is too short; [`crate::limits::MESSAGE_BYTES_MAX`] is always enough.
#[inline]
pub fn encode(position: &EventPosition, message: &Message, buffer: &mut [u8]) -> usize {
    match *message {
        Message::OrderAdded { order_id, price, shown, side } => {
            public!(order_added_codec::OrderAddedEncoder, buffer, position, |encoder| encoder
                .order_id(order_id)
                .price(price)
                .shown_qty(shown)
                .side(side))
        }
        Message::OrderExecuted { order_id, trade_id, quantity, shown } => {
            public!(order_executed_codec::OrderExecutedEncoder, buffer, position, |encoder| encoder
                .order_id(order_id)
                .trade_id(trade_id)
                .last_qty(quantity)
                .shown_qty(shown))
        }
        Message::OrderReduced { order_id, shown } => {
            public!(order_reduced_codec::OrderReducedEncoder, buffer, position, |encoder| encoder
                .order_id(order_id)
                .shown_qty(shown))
        }
        Message::OrderReplaced { order_id, price, shown, priority_kept } => {
            public!(order_replaced_codec::OrderReplacedEncoder, buffer, position, |encoder| encoder
                .order_id(order_id)
                .price(price)
                .shown_qty(shown)
                .priority_kept(boolean(priority_kept)))
        }
        Message::OrderRefreshed { order_id, price, shown, side, priority_kept } => {
            public!(order_refreshed_codec::OrderRefreshedEncoder, buffer, position, |encoder| encoder
                .order_id(order_id)
                .price(price)
                .shown_qty(shown)
                .side(side)
                .priority_kept(boolean(priority_kept)))
        }
        Message::OrderDeleted { order_id } => {
            public!(order_deleted_codec::OrderDeletedEncoder, buffer, position, |encoder| encoder.order_id(order_id))
        }
        Message::LevelChanged { price, quantity, orders, side } => {
            public!(level_changed_codec::LevelChangedEncoder, buffer, position, |encoder| encoder
                .price(price)
                .quantity(quantity)
                .orders(orders)
                .side(side))
        }
        _ => encode_instrument(position, message, buffer),
    }
}

/// Encodes the messages that concern an instrument and not an order.
fn encode_instrument(position: &EventPosition, message: &Message, buffer: &mut [u8]) -> usize {
    match *message {
        Message::InstrumentListed { symbol, tick_size, lot_size } => {
            public!(instrument_listed_codec::InstrumentListedEncoder, buffer, position, |encoder| {
                encoder.symbol(&symbol);
                let encoder = decimal(encoder.tick_size_encoder(), tick_size);
                decimal(encoder.lot_size_encoder(), lot_size)
            })
        }
        Message::Traded { trade_id, price, quantity, aggressor } => {
            public!(traded_codec::TradedEncoder, buffer, position, |encoder| encoder
                .trade_id(trade_id)
                .price(price)
                .quantity(quantity)
                .aggressor(aggressor))
        }
        Message::TradeBroken { trade_id, price, quantity } => {
            public!(trade_broken_codec::TradeBrokenEncoder, buffer, position, |encoder| encoder
                .trade_id(trade_id)
                .price(price)
                .quantity(quantity))
        }
        Message::MarketPhase { phase } => {
            public!(market_phase_codec::MarketPhaseEncoder, buffer, position, |encoder| encoder.phase(phase))
        }
        Message::AuctionResult { price, volume } => {
            public!(auction_result_codec::AuctionResultEncoder, buffer, position, |encoder| encoder
                .price(price)
                .volume(volume))
        }
        Message::Indicative(indication) => {
            let Indication { volume, surplus, .. } =
                indication.unwrap_or(Indication { price: 0, volume: 0, surplus: 0 });
            public!(indicative_codec::IndicativeEncoder, buffer, position, |encoder| encoder
                .price_opt(indication.map(|indication| indication.price))
                .volume(volume)
                .surplus(surplus))
        }
        Message::Statistics(Statistics { open, high, low, last, volume, trades }) => {
            public!(statistics_codec::StatisticsEncoder, buffer, position, |encoder| encoder
                .open_opt(open)
                .high_opt(high)
                .low_opt(low)
                .last_opt(last)
                .volume(volume)
                .trades(trades))
        }
        _ => unreachable!("encode handles the order messages"),
    }
}

fn boolean(value: bool) -> Boolean {
    if value { Boolean::True } else { Boolean::False }
}

fn decimal<'a, P: Writer<'a> + Default>(mut encoder: DecimalEncoder<P>, value: Decimal) -> P {
    encoder.mantissa(value.mantissa).exponent(value.exponent);
    encoder.parent().expect("a composite is inside a message")
}
