//! A session's batches in progress: their commands on the way to the link, and the results on the way back.

use crate::auth::ApiKeys;
use crate::trading::batch::{Batch, Completion, Form, Operation, Request, Response};
use crate::trading::codec::Codec;
use crate::trading::idempotency::{Outcome, Purpose, Verdict};
use crate::trading::orders::{CommandResult, OrderTracker};
use crate::trading::problem::Problem;
use engine::rows::EventRow;
use messages::outcome_kind::OutcomeKind;
use messages::{outcome_codec, rejected_codec};
use std::collections::{BTreeMap, VecDeque};
use std::mem::take;

/// Identifies a batch within its session.
pub type BatchId = u64;

/// Identifies the connection that gets a batch's response.
pub type ClientId = u64;

/// A batch that has ended.
pub type Completed = (ClientId, BatchId, Completion);

/// A request whose command has left its batch.
struct SentRequest {
    sent_ns: i64,
    batch: BatchId,
    index: usize,
    operation: Operation,
    order_id: u64,
    purpose: Option<Box<Purpose>>,
}

impl SentRequest {
    fn new(batch: BatchId, (index, request): (usize, Request), sent_ns: i64) -> Self {
        let Request { operation, order_id, attempt } = request;
        Self { sent_ns, batch, index, operation, order_id, purpose: attempt.purpose }
    }
}

/// The batches of one session that have no response yet.
#[derive(Default)]
pub struct Batches {
    /// The clients' batches that have ended, for the caller to take.
    pub completed: Vec<Completed>,
    /// The application's own batches that have ended, for the caller to take.
    pub completed_for_application: Vec<(BatchId, Completion)>,
    open: BTreeMap<BatchId, (Option<ClientId>, Box<Batch>)>,
    /// The requests that await a result, by command number.
    in_flight: BTreeMap<u64, SentRequest>,
    /// The commands that results have called for, because of their idempotency keys.
    follow_ups: VecDeque<(BatchId, (usize, Request))>,
    last_id: BatchId,
}

impl Batches {
    /// Adds a client's batch, or else the application's. It is complete at once if it has no valid request.
    pub fn add(&mut self, batch: Batch, client: Option<ClientId>) -> BatchId {
        self.last_id += 1;
        self.open.insert(self.last_id, (client, Box::new(batch)));
        self.advance(self.last_id);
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
        let Some((_, batch)) = self.open.get_mut(&id) else { return (0, 0) };
        let mut count = 0;
        while let Some(number) = batch.unsent.front().and_then(|(_, request)| push_request(request, orders, &mut push))
        {
            self.in_flight.extend(batch.unsent.pop_front().map(|sent| (number, SentRequest::new(id, sent, sent_ns))));
            count += 1;
        }
        batch.in_flight += count;
        (count, batch.unsent.len())
    }

    /// Refuses the unsent requests of a batch, except its cancels if `spares_cancels` is set.
    pub fn refuse(
        &mut self,
        id: BatchId,
        problem: &Problem,
        spares_cancels: bool,
        orders: &OrderTracker,
        codec: &Codec,
    ) {
        let Some((_, batch)) = self.open.get_mut(&id) else { return };
        let (spared, refused): (VecDeque<_>, VecDeque<_>) =
            take(&mut batch.unsent).into_iter().partition(|(_, request)| spares_cancels && request.is_cancel());
        (batch.unsent, batch.in_flight) = (spared, batch.in_flight + refused.len());
        for request in refused {
            self.finish(SentRequest::new(id, request, 0), Err(problem.clone()), orders, codec);
        }
    }

    /// Returns true if events have called for further commands. The caller must send or refuse them.
    pub fn has_follow_ups(&self) -> bool {
        !self.follow_ups.is_empty()
    }

    /// Passes the follow-up commands to `push`. It refuses those for which that returns no command number, and those
    /// of an HTTP request whose API key was revoked meanwhile.
    pub fn send_follow_ups(
        &mut self,
        keys: &ApiKeys,
        sent_ns: i64,
        orders: &mut OrderTracker,
        codec: &Codec,
        mut push: impl FnMut(&[u8]) -> Option<u64>,
    ) {
        let mut is_full = false;
        while let Some((id, request)) = self.follow_ups.pop_front() {
            let Some((_, batch)) = self.open.get_mut(&id) else { continue };
            if matches!(&batch.form, Form::Request(api_key) if !keys.may_trade(api_key)) {
                batch.abort(request.0, Problem::key_revoked());
                batch.in_flight -= 1;
                self.advance(id);
                continue;
            }
            let number = if is_full { None } else { push_request(&request.1, orders, &mut push) };
            let request = SentRequest::new(id, request, sent_ns);
            match number {
                Some(number) => _ = self.in_flight.insert(number, request),
                None => self.finish(request, Err(Problem::venue_busy()), orders, codec),
            }
            is_full = number.is_none(); // no order of a list may overtake another
        }
    }

    /// Refuses the follow-up commands.
    pub fn refuse_follow_ups(&mut self, problem: &Problem, orders: &OrderTracker, codec: &Codec) {
        while let Some((id, request)) = self.follow_ups.pop_front() {
            self.finish(SentRequest::new(id, request, 0), Err(problem.clone()), orders, codec);
        }
    }

    /// Returns the numbers of the commands that were sent by this time, and have no result yet.
    pub fn sent_by(&self, time_ns: i64) -> impl Iterator<Item = u64> {
        self.in_flight.iter().take_while(move |(_, request)| request.sent_ns <= time_ns).map(|(number, _)| *number)
    }

    /// Gives up waiting for a command's result.
    pub fn fail(&mut self, number: u64, problem: Problem, orders: &OrderTracker, codec: &Codec) {
        if let Some(request) = self.in_flight.remove(&number) {
            self.finish(request, Err(problem), orders, codec);
        }
    }

    /// Applies the session's events to `orders`, one at a time, so that each response shows its order as its command
    /// left it. Returns the results that belong to no batch, or `None` if events were missed.
    pub fn on_events(
        &mut self,
        events: &[EventRow],
        orders: &mut OrderTracker,
        codec: &Codec,
    ) -> Option<Vec<CommandResult>> {
        let mut results = Vec::new();
        orders.holdings.settle(codec.instruments.lineages());
        let is_complete = events.chunks(1).all(|event| {
            let earlier = results.len();
            let is_complete = orders.on_events(event, &mut results);
            if let Some(result) = results.get(earlier)
                && let Some(request) = self.in_flight.remove(&result.number)
            {
                self.finish(request, Ok(result), orders, codec);
                results.pop();
            }
            is_complete
        });
        is_complete.then_some(results)
    }

    /// Handles the end of a request's command.
    fn finish(
        &mut self,
        request: SentRequest,
        end: Result<&CommandResult, Problem>,
        orders: &OrderTracker,
        codec: &Codec,
    ) {
        let SentRequest { batch: id, index, operation, order_id, purpose, .. } = request;
        let Some((_, batch)) = self.open.get_mut(&id) else { return };
        let result = end.as_ref().ok().copied();
        let outcome = end.map_or_else(Outcome::Failed, outcome_of);
        let verdict = match purpose {
            Some(purpose) => purpose.on_outcome(outcome, orders, codec),
            None => Verdict::Stands(outcome),
        };
        match (verdict, result) {
            (Verdict::Send(attempt), _) => {
                return self.follow_ups.push_back((id, (index, Request { operation, order_id, attempt })));
            }
            (Verdict::Stands(Outcome::Failed(problem)), _) => batch.entries[index].record(Response::Problem(problem)),
            (Verdict::Stands(_), Some(result)) if matches!(batch.form, Form::Command) => {
                batch.early_completion = Some(Box::new(Completion::Result(*result)));
            }
            (Verdict::Stands(Outcome::Rejected(reason)), _) => {
                batch.entries[index].record(Response::Problem(codec.rejected(reason)));
            }
            (Verdict::Stands(Outcome::Accepted), result) => {
                let result = result.expect("only a result accepts a command");
                let response = batch.accepted((operation, order_id), result, orders, &codec.instruments);
                batch.entries[index].record(response);
            }
            (Verdict::Abort(problem), _) => batch.abort(index, problem),
            (Verdict::Continue, _) => {}
            (Verdict::ListReused, _) => batch.keyed_list.iter_mut().for_each(|list| list.mark_reused()),
            (Verdict::ListRejected(reason), _) => {
                batch.entries.iter_mut().for_each(|entry| entry.record(Response::Problem(codec.rejected(reason))));
                batch.keyed_list = None;
            }
        }
        batch.in_flight -= 1;
        if batch.in_flight == 0 {
            self.advance(id);
        }
    }

    /// Begins the next stage of a batch whose commands have all ended, or else completes it.
    fn advance(&mut self, id: BatchId) {
        let is_idle = |batch: &Batch| batch.in_flight == 0 && batch.unsent.is_empty();
        let Some((_, batch)) = self.open.get_mut(&id).filter(|(_, batch)| is_idle(batch)) else { return };
        let stage = batch.keyed_list.as_mut().map(|list| list.next_stage()).unwrap_or_default();
        if !stage.is_empty() {
            batch.in_flight = stage.len();
            self.follow_ups.extend(stage.into_iter().map(|(index, attempt)| (id, (index, Request::place(attempt)))));
            return;
        }
        match self.open.remove(&id) {
            Some((Some(client), batch)) => self.completed.push((client, id, batch.complete())),
            Some((None, batch)) => self.completed_for_application.push((id, batch.complete())),
            None => {}
        }
    }
}

/// Passes a request's command to `push`, and returns its command number.
fn push_request(request: &Request, orders: &mut OrderTracker, push: impl FnOnce(&[u8]) -> Option<u64>) -> Option<u64> {
    let Request { attempt, .. } = request;
    let number = push(attempt.keyed_command().as_ref().unwrap_or(&attempt.command))?;
    orders.record_command(number, &attempt.command);
    Some(number)
}

fn outcome_of(result: &CommandResult) -> Outcome {
    let is_rejected = match u16::from(result.kind) {
        outcome_codec::SBE_TEMPLATE_ID => result.outcome == OutcomeKind::Rejected as u8,
        kind => kind == rejected_codec::SBE_TEMPLATE_ID,
    };
    if is_rejected { Outcome::Rejected(result.reason) } else { Outcome::Accepted }
}
