//! The HTTP requests that place, change or cancel orders. The dispatcher and the application both prepare them here.

use crate::auth::{KeyHash, bearer_key};
use crate::request::{Head, decimal};
use crate::trading::batch::{Batch, Operation, Request};
use crate::trading::body::{Body, OrderBody};
use crate::trading::commands::{self, NotSent};
use crate::trading::idempotency::{Attempt, Key, KeyedList, header_key};
use crate::trading::orders::OrderTracker;
use crate::trading::problem::Problem;
use gateways::instruments::Instruments;

/// The method and the target of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// `POST /orders`.
    Place,
    /// `PATCH /orders/ID`.
    Change(u64),
    /// `DELETE /orders/ID`.
    Cancel(u64),
}

/// The head of such a request.
pub struct OrderHead {
    /// The caller's API key.
    pub api_key: KeyHash,
    /// The request's method and target.
    pub action: Action,
    /// Its `Idempotency-Key`.
    pub idempotency_key: Option<Key>,
}

impl OrderHead {
    /// Reads a head that may bypass the application. Returns `None` for any other route, for an invalid head, and for
    /// a browser's, whose response may need CORS headers.
    pub fn read(head: &Head) -> Option<Self> {
        let action = match (head.method(), head.target().strip_prefix(b"/orders")?) {
            (b"POST", b"") => Action::Place,
            (b"PATCH", [b'/', id @ ..]) => Action::Change(decimal(id)?),
            (b"DELETE", [b'/', id @ ..]) => Action::Cancel(decimal(id)?),
            _ => return None,
        };
        let (api_key, idempotency_key) = (bearer_key(head)?, header_key(head.values("idempotency-key")).ok()?);
        let is_browser = head.values("origin").next().is_some();
        (!is_browser).then(|| Self { api_key, action, idempotency_key: idempotency_key.map(Key::from) })
    }

    /// Returns the request's batch. An invalid order in a list fails alone. The body of a cancel is ignored.
    pub fn prepare(
        &self,
        body: &[u8],
        orders: &mut OrderTracker,
        instruments: &Instruments,
        logic_version: u32,
    ) -> Result<Batch, NotSent> {
        let key = self.idempotency_key.as_deref();
        let request = match self.action {
            Action::Place => return Ok(self.place(body, orders, instruments)?),
            Action::Change(order_id) => {
                let command = commands::replace(order_id, body, orders, instruments, logic_version)?;
                Request {
                    operation: Operation::Change,
                    order_id,
                    attempt: Attempt::replace(command, key, order_id, body),
                }
            }
            Action::Cancel(order_id) => {
                let command = commands::cancel(order_id, orders, logic_version)?;
                let attempt = Attempt::cancel(command, key, format_args!("DELETE {order_id}"));
                Request { operation: Operation::Cancel, order_id, attempt }
            }
        };
        Ok(Batch::of_request(self.api_key, false, [Ok(request)]))
    }

    /// Like [`Self::prepare`], but returns `None` if the request needs the application: to refuse it, to check its
    /// body, or to look up an instrument.
    pub fn prepare_routine(
        &self,
        body: &[u8],
        orders: &mut OrderTracker,
        instruments: &Instruments,
        logic_version: u32,
    ) -> Option<Batch> {
        if let Action::Cancel(order_id) = self.action {
            instruments.get(orders.find(order_id).filter(|_| body.is_empty())?.now.instrument)?;
        }
        self.prepare(body, orders, instruments, logic_version).ok().filter(|batch| !batch.lacks_instrument)
    }

    fn place(&self, body: &[u8], orders: &mut OrderTracker, instruments: &Instruments) -> Result<Batch, Problem> {
        let key = self.idempotency_key.as_ref();
        let list = match Body::parse(body)? {
            Body::One(order) => {
                let request = Request::place(Attempt::order(&order, key, orders, instruments)?);
                return Ok(Batch::of_request(self.api_key, false, [Ok(request)]));
            }
            Body::List(list) => list,
        };
        // A list of one order is the same request as that order alone.
        if let Some(key) = key.filter(|_| list.len() > 1) {
            return Ok(Batch::of_keyed_list(self.api_key, KeyedList::new(&list, key, instruments)));
        }
        let request = |order: &OrderBody| Attempt::order(order, key, orders, instruments).map(Request::place);
        Ok(Batch::of_request(self.api_key, true, list.iter().map(request)))
    }
}
