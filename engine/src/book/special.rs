//! Extra state of special orders, stored separately so that an `Order` fits one cache line. An order is special if it
//! has attributes or is anything other than a `GoodTillCancel` `Limit` order.

use crate::book::ladder::{book_of, convert_price_key, opposite};
use crate::book::orders::{Order, Orders};
use crate::book::taker::Taker;
use crate::collections::NONE;
use crate::collections::heap::{Heap, NOT_IN_HEAP};
use crate::protocol::command::{Attributes, ExecInst, NewOrder, OrdType, SelfTradePrevention, TimeInForce};
use crate::protocol::event::CancelReason;

/// The `display_quantity` of an order that is not an iceberg.
const FULLY_DISPLAYED: i64 = i64::MAX;

/// The extra state of a live special order.
#[derive(Clone, Copy, Debug)]
pub struct SpecialOrderState {
    /// A triggered `StopLimit` becomes `Limit`.
    pub ord_type: OrdType,
    pub time_in_force: TimeInForce,
    pub instructions: ExecInst,
    /// Self-trade prevention mode, applied when the order is the taker.
    pub prevention: SelfTradePrevention,
    pub self_trade_group: u32,
    /// The order's ladder, stored because an untriggered stop has no level to derive it from.
    pub ladder: u32,
    /// The order's slot in [`Orders`].
    slot: u32,
    /// Slice size in lots.
    pub display_quantity: i64,
    /// Currently displayed lots.
    pub shown: i64,
    /// Only meaningful for `GoodTillDate`. No value is reserved for "none".
    pub expire_time_ns: i64,
    /// Stop price in ticks, or 0.
    pub stop_price: i64,
    /// Limit price in ticks of an untriggered stop-limit order.
    pub price: i64,
    /// Position in the expiry heap.
    expiry_position: u32,
    /// Position in the heap of untriggered stops.
    stop_position: u32,
    /// The next newer order of its book and period. In a free record, the next free record.
    period_next: u32,
    /// The next older order of its book and period.
    period_prev: u32,
}

impl SpecialOrderState {
    /// Returns true if an order needs a record while it is live.
    #[inline]
    pub fn is_needed(order: &NewOrder, attributes: &Attributes) -> bool {
        order.ord_type != OrdType::Limit
            || order.time_in_force != TimeInForce::GoodTillCancel
            || !attributes.display_quantity.is_none()
            || attributes.self_trade_group != 0
            || attributes.instructions != ExecInst(0)
            || attributes.self_trade_prevention != SelfTradePrevention::None
    }

    /// Creates the record of an order that is about to become live.
    pub fn of(order: &NewOrder, attributes: &Attributes, ladder: u32) -> Self {
        Self {
            ord_type: order.ord_type,
            time_in_force: order.time_in_force,
            instructions: attributes.instructions,
            prevention: attributes.self_trade_prevention,
            self_trade_group: attributes.self_trade_group,
            ladder,
            display_quantity: attributes.display_quantity.get().unwrap_or(FULLY_DISPLAYED),
            expire_time_ns: attributes.expire_time_ns.get().unwrap_or(0),
            stop_price: attributes.stop_price.get().unwrap_or(0),
            price: order.price.unwrap_or(0),
            ..EMPTY
        }
    }

    /// Returns true if the resting order needs no extra attributes.
    pub fn is_plain(&self) -> bool {
        self.time_in_force == TimeInForce::GoodTillCancel
            && !self.is_iceberg()
            && self.self_trade_group == 0
            && self.instructions == ExecInst(0)
            && self.prevention == SelfTradePrevention::None
    }

    #[inline]
    fn has_expiry(&self) -> bool {
        self.time_in_force == TimeInForce::GoodTillDate
    }

    /// Converts a triggered stop-limit order into a limit order.
    pub fn become_limit(&mut self) {
        (self.ord_type, self.stop_price, self.price) = (OrdType::Limit, 0, 0);
    }

    pub fn is_iceberg(&self) -> bool {
        self.display_quantity != FULLY_DISPLAYED
    }

    /// Returns the attributes in the form that pre-trade controls check.
    pub fn attributes(&self) -> Attributes {
        let optional = |value: i64, is_set: bool| is_set.then_some(value).into();
        Attributes {
            stop_price: optional(self.stop_price, self.stop_price != 0),
            display_quantity: optional(self.display_quantity, self.is_iceberg()),
            expire_time_ns: optional(self.expire_time_ns, self.has_expiry()),
            self_trade_group: self.self_trade_group,
            instructions: self.instructions,
            self_trade_prevention: self.prevention,
            ..Attributes::NONE
        }
    }

    /// Copies the self-trade prevention settings to a taker.
    pub fn copy_prevention_to(&self, taker: &mut Taker) {
        taker.prevention = self.prevention;
        taker.self_trade_group = self.self_trade_group;
    }
}

/// The times in force that end with a period of trading: the day or an auction.
const PERIODS: [TimeInForce; 3] = [TimeInForce::Day, TimeInForce::AtTheOpening, TimeInForce::AtTheClose];

/// Returns the index of a book's list of orders with this time in force, if it is one of [`PERIODS`].
#[inline]
fn period_of(book: u32, time_in_force: TimeInForce) -> Option<usize> {
    PERIODS.iter().position(|period| *period == time_in_force).map(|index| book as usize * PERIODS.len() + index)
}

/// Returns the reason for which an order is cancelled at the end of its period.
pub fn period_end_reason(time_in_force: TimeInForce) -> CancelReason {
    if time_in_force == TimeInForce::Day { CancelReason::DayEnded } else { CancelReason::AuctionEnded }
}

/// The list of a book's orders that end with one period.
#[derive(Clone, Copy, Debug)]
struct PeriodOrders {
    oldest: u32,
    newest: u32,
    /// Orders up to this order id have expired.
    expired_up_to: u64,
}

/// The special orders on one side of a book.
#[derive(Debug, Default)]
struct SideSpecials {
    /// Number of special orders in price queues.
    resting: u32,
    /// Untriggered stops in trigger order: by stop price, then by age.
    stops: Heap,
}

/// The slab of special orders, with their expiry and trigger queues.
#[derive(Debug)]
pub struct Specials {
    /// Record 0 is a placeholder, because index 0 denotes a plain order.
    records: Vec<SpecialOrderState>,
    free: u32,
    /// `GoodTillDate` orders, earliest expiry first.
    expiries: Heap,
    /// Lists of day and auction orders, indexed by [`period_of`].
    periods: Vec<PeriodOrders>,
    /// The state of each book side, indexed by ladder.
    sides: Vec<SideSpecials>,
    /// Number of untriggered stops in all books.
    stop_count: u32,
}

const EMPTY: SpecialOrderState = SpecialOrderState {
    ord_type: OrdType::Limit,
    time_in_force: TimeInForce::GoodTillCancel,
    instructions: ExecInst(0),
    prevention: SelfTradePrevention::None,
    self_trade_group: 0,
    ladder: NONE,
    slot: NONE,
    display_quantity: FULLY_DISPLAYED,
    shown: 0,
    expire_time_ns: 0,
    stop_price: 0,
    price: 0,
    expiry_position: NOT_IN_HEAP,
    stop_position: NOT_IN_HEAP,
    period_next: NONE,
    period_prev: NONE,
};

impl Specials {
    pub fn new() -> Self {
        Self {
            records: vec![EMPTY],
            free: NONE,
            expiries: Heap::default(),
            periods: Vec::new(),
            sides: Vec::new(),
            stop_count: 0,
        }
    }

    /// Adds the state for a new book.
    pub fn open(&mut self) {
        self.periods.extend([PeriodOrders { oldest: NONE, newest: NONE, expired_up_to: 0 }; PERIODS.len()]);
        self.sides.extend([SideSpecials::default(), SideSpecials::default()]);
    }

    /// Stores the record of the order in `slot`, which must be the newest, and links the order to it.
    pub fn add(&mut self, orders: &mut Orders, slot: u32, special: SpecialOrderState) {
        let mut index = self.free;
        if index == NONE {
            index = self.records.len() as u32;
            self.records.push(special);
        } else {
            self.free = self[index].period_next;
            self[index] = special;
        }
        self[index].slot = slot;
        orders[slot].set_special(index);
        if special.has_expiry() {
            let Self { expiries, records, .. } = self;
            let key = special.expire_time_ns as u64; // later than a frame's time, so positive
            expiries.push(key, orders[slot].order_id, index, |item, position| {
                records[item as usize].expiry_position = position
            });
        }
        if let Some(period) = period_of(book_of(special.ladder), special.time_in_force) {
            let newest = std::mem::replace(&mut self.periods[period].newest, index);
            self[index].period_prev = newest;
            self[index].period_next = NONE;
            if newest == NONE {
                self.periods[period].oldest = index;
            } else {
                self[newest].period_next = index;
            }
        }
    }

    /// Frees the record of an order that has left its queue.
    pub fn remove(&mut self, index: u32) {
        self.remove_stop(index);
        let special = self[index];
        if special.expiry_position != NOT_IN_HEAP {
            let Self { expiries, records, .. } = self;
            expiries
                .remove(special.expiry_position, |item, position| records[item as usize].expiry_position = position);
        }
        if let Some(period) = period_of(book_of(special.ladder), special.time_in_force) {
            let (next, prev) = (special.period_next, special.period_prev);
            if next == NONE {
                self.periods[period].newest = prev;
            } else {
                self[next].period_prev = prev;
            }
            if prev == NONE {
                self.periods[period].oldest = next;
            } else {
                self[prev].period_next = next;
            }
        }
        self[index].period_next = self.free;
        self.free = index;
    }

    /// Adds an order to the untriggered stops.
    pub fn add_stop(&mut self, index: u32, order_id: u64) {
        let SpecialOrderState { stop_price, ladder, .. } = self[index];
        // Buy stops trigger on a rise and sell stops on a fall, so the opposite ladder's key sorts them in trigger
        // order.
        let key = convert_price_key(opposite(ladder), stop_price as u64);
        let Self { sides, records, .. } = self;
        let on_move = |item: u32, position| records[item as usize].stop_position = position;
        sides[ladder as usize].stops.push(key, order_id, index, on_move);
        self.stop_count += 1;
    }

    /// Removes an order from the untriggered stops, if it is one.
    pub fn remove_stop(&mut self, index: u32) {
        let SpecialOrderState { ladder, stop_position, .. } = self[index];
        if stop_position != NOT_IN_HEAP {
            let Self { sides, records, .. } = self;
            let on_move = |item: u32, position| records[item as usize].stop_position = position;
            sides[ladder as usize].stops.remove(stop_position, on_move);
            self.stop_count -= 1;
        }
    }

    /// Returns the slots of a ladder's untriggered stops in trigger order.
    pub fn stops(&self, ladder: u32) -> Vec<u32> {
        self.sides[ladder as usize].stops.in_order().map(|index| self[index].slot).collect()
    }

    /// Returns the slot of the stop that a ladder would trigger first.
    pub fn first_stop(&self, ladder: u32) -> Option<u32> {
        self.sides[ladder as usize].stops.first().map(|(_, index)| self[index].slot)
    }

    /// Returns true if any book has an untriggered stop.
    #[inline]
    pub fn has_stops(&self) -> bool {
        self.stop_count != 0
    }

    /// Returns the slot of a ladder's next stop if the price `last` triggers it.
    pub fn next_triggered(&self, ladder: u32, last: i64) -> Option<u32> {
        let (key, index) = self.sides[ladder as usize].stops.first()?;
        (key <= convert_price_key(opposite(ladder), last as u64)).then(|| self[index].slot)
    }

    /// Returns the expire time and slot of the order that expires first.
    pub fn next_expiry(&self) -> Option<(i64, u32)> {
        self.expiries.first().map(|(key, index)| (key as i64, self[index].slot))
    }

    /// Returns the slots of all expired `GoodTillDate` orders, unordered.
    pub fn expired(&self, now_ns: i64) -> Vec<u32> {
        self.expiries.up_to(now_ns as u64).map(|index| self[index].slot).collect()
    }

    /// Returns the slot of a book's oldest order of a period, or `NONE`.
    pub fn oldest_of_period(&self, book: u32, time_in_force: TimeInForce) -> u32 {
        let oldest = period_of(book, time_in_force).map_or(NONE, |period| self.periods[period].oldest);
        if oldest == NONE { NONE } else { self[oldest].slot }
    }

    /// Marks a book's orders of a period, up to `last_order_id`, as expired.
    pub fn expire_period(&mut self, book: u32, time_in_force: TimeInForce, last_order_id: u64) {
        if let Some(period) = period_of(book, time_in_force) {
            let expired_up_to = &mut self.periods[period].expired_up_to;
            *expired_up_to = last_order_id.max(*expired_up_to);
        }
    }

    /// Returns the cancel reason if the order has expired.
    #[inline]
    pub fn expiry_reason(&self, order: &Order, now_ns: i64) -> Option<CancelReason> {
        let special = &self[order.special()];
        match special.time_in_force {
            TimeInForce::GoodTillDate => (special.expire_time_ns <= now_ns).then_some(CancelReason::Expired),
            time_in_force => {
                let expired_up_to = self.periods[period_of(book_of(special.ladder), time_in_force)?].expired_up_to;
                (order.order_id <= expired_up_to).then(|| period_end_reason(time_in_force))
            }
        }
    }

    /// Returns true if a special order rests in this ladder.
    #[inline]
    pub fn has_resting(&self, ladder: u32) -> bool {
        self.sides[ladder as usize].resting != 0
    }

    /// Records that an order joins a queue with `leaves`, and returns its displayed quantity.
    pub fn on_join(&mut self, index: u32, leaves: i64) -> i64 {
        let special = &mut self[index];
        special.shown = special.display_quantity.min(leaves);
        let (shown, ladder) = (special.shown, special.ladder);
        self.sides[ladder as usize].resting += 1;
        shown
    }

    /// Records that an order from a snapshot is in a queue and displays `shown`.
    pub fn on_restore(&mut self, index: u32, shown: i64) {
        let special = &mut self[index];
        special.shown = shown;
        let ladder = special.ladder;
        self.sides[ladder as usize].resting += 1;
    }

    /// Records that an order leaves its queue, and returns its displayed quantity.
    pub fn on_leave(&mut self, index: u32) -> i64 {
        let SpecialOrderState { ladder, shown, .. } = self[index];
        self.sides[ladder as usize].resting -= 1;
        shown
    }
}

impl std::ops::Index<u32> for Specials {
    type Output = SpecialOrderState;
    #[inline]
    fn index(&self, index: u32) -> &SpecialOrderState {
        &self.records[index as usize]
    }
}

impl std::ops::IndexMut<u32> for Specials {
    #[inline]
    fn index_mut(&mut self, index: u32) -> &mut SpecialOrderState {
        &mut self.records[index as usize]
    }
}
