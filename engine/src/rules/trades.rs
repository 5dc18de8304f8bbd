//! Runs a taker against its book and updates the last price.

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
    /// Splits the engine into its books and a reporter.
    #[inline(always)]
    pub(super) fn books_and_reporter<'a>(&'a mut self, events: &'a mut Vec<Event>) -> (&'a mut Books, Reporter<'a>) {
        let Self { books, trades, busts, risk, funds, users, outcome_hash, .. } = self;
        (books, Reporter { sink: EventSink { events, hash: outcome_hash }, trades, busts, risk, funds, users })
    }

    /// Matches the taker up to its limit. Returns true if it traded.
    #[inline(always)]
    pub(super) fn trade(&mut self, taker: &mut Taker, events: &mut Vec<Event>) -> bool {
        let last_trade_id = self.trades.last_id;
        let now_ns = self.time_ns;
        let (books, mut reporter) = self.books_and_reporter(events);
        books.trade(taker, now_ns, &mut reporter);
        let traded = self.trades.last_id != last_trade_id;
        if traded {
            self.trades.set_last_price(book_of(taker.ladder), self.trades.price);
        }
        traded
    }

    /// Matches the taker and returns its remainder. Most orders do not cross and return after one comparison.
    #[inline(always)]
    pub(super) fn match_taker(&mut self, taker: Taker, events: &mut Vec<Event>) -> Taker {
        if self.books.ladders.best_within(opposite(taker.ladder), taker.limit) == NONE {
            return taker;
        }
        let (leaves, decremented) = self.trade_and_search_stops(&taker, events);
        Taker { leaves, decremented, ..taker }
    }

    /// Matches the taker, then looks for triggered stops. Returns the taker's leaves and self-trade decrement.
    #[inline(always)]
    fn trade_and_search_stops(&mut self, taker: &Taker, events: &mut Vec<Event>) -> (i64, i64) {
        let mut taker = *taker;
        if self.trade(&mut taker, events) && self.books.specials.has_stops() {
            self.begin_stop_cascade(book_of(taker.ladder));
        }
        (taker.leaves, taker.decremented)
    }

    /// Returns the cancel reason if a fill-or-kill or minimum quantity condition cannot be met.
    #[inline(always)]
    pub(super) fn unmet_condition(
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

    /// Returns the cancel reason for a remainder that cannot rest. A market order that leaves opposite liquidity was
    /// stopped by the collar.
    #[inline(always)]
    pub(super) fn remainder_reason(&self, taker: &Taker, price: Option<i64>) -> CancelReason {
        let hit_collar = price.is_none() && self.books.ladders.best(opposite(taker.ladder)) != NONE;
        if hit_collar { CancelReason::Collar } else { CancelReason::Unfilled }
    }

    /// Emits the cancel of a taker's remainder.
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
