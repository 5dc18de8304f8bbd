//! An owner's orders, executions, positions and command results, derived from the session's events.

mod checkpoint;

use crate::trading::client_order_id::{cl_ord_id_of, client_order_id};
use crate::trading::timeline::{Cursor, ResumePoint, Timeline};
use engine::fees::FillFees;
use engine::order_state::{Order, State, trade_id};
use engine::position::position_change;
use engine::rows::EventRow;
use messages::event_flags::EventFlags;
use messages::liquidity::Liquidity;
use messages::{
    accepted_codec, accepted_extended_codec, events_missed_codec, filled_codec,
    mass_cancel_response::MassCancelResponse, mass_cancelled_codec, outcome_codec, session_closed_codec,
    trade_busted_codec,
};
use recorder::fees::OrderFees;
use recorder::holdings::Holdings;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::Rc;

/// The bit that is set in the `cl_ord_id` of an order with an Idempotency-Key. The other orders count up from 1.
pub const KEYED: u64 = 1 << 63;

/// Number of ended orders that are retained, so that a retried request gets its original response.
const ENDED_KEPT: usize = 50_000;
/// Number of executions retained, and of recent events for which the affected order is recorded.
const EVENTS_KEPT: usize = 10_000;

/// An order's current state and its state just after entry. A retried order gets the latter as its response.
#[derive(Clone)]
pub struct TrackedOrder {
    /// The current state.
    pub now: Order,
    /// The state after the command that entered it.
    pub entered: Order,
    /// Time at which the venue accepted it.
    pub time_ns: i64,
    /// Time at which it was filled or cancelled; 0 while it is live.
    pub end_ns: i64,
    /// The client's own name for it.
    pub client_order_id: Option<Rc<str>>,
    /// Its fees, once it has had a funded fill.
    pub fees: Option<Box<OrderFees>>,
    seq: u64,
    /// The seq at which it ended; 0 while it is live.
    pub(super) end_seq: u64,
}

/// A fill of an order, or the bust of one.
#[derive(Clone)]
pub struct Execution {
    /// The event's number and time, which a client sends back to continue.
    pub cursor: Cursor,
    /// The owner's order.
    pub order_id: u64,
    /// The trade id, which is the same for both sides.
    pub trade_id: u64,
    /// The instrument id.
    pub instrument: u32,
    /// The order's side.
    pub side: u8,
    /// Price, in ticks.
    pub price: i64,
    /// Quantity, in lots.
    pub quantity: i64,
    /// The client's own name for the order.
    pub client_order_id: Option<Rc<str>>,
    /// The order's role in the trade; null for the bust of a trade that is no longer retained.
    pub liquidity: Liquidity,
    /// True for a bust.
    pub is_busted: bool,
    /// The terms of the fee.
    pub fees: FillFees,
}

/// The result of a command, taken from its first event.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CommandResult {
    /// The command number.
    pub number: u64,
    /// The affected order.
    pub order_id: u64,
    /// Number of orders cancelled, for a mass cancel.
    pub cancelled: u64,
    /// The kind of the first event.
    pub kind: u8,
    /// The `OutcomeKind`, if that event is an `Outcome`.
    pub outcome: u8,
    /// The reject reason if the command was rejected, or the `MassCancelResponse` of a mass cancel.
    pub reason: u8,
    /// The command's seq; for a retry, that of the original.
    pub seq: u64,
}

/// Order state of one session, maintained from its events.
#[derive(Default)]
pub struct OrderTracker {
    /// Live and recently ended orders, by order id. Boxed, so that insertions and removals move only pointers.
    known: BTreeMap<u64, Box<TrackedOrder>>,
    /// Ids of the live orders, oldest first.
    live: BTreeSet<u64>,
    /// Client order id and order id of the live orders that have both.
    live_names: BTreeSet<(Rc<str>, u64)>,
    /// Ids of the ended orders, in the order in which they ended.
    ended: VecDeque<u64>,
    executions: VecDeque<Execution>,
    /// By instrument: lots bought less lots sold.
    pub positions: BTreeMap<u32, i128>,
    /// The costs of the positions. One is valid only if its quantity matches `positions`.
    pub holdings: Holdings,
    /// True if the venue has lost the session's first events, so that `positions` may lack trades.
    pub is_partial: bool,
    /// The cursors of the recent events.
    pub timeline: Timeline,
    /// The order that each recent event affected; 0 for none.
    changed: VecDeque<u64>,
    /// By command number: results of commands whose last event has not arrived.
    in_progress: BTreeMap<u64, CommandResult>,
    /// Mass cancels that continue between later commands, oldest first, each with its seq.
    mass_cancels_in_progress: VecDeque<(u64, CommandResult)>,
    /// By seq: the order counts of recent mass cancels, for retries.
    mass_cancel_counts: BTreeMap<u64, u64>,
    /// By command number: the client order id and `cl_ord_id` of orders that are not acknowledged yet.
    pending_client_order_ids: BTreeMap<u64, (Rc<str>, u64)>,
    /// The highest `cl_ord_id` without [`KEYED`] that was seen or handed out.
    last_cl_ord_id: u64,
    /// The newest execution that was evicted from `executions`.
    evicted: Cursor,
}

impl OrderTracker {
    /// Applies session events and appends the results of completed commands. Returns false if the venue reports missed
    /// events.
    pub fn on_events(&mut self, events: &[EventRow], results: &mut Vec<CommandResult>) -> bool {
        for event in events {
            match u16::from(event.kind) {
                events_missed_codec::SBE_TEMPLATE_ID => return false,
                outcome_codec::SBE_TEMPLATE_ID | session_closed_codec::SBE_TEMPLATE_ID => {}
                _ => self.apply_event(event),
            }
            if !self.pending_client_order_ids.is_empty() {
                self.pending_client_order_ids.remove(&event.number);
            }
            results.extend(self.result(event));
        }
        true
    }

    /// Replays the session's history: its events, and the recorder's copies of its commands, each with its seq.
    pub fn replay<'a>(&mut self, events: &[EventRow], commands: impl Iterator<Item = (u64, &'a [u8])>) {
        self.record_commands(events, commands);
        self.on_events(events, &mut Vec::new());
    }

    /// Records the client order ids in the recorder's copies of the commands that caused these events.
    pub fn record_commands<'a>(&mut self, events: &[EventRow], commands: impl Iterator<Item = (u64, &'a [u8])>) {
        let mut solicited = events.iter().filter(|event| event.number != 0).peekable();
        for (seq, command) in commands {
            while solicited.next_if(|event| event.seq < seq).is_some() {}
            if let Some(event) = solicited.peek().filter(|event| event.seq == seq) {
                self.record_command(event.number, command);
            }
        }
    }

    /// Records the client order id of the command sent with this number, because its events do not carry it.
    pub fn record_command(&mut self, number: u64, command: &[u8]) {
        if let Some(id) = client_order_id(command) {
            self.pending_client_order_ids.insert(number, (id.into(), cl_ord_id_of(command)));
        }
    }

    /// Allocates a `cl_ord_id` that no order of the session has ever had.
    pub fn next_cl_ord_id(&mut self) -> u64 {
        self.last_cl_ord_id += 1;
        self.last_cl_ord_id
    }

    /// Returns the live orders, oldest first.
    pub fn live(&self) -> impl Iterator<Item = &TrackedOrder> {
        self.live.iter().filter_map(|id| self.find(*id))
    }

    /// Returns the orders with this client order id that were live at `seq`, which may lie in the future.
    pub fn named(&self, client_order_id: &str, seq: u64) -> Vec<&TrackedOrder> {
        let name = Rc::<str>::from(client_order_id);
        let live = self.live_names.range((name.clone(), 0)..=(name, u64::MAX)).filter_map(|(_, id)| self.find(*id));
        let ended = self.ended.iter().rev().filter_map(|id| self.find(*id)).take_while(|order| order.end_seq > seq);
        let ended = ended.filter(|order| order.client_order_id.as_deref() == Some(client_order_id));
        live.chain(ended).filter(|order| order.seq < seq).collect()
    }

    /// Returns the `cl_ord_id` of each order with this client order id that is sent, but not acknowledged yet.
    pub fn unacknowledged(&self, client_order_id: &str) -> impl Iterator<Item = u64> {
        self.pending_client_order_ids.values().filter(move |(name, _)| **name == *client_order_id).map(|(_, id)| *id)
    }

    /// Returns an order that is live or has ended recently.
    pub fn find(&self, order_id: u64) -> Option<&TrackedOrder> {
        self.known.get(&order_id).map(Box::as_ref)
    }

    /// Returns whether a client's resume point is on this history, or `None` if it is too old to check.
    pub fn is_on_history(&self, point: ResumePoint) -> Option<bool> {
        let first = self.timeline.first();
        if point.number >= first.number {
            return Some(self.timeline.contains(point));
        }
        let index = self.executions.partition_point(|item| item.cursor.number < point.number);
        let known = self.executions.get(index).map(|item| item.cursor).into_iter();
        match known.chain([self.evicted, Cursor::default()]).find(|cursor| cursor.number == point.number) {
            Some(cursor) => Some(point.matches(cursor)),
            // Before any restore, a bare number cannot be from another history.
            None => (point.time_ns.is_none() && first.precedes_any_restore()).then_some(true),
        }
    }

    /// Returns true if the point is known to be on this history, and all executions after it are retained.
    pub fn can_resume(&self, point: ResumePoint) -> bool {
        point.number >= self.evicted.number && self.is_on_history(point) == Some(true)
    }

    /// Returns the executions with a number above `after`, up to `until`.
    pub fn executions(&self, after: u64, until: u64) -> impl Iterator<Item = &Execution> {
        let first = self.executions.partition_point(|item| item.cursor.number <= after);
        self.executions.range(first..).take_while(move |item| item.cursor.number <= until)
    }

    /// Returns the orders affected by the events after `after` up to `until`, each once and in its current state.
    /// Returns `None` if those events are not retained.
    pub fn changed(&self, after: u64, until: u64) -> Option<impl Iterator<Item = &TrackedOrder>> {
        let last_event = self.timeline.last_event();
        let index = |number| self.changed.len().checked_sub(last_event.checked_sub(number)? as usize);
        let mut ids: Vec<_> = self.changed.range(index(after)?..index(until)?).collect();
        ids.sort_unstable();
        ids.dedup();
        Some(ids.into_iter().filter_map(|id| self.find(*id)))
    }

    fn apply_event(&mut self, event: &EventRow) {
        self.timeline.push(event.time_ns);
        push_bounded(&mut self.changed, event.order_id, EVENTS_KEPT);
        if event.cl_ord_id < KEYED {
            self.last_cl_ord_id = self.last_cl_ord_id.max(event.cl_ord_id);
        }
        let accepted_order = match u16::from(event.kind) {
            accepted_codec::SBE_TEMPLATE_ID => Some(Order::accepted(event, ())),
            accepted_extended_codec::SBE_TEMPLATE_ID => Some(Order::accepted_extended(event, ())),
            filled_codec::SBE_TEMPLATE_ID | trade_busted_codec::SBE_TEMPLATE_ID => {
                self.record_execution(event);
                None
            }
            _ => None,
        };
        if let Some(order) = accepted_order {
            let client_order_id = self.pending_client_order_ids.remove(&event.number).map(|(name, _)| name);
            let known = TrackedOrder {
                now: order,
                entered: order,
                time_ns: event.time_ns,
                end_ns: 0,
                client_order_id,
                fees: None,
                seq: event.seq,
                end_seq: 0,
            };
            self.add_live(known);
        } else if let Some(order) = self.known.get_mut(&event.order_id) {
            order.apply_event(event);
            if order.now.state != State::Live && self.live.remove(&event.order_id) {
                (order.end_ns, order.end_seq) = (event.time_ns, event.seq);
                if let Some(name) = order.client_order_id.clone() {
                    self.live_names.remove(&(name, event.order_id));
                }
                let evicted = push_bounded(&mut self.ended, event.order_id, ENDED_KEPT);
                evicted.map(|id| self.known.remove(&id));
            }
        }
    }

    fn add_live(&mut self, order: TrackedOrder) {
        let id = order.now.order_id;
        self.live.insert(id);
        self.live_names.extend(order.client_order_id.clone().map(|name| (name, id)));
        self.known.insert(id, Box::new(order));
    }

    fn record_execution(&mut self, event: &EventRow) {
        let is_busted = u16::from(event.kind) == trade_busted_codec::SBE_TEMPLATE_ID;
        *self.positions.entry(event.instrument).or_default() += i128::from(position_change(event));
        self.holdings.apply(event);
        self.push_execution(Execution {
            client_order_id: self.find(event.order_id).and_then(|known| known.client_order_id.clone()),
            liquidity: event.liquidity.into(),
            cursor: self.timeline.last(),
            order_id: event.order_id,
            trade_id: trade_id(event),
            instrument: event.instrument,
            side: event.side,
            price: event.price,
            quantity: event.quantity,
            is_busted,
            fees: event.fees(),
        });
    }

    fn push_execution(&mut self, mut execution: Execution) {
        if execution.is_busted {
            let trade = (execution.trade_id, execution.order_id);
            let original = self.executions.iter().rfind(|item| (item.trade_id, item.order_id) == trade);
            execution.liquidity = original.map_or(execution.liquidity, |original| original.liquidity);
        }
        if let Some(execution) = push_bounded(&mut self.executions, execution, EVENTS_KEPT) {
            self.evicted = execution.cursor;
        }
    }

    /// Returns the result of the command that this event completes, if any.
    fn result(&mut self, event: &EventRow) -> Option<CommandResult> {
        let EventRow { number, order_id, kind, outcome, reason, seq, .. } = *event;
        let is_mass_cancel = u16::from(kind) == mass_cancelled_codec::SBE_TEMPLATE_ID;
        if number == 0 {
            // The event is unsolicited, or ends a mass cancel that was acknowledged earlier as in progress.
            let (seq, result) = if is_mass_cancel { self.mass_cancels_in_progress.pop_front()? } else { return None };
            self.mass_cancel_counts.insert(seq, event.quantity as u64);
            return Some(CommandResult { cancelled: event.quantity as u64, ..result });
        }
        let in_progress = if self.in_progress.is_empty() { None } else { self.in_progress.remove(&number) };
        let mut result =
            in_progress.unwrap_or(CommandResult { number, order_id, cancelled: 0, kind, outcome, reason, seq });
        if is_mass_cancel {
            result.cancelled = event.quantity as u64;
            self.mass_cancel_counts.insert(event.seq, result.cancelled);
            if self.mass_cancel_counts.len() > ENDED_KEPT {
                self.mass_cancel_counts.pop_first();
            }
        } else if u16::from(kind) == outcome_codec::SBE_TEMPLATE_ID {
            result.cancelled = self.mass_cancel_counts.get(&event.seq).copied().unwrap_or(0);
        }
        if !EventFlags(event.flags).get_last() && u16::from(kind) != outcome_codec::SBE_TEMPLATE_ID {
            self.in_progress.insert(number, result);
            return None;
        }
        if is_mass_cancel && reason == MassCancelResponse::Accepted as u8 {
            self.mass_cancels_in_progress.push_back((event.seq, result));
            return None;
        }
        Some(result)
    }
}

impl TrackedOrder {
    pub(super) fn apply_event(&mut self, event: &EventRow) {
        self.now.apply(event);
        if event.fees().is_funded() {
            self.fees.get_or_insert_default().apply(event, self.seq);
        }
        if event.seq == self.seq {
            self.entered = self.now;
        }
    }
}

/// Appends an item, and returns the oldest if it had to be evicted.
fn push_bounded<T>(queue: &mut VecDeque<T>, item: T, max: usize) -> Option<T> {
    queue.push_back(item);
    if queue.len() > max { queue.pop_front() } else { None }
}
