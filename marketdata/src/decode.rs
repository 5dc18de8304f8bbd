//! Decodes public messages. The generated decoders trust lengths, so those are checked first.

use crate::message::{Decimal, EventPosition, Indication, Message, Side, Statistics};
use messages::boolean::Boolean;
use messages::message_header_codec::ENCODED_LENGTH;
use messages::trading_phase::TradingPhase;
use messages::*;

/// A message whose length has been checked.
struct Fields<'a> {
    bytes: ReadBuf<'a>,
    block: u16,
    version: u16,
}

macro_rules! wrap {
    ($codec:ident :: $decoder:ident, $fields:expr) => {
        $codec::$decoder::default().wrap($fields.bytes, 0, $fields.block, $fields.version)
    };
}

/// Reads the fields that all messages start with. Any decoder will do, so callers use that of the shortest message.
macro_rules! position {
    ($message:expr) => {
        EventPosition {
            seq: $message.seq(),
            time_ns: $message.time(),
            index: $message.index(),
            instrument: $message.instrument(),
            flags: $message.flags().0,
        }
    };
}

/// Decodes the message at the front of `bytes` and returns it with its length, or `None` if it is unknown or invalid. A
/// longer block is from a newer schema, whose leading fields are the same.
#[inline]
pub fn decode(bytes: &[u8]) -> Option<(EventPosition, Message, usize)> {
    let header = ReadBuf::new(bytes.get(..ENCODED_LENGTH)?);
    let (block, template) = (header.get_u16_at(0), header.get_u16_at(2));
    let (schema, version) = (header.get_u16_at(4), header.get_u16_at(6));
    let length = ENCODED_LENGTH + usize::from(block);
    let fields = bytes.get(ENCODED_LENGTH..length)?;
    if schema != SBE_SCHEMA_ID || block < block_length(template)? {
        return None;
    }
    let fields = Fields { bytes: ReadBuf::new(fields), block, version };
    let position = position!(wrap!(order_deleted_codec::OrderDeletedDecoder, fields));
    let is_order = (order_added_codec::SBE_TEMPLATE_ID..=level_changed_codec::SBE_TEMPLATE_ID).contains(&template);
    let message = if is_order { fields.order(template) } else { fields.instrument(template) }?;
    Some((position, message, length))
}

/// Decodes a packet body into `messages`. Returns true if it consists of exactly `count` valid messages.
pub fn decode_all(count: u16, body: &[u8], messages: &mut Vec<(EventPosition, Message)>) -> bool {
    messages.clear();
    let mut read = 0;
    while let Some((position, message, length)) = decode(&body[read..]) {
        messages.push((position, message));
        read += length;
    }
    messages.len() == usize::from(count) && read == body.len()
}

/// Iterates over a packet body that [`decode_all`] has validated.
pub fn messages_of(body: &[u8]) -> impl Iterator<Item = (EventPosition, Message)> + '_ {
    let mut rest = body;
    std::iter::from_fn(move || {
        let (position, message, length) = decode(rest)?;
        rest = &rest[length..];
        Some((position, message))
    })
}

fn block_length(template: u16) -> Option<u16> {
    macro_rules! match_template {
        ($($codec:ident),*) => {
            match template {
                $($codec::SBE_TEMPLATE_ID => Some($codec::SBE_BLOCK_LENGTH),)*
                _ => None,
            }
        };
    }
    match_template!(
        instrument_listed_codec,
        order_added_codec,
        order_executed_codec,
        order_reduced_codec,
        order_replaced_codec,
        order_refreshed_codec,
        order_deleted_codec,
        level_changed_codec,
        traded_codec,
        trade_broken_codec,
        market_phase_codec,
        auction_result_codec,
        indicative_codec,
        statistics_codec
    )
}

impl Fields<'_> {
    /// Decodes a message about an order or a level.
    #[inline]
    fn order(&self, template: u16) -> Option<Message> {
        Some(match template {
            order_added_codec::SBE_TEMPLATE_ID => {
                let decoder = wrap!(order_added_codec::OrderAddedDecoder, self);
                let (order_id, price, shown) = (decoder.order_id(), decoder.price(), decoder.shown_qty());
                Message::OrderAdded { order_id, price, shown, side: side(decoder.side())? }
            }
            order_executed_codec::SBE_TEMPLATE_ID => {
                let decoder = wrap!(order_executed_codec::OrderExecutedDecoder, self);
                let (order_id, trade_id) = (decoder.order_id(), decoder.trade_id());
                Message::OrderExecuted { order_id, trade_id, quantity: decoder.last_qty(), shown: decoder.shown_qty() }
            }
            order_reduced_codec::SBE_TEMPLATE_ID => {
                let decoder = wrap!(order_reduced_codec::OrderReducedDecoder, self);
                Message::OrderReduced { order_id: decoder.order_id(), shown: decoder.shown_qty() }
            }
            order_replaced_codec::SBE_TEMPLATE_ID => {
                let decoder = wrap!(order_replaced_codec::OrderReplacedDecoder, self);
                let (order_id, price, shown) = (decoder.order_id(), decoder.price(), decoder.shown_qty());
                Message::OrderReplaced {
                    order_id,
                    price,
                    shown,
                    priority_kept: decoder.priority_kept() == Boolean::True,
                }
            }
            order_refreshed_codec::SBE_TEMPLATE_ID => {
                let decoder = wrap!(order_refreshed_codec::OrderRefreshedDecoder, self);
                let (order_id, price, shown) = (decoder.order_id(), decoder.price(), decoder.shown_qty());
                let (side, priority_kept) = (side(decoder.side())?, decoder.priority_kept() == Boolean::True);
                Message::OrderRefreshed { order_id, price, shown, side, priority_kept }
            }
            order_deleted_codec::SBE_TEMPLATE_ID => {
                Message::OrderDeleted { order_id: wrap!(order_deleted_codec::OrderDeletedDecoder, self).order_id() }
            }
            level_changed_codec::SBE_TEMPLATE_ID => {
                let decoder = wrap!(level_changed_codec::LevelChangedDecoder, self);
                let (price, quantity, orders) = (decoder.price(), decoder.quantity(), decoder.orders());
                Message::LevelChanged { price, quantity, orders, side: side(decoder.side())? }
            }
            _ => return None,
        })
    }

    /// Decodes a message about the instrument: its listing, trades, phase, auction or statistics.
    fn instrument(&self, template: u16) -> Option<Message> {
        Some(match template {
            instrument_listed_codec::SBE_TEMPLATE_ID => self.listed()?,
            traded_codec::SBE_TEMPLATE_ID => {
                let decoder = wrap!(traded_codec::TradedDecoder, self);
                let (trade_id, price, quantity) = (decoder.trade_id(), decoder.price(), decoder.quantity());
                Message::Traded { trade_id, price, quantity, aggressor: decoder.aggressor() }
            }
            trade_broken_codec::SBE_TEMPLATE_ID => {
                let decoder = wrap!(trade_broken_codec::TradeBrokenDecoder, self);
                Message::TradeBroken {
                    trade_id: decoder.trade_id(),
                    price: decoder.price(),
                    quantity: decoder.quantity(),
                }
            }
            market_phase_codec::SBE_TEMPLATE_ID => {
                let phase = wrap!(market_phase_codec::MarketPhaseDecoder, self).phase();
                (phase != TradingPhase::NullVal).then_some(Message::MarketPhase { phase })?
            }
            auction_result_codec::SBE_TEMPLATE_ID => {
                let decoder = wrap!(auction_result_codec::AuctionResultDecoder, self);
                Message::AuctionResult { price: decoder.price(), volume: decoder.volume() }
            }
            indicative_codec::SBE_TEMPLATE_ID => {
                let decoder = wrap!(indicative_codec::IndicativeDecoder, self);
                let (volume, surplus) = (decoder.volume(), decoder.surplus());
                Message::Indicative(decoder.price().map(|price| Indication { price, volume, surplus }))
            }
            _ => {
                let decoder = wrap!(statistics_codec::StatisticsDecoder, self);
                let (open, high, low, last) = (decoder.open(), decoder.high(), decoder.low(), decoder.last());
                Message::Statistics(Statistics {
                    open,
                    high,
                    low,
                    last,
                    volume: decoder.volume(),
                    trades: decoder.trades(),
                })
            }
        })
    }

    fn listed(&self) -> Option<Message> {
        let decoder = wrap!(instrument_listed_codec::InstrumentListedDecoder, self);
        let symbol = decoder.symbol();
        let mut tick = decoder.tick_size_decoder();
        let tick_size = Decimal { mantissa: tick.mantissa(), exponent: tick.exponent() };
        let lot = tick.parent().ok()?.lot_size_decoder();
        let lot_size = Decimal { mantissa: lot.mantissa(), exponent: lot.exponent() };
        Some(Message::InstrumentListed { symbol, tick_size, lot_size })
    }
}

fn side(side: Side) -> Option<Side> {
    (side != Side::NullVal).then_some(side)
}
