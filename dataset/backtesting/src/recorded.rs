//! Executes a player's steps. They have the same effect as in a live venue, but those without any are left out, and
//! orders keep their recorded sessions and client order ids, so that the result can be compared with the recording.

use crate::node::{InstantNode, is_program_session};
use crate::queues::{makers, reaches_program, tradable_lots};
use dataset::play::fills::{Depth, StepExecutor, UNSEEN_ID, UNSEEN_IDS};
use dataset::play::{Auction, Execution, Message, OrderTotals, Owner, Step, Sweep, Trade, accepts_orders, is_within};
use engine::command::{
    BustTrade, CancelOrder, Command, ExtendedOrder, Optional, ReduceOrder, ReplaceOrder, ReportAggressor,
    SetInstrumentRules, SetLastPrice, Side,
};
use engine::event::{Event, Party};
use engine::limits::TRADES_KEPT;
use engine::{ListingStatus, LiveOrder};
use sequencer::log::publish::Publish;
use std::collections::{BTreeMap, BTreeSet};

/// The session of listings, phases and busts.
const ADMINISTRATOR: u32 = 1;
/// Recorded sessions up to this id are opened before the program starts, and so keep their ids.
const KEPT_SESSION_IDS: u32 = 256;
/// A reply is repeated if its request is among this many of the latest messages.
const REQUESTS_KEPT: usize = 1 << 20;

/// A recorded order in the backtest's venue.
#[derive(Clone, Copy)]
struct Entered {
    owner: Owner,
    order_id: u64,
    /// The seq with which it joined its queue.
    arrival: u64,
}

/// The recording's traders in the backtest's venue.
#[derive(Default)]
pub struct RecordedTraders {
    /// The session for each recorded one.
    sessions: BTreeMap<u32, u32>,
    /// By recorded order id.
    orders: BTreeMap<u64, Entered>,
    totals: OrderTotals,
    /// True once the program has a client. Until then, the queues are those of the import.
    has_program: bool,
    /// The instruments, sides and prices of the queues in which [`Replay::move_to_front`] has moved an order.
    reordered: BTreeSet<(u32, u8, i64)>,
    /// The ids of the last command's trades between recorded parties.
    last_trades: Vec<u64>,
    /// By recorded id: the id here of the latest trades that the program has not affected.
    trades: BTreeMap<u64, u64>,
    /// By recorded seq: the seq here of the latest messages.
    messages: BTreeMap<u64, u64>,
    /// The number of commands that were not executed, by reject reason; `None` if their session was not logged on.
    pub rejects: BTreeMap<Option<u8>, u64>,
}

impl RecordedTraders {
    /// Opens the first of the recording's `sessions`, with this client tag.
    pub fn new(node: &mut InstantNode, sessions: u32, tag: [u8; 16]) -> Self {
        let ids = 1..=sessions.clamp(ADMINISTRATOR, KEPT_SESSION_IDS);
        Self { sessions: ids.filter_map(|id| Some((id, node.log_on(tag)?))).collect(), ..Self::default() }
    }

    /// Gives the recorded orders their true priority, before the program can join a queue.
    pub fn admit_program(&mut self, node: &mut InstantNode) {
        self.has_program = true;
        Replay { traders: self, node }.restore_priority();
    }

    /// Returns the venue in which they play their steps.
    pub fn at<'a>(&'a mut self, node: &'a mut InstantNode) -> impl StepExecutor {
        Replay { traders: self, node }
    }
}

struct Replay<'a> {
    traders: &'a mut RecordedTraders,
    node: &'a mut InstantNode,
}

impl StepExecutor for Replay<'_> {
    fn play(&mut self, mut step: Step) {
        self.traders.totals.resolve(&mut step);
        let engine = self.node.engine();
        let is_listed = |id| engine.listing_status(id) == Some(ListingStatus::Listed);
        match step {
            Step::New(order, owner) => self.enter(order, owner),
            Step::Aggressor(order, (session, cl_ord_id)) => {
                let session = self.session(session);
                let cl_ord_id = free_id(self.node, (session, cl_ord_id));
                self.send(session, Command::ReportAggressor(ReportAggressor { cl_ord_id, ..order }));
            }
            Step::Replace(replace, (_, cl_ord_id)) => self.replace(replace, cl_ord_id),
            Step::Shrink(reduce) => {
                // The replace that follows has the same effect, unless it is rejected.
                let may_be_rejected = |(_, order): (u32, LiveOrder)| {
                    reduce.quantity >= order.quantity - order.filled || order.attributes.instructions.get_post_only()
                };
                if self.live(reduce.orig_cl_ord_id).is_some_and(may_be_rejected) {
                    self.reduce(reduce, Command::Reduce);
                }
            }
            Step::Reduce(reduce) => self.reduce(reduce, Command::Reduce),
            Step::Execute(reduce) => self.reduce(reduce, Command::ReportExecution),
            Step::Cancel(cancel) | Step::End(cancel) => {
                if let Some((session, order)) = self.live(cancel.orig_cl_ord_id) {
                    self.send(session, Command::Cancel(CancelOrder { orig_cl_ord_id: order.cl_ord_id }));
                }
                self.traders.orders.remove(&cancel.orig_cl_ord_id);
            }
            Step::Phase(set) if !set.instrument.is_some_and(is_listed) => {}
            Step::Phase(set) => {
                self.send(ADMINISTRATOR, Command::SetPhase(set));
                self.restore_priority();
            }
            Step::Report(report, session) => {
                let session = self.session(session);
                self.send(session, Command::ReportTrade(report));
            }
            Step::LastPrice(SetLastPrice { instrument, price, uncross_quantity: 0 })
                if !engine.has_stops() && (price == 0 || engine.last_price(instrument) == Some(price)) => {}
            Step::LastPrice(set) => self.send(ADMINISTRATOR, Command::SetLastPrice(set)),
            Step::Listing(Command::DefineInstrument(terms)) if engine.instrument(terms.id) == Some(&terms) => {}
            Step::Listing(command) => self.send(ADMINISTRATOR, command),
            Step::ReferencePrice(id, _) if !is_listed(id) || engine.last_price(id).is_some() => {}
            Step::ReferencePrice(instrument, price) => self.send(ADMINISTRATOR, reference_price(instrument, price)),
            Step::Traded(ids) => self.pair_trades(ids),
            Step::Bust(id) => {
                if let Some(&trade_id) = self.traders.trades.get(&id) {
                    self.send(ADMINISTRATOR, Command::BustTrade(BustTrade { trade_id }));
                }
            }
            Step::Message(message) => self.publish(&message),
            Step::Sweep(sweep) if !self.traders.has_program || self.is_unaffected(&sweep) => {
                sweep.own.iter().flat_map(Execution::steps).for_each(|step| self.play(step));
                sweep.trades.iter().for_each(|trade| self.repeat(trade));
                sweep.recorded_end().for_each(|step| self.play(step));
            }
            Step::Sweep(sweep) => sweep.play(self),
            Step::Trade(trade) if !self.traders.has_program && trade.maker.is_some() => self.repeat(&trade),
            Step::Trade(trade) => trade.play(self),
            Step::Auction(auction) => {
                let Auction { instrument, price, reported, matched } = *auction;
                let takes_part = |side| reaches_program(self.node.replica(), instrument, side, price);
                let is_affected = takes_part(Side::Buy) || takes_part(Side::Sell) || !self.fits_book(&reported);
                let steps = if is_affected { matched } else { reported };
                steps.into_iter().for_each(|step| self.play(step));
            }
        }
    }

    fn take(&mut self, order: ReportAggressor, owner: Owner, depth: Depth) -> i64 {
        let quantity = tradable_lots(self.node.replica(), &order, depth);
        self.traders.last_trades.clear();
        if quantity > 0 {
            self.play(Step::Aggressor(ReportAggressor { quantity, ..order }, owner));
        }
        quantity
    }

    fn execute(&mut self, reduce: ReduceOrder) -> i64 {
        let lots = self.open_lots(reduce.orig_cl_ord_id).min(reduce.quantity);
        self.play(Step::Execute(reduce));
        lots
    }
}

impl Replay<'_> {
    /// Returns true if an aggressor would find the book as it did in the recording, and could trigger no stop.
    fn is_unaffected(&self, sweep: &Sweep) -> bool {
        let own_lots = sweep.own.iter().map(|own| own.reduce.quantity).sum();
        if sweep.own.iter().any(|own| self.open_lots(own.reduce.orig_cl_ord_id) < own_lots) {
            return false;
        }
        let engine = self.node.engine();
        let mut book = makers(engine, sweep.last().report.instrument, sweep.side);
        let mut first = book.next();
        for (trade, maker) in sweep.trades.iter().filter_map(|trade| Some((trade, trade.maker?))) {
            let id = self.traders.orders.get(&maker.id).map(|order| order.order_id);
            match &mut first {
                Some((_, order)) if Some(order.order_id) == id && order.leaves > trade.report.quantity => {
                    order.leaves -= trade.report.quantity;
                }
                Some((_, order)) if Some(order.order_id) == id && order.leaves == trade.report.quantity => {
                    first = book.next();
                }
                _ => return false,
            }
        }
        let hidden = sweep.trades.iter().filter(|trade| trade.maker.is_none()).map(|trade| trade.reach(sweep.side));
        let mut limits = hidden.chain(sweep.remainder.as_ref().map(|order| order.price));
        !engine.has_stops() && first.is_none_or(|(price, _)| !limits.any(|limit| is_within(sweep.side, limit, price)))
    }

    /// Returns true if each execution among `steps` ends its order here exactly if it did so in the recording.
    fn fits_book(&self, steps: &[Step]) -> bool {
        steps.windows(2).all(|pair| {
            let Step::Execute(ReduceOrder { orig_cl_ord_id, quantity }) = pair[0] else { return true };
            let lots = self.open_lots(orig_cl_ord_id);
            !self.traders.has_program
                || if matches!(pair[1], Step::End(_)) { lots == quantity } else { lots > quantity }
        })
    }

    /// Repeats a trade as the recording has it.
    fn repeat(&mut self, trade: &Trade) {
        if let Some((_, maker)) = trade.maker.and_then(|maker| self.live(maker.id)) {
            self.move_to_front(&maker, trade.report.price);
        }
        trade.as_recorded().for_each(|step| self.play(step));
    }

    /// Moves the orders ahead of `maker` to the end of their queue, as the import did.
    fn move_to_front(&mut self, maker: &LiveOrder, price: i64) {
        let (engine, LiveOrder { instrument, side, order_id, .. }) = (self.node.engine(), *maker);
        let ahead = engine.queue(instrument, side, price).take_while(|other| other.order_id != order_id);
        let ahead = Vec::from_iter(ahead.filter_map(|it| Some((it.session, engine.order(it.session, it.cl_ord_id)?))));
        for (session, order) in ahead {
            self.traders.reordered.insert((instrument, side.into(), price));
            self.move_to_end(session, &order, price);
        }
    }

    /// Undoes those moves once there is a program, as soon as the phase allows a replace.
    fn restore_priority(&mut self) {
        let (RecordedTraders { has_program, reordered, .. }, engine) = (&mut *self.traders, self.node.engine());
        let is_open = |id| engine.phase(id).is_some_and(accepts_orders);
        if !*has_program {
            return;
        }
        let due: BTreeSet<_>;
        (due, *reordered) = reordered.iter().partition(|(id, ..)| is_open(*id));
        if due.is_empty() {
            return;
        }
        let live = self.traders.orders.iter().filter_map(|(id, entered)| Some((entered.arrival, self.live(*id)?)));
        let is_due =
            |order: &LiveOrder| order.price.filter(|&it| due.contains(&(order.instrument, order.side.into(), it)));
        let queued = live.filter_map(|(arrival, (session, order))| Some((arrival, (session, order, is_due(&order)?))));
        for (session, order, price) in BTreeMap::from_iter(queued).into_values() {
            self.move_to_end(session, &order, price);
        }
    }

    fn move_to_end(&mut self, session: u32, &LiveOrder { cl_ord_id, quantity, .. }: &LiveOrder, price: i64) {
        for quantity in [quantity + 1, quantity] {
            self.send(
                session,
                Command::Replace(ReplaceOrder { cl_ord_id, orig_cl_ord_id: cl_ord_id, price, quantity }),
            );
        }
    }

    /// Returns a recorded order and its session, unless it has left the book.
    fn live(&self, id: u64) -> Option<(u32, LiveOrder)> {
        let Entered { owner: (session, cl_ord_id), order_id, .. } = *self.traders.orders.get(&id)?;
        Some((session, self.node.engine().order(session, cl_ord_id).filter(|order| order.order_id == order_id)?))
    }

    fn open_lots(&self, id: u64) -> i64 {
        self.live(id).map_or(0, |(_, order)| order.quantity - order.filled)
    }

    fn session(&mut self, recorded: u32) -> u32 {
        *self.traders.sessions.entry(recorded).or_insert_with(|| self.node.log_on([0; 16]).unwrap_or(ADMINISTRATOR))
    }

    fn enter(&mut self, mut new: ExtendedOrder, (session, cl_ord_id): Owner) {
        let session = self.session(session);
        let id = std::mem::replace(&mut new.order.cl_ord_id, free_id(self.node, (session, cl_ord_id)));
        self.send(session, new.into());
        self.track(id, (session, new.order.cl_ord_id));
    }

    fn replace(&mut self, replace: ReplaceOrder, cl_ord_id: u64) {
        self.traders.last_trades.clear();
        let Some((session, order)) = self.live(replace.orig_cl_ord_id) else { return };
        let cl_ord_id = if cl_ord_id == order.cl_ord_id { cl_ord_id } else { free_id(self.node, (session, cl_ord_id)) };
        self.send(session, Command::Replace(ReplaceOrder { cl_ord_id, orig_cl_ord_id: order.cl_ord_id, ..replace }));
        self.track(replace.orig_cl_ord_id, (session, cl_ord_id));
    }

    fn track(&mut self, id: u64, owner: Owner) {
        let replica = self.node.replica();
        let Some(order_id) = replica.engine().order_id_of(owner.0, owner.1) else { return };
        let arrival = match replica.events() {
            [Event::Replaced(replaced)] if replaced.priority_kept => self.traders.orders[&id].arrival,
            _ => replica.position().seq,
        };
        self.traders.orders.insert(id, Entered { owner, order_id, arrival });
    }

    fn reduce(&mut self, reduce: ReduceOrder, command: fn(ReduceOrder) -> Command) {
        if let Some((session, order)) = self.live(reduce.orig_cl_ord_id) {
            self.send(session, command(ReduceOrder { orig_cl_ord_id: order.cl_ord_id, ..reduce }));
        }
    }

    fn pair_trades(&mut self, recorded: Vec<u64>) {
        let RecordedTraders { trades, last_trades, .. } = self.traders;
        if recorded.len() == last_trades.len() {
            trades.extend(recorded.into_iter().zip(last_trades.drain(..)));
            keep_latest(trades, TRADES_KEPT);
        }
    }

    /// Publishes a message, unless it replies to one that was not played.
    fn publish(&mut self, recorded: &Message) {
        let mut message = Publish { topic: &recorded.topic, payload: &recorded.payload, ..Publish::default() };
        if let Some((seq, session)) = recorded.request {
            let Some(&reply_to) = self.traders.messages.get(&seq) else { return };
            (message.reply_to, message.recipient) = (reply_to, self.session(session));
        }
        let session = self.session(recorded.session);
        let is_executed = self.node.publish(session, &message).is_some();
        self.traders.messages.insert(recorded.seq, self.node.replica().position().seq);
        keep_latest(&mut self.traders.messages, REQUESTS_KEPT);
        self.note_outcome(is_executed);
    }

    fn send(&mut self, session: u32, command: Command) {
        let is_executed = self.node.execute(session, &command).is_some();
        self.note_outcome(is_executed);
    }

    fn note_outcome(&mut self, is_executed: bool) {
        let (RecordedTraders { last_trades, rejects, .. }, replica) = (&mut self.traders, self.node.replica());
        last_trades.clear();
        if !is_executed {
            return *rejects.entry(None).or_default() += 1;
        }
        let is_program = |party: Party| is_program_session(replica, party.session);
        for event in replica.events() {
            match event {
                Event::Rejected(reject) => *rejects.entry(Some(reject.reason.into())).or_default() += 1,
                Event::Filled(fill) if !is_program(fill.taker) && !is_program(fill.maker) => {
                    last_trades.push(fill.trade_id)
                }
                _ => {}
            }
        }
        self.node.advance(self.node.now_ns);
    }
}

fn keep_latest(ids: &mut BTreeMap<u64, u64>, count: usize) {
    while ids.len() > count {
        ids.pop_first();
    }
}

/// Returns the owner's client order id, or another if it cannot be used: early logic versions allowed 0, and an order
/// keeps its old id if a replace is rejected.
fn free_id(node: &InstantNode, (session, cl_ord_id): Owner) -> u64 {
    let mut ids = std::iter::once(cl_ord_id).chain(UNSEEN_ID + UNSEEN_IDS + node.engine().last_order_id()..);
    ids.find(|id| *id != 0 && node.engine().order_id_of(session, *id).is_none()).expect("the ids never end")
}

/// Returns the command that breaks an auction's ties as in the recording, whose reference price is not played.
fn reference_price(instrument: u32, price: i64) -> Command {
    Command::SetInstrumentRules(SetInstrumentRules {
        instrument,
        reference_price: Some(price).into(),
        band_low: Optional::NONE,
        band_high: Optional::NONE,
        collar: Optional::NONE,
        order_quantity_max: Optional::NONE,
        order_value_max: Optional::NONE,
    })
}
