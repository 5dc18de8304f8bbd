//! A session's requests in progress. A batch is one HTTP request or WebSocket message, from its text to its response.

use crate::json::{Object, list};
use crate::trading::account::{AccountQuery, write_query};
use crate::trading::client_order_id::{cl_ord_id_of, client_order_id};
use crate::trading::commands::NotSent;
use crate::trading::orders::{CommandResult, OrderTracker};
use crate::trading::problem::Problem;
use crate::trading::socket_request::{self, KeyedOrder, Operation, Parsed, Request};
use engine::event::RejectReason;
use gateways::instruments::Instruments;
use messages::outcome_kind::OutcomeKind;
use messages::{outcome_codec, rejected_codec};
use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

/// Estimates of JSON sizes, for preallocating buffers.
const ENTRY_OVERHEAD_BYTES: usize = 64;
const TYPICAL_ORDER_BYTES: usize = 448;

/// Identifies a batch within its session.
pub type BatchId = u64;

/// Identifies the connection that gets a batch's response.
pub type ClientId = u64;

/// A batch that has ended.
pub type Completed = (ClientId, BatchId, Completion);

/// The result of a batch. That of a WebSocket message is always a response.
pub enum Completion {
    /// The HTTP status and the JSON.
    Response(u16, Vec<u8>),
    /// The key of this list is reserved, so its orders may be sent.
    Reserved(Box<Batch>),
    /// The venue has refused an idempotency key. The application repeats the request, which that key makes safe.
    KeyRefused,
}

/// The source of a batch.
#[derive(Default)]
pub(super) enum Form {
    #[default]
    Message,
    Request,
    /// The no-op that reserves the key of this list.
    Reservation(Box<Batch>),
}

/// The response to each `RejectReason`.
pub type Rejects = BTreeMap<u8, Problem>;

enum Response {
    /// The status, and the order's byte range in [`Batch::orders_json`].
    Order(u16, Range<usize>),
    Cancelled(u64),
    /// The number of orders that were cancelled by their client order id, and the byte range of the last.
    CancelledNamed(u64, Range<usize>),
    Problem(Problem),
}

struct Entry {
    /// The client's id, as JSON.
    id: Option<Box<str>>,
    response: Option<Response>,
}

impl Entry {
    /// Records the response to one of the request's commands. A cancel by client order id has one for each order: it
    /// skips those that have ended, and fails if any other may still be live.
    fn record(&mut self, response: Response) {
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
    /// True if a request was refused for an instrument that newer listings may have.
    pub lacks_instrument: bool,
    client: ClientId,
    form: Form,
    is_list: bool,
    is_key_refused: bool,
    entries: Vec<Entry>,
    /// The JSON of every response's order, in one buffer to avoid an allocation per order.
    orders_json: Vec<u8>,
    /// Valid requests that the link has not taken yet, each with the index of its entry.
    unsent: VecDeque<(usize, Request)>,
    in_flight: usize,
}

impl Batch {
    /// Creates a batch of valid requests.
    pub(super) fn of(form: Form, is_list: bool, requests: Vec<Request>) -> Self {
        let entries = requests.iter().map(|_| Entry { id: None, response: None }).collect();
        Self { form, is_list, entries, unsent: requests.into_iter().enumerate().collect(), ..Self::default() }
    }

    /// Parses a message. An invalid request gets its response now, and does not affect the others.
    pub fn parse(
        message: &str,
        orders: &mut OrderTracker,
        instruments: &Instruments,
        rejects: &Rejects,
        logic_version: u32,
    ) -> Self {
        let is_list = message.trim_start().starts_with('[');
        let requests = match socket_request::split(message) {
            Ok(requests) => requests,
            Err(problem) => {
                let entry = Entry { id: None, response: Some(Response::Problem(problem)) };
                return Self { entries: vec![entry], ..Self::default() };
            }
        };
        let (entries, unsent) = (Vec::with_capacity(requests.len()), VecDeque::with_capacity(requests.len()));
        let mut batch = Self { is_list, entries, unsent, ..Self::default() };
        let mut cancelled_names = BTreeMap::new();
        for (index, json) in requests.into_iter().enumerate() {
            let (id, request) = socket_request::parse(json, orders, instruments, logic_version);
            let problem = match request {
                Ok(Parsed::CancelNamed(name)) => {
                    let previous = cancelled_names.insert(name.clone(), batch.unsent.len());
                    batch.cancel_named(index, &name, previous, orders);
                    Some(rejected(RejectReason::UnknownOrder as u8, rejects)) // unless a cancel succeeds
                }
                Ok(Parsed::Request(request)) => {
                    let refusal = request.keyed.as_ref().and_then(|keyed| keyed.refusal.as_ref());
                    batch.lacks_instrument |= refusal.is_some_and(|problem| problem.code == "unknown_instrument");
                    batch.unsent.push_back((index, request));
                    None
                }
                Err(NotSent::Invalid(problem)) => {
                    batch.lacks_instrument |= problem.code == "unknown_instrument";
                    Some(problem)
                }
                Err(NotSent::Rejected(reason)) => Some(rejected(reason as u8, rejects)),
                Err(NotSent::UnknownInstrument) => {
                    batch.lacks_instrument = true;
                    let message = "the order's instrument cannot be looked up; nothing was done, try again".into();
                    Some(Problem { status: 503, code: "venue_away".into(), message })
                }
            };
            batch.entries.push(Entry { id: id.map(Into::into), response: problem.map(Response::Problem) });
        }
        batch
    }

    /// Adds a cancel for each order with this client order id that is live, in flight, or earlier in the batch.
    /// `previous` is the position of the batch's last such cancel, which covers all orders before it.
    fn cancel_named(&mut self, index: usize, name: &str, previous: Option<usize>, orders: &OrderTracker) {
        let mut ids = Vec::new();
        if previous.is_none() {
            ids.extend(orders.named(name, u64::MAX).iter().map(|order| order.now.cl_ord_id));
            ids.extend(orders.unacknowledged(name));
        }
        let earlier = self.unsent.range(previous.unwrap_or(0)..).map(|(_, request)| &request.command[..]);
        ids.extend(earlier.filter(|command| client_order_id(command) == Some(name)).map(cl_ord_id_of));
        self.unsent.extend(ids.into_iter().map(|id| (index, Request::cancel(id))));
    }

    /// Returns the number of unsent new orders and changes. These count against rate limits.
    pub fn order_count(&self) -> usize {
        match &self.form {
            Form::Reservation(list) => list.order_count(),
            _ => self.unsent.iter().filter(|(_, request)| !is_cancel(request)).count(),
        }
    }

    fn complete(self) -> Completion {
        let Self { entries, orders_json, .. } = self;
        let buffer = || Vec::with_capacity(orders_json.len() + ENTRY_OVERHEAD_BYTES * entries.len());
        let failure = |problem: &Problem| {
            let mut text = buffer();
            write_problem(problem, &mut text);
            Completion::Response(problem.status, text)
        };
        match (self.form, self.is_list, &entries[0].response) {
            _ if self.is_key_refused => Completion::KeyRefused,
            (Form::Reservation(list), _, None) => Completion::Reserved(list),
            (Form::Reservation(_), ..) => failure(&Problem::venue_busy()), // the no-op's outcome does not matter
            (Form::Request, false, Some(Response::Problem(problem))) => failure(problem),
            (Form::Request, false, Some(Response::Order(status, _))) => Completion::Response(*status, orders_json),
            (_, is_list, _) => {
                let mut text = buffer();
                if is_list {
                    list(&mut text, entries.iter(), |entry, text| write_entry(entry, &orders_json, text));
                } else {
                    write_entry(&entries[0], &orders_json, &mut text);
                }
                Completion::Response(201, text)
            }
        }
    }

    /// Handles a result that only concerns an HTTP request's idempotency key. Returns false for any other.
    fn on_key_result(&mut self, operation: Operation, reject: Option<u8>) -> bool {
        let is = |reason: RejectReason| reject == Some(reason as u8);
        let is_handled = match self.form {
            Form::Message => false,
            Form::Request => {
                is(RejectReason::KeyReused) || (operation == Operation::Cancel && is(RejectReason::TooManyKeys))
            }
            Form::Reservation(_) => true,
        };
        self.is_key_refused |= is_handled && reject.is_some();
        is_handled
    }
}

struct SentRequest {
    sent_ns: i64,
    batch: BatchId,
    index: usize,
    operation: Operation,
    order_id: u64,
    keyed: Option<Box<KeyedOrder>>,
}

/// The batches of one session that have no response yet.
#[derive(Default)]
pub struct Batches {
    /// The batches that have ended, for the caller to take.
    pub completed: Vec<Completed>,
    /// Command number, JSON and key of orders whose key is in use for other bytes. The caller takes them, searches for
    /// the original command, and passes its result to [`Self::on_result`] under that number.
    pub reused: Vec<(u64, String, String)>,
    open: BTreeMap<BatchId, Box<Batch>>,
    /// The requests that await a result, by command number.
    in_flight: BTreeMap<u64, SentRequest>,
    last_id: BatchId,
}

impl Batches {
    /// Adds a batch. It is complete at once if it has no valid request.
    pub fn add(&mut self, batch: Batch, client: ClientId) -> BatchId {
        self.last_id += 1;
        self.open.insert(self.last_id, Box::new(Batch { client, ..batch }));
        self.update(self.last_id, |_| ());
        self.last_id
    }

    /// Returns true if every batch has ended.
    pub fn is_empty(&self) -> bool {
        self.open.is_empty()
    }

    /// Passes a batch's unsent commands to `push`, as long as that returns a command number. Returns how many were
    /// sent, and how many are left.
    pub fn send(
        &mut self,
        id: BatchId,
        sent_ns: i64,
        orders: &mut OrderTracker,
        mut push: impl FnMut(&[u8]) -> Option<u64>,
    ) -> (usize, usize) {
        let Some(batch) = self.open.get_mut(&id) else { return (0, 0) };
        let mut count = 0;
        for (index, request) in &mut batch.unsent {
            let with_key = request.key.map(|key| key.attach_to(&request.command));
            let Some(number) = push(with_key.as_ref().unwrap_or(&request.command)) else { break };
            orders.record_command(number, &request.command);
            let (index, operation, order_id, keyed) =
                (*index, request.operation, request.order_id, request.keyed.take());
            self.in_flight.insert(number, SentRequest { sent_ns, batch: id, index, operation, order_id, keyed });
            count += 1;
        }
        batch.unsent.drain(..count);
        batch.in_flight += count;
        (count, batch.unsent.len())
    }

    /// Refuses the unsent requests of a batch, except its cancels if `spares_cancels` is set.
    pub fn refuse(&mut self, id: BatchId, problem: &Problem, spares_cancels: bool) {
        self.update(id, |batch| {
            batch.unsent.retain(|(index, request)| {
                let is_spared = spares_cancels && is_cancel(request);
                if !is_spared {
                    batch.entries[*index].record(Response::Problem(problem.clone()));
                }
                is_spared
            });
        });
    }

    /// Returns the numbers of the commands that were sent by this time, and have no result yet.
    pub fn sent_by(&self, time_ns: i64) -> impl Iterator<Item = u64> {
        self.in_flight.iter().take_while(move |(_, request)| request.sent_ns <= time_ns).map(|(number, _)| *number)
    }

    /// Gives up waiting for a command's result.
    pub fn fail(&mut self, number: u64, problem: Problem) {
        if let Some(request) = self.in_flight.remove(&number) {
            self.respond(&request, Response::Problem(problem));
        }
    }

    /// Takes a command's result, or returns false if it belongs to no batch. Call it before `orders` gets the next
    /// event, so that the response shows the order as this command left it.
    pub fn on_result(
        &mut self,
        result: &CommandResult,
        orders: &OrderTracker,
        instruments: &Instruments,
        rejects: &Rejects,
    ) -> bool {
        let Some(mut request) = self.in_flight.remove(&result.number) else { return false };
        let is_rejected = match u16::from(result.kind) {
            outcome_codec::SBE_TEMPLATE_ID => result.outcome == OutcomeKind::Rejected as u8,
            kind => kind == rejected_codec::SBE_TEMPLATE_ID,
        };
        if let Some(keyed) = request.keyed.take() {
            let KeyedOrder { key, json, refusal } = *keyed;
            if is_rejected && result.reason == RejectReason::KeyReused as u8 {
                self.reused.push((result.number, json, key));
                self.in_flight.insert(result.number, request);
                return true;
            }
            if let Some(problem) = refusal {
                self.respond(&request, Response::Problem(problem));
                return true;
            }
        }
        let Some(batch) = self.open.get_mut(&request.batch) else { return true };
        if batch.on_key_result(request.operation, is_rejected.then_some(result.reason)) {
            self.update(request.batch, |batch| batch.in_flight -= 1);
            return true;
        }
        let Batch { orders_json: json, entries, .. } = &mut **batch;
        let start = json.len();
        if start == 0 {
            json.reserve(TYPICAL_ORDER_BYTES * entries.len());
        }
        let mut order =
            |status, query: fn(u64) -> AccountQuery, id| match write_query(json, query(id), orders, instruments) {
                Ok(()) => Response::Order(status, start..json.len()),
                Err(_) => {
                    let message = format!("already executed for order {id}, whose details are no longer kept");
                    Response::Problem(Problem { status: 409, code: "done_before".into(), message })
                }
            };
        let response = match request.operation {
            _ if is_rejected => Response::Problem(rejected(result.reason, rejects)),
            Operation::Place => order(201, AccountQuery::Entered, result.order_id),
            Operation::Cancel if request.order_id == 0 => match order(200, AccountQuery::Order, result.order_id) {
                Response::Order(_, order) => Response::CancelledNamed(1, order),
                problem => problem,
            },
            Operation::Change | Operation::Cancel => order(200, AccountQuery::Order, request.order_id),
            Operation::CancelAll => Response::Cancelled(result.cancelled),
        };
        self.respond(&request, response);
        true
    }

    fn respond(&mut self, request: &SentRequest, response: Response) {
        self.update(request.batch, |batch| {
            batch.entries[request.index].record(response);
            batch.in_flight -= 1;
        });
    }

    /// Changes a batch, and completes it if every request then has its response.
    fn update(&mut self, id: BatchId, change: impl FnOnce(&mut Batch)) {
        let Some(batch) = self.open.get_mut(&id) else { return };
        change(batch);
        if batch.in_flight == 0 && batch.unsent.is_empty() {
            self.completed.extend(self.open.remove(&id).map(|batch| (batch.client, id, batch.complete())));
        }
    }
}

fn is_cancel(request: &Request) -> bool {
    matches!(request.operation, Operation::Cancel | Operation::CancelAll)
}

fn rejected(reason: u8, rejects: &Rejects) -> Problem {
    let unknown_reason =
        || Problem { status: 409, code: "rejected".into(), message: format!("reject reason {reason}") };
    rejects.get(&reason).cloned().unwrap_or_else(unknown_reason)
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
            write_problem(problem, fields.name("problem"));
        }
    }
    fields.end();
}

fn write_problem(problem: &Problem, text: &mut Vec<u8>) {
    let mut fields = Object::new(text);
    fields.text("error", &problem.code);
    fields.text("message", &problem.message);
    fields.end();
}
