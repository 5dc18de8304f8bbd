//! Tracks each order's leaves from events alone, and checks that quantity is conserved and ids are consecutive.

use engine::event::Event;

#[derive(Default)]
pub struct Ledger {
    /// Open lots by order id minus one.
    leaves: Vec<i64>,
    trades: u64,
}

impl Ledger {
    /// Applies an event. Panics if it contradicts earlier ones.
    pub fn apply(&mut self, event: &Event) {
        match event {
            Event::Accepted(e) => self.accept(e.order_id, e.quantity),
            Event::AcceptedExtended(e) => self.accept(e.order_id, e.quantity),
            Event::Filled(e) => {
                self.trades += 1;
                assert_eq!(e.trade_id, self.trades);
                for party in [&e.taker, &e.maker].into_iter().filter(|_| !e.is_reported()) {
                    self.reduce(party.order_id, e.quantity, party.leaves);
                }
            }
            Event::Reduced(e) => self.reduce(e.order_id, e.quantity, e.leaves),
            Event::Cancelled(e) => self.reduce(e.order_id, e.quantity, 0),
            Event::Replaced(e) => *self.leaves_mut(e.order_id) = e.leaves,
            Event::Refreshed(e) => {
                assert_eq!(*self.leaves_mut(e.order_id), e.leaves);
                assert!((1..=e.leaves).contains(&e.shown));
            }
            Event::Triggered(e) => assert!(*self.leaves_mut(e.order_id) > 0),
            _ => {}
        }
    }

    pub fn live_orders(&self) -> u64 {
        self.leaves.iter().filter(|&&leaves| leaves > 0).count() as u64
    }

    fn accept(&mut self, order_id: u64, quantity: i64) {
        self.leaves.push(quantity);
        assert_eq!(order_id, self.leaves.len() as u64);
    }

    fn reduce(&mut self, order_id: u64, quantity: i64, leaves: i64) {
        let before = std::mem::replace(self.leaves_mut(order_id), leaves);
        assert!(quantity > 0 && leaves >= 0 && before - quantity == leaves, "{before} less {quantity} is not {leaves}");
    }

    /// Returns the leaves of an order that must be live.
    fn leaves_mut(&mut self, order_id: u64) -> &mut i64 {
        let leaves = &mut self.leaves[order_id as usize - 1];
        assert!(*leaves > 0, "order {order_id} is not live");
        leaves
    }
}
