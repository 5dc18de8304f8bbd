//! The funds check of new and triggered orders. It is the last check, because it opens an accepted order's wallets.

use super::CommandResult;
use crate::book::ladder::side_of;
use crate::book::taker::Taker;
use crate::engine::Engine;
use crate::protocol::command::{NewOrder, OrdType, Side};
use crate::venue::funds::{FundsCheck, Hold};

impl Engine {
    /// Checks a new order in a funded book. A market buy needs what it would trade for.
    #[inline(always)]
    pub(super) fn check_funds(&mut self, taker: &Taker, order: &NewOrder) -> CommandResult {
        self.funds.keep_prefetching(self.last_order_id);
        let factor = Hold::factor(taker.ladder, order.price);
        let is_market_buy = order.ord_type == OrdType::Market && order.side == Side::Buy;
        let size = if is_market_buy { self.books.cost(taker, self.time_ns) } else { Hold::size(factor, taker.leaves) };
        let Taker { session, user, account, ladder, leaves, .. } = *taker;
        self.funds.admit(&self.users, FundsCheck { session, user, account, ladder, leaves, factor, size })
    }

    /// Returns true if the triggered stop-market order in `slot` is a buy that its owner cannot pay for.
    pub(super) fn lacks_funds(&self, slot: u32, taker: &Taker) -> bool {
        taker.is_funded
            && side_of(taker.ladder) == Side::Buy
            && self.funds.check_increase(slot, taker.ladder, self.books.cost(taker, self.time_ns)).is_err()
    }
}
