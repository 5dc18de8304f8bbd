//! The cost of an HTTP session's positions, through amendments and without busted trades.
//!
//! An average cost depends on the order of all trades, so a bust cannot be subtracted from it. A fill is therefore kept
//! until the engine can no longer bust it, and only then settled.

use crate::checkpoint::SessionCheckpoint;
use crate::encoding::{Decoder, Encoder};
use crate::fees::{PositionFees, SessionFees};
use crate::lineages::Lineages;
use crate::position_encoding::{read_sized_basis, write_sized_basis};
use engine::fees::FillFees;
use engine::limits::TRADES_KEPT;
use engine::order_state::trade_id;
use engine::position::{CostBasis, SizedBasis, signed_lots};
use engine::rows::EventRow;
use messages::trade_busted_codec;
use std::collections::{BTreeMap, VecDeque};

/// The first byte of the encoding. A FIX gateway's state, which has the same place in a checkpoint, never has it.
const FORMAT: u8 = 64;
/// Replaces it once the session has had a funded execution.
const FORMAT_WITH_FEES: u8 = 65;
/// Replaces that from logic version [`engine::logic::POSITION_FEES`] on.
const FORMAT_WITH_POSITION_FEES: u8 = 66;

/// Holdings by the instrument's [first id](Lineages::first_id). `None` marks a cost that has overflowed.
pub type Totals = BTreeMap<u32, Option<SizedBasis>>;

/// The session's side of a trade.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Fill {
    trade_id: u64,
    instrument: u32,
    /// Negative for a sale; 0 once it is busted.
    lots: i64,
    price: i64,
}

/// The bust of a trade of one of the session's orders.
#[derive(Clone, Copy)]
pub struct Bust {
    /// The seq of the bust.
    pub seq: u64,
    /// The trade's price, in ticks.
    pub price: i64,
    /// Its quantity, in lots.
    pub quantity: i64,
    /// The terms of its fee.
    pub fees: FillFees,
}

/// A session's holdings.
#[derive(Default)]
pub struct Holdings {
    /// The costs by id from a checkpoint without holdings, until they are settled.
    inherited: BTreeMap<u32, CostBasis>,
    settled: Totals,
    /// The fills after `settled`, by ascending trade id.
    fills: VecDeque<Fill>,
    /// The sum of [`trades_between`] over `fills`.
    span: u64,
    /// The result of the last query, and the number of `fills` that it includes.
    cache: Option<(Totals, usize)>,
    /// All busts, by order id and oldest first. A search of the history needs those beyond the events that it replays.
    pub busts: BTreeMap<u64, Vec<Bust>>,
    /// The fees that a gateway starts from. Only the ledger updates them.
    pub fees: SessionFees,
    /// The fees of all trades.
    pub position_fees: PositionFees,
    /// True if the encoding includes them. Release 0.4.0 cannot read it then.
    pub(crate) stores_position_fees: bool,
}

impl Holdings {
    /// Returns the holdings in a checkpoint, or derives them if an earlier release wrote it.
    pub fn resume(checkpoint: &SessionCheckpoint) -> Self {
        if let Some(holdings) = Self::decode(checkpoint) {
            return holdings;
        }
        if checkpoint.last_evicted != 0 {
            return Self { inherited: checkpoint.costs.clone(), ..Self::default() };
        }
        let mut holdings = Self::default();
        for it in &checkpoint.executions {
            let lots = signed_lots(it.side.into(), it.quantity);
            holdings.add(Fill { trade_id: it.trade_id, instrument: it.instrument, lots, price: it.price }, it.is_bust);
        }
        holdings
    }

    /// Applies a fill or a bust.
    pub fn apply(&mut self, event: &EventRow) {
        let lots = signed_lots(event.side.into(), event.quantity);
        let fill = Fill { trade_id: trade_id(event), instrument: event.instrument, lots, price: event.price };
        let is_bust = u16::from(event.kind) == trade_busted_codec::SBE_TEMPLATE_ID;
        if is_bust {
            let bust = Bust { seq: event.seq, price: event.price, quantity: event.quantity, fees: event.fees() };
            self.busts.entry(event.order_id).or_default().push(bust);
        }
        self.position_fees.add(event.instrument, event.fee(), is_bust);
        self.add(fill, is_bust);
    }

    fn add(&mut self, fill: Fill, is_bust: bool) {
        if !is_bust {
            return self.push(fill);
        }
        let first = self.fills.partition_point(|kept| kept.trade_id < fill.trade_id);
        match self.fills.range_mut(first..).take(2).find(|kept| **kept == fill) {
            Some(busted) => (busted.lots, self.cache) = (0, None),
            // The trade is part of an inherited cost. The opposite trade at least corrects the total profit.
            None => self.push(Fill { lots: -fill.lots, ..fill }),
        }
    }

    fn push(&mut self, mut fill: Fill) {
        if let Some(last) = self.fills.back() {
            fill.trade_id = fill.trade_id.max(last.trade_id);
            self.span += trades_between(last, &fill);
        }
        self.fills.push_back(fill);
    }

    /// Settles the fills that are too old for a bust, as far as their instruments are known. This bounds the memory.
    pub fn settle(&mut self, lineages: &Lineages) {
        while let Some(entry) = self.inherited.first_entry() {
            let Some(()) = add_trade(&mut self.settled, *entry.key(), *entry.get(), lineages) else { return };
            entry.remove();
        }
        while self.span >= TRADES_KEPT as u64 && self.fills[0].add_to(&mut self.settled, lineages).is_some() {
            self.span -= trades_between(&self.fills[0], &self.fills[1]);
            self.fills.pop_front();
            self.cache = self.cache.take().and_then(|(totals, count)| Some((totals, count.checked_sub(1)?)));
        }
    }

    /// Returns the current holdings, or `None` if `lineages` lacks an instrument.
    pub fn totals(&mut self, lineages: &Lineages) -> Option<&Totals> {
        self.settle(lineages);
        if !self.inherited.is_empty() {
            return None;
        }
        let (mut totals, count) = self.cache.take().unwrap_or_else(|| (self.settled.clone(), 0));
        self.fills.range(count..).try_for_each(|fill| fill.add_to(&mut totals, lineages))?;
        Some(&self.cache.insert((totals, self.fills.len())).0)
    }

    /// Encodes the holdings. [`Holdings::settle`] must have been called with all of their instruments.
    pub fn encode(&self) -> Vec<u8> {
        let has_fees = !self.fees.is_empty();
        let funded_format = if self.stores_position_fees { FORMAT_WITH_POSITION_FEES } else { FORMAT_WITH_FEES };
        let mut bytes = vec![if has_fees { funded_format } else { FORMAT }];
        let out = &mut Encoder(&mut bytes);
        if has_fees {
            self.fees.write(out);
            if self.stores_position_fees {
                self.position_fees.write(out);
            }
        }
        out.count(self.settled.len());
        for (first_id, holding) in &self.settled {
            out.unsigned(*first_id);
            out.unsigned(holding.is_some());
            holding.inspect(|holding| write_sized_basis(holding, out));
        }
        out.count(self.fills.len());
        let mut previous_id = 0;
        for fill in &self.fills {
            out.unsigned(fill.trade_id - std::mem::replace(&mut previous_id, fill.trade_id));
            out.unsigned(fill.instrument);
            out.signed(fill.lots);
            out.signed(fill.price);
        }
        for (order_id, bust) in self.busts.iter().flat_map(|(id, busts)| busts.iter().map(move |bust| (*id, bust))) {
            out.unsigned(order_id);
            out.unsigned(bust.seq);
            out.signed(bust.price);
            out.signed(bust.quantity);
            if has_fees {
                out.unsigned(bust.fees.0);
            }
        }
        bytes
    }

    /// Returns an encoded checkpoint as release 0.4.0 reads it; `None` if it needs no change.
    pub fn without_position_fees(checkpoint: &[u8]) -> Option<Vec<u8>> {
        let checkpoint = SessionCheckpoint::decode(checkpoint)?;
        let holdings = Self::decode(&checkpoint).filter(|holdings| holdings.stores_position_fees)?;
        let gateway = Self { stores_position_fees: false, ..holdings }.encode();
        Some(SessionCheckpoint { gateway, ..checkpoint }.encode())
    }

    pub(crate) fn decode(checkpoint: &SessionCheckpoint) -> Option<Self> {
        let (format @ FORMAT..=FORMAT_WITH_POSITION_FEES, bytes) = checkpoint.gateway.split_first()? else {
            return None;
        };
        let (input, has_fees) = (&mut Decoder(bytes), *format >= FORMAT_WITH_FEES);
        let fees = if has_fees { SessionFees::read(input)? } else { SessionFees::default() };
        let stores_position_fees = *format == FORMAT_WITH_POSITION_FEES;
        let position_fees =
            if stores_position_fees { PositionFees::read(input)? } else { PositionFees::derive(checkpoint, &fees) };
        let settled = input.list(|input| {
            Some((input.unsigned()?, if input.flag()? { Some(read_sized_basis(input)?) } else { None }))
        })?;
        let (mut holdings, mut trade_id) = (
            Self { settled: Totals::from_iter(settled), fees, position_fees, stores_position_fees, ..Self::default() },
            0_u64,
        );
        for _ in 0..input.unsigned::<usize>()? {
            trade_id = trade_id.checked_add(input.unsigned()?)?;
            let (instrument, lots, price) = (input.unsigned()?, input.signed()?, input.signed()?);
            holdings.push(Fill { trade_id, instrument, lots, price });
        }
        while !input.0.is_empty() {
            let busts = holdings.busts.entry(input.unsigned()?).or_default();
            let (seq, price, quantity) = (input.unsigned()?, input.signed()?, input.signed()?);
            busts.push(Bust { seq, price, quantity, fees: FillFees(if has_fees { input.unsigned()? } else { 0 }) });
        }
        Some(holdings)
    }
}

impl Bust {
    /// Returns as much of the bust's event as an order's state depends on.
    pub fn event(&self) -> EventRow {
        let Self { seq, price, quantity, fees } = *self;
        EventRow { kind: trade_busted_codec::SBE_TEMPLATE_ID as u8, seq, price, quantity, ..EventRow::default() }
            .with_fees(fees)
    }
}

impl Fill {
    fn add_to(&self, totals: &mut Totals, lineages: &Lineages) -> Option<()> {
        add_trade(totals, self.instrument, CostBasis::of_trade(self.lots, self.price), lineages)
    }
}

/// Returns `None`, and changes nothing, if the instrument is unknown.
fn add_trade(totals: &mut Totals, instrument: u32, basis: CostBasis, lineages: &Lineages) -> Option<()> {
    let trade = SizedBasis { sizes: lineages.sizes(instrument)?, basis };
    let entry = totals.entry(lineages.first_id(instrument));
    entry.and_modify(|held| *held = held.and_then(|held| held.after(trade))).or_insert(Some(trade));
    Some(())
}

/// Returns a lower bound of the venue's trades from one fill to a later one. A restore skips ids, in multiples of
/// `TRADES_KEPT`, and the trades before it can still be busted.
fn trades_between(earlier: &Fill, later: &Fill) -> u64 {
    (later.trade_id - earlier.trade_id) % TRADES_KEPT as u64
}
