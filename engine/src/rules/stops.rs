//! Stop orders. They are triggered one at a time when the last price reaches their stop price. A triggered stop may
//! move the last price, so the search then restarts.

use crate::book::ladder::{book_of, convert_price_key, ladder_of, opposite, side_of};
use crate::book::special::SpecialOrderState;
use crate::book::taker::Taker;
use crate::engine::Engine;
use crate::protocol::command::{Attributes, NewOrder, OrdType, Side};
use crate::protocol::event::{CancelReason, Event, Triggered};
use crate::rules::check;
use crate::venue::tasks::Task;

impl Engine {
    /// Adds an accepted stop order, and triggers it at once if its price has been reached.
    #[cold]
    pub(super) fn enter_stop(
        &mut self,
        taker: &Taker,
        order: &NewOrder,
        attributes: &Attributes,
        events: &mut Vec<Event>,
    ) {
        let special = SpecialOrderState::of(order, attributes, taker.ladder);
        let slot = self.books.add_stop(taker, special);
        self.on_order_added(slot, taker);
        self.trigger_if_reached(slot, events);
    }

    /// Replaces an untriggered stop. `price` is the new limit price of a stop-limit order, otherwise the new stop
    /// price.
    pub(super) fn replace_untriggered(&mut self, slot: u32, price: i64, leaves: i64, events: &mut Vec<Event>) {
        self.on_order_changed(slot, self.books.ladder(slot), leaves);
        let order = &mut self.books.orders[slot];
        order.leaves = leaves;
        let (index, order_id) = (order.special(), order.order_id);
        let special = &mut self.books.specials[index];
        if special.ord_type == OrdType::StopLimit {
            special.price = price;
        } else if special.stop_price != price {
            self.books.specials.remove_stop(index);
            self.books.specials[index].stop_price = price;
            self.books.specials.add_stop(index, order_id);
            self.trigger_if_reached(slot, events);
        }
    }

    /// Triggers the stop in `slot`, as the frame's first step, if the last price has already reached it. Its trades may
    /// trigger others.
    fn trigger_if_reached(&mut self, slot: u32, events: &mut Vec<Event>) {
        let ladder = self.books.ladder(slot);
        let special = &self.books.specials[self.books.orders[slot].special()];
        let Some(last) = self.trades.last_price(book_of(ladder)) else { return };
        let is_reached = match side_of(ladder) {
            Side::Sell => last <= special.stop_price,
            _ => last >= special.stop_price,
        };
        if is_reached && self.is_continuous(book_of(ladder)) {
            self.tasks.step();
            if self.trigger(slot, events) {
                self.begin_stop_cascade(book_of(ladder));
            }
        }
    }

    /// Starts a task that triggers a book's stops, if any is reached. Called after trades and on entering `Continuous`.
    #[cold]
    pub(super) fn begin_stop_cascade(&mut self, book: u32) {
        if self.next_triggered_stop(book).is_some() {
            self.tasks.begin(Task::StopCascade { book });
        }
    }

    /// Returns the next stop to trigger: the lowest buy, else the highest sell, oldest first within a price.
    fn next_triggered_stop(&self, book: u32) -> Option<u32> {
        let last = self.trades.last_price(book)?;
        let next_triggered = |side| self.books.specials.next_triggered(ladder_of(book, side), last);
        next_triggered(Side::Buy).or_else(|| next_triggered(Side::Sell))
    }

    /// Triggers reached stops within the frame's step budget. Returns true if none is left.
    pub(super) fn continue_stop_cascade(&mut self, book: u32, events: &mut Vec<Event>) -> bool {
        while self.is_continuous(book)
            && let Some(slot) = self.next_triggered_stop(book)
        {
            if self.tasks.is_budget_spent() {
                return false;
            }
            self.tasks.step();
            if let Some(reason) = self.books.expiry_reason(slot, self.time_ns) {
                self.cancel_live(slot, reason, events);
            } else {
                self.trigger(slot, events);
            }
        }
        true
    }

    /// Executes a stop order as a market or limit order. Returns true if it traded.
    fn trigger(&mut self, slot: u32, events: &mut Vec<Event>) -> bool {
        let order = self.books.orders[slot];
        let ladder = self.books.ladder(slot);
        let (book, side) = (book_of(ladder), side_of(ladder));
        let instrument = self.books.instrument(slot);
        self.sink(events).emit(Event::Triggered(Triggered {
            order_id: order.order_id,
            cl_ord_id: order.cl_ord_id,
            session: order.session,
            instrument,
        }));
        let special = self.books.specials[order.special()];
        let price = (special.ord_type == OrdType::StopLimit).then_some(special.price);
        let limit = self.market_order_limit(book, side, ladder);
        let own_limit = price.map(|price| convert_price_key(opposite(ladder), price as u64));
        if own_limit.is_some_and(|own_limit| own_limit > limit) {
            self.cancel_live(slot, CancelReason::Collar, events);
            return false;
        }
        let mut taker = self.books.taker_for(slot, ladder, self.funds.is_funded(book));
        taker.limit = own_limit.unwrap_or(limit);
        if price.is_none() && self.exceeds_value_limits(&taker) {
            self.cancel_live(slot, CancelReason::ValueAboveMaximum, events);
            return false;
        }
        if let Some(reason) = self.unmet_condition(&taker, special.time_in_force, None) {
            self.cancel_live(slot, reason, events);
            return false;
        }
        if price.is_none() && self.lacks_funds(slot, &taker) {
            self.cancel_live(slot, CancelReason::InsufficientFunds, events);
            return false;
        }
        self.on_order_removed(slot, ladder);
        self.books.leave_queue(slot);
        let traded = self.trade(&mut taker, events);
        match price {
            Some(price) if taker.leaves > 0 && check::is_resting_time_in_force(special.time_in_force) => {
                self.books.specials[order.special()].become_limit();
                let filled = order.leaves - taker.leaves - taker.decremented;
                self.books.requeue(slot, ladder, price, filled, taker.leaves);
                self.on_order_added(slot, &taker);
            }
            _ => {
                self.books.release(slot);
                if taker.leaves > 0 {
                    self.cancel_taker(&taker, self.remainder_reason(&taker, price), events);
                }
            }
        }
        traded
    }
}
