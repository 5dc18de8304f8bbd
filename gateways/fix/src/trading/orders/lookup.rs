//! Lookup of the order that a request refers to, including by an id that is not its current ClOrdID. Clients reuse ids,
//! especially after a sequence reset, so the latest use of an id wins. A use before a reset counts only if the order
//! outlived the reset.

use super::firms::IdKeys;
use super::{Alias, ENDED_ORDERS_MAX, IdAssignment, Order, OrderRecord, Orders, State, push_alias};
use crate::trading::client_id::{Firm, firm_id, firm_in};
use engine::rows::EventRow;
use std::collections::VecDeque;

/// Orders are forgotten in the order in which they ended, not in which they were entered. The entry times of this many
/// of the next ones therefore stand in for those of the forgotten ones.
const OLDEST_ORDERS_SAMPLED: usize = ENDED_ORDERS_MAX / 32;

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

    /// Records that a firm's mass cancel with the ClOrdID `id` was executed.
    pub fn add_mass_cancel(&mut self, firm: Firm, id: &[u8], event: &EventRow) {
        push_alias(
            &mut self.requests,
            Alias { key: firm_id(firm, id), order_id: 0, seq: event.seq, origin: event.time_ns },
        );
    }

    /// Returns the time of the firm's last mass cancel with this ClOrdID, and whether a sequence reset has followed.
    pub fn last_mass_cancel(&self, firm: Firm, id: &[u8]) -> Option<(i64, bool)> {
        let key = firm_id(firm, id);
        let alias = self.requests.iter().rev().find(|alias| (alias.key, alias.order_id) == (key, 0))?;
        Some((alias.origin, self.reset_seq > alias.seq))
    }

    /// Returns the time up to which executed requests may have been forgotten; None if all are known.
    pub fn forgotten_until_ns(&self) -> Option<i64> {
        fn oldest<T>(entries: &VecDeque<T>, count: usize) -> impl Iterator<Item = &T> {
            entries.iter().take(if entries.len() < ENDED_ORDERS_MAX { 0 } else { count })
        }
        let ended = oldest(&self.retired, OLDEST_ORDERS_SAMPLED).map(|slot| self.slots[*slot as usize].assignment);
        let former = oldest(&self.former, OLDEST_ORDERS_SAMPLED).map(|alias| alias.origin);
        let requests = oldest(&self.requests, 1).map(|alias| alias.origin);
        ended.chain(former).map(|assignment| assignment.time_ns).chain(requests).max()
    }

    /// Returns the live order whose current ClOrdID has this numeric id.
    pub fn live_by_cl_ord_id(&self, cl_ord_id: u64) -> Option<&Order> {
        self.latest_by_cl_ord_id(cl_ord_id).filter(|order| order.state == State::Live)
    }

    /// Returns the order that a firm's request names. The OrderID decides; if it is unknown, the client's id can match
    /// only a live order.
    pub fn find(&self, firm: Firm, order_id: Option<u64>, id: Option<&[u8]>) -> Option<&Order> {
        let by_id = || id.and_then(|id| self.find_by_id(firm, id));
        match order_id.filter(|order_id| *order_id != 0) {
            Some(order_id) => {
                self.get_for(firm, order_id, id).or_else(|| by_id().filter(|order| order.state == State::Live))
            }
            None => by_id(),
        }
    }

    /// Returns true if `id` was the order's ClOrdID before a replace.
    pub fn had_cl_ord_id(&self, order: &Order, id: &[u8]) -> bool {
        let IdKeys { own, shared, .. } = IdKeys::of(self.firm_of(order), id);
        order.is_replaced
            && self.former.iter().any(|alias| alias.order_id == order.order_id && [own, shared].contains(&alias.key))
    }

    /// Returns true if the request was a replace, and not a new order.
    pub fn is_replace(&self, earlier: &IdUse) -> bool {
        self.former.binary_search_by_key(&earlier.origin.seq, |alias| alias.seq).is_ok()
    }

    /// Returns the firm's new orders and executed replaces that had this ClOrdID: that of the order which has the id,
    /// then those of replaced orders, and last those of ended orders whose id was reused.
    pub fn assignments<'a>(&'a self, firm: Firm<'a>, id: &[u8]) -> impl Iterator<Item = IdUse<'a>> + use<'a> {
        let keys = IdKeys::of(firm, id);
        let with_assignment = |record: &'a OrderRecord| (record, record.assignment);
        let former =
            self.former.iter().rev().filter(move |alias| keys.matches(alias.key, || self.record(alias.order_id)));
        let former = former.filter_map(|alias| Some((self.record(alias.order_id)?, alias.origin)));
        let known = self.current_record(keys).map(with_assignment).into_iter().chain(former);
        // An id that was never used, which is the usual case, needs no search of the ended orders.
        let ended = known.clone().take(1).flat_map(|_| self.retired.iter().chain(&self.bustable).rev());
        let ended = ended.map(|slot| &self.slots[*slot as usize]);
        let ended = ended.filter(move |record| keys.matches(record.order.cl_ord_id, || Some(*record)));
        known.chain(ended.map(with_assignment)).map(|(record, origin)| self.id_use(record, origin, origin.seq))
    }

    /// Returns the firm's cancels and rejected replaces that had this ClOrdID, the newest first, each with the time of
    /// its execution.
    pub fn requests<'a>(&'a self, firm: Firm<'a>, id: &[u8]) -> impl Iterator<Item = IdUse<'a, i64>> + use<'a> {
        let key = fingerprint(id);
        let aliases = self.requests.iter().rev().filter(move |alias| self.is_request_of(firm, key, alias));
        aliases.filter_map(|alias| Some(self.id_use(self.record(alias.order_id)?, alias.origin, alias.seq)))
    }

    fn is_request_of(&self, firm: Firm, key: u64, alias: &Alias<i64>) -> bool {
        alias.key == key && self.record(alias.order_id).is_none_or(|record| firm_in(&record.fields) == firm)
    }

    fn id_use<'a, Origin>(&self, record: &'a OrderRecord, origin: Origin, seq: u64) -> IdUse<'a, Origin> {
        let is_before_reset = seq < self.reset_seq;
        IdUse { order: &record.order, origin, is_before_reset, outlived_reset: self.outlived_reset(record) }
    }

    fn outlived_reset(&self, record: &OrderRecord) -> bool {
        record.order.state == State::Live || record.ended_seq >= self.reset_seq
    }

    /// Returns the latest order that has the ClOrdID.
    fn current_record(&self, keys: IdKeys) -> Option<&OrderRecord> {
        let record_of = |key| {
            let record = &self.slots[self.slot_by_cl_ord_id(key)? as usize];
            keys.matches(key, || Some(record)).then_some(record)
        };
        record_of(keys.own).or_else(|| record_of(keys.shared))
    }

    fn find_by_id(&self, firm: Firm, id: &[u8]) -> Option<&Order> {
        let (keys, request_key) = (IdKeys::of(firm, id), fingerprint(id));
        let current = self.current_record(keys);
        if let Some(live) = current.filter(|record| record.order.state == State::Live) {
            return Some(&live.order);
        }
        let since = current.map_or(0, |record| record.ended_seq);
        let former = latest(&self.former, since, |alias| keys.matches(alias.key, || self.record(alias.order_id)));
        let since = former.map_or(since, |(_, seq)| seq);
        let request = latest(&self.requests, since, |alias| self.is_request_of(firm, request_key, alias));
        let aliased = request.or(former).and_then(|(order_id, seq)| {
            self.record(order_id).filter(|record| seq > self.reset_seq || self.outlived_reset(record))
        });
        aliased.or(current.filter(|record| self.outlived_reset(record))).map(|record| &record.order)
    }
}

/// Returns the order id and seq of the newest matching alias that is newer than `seq`.
fn latest<Origin>(
    aliases: &VecDeque<Alias<Origin>>,
    seq: u64,
    matches: impl Fn(&Alias<Origin>) -> bool,
) -> Option<(u64, u64)> {
    let mut newer = aliases.iter().rev().take_while(|alias| alias.seq > seq);
    newer.find(|alias| matches(alias)).map(|alias| (alias.order_id, alias.seq))
}

/// Hashes a ClOrdID with FNV-1a, which is cheap enough for every cancel. A collision only changes which of the
/// firm's own orders a report describes.
fn fingerprint(id: &[u8]) -> u64 {
    id.iter().fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3))
}
