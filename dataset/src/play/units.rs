//! Converts recorded orders and trades to the tick and lot sizes of the venue that repeats them.

use engine::command::{
    Attributes, ExtendedOrder, NewOrder, Optional, OptionalSide, ReportTrade, Side, TimeInForce, TradingPhase,
};
use engine::event::Fill;

/// A recorded instrument's counterpart in the venue that repeats it.
#[derive(Clone, Copy, Debug)]
pub struct Target {
    /// Its instrument id.
    pub instrument: u32,
    /// Its phase, if that is known.
    pub phase: TradingPhase,
    /// Its ticks per recorded tick, as numerator and denominator.
    pub ticks: (i64, i64),
    /// Its lots per recorded lot, as numerator and denominator.
    pub lots: (i64, i64),
}

impl Target {
    /// Converts a price, unless it falls between ticks.
    pub(super) fn price(&self, ticks: i64) -> Option<i64> {
        scaled(ticks, self.ticks)
    }

    /// Converts a quantity, unless it is not a whole number of lots.
    pub(super) fn quantity(&self, lots: i64) -> Option<i64> {
        scaled(lots, self.lots)
    }

    /// Converts an order, and removes its stop price, its expire time and its self-trade prevention.
    pub(super) fn order(&self, order: NewOrder, attributes: Attributes) -> Option<ExtendedOrder> {
        let optional = |value: Option<i64>, ratio| value.map_or(Some(None), |value| scaled(value, ratio).map(Some));
        let part =
            |lots: Optional| optional(lots.get().map(|lots| lots.min(order.quantity)), self.lots).map(Optional::from);
        let attributes = Attributes {
            display_quantity: part(attributes.display_quantity)?,
            minimum_quantity: part(attributes.minimum_quantity)?,
            instructions: attributes.instructions,
            ..Attributes::NONE
        };
        let time_in_force = match order.time_in_force {
            TimeInForce::Day | TimeInForce::GoodTillDate | TimeInForce::AtTheOpening | TimeInForce::AtTheClose => {
                TimeInForce::GoodTillCancel
            }
            other => other,
        };
        let (price, quantity) = (optional(order.price, self.ticks)?, self.quantity(order.quantity)?);
        let order = NewOrder { price, quantity, instrument: self.instrument, time_in_force, ..order };
        Some(ExtendedOrder { order, attributes })
    }

    /// Converts a trade to its report.
    pub(super) fn report(&self, fill: &Fill) -> Option<ReportTrade> {
        let hundredths = self.price(100 * fill.price + i64::from(fill.price_offset))?;
        let price = hundredths.checked_add(if fill.price_offset > 0 { 49 } else { 50 })? / 100; // keeps a tie's direction
        let aggressor = match fill.taker_side {
            _ if fill.auction => OptionalSide::Both,
            Side::Buy => OptionalSide::Buy,
            _ => OptionalSide::Sell,
        };
        let (quantity, price_offset) = (self.quantity(fill.quantity)?, (hundredths - 100 * price) as i8);
        Some(ReportTrade { instrument: self.instrument, price, quantity, aggressor, kind: fill.kind, price_offset })
    }
}

/// Multiplies by a fraction. Returns `None` unless the result is a whole number.
fn scaled(value: i64, (numerator, denominator): (i64, i64)) -> Option<i64> {
    let product = value.checked_mul(numerator)?;
    (product.checked_rem(denominator)? == 0).then(|| product / denominator)
}
