//! Simulated matching, for the checks that precede execution: fill-or-kill, minimum quantity, post-only and the
//! value of a market order.

use crate::book::books::Books;
use crate::book::ladder::opposite;
use crate::book::taker::Taker;
use crate::collections::NONE;
use crate::protocol::command::SelfTradePrevention;

/// The simulated result at one price level.
#[derive(Default)]
struct LevelResult {
    traded: i64,
    /// Lots decremented by self-trade prevention.
    decremented: i64,
    /// True if self-trade prevention would cancel the taker here.
    is_cancelled: bool,
}

impl Books {
    /// Returns true if the taker would execute at least `quantity`.
    pub fn would_trade(&self, taker: &Taker, quantity: i64, now_ns: i64) -> bool {
        if self.is_plain(taker) {
            return self.ladders.has_liquidity(opposite(taker.ladder), taker.limit, quantity);
        }
        let mut remaining = quantity;
        self.dry_run(taker, quantity, now_ns, |_, traded| {
            remaining -= traded;
            remaining > 0
        });
        remaining == 0
    }

    /// Returns true if the taker would execute for more than `value`, in ticks × lots.
    pub fn would_cost_more(&self, taker: &Taker, value: i64, now_ns: i64) -> bool {
        let mut remaining_value = i128::from(value);
        self.dry_run(taker, taker.leaves, now_ns, |price, traded| {
            remaining_value -= i128::from(price) * i128::from(traded);
            remaining_value >= 0
        });
        remaining_value < 0
    }

    /// Returns the value that the taker would execute for, in ticks × lots.
    pub fn cost(&self, taker: &Taker, now_ns: i64) -> u128 {
        let mut cost = 0;
        self.dry_run(taker, taker.leaves, now_ns, |price, traded| {
            cost += u128::from(price as u64) * u128::from(traded as u64);
            true
        });
        cost
    }

    /// Returns true if level totals suffice: the taker has no self-trade prevention, and the opposite side has only
    /// `GoodTillCancel` limit orders without attributes.
    fn is_plain(&self, taker: &Taker) -> bool {
        !taker.prevents_self_trades() && !self.specials.has_resting(opposite(taker.ladder))
    }

    /// Calls `visit` with each price and the quantity that would trade there, best first, until it returns false.
    fn dry_run(&self, taker: &Taker, quantity: i64, now_ns: i64, mut visit: impl FnMut(i64, i64) -> bool) {
        let (is_plain, mut remaining) = (self.is_plain(taker), quantity);
        let mut level = self.ladders.best(opposite(taker.ladder));
        while remaining > 0 && level != NONE && self.ladders[level].key() <= taker.limit {
            let result = if is_plain {
                LevelResult { traded: self.ladders[level].quantity.min(remaining), ..LevelResult::default() }
            } else {
                self.dry_run_at(level, taker, remaining, now_ns)
            };
            remaining -= result.traded + result.decremented;
            if !visit(self.ladders.price(level), result.traded) || result.is_cancelled {
                return;
            }
            level = self.ladders.next(level);
        }
    }

    /// Simulates one level. A refreshed iceberg goes to the back of the queue, so the taker meets all displayed
    /// quantity, including its own orders, before any reserve.
    fn dry_run_at(&self, level: u32, taker: &Taker, quantity: i64, now_ns: i64) -> LevelResult {
        let (mut result, mut hidden) = (LevelResult::default(), 0);
        let mut slot = self.ladders[level].head;
        while slot != NONE && result.traded + result.decremented < quantity {
            let (order, remaining) = (&self.orders[slot], quantity - result.traded - result.decremented);
            if self.is_expired(slot, now_ns) {
                // An expired order would be cancelled, not traded.
            } else if taker.prevents_self_trades() && self.is_self_trade(taker, slot) {
                match taker.prevention {
                    SelfTradePrevention::CancelOldest => {}
                    SelfTradePrevention::Decrement => result.decremented += remaining.min(order.leaves),
                    _ => return LevelResult { is_cancelled: true, ..result },
                }
            } else {
                let shown = self.shown(slot);
                result.traded += remaining.min(shown);
                hidden += order.leaves - shown;
            }
            slot = order.next;
        }
        result.traded += hidden.min(quantity - result.traded - result.decremented);
        result
    }

    /// Returns true if the taker would meet any unexpired order, including its own.
    pub fn would_cross(&self, taker: &Taker, now_ns: i64) -> bool {
        let mut level = self.ladders.best(opposite(taker.ladder));
        while level != NONE && self.ladders[level].key() <= taker.limit {
            let mut slot = self.ladders[level].head;
            while slot != NONE {
                if !self.is_expired(slot, now_ns) {
                    return true;
                }
                slot = self.orders[slot].next;
            }
            level = self.ladders.next(level);
        }
        false
    }
}
