//! Emits an event for each change of the books, and records trades in the venue state.

use crate::book::ladder::{book_of, opposite};
use crate::book::orders::Order;
use crate::book::taker::Taker;
use crate::protocol::event::{CancelReason, Cancelled, Event, Fill, Reduced, Refreshed};
use crate::protocol::event_sink::EventSink;
use crate::venue::busts::Busts;
use crate::venue::funds::{Execution, Funds};
use crate::venue::risk::Risk;
use crate::venue::trades::Trades;
use crate::venue::users::Users;

/// The event sink and the venue state that matching updates.
pub(crate) struct Reporter<'a> {
    pub sink: EventSink<'a>,
    pub trades: &'a mut Trades,
    pub busts: &'a mut Busts,
    pub risk: &'a mut Risk,
    pub funds: &'a mut Funds,
    pub users: &'a Users,
}

impl Reporter<'_> {
    #[inline(always)]
    pub fn reborrow(&mut self) -> Reporter<'_> {
        let Self { sink: EventSink { events, hash }, trades, busts, risk, funds, users } = self;
        Reporter { sink: EventSink { events, hash }, trades, busts, risk, funds, users }
    }

    /// Assigns the trade id, settles and records the trade, and emits the fill.
    #[inline(always)]
    pub fn filled(&mut self, mut fill: Fill, taker: &Taker, maker_slot: u32) {
        let book = book_of(taker.ladder);
        fill.trade_id = self.trades.next_id(fill.price);
        if taker.is_funded {
            let Fill { trade_id, price, quantity, auction: is_auction, .. } = fill;
            let execution = Execution { trade_id, price, quantity, maker_leaves: fill.maker.leaves, is_auction };
            fill.fees = self.funds.settle(maker_slot, opposite(taker.ladder), execution);
        }
        self.busts.record(&fill);
        self.risk.on_fill(&fill, book, self.users);
        self.sink.emit(Event::Filled(fill));
    }

    /// Releases the hold of a cancelled order, if its book is funded.
    #[inline(always)]
    pub fn release_hold(&mut self, slot: u32, ladder: u32) {
        if self.funds.is_funded(book_of(ladder)) {
            self.funds.on_removed(slot, ladder);
        }
    }

    /// Emits the cancel of `order`, given in its state before the cancel.
    #[inline(always)]
    pub fn cancelled(&mut self, order: &Order, instrument: u32, reason: CancelReason) {
        self.sink.emit(Event::Cancelled(Cancelled {
            order_id: order.order_id,
            cl_ord_id: order.cl_ord_id,
            quantity: order.leaves,
            session: order.session,
            instrument,
            reason,
        }));
    }

    /// Emits the reduction of `order`, given in its state after the reduction.
    pub fn reduced(&mut self, order: &Order, quantity: i64, instrument: u32, reason: CancelReason) {
        self.sink.emit(Event::Reduced(Reduced {
            order_id: order.order_id,
            cl_ord_id: order.cl_ord_id,
            quantity,
            leaves: order.leaves,
            session: order.session,
            instrument,
            reason,
        }));
    }

    /// Emits the refresh of an iceberg.
    pub fn refreshed(&mut self, order: &Order, shown: i64, instrument: u32) {
        self.sink.emit(Event::Refreshed(Refreshed {
            order_id: order.order_id,
            cl_ord_id: order.cl_ord_id,
            shown,
            leaves: order.leaves,
            session: order.session,
            instrument,
        }));
    }
}
