//! The slow path of matching. It checks, in this order, for an expired maker, a self-trade and an iceberg.

use crate::book::books::Books;
use crate::book::ladder::{convert_price_key, opposite};
use crate::book::reporter::Reporter;
use crate::book::taker::Taker;
use crate::protocol::event::CancelReason;

impl Books {
    /// Matches the taker against the maker in `slot` when the maker is special or the taker prevents self-trades.
    #[cold]
    pub(crate) fn match_special(&mut self, taker: &mut Taker, slot: u32, now_ns: i64, reporter: &mut Reporter) {
        if let Some(reason) = self.expiry_reason(slot, now_ns) {
            self.cancel(slot, reason, reporter);
        } else if taker.prevents_self_trades() && self.is_self_trade(taker, slot) {
            self.prevent_self_trade(taker, slot, reporter);
        } else {
            self.trade_shown(taker, slot, reporter);
        }
    }

    /// Returns true if an order has passed its expire time or its trading day, and so can no longer trade.
    #[inline]
    pub fn is_expired(&self, slot: u32, now_ns: i64) -> bool {
        self.expiry_reason(slot, now_ns).is_some()
    }

    /// Returns the cancel reason of an expired order, or `None` if it has not expired.
    #[inline]
    pub fn expiry_reason(&self, slot: u32, now_ns: i64) -> Option<CancelReason> {
        let order = &self.orders[slot];
        if order.is_special() { self.specials.expiry_reason(order, now_ns) } else { None }
    }

    /// Trades against the maker's displayed quantity. An iceberg whose slice is used up is refreshed at the back of the
    /// queue.
    fn trade_shown(&mut self, taker: &mut Taker, slot: u32, reporter: &mut Reporter) {
        let (level, shown) = (self.orders[slot].level, self.shown(slot));
        let maker_ladder = opposite(taker.ladder);
        let price = convert_price_key(maker_ladder, self.ladders[level].key()) as i64;
        let quantity = taker.leaves.min(shown);
        self.ladders[level].quantity -= quantity;
        let special = self.orders[slot].special();
        if special != 0 {
            self.specials[special].shown -= quantity;
        }
        let instrument = self.ladders.instrument(maker_ladder);
        let maker = &mut self.orders[slot];
        let fill = taker.fill(maker, price, quantity, instrument);
        reporter.filled(fill, taker, slot);
        if maker.leaves == 0 {
            self.remove(slot);
        } else if shown == quantity {
            self.leave_queue(slot);
            self.join_queue(slot, maker_ladder, price);
            reporter.refreshed(&self.orders[slot], self.shown(slot), instrument);
        }
    }
}
