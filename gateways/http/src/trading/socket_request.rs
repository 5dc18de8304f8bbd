//! The parser of the order entry WebSocket's messages.

use crate::limits::{ORDERS_MAX, REQUEST_ID_BYTES_MAX};
use crate::trading::body::OrderBody;
use crate::trading::commands::{self, CommandKey, NewOrderCommand, NotSent};
use crate::trading::fields::{self, Field, unquoted};
use crate::trading::names::{Names, name_of};
use crate::trading::orders::OrderTracker;
use crate::trading::problem::Problem;
use crate::trading::valid_json::ValidJson;
use engine::command::{CancelOrder, Command, MassCancel, OptionalSide};
use gateways::instruments::Instruments;

const FIELDS: [&str; 8] =
    ["id", "op", "order", "idempotency_key", "order_id", "client_order_id", "change", "instrument"];
const OPERATIONS: Names<Operation> = &[
    ("place", Operation::Place),
    ("change", Operation::Change),
    ("cancel", Operation::Cancel),
    ("cancel_all", Operation::CancelAll),
];

/// The field `op` of a request.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Operation {
    Place,
    Change,
    Cancel,
    CancelAll,
}

/// A valid request.
pub struct Request {
    pub operation: Operation,
    /// The order to change or cancel, if the request has its id; otherwise 0.
    pub order_id: u64,
    /// A no-op if the request is refused, and only checks whether its key is in use.
    pub command: Vec<u8>,
    pub(super) key: Option<CommandKey>,
    pub keyed: Option<Box<KeyedOrder>>,
}

/// A WebSocket's new order with an idempotency key.
pub struct KeyedOrder {
    pub key: String,
    pub json: String,
    /// The response if the order does not fit the current instruments, unless it is the retry of one that did.
    pub refusal: Option<Problem>,
}

/// The result of parsing a valid request.
pub enum Parsed {
    Request(Request),
    /// A cancel of all orders with this client order id.
    CancelNamed(String),
}

impl Request {
    /// Creates the cancel of an order that may have no order id yet.
    pub fn cancel(orig_cl_ord_id: u64) -> Self {
        let command = commands::encode(&Command::Cancel(CancelOrder { orig_cl_ord_id }));
        Self { operation: Operation::Cancel, order_id: 0, command, key: None, keyed: None }
    }
}

impl From<Problem> for NotSent {
    fn from(problem: Problem) -> Self {
        Self::Invalid(problem)
    }
}

/// Splits a message, which is one request or a list, into its requests.
pub fn split(message: &str) -> Result<Vec<ValidJson<'_>>, Problem> {
    let json = ValidJson::parse(message)?;
    let items = json.items().map_or_else(|| vec![json], Vec::from_iter);
    if !(1..=ORDERS_MAX).contains(&items.len()) {
        return Err(Problem::invalid(format!("a list must have 1 to {ORDERS_MAX} requests, not {}", items.len())));
    }
    Ok(items)
}

/// Parses one request. Also returns its `id` as JSON, even if the rest is invalid.
pub fn parse<'a>(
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
    Ok(Parsed::Request(Request { operation, order_id, command, key: None, keyed: None }))
}

fn place(order: &Field, key: &Field, orders: &mut OrderTracker, instruments: &Instruments) -> Result<Request, Problem> {
    let key_text = key.text()?;
    let key_bytes = key_text.as_deref().map(str::as_bytes);
    if key_bytes.is_some_and(|key| !(1..=REQUEST_ID_BYTES_MAX).contains(&key.len()) || key.contains(&0)) {
        return Err(key.invalid(&format!("must have 1 to {REQUEST_ID_BYTES_MAX} bytes, and no NUL")));
    }
    let json = order.required_json()?;
    let body = OrderBody::parse(json, None)?;
    let was_valid = |key: &[u8]| NewOrderCommand::variants(&body, key, 0, instruments).iter().any(Result::is_ok);
    let (command, refusal) = match NewOrderCommand::new(&body, key_bytes, 0, instruments) {
        Ok(command) => (command.encode(orders), None),
        Err(problem) if key_bytes.is_some_and(was_valid) => (commands::no_op(), Some(problem)),
        Err(problem) => return Err(problem),
    };
    let key = key_bytes.map(|key| CommandKey::new(key, ""));
    let key = if refusal.is_some() { key.map(CommandKey::probe) } else { key };
    let keyed = key_text.map(|key| Box::new(KeyedOrder { key: key.into(), json: json.text().into(), refusal }));
    Ok(Request { operation: Operation::Place, order_id: 0, command, key, keyed })
}
