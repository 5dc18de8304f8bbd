//! The aggressing order during matching.

use crate::book::ladder::side_of;
use crate::book::orders::{BLANK, Order};
use crate::protocol::command::{SelfTradePrevention, TradeKind};
use crate::protocol::event::{Fill, Party};
use crate::protocol::fees::FillFees;

/// A new, replaced or triggered order while it is being matched.
#[derive(Clone, Copy, Debug)]
pub struct Taker {
    pub order_id: u64,
    pub cl_ord_id: u64,
    pub session: u32,
    /// The session's user.
    pub user: u32,
    pub account: u32,
    /// The ladder in which the remainder would rest.
    pub ladder: u32,
    /// Open quantity in lots.
    pub leaves: i64,
    /// Lots removed by self-trade prevention.
    pub decremented: i64,
    /// Limit price, as a key of the opposite ladder.
    pub limit: u64,
    /// 0 for none; then the account or the session identifies self-trades.
    pub self_trade_group: u32,
    pub prevention: SelfTradePrevention,
    /// True if its book is funded. On the fast paths it is a constant.
    pub is_funded: bool,
}

impl Taker {
    #[inline]
    pub fn prevents_self_trades(&self) -> bool {
        self.prevention != SelfTradePrevention::None
    }

    /// Returns the remainder as an unlinked order.
    #[inline(always)]
    pub fn order(&self, filled: i64) -> Order {
        let Self { order_id, cl_ord_id, leaves, session, account, .. } = *self;
        Order { order_id, cl_ord_id, leaves, filled_and_special: filled as u64, session, account, ..BLANK }
    }

    /// Executes `quantity` against `maker` and returns the fill.
    #[inline(always)]
    pub fn fill(&mut self, maker: &mut Order, price: i64, quantity: i64, instrument: u32) -> Fill {
        maker.leaves -= quantity;
        maker.fill(quantity);
        self.leaves -= quantity;
        Fill {
            taker: Party {
                order_id: self.order_id,
                cl_ord_id: self.cl_ord_id,
                leaves: self.leaves,
                session: self.session,
                account: self.account,
            },
            maker: Party {
                order_id: maker.order_id,
                cl_ord_id: maker.cl_ord_id,
                leaves: maker.leaves,
                session: maker.session,
                account: maker.account,
            },
            price,
            quantity,
            instrument,
            taker_side: side_of(self.ladder),
            auction: false,
            kind: TradeKind::Matched,
            price_offset: 0,
            trade_id: 0, // assigned by the reporter
            fees: FillFees::NONE,
        }
    }
}
