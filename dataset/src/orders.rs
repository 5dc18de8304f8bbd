//! Follows the terms of the live orders, which most events do not repeat. It keeps only what the engine keeps too, so
//! its state is the same whether it starts at the first command or at a snapshot.

use crate::by_order::ByOrder;
use engine::LiveOrder;
use engine::command::{Attributes, NewOrder, Optional, OrdType, Side, TimeInForce};
use engine::event::{Accepted, AcceptedExtended, Event, Party};
use sequencer::replica::Replica;

/// An order's terms and progress. Values that are not known are null.
#[derive(Clone, Copy, Debug)]
pub struct Order {
    pub session: u32,
    pub cl_ord_id: u64,
    pub instrument: Option<u32>,
    pub account: Option<u32>,
    pub side: Side,
    pub ord_type: OrdType,
    pub time_in_force: TimeInForce,
    pub price: Optional,
    /// Total lots, including fills.
    pub quantity: Optional,
    pub filled: Optional,
    pub leaves: Optional,
    pub attributes: Option<Attributes>,
}

impl Order {
    /// Creates an order whose terms are not known.
    pub fn unknown(session: u32, cl_ord_id: u64) -> Self {
        let (instrument, account, side, ord_type, time_in_force, attributes) = Default::default();
        let [price, quantity, filled, leaves] = [Optional::NONE; 4];
        Self {
            session,
            cl_ord_id,
            instrument,
            account,
            side,
            ord_type,
            time_in_force,
            price,
            quantity,
            filled,
            leaves,
            attributes,
        }
    }

    /// Creates an order as it was requested, with nothing filled or open.
    #[inline]
    pub fn requested(session: u32, order: &NewOrder, attributes: Attributes) -> Self {
        let NewOrder { cl_ord_id, instrument, account, side, ord_type, time_in_force, price, quantity } = *order;
        Self {
            session,
            cl_ord_id,
            instrument: Some(instrument),
            account: Some(account),
            side,
            ord_type,
            time_in_force,
            price: price.into(),
            quantity: Some(quantity).into(),
            filled: Some(0).into(),
            leaves: Some(0).into(),
            attributes: Some(attributes),
        }
    }

    fn live(session: u32, live: &LiveOrder) -> Self {
        let LiveOrder { cl_ord_id, instrument, account, side, ord_type, time_in_force, price, quantity, .. } = *live;
        let order = NewOrder { cl_ord_id, instrument, account, side, ord_type, time_in_force, price, quantity };
        let (filled, leaves) = (Some(live.filled).into(), Some(quantity - live.filled).into());
        Self { filled, leaves, ..Self::requested(session, &order, live.attributes) }
    }

    /// Returns the stop price, until the order is triggered.
    pub fn stop_price(&self) -> Option<i64> {
        self.attributes?.stop_price.get()
    }

    fn set_leaves(&mut self, leaves: i64) {
        (self.leaves, self.quantity) = (Some(leaves).into(), Some(self.filled.raw() + leaves).into());
    }

    fn set_price(&mut self, price: i64) {
        match &mut self.attributes {
            Some(attributes) if self.ord_type == OrdType::Stop => attributes.stop_price = Some(price).into(),
            _ => self.price = Some(price).into(),
        }
    }

    fn trigger(&mut self) {
        self.ord_type = if self.ord_type == OrdType::Stop { OrdType::Market } else { OrdType::Limit };
        self.attributes.iter_mut().for_each(|attributes| attributes.stop_price = Optional::NONE);
    }
}

/// The live orders.
pub struct Orders(ByOrder<Order>);

impl Orders {
    /// Starts with a replica's orders.
    pub fn of(replica: &Replica) -> Self {
        let orders_of = |(session, _)| {
            replica.engine().live_orders_of(session).map(move |live| (live.order_id, Order::live(session, &live)))
        };
        Self(replica.sessions().iter().flat_map(orders_of).collect())
    }

    /// Returns a live order.
    #[inline]
    pub fn get(&self, order_id: u64) -> Option<&Order> {
        self.0.get(&order_id)
    }

    /// Applies an event that concerns one order, and returns the order's id and its state afterwards. A triggered order
    /// is returned in its state before the trigger.
    #[inline]
    pub fn apply(&mut self, event: &Event) -> Option<(u64, Order)> {
        macro_rules! accept {
            ($kind:ident, $event:ident, $price:expr, $attributes:expr) => {{
                let $kind { cl_ord_id, instrument, account, side, ord_type, time_in_force, quantity, .. } = *$event;
                let price = $price;
                let order = NewOrder { cl_ord_id, instrument, account, side, ord_type, time_in_force, price, quantity };
                ($event.order_id, self.accept($event.order_id, Order::requested($event.session, &order, $attributes)))
            }};
        }
        Some(match event {
            Event::Accepted(e) => accept!(Accepted, e, e.price, Attributes::NONE),
            Event::AcceptedExtended(e) => accept!(AcceptedExtended, e, e.price.get(), e.attributes),
            Event::Reduced(e) => (e.order_id, self.update(e.order_id, |order| order.set_leaves(e.leaves))),
            Event::Cancelled(e) => (e.order_id, self.update(e.order_id, |order| order.leaves = Some(0).into())),
            Event::Refreshed(e) => (e.order_id, self.update(e.order_id, |_| {})),
            Event::Replaced(e) => {
                let replace = |order: &mut Order| {
                    order.cl_ord_id = e.cl_ord_id;
                    order.set_price(e.price);
                    order.set_leaves(e.leaves);
                };
                (e.order_id, self.update(e.order_id, replace))
            }
            Event::Triggered(e) => {
                let stop = self.update(e.order_id, |_| {});
                self.update(e.order_id, Order::trigger);
                (e.order_id, stop)
            }
            _ => return None,
        })
    }

    /// Applies one side of a trade, and returns its order.
    #[inline]
    pub fn fill(&mut self, party: &Party, quantity: i64) -> Order {
        self.update(party.order_id, |order| {
            (order.filled, order.leaves) = (Some(order.filled.raw() + quantity).into(), Some(party.leaves).into());
        })
    }

    #[inline]
    fn accept(&mut self, order_id: u64, mut order: Order) -> Order {
        order.leaves = order.quantity;
        let attributes = order.attributes.map(|all| Attributes { minimum_quantity: Optional::NONE, ..all });
        self.0.insert(order_id, Order { attributes, ..order });
        order
    }

    #[inline]
    fn update(&mut self, order_id: u64, change: impl FnOnce(&mut Order)) -> Order {
        let order = self.0.get_mut(&order_id).expect("the engine reports only on live orders");
        change(order);
        let order = *order;
        if order.leaves.raw() == 0 {
            self.0.remove(&order_id);
        }
        order
    }
}
