//! The events of one timestamp, and the aggressors among them. Market data lists an aggressor's trades one by one.

use super::auctions;
use super::step::{Arrival, Step, Sweep, Trade, is_within};
use engine::command::{ReduceOrder, SetPhase, Side, TradeKind, TradingPhase, opposite};
use std::collections::{BTreeMap, BTreeSet};

/// A place in the book.
#[derive(Clone, Copy, Debug)]
pub struct Priority {
    pub price: i64,
    /// Ascends with the time at which orders join a queue.
    pub arrival: u64,
}

/// The recorded market just after a trade or an execution.
#[derive(Clone, Copy)]
pub struct Market {
    pub phase: TradingPhase,
    pub heads: Heads,
}

/// The first bid and the first offer.
#[derive(Clone, Copy, Default)]
pub struct Heads(pub [Option<Priority>; 2]);

impl Heads {
    pub fn of(&self, side: Side) -> Option<Priority> {
        self.0[usize::from(side != Side::Buy)]
    }
}

/// An order's part in a reported trade.
#[derive(Clone, Copy, Debug)]
pub struct Execution {
    /// The recorded order id, and the lots.
    pub reduce: ReduceOrder,
    pub(super) side: Side,
    pub(super) priority: Priority,
    pub(super) has_ended: bool,
}

impl Execution {
    /// Returns the steps that repeat it.
    pub fn steps(&self) -> impl Iterator<Item = Step> + use<> {
        [Step::Execute(self.reduce)].into_iter().chain(self.has_ended.then_some(Step::end(self.reduce.orig_cl_ord_id)))
    }
}

/// A recorded event of one instrument.
pub enum Item {
    /// Only in an import.
    Arrival(Arrival),
    /// A trade, and the older orders of its maker's price that are still there.
    Trade(Trade, Market, Vec<u64>),
    Execution(Execution, Market),
    /// A change of phase, and the phase before it.
    Phase(SetPhase, TradingPhase),
    Step(Step),
}

impl Item {
    /// Returns true for an auction's trade, and for an execution, which may be a part of one.
    pub fn may_be_auction(&self) -> bool {
        matches!(self, Self::Execution(..))
            || matches!(self, Self::Trade(it, ..) if it.report.kind == TradeKind::Auction)
    }
}

/// Turns the items of one timestamp, each with its instrument, into steps.
pub fn group(items: &mut Vec<(u32, Item)>, emit: impl FnMut(Step)) {
    let has_trades = items.iter().any(|(_, item)| matches!(item, Item::Trade(..)));
    let (mut sides, mut filled) = (BTreeMap::new(), BTreeSet::new());
    if has_trades {
        auctions::collect(items);
        for (instrument, item) in items.iter().rev() {
            let Item::Trade(trade, ..) = item else { continue };
            sides.extend(trade.side.map(|side| (*instrument, side)));
            filled.extend(trade.maker.filter(|maker| maker.has_ended).map(|maker| maker.id));
        }
    }
    let mut sweeps = Sweeps::default();
    for (instrument, item) in items.drain(..) {
        match item {
            Item::Arrival(order) => sweeps.arrive(instrument, order),
            Item::Trade(mut trade, market, older) => {
                // An exchange may list an aggressor's fills in any order.
                let is_out_of_turn = older.iter().any(|id| !filled.contains(id));
                trade.side = trade.side.or(sides.get(&instrument).copied());
                sweeps.trade(instrument, trade, &market, is_out_of_turn);
            }
            Item::Execution(execution, _) if sides.get(&instrument) == Some(&execution.side) => {
                sweeps.own.entry(instrument).or_default().push(execution);
            }
            Item::Execution(execution, _) => execution.steps().for_each(|step| sweeps.step(instrument, step)),
            Item::Phase(set, _) => sweeps.step(instrument, Step::Phase(set)),
            Item::Step(step) => sweeps.step(instrument, step),
        }
    }
    Vec::from_iter(sweeps.own.keys().copied()).into_iter().for_each(|instrument| sweeps.settle_own(instrument));
    sweeps.steps.into_iter().flatten().for_each(emit);
}

/// Joins the consecutive trades of one aggressor. Other steps among them precede the sweep.
#[derive(Default)]
struct Sweeps {
    /// `None` where a sweep was before it went on.
    steps: Vec<Option<Step>>,
    /// By recorded instrument: the index of the sweep that may go on.
    open: BTreeMap<u32, usize>,
    /// By recorded instrument: the executions on the aggressor's side that have no sweep yet.
    own: BTreeMap<u32, Vec<Execution>>,
}

impl Sweeps {
    fn trade(&mut self, instrument: u32, trade: Trade, market: &Market, is_out_of_turn: bool) {
        let has_passed = |side| {
            let remains = |head: Priority| is_within(side, trade.reach(side), head.price);
            is_out_of_turn || trade.maker.is_none() && market.heads.of(opposite(side)).is_some_and(remains)
        };
        if self.own.get(&instrument).is_some_and(|own| Some(own[0].side) != trade.side) {
            self.open.remove(&instrument); // they are this trade's resting party
            self.settle_own(instrument);
        }
        match trade.side {
            _ if market.phase != TradingPhase::Continuous => {
                trade.as_recorded().chain([trade.last_price()]).for_each(|step| self.step(instrument, step));
            }
            Some(side) if !has_passed(side) => self.extend(instrument, trade, side),
            _ => self.step(instrument, Step::Trade(Box::new(trade))),
        }
    }

    fn extend(&mut self, instrument: u32, trade: Trade, side: Side) {
        let goes_on =
            |sweep: &Sweep| sweep.side == side && is_within(side, trade.exact_price(), sweep.last().exact_price());
        let mut sweep = match self.open(instrument).is_some_and(goes_on) {
            true => self.take(instrument),
            false => Box::new(Sweep { side, trades: Vec::new(), own: Vec::new(), remainder: None }),
        };
        sweep.trades.push(trade);
        sweep.own.extend(self.own.remove(&instrument).into_iter().flatten());
        self.open.insert(instrument, self.steps.len());
        self.steps.push(Some(Step::Sweep(sweep)));
    }

    /// Gives those executions to the open sweep. Without one, they are steps of their own.
    fn settle_own(&mut self, instrument: u32) {
        let Some(own) = self.own.remove(&instrument) else { return };
        match self.open.get(&instrument).and_then(|index| self.steps[*index].as_mut()) {
            Some(Step::Sweep(sweep)) => sweep.own.extend(own),
            _ => self.steps.extend(own.iter().flat_map(Execution::steps).map(Some)),
        }
    }

    fn arrive(&mut self, instrument: u32, order: Arrival) {
        self.settle_own(instrument);
        if let Some(sweep) = self.open(instrument) {
            let (last, limit) = (sweep.last().exact_price(), 100 * order.price);
            let is_beyond_last = is_within(sweep.side, limit, last);
            if order.side == sweep.side && is_beyond_last {
                let sweep = Sweep { remainder: Some(order), ..*self.take(instrument) };
                return self.steps.push(Some(Step::Sweep(Box::new(sweep))));
            }
            // A deeper order may be a level that comes into the file's view.
            if !(is_beyond_last && limit != last && matches!(order.step, Step::New(..))) {
                self.open.remove(&instrument);
            }
        }
        self.steps.extend(order.steps(order.lots).map(Some));
    }

    fn step(&mut self, instrument: u32, step: Step) {
        self.settle_own(instrument);
        let changed = match step {
            Step::Cancel(cancel) | Step::End(cancel) => Some(cancel.orig_cl_ord_id),
            Step::Reduce(reduce) | Step::Execute(reduce) => Some(reduce.orig_cl_ord_id),
            _ => None,
        };
        let is_unrelated = |(sweep, id): (&Sweep, u64)| sweep.makers().all(|maker| maker.id != id);
        if !self.open(instrument).zip(changed).is_some_and(is_unrelated) {
            self.open.remove(&instrument);
        }
        self.steps.push(Some(step));
    }

    fn open(&self, instrument: u32) -> Option<&Sweep> {
        match &self.steps[*self.open.get(&instrument)?] {
            Some(Step::Sweep(sweep)) => Some(sweep),
            _ => None,
        }
    }

    fn take(&mut self, instrument: u32) -> Box<Sweep> {
        match self.open.remove(&instrument).and_then(|index| self.steps[index].take()) {
            Some(Step::Sweep(sweep)) => sweep,
            _ => unreachable!("the instrument has an open sweep"),
        }
    }
}
