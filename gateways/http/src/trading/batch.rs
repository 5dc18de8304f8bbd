//! A batch: one HTTP request or WebSocket message, from its text to its response.

use crate::auth::KeyHash;
use crate::json::{Object, list};
use crate::trading::account::{AccountQuery, write_query};
use crate::trading::client_order_id::{cl_ord_id_of, client_order_id};
use crate::trading::commands;
use crate::trading::idempotency::{Attempt, KeyedList};
use crate::trading::orders::{CommandResult, OrderTracker};
use crate::trading::problem::Problem;
use engine::command::{CancelOrder, Command};
use gateways::instruments::Instruments;
use std::collections::VecDeque;
use std::ops::Range;

/// Estimates of JSON sizes, for preallocating buffers.
const ENTRY_OVERHEAD_BYTES: usize = 64;
const TYPICAL_ORDER_BYTES: usize = 448;

/// The kind of a request.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Operation {
    Place,
    Change,
    Cancel,
    CancelAll,
}

/// A valid request, with its next command.
pub(super) struct Request {
    pub operation: Operation,
    /// The order to change or cancel, if the request has its id; otherwise 0.
    pub order_id: u64,
    pub attempt: Attempt,
}

impl Request {
    pub fn place(attempt: Attempt) -> Self {
        Self { operation: Operation::Place, order_id: 0, attempt }
    }

    /// Creates the cancel of an order that may have no order id yet.
    fn cancel(orig_cl_ord_id: u64) -> Self {
        let attempt = Attempt::plain(commands::encode(&Command::Cancel(CancelOrder { orig_cl_ord_id })));
        Self { operation: Operation::Cancel, order_id: 0, attempt }
    }

    pub fn is_cancel(&self) -> bool {
        matches!(self.operation, Operation::Cancel | Operation::CancelAll)
    }
}

/// The result of a batch. That of a WebSocket message is always a response.
#[derive(Debug, PartialEq, Eq)]
pub enum Completion {
    /// The HTTP status and the JSON.
    Response(u16, Vec<u8>),
    /// The request has failed as a whole.
    Failure(Problem),
    /// The result of the command of [`Batch::of_command`], even if it was rejected.
    Result(CommandResult),
}

/// The source of a batch.
#[derive(Default)]
pub(super) enum Form {
    #[default]
    Message,
    /// An HTTP request, with its API key.
    Request(KeyHash),
    /// A step of a request that the application serves.
    Command,
}

pub(super) enum Response {
    /// The status, and the order's byte range in [`Batch::orders_json`].
    Order(u16, Range<usize>),
    Cancelled(u64),
    /// The number of orders that were cancelled by their client order id, and the byte range of the last.
    CancelledNamed(u64, Range<usize>),
    Problem(Problem),
}

#[derive(Default)]
pub(super) struct Entry {
    /// The client's id, as JSON.
    id: Option<Box<str>>,
    response: Option<Response>,
}

impl Entry {
    /// Records the response to one of the request's commands. A cancel by client order id has one for each order: it
    /// skips those that have ended, and fails if any other may still be live.
    pub fn record(&mut self, response: Response) {
        let has_ended = |problem: &Problem| problem.code == "unknown_order";
        self.response = Some(match (self.response.take(), response) {
            (Some(Response::Problem(earlier)), _) if !has_ended(&earlier) => Response::Problem(earlier),
            (Some(earlier), Response::Problem(problem)) if has_ended(&problem) => earlier,
            (Some(Response::CancelledNamed(earlier, _)), Response::CancelledNamed(count, order)) => {
                Response::CancelledNamed(earlier + count, order)
            }
            (_, response) => response,
        });
    }
}

/// The requests that share one response.
#[derive(Default)]
pub struct Batch {
    /// True if a request was refused for an instrument that a newer table may have.
    pub lacks_instrument: bool,
    /// The number of new orders and changes. These count against rate limits.
    pub order_count: u32,
    pub(super) form: Form,
    is_list: bool,
    pub(super) entries: Vec<Entry>,
    /// Set once the result no longer depends on the entries.
    pub(super) early_completion: Option<Box<Completion>>,
    /// The JSON of every response's order, in one buffer to avoid an allocation per order.
    orders_json: Vec<u8>,
    /// Valid requests that the link has not taken yet, each with the index of its entry.
    pub(super) unsent: VecDeque<(usize, Request)>,
    /// The later stages of a list with an idempotency key.
    pub(super) keyed_list: Option<Box<KeyedList>>,
    /// The number of requests that have left `unsent`, and have not ended.
    pub(super) in_flight: usize,
}

impl Batch {
    /// Creates the batch of an HTTP request.
    pub(super) fn of_request(
        api_key: KeyHash,
        is_list: bool,
        requests: impl IntoIterator<Item = Result<Request, Problem>, IntoIter: ExactSizeIterator>,
    ) -> Self {
        let requests = requests.into_iter();
        let mut batch = Self::with_capacity(Form::Request(api_key), is_list, requests.len());
        for request in requests {
            batch.order_count += u32::from(request.is_err()); // an invalid order of a list counts too
            batch.add(None, request);
        }
        batch
    }

    /// Creates the batch of a list with an idempotency key, which begins with its reservation.
    pub(super) fn of_keyed_list(api_key: KeyHash, (list, reservation): (KeyedList, Attempt)) -> Self {
        let entries = Vec::from_iter(list.held().map(|_| Entry::default()));
        let lacks_instrument = list.held().filter_map(Attempt::refusal).any(Problem::is_unknown_instrument);
        Self {
            lacks_instrument,
            order_count: entries.len() as u32,
            form: Form::Request(api_key),
            is_list: true,
            entries,
            unsent: [(0, Request::place(reservation))].into(),
            keyed_list: Some(Box::new(list)),
            ..Self::default()
        }
    }

    /// Creates a batch that ends with [`Completion::Result`]. No rate limit applies to it.
    pub fn of_command(attempt: Attempt) -> Self {
        let mut batch = Self::with_capacity(Form::Command, false, 1);
        batch.add(None, Ok(Request { operation: Operation::Cancel, order_id: 0, attempt }));
        batch
    }

    pub(super) fn with_capacity(form: Form, is_list: bool, count: usize) -> Self {
        let (entries, unsent) = (Vec::with_capacity(count), VecDeque::with_capacity(count));
        Self { form, is_list, entries, unsent, ..Self::default() }
    }

    /// Adds an entry.
    pub(super) fn add(&mut self, id: Option<&str>, request: Result<Request, Problem>) {
        let refusal = request.as_ref().map_or_else(Some, |request| request.attempt.refusal());
        self.lacks_instrument |= refusal.is_some_and(Problem::is_unknown_instrument);
        let response = match request {
            Ok(request) => {
                self.order_count += u32::from(!request.is_cancel());
                self.unsent.push_back((self.entries.len(), request));
                None
            }
            Err(problem) => Some(Response::Problem(problem)),
        };
        self.entries.push(Entry { id: id.map(Into::into), response });
    }

    /// Makes the refusals of unknown symbols temporary, because no recorder has confirmed the instrument table.
    pub fn mark_symbols_unverified(&mut self) {
        for entry in &mut self.entries {
            if matches!(&entry.response, Some(Response::Problem(problem)) if problem.is_unknown_instrument()) {
                entry.response = Some(Response::Problem(Problem::symbol_unverified()));
            }
        }
        let unsent = self.unsent.iter_mut().map(|(_, request)| &mut request.attempt);
        let held = self.keyed_list.iter_mut().flat_map(|list| list.held_mut());
        unsent.chain(held).for_each(Attempt::mark_symbol_unverified);
    }

    /// Adds a cancel for each order with this client order id that is live, in flight, or earlier in the batch.
    /// `previous` is the position of the batch's last such cancel, which covers all orders before it.
    pub(super) fn cancel_named(&mut self, index: usize, name: &str, previous: Option<usize>, orders: &OrderTracker) {
        let mut ids = Vec::new();
        if previous.is_none() {
            ids.extend(orders.named(name, u64::MAX).iter().map(|order| order.now.cl_ord_id));
            ids.extend(orders.unacknowledged(name));
        }
        let earlier = self.unsent.range(previous.unwrap_or(0)..).map(|(_, request)| &request.attempt.command[..]);
        ids.extend(earlier.filter(|command| client_order_id(command) == Some(name)).map(cl_ord_id_of));
        self.unsent.extend(ids.into_iter().map(|id| (index, Request::cancel(id))));
    }

    /// Returns the response to a request that the venue has accepted. `order_id` is that of the [`Request`].
    pub(super) fn accepted(
        &mut self,
        (operation, order_id): (Operation, u64),
        result: &CommandResult,
        orders: &OrderTracker,
        instruments: &Instruments,
    ) -> Response {
        let (start, json) = (self.orders_json.len(), &mut self.orders_json);
        if start == 0 {
            json.reserve(TYPICAL_ORDER_BYTES * self.entries.len());
        }
        let mut order =
            |status, query: fn(u64) -> AccountQuery, id| match write_query(json, query(id), orders, instruments) {
                Ok(()) => Response::Order(status, start..json.len()),
                Err(_) => {
                    let message = format!("already executed for order {id}, whose details are no longer kept");
                    Response::Problem(Problem { status: 409, code: "done_before".into(), message })
                }
            };
        match operation {
            Operation::Place => order(201, AccountQuery::Entered, result.order_id),
            Operation::Cancel if order_id == 0 => match order(200, AccountQuery::Order, result.order_id) {
                Response::Order(_, order) => Response::CancelledNamed(1, order),
                problem => problem,
            },
            Operation::Change | Operation::Cancel => order(200, AccountQuery::Order, order_id),
            Operation::CancelAll => Response::Cancelled(result.cancelled),
        }
    }

    /// Fails an HTTP request as a whole. A WebSocket message fails only in the entry at `index`.
    pub(super) fn abort(&mut self, index: usize, problem: Problem) {
        match self.form {
            Form::Message => self.entries[index].record(Response::Problem(problem)),
            _ => _ = self.early_completion.get_or_insert_with(|| Box::new(Completion::Failure(problem))),
        }
        self.keyed_list = None;
    }

    pub(super) fn complete(self) -> Completion {
        let Self { form, is_list, mut entries, orders_json, early_completion, .. } = self;
        if let Some(completion) = early_completion {
            return *completion;
        }
        if let ([Entry { response, .. }], Form::Request(_) | Form::Command) = (&mut entries[..], form) {
            match response.take() {
                // Like a longer list, a list of one order fails as a whole if its key belongs to another request.
                Some(Response::Problem(problem)) if !is_list || problem.code == "key_reused" => {
                    return Completion::Failure(problem);
                }
                Some(Response::Order(status, _)) if !is_list => return Completion::Response(status, orders_json),
                other => *response = other,
            }
        }
        let mut text = Vec::with_capacity(orders_json.len() + ENTRY_OVERHEAD_BYTES * entries.len());
        if is_list {
            list(&mut text, entries.iter(), |entry, text| write_entry(entry, &orders_json, text));
        } else {
            write_entry(&entries[0], &orders_json, &mut text);
        }
        Completion::Response(201, text)
    }
}

fn write_entry(entry: &Entry, orders_json: &[u8], text: &mut Vec<u8>) {
    let mut fields = Object::new(text);
    if let Some(id) = &entry.id {
        fields.name("id").extend_from_slice(id.as_bytes());
    }
    match entry.response.as_ref().expect("the batch is complete") {
        Response::Order(status, order) => {
            fields.number("status", (*status).into());
            fields.name("order").extend_from_slice(&orders_json[order.clone()]);
        }
        Response::Cancelled(count) => {
            fields.number("status", 200);
            fields.number("orders", *count);
        }
        Response::CancelledNamed(count, order) => {
            fields.number("status", 200);
            fields.number("orders", *count);
            fields.name("order").extend_from_slice(&orders_json[order.clone()]);
        }
        Response::Problem(problem) => {
            fields.number("status", problem.status.into());
            problem.write(fields.name("problem"));
        }
    }
    fields.end();
}
