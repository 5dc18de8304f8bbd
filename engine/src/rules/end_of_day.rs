//! End of day: when an instrument closes, its Day orders are cancelled, oldest first. From logic version `TIMERS_FIRST`
//! they are marked as expired immediately, so that none trades if the instrument reopens before all are cancelled.
//! `AtTheOpening` and `AtTheClose` orders are cancelled in the same way when their auction ends.

use crate::book::special::period_end_reason;
use crate::collections::NONE;
use crate::engine::Engine;
use crate::logic::TIMERS_FIRST;
use crate::protocol::command::TimeInForce;
use crate::protocol::event::Event;
use crate::venue::tasks::Task;

impl Engine {
    /// Starts cancelling a book's orders with this time in force, whose day or auction has ended.
    pub(super) fn end_period(&mut self, book: u32, time_in_force: TimeInForce) {
        if self.books.specials.oldest_of_period(book, time_in_force) != NONE {
            self.tasks.begin(Task::EndPeriod { book, time_in_force, last_order_id: self.last_order_id });
            if self.logic_version >= TIMERS_FIRST {
                self.books.specials.expire_period(book, time_in_force, self.last_order_id);
            }
        }
    }

    /// Marks the orders of unfinished `EndPeriod` tasks as expired, after a snapshot load or a logic version change.
    pub(crate) fn expire_ended_periods(&mut self) {
        for task in self.tasks.iter().filter(|_| self.logic_version >= TIMERS_FIRST) {
            if let &Task::EndPeriod { book, time_in_force, last_order_id } = task {
                self.books.specials.expire_period(book, time_in_force, last_order_id);
            }
        }
    }

    /// Cancels a period's orders up to `last_order_id` within the frame's step budget. Returns true if none is left.
    pub(super) fn cancel_period(
        &mut self,
        book: u32,
        time_in_force: TimeInForce,
        last_order_id: u64,
        events: &mut Vec<Event>,
    ) -> bool {
        loop {
            let oldest = self.books.specials.oldest_of_period(book, time_in_force);
            if oldest == NONE || self.books.orders[oldest].order_id > last_order_id {
                return true;
            }
            if self.tasks.is_budget_spent() {
                return false;
            }
            self.tasks.step();
            self.cancel_live(oldest, period_end_reason(time_in_force), events);
        }
    }
}
