//! One session's part of the ledger.

use crate::checkpoint::{EXECUTIONS_KEPT, Execution, Fields, LiveOrder, Position, SessionCheckpoint};
use crate::encoding::Encoder;
use crate::gateway_state::GatewayState;
use crate::holdings::Holdings;
use crate::order_table::OrderTable;
use engine::index::Secret;
use engine::order_state::{Order, State, trade_id};
use engine::position::{CostBasis, position_change};
use engine::rows::EventRow;
use messages::{accepted_codec, accepted_extended_codec, filled_codec, trade_busted_codec};
use sequencer::replica::Position as Stamp;
use std::collections::{BTreeMap, VecDeque};

/// Minimum number of a session's events between its stored checkpoints. A gateway replays that many in milliseconds.
const CHECKPOINT_EVENTS_MIN: u64 = 16_384;
/// Maximum average of checkpoint bytes per event. Large checkpoints are stored less often, so that they add at most a
/// quarter to the event log's 128 bytes per event.
const CHECKPOINT_BYTES_PER_EVENT: u64 = 32;

pub struct SessionLedger<G> {
    pub id: u32,
    pub orders: OrderTable,
    /// Net lots by account and instrument.
    positions: BTreeMap<(u32, u32), i128>,
    /// Only a named session can belong to a gateway.
    pub named: Option<Box<NamedState<G>>>,
}

/// The fields of a [`SessionCheckpoint`] that only named sessions have.
pub struct NamedState<G> {
    pub last_event: u64,
    pub stamp: Stamp,
    is_partial: bool,
    last_cl_ord_id: u64,
    pub executions: VecDeque<Execution>,
    last_evicted: u64,
    costs: BTreeMap<u32, CostBasis>,
    holdings: Option<Holdings>,
    pub gateway: Option<G>,
    /// The event at which the next checkpoint is due.
    due_event: u64,
}

impl<G: GatewayState> SessionLedger<G> {
    pub fn new(id: u32, checkpoint: SessionCheckpoint, is_named: bool, secret: Secret) -> Self {
        let SessionCheckpoint { last_event, seq, time_ns, epoch, is_partial, last_cl_ord_id, last_evicted, .. } =
            checkpoint;
        let holdings = Holdings::decode(&checkpoint);
        let named = is_named.then(|| NamedState {
            last_event,
            stamp: Stamp { seq, time_ns, epoch },
            is_partial,
            last_cl_ord_id,
            executions: checkpoint.executions.into(),
            costs: checkpoint.costs,
            holdings,
            last_evicted,
            gateway: Some(&checkpoint.gateway)
                .filter(|bytes| !bytes.is_empty())
                .and_then(|bytes| G::read(bytes, secret)),
            // Due at a fixed multiple, so that frequent restarts cannot postpone the checkpoint forever.
            due_event: last_event.saturating_add(CHECKPOINT_EVENTS_MIN - last_event % CHECKPOINT_EVENTS_MIN),
        });
        let mut orders = OrderTable::default();
        checkpoint.orders.into_iter().for_each(|order| orders.insert(order));
        let positions = checkpoint.positions.iter().map(|held| ((held.account, held.instrument), held.lots)).collect();
        Self { id, orders, positions, named: named.map(Box::new) }
    }

    /// Numbers an event that a named session receives. Call it before [`SessionLedger::apply`]. Returns true if this
    /// event makes a checkpoint due.
    #[inline(always)]
    pub fn receive(&mut self, event: &EventRow, command: &[u8], epoch: u32, secret: Secret) -> bool {
        let Some(named) = &mut self.named else { return false };
        named.last_event += 1;
        named.stamp = Stamp { seq: event.seq, time_ns: event.time_ns, epoch };
        named.note_cl_ord_id(event.cl_ord_id);
        if named.gateway.is_none() && !command.is_empty() && G::is_from_gateway(command) {
            named.gateway = Some(G::resume(named.last_event, self.orders.sorted().map(|order| order.now), secret));
        }
        if let Some(gateway) = &mut named.gateway {
            gateway.apply(event, command);
        }
        named.last_event == named.due_event
    }

    /// Applies an event about one of the session's own orders, and returns that order's account. For a bust it is
    /// `event.account`, because the order may have ended.
    #[inline(always)]
    pub fn apply(&mut self, event: &EventRow, command: &[u8]) -> u32 {
        let now = match u16::from(event.kind) {
            accepted_codec::SBE_TEMPLATE_ID => Order::accepted(event, ()),
            accepted_extended_codec::SBE_TEMPLATE_ID => Order::accepted_extended(event, ()),
            _ => return self.update(event),
        };
        let has_fields = self.named.is_some() && !command.is_empty();
        let fields = if has_fields { engine::trailer(command).into() } else { Fields::default() };
        self.orders.insert(LiveOrder { now, entered: None, seq: event.seq, time_ns: event.time_ns, fields });
        event.account
    }

    #[inline(always)]
    fn update(&mut self, event: &EventRow) -> u32 {
        let found = self.orders.find(event.order_id);
        let is_fill = u16::from(event.kind) == filled_codec::SBE_TEMPLATE_ID;
        let fallback = if is_fill { 0 } else { event.account }; // that field of a fill holds fee terms
        let account = found.as_ref().map_or(fallback, |(_, order)| order.now.account);
        if event.is_two_sided() {
            let bought = position_change(event);
            *self.positions.entry((account, event.instrument)).or_default() += i128::from(bought);
            if let Some(named) = &mut self.named {
                let cost = named.costs.entry(event.instrument).or_default();
                *cost = cost.after(CostBasis::of_trade(bought, event.price)).unwrap_or(*cost);
                named.add_execution(event, found.as_ref().map(|(_, order)| order.fields.clone()).unwrap_or_default());
            }
        }
        let Some((slot, order)) = found else { return account };
        let entered = (self.named.is_some() && order.entered.is_none() && order.seq != event.seq).then_some(order.now);
        order.now.apply(event);
        if order.now.state != State::Live {
            self.orders.remove(slot);
            if let Some(holdings) = self.named.as_mut().and_then(|named| named.holdings.as_mut()) {
                holdings.fees.orders.remove(&event.order_id);
            }
        } else if let Some(entered) = entered {
            order.entered = Some(Box::new(entered));
        }
        account
    }

    /// Adds the live orders whose acceptance the ledger missed, and resumes numbering after `last_event`. `stamp` is at
    /// or after that event. Returns true if an order was missing.
    pub fn fill_gap(&mut self, live: impl Iterator<Item = engine::LiveOrder>, last_event: u64, stamp: Stamp) -> bool {
        let mut lacked_order = false;
        for order in live {
            if self.orders.find(order.order_id).is_none() {
                let (now, fields) = (Order::from(&order), Fields::default());
                self.orders.insert(LiveOrder { now, entered: None, seq: 0, time_ns: 0, fields });
                lacked_order = true;
                if let Some(named) = &mut self.named {
                    named.note_cl_ord_id(order.cl_ord_id);
                }
            }
        }
        if let Some(named) = self.named.as_mut().filter(|named| named.last_event != last_event) {
            (named.last_event, named.last_evicted, named.stamp) = (last_event, last_event, stamp);
            (named.is_partial, named.gateway) = (true, None);
            named.due_event = last_event + CHECKPOINT_EVENTS_MIN;
            named.executions.clear();
        }
        lacked_order
    }

    /// Keeps only what outlives an expired session: its open positions.
    pub fn expire(&mut self) {
        self.named = None;
        self.positions.retain(|_, lots| *lots != 0);
    }

    /// Returns true if the session has neither orders nor positions.
    pub fn is_empty(&self) -> bool {
        self.orders.is_empty() && self.positions.is_empty()
    }

    pub fn positions(&self) -> impl Iterator<Item = Position> {
        self.positions.iter().map(|(&(account, instrument), &lots)| Position { account, instrument, lots })
    }

    /// Writes the checkpoint; without `named`, only its orders and positions.
    pub fn write(&self, named: Option<&NamedState<G>>, out: &mut Encoder) {
        let rest = named.map(NamedState::checkpoint).unwrap_or_default();
        SessionCheckpoint { positions: self.positions().collect(), ..rest }.write_with(self.orders.sorted(), out);
    }
}

impl<G: GatewayState> NamedState<G> {
    /// Schedules the next checkpoint, after one of this size was taken at `event`.
    pub fn schedule_checkpoint(&mut self, event: u64, stored_bytes: usize) {
        let interval = CHECKPOINT_EVENTS_MIN.max(stored_bytes as u64 / CHECKPOINT_BYTES_PER_EVENT);
        self.due_event = (event + interval).max(self.last_event + 1);
    }

    /// Drops the holdings, and takes the gateway state.
    pub fn take_gateway(&mut self) -> Option<G> {
        self.holdings = None;
        self.gateway.take()
    }

    /// Returns the holdings, and keeps them from here on.
    pub fn holdings(&mut self) -> &mut Holdings {
        if self.holdings.is_none() {
            self.holdings = Some(Holdings::resume(&self.checkpoint()));
        }
        self.holdings.get_or_insert_default()
    }

    #[inline(always)]
    fn note_cl_ord_id(&mut self, cl_ord_id: u64) {
        if i64::try_from(cl_ord_id).is_ok() {
            self.last_cl_ord_id = self.last_cl_ord_id.max(cl_ord_id);
        }
    }

    fn add_execution(&mut self, event: &EventRow, fields: Fields) {
        if self.executions.len() >= EXECUTIONS_KEPT
            && let Some(evicted) = self.executions.pop_front()
        {
            self.last_evicted = evicted.number;
        }
        let EventRow { time_ns, order_id, instrument, side, price, quantity, liquidity, .. } = *event;
        self.executions.push_back(Execution {
            number: self.last_event,
            epoch: self.stamp.epoch,
            time_ns,
            order_id,
            trade_id: trade_id(event),
            instrument,
            side,
            price,
            quantity,
            liquidity,
            is_bust: u16::from(event.kind) == trade_busted_codec::SBE_TEMPLATE_ID,
            fields,
        });
    }

    /// Returns the checkpoint without orders and positions.
    fn checkpoint(&self) -> SessionCheckpoint {
        let mut gateway = Vec::new();
        if let Some(state) = &self.gateway {
            state.write(&mut gateway);
        } else if let Some(holdings) = &self.holdings {
            gateway = holdings.encode();
        }
        SessionCheckpoint {
            last_event: self.last_event,
            seq: self.stamp.seq,
            time_ns: self.stamp.time_ns,
            epoch: self.stamp.epoch,
            is_partial: self.is_partial,
            last_cl_ord_id: self.last_cl_ord_id,
            executions: self.executions.iter().cloned().collect(),
            last_evicted: self.last_evicted,
            costs: self.costs.clone(),
            gateway,
            ..SessionCheckpoint::default()
        }
    }
}
