//! Cancels, reduces and replaces of a live order.

use super::CommandResult;
use super::controls::OrderEntry;
use crate::book::ladder::{book_of, convert_price_key, opposite};
use crate::book::taker::Taker;
use crate::collections::NONE;
use crate::engine::Engine;
use crate::protocol::command::{CancelOrder, ReduceOrder, ReplaceOrder};
use crate::protocol::event::{CancelReason, Event, RejectReason, Replaced};
use crate::rules::check;

impl Engine {
    #[inline(always)]
    fn find(&self, session: u32, cl_ord_id: u64) -> Result<u32, RejectReason> {
        self.books.order(session, cl_ord_id).ok_or(RejectReason::UnknownOrder)
    }

    #[inline(always)]
    pub(crate) fn cancel(&mut self, session: u32, cancel: &CancelOrder, events: &mut Vec<Event>) -> CommandResult {
        let (books, mut reporter) = self.books_and_reporter(events);
        if books.cancel_by_id(session, cancel.orig_cl_ord_id, &mut reporter) {
            return Ok(());
        }
        self.cancel_any(session, *cancel, events)
    }

    /// Slow path of a cancel, for the orders that `cancel_by_id` does not handle.
    #[inline(never)]
    fn cancel_any(&mut self, session: u32, cancel: CancelOrder, events: &mut Vec<Event>) -> CommandResult {
        let slot = self.find(session, cancel.orig_cl_ord_id)?;
        self.cancel_live(slot, CancelReason::Requested, events);
        Ok(())
    }

    /// Cancels the live order in `slot`.
    #[inline(always)]
    pub(super) fn cancel_live(&mut self, slot: u32, reason: CancelReason, events: &mut Vec<Event>) {
        let (books, mut reporter) = self.books_and_reporter(events);
        books.cancel(slot, reason, &mut reporter);
    }

    pub(crate) fn reduce(
        &mut self,
        session: u32,
        reduce: &ReduceOrder,
        reason: CancelReason,
        events: &mut Vec<Event>,
    ) -> CommandResult {
        let slot = self.find(session, reduce.orig_cl_ord_id)?;
        check::quantity(reduce.quantity)?;
        if reduce.quantity >= self.books.orders[slot].leaves {
            self.cancel_live(slot, reason, events);
            return Ok(());
        }
        if reason == CancelReason::Requested {
            self.check_reduction(slot, reduce.quantity)?;
        }
        let (books, mut reporter) = self.books_and_reporter(events);
        books.reduce_live(slot, reduce.quantity, reason, &mut reporter);
        Ok(())
    }

    pub(crate) fn replace(&mut self, session: u32, replace: &ReplaceOrder, events: &mut Vec<Event>) -> CommandResult {
        let slot = self.find(session, replace.orig_cl_ord_id)?;
        self.replace_at(session, slot, replace, events)
    }

    /// Replaces the session's live order in `slot`.
    #[inline(always)]
    pub(super) fn replace_at(
        &mut self,
        session: u32,
        slot: u32,
        replace: &ReplaceOrder,
        events: &mut Vec<Event>,
    ) -> CommandResult {
        let order = self.books.orders[slot];
        if order.is_special() && self.books.is_expired(slot, self.time_ns) {
            return Err(RejectReason::UnknownOrder);
        }
        check::price(replace.price)?;
        check::quantity(replace.quantity)?;
        if order.is_special()
            && !check::is_valid_display(self.books.specials[order.special()].display_quantity, replace.quantity)
        {
            return Err(RejectReason::InvalidDisplayQuantity);
        }
        self.check_cl_ord_id(replace.cl_ord_id)?;
        let is_renamed = replace.cl_ord_id != replace.orig_cl_ord_id;
        if is_renamed && self.books.order(session, replace.cl_ord_id).is_some() {
            return Err(RejectReason::DuplicateClOrdId);
        }
        if replace.quantity <= order.filled() {
            return Err(RejectReason::QuantityNotAboveFilled);
        }
        let book = book_of(self.books.ladder(slot));
        if self.has_controls(book, self.is_continuous(book)) {
            self.check_controls(&OrderEntry::of_replace(&self.books, slot, replace))?;
        }
        let leaves = replace.quantity - order.filled();
        let is_untriggered = order.level == NONE;
        let priority_kept =
            is_untriggered || replace.price == self.books.ladders.price(order.level) && leaves <= order.leaves;
        let taker = self.replacing_taker(slot, replace, leaves);
        if !priority_kept && self.violates_post_only(slot, &taker) {
            return Err(RejectReason::WouldTrade);
        }
        if taker.is_funded {
            self.funds.admit_replace(slot, taker.ladder, replace.price, leaves)?;
        }
        if is_renamed {
            self.books.rename(slot, replace.cl_ord_id);
        }
        let instrument = self.books.instrument(slot);
        self.sink(events).emit(Event::Replaced(Replaced {
            order_id: order.order_id,
            cl_ord_id: replace.cl_ord_id,
            orig_cl_ord_id: replace.orig_cl_ord_id,
            price: replace.price,
            quantity: replace.quantity,
            leaves,
            session,
            instrument,
            priority_kept,
        }));
        if is_untriggered {
            self.replace_untriggered(slot, replace.price, leaves, events);
        } else if priority_kept {
            self.on_order_changed(slot, taker.ladder, leaves);
            self.books.reduce(slot, order.leaves - leaves);
        } else {
            self.rematch(slot, replace.price, taker, events);
        }
        Ok(())
    }

    /// Returns a live order as a taker with its new terms.
    #[inline]
    fn replacing_taker(&self, slot: u32, replace: &ReplaceOrder, leaves: i64) -> Taker {
        let ladder = self.books.ladder(slot);
        let limit = convert_price_key(opposite(ladder), replace.price as u64);
        let taker = self.books.taker_for(slot, ladder, self.funds.is_funded(book_of(ladder)));
        Taker { cl_ord_id: replace.cl_ord_id, leaves, limit, ..taker }
    }

    /// Returns true if a post-only order would trade at its new price.
    #[inline]
    fn violates_post_only(&self, slot: u32, taker: &Taker) -> bool {
        let order = &self.books.orders[slot];
        order.is_special()
            && self.books.specials[order.special()].instructions.get_post_only()
            && self.is_continuous(book_of(taker.ladder))
            && self.books.would_cross(taker, self.time_ns)
    }

    /// Matches an order at its new price and queues the remainder there.
    #[inline]
    fn rematch(&mut self, slot: u32, price: i64, mut taker: Taker, events: &mut Vec<Event>) {
        self.on_order_removed(slot, taker.ladder);
        self.books.leave_queue(slot);
        let initial_leaves = taker.leaves;
        if self.is_continuous(book_of(taker.ladder)) {
            taker = self.match_taker(taker, events);
        }
        let filled = initial_leaves - taker.leaves - taker.decremented;
        if self.books.requeue(slot, taker.ladder, price, filled, taker.leaves) {
            self.on_order_added(slot, &taker);
        }
    }
}
