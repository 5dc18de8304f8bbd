//! Expiry of `GoodTillDate` orders. An expired order no longer trades, even before a tick has cancelled it.

use crate::book::ladder::book_of;
use crate::collections::NONE;
use crate::engine::Engine;
use crate::logic::TIMERS_FIRST;
use crate::protocol::event::{CancelReason, Event};

impl Engine {
    /// Cancels the earliest expired order, which takes one step. Returns false if there is none.
    pub(super) fn expire_next(&mut self, events: &mut Vec<Event>) -> bool {
        match self.books.specials.next_expiry() {
            Some((time_ns, slot)) if time_ns <= self.time_ns => {
                self.tasks.step();
                self.cancel_live(slot, CancelReason::Expired, events);
                true
            }
            _ => false,
        }
    }

    /// Cancels a crossed book's expired orders, in order id order, before an uncross. From logic version 5 on, only
    /// those at crossing prices. Does not count against the step budget.
    pub(super) fn cancel_expired(&mut self, book: u32, events: &mut Vec<Event>) {
        let mut expired_slots = if self.logic_version >= TIMERS_FIRST {
            self.books.expired_crossing(book, self.time_ns)
        } else {
            self.expired_in_queues(book)
        };
        expired_slots.sort_unstable_by_key(|&slot| self.books.orders[slot].order_id);
        for slot in expired_slots {
            let reason = self.books.expiry_reason(slot, self.time_ns).expect("the order has expired");
            self.cancel_live(slot, reason, events);
        }
    }

    fn expired_in_queues(&self, book: u32) -> Vec<u32> {
        let rests_in_book =
            |&slot: &u32| self.books.orders[slot].level != NONE && book_of(self.books.ladder(slot)) == book;
        self.books.specials.expired(self.time_ns).into_iter().filter(rests_in_book).collect()
    }
}
