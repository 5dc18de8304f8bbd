//! The cost of a position by the average cost method, from which its average price and realized profit follow.

use crate::encoding::{Decoder, Encoder};
use crate::lineages::Sizes;
use engine::command::Decimal;

/// Fixed-point scale of [`CostBasis::cost`]. A hundred million of the largest orders still fit in an `i128`.
pub const COST_SCALE: i128 = 1_000_000;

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
    pub(crate) fn of_trade(lots: i64, price: i64) -> Self {
        let paid = i128::from(lots) * i128::from(price);
        Self { lots: lots.into(), cost: paid.saturating_mul(COST_SCALE), paid }
    }

    /// Returns the position after a trade.
    pub(crate) fn after(self, trade: Self) -> Option<Self> {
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

    pub(crate) fn write(&self, out: &mut Encoder) {
        [self.lots, self.cost, self.paid].into_iter().for_each(|value| out.signed(value));
    }

    pub(crate) fn read(input: &mut Decoder) -> Option<Self> {
        Some(Self { lots: input.signed()?, cost: input.signed()?, paid: input.signed()? })
    }
}

/// A cost basis over all ids of an instrument.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Holding {
    /// The units of `basis`: the largest tick and lot that divide those of every trade.
    pub sizes: Sizes,
    /// The position and its cost.
    pub basis: CostBasis,
}

impl Holding {
    /// Returns the holding after a trade, or `None` on overflow.
    pub(crate) fn after(self, trade: Self) -> Option<Self> {
        let (tick, ticks) = common_unit([self.sizes[0], trade.sizes[0]])?;
        let (lot, lots) = common_unit([self.sizes[1], trade.sizes[1]])?;
        let converted = |basis: CostBasis, index: usize| {
            let value = |value: i128| value.checked_mul(ticks[index])?.checked_mul(lots[index]);
            let lots = basis.lots.checked_mul(lots[index])?;
            Some(CostBasis { lots, cost: value(basis.cost)?, paid: value(basis.paid)? })
        };
        Some(Self { sizes: [tick, lot], basis: converted(self.basis, 0)?.after(converted(trade.basis, 1)?)? })
    }

    pub(crate) fn write(&self, out: &mut Encoder) {
        for size in self.sizes {
            out.signed(size.mantissa);
            out.signed(size.exponent);
        }
        self.basis.write(out);
    }

    pub(crate) fn read(input: &mut Decoder) -> Option<Self> {
        let mut size = || Some(Decimal { mantissa: input.signed().filter(|it| *it > 0)?, exponent: input.signed()? });
        Some(Self { sizes: [size()?, size()?], basis: CostBasis::read(input)? })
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
