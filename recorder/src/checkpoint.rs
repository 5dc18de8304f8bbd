//! A session's state as of one of its events. `docs/internals/checkpoint-format.md` has the byte format.

use crate::encoding::{Decoder, Encoder};
use crate::order_encoding::{read_order, write_order};
use crate::position_encoding::{read_basis, write_basis};
use engine::order_state::Order;
use engine::position::CostBasis;
use std::collections::BTreeMap;

/// The versions of the encoding.
const WITHOUT_COSTS: u8 = 1;
const WITH_COSTS: u8 = 2;
/// The newest version of the encoding.
pub const FORMAT_VERSION: u8 = WITH_COSTS;

/// Maximum executions per checkpoint: enough that a polling client can resume after a restore.
pub const EXECUTIONS_KEPT: usize = 100;

/// The fields that a gateway appended to a command; see [`engine::trailer`].
pub type Fields = Box<[u8]>;

/// A session's state after event `last_event`. The default is the state before the first event.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SessionCheckpoint {
    /// Number of the last event that it includes.
    pub last_event: u64,
    /// The seq of that event. If `is_partial`, the seq, time and epoch may be those of a later command.
    pub seq: u64,
    /// Timestamp of that event.
    pub time_ns: i64,
    /// Log epoch of that event.
    pub epoch: u32,
    /// True if the session's first events were no longer available. Orders from that time have no fields, seq or time,
    /// their fills are valued at their limit price, and the positions lack the trades of that time.
    pub is_partial: bool,
    /// The highest client order id below 2^63 in any event.
    pub last_cl_ord_id: u64,
    /// The live orders, by ascending order id.
    pub orders: Vec<LiveOrder>,
    /// The positions, by ascending account and instrument, including those that are flat again.
    pub positions: Vec<Position>,
    /// The last [`EXECUTIONS_KEPT`] fills and busts, oldest first.
    pub executions: Vec<Execution>,
    /// No execution after this event is missing from `executions`.
    pub last_evicted: u64,
    /// The encoded [`GatewayState`](crate::gateway_state::GatewayState) of a FIX session, or the
    /// [`Holdings`](crate::holdings::Holdings) of an HTTP session; empty if the session has neither.
    pub gateway: Vec<u8>,
    /// The cost basis by instrument id, with each bust as the opposite trade. Release 0.3.0 has this in place of the
    /// holdings, so it is needed to upgrade from that release, and to return to it.
    pub costs: BTreeMap<u32, CostBasis>,
}

/// A live order, with the command that entered it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LiveOrder {
    /// The current state.
    pub now: Order,
    /// The state after the entering command, if a later command has affected the order.
    pub entered: Option<Box<Order>>,
    /// The seq of the entering command.
    pub seq: u64,
    /// Its timestamp.
    pub time_ns: i64,
    /// Its gateway fields.
    pub fields: Fields,
}

/// The net position of an account in an instrument.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Position {
    /// Account given by the client; 0 for none.
    pub account: u32,
    /// Instrument id.
    pub instrument: u32,
    /// Lots bought less lots sold, excluding busted trades.
    pub lots: i128,
}

/// The session's side of a trade, or of a bust.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Execution {
    /// The event number.
    pub number: u64,
    /// Log epoch of the event.
    pub epoch: u32,
    /// Timestamp of the event.
    pub time_ns: i64,
    /// The session's order.
    pub order_id: u64,
    /// The trade id.
    pub trade_id: u64,
    /// Instrument id.
    pub instrument: u32,
    /// Side (54) of the order.
    pub side: u8,
    /// Price in ticks.
    pub price: i64,
    /// Quantity in lots.
    pub quantity: i64,
    /// LastLiquidityInd (851); 0 for a bust.
    pub liquidity: u8,
    /// True for a bust.
    pub is_bust: bool,
    /// The order's gateway fields; empty for a bust after the order has ended.
    pub fields: Fields,
}

impl SessionCheckpoint {
    /// Encodes the checkpoint.
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        self.write_with(self.orders.iter(), &mut Encoder(&mut bytes));
        bytes
    }

    /// Decodes a checkpoint; empty input gives the default. Returns `None` if it is malformed or of another version.
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        if bytes.is_empty() {
            return Some(Self::default());
        }
        let mut input = Decoder(bytes);
        Self::read(&mut input).filter(|_| input.0.is_empty())
    }

    /// Writes the checkpoint with `orders` in place of `self.orders`, so that the ledger need not copy them.
    pub(crate) fn write_with<'a>(&self, orders: impl ExactSizeIterator<Item = &'a LiveOrder>, out: &mut Encoder) {
        out.unsigned(if self.costs.is_empty() { WITHOUT_COSTS } else { WITH_COSTS });
        out.unsigned(self.last_event);
        out.unsigned(self.seq);
        out.signed(self.time_ns);
        out.unsigned(self.epoch);
        out.unsigned(self.is_partial);
        out.unsigned(self.last_cl_ord_id);
        out.count(orders.len());
        orders.for_each(|order| order.write(out));
        out.count(self.positions.len());
        self.positions.iter().for_each(|position| position.write(out));
        out.count(self.executions.len());
        self.executions.iter().for_each(|execution| execution.write(out));
        out.unsigned(self.last_evicted);
        out.bytes(&self.gateway);
        if !self.costs.is_empty() {
            out.count(self.costs.len());
            for (instrument, cost) in &self.costs {
                out.unsigned(*instrument);
                write_basis(cost, out);
            }
        }
    }

    pub(crate) fn read(input: &mut Decoder) -> Option<Self> {
        let version = input.unsigned().filter(|version| [WITHOUT_COSTS, WITH_COSTS].contains(version))?;
        let checkpoint = Self {
            last_event: input.unsigned()?,
            seq: input.unsigned()?,
            time_ns: input.signed()?,
            epoch: input.unsigned()?,
            is_partial: input.flag()?,
            last_cl_ord_id: input.unsigned()?,
            orders: input.list(LiveOrder::read)?,
            positions: input.list(Position::read)?,
            executions: input.list(Execution::read)?,
            last_evicted: input.unsigned()?,
            gateway: input.bytes()?.to_vec(),
            costs: match version {
                WITH_COSTS => input.list(|input| Some((input.unsigned()?, read_basis(input)?)))?.into_iter().collect(),
                _ => BTreeMap::new(),
            },
        };
        checkpoint.orders.is_sorted_by(|left, right| left.now.order_id < right.now.order_id).then_some(checkpoint)
    }
}

impl LiveOrder {
    fn write(&self, out: &mut Encoder) {
        write_order(&self.now, out);
        out.unsigned(self.entered.is_some());
        if let Some(entered) = &self.entered {
            write_order(entered, out);
        }
        out.unsigned(self.seq);
        out.signed(self.time_ns);
        out.bytes(&self.fields);
    }

    fn read(input: &mut Decoder) -> Option<Self> {
        Some(Self {
            now: read_order(input)?,
            entered: if input.flag()? { Some(Box::new(read_order(input)?)) } else { None },
            seq: input.unsigned()?,
            time_ns: input.signed()?,
            fields: input.bytes()?.into(),
        })
    }
}

impl Position {
    fn write(&self, out: &mut Encoder) {
        out.unsigned(self.account);
        out.unsigned(self.instrument);
        out.signed(self.lots);
    }

    fn read(input: &mut Decoder) -> Option<Self> {
        Some(Self { account: input.unsigned()?, instrument: input.unsigned()?, lots: input.signed()? })
    }
}

impl Execution {
    fn write(&self, out: &mut Encoder) {
        out.unsigned(self.number);
        out.unsigned(self.epoch);
        out.signed(self.time_ns);
        out.unsigned(self.order_id);
        out.unsigned(self.trade_id);
        out.unsigned(self.instrument);
        out.unsigned(self.side);
        out.signed(self.price);
        out.signed(self.quantity);
        out.unsigned(self.liquidity);
        out.unsigned(self.is_bust);
        out.bytes(&self.fields);
    }

    fn read(input: &mut Decoder) -> Option<Self> {
        Some(Self {
            number: input.unsigned()?,
            epoch: input.unsigned()?,
            time_ns: input.signed()?,
            order_id: input.unsigned()?,
            trade_id: input.unsigned()?,
            instrument: input.unsigned()?,
            side: input.unsigned()?,
            price: input.signed()?,
            quantity: input.signed()?,
            liquidity: input.unsigned()?,
            is_bust: input.flag()?,
            fields: input.bytes()?.into(),
        })
    }
}
