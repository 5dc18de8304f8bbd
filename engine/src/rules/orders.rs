//! Entry of new orders, plain and extended.

use super::CommandResult;
use super::controls::OrderEntry;
use crate::book::ladder::{convert_price_key, ladder_of, opposite};
use crate::book::special::SpecialOrderState;
use crate::book::taker::Taker;
use crate::engine::Engine;
use crate::logic::CL_ORD_ID_ZERO_REFUSED;
use crate::protocol::command::{Attributes, ExtendedOrder, NewOrder, Side};
use crate::protocol::event::{Accepted, AcceptedExtended, CancelReason, Event, RejectReason};
use crate::protocol::limit_order::LimitOrder;
use crate::rules::check;

/// The limit key of a market order without a collar.
const NO_LIMIT: u64 = u64::MAX;

/// An order that has passed all checks.
struct Admitted {
    order_id: u64,
    user: u32,
    /// Hash of its client order id.
    hash: u32,
    /// True if its book is in continuous trading.
    is_continuous: bool,
}

impl Engine {
    /// Fast path for most orders: admits, acknowledges and matches a limit order, then rests or cancels the remainder.
    #[inline(always)]
    pub(crate) fn limit_order(&mut self, session: u32, limit: &LimitOrder, events: &mut Vec<Event>) -> CommandResult {
        let Some(book) = self.books.find(limit.as_new_order().instrument) else {
            return check::reject(RejectReason::UnknownInstrument);
        };
        if self.funds.is_funded(book) {
            self.limit_order_in::<true>(session, book, limit, events)
        } else {
            self.limit_order_in::<false>(session, book, limit, events)
        }
    }

    /// The fast path for one kind of book. Compiling it twice spares unfunded orders the tests in each hook.
    #[inline(always)]
    fn limit_order_in<const IS_FUNDED: bool>(
        &mut self,
        session: u32,
        book: u32,
        limit: &LimitOrder,
        events: &mut Vec<Event>,
    ) -> CommandResult {
        let (order, attributes) = (&limit.as_new_order(), &Attributes::NONE);
        let Admitted { order_id, user, hash, is_continuous } =
            self.admit(session, book, IS_FUNDED, order, attributes)?;
        self.sink(events).emit(accepted(session, order_id, order));
        let taker = Taker { order_id, is_funded: IS_FUNDED, ..self.taker(session, user, book, order, attributes) };
        let taker = if is_continuous { self.match_taker(taker, events) } else { taker };
        if taker.leaves == 0 {
            return Ok(());
        }
        if limit.is_immediate {
            self.cancel_taker(&taker, CancelReason::Unfilled, events);
        } else {
            let slot = self.books.rest(&taker, hash, limit.price, order.quantity - taker.leaves);
            self.on_order_added(slot, &taker);
        }
        Ok(())
    }

    pub(crate) fn new_order(&mut self, session: u32, order: &NewOrder, events: &mut Vec<Event>) -> CommandResult {
        let book = self.books.find(order.instrument).ok_or(RejectReason::UnknownInstrument)?;
        check::terms(order, self.logic_version)?;
        check::no_attributes(order)?;
        let admitted = self.admit(session, book, self.funds.is_funded(book), order, &Attributes::NONE)?;
        self.sink(events).emit(accepted(session, admitted.order_id, order));
        self.enter(session, book, order, &Attributes::NONE, admitted, events);
        Ok(())
    }

    pub(crate) fn new_order_extended(
        &mut self,
        session: u32,
        extended: &ExtendedOrder,
        events: &mut Vec<Event>,
    ) -> CommandResult {
        let ExtendedOrder { order, attributes } = extended;
        let book = self.books.find(order.instrument).ok_or(RejectReason::UnknownInstrument)?;
        check::terms(order, self.logic_version)?;
        check::attributes(order, attributes, self.time_ns)?;
        let admitted = self.admit(session, book, self.funds.is_funded(book), order, attributes)?;
        self.sink(events).emit(Event::AcceptedExtended(AcceptedExtended {
            order_id: admitted.order_id,
            cl_ord_id: order.cl_ord_id,
            price: order.price.into(),
            quantity: order.quantity,
            attributes: *attributes,
            session,
            instrument: order.instrument,
            account: order.account,
            side: order.side,
            ord_type: order.ord_type,
            time_in_force: order.time_in_force,
        }));
        self.enter(session, book, order, attributes, admitted, events);
        Ok(())
    }

    /// Runs the stateful checks on a valid order and assigns its order id.
    #[inline(always)]
    fn admit(
        &mut self,
        session: u32,
        book: u32,
        is_funded: bool,
        order: &NewOrder,
        attributes: &Attributes,
    ) -> Result<Admitted, RejectReason> {
        self.check_cl_ord_id(order.cl_ord_id)?;
        let hash = self.books.hash_of(session, order.cl_ord_id);
        if self.books.order(session, order.cl_ord_id).is_some() {
            return check::reject(RejectReason::DuplicateClOrdId);
        }
        let user = self.users.of(session);
        self.check_ownership(user, order.account, attributes.self_trade_group)?;
        let is_continuous = self.is_continuous(book);
        if self.has_controls(book, is_continuous) || check::is_auction_only(order.time_in_force) {
            self.check_controls(&OrderEntry::of_new(session, user, book, order, attributes))?;
        }
        if self.is_near_capacity() && (check::may_rest(order) || check::is_stop(order.ord_type)) {
            self.check_quota(user)?;
        }
        if attributes.instructions.get_post_only()
            && is_continuous
            && self.books.would_cross(&self.taker(session, user, book, order, attributes), self.time_ns)
        {
            return check::reject(RejectReason::WouldTrade);
        }
        if is_funded {
            self.check_funds(&self.taker(session, user, book, order, attributes), order)?;
        }
        self.last_order_id += 1;
        Ok(Admitted { order_id: self.last_order_id, user, hash, is_continuous })
    }

    /// Enters an accepted order of any kind.
    #[inline(always)]
    fn enter(
        &mut self,
        session: u32,
        book: u32,
        order: &NewOrder,
        attributes: &Attributes,
        admitted: Admitted,
        events: &mut Vec<Event>,
    ) {
        let Admitted { order_id, user, hash, is_continuous } = admitted;
        let mut taker = Taker { order_id, ..self.taker(session, user, book, order, attributes) };
        if check::is_stop(order.ord_type) {
            return self.enter_stop(&taker, order, attributes, events);
        }
        if is_continuous {
            if let Some(reason) = self.unmet_condition(&taker, order.time_in_force, attributes.minimum_quantity.get()) {
                return self.cancel_taker(&taker, reason, events);
            }
            taker = self.match_taker(taker, events);
        }
        match order.price {
            _ if taker.leaves == 0 => {}
            Some(price) if check::may_rest(order) => self.rest(&taker, hash, price, order, attributes),
            price => self.cancel_taker(&taker, self.remainder_reason(&taker, price), events),
        }
    }

    /// Builds the taker for a new order, without an order id.
    #[inline(always)]
    pub(super) fn taker(&self, session: u32, user: u32, book: u32, order: &NewOrder, attributes: &Attributes) -> Taker {
        let ladder = ladder_of(book, order.side);
        Taker {
            order_id: 0,
            cl_ord_id: order.cl_ord_id,
            session,
            user,
            account: order.account,
            ladder,
            leaves: order.quantity,
            decremented: 0,
            limit: match order.price {
                Some(price) => convert_price_key(opposite(ladder), price as u64),
                None => self.market_order_limit(book, order.side, ladder),
            },
            self_trade_group: attributes.self_trade_group,
            prevention: attributes.self_trade_prevention,
            is_funded: self.funds.is_funded(book),
        }
    }

    /// Returns the limit of a market order as a key of the opposite ladder.
    pub(super) fn market_order_limit(&self, book: u32, side: Side, ladder: u32) -> u64 {
        self.collar_limit(book, side).map_or(NO_LIMIT, |price| convert_price_key(opposite(ladder), price as u64))
    }

    /// Rests the remainder of a new order in its book.
    #[inline(always)]
    fn rest(&mut self, taker: &Taker, hash: u32, price: i64, order: &NewOrder, attributes: &Attributes) {
        let filled = order.quantity - taker.leaves - taker.decremented;
        let slot = if SpecialOrderState::is_needed(order, attributes) {
            self.books.rest_special(taker, price, filled, SpecialOrderState::of(order, attributes, taker.ladder))
        } else {
            self.books.rest(taker, hash, price, filled)
        };
        self.on_order_added(slot, taker);
    }

    #[inline]
    pub(super) fn check_cl_ord_id(&self, cl_ord_id: u64) -> CommandResult {
        let is_rejected = cl_ord_id == 0 && self.logic_version >= CL_ORD_ID_ZERO_REFUSED;
        if is_rejected { check::reject(RejectReason::InvalidClOrdId) } else { Ok(()) }
    }
}

#[inline(always)]
fn accepted(session: u32, order_id: u64, order: &NewOrder) -> Event {
    let NewOrder { cl_ord_id, price, quantity, instrument, account, side, ord_type, time_in_force } = *order;
    Event::Accepted(Accepted {
        session,
        instrument,
        order_id,
        cl_ord_id,
        price,
        quantity,
        account,
        side,
        ord_type,
        time_in_force,
    })
}
