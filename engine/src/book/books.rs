//! All order books, with their indexes by client order id, order id and owner. [`Books::trade`] implements price-time
//! priority.

use crate::book::ladder::{Ladders, book_of, convert_price_key, ladder_of, opposite, side_of};
use crate::book::order_ids::OrderIds;
use crate::book::orders::{Order, Orders};
use crate::book::owners::Owners;
use crate::book::reporter::Reporter;
use crate::book::special::{SpecialOrderState, Specials};
use crate::book::taker::Taker;
use crate::collections::NONE;
use crate::collections::index::{Index, Secret, hash_of};
use crate::limits::INSTRUMENTS_MAX;
use crate::protocol::command::{Instrument, SelfTradePrevention, Side};
use crate::protocol::event::CancelReason;
use crate::venue::risk::Exposure;
use std::collections::BTreeSet;

/// All books of the venue.
#[derive(Debug)]
pub struct Books {
    /// Book number by instrument id, or `NONE`.
    by_instrument: Vec<u32>,
    /// Instrument definitions by book number.
    terms: Vec<Instrument>,
    /// Symbol and id of each listed instrument.
    symbols: BTreeSet<([u8; 16], u32)>,
    pub(crate) ladders: Ladders,
    pub(crate) orders: Orders,
    pub(crate) by_cl_ord_id: Index,
    by_order_id: OrderIds,
    secret: Secret,
    pub(crate) owners: Owners,
    pub(crate) specials: Specials,
}

impl Books {
    pub fn new() -> Self {
        Self {
            by_instrument: Vec::new(),
            terms: Vec::new(),
            symbols: BTreeSet::new(),
            ladders: Ladders::new(),
            orders: Orders::new(),
            by_cl_ord_id: Index::new(),
            by_order_id: OrderIds::new(0),
            secret: 0,
            owners: Owners::new(),
            specials: Specials::new(),
        }
    }

    /// Returns the book number of an instrument.
    #[inline]
    pub fn find(&self, instrument: u32) -> Option<u32> {
        Some(self.by_instrument.get(instrument as usize).copied().unwrap_or(NONE)).filter(|&book| book != NONE)
    }

    /// Returns the lowest defined instrument id that is at least `id`.
    pub fn next_instrument(&self, id: u32) -> Option<u32> {
        let candidates = self.by_instrument.get(id as usize..)?;
        candidates.iter().position(|&book| book != NONE).map(|offset| id + offset as u32)
    }

    /// Returns the number of books.
    pub fn count(&self) -> usize {
        self.terms.len()
    }

    /// Returns all book numbers by ascending instrument id.
    pub fn in_order(&self) -> impl Iterator<Item = u32> {
        self.by_instrument.iter().copied().filter(|&book| book != NONE)
    }

    /// Returns the instrument definition of a book.
    pub fn terms(&self, book: u32) -> &Instrument {
        &self.terms[book as usize]
    }

    /// Returns the listed instruments with this symbol. Only early logic versions allow several.
    pub fn with_symbol(&self, symbol: [u8; 16]) -> impl Iterator<Item = u32> {
        self.symbols.range((symbol, 0)..=(symbol, u32::MAX)).map(|(_, instrument)| *instrument)
    }

    /// Frees the symbol of a retired book.
    pub fn release_symbol(&mut self, book: u32) {
        let terms = &self.terms[book as usize];
        self.symbols.remove(&(terms.symbol, terms.id));
    }

    /// Opens a book for a new instrument, whose id must be below [`INSTRUMENTS_MAX`].
    pub fn open(&mut self, terms: Instrument) {
        assert!(terms.id < INSTRUMENTS_MAX, "the id has been checked");
        let required_len = terms.id as usize + 1;
        if self.by_instrument.len() < required_len {
            self.by_instrument.resize(required_len, NONE);
        }
        self.by_instrument[terms.id as usize] = self.ladders.open(terms.id);
        self.terms.push(terms);
        self.symbols.insert((terms.symbol, terms.id));
        self.specials.open();
    }

    /// Returns the slot of a session's live order by client order id.
    #[inline(always)]
    pub fn order(&self, session: u32, cl_ord_id: u64) -> Option<u32> {
        self.by_cl_ord_id.find(self.hash_of(session, cl_ord_id), move |slot| {
            let order = &self.orders[slot];
            order.cl_ord_id == cl_ord_id && order.session == session
        })
    }

    /// Returns the slot of a session's live order by order id.
    pub fn order_by_id(&mut self, session: u32, order_id: u64) -> Option<u32> {
        self.by_order_id.catch_up(&self.orders, self.owners.newest(session));
        self.by_order_id.find(&self.orders, order_id).filter(|&slot| self.orders[slot].session == session)
    }

    /// Returns the ladder in which an order rests or, for an untriggered stop, would rest.
    #[inline]
    pub fn ladder(&self, slot: u32) -> u32 {
        let order = &self.orders[slot];
        if order.level == NONE { self.specials[order.special()].ladder } else { self.ladders[order.level].ladder() }
    }

    /// Returns the displayed quantity of a live order.
    #[inline]
    pub fn shown(&self, slot: u32) -> i64 {
        let order = &self.orders[slot];
        if order.is_special() { self.specials[order.special()].shown } else { order.leaves }
    }

    /// Returns the instrument id of a live order.
    #[inline]
    pub fn instrument(&self, slot: u32) -> u32 {
        self.ladders.instrument(self.ladder(slot))
    }

    /// Returns a live order's contribution to risk counters.
    #[cold]
    pub fn exposure(&self, slot: u32) -> Exposure {
        let (order, ladder) = (&self.orders[slot], self.ladder(slot));
        Exposure {
            session: order.session,
            user: self.owners.user(order.owner),
            account: order.account,
            book: book_of(ladder),
            side: side_of(ladder),
            leaves: order.leaves,
        }
    }

    /// Returns the slot of the session's oldest live order, or `NONE`.
    pub fn oldest_of(&self, session: u32) -> u32 {
        self.owners.oldest(session)
    }

    /// Rests the remainder of an accepted order in its book. `hash` is the hash of its client order id.
    #[inline(always)]
    pub fn rest(&mut self, taker: &Taker, hash: u32, price: i64, filled: i64) -> u32 {
        let slot = self.orders.allocate();
        let (level, prev) = self.ladders.append(&mut self.orders, taker.ladder, price, slot, taker.leaves);
        self.put(slot, Order { level, prev, ..taker.order(filled) }, hash, taker.user);
        slot
    }

    /// Like [`Books::rest`], for a special order.
    pub fn rest_special(&mut self, taker: &Taker, price: i64, filled: i64, special: SpecialOrderState) -> u32 {
        let slot = self.add_special(taker, filled, special);
        self.join_queue(slot, taker.ladder, price);
        slot
    }

    /// Adds an accepted stop order that waits for its trigger.
    pub fn add_stop(&mut self, taker: &Taker, special: SpecialOrderState) -> u32 {
        let slot = self.add_special(taker, 0, special);
        self.specials.add_stop(self.orders[slot].special(), taker.order_id);
        slot
    }

    /// Allocates the slot and the record of a special order, without queueing it.
    fn add_special(&mut self, taker: &Taker, filled: i64, special: SpecialOrderState) -> u32 {
        let slot = self.orders.allocate();
        self.put(slot, taker.order(filled), self.hash_of(taker.session, taker.cl_ord_id), taker.user);
        self.specials.add(&mut self.orders, slot, special);
        slot
    }

    /// Stores an order in its slot and indexes it by client order id and owner.
    #[inline(always)]
    fn put(&mut self, slot: u32, order: Order, hash: u32, user: u32) {
        let (owner, owner_prev) = self.owners.append(&mut self.orders, slot, order.session, user);
        self.orders[slot] = Order { owner, owner_prev, ..order };
        self.index(slot, hash);
    }

    /// Appends a live order to the queue at `price`.
    #[inline]
    pub fn join_queue(&mut self, slot: u32, ladder: u32, price: i64) {
        let order = &self.orders[slot];
        let shown =
            if order.is_special() { self.specials.on_join(order.special(), order.leaves) } else { order.leaves };
        self.ladders.join(&mut self.orders, ladder, price, slot, shown);
    }

    /// Removes a live order from its price queue or from the untriggered stops. It stays indexed by id and owner.
    #[inline(always)]
    pub fn leave_queue(&mut self, slot: u32) {
        let order = &self.orders[slot];
        let shown = match order.special() {
            0 => order.leaves,
            special if order.level == NONE => return self.specials.remove_stop(special),
            special => self.specials.on_leave(special),
        };
        self.ladders.leave(&mut self.orders, slot, shown);
    }

    /// Removes a live order from its book.
    #[inline(always)]
    pub fn remove(&mut self, slot: u32) {
        self.leave_queue(slot);
        self.release(slot);
    }

    /// Unindexes and frees an order that has already left its queue.
    #[inline(always)]
    pub fn release(&mut self, slot: u32) {
        let order = &self.orders[slot];
        if order.is_special() {
            self.specials.remove(order.special());
        }
        self.by_cl_ord_id.remove(self.hash_of(order.session, order.cl_ord_id), slot);
        self.free(slot);
    }

    /// Unlinks an order from its owner's list and frees its slot. It must already have left its queue and the index.
    #[inline(always)]
    fn free(&mut self, slot: u32) {
        self.owners.unlink(&mut self.orders, slot);
        self.orders.remove(slot);
    }

    /// Changes a live order's client order id to one that its session is not using.
    pub fn rename(&mut self, slot: u32, cl_ord_id: u64) {
        let order = &mut self.orders[slot];
        let old = std::mem::replace(&mut order.cl_ord_id, cl_ord_id);
        let session = order.session;
        self.by_cl_ord_id.remove(self.hash_of(session, old), slot);
        self.index(slot, self.hash_of(session, cl_ord_id));
    }

    /// Indexes an order by session and client order id. The caller passes the hash, which is faster than reading the
    /// key back from the slot.
    #[inline(always)]
    pub(crate) fn index(&mut self, slot: u32, hash: u32) {
        let secret = self.secret;
        let hash_at = |order: &Order| hash_of(secret, order.session, order.cl_ord_id);
        self.by_cl_ord_id.insert(hash, slot, |slot| &self.orders[slot], hash_at);
    }

    /// Sets the hash secret and rebuilds the indexes.
    pub fn set_hash_secret(&mut self, secret: Secret) {
        self.secret = secret;
        self.by_order_id = OrderIds::new(secret);
        self.by_cl_ord_id = Index::new();
        self.by_cl_ord_id.reserve(self.orders.live());
        let hash = |order: &Order| hash_of(secret, order.session, order.cl_ord_id);
        let live: Vec<_> = self.orders.owned().map(|(slot, order)| (slot, hash(order))).collect();
        live.into_iter().for_each(|(slot, hash)| self.index(slot, hash));
    }

    pub fn has_hash_secret(&self) -> bool {
        self.secret != 0
    }

    /// Returns the index hash of a session and a client order id.
    #[inline]
    pub fn hash_of(&self, session: u32, cl_ord_id: u64) -> u32 {
        hash_of(self.secret, session, cl_ord_id)
    }

    /// Reduces a live order, keeping its priority. `quantity` must be less than its open quantity.
    #[inline]
    pub fn reduce(&mut self, slot: u32, quantity: i64) {
        let order = &mut self.orders[slot];
        order.leaves -= quantity;
        if order.is_special() {
            let (level, leaves) = (order.level, order.leaves);
            let special = &mut self.specials[order.special()];
            let shown_cut = (special.shown - leaves).max(0);
            special.shown -= shown_cut;
            if level != NONE {
                self.ladders[level].quantity -= shown_cut;
            }
        } else {
            self.ladders[order.level].quantity -= quantity;
        }
    }

    /// Removes a live order and reports the cancel.
    #[inline(always)]
    pub(crate) fn cancel(&mut self, slot: u32, reason: CancelReason, reporter: &mut Reporter) {
        if reporter.risk.is_active() {
            reporter.risk.on_removed(self.exposure(slot));
        }
        let ladder = self.ladder(slot);
        reporter.release_hold(slot, ladder);
        reporter.cancelled(&self.orders[slot], self.ladders.instrument(ladder), reason);
        self.remove(slot);
    }

    /// Fast path of [`Books::cancel`] that finds and unindexes the order in one step. Returns false, with no change, if
    /// the order does not exist, is special, or is not the index's first candidate.
    #[inline(always)]
    pub(crate) fn cancel_by_id(&mut self, session: u32, cl_ord_id: u64, reporter: &mut Reporter) -> bool {
        let is_match = |order: &Order| order.cl_ord_id == cl_ord_id && order.session == session && !order.is_special();
        let hash = self.hash_of(session, cl_ord_id);
        let Some(slot) = self.by_cl_ord_id.take_candidate(hash, |slot| is_match(&self.orders[slot])) else {
            return false;
        };
        let order = self.orders[slot];
        let ladder = self.ladders[order.level].ladder();
        let instrument = self.ladders.instrument(ladder);
        if reporter.risk.is_active() {
            reporter.risk.on_removed(self.exposure(slot));
        }
        self.ladders.leave(&mut self.orders, slot, order.leaves);
        self.free(slot);
        reporter.cancelled(&order, instrument, CancelReason::Requested);
        reporter.release_hold(slot, ladder);
        true
    }

    /// Like [`Books::reduce`], but also updates the risk counters and the hold, and emits `Reduced`.
    #[inline]
    pub(crate) fn reduce_live(&mut self, slot: u32, quantity: i64, reason: CancelReason, reporter: &mut Reporter) {
        if reporter.risk.is_active() {
            reporter.risk.on_changed(self.exposure(slot), self.orders[slot].leaves - quantity);
        }
        self.reduce(slot, quantity);
        let ladder = self.ladder(slot);
        if reporter.funds.is_funded(book_of(ladder)) {
            reporter.funds.on_changed(slot, ladder, self.orders[slot].leaves);
        }
        reporter.reduced(&self.orders[slot], quantity, self.ladders.instrument(ladder), reason);
    }

    /// Returns a live order as a taker without a price limit.
    #[inline]
    pub fn taker_for(&self, slot: u32, ladder: u32, is_funded: bool) -> Taker {
        let order = &self.orders[slot];
        let mut taker = Taker {
            order_id: order.order_id,
            cl_ord_id: order.cl_ord_id,
            session: order.session,
            user: self.owners.user(order.owner),
            account: order.account,
            ladder,
            leaves: order.leaves,
            decremented: 0,
            limit: u64::MAX,
            self_trade_group: 0,
            prevention: SelfTradePrevention::None,
            is_funded,
        };
        if order.is_special() {
            self.specials[order.special()].copy_prevention_to(&mut taker);
        }
        taker
    }

    /// Requeues an order that left its queue to trade, with `filled` more lots executed and `leaves` open. Frees it if
    /// nothing is left. Returns true if it is still live.
    pub fn requeue(&mut self, slot: u32, ladder: u32, price: i64, filled: i64, leaves: i64) -> bool {
        let order = &mut self.orders[slot];
        order.fill(filled);
        order.leaves = leaves;
        if leaves == 0 {
            self.release(slot);
        } else {
            self.join_queue(slot, ladder, price);
        }
        leaves != 0
    }

    /// Matches the taker against the opposite side in price-time priority until it is filled or reaches its limit.
    #[inline(always)]
    pub(crate) fn trade(&mut self, taker: &mut Taker, now_ns: i64, reporter: &mut Reporter) {
        let maker_ladder = opposite(taker.ladder);
        while taker.leaves > 0 {
            let best = self.ladders.best_within(maker_ladder, taker.limit);
            if best == NONE {
                return;
            }
            let instrument = self.ladders.instrument(maker_ladder);
            let level = &mut self.ladders[best];
            let price = convert_price_key(maker_ladder, level.key()) as i64;
            let slot = level.head;
            let maker = &mut self.orders[slot];
            if maker.is_special() || taker.prevents_self_trades() {
                // Pass copies, so that the originals can stay in registers on the fast path.
                let mut copy = *taker;
                self.match_special(&mut copy, slot, now_ns, &mut reporter.reborrow());
                (taker.leaves, taker.decremented) = (copy.leaves, copy.decremented);
                continue;
            }
            let quantity = taker.leaves.min(maker.leaves);
            level.quantity -= quantity;
            let fill = taker.fill(maker, price, quantity, instrument);
            reporter.filled(fill, taker, slot);
            if fill.maker.leaves > 0 {
                return;
            }
            let (next, hash) = (maker.next, hash_of(self.secret, maker.session, maker.cl_ord_id));
            self.by_cl_ord_id.remove(hash, slot);
            self.free(slot);
            self.ladders.pop(&mut self.orders, best, next);
        }
    }

    /// Returns the levels of one side, best first: price in ticks, quantity in lots, number of orders.
    pub fn levels(&self, instrument: u32, side: Side) -> impl Iterator<Item = (i64, i64, u32)> + '_ {
        let best = self
            .find(instrument)
            .filter(|_| side != Side::NullVal)
            .map_or(NONE, |book| self.ladders.best(ladder_of(book, side)));
        let non_null = |level: u32| (level != NONE).then_some(level);
        std::iter::successors(non_null(best), move |&level| non_null(self.ladders.next(level))).map(|level| {
            let entry = &self.ladders[level];
            (self.ladders.price(level), entry.quantity, entry.orders)
        })
    }
}
