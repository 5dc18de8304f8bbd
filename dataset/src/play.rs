//! Turns a journal's events into the steps that repeat them in another venue, live or in a backtest.
//!
//! Commands cannot be sent as recorded: their sessions, order ids, limits and expire times belong to the recorded
//! venue. So each accepted order is sent with its recorded order id as the client order id, and whatever ended it, such
//! as an expiry or a disconnect, becomes a cancel. A stop order is sent at its recorded trigger time.
//!
//! The steps depend on the recording alone, never on responses, so their effect is the same at any speed. Whatever
//! other traders do, a recorded order does not outlive its recorded end.

pub mod script;

use engine::command::{
    AmendInstrument, Attributes, CancelOrder, Command, DelistInstrument, ExtendedOrder, Instrument, NewOrder, Optional,
    OptionalSide, OrdType, ReduceOrder, ReplaceOrder, ReportTrade, SelfTradePrevention, SetPhase, Side, TimeInForce,
    TradingPhase,
};
use engine::event::{CancelReason, Event, Fill, Replaced};
use engine::{Engine, ListingStatus, LiveOrder};
use sequencer::replica::Replica;
use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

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

/// An order's session and client order id in the recording.
pub type Owner = (u32, u64);

/// One step of a playback. The client order ids in its commands are recorded order ids.
#[derive(Clone, Debug)]
pub enum Step {
    /// Enters an order.
    New(ExtendedOrder, Owner),
    /// Replaces an order.
    Replace(ReplaceOrder, Owner),
    /// Precedes a replace that lowers an order's total by this quantity. It cancels the order if another trader has
    /// filled the new total already. The venue would reject that replace, and leave the order at its old price.
    Shrink(ReduceOrder),
    /// Reduces an order.
    Reduce(ReduceOrder),
    /// Reduces an order by its part in a reported trade.
    Execute(ReduceOrder),
    /// Cancels an order.
    Cancel(CancelOrder),
    /// Cancels an order that has ended by trading. It is still live only if another trader has taken its counterparty.
    End(CancelOrder),
    /// Sets a phase.
    Phase(SetPhase),
    /// Reports a trade, which fills no order, as this recorded session did.
    Report(ReportTrade, u32),
    /// Defines, amends or delists an instrument, under its recorded ids.
    Listing(Command),
    /// Announces the recorded instrument and price of the auction that the next phase ends.
    Auction(u32, i64),
    /// Names the recorded trade ids of the previous step.
    Traded(Range<u64>),
    /// Voids the trade with this recorded id.
    Bust(u64),
}

/// An order that was sent, and has not ended in the recording.
struct Resting {
    side: Side,
    /// In recorded ticks.
    price: i64,
    /// The total quantity in the target's lots.
    total: i64,
}

/// Translates the events of consecutive frames.
pub struct Player {
    targets: BTreeMap<u32, Target>,
    /// The first seq to play; `None` once the books are set up.
    first_seq: Option<u64>,
    /// By order id.
    resting: BTreeMap<u64, Resting>,
    /// By order id: recorded fills that the live order does not have, because they were before the start.
    filled_before: BTreeMap<u64, i64>,
    /// The untriggered stop orders, by order id.
    stops: BTreeMap<u64, (ExtendedOrder, Owner)>,
    /// The orders that the current matching has ended.
    ended: Vec<u64>,
    /// The trade ids of the current matching.
    trades: Option<Range<u64>>,
    time_ns: i64,
    /// The steps that the caller has not taken yet, with their recorded times; 0 for those that set up the books.
    pub steps: VecDeque<(i64, Step)>,
    /// Number of orders and reported trades left out because they are not multiples of the target's tick or lot.
    pub off_grid: u64,
}

impl Player {
    /// Creates a player of the recorded instruments that have a target, from `first_seq` on.
    pub fn new(targets: BTreeMap<u32, Target>, first_seq: u64) -> Self {
        Self {
            targets,
            first_seq: Some(first_seq),
            resting: BTreeMap::new(),
            ended: Vec::new(),
            trades: None,
            filled_before: BTreeMap::new(),
            stops: BTreeMap::new(),
            time_ns: 0,
            steps: VecDeque::new(),
            off_grid: 0,
        }
    }

    /// Sets up the books, once `replica` has reached the frame before the first. Call it before applying blocks.
    pub fn start_if_due(&mut self, replica: &Replica) {
        if self.first_seq.take_if(|first_seq| replica.position().seq + 1 >= *first_seq).is_some() {
            self.start(replica);
        }
    }

    /// Translates the frame that `replica` has just executed.
    pub fn observe(&mut self, replica: &Replica) {
        match self.first_seq {
            Some(_) => self.start_if_due(replica),
            None => self.frame(replica.engine(), replica.events()),
        }
    }

    /// Sets up the instruments, phases and live orders that `replica` has, in priority order.
    fn start(&mut self, replica: &Replica) {
        let engine = replica.engine();
        for (instrument, target) in self.targets.clone() {
            if let (Some(terms), Some(ListingStatus::Listed)) =
                (engine.instrument(instrument), engine.listing_status(instrument))
            {
                self.list(engine, *terms);
            }
            let phase = engine.phase(instrument).unwrap_or(TradingPhase::Continuous);
            let levels = [Side::Buy, Side::Sell]
                .into_iter()
                .flat_map(|side| engine.levels(instrument, side, usize::MAX).map(move |(price, ..)| (side, price)));
            let queued = levels.flat_map(|(side, price)| engine.queue(instrument, side, price));
            let entry_phase = if accepts_orders(phase) { phase } else { TradingPhase::PreOpen };
            if entry_phase != target.phase {
                self.set_phase(instrument, entry_phase);
            }
            for order in queued {
                engine.order(order.session, order.cl_ord_id).inspect(|live| self.restore(order.session, live));
            }
        }
        for (session, _) in replica.sessions().iter() {
            let stops = engine.live_orders_of(session).filter(|order| order.stop_price.is_some());
            stops.for_each(|order| self.restore(session, &order));
        }
        for instrument in Vec::from_iter(self.targets.keys().copied()) {
            if let Some(phase) = engine.phase(instrument).filter(|&phase| !accepts_orders(phase)) {
                self.set_phase(instrument, phase);
            }
        }
    }

    fn restore(&mut self, session: u32, order: &LiveOrder) {
        let LiveOrder { order_id, price, instrument, side, ord_type, time_in_force, attributes, .. } = *order;
        if order.filled > 0 {
            self.filled_before.insert(order_id, order.filled);
        }
        let (quantity, owner) = (order.quantity - order.filled, (session, order.cl_ord_id));
        let order =
            NewOrder { cl_ord_id: order_id, price, quantity, instrument, account: 0, side, ord_type, time_in_force };
        self.accept(ExtendedOrder { order, attributes }, owner, &mut &[][..]);
    }

    fn frame(&mut self, engine: &Engine, events: &[Event]) {
        self.time_ns = engine.time_ns();
        let mut rest = events;
        while let [event, following @ ..] = rest {
            rest = following;
            match *event {
                Event::Accepted(new) => {
                    self.accept(order_of!(new, new.price, Attributes::NONE), (new.session, new.cl_ord_id), &mut rest)
                }
                Event::AcceptedExtended(new) => self.accept(
                    order_of!(new, new.price.get(), new.attributes),
                    (new.session, new.cl_ord_id),
                    &mut rest,
                ),
                Event::Triggered(triggered) => self.trigger(triggered.order_id, &mut rest),
                Event::Replaced(replaced) => self.replace(&replaced, &mut rest),
                Event::PhaseChanged(change) => self.change_phase(engine, change.instrument, change.phase, rest),
                Event::Filled(fill) if fill.is_reported() => self.report(&fill, events[0].session()),
                _ => {
                    self.note(engine, event);
                    continue; // an auction's fills precede the change of phase that causes them
                }
            }
            self.end_matching();
        }
    }

    /// Translates an event that starts no matching.
    fn note(&mut self, engine: &Engine, event: &Event) {
        match *event {
            Event::Filled(fill) => self.note_fill(&fill),
            Event::Uncrossed(auction) => self.push(Step::Auction(auction.instrument, auction.price)),
            Event::TradeBusted(bust) => self.push(Step::Bust(bust.trade_id)),
            Event::InstrumentDefined(defined) => self.list(engine, defined.instrument),
            _ => self.cancel_or_reduce(event),
        }
    }

    fn list(&mut self, engine: &Engine, terms: Instrument) {
        let instrument = terms.id;
        let command = match engine.listing_status(instrument) {
            _ if !self.targets.contains_key(&instrument) => return,
            Some(ListingStatus::Amended { successor }) => {
                let successor = *engine.instrument(successor).expect("a successor is defined");
                Command::AmendInstrument(AmendInstrument { instrument, successor })
            }
            Some(ListingStatus::Delisted) => Command::DelistInstrument(DelistInstrument { instrument }),
            _ => Command::DefineInstrument(terms),
        };
        self.push(Step::Listing(command));
    }

    fn report(&mut self, fill: &Fill, session: u32) {
        match self.targets.get(&fill.instrument).map(|target| converted_report(fill, target)) {
            Some(Some(report)) => {
                self.push(Step::Report(report, session));
                self.trades = Some(fill.trade_id..fill.trade_id + 1);
            }
            Some(None) => self.off_grid += 1,
            None => {}
        }
    }

    /// Sends a new order, or keeps it if it is a stop. `rest` is the frame's remaining events.
    fn accept(&mut self, new: ExtendedOrder, owner: Owner, rest: &mut &[Event]) {
        let ExtendedOrder { order, attributes } = new;
        if matches!(order.ord_type, OrdType::Stop | OrdType::StopLimit) {
            self.stops.insert(order.cl_ord_id, (new, owner));
            return;
        }
        // With self-trade prevention or fill-or-kill, the unfilled remainder could trade live, unlike in the journal.
        let sends_remainder = attributes.self_trade_prevention == SelfTradePrevention::None
            && order.time_in_force != TimeInForce::FillOrKill;
        let quantity = order.quantity - self.consume_matching(order.cl_ord_id, sends_remainder, rest);
        if quantity > 0 {
            self.new_order(NewOrder { quantity, ..order }, attributes, owner);
        }
    }

    fn trigger(&mut self, id: u64, rest: &mut &[Event]) {
        if let Some((mut stop, owner)) = self.stops.remove(&id) {
            stop.order.ord_type = if stop.order.ord_type == OrdType::Stop { OrdType::Market } else { OrdType::Limit };
            self.accept(stop, owner, rest);
        }
    }

    /// Consumes the events of an order's matching. Resting orders that expiry or self-trade prevention removed are
    /// cancelled before the order is sent. Returns the lots to deduct from the order, because rules that are not
    /// replayed cancelled them.
    fn consume_matching(&mut self, id: u64, sends_remainder: bool, rest: &mut &[Event]) -> i64 {
        let mut prevented = 0;
        while let [event, following @ ..] = *rest {
            match *event {
                Event::Cancelled(own) if own.order_id == id => {
                    prevented += match own.reason {
                        CancelReason::Unfilled if sends_remainder => 0,
                        CancelReason::Unfilled | CancelReason::MinimumNotMet | CancelReason::SelfTrade => own.quantity,
                        CancelReason::Collar | CancelReason::ValueAboveMaximum | CancelReason::InsufficientFunds => {
                            own.quantity
                        }
                        _ => break,
                    };
                    self.ended.push(id);
                }
                Event::Reduced(own) if own.order_id == id => prevented += own.quantity,
                Event::Cancelled(other) if matches!(other.reason, CancelReason::SelfTrade | CancelReason::Expired) => {
                    self.cancel_or_reduce(event);
                }
                Event::Reduced(_) => self.cancel_or_reduce(event),
                Event::Filled(fill) => self.note_fill(&fill),
                Event::Refreshed(_) => {}
                _ => break,
            }
            *rest = following;
        }
        prevented
    }

    /// Repeats a cancel or a reduction.
    fn cancel_or_reduce(&mut self, event: &Event) {
        match *event {
            Event::Cancelled(order) if self.stops.remove(&order.order_id).is_some() => {}
            Event::Cancelled(order) if order.reason == CancelReason::Executed => {
                self.reduce(order.instrument, order.order_id, order.quantity, order.reason);
                self.cancel(order.order_id, Step::End);
            }
            Event::Cancelled(order) => self.cancel(order.order_id, Step::Cancel),
            Event::Reduced(order) => match self.stops.get_mut(&order.order_id) {
                Some((stop, _)) => stop.order.quantity = order.leaves,
                None => self.reduce(order.instrument, order.order_id, order.quantity, order.reason),
            },
            _ => {}
        }
    }

    fn reduce(&mut self, instrument: u32, id: u64, lots: i64, reason: CancelReason) {
        if let Some(quantity) = self.target(instrument, id).and_then(|target| scaled(lots, target.lots)) {
            self.resting.entry(id).and_modify(|order| order.total -= quantity);
            let step = if reason == CancelReason::Executed { Step::Execute } else { Step::Reduce };
            self.push(step(ReduceOrder { orig_cl_ord_id: id, quantity }));
        }
    }

    fn note_fill(&mut self, fill: &Fill) {
        self.ended
            .extend([fill.taker, fill.maker].iter().filter(|party| party.leaves == 0).map(|party| party.order_id));
        if self.targets.contains_key(&fill.instrument) {
            self.trades.get_or_insert(fill.trade_id..0).end = fill.trade_id + 1;
        }
    }

    /// Follows the step that trades, so that no later one can meet an order that has ended in the recording.
    fn end_matching(&mut self) {
        if let Some(trades) = self.trades.take() {
            self.push(Step::Traded(trades));
        }
        while let Some(id) = self.ended.pop() {
            self.cancel(id, Step::End);
        }
    }

    /// Returns the target of an order, unless the order is left out.
    fn target(&self, instrument: u32, id: u64) -> Option<Target> {
        self.targets.get(&instrument).copied().filter(|_| self.resting.contains_key(&id))
    }

    fn new_order(&mut self, order: NewOrder, attributes: Attributes, owner: Owner) {
        let Some(target) = self.targets.get(&order.instrument) else { return };
        let Some(new) = converted(order, attributes, target) else { return self.off_grid += 1 };
        if let (Some(price), TimeInForce::GoodTillCancel) = (order.price, new.order.time_in_force) {
            self.resting.insert(order.cl_ord_id, Resting { side: order.side, price, total: new.order.quantity });
        }
        self.push(Step::New(new, owner));
    }

    fn replace(&mut self, replaced: &Replaced, rest: &mut &[Event]) {
        let Replaced { order_id: id, instrument, price, quantity, leaves, .. } = *replaced;
        let owner = (replaced.session, replaced.cl_ord_id);
        if let Some((ExtendedOrder { order, .. }, stop_owner)) = self.stops.get_mut(&id) {
            *stop_owner = owner;
            (order.price, order.quantity) = (order.price.and(Some(price)), quantity);
            return;
        }
        let prevented = self.consume_matching(id, false, rest);
        let Some(target) = self.target(instrument, id) else { return };
        let quantity = quantity - prevented - self.filled_before.get(&id).unwrap_or(&0);
        match scaled(price, target.ticks).zip(scaled(quantity, target.lots)) {
            _ if leaves == prevented => self.cancel(id, Step::Cancel),
            Some((price, quantity)) => {
                let Resting { side, total, .. } = self.resting[&id];
                self.resting.insert(id, Resting { side, price: replaced.price, total: quantity });
                if total > quantity {
                    self.push(Step::Shrink(ReduceOrder { orig_cl_ord_id: id, quantity: total - quantity }));
                }
                self.push(Step::Replace(ReplaceOrder { cl_ord_id: id, orig_cl_ord_id: id, price, quantity }, owner));
            }
            None => {
                self.cancel(id, Step::Cancel);
                self.off_grid += 1;
            }
        }
    }

    /// Forgets an order, and cancels it with `step` if it may be resting.
    fn cancel(&mut self, id: u64, step: fn(CancelOrder) -> Step) {
        self.filled_before.remove(&id);
        if self.resting.remove(&id).is_some() {
            self.push(step(CancelOrder { orig_cl_ord_id: id }));
        }
    }

    fn change_phase(&mut self, engine: &Engine, instrument: u32, phase: TradingPhase, rest: &[Event]) {
        let Some(previous) = self.targets.get(&instrument).map(|target| target.phase) else { return };
        let was_auction = matches!(previous, TradingPhase::OpeningAuction | TradingPhase::ClosingAuction);
        let is_crossed = || {
            self.was_crossed(engine, instrument, rest)
                || rest.iter().any(|event| matches!(event, Event::Uncrossed(later) if later.instrument == instrument))
        };
        if was_auction && ![previous, TradingPhase::Halt].contains(&phase) && is_crossed() {
            // The book is still crossed, so the node had missed the auction's end. A halt also ends an auction without
            // a trade.
            self.set_phase(instrument, TradingPhase::Halt);
        }
        self.set_phase(instrument, phase);
    }

    /// Returns true if a book is crossed, or was so before the cancels in `rest`, the frame's remaining events.
    fn was_crossed(&self, engine: &Engine, instrument: u32, rest: &[Event]) -> bool {
        let prices = |side| {
            let cancelled = rest.iter().filter_map(|event| match event {
                Event::Cancelled(order) if order.instrument == instrument => self.resting.get(&order.order_id),
                _ => None,
            });
            let best = engine.levels(instrument, side, 1).map(|(price, ..)| price);
            best.chain(cancelled.filter(move |order| order.side == side).map(|order| order.price))
        };
        prices(Side::Buy).max().zip(prices(Side::Sell).min()).is_some_and(|(bid, ask)| bid >= ask)
    }

    fn set_phase(&mut self, instrument: u32, phase: TradingPhase) {
        if let Some(target) = self.targets.get_mut(&instrument) {
            target.phase = phase;
            let instrument = Some(target.instrument);
            self.push(Step::Phase(SetPhase { instrument, phase }));
        }
    }

    fn push(&mut self, step: Step) {
        self.steps.push_back((self.time_ns, step));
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

/// Returns a reported trade in the target's units.
fn converted_report(fill: &Fill, target: &Target) -> Option<ReportTrade> {
    let hundredths = scaled(100 * fill.price + i64::from(fill.price_offset), target.ticks)?;
    let price = hundredths.checked_add(if fill.price_offset > 0 { 49 } else { 50 })? / 100; // keeps a tie's direction
    let aggressor = match fill.taker_side {
        _ if fill.auction => OptionalSide::Both,
        Side::Buy => OptionalSide::Buy,
        _ => OptionalSide::Sell,
    };
    let (quantity, price_offset) = (scaled(fill.quantity, target.lots)?, (hundredths - 100 * price) as i8);
    Some(ReportTrade { instrument: target.instrument, price, quantity, aggressor, kind: fill.kind, price_offset })
}

/// Multiplies by a fraction. Returns `None` unless the result is a whole number.
fn scaled(value: i64, (numerator, denominator): (i64, i64)) -> Option<i64> {
    let product = value.checked_mul(numerator)?;
    (product.checked_rem(denominator)? == 0).then(|| product / denominator)
}
