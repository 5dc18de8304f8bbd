//! Finds the orders that a feed of only the best levels proves to be in the book.
//!
//! Such a feed has no message for an order that is cancelled while it is out of view. An order is certainly there if a
//! later message names it, or if no better order has arrived since its own, which could have pushed it out of view.

use crate::depth_samples::DepthRow;
use crate::import::log_builder::BOOK_SESSION;
use engine::command::Side;
use engine::event::{Accepted, Event};
use engine::{Engine, QueuedOrder};
use std::collections::BTreeMap;

/// An order that is in samples, but not in their quantities.
struct Unproven {
    side: Side,
    price: i64,
    /// The index of each of its rows, and its lots there.
    rows: Vec<(usize, i64)>,
}

/// The evidence about the orders of one instrument.
#[derive(Default)]
pub struct ProvenDepth {
    /// For bids and for asks, by [`rank`]: the order id from which on a level's orders have stayed in view.
    in_view: [BTreeMap<i64, u64>; 2],
    unproven: BTreeMap<u64, Unproven>,
    /// The unproven orders that were cancelled at `time_ns`. The import also cancels those that it finds stale, just
    /// before the order that shows it.
    cancelled: Vec<Unproven>,
    time_ns: i64,
}

impl ProvenDepth {
    /// Returns the lots of a level that are proven so far. The others are added to the row `index` once they are.
    pub fn sample(&mut self, engine: &Engine, instrument: u32, (side, price): (Side, i64), index: usize) -> i64 {
        let first_in_view = self.in_view[usize::from(side == Side::Sell)].get(&rank(side, price)).copied();
        let mut lots = 0;
        for QueuedOrder { order_id, leaves, session, .. } in engine.queue(instrument, side, price) {
            if session != BOOK_SESSION || first_in_view.is_some_and(|first| first <= order_id) {
                lots += leaves;
            } else {
                let order = self.unproven.entry(order_id).or_insert(Unproven { side, price, rows: Vec::new() });
                order.rows.push((index, leaves));
            }
        }
        lots
    }

    /// Takes note of a command's events, and adds the orders that they prove to `rows`.
    pub fn observe(&mut self, time_ns: i64, events: &[Event], instrument: u32, rows: &mut [DepthRow]) {
        if std::mem::replace(&mut self.time_ns, time_ns) != time_ns {
            self.cancelled.drain(..).for_each(|order| order.add_to(rows));
        }
        for event in events {
            match event {
                Event::Accepted(new) if new.instrument == instrument => self.on_new_order(new),
                Event::Cancelled(cancel) => self.cancelled.extend(self.unproven.remove(&cancel.order_id)),
                Event::Reduced(reduce) => self.prove(reduce.order_id, rows),
                Event::Filled(fill) => self.prove(fill.maker.order_id, rows),
                _ => {}
            }
        }
    }

    fn prove(&mut self, order_id: u64, rows: &mut [DepthRow]) {
        self.unproven.remove(&order_id).into_iter().for_each(|order| order.add_to(rows));
    }

    fn on_new_order(&mut self, new: &Accepted) {
        let Some(price) = new.price else { return };
        let is_resting = new.session == BOOK_SESSION;
        self.cancelled
            .retain(|old| (is_resting && old.side == new.side) || rank(old.side, old.price) > rank(old.side, price));
        if is_resting {
            let (levels, rank) = (&mut self.in_view[usize::from(new.side == Side::Sell)], rank(new.side, price));
            levels.split_off(&(rank + 1));
            levels.entry(rank).or_insert(new.order_id);
        }
    }

    /// Returns true if later commands can still add to the samples.
    pub fn is_pending(&self) -> bool {
        !self.unproven.is_empty() || !self.cancelled.is_empty()
    }
}

impl Unproven {
    fn add_to(self, rows: &mut [DepthRow]) {
        self.rows.into_iter().for_each(|(index, lots)| rows[index].quantity += lots);
    }
}

/// Returns a number that is lower for a better price.
fn rank(side: Side, price: i64) -> i64 {
    if side == Side::Buy { -price } else { price }
}
