//! The events of one timestamp, and the aggressors among them. Market data lists an aggressor's trades one by one.

use super::auctions;
use super::step::{Arrival, Step, Sweep, Trade, is_within, opposite};
use engine::command::{ReduceOrder, SetPhase, Side, TradingPhase};
use std::collections::{BTreeMap, BTreeSet};

/// A place in the book.
#[derive(Clone, Copy)]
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
#[derive(Clone, Copy)]
pub struct Execution {
    pub reduce: ReduceOrder,
    pub side: Side,
    pub priority: Priority,
    pub has_ended: bool,
}

impl Execution {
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

/// Turns the items of one timestamp, each with its instrument, into steps.
pub fn group(items: &mut Vec<(u32, Item)>, mut emit: impl FnMut(Step)) {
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
    let mut sweeps = Sweeps { open: None, instrument: 0, following: Vec::new(), emit: &mut emit };
    for (instrument, item) in items.drain(..) {
        match item {
            Item::Arrival(order) => sweeps.arrive(instrument, order),
            Item::Trade(mut trade, market, older) => {
                // An exchange may list an aggressor's fills in any order.
                let is_out_of_turn = older.iter().any(|id| !filled.contains(id));
                trade.side = trade.side.or(sides.get(&instrument).copied());
                sweeps.trade(instrument, trade, &market, is_out_of_turn);
            }
            Item::Execution(execution, _) => execution.steps().for_each(|step| sweeps.step(step)),
            Item::Phase(set, _) => sweeps.step(Step::Phase(set)),
            Item::Step(step) => sweeps.step(step),
        }
    }
    sweeps.close();
}

/// Joins the consecutive trades of one aggressor.
struct Sweeps<'a, F> {
    open: Option<Sweep>,
    /// The recorded instrument of the open sweep.
    instrument: u32,
    /// The steps since the open sweep's last trade. They precede the sweep if it goes on, and else follow it.
    following: Vec<Step>,
    emit: &'a mut F,
}

impl<F: FnMut(Step)> Sweeps<'_, F> {
    fn trade(&mut self, instrument: u32, trade: Trade, market: &Market, is_out_of_turn: bool) {
        let has_passed = |side| {
            let remains = |head: Priority| is_within(side, trade.reach(side), head.price);
            is_out_of_turn || trade.maker.is_none() && market.heads.of(opposite(side)).is_some_and(remains)
        };
        match trade.side {
            _ if market.phase != TradingPhase::Continuous => {
                trade.as_recorded().chain([trade.last_price()]).for_each(|step| self.step(step));
            }
            Some(side) if !has_passed(side) => self.extend(instrument, trade, side),
            _ => self.step(Step::Trade(Box::new(trade))),
        }
    }

    fn extend(&mut self, instrument: u32, trade: Trade, side: Side) {
        let goes_on = |sweep: &&mut Sweep| {
            (sweep.side, self.instrument) == (side, instrument)
                && is_within(side, trade.exact_price(), sweep.last().exact_price())
        };
        if let Some(sweep) = self.open.as_mut().filter(goes_on) {
            self.following.drain(..).for_each(&mut *self.emit);
            sweep.trades.push(trade);
        } else {
            self.close();
            (self.open, self.instrument) = (Some(Sweep { side, trades: vec![trade], remainder: None }), instrument);
        }
    }

    fn arrive(&mut self, instrument: u32, order: Arrival) {
        let steps = order.steps(order.lots);
        let Some(sweep) = &mut self.open else { return steps.for_each(&mut *self.emit) };
        let (last, limit) = (sweep.last().exact_price(), 100 * order.price);
        let is_beyond_last = is_within(sweep.side, limit, last);
        let is_deeper = order.side != sweep.side && is_beyond_last && limit != last;
        if instrument != self.instrument || is_deeper && matches!(order.step, Step::New(..)) {
            self.following.extend(steps); // such as a level that comes into the file's view
        } else if order.side == sweep.side && is_beyond_last {
            sweep.remainder = Some(order);
            self.close();
        } else {
            self.close();
            steps.for_each(&mut *self.emit);
        }
    }

    fn step(&mut self, step: Step) {
        let changed = match step {
            Step::Cancel(cancel) | Step::End(cancel) => Some(cancel.orig_cl_ord_id),
            Step::Reduce(reduce) | Step::Execute(reduce) => Some(reduce.orig_cl_ord_id),
            _ => None,
        };
        let is_unrelated = |(sweep, id): (&Sweep, u64)| sweep.makers().all(|maker| maker.id != id);
        if self.open.as_ref().zip(changed).is_some_and(is_unrelated) {
            self.following.push(step);
        } else {
            self.close();
            (self.emit)(step);
        }
    }

    fn close(&mut self) {
        if let Some(sweep) = self.open.take() {
            (self.emit)(Step::Sweep(Box::new(sweep)));
            self.following.drain(..).for_each(&mut *self.emit);
        }
    }
}
