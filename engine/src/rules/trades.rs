//! Trading: the engine numbers its trades and knows the last price of each book.

use crate::book::books::Books;
use crate::book::ladder::{book_of, opposite};
use crate::book::reporter::Reporter;
use crate::book::taker::Taker;
use crate::collections::NONE;
use crate::engine::Engine;
use crate::protocol::command::TimeInForce;
use crate::protocol::event::{CancelReason, Cancelled, Event};
use crate::protocol::event_sink::EventSink;

impl Engine {
    /// The books, and what is told while they trade.
    #[inline(always)]
    pub(super) fn books_and_reporter<'a>(&'a mut self, events: &'a mut Vec<Event>) -> (&'a mut Books, Reporter<'a>) {
        let Self { books, trades, busts, risk, users, outcome_hash, .. } = self;
        (books, Reporter { sink: EventSink { events, hash: outcome_hash }, trades, busts, risk, users })
    }

    /// Trades with what is in the book, as far as the taker goes. True if there was a trade.
    #[inline(always)]
    pub(super) fn trade(&mut self, taker: &mut Taker, events: &mut Vec<Event>) -> bool {
        let before = self.trades.count;
        let now_ns = self.time_ns;
        let (books, mut reporter) = self.books_and_reporter(events);
        books.trade(taker, now_ns, &mut reporter);
        let traded = self.trades.count != before;
        if traded {
            self.trades.set_last_price(book_of(taker.ladder), self.trades.price);
        }
        traded
    }

    /// A taker as it is when it has traded. Most meet nobody, and ask no more than that.
    #[inline(always)]
    pub(super) fn traded(&mut self, taker: Taker, events: &mut Vec<Event>) -> Taker {
        if self.books.ladders.best_within(opposite(taker.ladder), taker.limit) == NONE {
            return taker;
        }
        let (leaves, lost) = self.trade_and_search(&taker, events);
        Taker { leaves, lost, ..taker }
    }

    /// Trades, then looks for stops that the last price has reached. Returns what the taker has left, and what it has lost.
    #[inline(always)]
    fn trade_and_search(&mut self, taker: &Taker, events: &mut Vec<Event>) -> (i64, i64) {
        let mut taker = *taker;
        if self.trade(&mut taker, events) && self.books.specials.any_waits() {
            self.begin_stop_search(book_of(taker.ladder));
        }
        (taker.leaves, taker.lost)
    }

    /// Whether as much would trade at once as an order asks for that takes no less.
    #[inline(always)]
    pub(super) fn asks_too_much(
        &self,
        taker: &Taker,
        time_in_force: TimeInForce,
        minimum: Option<i64>,
    ) -> Option<CancelReason> {
        let (quantity, reason) = match (time_in_force, minimum) {
            (TimeInForce::FillOrKill, _) => (taker.leaves, CancelReason::Unfilled),
            (_, Some(minimum)) => (minimum, CancelReason::MinimumNotMet),
            _ => return None,
        };
        (!self.books.would_trade(taker, quantity, self.time_ns)).then_some(reason)
    }

    /// Why what is left of an order that does not rest is cancelled: a collar is reached if there is still an order to
    /// trade with, and its own price did not hold it.
    #[inline(always)]
    pub(super) fn unfilled(&self, taker: &Taker, price: Option<i64>) -> CancelReason {
        let is_held = price.is_none() && self.books.ladders.best(opposite(taker.ladder)) != NONE;
        if is_held { CancelReason::Collar } else { CancelReason::Unfilled }
    }

    /// Tells that what is left of an order that came in is gone.
    #[inline(always)]
    pub(super) fn cancel_taker(&mut self, taker: &Taker, reason: CancelReason, events: &mut Vec<Event>) {
        let instrument = self.books.ladders.instrument(taker.ladder);
        self.sink(events).emit(Event::Cancelled(Cancelled {
            order_id: taker.order_id,
            cl_ord_id: taker.cl_ord_id,
            quantity: taker.leaves,
            session: taker.session,
            instrument,
            reason,
        }));
    }
}
