//! The parser of the order entry WebSocket's messages.

use crate::limits::{ORDERS_MAX, REQUEST_ID_BYTES_MAX};
use crate::trading::batch::{Batch, Form, Operation, Request};
use crate::trading::body::OrderBody;
use crate::trading::codec::Codec;
use crate::trading::commands::{self, NotSent};
use crate::trading::fields::{self, Field, unquoted};
use crate::trading::idempotency::{self, Attempt, Key};
use crate::trading::names::{Names, name_of};
use crate::trading::orders::OrderTracker;
use crate::trading::problem::Problem;
use crate::trading::valid_json::ValidJson;
use engine::command::{Command, MassCancel, OptionalSide};
use engine::event::RejectReason;
use gateways::instruments::Instruments;
use std::collections::BTreeMap;

const FIELDS: [&str; 8] =
    ["id", "op", "order", "idempotency_key", "order_id", "client_order_id", "change", "instrument"];
const OPERATIONS: Names<Operation> = &[
    ("place", Operation::Place),
    ("change", Operation::Change),
    ("cancel", Operation::Cancel),
    ("cancel_all", Operation::CancelAll),
];

/// The result of parsing a valid request.
enum Parsed {
    Request(Request),
    /// A cancel of all orders with this client order id.
    CancelNamed(String),
}

impl From<Problem> for NotSent {
    fn from(problem: Problem) -> Self {
        Self::Invalid(problem)
    }
}

impl Batch {
    /// Parses a WebSocket message. An invalid request gets its response now, and does not affect the others.
    pub fn of_message(message: &str, orders: &mut OrderTracker, codec: &Codec, logic_version: u32) -> Self {
        let requests = match split(message) {
            Ok(requests) => requests,
            Err(problem) => {
                let mut batch = Self::default();
                batch.add(None, Err(problem));
                return batch;
            }
        };
        let mut batch = Self::with_capacity(Form::Message, message.trim_start().starts_with('['), requests.len());
        let mut cancelled_names = BTreeMap::new();
        for (index, json) in requests.into_iter().enumerate() {
            let (id, parsed) = parse(json, orders, &codec.instruments, logic_version);
            let request = match parsed {
                Ok(Parsed::Request(request)) => Ok(request),
                Ok(Parsed::CancelNamed(name)) => {
                    let previous = cancelled_names.insert(name.clone(), batch.unsent.len());
                    batch.cancel_named(index, &name, previous, orders);
                    Err(codec.rejected(RejectReason::UnknownOrder as u8)) // unless a cancel succeeds
                }
                Err(NotSent::Invalid(problem)) => Err(problem),
                Err(NotSent::Rejected(reason)) => Err(codec.rejected(reason as u8)),
                Err(NotSent::UnknownInstrument) => {
                    batch.lacks_instrument = true;
                    let message = "the order's instrument cannot be looked up; nothing was done, try again".into();
                    Err(Problem { status: 503, code: "venue_away".into(), message })
                }
            };
            batch.add(id, request);
        }
        batch
    }
}

/// Splits a message, which is one request or a list, into its requests.
fn split(message: &str) -> Result<Vec<ValidJson<'_>>, Problem> {
    let json = ValidJson::parse(message)?;
    let items = json.items().map_or_else(|| vec![json], Vec::from_iter);
    if !(1..=ORDERS_MAX).contains(&items.len()) {
        return Err(Problem::invalid(format!("a list must have 1 to {ORDERS_MAX} requests, not {}", items.len())));
    }
    Ok(items)
}

/// Parses one request. Also returns its `id` as JSON, even if the rest is invalid.
fn parse<'a>(
    json: ValidJson<'a>,
    orders: &mut OrderTracker,
    instruments: &Instruments,
    logic_version: u32,
) -> (Option<&'a str>, Result<Parsed, NotSent>) {
    match fields::read(json, &FIELDS, None) {
        Ok([id, ..]) if id.json().is_some_and(|id| !is_valid_id(id)) => {
            let expected = format!("must be a number, or a string of up to {REQUEST_ID_BYTES_MAX} bytes");
            (None, Err(id.invalid(&expected).into()))
        }
        Ok(fields) => (fields[0].json(), prepare(&fields, orders, instruments, logic_version)),
        Err(problem) => {
            let members = json.members().into_iter().flatten();
            let id = members.filter(|(name, _)| unquoted(name.text()).as_deref() == Some("id")).last();
            (id.map(|(_, id)| id.text()).filter(|id| is_valid_id(id)), Err(problem.into()))
        }
    }
}

fn is_valid_id(json: &str) -> bool {
    json.trim_matches('"').len() <= REQUEST_ID_BYTES_MAX
        && matches!(json.bytes().next(), Some(b'"' | b'-' | b'0'..=b'9'))
}

fn prepare(
    [_, op, order, key, target, name, change, instrument]: &[Field; FIELDS.len()],
    orders: &mut OrderTracker,
    instruments: &Instruments,
    logic_version: u32,
) -> Result<Parsed, NotSent> {
    let operation = op.required(op.choice(OPERATIONS)?)?;
    let has_target = matches!(operation, Operation::Change | Operation::Cancel);
    for (field, is_allowed) in [
        (order, operation == Operation::Place),
        (key, operation == Operation::Place),
        (target, has_target),
        (name, operation == Operation::Cancel),
        (change, operation == Operation::Change),
        (instrument, operation == Operation::CancelAll),
    ] {
        if field.json().is_some() && !is_allowed {
            return Err(field
                .invalid(&format!("'{}' does not take this field", name_of(OPERATIONS, operation)))
                .into());
        }
    }
    if let Some(client_order_id) = name.text()? {
        return match target.json() {
            Some(_) => Err(name.invalid("send either this field or order_id").into()),
            None => Ok(Parsed::CancelNamed(client_order_id.into())),
        };
    }
    let order_id = if has_target { target.required(target.id()?)? } else { 0 };
    if has_target && orders.find(order_id).is_some_and(|known| instruments.get(known.now.instrument).is_none()) {
        return Err(NotSent::UnknownInstrument);
    }
    let command = match operation {
        Operation::Place => return Ok(Parsed::Request(place(order, key, orders, instruments)?)),
        Operation::Change => {
            commands::replace(order_id, change.required(change.json())?.as_bytes(), orders, instruments, logic_version)?
        }
        Operation::Cancel => commands::cancel(order_id, orders, logic_version)?,
        Operation::CancelAll => {
            let find = |symbol: &str| {
                instruments
                    .find(symbol.as_bytes())
                    .map(|terms| terms.id)
                    .ok_or_else(|| Problem::unknown_instrument(symbol))
            };
            let instrument = instrument.text()?.as_deref().map(find).transpose()?;
            commands::encode(&Command::MassCancel(MassCancel { instrument, side: OptionalSide::Both, account: None }))
        }
    };
    Ok(Parsed::Request(Request { operation, order_id, attempt: Attempt::plain(command) }))
}

fn place(order: &Field, key: &Field, orders: &mut OrderTracker, instruments: &Instruments) -> Result<Request, Problem> {
    let key_bytes = key.text()?.map(|text| Key::from(text.as_bytes()));
    if key_bytes.as_ref().is_some_and(|key| !idempotency::is_valid(key)) {
        return Err(key.invalid(&format!("must have 1 to {REQUEST_ID_BYTES_MAX} bytes, and no NUL")));
    }
    let body = OrderBody::parse(order.required_json()?, None)?;
    Attempt::order(&body, key_bytes.as_ref(), orders, instruments).map(Request::place)
}
