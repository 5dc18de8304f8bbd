//! The fees in an HTTP session's checkpoint. They are part of its holdings, which older gateways skip.

use crate::checkpoint::{EXECUTIONS_KEPT, SessionCheckpoint};
use crate::encoding::{Decoder, Encoder};
use engine::Recipient;
use engine::fees::{Amount, FillFees};
use engine::rows::EventRow;
use messages::trade_busted_codec;
use std::collections::{BTreeMap, VecDeque};

/// The sum of an order's fees, without those of busted trades.
#[derive(Clone, Copy, Default)]
pub struct OrderFees {
    /// The current sum.
    pub now: Amount,
    /// The sum after the command that entered the order, in the same units.
    pub entered: i128,
}

impl OrderFees {
    /// Applies a funded fill or bust to an order that was entered at `entry_seq`.
    pub fn apply(&mut self, event: &EventRow, entry_seq: u64) {
        let Some(Amount { units, decimals }) = event.fee() else { return };
        let is_bust = u16::from(event.kind) == trade_busted_codec::SBE_TEMPLATE_ID;
        self.now = Amount { units: self.now.units.saturating_add(if is_bust { -units } else { units }), decimals };
        if event.seq == entry_seq {
            self.entered = self.now.units;
        }
    }
}

/// The sum of a session's fees by instrument id, without those of busted trades. `None` marks an unknown sum.
#[derive(Default)]
pub struct PositionFees(BTreeMap<u32, Option<Amount>>);

impl PositionFees {
    /// Derives the sums for a checkpoint without them. They are unknown unless it has all funded executions.
    pub(crate) fn derive(checkpoint: &SessionCheckpoint, fees: &SessionFees) -> Self {
        if checkpoint.last_evicted != 0 && fees.executions.len() >= EXECUTIONS_KEPT {
            return Self(checkpoint.positions.iter().map(|position| (position.instrument, None)).collect());
        }
        let mut sums = Self::default();
        for (it, terms) in checkpoint.executions.iter().rev().zip(fees.executions.iter().rev()) {
            sums.add(it.instrument, terms.fee(Recipient::Owner, it.price, it.quantity), it.is_bust);
        }
        sums
    }

    /// Adds the fee of a fill, or subtracts that of a bust, if it was funded.
    pub(crate) fn add(&mut self, instrument: u32, fee: Option<Amount>, is_bust: bool) {
        let Some(fee) = fee else { return };
        let change = Some(Amount { units: if is_bust { -fee.units } else { fee.units }, ..fee });
        self.0.entry(instrument).and_modify(|sum| *sum = checked_sum(*sum, change)).or_insert(change);
    }

    /// Returns the sum over the ids of one instrument; `None` if it is unknown, or no trade was funded.
    pub fn total(&self, ids: impl IntoIterator<Item = u32>) -> Option<Amount> {
        ids.into_iter().filter_map(|id| self.0.get(&id).copied()).reduce(checked_sum)?
    }

    pub(crate) fn write(&self, out: &mut Encoder) {
        out.count(self.0.len());
        for (instrument, sum) in &self.0 {
            out.unsigned(*instrument);
            out.unsigned(sum.is_some());
            if let Some(sum) = sum {
                out.signed(sum.units);
                out.unsigned(sum.decimals);
            }
        }
    }

    pub(crate) fn read(input: &mut Decoder) -> Option<Self> {
        let amount = |input: &mut Decoder| Some(Amount { units: input.signed()?, decimals: input.unsigned()? });
        let sums =
            input.list(|input| Some((input.unsigned()?, if input.flag()? { Some(amount(input)?) } else { None })))?;
        Some(Self(BTreeMap::from_iter(sums)))
    }
}

/// An instrument keeps its quote asset, so both amounts have the same decimals.
fn checked_sum(left: Option<Amount>, right: Option<Amount>) -> Option<Amount> {
    Some(Amount { units: left?.units.checked_add(right?.units)?, ..left? })
}

/// The fees of a session's latest executions and of its live orders.
#[derive(Default)]
pub struct SessionFees {
    /// The terms of the last [`EXECUTIONS_KEPT`] executions, oldest first, from the first funded one on.
    executions: VecDeque<FillFees>,
    /// The live orders that have had a funded fill, by order id.
    pub orders: BTreeMap<u64, OrderFees>,
}

impl SessionFees {
    /// Applies a fill or a bust. `entry_seq` returns the seq at which its order was entered, if that is live.
    pub fn apply(&mut self, event: &EventRow, entry_seq: impl FnOnce() -> Option<u64>) {
        let fees = event.fees();
        if self.executions.len() >= EXECUTIONS_KEPT {
            self.executions.pop_front();
        }
        if fees.is_funded() || !self.is_empty() {
            self.executions.push_back(fees);
        }
        if fees.is_funded()
            && let Some(seq) = entry_seq()
        {
            self.orders.entry(event.order_id).or_default().apply(event, seq);
        }
    }

    /// Returns the terms of the execution that has `later` executions after it.
    pub fn of_execution(&self, later: usize) -> FillFees {
        self.executions.iter().nth_back(later).copied().unwrap_or_default()
    }

    /// Returns true if the session has never had a funded execution.
    pub(crate) fn is_empty(&self) -> bool {
        self.executions.is_empty()
    }

    pub(crate) fn write(&self, out: &mut Encoder) {
        out.count(self.executions.len());
        self.executions.iter().for_each(|fees| out.unsigned(fees.0));
        out.count(self.orders.len());
        for (order_id, fees) in &self.orders {
            out.unsigned(*order_id);
            out.signed(fees.now.units);
            out.unsigned(fees.now.decimals);
            out.signed(fees.entered);
        }
    }

    pub(crate) fn read(input: &mut Decoder) -> Option<Self> {
        let executions = input.list(|input| input.unsigned().map(FillFees))?.into();
        let orders = input.list(|input| {
            let (order_id, now) = (input.unsigned()?, Amount { units: input.signed()?, decimals: input.unsigned()? });
            Some((order_id, OrderFees { now, entered: input.signed()? }))
        })?;
        Some(Self { executions, orders: BTreeMap::from_iter(orders) })
    }
}
