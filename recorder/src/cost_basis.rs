//! The cost of a position by the average cost method, from which its average price and realized profit follow.

use crate::encoding::{Decoder, Encoder};
use engine::command::Side;
use engine::rows::EventRow;
use messages::filled_codec;

/// Fixed-point scale of [`CostBasis::cost`]. A hundred million of the largest orders still fit in an `i128`.
pub const COST_SCALE: i128 = 1_000_000;

/// A session's position and cost basis in one instrument. Its realized profit is `cost` less `paid`, so rounding never
/// changes the sum of realized and unrealized profit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CostBasis {
    /// Lots bought less lots sold.
    pub lots: i128,
    /// The value of `lots` at their average price, in ticks × lots × [`COST_SCALE`].
    pub cost: i128,
    /// Value bought less value sold, in ticks × lots.
    pub paid: i128,
}

impl CostBasis {
    /// Applies a fill, or a bust as the opposite trade at the same price.
    pub fn apply(&mut self, event: &EventRow) {
        let is_fill = u16::from(event.kind) == filled_codec::SBE_TEMPLATE_ID;
        let (price, quantity) = (i128::from(event.price), i128::from(event.quantity));
        let sign = if (event.side == Side::Buy as u8) == is_fill { 1 } else { -1 };
        let held = self.lots.saturating_abs();
        let closed = if self.lots.signum() == -sign { quantity.min(held) } else { 0 };
        if closed > 0 {
            self.cost -= self.cost / held * closed + (self.cost % held).saturating_mul(closed) / held;
        }
        self.cost = self.cost.saturating_add((sign * (quantity - closed) * price).saturating_mul(COST_SCALE));
        self.paid = self.paid.saturating_add(sign * quantity * price);
        self.lots = self.lots.saturating_add(sign * quantity);
    }

    pub(crate) fn write(&self, out: &mut Encoder) {
        [self.lots, self.cost, self.paid].into_iter().for_each(|value| out.signed(value));
    }

    pub(crate) fn read(input: &mut Decoder) -> Option<Self> {
        Some(Self { lots: input.signed()?, cost: input.signed()?, paid: input.signed()? })
    }
}
