//! Keeps the best levels equal to those of LOBSTER's order book file.
//!
//! Messages cover only the levels in view, so a level that comes into view has changed unseen. The messages that follow
//! name some of its orders, and a *placeholder* order holds the rest of its quantity. Orders beyond the view are kept,
//! because they may return with their priority.

use super::importer::{Importer, is_better, leaves, price_of, side_of};
use super::row::{Action, Finding, MarketRow};
use engine::command::Side;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// A placeholder's id is this base, which is above LOBSTER's ids, plus about the next id that the exchange assigned.
/// Those ids ascend, so it shows which orders the placeholder can contain.
const PLACEHOLDER_BASE: u64 = 1_000_000_000_000_000_000;
const SIDES: [Side; 2] = [Side::Sell, Side::Buy];

/// A row of the order book file: ask price, ask quantity, bid price and bid quantity of each level. The quantity of an
/// unoccupied level is 0.
struct View(Box<[i64]>);

impl View {
    fn slots(&self, side: Side) -> impl DoubleEndedIterator<Item = (i64, i64)> + '_ {
        let offset = if side == Side::Buy { 2 } else { 0 };
        self.0.chunks_exact(4).map(move |level| (level[offset], level[offset + 1]))
    }

    fn levels(&self, side: Side) -> impl Iterator<Item = (i64, i64)> + '_ {
        self.slots(side).take_while(|&(_, lots)| lots > 0)
    }

    /// Returns true if the row shows the quantity at this price, which may be none.
    fn covers(&self, side: Side, price: i64) -> bool {
        self.slots(side).next_back().is_some_and(|(worst, lots)| lots == 0 || !is_better(side, worst, price))
    }
}

/// The rows of the order book file.
#[derive(Default)]
pub struct Depth {
    /// The row after each pending message.
    pending: VecDeque<View>,
    previous: Option<View>,
    last_placeholder: u64,
    /// True if the pending messages have such a file.
    pub is_given: bool,
}

/// The evidence of later messages about an order that is in the book now.
#[derive(Clone, Copy, Default)]
struct Evidence {
    /// The order has at least these lots.
    lots: i64,
    /// True if it has no more.
    is_exact: bool,
    is_executed: bool,
}

impl Importer {
    /// Like [`Importer::apply`], with the row of the order book file that follows the message.
    pub fn apply_with_depth(&mut self, row: &MarketRow, levels: &[i64]) {
        if !self.depth.is_given {
            self.flush();
        }
        self.depth.is_given = true;
        self.depth.pending.push_back(View(levels.into()));
        self.read_ahead(row);
    }

    /// Imports a message. The levels that it brings into view are corrected first, so that no stale one is ever best.
    pub(super) fn import_with_depth(&mut self, row: &MarketRow) {
        let Some(view) = self.depth.pending.pop_front() else { return self.import(row) };
        self.advance(row);
        self.align(row, &view, change_of(row));
        self.depth.previous = None;
        let holder = if change_of(row) < 0 { self.holder(row) } else { None };
        let is_deleted = holder.is_some() && row.action == Action::Delete as u8;
        let action = if is_deleted { Action::Reduce as u8 } else { row.action };
        self.import(&MarketRow { order: holder.unwrap_or(row.order), action, ..*row });
        self.align(&MarketRow { action: 0, ..*row }, &view, 0);
        self.depth.previous = Some(view);
    }

    /// Returns the live order that has the message's lots: its own, or a placeholder.
    fn holder(&self, row: &MarketRow) -> Option<u64> {
        let own = self.live(self.key(row)).filter(|own| (own.side, price_of(own)) == (side_of(row), row.price));
        if own.is_some_and(|own| leaves(&own) >= row.quantity) {
            return Some(row.order);
        }
        let queue = self.log.engine().queue(row.instrument, side_of(row), row.price);
        let placeholders = queue.filter(|order| order.cl_ord_id >= PLACEHOLDER_BASE && order.leaves >= row.quantity);
        placeholders.map(|order| order.cl_ord_id).min_by_key(|&id| !may_contain(id, row.order))
    }

    /// Makes the book equal to `view` without the `change` in lots that the message has yet to make.
    fn align(&mut self, row: &MarketRow, view: &View, change: i64) {
        let mut corrections = Vec::new();
        for side in SIDES {
            let mut levels = Vec::with_capacity(view.0.len() / 4 + 1);
            levels.extend(view.levels(side));
            let is_changed = change != 0 && side == side_of(row) && view.covers(side, row.price);
            if is_changed {
                let index = levels.partition_point(|level| is_better(side, level.0, row.price));
                match levels.get_mut(index).filter(|level| level.0 == row.price) {
                    Some(level) => level.1 -= change,
                    None => levels.insert(index, (row.price, -change)),
                }
            }
            let ours = self.log.engine().levels(row.instrument, side, usize::MAX);
            let mut ours = ours.take_while(|level| view.covers(side, level.0)).peekable();
            for (price, lots) in levels.into_iter().filter(|level| level.1 > 0) {
                while let Some(stale) = ours.next_if(|level| is_better(side, level.0, price)) {
                    corrections.push((side, stale.0, 0));
                }
                if ours.next_if(|level| level.0 == price).is_none_or(|level| level.1 != lots)
                    || self.depth.previous.as_ref().is_some_and(|previous| !previous.covers(side, price))
                    || (is_changed && change < 0 && price == row.price && self.holder(row).is_none())
                {
                    corrections.push((side, price, lots));
                }
            }
            corrections.extend(ours.map(|stale| (side, stale.0, 0)));
        }
        // Stale levels go first, because a new one may cross them.
        corrections.sort_by_key(|&(.., lots)| lots > 0);
        for (side, price, quantity) in corrections {
            let level = MarketRow { side: side.into(), price, price_offset: 0, quantity, ..*row };
            self.correct_level(&level, self.evidence(row, &level));
        }
        self.update_phase(row);
    }

    /// Returns the orders of a level that messages name from `row` on, while the level stays in view.
    fn evidence(&self, row: &MarketRow, level: &MarketRow) -> BTreeMap<u64, Evidence> {
        let (mut named, mut added, mut rest) = (BTreeMap::<u64, Evidence>::new(), BTreeSet::new(), level.quantity);
        let later = self.pending.iter().zip(&self.depth.pending);
        let later = later.take_while(|(_, view)| view.covers(side_of(level), level.price)).map(|(next, _)| next);
        for next in std::iter::once(row).chain(later) {
            let change = if (next.side, next.price) == (level.side, level.price) { change_of(next) } else { 0 };
            if rest == 0 {
                break;
            } else if change > 0 {
                added.insert(next.order);
            } else if (-rest..0).contains(&change) && !added.contains(&next.order) {
                rest += change;
                let order = named.entry(next.order).or_default();
                order.lots -= change;
                order.is_exact |= next.action == Action::Delete as u8;
                order.is_executed |= next.action == Action::Execute as u8;
            }
        }
        named
    }

    /// Gives a level its quantity. Known orders keep their priority as far as the evidence allows.
    fn correct_level(&mut self, level: &MarketRow, mut named: BTreeMap<u64, Evidence>) {
        let queue = Vec::from_iter(self.log.engine().queue(level.instrument, side_of(level), level.price));
        let mut spare = level.quantity - named.values().map(|order| order.lots).sum::<i64>();
        let mut kept = vec![Evidence::default(); queue.len()];
        named.retain(|&id, order| {
            let fits = |&index: &usize| kept[index].lots + order.lots <= queue[index].leaves;
            let holders = || (0..queue.len()).filter(fits);
            let own = holders().find(|&index| queue[index].cl_ord_id == id);
            let holder = own.or_else(|| holders().find(|&index| may_contain(queue[index].cl_ord_id, id)));
            let Some(index) = holder else { return true };
            kept[index].lots += order.lots;
            kept[index].is_exact = order.is_exact && own.is_some();
            kept[index].is_executed |= order.is_executed;
            false
        });
        // An order ahead of an executed one has no lots but those that messages name.
        let first_open = match named.values().any(|order| order.is_executed) {
            true => queue.len(),
            false => kept.iter().rposition(|order| order.is_executed).unwrap_or(0),
        };
        let is_open = |&index: &usize| !kept[index].is_exact && !named.contains_key(&queue[index].cl_ord_id);
        let mut open = Vec::from_iter((first_open..queue.len()).filter(is_open));
        if spare > 0 && open.iter().map(|&index| queue[index].leaves - kept[index].lots).sum::<i64>() > spare {
            open.sort_by_cached_key(|&index| self.next_message((level.instrument, queue[index].cl_ord_id)).is_none());
        }
        for index in open {
            let rest = queue[index].leaves - kept[index].lots;
            // Orders are seldom cancelled in part, so one that does not fit has left.
            if rest <= spare || kept[index].lots > 0 || queue[index].cl_ord_id >= PLACEHOLDER_BASE {
                kept[index].lots += rest.min(spare);
                spare -= rest.min(spare);
            }
        }
        for (queued, kept) in queue.iter().zip(kept).filter(|(queued, kept)| kept.lots < queued.leaves) {
            let (order, quantity) = (queued.cl_ord_id, queued.leaves - kept.lots);
            self.report(&MarketRow { order, quantity, ..*level }, Finding::StaleOrder);
            self.live((level.instrument, order)).iter().for_each(|order| self.reduce_or_cancel(order, quantity));
        }
        let placeholder = (spare > 0).then(|| (self.next_placeholder(), spare));
        for (order, quantity) in named.into_iter().map(|(id, order)| (id, order.lots)).chain(placeholder) {
            let new = MarketRow { order, quantity, action: Action::Add as u8, ..*level };
            self.report(&new, Finding::UnseenOrder);
            self.add(&new, side_of(level));
        }
    }

    fn next_placeholder(&mut self) -> u64 {
        let next_id = self.pending.iter().find(|next| next.action == Action::Add as u8).map_or(0, |next| next.order);
        self.depth.last_placeholder = (self.depth.last_placeholder + 1).max(PLACEHOLDER_BASE + next_id);
        self.depth.last_placeholder
    }
}

/// Returns true if `holder` is a placeholder that was entered after the exchange received `order`.
fn may_contain(holder: u64, order: u64) -> bool {
    holder > PLACEHOLDER_BASE + order
}

/// Returns the lots that a message adds to its level.
fn change_of(row: &MarketRow) -> i64 {
    match Action::of(row.action) {
        Some(Action::Add) => row.quantity,
        Some(Action::Reduce | Action::Delete | Action::Execute) => -row.quantity,
        _ => 0,
    }
}
