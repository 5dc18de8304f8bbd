//! Lookup of the order that a request refers to, including by an id that is not its current ClOrdID. Clients reuse ids,
//! especially after a sequence reset, so the latest use of an id wins. A use before a reset counts only if the order
//! outlived the reset.

use super::{Alias, IdAssignment, Order, OrderRecord, Orders, State, push_alias};
use crate::trading::client_id::numeric_id;
use engine::rows::EventRow;
use std::collections::VecDeque;

/// A request that used a ClOrdID, and the order that it was about.
pub struct IdUse<'a, Origin = IdAssignment> {
    /// The order as it is now.
    pub order: &'a Order,
    /// Details of the request.
    pub origin: Origin,
    /// The request came before the last sequence reset.
    pub is_before_reset: bool,
    /// The order was live at some time since that reset.
    pub outlived_reset: bool,
}

impl Orders {
    /// Records a sequence reset.
    pub fn reset(&mut self, event: &EventRow) {
        self.reset_seq = event.seq;
    }

    /// Records that a cancel, or a rejected replace, with the ClOrdID `id` was about this order.
    pub fn add_request(&mut self, id: &[u8], order_id: u64, event: &EventRow) {
        push_alias(&mut self.requests, Alias { key: fingerprint(id), order_id, seq: event.seq, origin: event.time_ns });
    }

    /// Returns the live order whose current ClOrdID has this numeric id.
    pub fn live_by_cl_ord_id(&self, cl_ord_id: u64) -> Option<&Order> {
        self.latest_by_cl_ord_id(cl_ord_id).filter(|order| order.state == State::Live)
    }

    /// Returns the order that a request names. The OrderID decides; if it is unknown, the client's id can match only a
    /// live order.
    pub fn find(&self, order_id: Option<u64>, id: Option<&[u8]>) -> Option<&Order> {
        let by_id = || id.and_then(|id| self.find_by_id(id));
        match order_id.filter(|order_id| *order_id != 0) {
            Some(order_id) => self.get(order_id).or_else(|| by_id().filter(|order| order.state == State::Live)),
            None => by_id(),
        }
    }

    /// Returns true if `id` was the order's ClOrdID before a replace.
    pub fn had_cl_ord_id(&self, order: &Order, id: &[u8]) -> bool {
        let cl_ord_id = numeric_id(id);
        order.is_replaced && self.former.iter().any(|alias| (alias.key, alias.order_id) == (cl_ord_id, order.order_id))
    }

    /// Returns the new orders and executed replaces that had the ClOrdID with this numeric id, the newest first.
    pub fn assignments(&self, cl_ord_id: u64) -> impl Iterator<Item = IdUse<'_>> {
        let former = self.former.iter().rev().filter(move |alias| alias.key == cl_ord_id);
        let former = former.filter_map(|alias| Some((self.record(alias.order_id)?, alias.origin)));
        let current = self.record_by_cl_ord_id(cl_ord_id).map(|record| (record, record.assignment));
        current.into_iter().chain(former).map(|(record, assignment)| self.id_use(record, assignment, assignment.seq))
    }

    /// Returns the cancels and rejected replaces that had this ClOrdID, the newest first, each with the time of its
    /// execution.
    pub fn requests(&self, id: &[u8]) -> impl Iterator<Item = IdUse<'_, i64>> + use<'_> {
        let key = fingerprint(id);
        let aliases = self.requests.iter().rev().filter(move |alias| alias.key == key);
        aliases.filter_map(|alias| Some(self.id_use(self.record(alias.order_id)?, alias.origin, alias.seq)))
    }

    fn id_use<'a, Origin>(&self, record: &'a OrderRecord, origin: Origin, seq: u64) -> IdUse<'a, Origin> {
        let is_before_reset = seq < self.reset_seq;
        IdUse { order: &record.order, origin, is_before_reset, outlived_reset: self.outlived_reset(record) }
    }

    fn outlived_reset(&self, record: &OrderRecord) -> bool {
        record.order.state == State::Live || record.ended_seq >= self.reset_seq
    }

    fn record_by_cl_ord_id(&self, cl_ord_id: u64) -> Option<&OrderRecord> {
        self.slot_by_cl_ord_id(cl_ord_id).map(|slot| &self.slots[slot as usize])
    }

    fn find_by_id(&self, id: &[u8]) -> Option<&Order> {
        let cl_ord_id = numeric_id(id);
        let current = self.record_by_cl_ord_id(cl_ord_id);
        if let Some(live) = current.filter(|record| record.order.state == State::Live) {
            return Some(&live.order);
        }
        let since = current.map_or(0, |record| record.ended_seq);
        let former = latest(&self.former, cl_ord_id, since);
        let request = latest(&self.requests, fingerprint(id), former.map_or(since, |(_, seq)| seq));
        let aliased = request.or(former).and_then(|(order_id, seq)| {
            self.record(order_id).filter(|record| seq > self.reset_seq || self.outlived_reset(record))
        });
        aliased.or(current.filter(|record| self.outlived_reset(record))).map(|record| &record.order)
    }
}

/// Returns the order id and seq of the newest alias with this key that is newer than `seq`.
fn latest<Origin>(aliases: &VecDeque<Alias<Origin>>, key: u64, seq: u64) -> Option<(u64, u64)> {
    let mut newer = aliases.iter().rev().take_while(|alias| alias.seq > seq);
    newer.find(|alias| alias.key == key).map(|alias| (alias.order_id, alias.seq))
}

/// Hashes a ClOrdID with FNV-1a, which is cheap enough for every cancel. A collision only changes which of the
/// session's own orders a report describes.
fn fingerprint(id: &[u8]) -> u64 {
    id.iter().fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3))
}
