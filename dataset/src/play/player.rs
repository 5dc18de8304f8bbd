//! Turns a journal's events into steps.
//!
//! Commands cannot be sent as recorded: their sessions, order ids, limits and expire times belong to the recorded
//! venue. So each accepted order is sent with its recorded order id as the client order id, and whatever ended it, such
//! as an expiry or a disconnect, becomes a cancel. A stop order is sent at its recorded trigger time. Whatever other
//! traders do, a recorded order does not outlive its recorded end.

use super::fills::UNSEEN_ID;
use super::hours::TradingDay;
use super::imports::Import;
use super::instant::{self, Execution, Heads, Item, Market, Priority};
use super::nights::Nights;
use super::step::{Arrival, Maker, Message, Owner, Step, Trade};
use super::units::Target;
use crate::import::AUCTION_DURATION_MAX_NS;
use crate::import::log_builder::{BOOK_SESSION, OPENING_FRAMES, TAKER_SESSION, is_import};
use engine::command::{
    AmendInstrument, Attributes, CancelOrder, Command, DelistInstrument, ExtendedOrder, Instrument, NewOrder, OrdType,
    ReduceOrder, ReplaceOrder, SelfTradePrevention, SetLastPrice, SetPhase, Side, TimeInForce, TradeKind, TradingPhase,
    opposite,
};
use engine::event::{CancelReason, Event, Fill, Replaced, Uncrossed};
use engine::{Engine, ListingStatus};
use messages::{publish_codec, set_last_price_codec};
use sequencer::log::frame::SequencedFrame;
use sequencer::log::publish::Publish;
use sequencer::replica::Replica;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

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

/// An order that was sent, and has not ended in the recording.
#[derive(Clone, Copy)]
struct Resting {
    side: Side,
    /// In recorded ticks.
    price: i64,
    /// The total quantity in the target's lots.
    total: i64,
    /// Its place in the target's book.
    priority: Priority,
}

/// Translates the events of consecutive frames.
#[derive(Default)]
pub struct Player {
    pub(super) targets: BTreeMap<u32, Target>,
    /// The first seq to play; `None` once the books are set up.
    first_seq: Option<u64>,
    /// The orders that may be resting in the target, by recorded order id.
    resting: BTreeMap<u64, Resting>,
    /// By order id: recorded fills that the live order does not have, because they were before the start.
    pub(super) filled_before: BTreeMap<u64, i64>,
    /// The untriggered stop orders, by order id.
    stops: BTreeMap<u64, (ExtendedOrder, Owner)>,
    /// The orders that the current matching has ended.
    ended: Vec<u64>,
    /// The trade ids of the current matching.
    trades: Vec<u64>,
    /// The number of orders that have joined a queue.
    arrivals: u64,
    /// By instrument: the price of the last trade, in the target's ticks.
    last_prices: BTreeMap<u32, i64>,
    /// The instruments whose last trade was reported. That set the last price here, but not in the recording.
    last_reported: BTreeSet<u32>,
    /// `None` unless the journal is an import.
    pub(super) import: Option<Import>,
    pub(super) nights: Nights,
    /// The items of the current time, each with its recorded instrument.
    instant: Vec<(u32, Item)>,
    pub(super) time_ns: i64,
    /// The steps that the caller has not taken yet, with their recorded times; 0 for those that set up the books.
    pub steps: VecDeque<(i64, Step)>,
    /// Number of orders and reported trades left out because they are not multiples of the target's tick or lot.
    pub off_grid: u64,
}

impl Player {
    /// Creates a player of the recorded instruments that have a target, from `first_seq` on.
    pub fn new(targets: BTreeMap<u32, Target>, first_seq: u64) -> Self {
        Self { targets, first_seq: Some(first_seq), ..Self::default() }
    }

    /// Sets up the books, once `replica` has reached the frame before the first. Call it before applying blocks.
    pub fn start_if_due(&mut self, replica: &Replica) {
        if self.first_seq.take_if(|first_seq| replica.position().seq + 1 >= *first_seq).is_some() {
            self.start(replica);
        }
    }

    /// Translates the frame that `replica` has just executed. Its steps appear once a later time has been reached.
    pub fn observe(&mut self, frame: &SequencedFrame, replica: &Replica) {
        if self.first_seq.is_some() {
            return self.start_if_due(replica);
        }
        if frame.seq <= OPENING_FRAMES {
            self.recognise_import(replica);
        }
        let (time_ns, events) = (frame.time_ns, replica.events());
        let end = self.nights.day.as_mut().and_then(|day| day.observe(time_ns, events));
        if end.is_some() || time_ns != self.time_ns && !self.continues_auction(time_ns, events) {
            self.set_time(time_ns);
        }
        if self.nights.day.is_none() || TradingDay::is_activity(events) {
            self.end_pause(end);
        }
        match replica.events() {
            [Event::Administered(ack), ..] if ack.template == publish_codec::SBE_TEMPLATE_ID => self.message(frame),
            events if self.take_device(replica.engine(), events) => {}
            events => self.frame(replica.engine(), events),
        }
    }

    /// Adds the last steps. `next_ns` is the time of the first frame that is not played, if the journal has one.
    pub fn finish(&mut self, next_ns: Option<i64>) {
        self.set_time(self.time_ns);
        let time_ns = next_ns.unwrap_or(self.time_ns);
        let end = self.nights.day.as_mut().and_then(|day| day.end_before(time_ns));
        self.end_pause(end);
    }

    /// Continues an import's trading day, which the caller has followed up to the start.
    pub fn continue_day(&mut self, day: Option<TradingDay>) {
        self.nights.day = day;
    }

    pub(super) fn recognise_import(&mut self, replica: &Replica) {
        self.import = is_import(replica).then(Import::default);
        self.nights.day = self.nights.day.or(TradingDay::of(replica));
    }

    /// Returns true if a frame of an import belongs to the auction of the last item, whose time it then takes.
    fn continues_auction(&self, time_ns: i64, events: &[Event]) -> bool {
        let next = match events {
            [Event::Cancelled(order)] if order.reason == CancelReason::Executed => order.instrument,
            [Event::Reduced(order)] if order.reason == CancelReason::Executed => order.instrument,
            [_, Event::Filled(fill)] if fill.kind == TradeKind::Auction => fill.instrument,
            _ => return false,
        };
        self.import.is_some()
            && time_ns.abs_diff(self.time_ns) <= AUCTION_DURATION_MAX_NS
            && self.instant.last().is_some_and(|(instrument, item)| *instrument == next && item.may_be_auction())
    }

    /// Turns the items so far into steps, and sets the time of those that follow.
    pub(super) fn set_time(&mut self, time_ns: i64) {
        self.release_replace();
        instant::group(&mut self.instant, |step| self.nights.held.push_back((self.time_ns, step)));
        self.time_ns = time_ns;
    }

    fn message(&mut self, frame: &SequencedFrame) {
        if let Some(message) = Publish::read(frame.command.body).filter(|message| !message.is_probe()) {
            let (seq, session) = (frame.seq, frame.command.session);
            let (topic, payload) = (message.topic.into(), message.payload.into());
            let request = (message.reply_to != 0).then_some((message.reply_to, message.recipient));
            self.push(0, Step::Message(Box::new(Message { seq, session, topic, payload, request })));
        }
    }

    fn frame(&mut self, engine: &Engine, events: &[Event]) {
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
                Event::Filled(fill) if fill.is_reported() => self.trade(engine, &fill, events[0].session()),
                Event::Uncrossed(auction) => {
                    self.uncross(&auction, &events[0], &mut rest);
                    continue;
                }
                _ => {
                    self.note(engine, event);
                    continue; // an auction's fills precede the change of phase that causes them
                }
            }
            self.end_matching();
        }
        self.end_matching();
    }

    /// Prepares the uncross that a change of phase causes. The auction gets its recorded price by force if it had it
    /// that way, or if a reported trade would make the venue break a tie differently.
    fn uncross(&mut self, auction: &Uncrossed, first: &Event, rest: &mut &[Event]) {
        let Uncrossed { instrument, price, volume, .. } = *auction;
        let Some(target) = self.targets.get(&instrument).copied() else { return };
        let is_forced = self.last_reported.contains(&instrument)
            || matches!(first, Event::Administered(ack) if ack.template == set_last_price_codec::SBE_TEMPLATE_ID);
        let Some((price, volume)) = target.price(price).zip(target.quantity(volume)).filter(|_| is_forced) else {
            return self.push(instrument, Step::ReferencePrice(instrument, price));
        };
        self.set_last_price(instrument, price, volume);
        while let [event @ (Event::Filled(_) | Event::Refreshed(_)), following @ ..] = *rest {
            if let Event::Filled(fill) = event {
                self.note_fill(fill);
            }
            *rest = following;
        }
        let trades = std::mem::take(&mut self.trades);
        self.push(instrument, Step::Traded(trades));
    }

    pub(super) fn set_last_price(&mut self, instrument: u32, price: i64, uncross_quantity: i64) {
        self.last_prices.insert(instrument, price);
        let set = SetLastPrice { instrument: self.targets[&instrument].instrument, price, uncross_quantity };
        self.push(instrument, Step::LastPrice(set));
    }

    /// Translates an event that starts no matching.
    fn note(&mut self, engine: &Engine, event: &Event) {
        match *event {
            Event::Filled(fill) => self.note_fill(&fill),
            Event::TradeBusted(bust) => self.push(bust.instrument, Step::Bust(bust.trade_id)),
            Event::Cancelled(order) if order.reason == CancelReason::Executed => {
                self.execute(engine, order.instrument, order.order_id, order.quantity, true)
            }
            Event::Reduced(order) if order.reason == CancelReason::Executed => {
                self.execute(engine, order.instrument, order.order_id, order.quantity, false)
            }
            Event::InstrumentDefined(defined) => self.list(engine, defined.instrument),
            _ => self.cancel_or_reduce(event),
        }
    }

    pub(super) fn list(&mut self, engine: &Engine, terms: Instrument) {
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
        self.push(instrument, Step::Listing(command));
    }

    /// Notes a reported trade, or an import's execution.
    pub(super) fn trade(&mut self, engine: &Engine, fill: &Fill, session: u32) {
        let (instrument, is_execution) = (fill.instrument, !fill.is_reported());
        let Some(target) = self.targets.get(&instrument) else { return };
        let Some(mut report) = target.report(fill) else {
            self.ended.extend((is_execution && fill.maker.leaves == 0).then_some(fill.maker.order_id));
            return self.off_grid += 1;
        };
        self.reopen(instrument);
        if self.import.is_some() && session == BOOK_SESSION {
            self.push(instrument, Step::Report(report, session)); // its price is a guess
            return self.push(instrument, Step::Traded(vec![fill.trade_id]));
        }
        let passed = if is_execution { self.passed_over(fill) } else { Vec::new() };
        let maker = is_execution.then(|| {
            report.kind = TradeKind::Other;
            // A file's own order may still need its id.
            let taker_id = if fill.taker.session == TAKER_SESSION { fill.taker.order_id } else { UNSEEN_ID + 1 };
            let (id, taker) = (fill.maker.order_id, (taker_id, fill.taker.cl_ord_id));
            Maker { id, has_ended: fill.maker.leaves == 0 && self.forget(id), taker }
        });
        // Of the ticks around the price, the one nearer to the previous price triggers no stop that it should not.
        let (price, next) = (report.price, (report.price + i64::from(report.price_offset.signum())).max(1));
        let last_price =
            self.last_prices.get(&instrument).map_or(price, |&it| it.clamp(price.min(next), price.max(next)));
        self.last_prices.insert(instrument, last_price);
        if maker.is_some() {
            self.last_reported.remove(&instrument);
        } else {
            self.last_reported.insert(instrument);
        }
        let side = (!fill.auction).then_some(fill.taker_side);
        let trade = Trade { id: fill.trade_id, report, side, session, maker, last_price };
        self.instant.push((instrument, Item::Trade(trade, self.market(engine, instrument), passed)));
    }

    /// Returns the live orders at an execution's price that are older than its maker.
    pub(super) fn passed_over(&self, fill: &Fill) -> Vec<u64> {
        let arrival = |id: u64| self.resting.get(&id).map(|order| order.priority.arrival);
        let is_older = |id: &u64| arrival(*id).zip(arrival(fill.maker.order_id)).is_some_and(|(it, maker)| it < maker);
        self.moved_at(fill.instrument, opposite(fill.taker_side), fill.price).filter(is_older).collect()
    }

    fn moved_at(&self, instrument: u32, side: Side, price: i64) -> impl Iterator<Item = u64> {
        self.import.iter().flat_map(move |import| import.moved_at((instrument, side.into(), price)))
    }

    /// Notes an order's part in a reported trade.
    fn execute(&mut self, engine: &Engine, instrument: u32, id: u64, lots: i64, has_ended: bool) {
        if let Some((stop, _)) = self.stops.get_mut(&id).filter(|_| !has_ended) {
            stop.order.quantity -= lots;
        } else if let Some(quantity) = self.lower_total(instrument, id, lots) {
            self.reopen(instrument);
            let Resting { side, priority, .. } = self.resting[&id];
            let (reduce, has_ended) = (ReduceOrder { orig_cl_ord_id: id, quantity }, has_ended && self.forget(id));
            let execution = Execution { reduce, side, priority, has_ended };
            self.instant.push((instrument, Item::Execution(execution, self.market(engine, instrument))));
        } else if has_ended {
            self.stops.remove(&id);
            self.cancel(instrument, id, Step::End);
        }
    }

    fn market(&self, engine: &Engine, instrument: u32) -> Market {
        let head = |side| {
            let (price, ..) = engine.levels(instrument, side, 1).next()?;
            let first = engine.queue(instrument, side, price).next()?.order_id;
            let orders = self.moved_at(instrument, side, price).chain([first]).filter_map(|id| self.resting.get(&id));
            orders.map(|order| order.priority).min_by_key(|priority| priority.arrival)
        };
        Market { phase: self.targets[&instrument].phase, heads: Heads([Side::Buy, Side::Sell].map(head)) }
    }

    /// Sends a new order, or keeps it if it is a stop. `rest` is the frame's remaining events.
    pub(super) fn accept(&mut self, new: ExtendedOrder, owner: Owner, rest: &mut &[Event]) {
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
            Event::Cancelled(order) => self.cancel(order.instrument, order.order_id, Step::Cancel),
            Event::Reduced(order) => {
                if let Some((stop, _)) = self.stops.get_mut(&order.order_id) {
                    stop.order.quantity = order.leaves;
                } else if let Some(quantity) = self.lower_total(order.instrument, order.order_id, order.quantity) {
                    self.push(order.instrument, Step::Reduce(ReduceOrder { orig_cl_ord_id: order.order_id, quantity }));
                }
            }
            _ => {}
        }
    }

    /// Takes recorded lots off an order's total, and returns them in the target's lots, unless that is impossible.
    fn lower_total(&mut self, instrument: u32, id: u64, lots: i64) -> Option<i64> {
        let quantity = self.targets.get(&instrument)?.quantity(lots)?;
        self.resting.get_mut(&id)?.total -= quantity;
        Some(quantity)
    }

    fn note_fill(&mut self, fill: &Fill) {
        let ended = [fill.taker, fill.maker].into_iter().filter(|party| party.leaves == 0);
        self.ended.extend(ended.map(|party| party.order_id));
        if let Some(target) = self.targets.get(&fill.instrument) {
            self.trades.push(fill.trade_id);
            self.last_prices.extend(target.price(fill.price).map(|price| (fill.instrument, price)));
            self.last_reported.remove(&fill.instrument);
        }
    }

    /// Follows the step that trades, so that no later one can meet an order that has ended in the recording.
    pub(super) fn end_matching(&mut self) {
        let instrument = self.instant.last().map_or(0, |(instrument, _)| *instrument);
        if !self.trades.is_empty() {
            let trades = std::mem::take(&mut self.trades);
            self.push(instrument, Step::Traded(trades));
        }
        while let Some(id) = self.ended.pop() {
            self.cancel(instrument, id, Step::End);
        }
    }

    /// Returns the target of an order, unless the order is left out.
    fn target(&self, instrument: u32, id: u64) -> Option<Target> {
        self.targets.get(&instrument).copied().filter(|_| self.resting.contains_key(&id))
    }

    fn new_order(&mut self, order: NewOrder, attributes: Attributes, owner: Owner) {
        let Some(target) = self.targets.get(&order.instrument) else { return };
        let Some(new) = target.order(order, attributes) else { return self.off_grid += 1 };
        self.reopen(order.instrument);
        let (id, side, lots, step) = (order.cl_ord_id, order.side, new.order.quantity, Step::New(new, owner));
        match order.price.zip(new.order.price).filter(|_| new.order.time_in_force == TimeInForce::GoodTillCancel) {
            Some((recorded_price, price)) => {
                self.arrive(order.instrument, Arrival { id, side, price, lots, step }, recorded_price, lots)
            }
            None => self.push(order.instrument, step),
        }
    }

    /// Puts an order at the end of a queue, with a new `total` quantity.
    fn arrive(&mut self, instrument: u32, order: Arrival, recorded_price: i64, total: i64) {
        self.arrivals += 1;
        let priority = Priority { price: order.price, arrival: self.arrivals };
        self.resting.insert(order.id, Resting { side: order.side, price: recorded_price, total, priority });
        self.import.iter_mut().for_each(|import| import.forget(order.id));
        if self.import.is_some() && self.trades.is_empty() {
            self.instant.push((instrument, Item::Arrival(order)));
        } else {
            order.steps(order.lots).for_each(|step| self.push(instrument, step));
        }
    }

    pub(super) fn replace(&mut self, replaced: &Replaced, rest: &mut &[Event]) {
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
        match target.price(price).zip(target.quantity(quantity)) {
            _ if leaves == prevented => self.cancel(instrument, id, Step::Cancel),
            Some((price, quantity)) => {
                let Resting { side, total, .. } = self.resting[&id];
                self.reopen(instrument);
                let step = Step::Replace(
                    ReplaceOrder { cl_ord_id: id, orig_cl_ord_id: id, price, quantity: quantity - total },
                    owner,
                );
                let lots = target.quantity(leaves - prevented).unwrap_or(quantity);
                let order = Arrival { id, side, price, lots, step };
                if replaced.priority_kept {
                    self.resting.entry(id).and_modify(|resting| resting.total = quantity);
                    order.steps(lots).for_each(|step| self.push(instrument, step));
                } else {
                    self.arrive(instrument, order, replaced.price, quantity);
                }
            }
            None => {
                self.cancel(instrument, id, Step::Cancel);
                self.off_grid += 1;
            }
        }
    }

    /// Forgets an order, and cancels it with `step` if it may be resting.
    fn cancel(&mut self, instrument: u32, id: u64, step: fn(CancelOrder) -> Step) {
        if self.forget(id) {
            self.push(instrument, step(CancelOrder { orig_cl_ord_id: id }));
        }
    }

    /// Forgets an order. Returns true if it may be resting.
    fn forget(&mut self, id: u64) -> bool {
        self.filled_before.remove(&id);
        self.import.iter_mut().for_each(|import| import.forget(id));
        self.resting.remove(&id).is_some()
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
        self.nights.closed.remove(&instrument);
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

    pub(super) fn set_phase(&mut self, instrument: u32, phase: TradingPhase) {
        if let Some(target) = self.targets.get_mut(&instrument) {
            let set = SetPhase { instrument: Some(target.instrument), phase };
            self.instant.push((instrument, Item::Phase(set, std::mem::replace(&mut target.phase, phase))));
        }
    }

    fn push(&mut self, instrument: u32, step: Step) {
        self.instant.push((instrument, Item::Step(step)));
    }
}
