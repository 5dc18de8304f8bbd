//! Position arithmetic: how a trade or a bust changes a position, and the position's cost by the average cost method.
//! Risk checks, the recorder, the HTTP gateway, the sinks and backtests all use it, so they agree.

use crate::protocol::command::{Decimal, Side};
use crate::protocol::rows::EventRow;
use messages::{filled_codec, trade_busted_codec};

/// Fixed-point scale of [`CostBasis::cost`]. A hundred million of the largest orders still fit in an `i128`.
pub const COST_SCALE: i128 = 1_000_000;

/// A tick size and a lot size.
pub type Sizes = [Decimal; 2];

/// Returns the lots that one side of a trade adds to its position: negative for a sale.
#[inline(always)]
pub fn signed_lots(side: Side, quantity: i64) -> i64 {
    if side == Side::Buy { quantity } else { -quantity }
}

/// Returns the lots that an event adds to the position of its `session`. A bust reverses its trade.
#[inline(always)]
pub fn position_change(event: &EventRow) -> i64 {
    match u16::from(event.kind) {
        filled_codec::SBE_TEMPLATE_ID => signed_lots(event.side.into(), event.quantity),
        trade_busted_codec::SBE_TEMPLATE_ID => -signed_lots(event.side.into(), event.quantity),
        _ => 0,
    }
}

/// A position and its cost. Its realized profit is `cost` less `paid`, so rounding never changes the sum of realized
/// and unrealized profit. The methods return `None` on overflow.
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
    /// Returns the position that one trade opens. `lots` is negative for a sale.
    pub fn of_trade(lots: i64, price: i64) -> Self {
        let paid = i128::from(lots) * i128::from(price);
        Self { lots: lots.into(), cost: paid.saturating_mul(COST_SCALE), paid }
    }

    /// Returns the position after a trade.
    pub fn after(self, trade: Self) -> Option<Self> {
        let lots = self.lots.checked_add(trade.lots)?;
        let cost = if self.lots.signum() * trade.lots.signum() >= 0 {
            self.cost.checked_add(trade.cost)?
        } else if lots.signum() == trade.lots.signum() {
            trade.cost_of(lots)?
        } else {
            self.cost.checked_add(self.cost_of(trade.lots)?)?
        };
        Some(Self { lots, cost, paid: self.paid.checked_add(trade.paid)? })
    }

    /// Returns the value of `lots` at the average price, rounded toward zero.
    fn cost_of(self, lots: i128) -> Option<i128> {
        let whole = self.cost.checked_div(self.lots)?.checked_mul(lots)?;
        whole.checked_add((self.cost % self.lots).checked_mul(lots)? / self.lots)
    }
}

/// A cost basis over all ids of an instrument.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SizedBasis {
    /// The units of `basis`: the largest tick and lot that divide those of every trade.
    pub sizes: Sizes,
    /// The position and its cost.
    pub basis: CostBasis,
}

impl SizedBasis {
    /// Returns the basis after a trade, or `None` on overflow.
    pub fn after(self, trade: Self) -> Option<Self> {
        let (tick, ticks) = common_unit([self.sizes[0], trade.sizes[0]])?;
        let (lot, lots) = common_unit([self.sizes[1], trade.sizes[1]])?;
        let converted = |basis: CostBasis, index: usize| {
            let value = |value: i128| value.checked_mul(ticks[index])?.checked_mul(lots[index]);
            let lots = basis.lots.checked_mul(lots[index])?;
            Some(CostBasis { lots, cost: value(basis.cost)?, paid: value(basis.paid)? })
        };
        Some(Self { sizes: [tick, lot], basis: converted(self.basis, 0)?.after(converted(trade.basis, 1)?)? })
    }
}

/// Returns the greatest common divisor of two sizes, and each size as a multiple of it.
fn common_unit([left, right]: [Decimal; 2]) -> Option<(Decimal, [i128; 2])> {
    if left == right {
        return Some((left, [1, 1]));
    }
    let exponent = left.exponent.min(right.exponent);
    let integer =
        |size: Decimal| 10_i128.checked_pow(size.exponent.abs_diff(exponent).into())?.checked_mul(size.mantissa.into());
    let integers = [integer(left)?, integer(right)?];
    let [mut unit, mut rest] = integers;
    while rest != 0 {
        (unit, rest) = (rest, unit % rest);
    }
    Some((Decimal { mantissa: unit.try_into().ok()?, exponent }, integers.map(|size| size / unit)))
}
