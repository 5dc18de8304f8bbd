//! The steps of a playback. Prices and quantities are the target's, and client order ids are recorded order ids.

use super::instant::Execution;
use engine::command::{
    CancelOrder, Command, ExtendedOrder, ReduceOrder, ReplaceOrder, ReportAggressor, ReportTrade, SetLastPrice,
    SetPhase, Side, TradeKind,
};

/// An order's session and client order id in the recording.
pub type Owner = (u32, u64);

/// One step of a playback.
#[derive(Clone, Debug)]
pub enum Step {
    /// Enters an order.
    New(ExtendedOrder, Owner),
    /// Matches a part of an aggressor, without triggering stops.
    Aggressor(ReportAggressor, Owner),
    /// Replaces an order. The quantity is the change of its total, until [`super::OrderTotals`] has resolved it.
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
    /// Sets the last price.
    LastPrice(SetLastPrice),
    /// Defines, amends or delists an instrument, under its recorded ids.
    Listing(Command),
    /// Announces the recorded instrument and price of the auction that the next phase ends.
    ReferencePrice(u32, i64),
    /// Names the recorded trade ids of the previous step.
    Traded(Vec<u64>),
    /// Voids the trade with this recorded id.
    Bust(u64),
    /// Publishes a message.
    Message(Box<Message>),
    /// The trades of one aggressor.
    Sweep(Box<Sweep>),
    /// A trade that passed over an order with priority, or whose aggressor's side is unknown.
    Trade(Box<Trade>),
    /// An auction that the recording only reports.
    Auction(Box<Auction>),
}

impl Step {
    pub(super) fn end(orig_cl_ord_id: u64) -> Self {
        Self::End(CancelOrder { orig_cl_ord_id })
    }
}

/// A recorded message.
#[derive(Clone, Debug)]
pub struct Message {
    /// Its seq in the recording.
    pub seq: u64,
    /// The recorded session that sent it.
    pub session: u32,
    /// Its topic.
    pub topic: String,
    /// Its payload.
    pub payload: Vec<u8>,
    /// The recorded seq and session of the request, if this is a reply.
    pub request: Option<(u64, u32)>,
}

/// An exchange's trade, whose aggressor the recording does not have as an order.
#[derive(Clone, Copy, Debug)]
pub struct Trade {
    /// The recorded trade id.
    pub id: u64,
    /// Its terms. With a `maker`, they are reported only if the engine cannot match the trade.
    pub report: ReportTrade,
    /// The aggressor's side, if the trade or another of its timestamp states it.
    pub side: Option<Side>,
    /// The session that reported it, or that sent the order which stands for its aggressor.
    pub session: u32,
    /// The resting order, if the book displayed it.
    pub maker: Option<Maker>,
    /// The last price after it, in whole ticks.
    pub last_price: i64,
}

/// The displayed order of a [`Trade`].
#[derive(Clone, Copy, Debug)]
pub struct Maker {
    /// Its recorded order id.
    pub id: u64,
    /// True if the trade ended it.
    pub has_ended: bool,
    /// The order id and the client order id of the order with which the import filled it.
    pub taker: (u64, u64),
}

impl Trade {
    /// Returns the price in hundredths of a tick.
    pub(super) fn exact_price(&self) -> i64 {
        100 * self.report.price + i64::from(self.report.price_offset)
    }

    /// Returns the worst price at which an order comes before this trade's resting party, for an aggressor of `side`.
    ///
    /// Displayed orders come before hidden lots of the same price. An order that the file never showed is older than
    /// the file, so only a better price comes before it.
    pub fn reach(&self, side: Side) -> i64 {
        let is_older = self.maker.is_none() && self.report.kind == TradeKind::Other;
        self.tick_within(side, i64::from(is_older))
    }

    /// Returns the worst tick for an aggressor of `side` that is this many hundredths better than the price, or more.
    pub(super) fn tick_within(&self, side: Side, margin: i64) -> i64 {
        if side == Side::Sell { (self.exact_price() + margin + 99) / 100 } else { (self.exact_price() - margin) / 100 }
    }
}

/// The trades of one aggressor, which passed over no order.
#[derive(Clone, Debug)]
pub struct Sweep {
    /// The aggressor's side.
    pub side: Side,
    /// At least one, from the best price to the worst.
    pub trades: Vec<Trade>,
    /// The lots that it had as a resting order, if the file names that order, which a modify has made cross.
    pub own: Vec<Execution>,
    /// The part of the aggressor that rested.
    pub remainder: Option<Arrival>,
}

/// An order that joins a queue without trading: a new one, or one that is replaced.
#[derive(Clone, Debug)]
pub struct Arrival {
    /// The recorded order id.
    pub id: u64,
    /// Its side.
    pub side: Side,
    /// Its limit.
    pub price: i64,
    /// Its open quantity.
    pub lots: i64,
    /// A [`Step::New`] or a [`Step::Replace`].
    pub step: Step,
}

impl Arrival {
    /// Returns the steps after which the order has `lots` of its open quantity.
    pub(super) fn steps(&self, lots: i64) -> impl Iterator<Item = Step> + use<> {
        let mut step = self.step.clone();
        match &mut step {
            _ if lots == 0 => step = Step::end(self.id),
            Step::New(new, _) => new.order.quantity = lots,
            Step::Replace(replace, _) => replace.quantity -= self.lots - lots,
            _ => {}
        }
        let quantity = if let Step::Replace(replace, _) = step { -replace.quantity } else { 0 };
        (quantity > 0)
            .then_some(Step::Shrink(ReduceOrder { orig_cl_ord_id: self.id, quantity }))
            .into_iter()
            .chain([step])
    }
}

/// Two ways to play a reported auction.
#[derive(Clone, Debug)]
pub struct Auction {
    /// The instrument.
    pub instrument: u32,
    /// The auction's price.
    pub price: i64,
    /// The steps that only report it, and so fill no other trader.
    pub reported: Vec<Step>,
    /// The steps that let the engine match it.
    pub matched: Vec<Step>,
}

/// Returns true if an aggressor of `side` with this limit trades at `price`.
pub fn is_within(side: Side, limit: i64, price: i64) -> bool {
    if side == Side::Buy { price <= limit } else { price >= limit }
}
