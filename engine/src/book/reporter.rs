//! What is told while orders trade: to the events, to the hash, and to the parts of the venue that count along.

use crate::book::orders::Order;
use crate::protocol::event::{CancelReason, Cancelled, Event, Fill, Reduced, Refreshed};
use crate::protocol::event_sink::EventSink;
use crate::venue::busts::Busts;
use crate::venue::risk::Risk;
use crate::venue::trades::Trades;
use crate::venue::users::Users;

/// Tells whoever must know what happens while orders trade.
pub(crate) struct Reporter<'a> {
    pub sink: EventSink<'a>,
    pub trades: &'a mut Trades,
    pub busts: &'a mut Busts,
    pub risk: &'a mut Risk,
    pub users: &'a Users,
}

impl Reporter<'_> {
    /// Another one that tells the same.
    #[inline(always)]
    pub fn again(&mut self) -> Reporter<'_> {
        let Self { sink: EventSink { events, hash }, trades, busts, risk, users } = self;
        Reporter { sink: EventSink { events, hash }, trades, busts, risk, users }
    }

    /// Two orders have traded. The trade gets its number here.
    #[inline(always)]
    pub fn filled(&mut self, mut fill: Fill, book: u32, taker_account: u32, maker_account: u32) {
        fill.trade_id = self.trades.next_id(fill.price);
        self.busts.remember(&fill, taker_account, maker_account);
        self.risk.filled(&fill, book, taker_account, maker_account, self.users);
        self.sink.emit(Event::Filled(fill));
    }

    /// A live order, as it stood, is gone.
    #[inline(always)]
    pub fn gone(&mut self, order: &Order, instrument: u32, reason: CancelReason) {
        self.sink.emit(Event::Cancelled(Cancelled {
            order_id: order.order_id,
            cl_ord_id: order.cl_ord_id,
            quantity: order.leaves,
            session: order.session,
            instrument,
            reason,
        }));
    }

    /// A live order, as it stands now, has lost quantity.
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

    /// A live order shows another part.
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
