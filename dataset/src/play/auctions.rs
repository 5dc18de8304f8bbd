//! Finds the auctions among the events of one timestamp. Market data lists only their executions and totals.

use super::fills::{UNSEEN_ID, UNSEEN_IDS};
use super::instant::{Execution, Heads, Item};
use super::step::{Auction, Step, Trade, is_within};
use engine::command::{NewOrder, OrdType, SetLastPrice, SetPhase, Side, TimeInForce, TradeKind, TradingPhase};
use engine::limits::{PRICE_MAX_TICKS, QUANTITY_MAX_LOTS};
use std::collections::{BTreeMap, BTreeSet};

/// An instrument's consecutive executions and auction trades.
struct Run {
    /// The index of its first item.
    start: usize,
    /// The phase before that item.
    phase: TradingPhase,
    /// The indices of the executions and the trades.
    indices: Vec<usize>,
    executions: Vec<Execution>,
    trades: Vec<Trade>,
    /// The first bid and the first offer at its end.
    heads: Heads,
}

/// Replaces each run that has an auction trade with one step. Trading then resumes after that step, wherever the
/// recording resumed it.
pub fn collect(items: &mut Vec<(u32, Item)>) {
    let (mut open, mut runs) = (BTreeMap::<u32, Run>::new(), Vec::new());
    for (index, (instrument, item)) in items.iter().enumerate() {
        let (execution, trade, market) = match *item {
            Item::Execution(execution, market) => (Some(execution), None, market),
            Item::Trade(trade, market, _) if trade.report.kind == TradeKind::Auction => (None, Some(trade), market),
            Item::Phase(set, previous) => {
                if set.phase == TradingPhase::Continuous && previous != TradingPhase::Closed {
                    open.entry(*instrument).or_insert_with(|| Run::new(index, previous));
                }
                continue;
            }
            _ => {
                runs.extend(open.remove(instrument));
                continue;
            }
        };
        let first = open.get(instrument).and_then(|run| run.trades.first());
        if first.zip(trade).is_some_and(|(first, trade)| first.exact_price() != trade.exact_price()) {
            runs.extend(open.remove(instrument));
        }
        let run = open.entry(*instrument).or_insert_with(|| Run::new(index, market.phase));
        run.indices.push(index);
        run.executions.extend(execution);
        run.trades.extend(trade);
        run.heads = market.heads;
    }
    runs.extend(open.into_values());
    runs.retain(|run| !run.trades.is_empty());
    if runs.is_empty() {
        return;
    }
    let replaced = BTreeSet::from_iter(runs.iter().flat_map(|run| &run.indices));
    let by_start = BTreeMap::from_iter(runs.iter().map(|run| (run.start, run)));
    for (index, (instrument, item)) in std::mem::take(items).into_iter().enumerate() {
        items.extend(by_start.get(&index).map(|run| (instrument, Item::Step(Step::Auction(Box::new(run.auction()))))));
        items.extend((!replaced.contains(&index)).then_some((instrument, item)));
    }
}

impl Run {
    fn new(start: usize, phase: TradingPhase) -> Self {
        Self { start, phase, indices: vec![], executions: vec![], trades: vec![], heads: Heads::default() }
    }

    fn auction(&self) -> Auction {
        let first = self.trades[0];
        let mut reported = Vec::from_iter(self.executions.iter().flat_map(Execution::steps));
        reported.extend(self.trades.iter().flat_map(Trade::as_recorded).chain([first.last_price()]));
        let matched = if self.phase == TradingPhase::Closed { reported.clone() } else { self.matched() };
        Auction { instrument: first.report.instrument, price: first.report.price, reported, matched }
    }

    /// Returns the steps that uncross the recorded volume at the recorded price.
    ///
    /// A side's *marginal* price is the best that has unfilled lots, or else the auction's. The displayed participants
    /// stay in their queues, as far as they were served in priority. One order, a tick ahead of the marginal price,
    /// stands for all others. A second makes up for any lots that another trader has taken from the participants.
    fn matched(&self) -> Vec<Step> {
        let Trade { report, session, .. } = self.trades[0];
        let (instrument, price) = (report.instrument, report.price);
        let volume = self.trades.iter().map(|trade| trade.report.quantity).sum::<i64>().min(QUANTITY_MAX_LOTS);
        let is_collecting = !matches!(self.phase, TradingPhase::Continuous | TradingPhase::Halt);
        let phase = |phase| (!is_collecting).then_some(Step::Phase(SetPhase { instrument: Some(instrument), phase }));
        let (mut steps, mut ends) = (Vec::from_iter(phase(TradingPhase::PreOpen)), Vec::new());
        let mut unseen_ids = UNSEEN_ID + 1..UNSEEN_ID + UNSEEN_IDS;
        for side in [Side::Buy, Side::Sell] {
            let mut lots = volume;
            let head = self.heads.of(side).map_or(price, |head| head.price);
            let (marginal, ahead) = if side == Side::Buy { (head.max(price), 1) } else { (head.min(price), -1) };
            let has_queue = report.price_offset == 0 && self.is_fair(side, marginal, volume);
            for execution in self.executions.iter().filter(|execution| execution.side == side) {
                if has_queue || is_within(side, execution.priority.price, marginal + ahead) {
                    lots -= execution.reduce.quantity;
                    ends.extend(execution.has_ended.then_some(execution.reduce.orig_cl_ord_id));
                } else {
                    steps.extend(execution.steps());
                }
            }
            let last = if has_queue { marginal } else { marginal + ahead };
            for (limit, quantity) in [(marginal + ahead, lots), (last, volume - lots.max(0))] {
                let cl_ord_id = unseen_ids.next().expect("there are two ids for each side");
                let (price, time_in_force) = (Some(limit.clamp(1, PRICE_MAX_TICKS)), TimeInForce::GoodTillCancel);
                let ord_type = OrdType::Limit;
                let order =
                    NewOrder { cl_ord_id, price, quantity, instrument, account: 0, side, ord_type, time_in_force };
                if quantity > 0 {
                    steps.push(Step::New(order.into(), (session, cl_ord_id)));
                    ends.push(cl_ord_id);
                }
            }
        }
        steps.push(Step::LastPrice(SetLastPrice { instrument, price, uncross_quantity: volume }));
        steps.extend(ends.into_iter().map(Step::end).chain(phase(self.phase)));
        steps
    }

    /// Returns true if the recorded auction served one side's orders in their priority, up to the `marginal` price.
    fn is_fair(&self, side: Side, marginal: i64, volume: i64) -> bool {
        let head = self.heads.of(side).filter(|head| head.price == marginal);
        let mut queued = 0;
        for Execution { priority, reduce, .. } in self.executions.iter().filter(|each| each.side == side) {
            let is_marginal = priority.price == marginal;
            let is_later = is_marginal && head.is_some_and(|head| priority.arrival > head.arrival);
            if is_later || !is_within(side, priority.price, marginal) {
                return false;
            }
            queued += reduce.quantity;
        }
        queued <= volume
    }
}
