//! The live orders, whose terms most events do not repeat.
//!
//! A row must be the same whether a scan starts at the first command or at a snapshot. So an order keeps only what the
//! engine keeps too: it forgets its minimum quantity once it is accepted, and busts are not applied to it.

use crate::by_order::ByOrder;
use crate::order_columns::OrderColumns;
use engine::Recipient;
use engine::command::Optional;
use engine::event::Event;
use engine::order_state::{Order, State};
use engine::rows::EventRow;
use sequencer::replica::Replica;

/// The session and the state of each live order.
pub struct Orders(ByOrder<(u32, Order)>);

impl Orders {
    /// Starts with a replica's orders.
    pub fn of(replica: &Replica) -> Self {
        let orders_of = |(session, _)| {
            replica.engine().live_orders_of(session).map(move |live| (live.order_id, (session, Order::from(&live))))
        };
        Self(replica.sessions().iter().flat_map(orders_of).collect())
    }

    /// Returns a live order.
    #[inline]
    pub fn get(&self, order_id: u64) -> Option<OrderColumns> {
        self.0.get(&order_id).map(|(session, order)| OrderColumns::of(*session, order))
    }

    /// Applies an event that concerns one order, and returns the order's id and its state afterwards. A triggered order
    /// is returned in its state before the trigger.
    #[inline]
    pub fn apply(&mut self, event: &Event) -> Option<(u64, OrderColumns)> {
        let row = EventRow::from_event(event, 0, 0);
        let columns = match event {
            Event::Accepted(_) => self.accept(row.session, Order::accepted(&row, ())),
            Event::AcceptedExtended(_) => self.accept(row.session, Order::accepted_extended(&row, ())),
            Event::Reduced(_) | Event::Cancelled(_) | Event::Refreshed(_) | Event::Replaced(_) => self.update(&row),
            Event::Triggered(_) => {
                let stop = self.get(row.order_id);
                self.update(&row);
                stop?
            }
            _ => return None,
        };
        Some((row.order_id, columns))
    }

    /// Applies the `Filled` event of a matched trade, and returns the taker's and the maker's order.
    #[inline]
    pub fn fill(&mut self, event: &Event) -> [OrderColumns; 2] {
        let row = EventRow::from_event(event, 0, 0);
        [self.update(&row), self.update(&row.for_recipient(Recipient::Maker))]
    }

    #[inline]
    fn accept(&mut self, session: u32, order: Order) -> OrderColumns {
        self.0.insert(order.order_id, (session, Order { minimum_quantity: Optional::NONE, ..order }));
        OrderColumns::of(session, &order)
    }

    #[inline]
    fn update(&mut self, event: &EventRow) -> OrderColumns {
        let (session, order) = self.0.get_mut(&event.order_id).expect("the engine reports only on live orders");
        order.apply(event);
        let columns = OrderColumns::of(*session, order);
        if order.state != State::Live {
            self.0.remove(&event.order_id);
        }
        columns
    }
}
