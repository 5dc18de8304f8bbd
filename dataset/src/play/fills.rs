//! The fill model: how other traders take part in an exchange's recorded trades.
//!
//! A recorded aggressor meets the book again, with all its lots. Whoever has priority over the party that it traded
//! with gets the lots first, and that party gets what is left.

use super::step::{Maker, Owner, Step, Sweep, Trade, is_within};
use engine::command::{ReduceOrder, ReportAggressor, ReportTrade, SelfTradePrevention, SetLastPrice, Side};
use engine::limits::{PRICE_MAX_TICKS, QUANTITY_MAX_LOTS};

/// The id of the orders that stand for parties which the recording has no order for. No order id is this large.
pub const UNSEEN_ID: u64 = 1 << 62;
/// The number of such ids: one for an aggressor, and two for each side of an auction.
pub const UNSEEN_IDS: u64 = 5;

/// How far an aggressor goes into the book.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Depth {
    /// Up to its limit.
    Limit,
    /// Up to its limit, or to the first recorded order, which it passed over in the recording.
    FirstRecorded,
}

/// A venue that repeats a recording.
pub trait StepExecutor {
    /// Executes a step, with this module's help if it is a sweep or a trade.
    fn play(&mut self, step: Step);

    /// Plays a [`Step::Aggressor`] with [`UNSEEN_ID`], and returns the lots that it trades.
    fn take(&mut self, order: ReportAggressor, owner: Owner, depth: Depth) -> i64;

    /// Plays a [`Step::Execute`], and returns the lots that it removes.
    fn execute(&mut self, reduce: ReduceOrder) -> i64;
}

impl Sweep {
    /// Plays the aggressor. Its hidden counterparties are not in the book, so they get their lots at their prices.
    pub fn play(&self, venue: &mut impl StepExecutor) {
        let (side, last) = (self.side, self.last());
        let remainder = self.remainder.as_ref().map_or(0, |order| order.lots);
        let mut left =
            (self.trades.iter().map(|it| it.report.quantity).sum::<i64>() + remainder).min(QUANTITY_MAX_LOTS);
        for own in &self.own {
            left = (left - own.reduce.quantity + venue.execute(own.reduce)).max(0);
            own.steps().skip(1).for_each(|end| venue.play(end));
        }
        let mut last_reported = None;
        for trade in self.trades.iter().filter(|trade| trade.maker.is_none()) {
            let taken = trade.take(venue, side, trade.reach(side), left, Depth::Limit);
            let reported = trade.report(venue, left - taken);
            left -= taken + reported;
            if taken + reported > 0 {
                last_reported = (reported > 0).then_some(trade);
            }
        }
        // A replaced order may have other lots here than in the recording, so it trades by itself.
        let is_replaced = self.remainder.as_ref().is_some_and(|order| matches!(order.step, Step::Replace(..)));
        let reserved = if is_replaced { remainder.min(left) } else { 0 };
        let displayed = || self.trades.iter().filter(|trade| trade.maker.is_some());
        let first = displayed().next().unwrap_or(last);
        if remainder > 0 || last_reported.is_some() {
            let taken = first.take(venue, side, self.limit(), left - reserved, Depth::Limit);
            (left, last_reported) = (left - taken, last_reported.filter(|_| taken == 0));
        } else if left > 0 {
            let (order, owner) = first.aggressor(side, self.limit(), left);
            venue.play(Step::Aggressor(order, owner)); // a live venue need not wait for its response
        }
        venue.play(Step::Traded(displayed().map(|trade| trade.id).collect()));
        self.remainder.iter().flat_map(|order| order.steps(remainder.min(left))).for_each(|step| venue.play(step));
        self.makers().filter(|maker| maker.has_ended).for_each(|maker| venue.play(Step::end(maker.id)));
        venue.play(last_reported.map_or(last.trigger_stops(), Trade::last_price));
    }

    /// Returns the steps that follow those of [`Trade::as_recorded`], if no other trader is involved.
    pub fn recorded_end(&self) -> impl Iterator<Item = Step> {
        let last_price = self.last().maker.is_none().then(|| self.last().last_price());
        let remainder = self.remainder.iter().flat_map(|order| order.steps(order.lots));
        last_price.into_iter().chain(remainder)
    }

    /// Returns the aggressor's last trade.
    pub fn last(&self) -> &Trade {
        self.trades.last().expect("a sweep has a trade")
    }

    pub(super) fn makers(&self) -> impl Iterator<Item = Maker> {
        self.trades.iter().filter_map(|trade| trade.maker)
    }

    /// Returns the worst price that the aggressor is known to have accepted.
    fn limit(&self) -> i64 {
        let remainder = self.remainder.as_ref().map(|order| order.price);
        let limits = self.trades.iter().map(|trade| trade.tick_within(self.side, 0)).chain(remainder);
        if self.side == Side::Buy { limits.max() } else { limits.min() }.expect("a sweep has a trade")
    }
}

impl Trade {
    /// Plays a trade that only orders ahead of every recorded one can take part in. If its side is unknown, it was a
    /// sale into any bid that it reaches, or else a purchase.
    pub fn play(&self, venue: &mut impl StepExecutor) {
        let mut left = self.report.quantity;
        for side in [Side::Sell, Side::Buy].into_iter().filter(|side| self.side.is_none_or(|known| known == *side)) {
            if left == self.report.quantity {
                left -= self.take(venue, side, self.reach(side), left, Depth::FirstRecorded);
            }
        }
        if let Some(maker) = self.maker.filter(|_| left > 0) {
            venue.play(Step::Execute(ReduceOrder { orig_cl_ord_id: maker.id, quantity: left }));
        }
        self.report(venue, left);
        self.maker.filter(|maker| maker.has_ended).into_iter().for_each(|maker| venue.play(Step::end(maker.id)));
        venue.play(if left > 0 { self.last_price() } else { self.trigger_stops() });
    }

    /// Returns the recording's own steps, except for the last price.
    pub fn as_recorded(&self) -> impl Iterator<Item = Step> + use<> {
        let step = match self.maker.and(self.side) {
            Some(side) => {
                let (order, owner) = self.aggressor(side, self.report.price, self.report.quantity);
                Step::New(order.into(), owner)
            }
            None => Step::Report(self.report, self.session),
        };
        let end = self.maker.filter(|maker| maker.has_ended).map(|maker| Step::end(maker.id));
        [step, Step::Traded(vec![self.id])].into_iter().chain(end)
    }

    pub(super) fn last_price(&self) -> Step {
        Step::LastPrice(SetLastPrice {
            instrument: self.report.instrument,
            price: self.last_price,
            uncross_quantity: 0,
        })
    }

    /// Returns the step that triggers the stops which the instrument's last trade has reached.
    fn trigger_stops(&self) -> Step {
        Step::LastPrice(SetLastPrice { instrument: self.report.instrument, price: 0, uncross_quantity: 0 })
    }

    fn aggressor(&self, side: Side, limit: i64, quantity: i64) -> (ReportAggressor, Owner) {
        let (cl_ord_id, recorded_id) = self.maker.map_or((UNSEEN_ID, UNSEEN_ID), |maker| maker.taker);
        let (instrument, price) = (self.report.instrument, limit.clamp(1, PRICE_MAX_TICKS));
        let self_trade_prevention = SelfTradePrevention::None;
        let order = ReportAggressor { cl_ord_id, price, quantity, instrument, side, self_trade_prevention };
        (order, (self.session, recorded_id))
    }

    /// Offers `lots` to the orders up to `limit`. Returns how many they take.
    fn take(&self, venue: &mut impl StepExecutor, side: Side, limit: i64, lots: i64, depth: Depth) -> i64 {
        let (order, owner) = self.aggressor(side, limit, lots);
        let may_trade = lots > 0 && is_within(side, limit, order.price);
        if may_trade { venue.take(ReportAggressor { cl_ord_id: UNSEEN_ID, ..order }, owner, depth) } else { 0 }
    }

    /// Reports as much of the trade as the aggressor has `left`, and returns those lots.
    fn report(&self, venue: &mut impl StepExecutor, left: i64) -> i64 {
        let quantity = self.report.quantity.min(left);
        if quantity > 0 {
            venue.play(Step::Report(ReportTrade { quantity, ..self.report }, self.session));
            venue.play(Step::Traded(vec![self.id]));
        }
        quantity
    }
}
