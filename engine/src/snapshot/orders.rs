//! The snapshot sections of live orders. Resting orders are sorted by instrument, side, price and queue position;
//! untriggered stops by instrument, side and trigger order. Indexes, owner lists, levels and expiry queues are derived
//! on load.

use super::walk::PARALLEL_QUEUES;
use super::{Reader, SnapshotError, Writer};
use crate::book::books::Books;
use crate::book::ladder::{book_of, convert_price_key, ladder_of, opposite};
use crate::book::orders::Order;
use crate::book::special::SpecialOrderState;
use crate::collections::NONE;
use crate::engine::Engine;
use crate::limits::{ORDERS_MAX, QUANTITY_MAX_LOTS};
use crate::logic::LOGIC_VERSION;
use crate::protocol::command::{Attributes, ExecInst, NewOrder, OrdType, SelfTradePrevention, Side, TimeInForce};
use crate::protocol::optional::Optional;
use crate::rules::check;

/// Minimum encoded size of an order.
const ORDER_BYTES: usize = 41;

/// Prefetch distance, in orders, that hides memory latency during a load.
const PREFETCH_DISTANCE: usize = 16;

/// The sides of a book, in file order.
const SIDES: [Side; 2] = [Side::Buy, Side::Sell];

/// Orders loaded so far. They are linked by age once all have been read.
#[derive(Default)]
pub(super) struct LoadedOrders {
    /// Order id, slot, and index in `special` or `NONE`.
    orders: Vec<(u64, u32, u32)>,
    special: Vec<SpecialOrderState>,
}

impl Engine {
    pub(super) fn save_queues(&self, out: &mut Writer) {
        let books = &self.books;
        out.reserve(books.orders.live() as usize * ORDER_BYTES);
        let (mut levels, mut queues) = (Vec::new(), <[Vec<u32>; PARALLEL_QUEUES]>::default());
        for book in books.in_order() {
            for side in SIDES {
                let non_null = |at: u32| (at != NONE).then_some(at);
                let best = non_null(books.ladders.best(ladder_of(book, side)));
                levels.clear();
                levels.extend(std::iter::successors(best, |&at| non_null(books.ladders.next(at))));
                if levels.is_empty() {
                    continue;
                }
                out.u32(books.terms(book).id);
                out.u8(side as u8);
                out.count(levels.len());
                for levels in levels.chunks(PARALLEL_QUEUES) {
                    books.collect_queues(levels, &mut queues);
                    for (&level, queue) in levels.iter().zip(&queues) {
                        out.i64(books.ladders.price(level));
                        out.count(queue.len());
                        queue.iter().for_each(|&slot| self.save_queued(slot, out));
                    }
                }
            }
        }
    }

    fn save_queued(&self, slot: u32, out: &mut Writer) {
        let order = &self.books.orders[slot];
        save_order(order, out);
        match order.special() {
            0 => out.u8(0),
            special => save_resting(&self.books.specials[special], out),
        }
    }

    pub(super) fn save_stops(&self, out: &mut Writer) {
        for book in self.books.in_order() {
            for side in SIDES {
                let stops = self.books.specials.stops(ladder_of(book, side));
                if stops.is_empty() {
                    continue;
                }
                out.u32(self.books.terms(book).id);
                out.u8(side as u8);
                out.count(stops.len());
                for slot in stops {
                    let order = &self.books.orders[slot];
                    let special = &self.books.specials[order.special()];
                    save_order(order, out);
                    out.u8(special.ord_type as u8);
                    out.i64(special.stop_price);
                    out.i64(special.price);
                    save_attributes(special, out);
                }
            }
        }
    }

    pub(super) fn load_queues(&mut self, reader: &mut Reader) -> Result<LoadedOrders, SnapshotError> {
        let mut live = LoadedOrders::default();
        // Bounded by the length of the input.
        self.books.reserve(reader.remaining() / ORDER_BYTES);
        let mut rank_min = 0;
        while !reader.is_empty() {
            let ladder = self.load_side(reader, &mut rank_min)?;
            let mut previous_key = None;
            let levels = reader.u32()?;
            reader.check(levels > 0, "empty book side")?;
            for _ in 0..levels {
                let price = reader.i64()?;
                reader.check(check::price(price).is_ok(), "invalid order price")?;
                let key = convert_price_key(ladder, price as u64);
                reader.check(previous_key.is_none_or(|previous| key > previous), "prices out of order")?;
                previous_key = Some(key);
                let orders = reader.u32()?;
                reader.check(orders > 0, "empty price level")?;
                for _ in 0..orders {
                    self.load_queued(reader, ladder, price, &mut live)?;
                }
            }
            let book = book_of(ladder);
            reader.check(
                !self.is_continuous(book) || !self.books.is_crossed(book),
                "a crossed book in continuous trading",
            )?;
        }
        Ok(live)
    }

    fn load_queued(
        &mut self,
        reader: &mut Reader,
        ladder: u32,
        price: i64,
        live: &mut LoadedOrders,
    ) -> Result<(), SnapshotError> {
        // Prefetch the index bucket of a later order. The offset is right if the orders in between are plain.
        if let Some(bytes) = reader.peek::<ORDER_BYTES>(PREFETCH_DISTANCE * ORDER_BYTES) {
            self.books.prefetch_encoded(bytes);
        }
        let order = self.load_order(reader)?;
        let special = if reader.flag()? { Some(load_resting(reader, &order, ladder, price)?) } else { None };
        let shown = special.as_ref().map_or(order.leaves, |special| special.shown);
        let slot = self.store_loaded(reader, order, special, live)?;
        self.books.ladders.join(&mut self.books.orders, ladder, price, slot, shown);
        Ok(())
    }

    pub(super) fn load_stops(&mut self, reader: &mut Reader, live: &mut LoadedOrders) -> Result<(), SnapshotError> {
        let mut rank_min = 0;
        while !reader.is_empty() {
            let ladder = self.load_side(reader, &mut rank_min)?;
            let mut previous_rank = None;
            let orders = reader.u32()?;
            reader.check(orders > 0, "empty book side")?;
            for _ in 0..orders {
                let order = self.load_order(reader)?;
                let special = load_stop(reader, &order, ladder)?;
                let rank = (convert_price_key(opposite(ladder), special.stop_price as u64), order.order_id);
                reader.check(previous_rank.is_none_or(|previous| rank > previous), "stop orders out of order")?;
                previous_rank = Some(rank);
                self.store_loaded(reader, order, Some(special), live)?;
            }
        }
        Ok(())
    }

    /// Reads an instrument and side, and returns their ladder. `rank_min` is used to check the sort order.
    fn load_side(&self, reader: &mut Reader, rank_min: &mut u64) -> Result<u32, SnapshotError> {
        let instrument = reader.u32()?;
        let book = self.books.find(instrument).ok_or_else(|| reader.invalid("undefined instrument"))?;
        let side = Side::from(reader.u8()?);
        reader.check(side != Side::NullVal, "invalid side")?;
        let rank = u64::from(instrument) * 2 + u64::from(side == Side::Sell);
        reader.check(rank >= *rank_min, "book sides out of order")?;
        *rank_min = rank + 1;
        Ok(ladder_of(book, side))
    }

    fn load_order(&self, reader: &mut Reader) -> Result<Order, SnapshotError> {
        let order_id = reader.u64()?;
        reader.check((1..=self.last_order_id).contains(&order_id), "unassigned order id")?;
        let cl_ord_id = reader.u64()?;
        let leaves = reader.i64()?;
        reader.check(check::quantity(leaves).is_ok(), "invalid order quantity")?;
        let filled = reader.i64()?;
        let is_valid = filled >= 0 && filled <= QUANTITY_MAX_LOTS - leaves;
        reader.check(is_valid, "invalid filled quantity")?;
        let (session, account) = (reader.u32()?, reader.u32()?);
        Ok(Order {
            order_id,
            cl_ord_id,
            leaves,
            filled_and_special: filled as u64,
            session,
            account,
            owner: NONE,
            level: NONE,
            next: NONE,
            prev: NONE,
            owner_next: NONE,
            owner_prev: NONE,
        })
    }

    /// Stores a loaded order and indexes it by client order id.
    fn store_loaded(
        &mut self,
        reader: &mut Reader,
        order: Order,
        special: Option<SpecialOrderState>,
        live: &mut LoadedOrders,
    ) -> Result<u32, SnapshotError> {
        reader.check(self.books.orders.live() < self.orders_max, "too many live orders")?;
        let is_unique = self.books.order(order.session, order.cl_ord_id).is_none();
        reader.check(is_unique, "duplicate client order id")?;
        let slot = self.books.insert_loaded(order);
        let index = if special.is_some() { live.special.len() as u32 } else { NONE };
        live.special.extend(special);
        live.orders.push((order.order_id, slot, index));
        Ok(slot)
    }

    /// Links all loaded orders, oldest first, into the owner lists, expiry heap and day and auction lists.
    pub(super) fn link_live(&mut self, reader: &Reader, mut live: LoadedOrders) -> Result<(), SnapshotError> {
        live.orders.sort_unstable_by_key(|order| order.0);
        let has_duplicate = live.orders.windows(2).any(|pair| pair[0].0 == pair[1].0);
        reader.check(!has_duplicate, "duplicate order id")?;
        for (at, &(_, slot, index)) in live.orders.iter().enumerate() {
            if let Some(upcoming) = live.orders.get(at + PREFETCH_DISTANCE) {
                self.books.orders.prefetch(upcoming.1);
            }
            let user = self.users.of(self.books.orders[slot].session);
            self.books.link_owner(slot, user);
            if index != NONE {
                self.books.restore_special(slot, live.special[index as usize]);
            }
        }
        Ok(())
    }
}

impl Books {
    /// Reserves capacity in empty books.
    fn reserve(&mut self, orders: usize) {
        let orders = orders.min(ORDERS_MAX as usize);
        self.orders.reserve(orders);
        self.by_cl_ord_id.reserve(orders as u32);
    }

    /// Prefetches the index bucket of an encoded order.
    fn prefetch_encoded(&self, saved: &[u8; ORDER_BYTES]) {
        let word = |at: usize| u64::from_le_bytes(saved[at..at + 8].try_into().expect("eight bytes"));
        let (session, cl_ord_id) = (word(32) as u32, word(8)); // offsets as in `save_order`
        self.by_cl_ord_id.prefetch(self.hash_of(session, cl_ord_id));
    }

    /// Stores an order and indexes it by client order id. [`Books::link_owner`] links it later.
    pub fn insert_loaded(&mut self, order: Order) -> u32 {
        let slot = self.orders.add(order);
        self.index(slot, self.hash_of(order.session, order.cl_ord_id));
        slot
    }

    /// Appends an order to its session, which belongs to `user`. Must be called oldest first.
    pub fn link_owner(&mut self, slot: u32, user: u32) {
        self.owners.link(&mut self.orders, slot, user);
    }

    /// Restores the record of a special order. Must be called oldest first.
    pub fn restore_special(&mut self, slot: u32, special: SpecialOrderState) {
        self.specials.add(&mut self.orders, slot, special);
        let order = &self.orders[slot];
        if order.level == NONE {
            self.specials.add_stop(order.special(), order.order_id);
        } else {
            self.specials.on_restore(order.special(), special.shown);
        }
    }
}

fn save_order(order: &Order, out: &mut Writer) {
    let mut bytes = [0; ORDER_BYTES - 1];
    bytes[..8].copy_from_slice(&order.order_id.to_le_bytes());
    bytes[8..16].copy_from_slice(&order.cl_ord_id.to_le_bytes());
    bytes[16..24].copy_from_slice(&order.leaves.to_le_bytes());
    bytes[24..32].copy_from_slice(&order.filled().to_le_bytes());
    bytes[32..36].copy_from_slice(&order.session.to_le_bytes());
    bytes[36..].copy_from_slice(&order.account.to_le_bytes());
    out.bytes(&bytes);
}

/// Writes the attributes of a resting order. A triggered stop-limit order without other attributes is written as plain.
fn save_resting(special: &SpecialOrderState, out: &mut Writer) {
    let is_special = !special.is_plain();
    out.flag(is_special);
    if is_special {
        out.i64(special.shown);
        save_attributes(special, out);
    }
}

fn save_attributes(special: &SpecialOrderState, out: &mut Writer) {
    let attributes = special.attributes();
    out.u8(special.time_in_force as u8);
    out.u8(special.instructions.0);
    out.u8(special.prevention as u8);
    out.u32(special.self_trade_group);
    out.i64(attributes.display_quantity.raw());
    out.i64(attributes.expire_time_ns.raw());
}

/// Reads the record of a special order that rests at `price`.
fn load_resting(
    reader: &mut Reader,
    order: &Order,
    ladder: u32,
    price: i64,
) -> Result<SpecialOrderState, SnapshotError> {
    let shown = reader.i64()?;
    reader.check((1..=order.leaves).contains(&shown), "invalid displayed quantity")?;
    let mut special = load_attributes(reader, order, ladder, OrdType::Limit, Some(price), Optional::NONE)?;
    let shown_max = special.display_quantity.min(order.leaves);
    let is_valid = check::is_resting_time_in_force(special.time_in_force)
        && if special.is_iceberg() { shown <= shown_max } else { shown == shown_max };
    reader.check(is_valid && !special.is_plain(), "invalid attributes for a resting order")?;
    special.shown = shown;
    Ok(special)
}

/// Reads the record of an untriggered stop order.
fn load_stop(reader: &mut Reader, order: &Order, ladder: u32) -> Result<SpecialOrderState, SnapshotError> {
    let ord_type = OrdType::from(reader.u8()?);
    reader.check(check::is_stop(ord_type), "not a stop order")?;
    let (stop_price, price) = (reader.optional()?, reader.i64()?);
    reader.check(ord_type == OrdType::StopLimit || price == 0, "limit price on a stop market order")?;
    load_attributes(reader, order, ladder, ord_type, (ord_type == OrdType::StopLimit).then_some(price), stop_price)
}

fn load_attributes(
    reader: &mut Reader,
    live: &Order,
    ladder: u32,
    ord_type: OrdType,
    price: Option<i64>,
    stop_price: Optional,
) -> Result<SpecialOrderState, SnapshotError> {
    let time_in_force = TimeInForce::from(reader.u8()?);
    let instructions = ExecInst(reader.u8()?);
    let self_trade_prevention = SelfTradePrevention::from(reader.u8()?);
    let self_trade_group = reader.u32()?;
    let (display_quantity, expire_time_ns) = (reader.optional()?, reader.optional()?);
    let attributes = Attributes {
        stop_price,
        display_quantity,
        expire_time_ns,
        self_trade_group,
        instructions,
        self_trade_prevention,
        ..Attributes::NONE
    };
    let order = NewOrder {
        cl_ord_id: live.cl_ord_id,
        price,
        // The order may have been reduced below its display quantity since it was validated.
        quantity: (live.leaves + live.filled()).max(display_quantity.raw()),
        instrument: 0,
        account: live.account,
        side: Side::Buy,
        ord_type,
        time_in_force,
    };
    let is_valid = check::terms(&order, LOGIC_VERSION).is_ok() && check::attributes(&order, &attributes, 0).is_ok();
    reader.check(is_valid, "invalid order attributes")?;
    Ok(SpecialOrderState::of(&order, &attributes, ladder))
}
