//! Self-trade prevention.

use crate::book::books::Books;
use crate::book::reporter::Reporter;
use crate::book::taker::Taker;
use crate::protocol::command::SelfTradePrevention;
use crate::protocol::event::{CancelReason, Cancelled, Event, Reduced};

impl Books {
    /// Returns true if trading with the order in `slot` would be a self-trade. The orders must belong to the same user
    /// and match on the first of these that the taker has: self-trade group, account, session.
    pub fn is_self_trade(&self, taker: &Taker, slot: u32) -> bool {
        let maker = &self.orders[slot];
        let is_same_party = if taker.self_trade_group != 0 {
            taker.self_trade_group == self.specials[maker.special()].self_trade_group
        } else if taker.account != 0 {
            taker.account == maker.account
        } else {
            taker.session == maker.session
        };
        is_same_party && taker.user == self.owners.user(maker.owner)
    }

    /// Applies the taker's self-trade prevention mode to the taker and the maker in `slot`.
    pub(crate) fn prevent_self_trade(&mut self, taker: &mut Taker, slot: u32, reporter: &mut Reporter) {
        match taker.prevention {
            SelfTradePrevention::CancelOldest => self.cancel(slot, CancelReason::SelfTrade, reporter),
            SelfTradePrevention::Decrement => self.decrement(taker, slot, reporter),
            SelfTradePrevention::CancelBoth => {
                self.cancel(slot, CancelReason::SelfTrade, reporter);
                self.reduce_taker(taker, taker.leaves, reporter);
            }
            _ => self.reduce_taker(taker, taker.leaves, reporter),
        }
    }

    /// Decrements both orders by the smaller of their open quantities, including an iceberg's reserve.
    fn decrement(&mut self, taker: &mut Taker, slot: u32, reporter: &mut Reporter) {
        let leaves = self.orders[slot].leaves;
        let quantity = taker.leaves.min(leaves);
        if quantity == leaves {
            self.cancel(slot, CancelReason::SelfTrade, reporter);
        } else {
            self.reduce_live(slot, quantity, CancelReason::SelfTrade, reporter);
        }
        self.reduce_taker(taker, quantity, reporter);
    }

    /// Reduces the taker by `quantity`, or cancels it if nothing remains.
    fn reduce_taker(&self, taker: &mut Taker, quantity: i64, reporter: &mut Reporter) {
        let instrument = self.ladders.instrument(taker.ladder);
        let Taker { order_id, cl_ord_id, session, .. } = *taker;
        let reason = CancelReason::SelfTrade;
        taker.leaves -= quantity;
        taker.decremented += quantity;
        reporter.sink.emit(if taker.leaves == 0 {
            Event::Cancelled(Cancelled { order_id, cl_ord_id, quantity, session, instrument, reason })
        } else {
            Event::Reduced(Reduced { order_id, cl_ord_id, quantity, leaves: taker.leaves, session, instrument, reason })
        });
    }
}
