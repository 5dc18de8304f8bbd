//! The gateway's view of one session's orders. It is derived from the session's events alone, so a replay rebuilds it
//! exactly.

mod checkpoint;
mod firms;
mod lookup;

pub use lookup::IdUse;

use crate::trading::client_id::ClientOrderId;
use crate::trading::echo::Echo;
use crate::trading::report_format::ReportFormat;
use crate::wire::route::route_of;
use engine::command::{Optional, OrdType, TimeInForce};
use engine::index::{Index, Secret, hash_of};
use engine::limits::TRADES_KEPT;
pub use engine::order_state::{State, trade_id};
use engine::rows::EventRow;
use messages::{accepted_codec, accepted_extended_codec, filled_codec, replaced_codec};
use sequencer::replica::generation::{IDS_PER_GENERATION, RESTORED_GENERATION_MIN};
use std::collections::{BTreeSet, VecDeque};

/// An order of a FIX client, with a string id.
pub type Order = engine::order_state::Order<ClientOrderId>;

struct OrderRecord {
    order: Order,
    /// The encoded routing fields of the order's reports, followed by its [`Echo`]; usually empty. A slot keeps its
    /// buffer for the next order.
    fields: Vec<u8>,
    /// No later order has reused the ClOrdID.
    owns_cl_ord_id: bool,
    /// Id of the order's latest trade; 0 for none.
    last_trade: u64,
    /// The newest trade that the session knew of when the order ended.
    last_trade_at_end: u64,
    /// The request that gave the order its current ClOrdID.
    assignment: IdAssignment,
    /// The seq at which the order ended or was rejected.
    ended_seq: u64,
}

impl OrderRecord {
    fn with_fields(&self) -> (&Order, &[u8]) {
        (&self.order, &self.fields)
    }
}

/// The new order or replace that gave an order a ClOrdID.
#[derive(Clone, Copy)]
pub struct IdAssignment {
    seq: u64,
    /// Time of its execution.
    pub time_ns: i64,
    /// Its OrderQty (38), in lots.
    pub quantity: i64,
    /// Its Price (44), or else its StopPx (99), in ticks.
    pub price: Optional,
}

impl IdAssignment {
    /// `order` is the state right after `event`.
    fn of(order: &Order, event: &EventRow) -> Self {
        let price = order.price.get().or(order.stop_price.get()).into();
        Self { seq: event.seq, time_ns: event.time_ns, quantity: order.quantity, price }
    }
}

/// An id that refers to an order without being its current ClOrdID.
#[derive(Clone, Copy)]
struct Alias<Origin> {
    key: u64,
    order_id: u64,
    /// The seq at which it became an alias.
    seq: u64,
    /// The request that introduced the id.
    origin: Origin,
}

fn push_alias<Origin>(aliases: &mut VecDeque<Alias<Origin>>, alias: Alias<Origin>) {
    if aliases.len() == ENDED_ORDERS_MAX {
        aliases.pop_front();
    }
    aliases.push_back(alias);
}

/// Returns false if so many trades lie between these two ids that the first can no longer be busted. A restore skips
/// ids: the next one is among the first `TRADES_KEPT` of the new generation.
fn may_be_busted(trade: u64, later_trade: u64) -> bool {
    let (kept, generation) = (TRADES_KEPT as u64, later_trade / IDS_PER_GENERATION);
    let may_span_restore = generation >= RESTORED_GENERATION_MIN.into() && generation > trade / IDS_PER_GENERATION;
    later_trade.saturating_sub(trade) < kept || (may_span_restore && later_trade % IDS_PER_GENERATION < 2 * kept)
}

/// Number of ended orders that are retained after their trades can no longer be busted. A client that lost its
/// connection may resend (`PossResend`) an order whose reports are among the last few thousand.
const ENDED_ORDERS_MAX: usize = 8_192;

/// A session's live orders, its ended orders that have a bustable trade, and the last few thousand other ended ones.
pub struct Orders {
    slots: Vec<OrderRecord>,
    free: Vec<u32>,
    by_order_id: Index,
    by_cl_ord_id: Index,
    secret: Secret,
    /// Ended orders with a trade that can be busted.
    bustable: VecDeque<u32>,
    /// Client order ids that orders had before they were replaced.
    former: VecDeque<Alias<IdAssignment>>,
    /// Fingerprints of the ClOrdIDs of cancels and of rejected replaces, each with the time of its execution.
    /// An entry with the order id 0 is a mass cancel.
    requests: VecDeque<Alias<i64>>,
    /// The firms for which the session has entered orders.
    firms: BTreeSet<Box<[u8]>>,
    /// Ended orders without a trade that can be busted.
    retired: VecDeque<u32>,
    /// The highest trade id that the session has seen.
    last_trade: u64,
    /// The seq of the last sequence reset; 0 for none.
    reset_seq: u64,
    /// The number of live orders that have a busted trade.
    live_busted: usize,
    /// The form of the session's reports as of the last event.
    pub format: ReportFormat,
    /// Scratch buffer for the fields of a replaced order.
    replaced_fields: Vec<u8>,
}

impl Orders {
    /// Creates an empty set. `secret` keys the hash of client order ids, so that clients cannot provoke collisions.
    pub fn new(secret: Secret) -> Self {
        let (by_order_id, by_cl_ord_id) = (Index::new(), Index::new());
        Self {
            slots: Vec::new(),
            free: Vec::new(),
            by_order_id,
            by_cl_ord_id,
            secret,
            bustable: VecDeque::new(),
            former: VecDeque::new(),
            requests: VecDeque::new(),
            firms: BTreeSet::new(),
            retired: VecDeque::new(),
            last_trade: 0,
            reset_seq: 0,
            live_busted: 0,
            format: ReportFormat::default(),
            replaced_fields: Vec::new(),
        }
    }

    /// Returns the order with this order id.
    pub fn get(&self, order_id: u64) -> Option<&Order> {
        self.record(order_id).map(|record| &record.order)
    }

    fn record(&self, order_id: u64) -> Option<&OrderRecord> {
        self.slot(order_id).map(|slot| &self.slots[slot as usize])
    }

    /// Returns the latest order with this client order id, unless it was rejected.
    pub fn accepted_by_cl_ord_id(&self, cl_ord_id: u64) -> Option<&Order> {
        self.latest_by_cl_ord_id(cl_ord_id).filter(|order| order.state != State::Rejected)
    }

    fn latest_by_cl_ord_id(&self, cl_ord_id: u64) -> Option<&Order> {
        self.slot_by_cl_ord_id(cl_ord_id).map(|slot| &self.slots[slot as usize].order)
    }

    /// Returns the latest order with this client order id, even if rejected, or else the order that had the id before a
    /// replace.
    pub fn by_any_cl_ord_id(&self, cl_ord_id: u64) -> Option<&Order> {
        let former = || self.former.iter().rev().find(|alias| alias.key == cl_ord_id);
        self.latest_by_cl_ord_id(cl_ord_id).or_else(|| former().and_then(|alias| self.get(alias.order_id)))
    }

    /// Returns true if a live order has a busted trade.
    pub fn has_live_order_with_bust(&self) -> bool {
        self.live_busted > 0
    }

    /// Returns the live orders in an arbitrary but deterministic order.
    pub fn live(&self) -> impl Iterator<Item = &Order> {
        self.slots.iter().map(|record| &record.order).filter(|order| order.state == State::Live)
    }

    /// Returns the orders that have traded, including every order with a trade that can still be busted.
    pub fn traded(&self) -> impl Iterator<Item = &Order> {
        self.slots.iter().filter(|record| record.last_trade > 0).map(|record| &record.order)
    }

    /// Returns the fields that an order's reports echo.
    pub fn echo_of(&self, order: &Order) -> Echo<'_> {
        let slot =
            if order.order_id == 0 { self.slot_by_cl_ord_id(order.cl_ord_id) } else { self.slot(order.order_id) };
        slot.map(|slot| Echo::of(&self.slots[slot as usize].fields)).unwrap_or_default()
    }

    /// Applies a session event. Returns the updated order with its routing fields and echo; None if the event concerns
    /// no known order. `id` and `fix_fields` are the ClOrdID and the logged fields of a new order or a replace.
    pub fn apply(&mut self, event: &EventRow, id: Option<ClientOrderId>, fix_fields: &[u8]) -> Option<(&Order, &[u8])> {
        let id = || id.unwrap_or_else(|| ClientOrderId::of_number(event.cl_ord_id));
        match u16::from(event.kind) {
            accepted_codec::SBE_TEMPLATE_ID => return Some(self.add(Order::accepted(event, id()), fix_fields, event)),
            accepted_extended_codec::SBE_TEMPLATE_ID => {
                return Some(self.add(Order::accepted_extended(event, id()), fix_fields, event));
            }
            filled_codec::SBE_TEMPLATE_ID => {
                self.last_trade = self.last_trade.max(trade_id(event));
                self.retire_unbustable();
            }
            _ => {}
        }
        let slot = self.slot(event.order_id)?;
        let record = &mut self.slots[slot as usize];
        let (was_live, cl_ord_id) = (record.order.state == State::Live, record.order.cl_ord_id);
        if u16::from(event.kind) == filled_codec::SBE_TEMPLATE_ID {
            record.last_trade = trade_id(event);
        }
        let is_live_busted = |order: &Order| usize::from(order.state == State::Live && order.busted > 0);
        self.live_busted -= is_live_busted(&record.order);
        record.order.apply(event);
        self.live_busted += is_live_busted(&record.order);
        if u16::from(event.kind) == replaced_codec::SBE_TEMPLATE_ID {
            if record.owns_cl_ord_id {
                self.by_cl_ord_id.remove(hash_of(self.secret, 0, cl_ord_id), slot);
            }
            record.order.id = id();
            // A replace that did not come over FIX leaves the order with its firm.
            route_of(if fix_fields.is_empty() { &record.fields } else { fix_fields })
                .clone_into(&mut self.replaced_fields);
            Echo::of(&record.fields).append_updated(
                Echo::of(fix_fields),
                !fix_fields.is_empty(),
                &mut self.replaced_fields,
            );
            record.fields.clone_from(&self.replaced_fields);
            record.order.cl_ord_id = event.cl_ord_id;
            let origin = std::mem::replace(&mut record.assignment, IdAssignment::of(&record.order, event));
            push_alias(&mut self.former, Alias { key: cl_ord_id, order_id: event.order_id, seq: event.seq, origin });
            self.claim_cl_ord_id(slot);
        }
        if was_live && self.slots[slot as usize].order.state != State::Live {
            self.end(slot, event.seq);
        }
        Some(self.slots[slot as usize].with_fields())
    }

    /// Prefetches the index entries that applying `event` will touch.
    #[inline]
    pub fn prefetch(&self, event: &EventRow) {
        self.by_order_id.prefetch(hash_of(0, 0, event.order_id));
        self.by_cl_ord_id.prefetch(hash_of(self.secret, 0, event.cl_ord_id));
    }

    fn slot(&self, order_id: u64) -> Option<u32> {
        self.by_order_id.find(hash_of(0, 0, order_id), |slot| self.slots[slot as usize].order.order_id == order_id)
    }

    fn slot_by_cl_ord_id(&self, cl_ord_id: u64) -> Option<u32> {
        let hash = hash_of(self.secret, 0, cl_ord_id);
        self.by_cl_ord_id.find(hash, |slot| self.slots[slot as usize].order.cl_ord_id == cl_ord_id)
    }

    /// Records an order that the engine rejected with `event`, as an ended order.
    pub fn add_rejected(&mut self, order: Order, fix_fields: &[u8], event: &EventRow) {
        let slot = self.store(order, fix_fields, event);
        self.claim_cl_ord_id(slot);
        self.retire(slot);
    }

    /// Reconstructs an unknown order, or a further fill of it, from the bust of the trade. A checkpoint that was made
    /// without the session's earlier events lacks the orders that had already ended.
    pub fn add_from_bust(&mut self, bust: &EventRow) {
        let value = i128::from(bust.price) * i128::from(bust.quantity);
        if let Some(slot) = self.slot(bust.order_id) {
            let order = &mut self.slots[slot as usize].order;
            if order.traded < bust.quantity {
                order.quantity += bust.quantity - order.traded;
                (order.traded, order.value) = (bust.quantity, value);
            }
            return;
        }
        let order = Order {
            state: State::Filled,
            account: 0, // unknown; that field of a bust holds fee terms
            ord_type: OrdType::Limit as u8,
            time_in_force: TimeInForce::Day as u8,
            leaves: 0,
            traded: bust.quantity,
            value,
            ..Order::accepted(bust, ClientOrderId::of_number(bust.cl_ord_id))
        };
        let slot = self.store(order, &[], bust);
        self.index_order_id(slot);
        self.retire(slot);
    }

    fn store(&mut self, order: Order, fix_fields: &[u8], event: &EventRow) -> u32 {
        let (assignment, ended_seq) = (IdAssignment::of(&order, event), event.seq);
        let reused = self.free.last().map(|slot| std::mem::take(&mut self.slots[*slot as usize].fields));
        let mut fields = reused.unwrap_or_default();
        route_of(fix_fields).clone_into(&mut fields);
        fields.extend_from_slice(Echo::of(fix_fields).bytes());
        let record = OrderRecord {
            order,
            fields,
            owns_cl_ord_id: false,
            last_trade: 0,
            last_trade_at_end: 0,
            assignment,
            ended_seq,
        };
        match self.free.pop() {
            Some(slot) => {
                self.slots[slot as usize] = record;
                slot
            }
            None => {
                self.slots.push(record);
                self.slots.len() as u32 - 1
            }
        }
    }

    fn add(&mut self, order: Order, fix_fields: &[u8], event: &EventRow) -> (&Order, &[u8]) {
        let slot = self.store(order, fix_fields, event);
        self.index_order_id(slot);
        self.claim_cl_ord_id(slot);
        self.slots[slot as usize].with_fields()
    }

    fn index_order_id(&mut self, slot: u32) {
        let key = |slot: u32| &self.slots[slot as usize].order;
        let hash = |order: &Order| hash_of(0, 0, order.order_id);
        self.by_order_id.insert(hash(key(slot)), slot, key, hash);
    }

    /// Makes the order's ClOrdID resolve to it, and no longer to an earlier order.
    fn claim_cl_ord_id(&mut self, slot: u32) {
        let (secret, cl_ord_id) = (self.secret, self.slots[slot as usize].order.cl_ord_id);
        if let Some(previous_slot) = self.slot_by_cl_ord_id(cl_ord_id) {
            self.by_cl_ord_id.remove(hash_of(secret, 0, cl_ord_id), previous_slot);
            self.slots[previous_slot as usize].owns_cl_ord_id = false;
        }
        self.slots[slot as usize].owns_cl_ord_id = true;
        self.add_firm_of(slot);
        let key = |slot: u32| &self.slots[slot as usize].order;
        self.by_cl_ord_id.insert(hash_of(secret, 0, cl_ord_id), slot, key, |order| hash_of(secret, 0, order.cl_ord_id));
    }

    /// Retains an ended order while one of its trades can be busted or a request may refer to it.
    fn end(&mut self, slot: u32, seq: u64) {
        let record = &mut self.slots[slot as usize];
        (record.last_trade_at_end, record.ended_seq) = (self.last_trade, seq);
        if record.last_trade > 0 && may_be_busted(record.last_trade, self.last_trade) {
            self.bustable.push_back(slot);
        } else {
            self.retire(slot);
        }
    }

    /// Adds an order to the recently ended ones, evicting the oldest if they are at the limit.
    fn retire(&mut self, slot: u32) {
        self.retired.push_back(slot);
        if self.retired.len() > ENDED_ORDERS_MAX
            && let Some(first) = self.retired.pop_front()
        {
            self.remove(first);
        }
    }

    /// Retires ended orders whose trades can no longer be busted: only a few per call, so that no trade waits for
    /// thousands of them.
    fn retire_unbustable(&mut self) {
        for _ in 0..4 {
            let Some(&slot) = self.bustable.front() else { return };
            if may_be_busted(self.slots[slot as usize].last_trade_at_end, self.last_trade) {
                return;
            }
            self.bustable.pop_front();
            self.retire(slot);
        }
    }

    fn remove(&mut self, slot: u32) {
        let OrderRecord { order, owns_cl_ord_id, .. } = &self.slots[slot as usize];
        if order.order_id > 0 {
            self.by_order_id.remove(hash_of(0, 0, order.order_id), slot);
        }
        if *owns_cl_ord_id {
            self.by_cl_ord_id.remove(hash_of(self.secret, 0, order.cl_ord_id), slot);
        }
        self.free.push(slot);
    }
}

#[cfg(test)]
mod tests {
    use super::{IDS_PER_GENERATION, RESTORED_GENERATION_MIN, TRADES_KEPT, may_be_busted};

    #[test]
    fn the_ids_that_a_restore_skips_do_not_count_as_trades() {
        let (kept, restored) = (TRADES_KEPT as u64, u64::from(RESTORED_GENERATION_MIN) * IDS_PER_GENERATION);
        assert!(may_be_busted(5, 4 + kept) && !may_be_busted(5, 5 + kept) && !may_be_busted(5, IDS_PER_GENERATION));
        assert!(may_be_busted(kept - 1, restored + 2 * kept - 2), "the last trade that leaves the first bustable");
        assert!(may_be_busted(restored + 1, restored + IDS_PER_GENERATION + 2), "a second restore");
        assert!(!may_be_busted(5, restored + 2 * kept) && !may_be_busted(restored + 1, restored + 1 + kept));
    }
}
