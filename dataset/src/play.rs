//! Turns a journal's events into the commands with which one session repeats them in another venue.
//!
//! Commands cannot be sent as recorded: their sessions, order ids, limits and expire times belong to the recorded
//! venue. So each accepted order is sent with its recorded order id as the client order id, and whatever ended it, such
//! as an expiry or a disconnect, becomes a cancel. A stop order is sent at its recorded trigger time.

use engine::command::{
    Attributes, CancelOrder, Command, ExtendedOrder, NewOrder, Optional, OrdType, ReduceOrder, ReplaceOrder,
    SelfTradePrevention, Side, TimeInForce, TradingPhase,
};
use engine::event::{CancelReason, Event, Replaced};
use engine::limits::COMMAND_BODY_BYTES_MAX;
use engine::rows::{CommandRow, NO_PRICE};
use engine::{Engine, LiveOrder, encode_order_command, message};
use std::collections::{BTreeMap, BTreeSet};

/// The order of an `Accepted` or an `AcceptedExtended`.
macro_rules! order_of {
    ($event:ident, $price:expr, $attributes:expr) => {
        ExtendedOrder {
            order: NewOrder {
                cl_ord_id: $event.order_id,
                price: $price,
                quantity: $event.quantity,
                instrument: $event.instrument,
                account: 0,
                side: $event.side,
                ord_type: $event.ord_type,
                time_in_force: $event.time_in_force,
            },
            attributes: $attributes,
        }
    };
}

/// A recorded instrument's counterpart in the live venue.
#[derive(Clone, Copy, Debug)]
pub struct Target {
    /// Its instrument id.
    pub instrument: u32,
    /// Its phase, if that is known.
    pub phase: TradingPhase,
    /// Its ticks per recorded tick, as numerator and denominator.
    pub ticks: (i64, i64),
    /// Its lots per recorded lot, as numerator and denominator.
    pub lots: (i64, i64),
}

/// Commands to send, in order.
#[derive(Default)]
pub struct Script {
    /// The recorded time of each row; 0 for those that set up the books.
    pub times_ns: Vec<i64>,
    /// The commands. A row of kind 0 stands for the next of `bodies`.
    pub rows: Vec<CommandRow>,
    /// Encoded commands that have no row form.
    pub bodies: Vec<Vec<u8>>,
    /// Filled orders, as a row count and an order id. If the order is still live once those rows are acknowledged,
    /// another trader has taken its counterparty, and no later command will remove it.
    pub ended: Vec<(usize, u64)>,
    /// Number of orders left out because their price or quantity is not a multiple of the target's tick or lot.
    pub off_grid: u64,
}

/// Translates the events of consecutive frames.
pub struct Player {
    targets: BTreeMap<u32, Target>,
    /// By order id: recorded fills that the live order does not have, because they were before the start.
    filled_before: BTreeMap<u64, i64>,
    left_out: BTreeSet<u64>,
    /// The untriggered stop orders, by order id.
    stops: BTreeMap<u64, ExtendedOrder>,
    time_ns: i64,
    /// The commands that the caller has not taken yet.
    pub script: Script,
}

impl Player {
    /// Creates a player of the recorded instruments that have a target.
    pub fn new(targets: BTreeMap<u32, Target>) -> Self {
        Self {
            targets,
            filled_before: BTreeMap::new(),
            left_out: BTreeSet::new(),
            stops: BTreeMap::new(),
            time_ns: 0,
            script: Script::default(),
        }
    }

    /// Sets up the phases and live orders that `engine` has, in priority order.
    pub fn start(&mut self, engine: &Engine) {
        for (instrument, target) in self.targets.clone() {
            let phase = engine.phase(instrument).unwrap_or(TradingPhase::Continuous);
            let levels = [Side::Buy, Side::Sell]
                .into_iter()
                .flat_map(|side| engine.levels(instrument, side, usize::MAX).map(move |(price, ..)| (side, price)));
            let queued = levels.flat_map(|(side, price)| engine.queue(instrument, side, price));
            let entry_phase = if accepts_orders(phase) { phase } else { TradingPhase::PreOpen };
            if entry_phase != target.phase {
                self.set_phase(instrument, entry_phase);
            }
            queued
                .filter_map(|order| engine.order(order.session, order.cl_ord_id))
                .for_each(|order| self.restore(&order));
        }
        engine
            .hidden_orders()
            .filter(|(order, _)| order.stop_price.is_some())
            .for_each(|(order, _)| self.restore(&order));
        for instrument in Vec::from_iter(self.targets.keys().copied()) {
            if let Some(phase) = engine.phase(instrument).filter(|&phase| !accepts_orders(phase)) {
                self.set_phase(instrument, phase);
            }
        }
    }

    fn restore(&mut self, order: &LiveOrder) {
        let LiveOrder { order_id, price, instrument, side, ord_type, time_in_force, attributes, .. } = *order;
        if order.filled > 0 {
            self.filled_before.insert(order_id, order.filled);
        }
        let quantity = order.quantity - order.filled;
        let order =
            NewOrder { cl_ord_id: order_id, price, quantity, instrument, account: 0, side, ord_type, time_in_force };
        self.accept(ExtendedOrder { order, attributes }, &mut &[][..]);
    }

    /// Translates the events of the frame that `engine` has just executed.
    pub fn frame(&mut self, engine: &Engine, events: &[Event]) {
        self.time_ns = engine.time_ns();
        let mut rest = events;
        while let [event, following @ ..] = rest {
            rest = following;
            match *event {
                Event::Accepted(new) => self.accept(order_of!(new, new.price, Attributes::NONE), &mut rest),
                Event::AcceptedExtended(new) => self.accept(order_of!(new, new.price.get(), new.attributes), &mut rest),
                Event::Triggered(triggered) => self.trigger(triggered.order_id, &mut rest),
                Event::Replaced(replaced) => self.replace(&replaced, &mut rest),
                Event::PhaseChanged(change) => self.change_phase(engine, change.instrument, change.phase, rest),
                _ => self.cancel_or_reduce(event),
            }
        }
        self.note_filled(events);
    }

    /// Sends a new order, or keeps it if it is a stop. `rest` is the frame's remaining events.
    fn accept(&mut self, new: ExtendedOrder, rest: &mut &[Event]) {
        let ExtendedOrder { order, attributes } = new;
        if matches!(order.ord_type, OrdType::Stop | OrdType::StopLimit) {
            self.stops.insert(order.cl_ord_id, new);
            return;
        }
        // With self-trade prevention or fill-or-kill, the unfilled remainder could trade live, unlike in the journal.
        let sends_remainder = attributes.self_trade_prevention == SelfTradePrevention::None
            && order.time_in_force != TimeInForce::FillOrKill;
        let quantity = order.quantity - self.consume_matching(order.cl_ord_id, sends_remainder, rest);
        if quantity > 0 {
            self.new_order(NewOrder { quantity, ..order }, attributes);
        }
    }

    fn trigger(&mut self, id: u64, rest: &mut &[Event]) {
        if let Some(mut stop) = self.stops.remove(&id) {
            stop.order.ord_type = if stop.order.ord_type == OrdType::Stop { OrdType::Market } else { OrdType::Limit };
            self.accept(stop, rest);
        }
    }

    /// Consumes the events of an order's matching. Resting orders that expiry or self-trade prevention removed are
    /// cancelled before the order is sent. Returns the lots to deduct from the order, because rules that are not
    /// replayed cancelled them.
    fn consume_matching(&mut self, id: u64, sends_remainder: bool, rest: &mut &[Event]) -> i64 {
        let mut prevented = 0;
        while let [event, following @ ..] = *rest {
            match *event {
                Event::Cancelled(own) if own.order_id == id => match own.reason {
                    CancelReason::Unfilled if sends_remainder => {}
                    CancelReason::Unfilled | CancelReason::MinimumNotMet | CancelReason::SelfTrade => {
                        prevented += own.quantity
                    }
                    CancelReason::Collar | CancelReason::ValueAboveMaximum => prevented += own.quantity,
                    _ => break,
                },
                Event::Reduced(own) if own.order_id == id => prevented += own.quantity,
                Event::Cancelled(other) if matches!(other.reason, CancelReason::SelfTrade | CancelReason::Expired) => {
                    self.cancel_or_reduce(event);
                }
                Event::Reduced(_) => self.cancel_or_reduce(event),
                Event::Filled(_) | Event::Refreshed(_) => {}
                _ => break,
            }
            *rest = following;
        }
        prevented
    }

    /// Repeats a cancel or a reduction.
    fn cancel_or_reduce(&mut self, event: &Event) {
        match *event {
            Event::Cancelled(order) if self.stops.remove(&order.order_id).is_none() => {
                self.cancel(order.instrument, order.order_id);
            }
            Event::Reduced(order) => {
                let quantity = self
                    .target(order.instrument, order.order_id)
                    .and_then(|target| scaled(order.quantity, target.lots));
                if let Some(stop) = self.stops.get_mut(&order.order_id) {
                    stop.order.quantity = order.leaves;
                } else if let Some(quantity) = quantity {
                    self.push(&Command::Reduce(ReduceOrder { orig_cl_ord_id: order.order_id, quantity }));
                }
            }
            _ => {}
        }
    }

    fn note_filled(&mut self, events: &[Event]) {
        for event in events {
            let Event::Filled(fill) = event else { continue };
            for party in [fill.taker, fill.maker].into_iter().filter(|party| party.leaves == 0) {
                self.filled_before.remove(&party.order_id);
                if !self.left_out.remove(&party.order_id) && self.targets.contains_key(&fill.instrument) {
                    self.script.ended.push((self.script.rows.len(), party.order_id));
                }
            }
        }
    }

    /// Returns the target of an order, unless the order is left out.
    fn target(&self, instrument: u32, id: u64) -> Option<Target> {
        self.targets.get(&instrument).copied().filter(|_| !self.left_out.contains(&id))
    }

    fn new_order(&mut self, order: NewOrder, attributes: Attributes) {
        let Some(target) = self.targets.get(&order.instrument) else { return };
        match converted(order, attributes, target) {
            Some(order) => self.push(&order.into()),
            None => self.leave_out(order.cl_ord_id),
        }
    }

    fn replace(&mut self, replaced: &Replaced, rest: &mut &[Event]) {
        let Replaced { order_id: id, instrument, price, quantity, leaves, .. } = *replaced;
        if let Some(ExtendedOrder { order, .. }) = self.stops.get_mut(&id) {
            (order.price, order.quantity) = (order.price.and(Some(price)), quantity);
            return;
        }
        let prevented = self.consume_matching(id, false, rest);
        let Some(target) = self.target(instrument, id) else { return };
        let quantity = quantity - prevented - self.filled_before.get(&id).unwrap_or(&0);
        match scaled(price, target.ticks).zip(scaled(quantity, target.lots)) {
            _ if leaves == prevented => self.cancel(instrument, id),
            Some((price, quantity)) => {
                self.push(&Command::Replace(ReplaceOrder { cl_ord_id: id, orig_cl_ord_id: id, price, quantity }));
            }
            None => {
                self.cancel(instrument, id);
                self.leave_out(id);
            }
        }
    }

    fn leave_out(&mut self, id: u64) {
        self.left_out.insert(id);
        self.script.off_grid += 1;
    }

    fn cancel(&mut self, instrument: u32, id: u64) {
        self.filled_before.remove(&id);
        if !self.left_out.remove(&id) && self.targets.contains_key(&instrument) {
            self.push(&Command::Cancel(CancelOrder { orig_cl_ord_id: id }));
        }
    }

    fn change_phase(&mut self, engine: &Engine, instrument: u32, phase: TradingPhase, rest: &[Event]) {
        let Some(previous) = self.targets.get(&instrument).map(|target| target.phase) else { return };
        let was_auction = matches!(previous, TradingPhase::OpeningAuction | TradingPhase::ClosingAuction);
        let is_crossed = || {
            engine.indicative(instrument).is_some()
                || rest.iter().any(|event| matches!(event, Event::Uncrossed(later) if later.instrument == instrument))
        };
        if was_auction && ![previous, TradingPhase::Halt].contains(&phase) && is_crossed() {
            // The book is still crossed, so the node had missed the auction's end. A halt also ends an auction without
            // a trade.
            self.set_phase(instrument, TradingPhase::Halt);
        }
        self.set_phase(instrument, phase);
    }

    fn set_phase(&mut self, instrument: u32, phase: TradingPhase) {
        if let Some(target) = self.targets.get_mut(&instrument) {
            target.phase = phase;
            let instrument = target.instrument;
            self.push_body(|body| {
                message!(set_phase_codec::SetPhaseEncoder, body, |set| set.instrument(instrument).phase(phase))
            });
        }
    }

    fn push(&mut self, command: &Command) {
        let row = CommandRow { kind: command.template() as u8, ..CommandRow::default() };
        let row = match *command {
            Command::New(order) => CommandRow {
                side: order.side.into(),
                ord_type: order.ord_type.into(),
                time_in_force: order.time_in_force.into(),
                instrument: order.instrument,
                cl_ord_id: order.cl_ord_id,
                price: order.price.unwrap_or(NO_PRICE),
                quantity: order.quantity,
                ..row
            },
            Command::Cancel(CancelOrder { orig_cl_ord_id }) => CommandRow { orig_cl_ord_id, ..row },
            Command::Reduce(ReduceOrder { orig_cl_ord_id, quantity }) => CommandRow { orig_cl_ord_id, quantity, ..row },
            Command::Replace(ReplaceOrder { cl_ord_id, orig_cl_ord_id, price, quantity }) => {
                CommandRow { cl_ord_id, orig_cl_ord_id, price, quantity, ..row }
            }
            _ => return self.push_body(|body| encode_order_command(command, body)),
        };
        self.script.rows.push(row);
        self.script.times_ns.push(self.time_ns);
    }

    fn push_body(&mut self, write: impl FnOnce(&mut [u8]) -> usize) {
        let mut body = [0; COMMAND_BODY_BYTES_MAX];
        let length = write(&mut body);
        self.script.bodies.push(body[..length].to_vec());
        self.script.rows.push(CommandRow::default());
        self.script.times_ns.push(self.time_ns);
    }
}

fn accepts_orders(phase: TradingPhase) -> bool {
    !matches!(phase, TradingPhase::Halt | TradingPhase::Closed)
}

/// Returns an order in the target's units, without a stop price, an expire time and self-trade prevention.
fn converted(order: NewOrder, attributes: Attributes, target: &Target) -> Option<ExtendedOrder> {
    let optional = |value: Option<i64>, ratio| value.map_or(Some(None), |value| scaled(value, ratio).map(Some));
    let part =
        |lots: Optional| optional(lots.get().map(|lots| lots.min(order.quantity)), target.lots).map(Optional::from);
    let attributes = Attributes {
        display_quantity: part(attributes.display_quantity)?,
        minimum_quantity: part(attributes.minimum_quantity)?,
        instructions: attributes.instructions,
        ..Attributes::NONE
    };
    let time_in_force = match order.time_in_force {
        TimeInForce::Day | TimeInForce::GoodTillDate | TimeInForce::AtTheOpening | TimeInForce::AtTheClose => {
            TimeInForce::GoodTillCancel
        }
        other => other,
    };
    let (price, quantity) = (optional(order.price, target.ticks)?, scaled(order.quantity, target.lots)?);
    let order = NewOrder { price, quantity, instrument: target.instrument, time_in_force, ..order };
    Some(ExtendedOrder { order, attributes })
}

/// Multiplies by a fraction. Returns `None` unless the result is a whole number.
fn scaled(value: i64, (numerator, denominator): (i64, i64)) -> Option<i64> {
    let product = value.checked_mul(numerator)?;
    (product.checked_rem(denominator)? == 0).then(|| product / denominator)
}
