//! The selection of live orders by the query of `GET /orders` or `DELETE /orders`.

use crate::trading::account::{QueryError, write_orders};
use crate::trading::orders::{OrderTracker, TrackedOrder};
use gateways::instruments::{Instruments, symbol};

/// The conditions that an order must meet. `None` accepts any value.
#[derive(Default)]
pub struct OrderFilter<'a> {
    /// The symbol under which the order was placed.
    pub symbol: Option<&'a str>,
    /// The order's side.
    pub side: Option<u8>,
    /// The order's account.
    pub account: Option<u32>,
}

impl OrderFilter<'_> {
    /// Returns true if the order matches. An instrument that is newer than the listings may have any symbol.
    pub fn accepts(&self, tracked: &TrackedOrder, instruments: &Instruments) -> bool {
        let order = &tracked.now;
        let terms = instruments.get(order.instrument);
        self.symbol.zip(terms).is_none_or(|(wanted, terms)| wanted.as_bytes() == symbol(terms))
            && self.side.is_none_or(|side| side == order.side)
            && self.account.is_none_or(|account| account == order.account)
    }

    /// Returns a JSON array of the matching live orders, among all or among those with a client order id.
    pub fn live_orders(
        &self,
        client_order_id: Option<&str>,
        orders: &OrderTracker,
        instruments: &Instruments,
    ) -> Result<Vec<u8>, QueryError> {
        let mut live = client_order_id.map_or_else(|| orders.live().collect(), |id| orders.named(id, u64::MAX));
        live.retain(|order| self.accepts(order, instruments));
        let mut text = Vec::new();
        write_orders(&mut text, live.into_iter(), instruments).map(|()| text)
    }
}
