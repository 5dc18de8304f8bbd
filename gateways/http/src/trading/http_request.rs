//! The HTTP requests that bypass the application: valid orders, lists, changes and cancels. The application responds to
//! all others, and searches for the original of a retry whose bytes have changed. `idempotency.py` explains the keys.

use crate::limits::REQUEST_ID_BYTES_MAX;
use crate::request::{Head, decimal};
use crate::trading::batches::{Batch, Form};
use crate::trading::body::{Body, digest};
use crate::trading::commands::{self, CommandKey, NewOrderCommand};
use crate::trading::orders::OrderTracker;
use crate::trading::socket_request::{Operation, Request};
use gateways::instruments::Instruments;
use sha2::{Digest, Sha256};

/// The SHA-256 hash of an API key.
pub type KeyHash = [u8; 32];

/// The head of `POST /orders`, `PATCH /orders/ID` or `DELETE /orders/ID`.
pub struct OrderHead {
    /// The caller's API key.
    pub api_key: KeyHash,
    operation: Operation,
    order_id: u64,
    idempotency_key: Option<Vec<u8>>,
}

impl OrderHead {
    /// Returns `None` for any other request, and for a browser's, whose response may need CORS headers.
    pub fn read(head: &Head) -> Option<Self> {
        let (operation, order_id) = match (head.method(), head.target().strip_prefix(b"/orders")?) {
            (b"POST", b"") => (Operation::Place, 0),
            (b"PATCH", [b'/', id @ ..]) => (Operation::Change, decimal(id)?),
            (b"DELETE", [b'/', id @ ..]) => (Operation::Cancel, decimal(id)?),
            _ => return None,
        };
        let (scheme, secret) = head.values("authorization").next()?.split_at_checked("bearer ".len())?;
        let mut keys = head.values("idempotency-key");
        let key = keys.next();
        let is_plain = scheme.eq_ignore_ascii_case(b"bearer ")
            && key.is_none_or(|key| (1..=REQUEST_ID_BYTES_MAX).contains(&key.len()))
            && keys.chain(head.values("origin")).next().is_none();
        let (api_key, idempotency_key) = (Sha256::digest(secret).into(), key.map(<[u8]>::to_vec));
        is_plain.then_some(Self { api_key, operation, order_id, idempotency_key })
    }

    /// Returns the request's commands, or `None` unless all are valid.
    pub fn prepare(
        &self,
        body: &[u8],
        orders: &mut OrderTracker,
        instruments: &Instruments,
        logic_version: u32,
    ) -> Option<Batch> {
        let id = self.order_id;
        let (method, command) = match self.operation {
            Operation::Place => return self.place(body, orders, instruments),
            Operation::Change => ("PATCH", commands::replace(id, body, orders, instruments, logic_version)),
            _ if body.is_empty() => ("DELETE", commands::cancel(id, orders, logic_version)),
            _ => return None,
        };
        instruments.get(orders.find(id)?.now.instrument)?; // the response needs both
        Some(Batch::of(Form::Request, false, vec![self.request(command.ok()?, || format!("\0{method} {id}"))]))
    }

    fn place(&self, body: &[u8], orders: &mut OrderTracker, instruments: &Instruments) -> Option<Batch> {
        let (body, key) = (Body::parse(body).ok()?, self.idempotency_key.as_deref());
        let (list, is_list) = match &body {
            Body::One(order) => (std::slice::from_ref(order), false),
            Body::List(list) => (&list[..], true),
        };
        let prepare = |(index, order)| {
            let command = NewOrderCommand::new(order, key, index, instruments).ok()?.encode(orders);
            Some(self.request(command, || if list.len() > 1 { format!("\0{index}") } else { String::new() }))
        };
        let batch = Batch::of(Form::Request, is_list, list.iter().enumerate().map(prepare).collect::<Option<_>>()?);
        if key.is_none() || list.len() == 1 {
            return Some(batch);
        }
        let reservation = self.request([&commands::no_op()[..], b"list=", &digest(list)].concat(), String::new);
        Some(Batch::of(Form::Reservation(Box::new(batch)), false, vec![reservation]))
    }

    fn request(&self, command: Vec<u8>, key_suffix: impl FnOnce() -> String) -> Request {
        let key = self.idempotency_key.as_ref().map(|key| CommandKey::new(key, &key_suffix()));
        Request { operation: self.operation, order_id: self.order_id, command, key, keyed: None }
    }
}
