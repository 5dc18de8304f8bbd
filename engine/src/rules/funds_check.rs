//! The funds check of new and triggered orders. It is the last check, because it opens an accepted order's wallets.

use super::CommandResult;
use crate::book::ladder::{book_of, ladder_of, side_of};
use crate::book::taker::Taker;
use crate::engine::Engine;
use crate::protocol::command::{Attributes, NewOrder, OrdType, Side};
use crate::venue::funds::Hold;

impl Engine {
    /// Checks a new order in a funded book. A market buy needs what it would trade for.
    #[inline(always)]
    pub(super) fn check_funds(
        &mut self,
        session: u32,
        user: u32,
        book: u32,
        order: &NewOrder,
        attributes: &Attributes,
    ) -> CommandResult {
        let ladder = ladder_of(book, order.side);
        if order.ord_type == OrdType::Market && order.side == Side::Buy {
            self.check_market_buy(&self.taker(session, user, book, order, attributes))
        } else {
            self.check_hold(user, order.account, ladder, Hold::factor(ladder, order.price), order.quantity)
        }
    }

    #[inline(never)]
    fn check_hold(&mut self, user: u32, account: u32, ladder: u32, factor: u64, lots: i64) -> CommandResult {
        self.funds.admit(&self.users, user, account, ladder, factor, Hold::size(factor, lots))
    }

    #[inline(never)]
    fn check_market_buy(&mut self, taker: &Taker) -> CommandResult {
        let cost = self.books.cost(taker, self.time_ns);
        self.funds.admit(&self.users, taker.user, taker.account, taker.ladder, 0, cost)
    }

    /// Returns true if the triggered stop-market order in `slot` is a buy that its owner cannot pay for.
    pub(super) fn lacks_funds(&self, slot: u32, taker: &Taker) -> bool {
        self.funds.is_funded(book_of(taker.ladder))
            && side_of(taker.ladder) == Side::Buy
            && self.funds.check_increase(slot, taker.ladder, self.books.cost(taker, self.time_ns)).is_err()
    }
}
