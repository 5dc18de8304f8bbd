//! The firms behind a hub, and their orders. An order that an older gateway entered for a firm has a *shared id*: its
//! numeric id does not depend on the firm, so only its routing fields show whose it is.

use super::{Order, OrderRecord, Orders};
use crate::trading::client_id::{Firm, firm_id, firm_in, numeric_id};

/// The numeric ids under which a firm's ClOrdID may be stored.
#[derive(Clone, Copy)]
pub(super) struct IdKeys<'a> {
    firm: Firm<'a>,
    pub own: u64,
    pub shared: u64,
}

impl<'a> IdKeys<'a> {
    pub fn of(firm: Firm<'a>, id: &[u8]) -> Self {
        let own = firm_id(firm, id);
        Self { firm, own, shared: if firm.is_some() { numeric_id(id) } else { own } }
    }

    /// Returns true if `key`, which is a numeric id of the order in `record`, stands for this ClOrdID.
    pub fn matches<'r>(self, key: u64, record: impl FnOnce() -> Option<&'r OrderRecord>) -> bool {
        key == self.own || (key == self.shared && record().is_some_and(|record| firm_in(&record.fields) == self.firm))
    }
}

impl Orders {
    /// Returns true if the session has entered an order for a firm.
    pub fn has_firms(&self) -> bool {
        !self.firms.is_empty()
    }

    /// Returns the firms for which the session has entered orders.
    pub fn firms(&self) -> impl Iterator<Item = &[u8]> {
        self.firms.iter().map(|firm| &firm[..])
    }

    /// Returns the firm that owns an order.
    pub fn firm_of(&self, order: &Order) -> Firm<'_> {
        firm_in(&self.record(order.order_id)?.fields)
    }

    /// Returns the firm that has an order by this ClOrdID, unless several have.
    pub fn only_firm_with(&self, id: &[u8]) -> Firm<'_> {
        let mut firms = self.firms().filter(|firm| self.find(Some(firm), None, Some(id)).is_some());
        firms.next().filter(|_| firms.next().is_none())
    }

    /// Returns the order with this order id if the firm may address it. The ClOrdID `id` proves that for an order
    /// whose routing fields were lost with the session's history.
    pub fn get_for(&self, firm: Firm, order_id: u64, id: Option<&[u8]>) -> Option<&Order> {
        self.get(order_id).filter(|order| {
            firm.is_none() || self.firm_of(order) == firm || id.is_some_and(|id| firm_id(firm, id) == order.cl_ord_id)
        })
    }

    /// Returns the firm's live order with this ClOrdID, if it has a shared id.
    pub fn live_with_shared_id(&self, firm: Firm, id: &[u8]) -> Option<&Order> {
        firm.and_then(|_| self.live_by_cl_ord_id(numeric_id(id))).filter(|order| self.firm_of(order) == firm)
    }

    /// Returns the number that stands for a firm's ClOrdID in a command.
    pub fn engine_id(&self, firm: Firm, id: &[u8]) -> u64 {
        self.live_with_shared_id(firm, id).map_or_else(|| firm_id(firm, id), |order| order.cl_ord_id)
    }

    pub(super) fn add_firm_of(&mut self, slot: u32) {
        if let Some(firm) = firm_in(&self.slots[slot as usize].fields).filter(|firm| !self.firms.contains(*firm)) {
            self.firms.insert(firm.into());
        }
    }
}
