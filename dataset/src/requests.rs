//! A client's request about one order, decoded from its command.

use crate::client_ids::{ClientId, ClientIds};
use crate::gateway_ids::{client_order_id, orig_client_order_id};
use crate::order_columns::OrderColumns;
use crate::orders::Orders;
use engine::command::{Attributes, Command, ExtendedReplace, Optional, OrderRef, Side};
use engine::event::{Event, RejectReason};
use messages::{
    cancel_order_codec, cancel_order_extended_codec, new_order_codec, new_order_extended_codec, reduce_order_codec,
    replace_order_codec, replace_order_extended_codec, report_aggressor_codec, report_execution_codec,
};
use sequencer::log::frame::CommandFrame;
use sequencer::replica::Replica;

/// The kind of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    New,
    Cancel,
    Reduce,
    Replace,
}

/// A request as the client stated it.
pub struct Request {
    pub action: Action,
    /// The request's own id.
    pub id: ClientId,
    /// The id of the order that it addresses.
    pub orig_id: ClientId,
    /// The engine's id of that order.
    pub order_id: Option<u64>,
    /// The stated terms. Their `cl_ord_id` is that of the new or the addressed order, or 0.
    pub terms: OrderColumns,
}

impl Request {
    /// Decodes the replica's last command, if it is about one order. A malformed or skipped one has no terms.
    #[inline]
    pub fn of(command: &CommandFrame, replica: &Replica) -> Option<Self> {
        let action = match command.template() {
            new_order_codec::SBE_TEMPLATE_ID
            | new_order_extended_codec::SBE_TEMPLATE_ID
            | report_aggressor_codec::SBE_TEMPLATE_ID => Action::New,
            cancel_order_codec::SBE_TEMPLATE_ID | cancel_order_extended_codec::SBE_TEMPLATE_ID => Action::Cancel,
            reduce_order_codec::SBE_TEMPLATE_ID | report_execution_codec::SBE_TEMPLATE_ID => Action::Reduce,
            replace_order_codec::SBE_TEMPLATE_ID | replace_order_extended_codec::SBE_TEMPLATE_ID => Action::Replace,
            _ => return None,
        };
        let (id, orig_id) = (client_order_id(command.body), orig_client_order_id(command.body));
        let (id, orig_id, terms) =
            (ClientId::of_text(id), ClientId::of_text(orig_id), OrderColumns::unknown(command.session, 0));
        let mut request = Self { action, id, orig_id, order_id: None, terms };
        if reject_reason(replica) != Some(RejectReason::Skipped)
            && let Ok(decoded) = engine::decode(command.body, replica.logic_version())
        {
            request.set_terms(&decoded);
            if action == Action::New && command.has_trailer() {
                let named = replica.engine().named_account(command.session, command.body);
                request.terms.account = named.or(request.terms.account);
            }
        }
        Some(request)
    }

    #[inline]
    fn set_terms(&mut self, command: &Command) {
        let (session, terms) = (self.terms.session, &mut self.terms);
        match command {
            Command::New(order) => *terms = OrderColumns::requested(session, order, Attributes::NONE),
            Command::NewExtended(new) => *terms = OrderColumns::requested(session, &new.order, new.attributes),
            Command::ReportAggressor(order) => self.set_terms(&Command::NewExtended((*order).into())),
            Command::Cancel(cancel) => terms.cl_ord_id = cancel.orig_cl_ord_id,
            Command::Reduce(reduce) | Command::ReportExecution(reduce) => {
                (terms.cl_ord_id, terms.quantity) = (reduce.orig_cl_ord_id, Some(reduce.quantity).into());
            }
            Command::Replace(replace) => {
                terms.cl_ord_id = replace.orig_cl_ord_id;
                (terms.price, terms.quantity) = (Some(replace.price).into(), Some(replace.quantity).into());
                self.default_id(replace.cl_ord_id);
            }
            Command::CancelExtended(order) => self.address(order),
            Command::ReplaceExtended(ExtendedReplace { order, cl_ord_id, price, stop_price, quantity, .. }) => {
                (terms.price, terms.quantity) = (*price, *quantity);
                let attributes = Attributes { stop_price: *stop_price, ..Attributes::NONE };
                terms.attributes = (*stop_price != Optional::NONE).then_some(attributes);
                self.address(order);
                self.default_id(*cl_ord_id);
            }
            _ => {}
        }
        if self.action == Action::New && self.id == ClientId::Unknown {
            self.id = ClientId::Number(self.terms.cl_ord_id);
        }
    }

    fn address(&mut self, order: &OrderRef) {
        self.order_id = (order.order_id != 0).then_some(order.order_id);
        (self.terms.cl_ord_id, self.terms.instrument) = (order.orig_cl_ord_id, order.instrument);
        self.terms.side = Side::from(u8::from(order.side));
    }

    /// Uses a replace's numeric id if it has no text id. 0 means that the order keeps its id.
    fn default_id(&mut self, cl_ord_id: u64) {
        if self.id == ClientId::Unknown && cl_ord_id != 0 {
            self.id = ClientId::Number(cl_ord_id);
        }
    }

    /// Completes the ids of the order that the request addresses, and returns that order if it is live. `orders` and
    /// `ids` hold the state before the command; `replica` holds the state after it.
    #[inline]
    pub fn resolve(&mut self, orders: &Orders, ids: &ClientIds, replica: &Replica) -> Option<OrderColumns> {
        if self.action == Action::New {
            return None;
        }
        let OrderColumns { session, cl_ord_id, .. } = self.terms;
        self.order_id = match replica.events().first() {
            Some(Event::Cancelled(event)) => Some(event.order_id),
            Some(Event::Reduced(event)) => Some(event.order_id),
            Some(Event::Replaced(event)) => Some(event.order_id),
            _ => self.order_id.or_else(|| replica.engine().order_id_of(session, cl_ord_id)),
        };
        let mut order = self.order_id.and_then(|order_id| orders.get(order_id));
        if order.is_some_and(|order| order.session != session) {
            (self.order_id, order) = (None, None); // never attribute a request to another session's order
        }
        if self.orig_id == ClientId::Unknown {
            self.orig_id = match self.order_id.zip(order) {
                Some((order_id, order)) => ids.get(order_id, order.cl_ord_id),
                None if cl_ord_id != 0 => ClientId::Number(cl_ord_id),
                None => ClientId::Unknown,
            };
        }
        order
    }
}

/// Returns the reason for which the replica's last command was rejected.
#[inline]
pub fn reject_reason(replica: &Replica) -> Option<RejectReason> {
    if let Some(Event::Rejected(event)) = replica.events().first() { Some(event.reason) } else { None }
}
