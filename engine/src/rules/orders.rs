//! New orders, short and extended.

use super::Done;
use super::controls::Entry;
use crate::book::ladder::{ladder_of, mirror, opposite};
use crate::book::special::Special;
use crate::book::taker::Taker;
use crate::engine::Engine;
use crate::logic::CL_ORD_ID_ZERO_REFUSED;
use crate::protocol::command::{Attributes, ExtendedOrder, NewOrder, Side};
use crate::protocol::event::{Accepted, AcceptedExtended, CancelReason, Event, RejectReason};
use crate::protocol::limit_order::LimitOrder;
use crate::rules::check;

/// The limit of a market order without a collar: any price will do.
const NO_LIMIT: u64 = u64::MAX;

/// What is known of an order that has passed all checks.
struct Admitted {
    order_id: u64,
    user: u32,
    /// The hash of its client id.
    hash: u32,
    /// Whether its book trades now.
    trades: bool,
}

impl Engine {
    /// The way of most orders: admitted, told, traded, and what is left rests or is cancelled.
    #[inline(always)]
    pub(crate) fn limit_order(&mut self, session: u32, limit: &LimitOrder, events: &mut Vec<Event>) -> Done {
        let (order, attributes) = (&limit.in_full(), &Attributes::NONE);
        let Some(book) = self.books.find(order.instrument) else {
            return check::refused(RejectReason::UnknownInstrument);
        };
        let Admitted { order_id, user, hash, trades } = self.admit(session, book, order, attributes)?;
        self.sink(events).emit(accepted(session, order_id, order));
        let taker = Taker { order_id, ..self.taker(session, user, book, order, attributes) };
        let taker = if trades { self.traded(taker, events) } else { taker };
        if taker.leaves == 0 {
            return Ok(());
        }
        if limit.is_immediate {
            self.cancel_taker(&taker, CancelReason::Unfilled, events);
        } else {
            let slot = self.books.rest(&taker, hash, limit.price, order.quantity - taker.leaves);
            self.tell_entered(slot);
        }
        Ok(())
    }

    pub(crate) fn new_order(&mut self, session: u32, order: &NewOrder, events: &mut Vec<Event>) -> Done {
        let book = self.books.find(order.instrument).ok_or(RejectReason::UnknownInstrument)?;
        check::terms(order, self.logic_version)?;
        check::no_attributes(order)?;
        let admitted = self.admit(session, book, order, &Attributes::NONE)?;
        self.sink(events).emit(accepted(session, admitted.order_id, order));
        self.enter(session, book, order, &Attributes::NONE, admitted, events);
        Ok(())
    }

    pub(crate) fn new_order_extended(
        &mut self,
        session: u32,
        extended: &ExtendedOrder,
        events: &mut Vec<Event>,
    ) -> Done {
        let ExtendedOrder { order, attributes } = extended;
        let book = self.books.find(order.instrument).ok_or(RejectReason::UnknownInstrument)?;
        check::terms(order, self.logic_version)?;
        check::attributes(order, attributes, self.time_ns)?;
        let admitted = self.admit(session, book, order, attributes)?;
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

    /// Checks an order whose terms make sense against all else, and gives it its id.
    #[inline(always)]
    fn admit(
        &mut self,
        session: u32,
        book: u32,
        order: &NewOrder,
        attributes: &Attributes,
    ) -> Result<Admitted, RejectReason> {
        self.check_cl_ord_id(order.cl_ord_id)?;
        let hash = self.books.hash_of(session, order.cl_ord_id);
        if self.books.order(session, order.cl_ord_id).is_some() {
            return check::refused(RejectReason::DuplicateClOrdId);
        }
        let user = self.users.of(session);
        self.check_names(user, order.account, attributes.self_trade_group)?;
        let trades = self.trades_now(book);
        if self.is_controlled(book, trades) {
            self.check_controls(&Entry::of_new(session, user, book, order, attributes))?;
        }
        if self.is_crowded() && (check::may_rest(order) || check::is_stop(order.ord_type)) {
            self.check_share(user)?;
        }
        if attributes.instructions.get_post_only()
            && trades
            && self.books.would_meet(&self.taker(session, user, book, order, attributes), self.time_ns)
        {
            return check::refused(RejectReason::WouldTrade);
        }
        self.last_order_id += 1;
        Ok(Admitted { order_id: self.last_order_id, user, hash, trades })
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
        let Admitted { order_id, user, hash, trades } = admitted;
        let mut taker = Taker { order_id, ..self.taker(session, user, book, order, attributes) };
        if check::is_stop(order.ord_type) {
            return self.enter_stop(&taker, order, attributes, events);
        }
        if trades {
            if let Some(reason) = self.asks_too_much(&taker, order.time_in_force, attributes.minimum_quantity.get()) {
                return self.cancel_taker(&taker, reason, events);
            }
            taker = self.traded(taker, events);
        }
        match order.price {
            _ if taker.leaves == 0 => {}
            Some(price) if check::may_rest(order) => self.rest(&taker, hash, price, order, attributes),
            price => self.cancel_taker(&taker, self.unfilled(&taker, price), events),
        }
    }

    /// An order on its way into its book, before it has an id.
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
            lost: 0,
            limit: match order.price {
                Some(price) => mirror(opposite(ladder), price as u64),
                None => self.limit_of_market(book, order.side, ladder),
            },
            self_trade_group: attributes.self_trade_group,
            prevention: attributes.self_trade_prevention,
        }
    }

    /// Up to which key of the opposite ladder an order without a price trades.
    pub(super) fn limit_of_market(&self, book: u32, side: Side, ladder: u32) -> u64 {
        self.collar_limit(book, side).map_or(NO_LIMIT, |price| mirror(opposite(ladder), price as u64))
    }

    /// Puts what is left of a new order into its book.
    #[inline(always)]
    fn rest(&mut self, taker: &Taker, hash: u32, price: i64, order: &NewOrder, attributes: &Attributes) {
        let filled = order.quantity - taker.leaves - taker.lost;
        let slot = if Special::is_needed(order, attributes) {
            self.books.rest_special(taker, price, filled, Special::of(order, attributes, taker.ladder))
        } else {
            self.books.rest(taker, hash, price, filled)
        };
        self.tell_entered(slot);
    }

    #[inline]
    pub(super) fn check_cl_ord_id(&self, cl_ord_id: u64) -> Done {
        let refused = cl_ord_id == 0 && self.logic_version >= CL_ORD_ID_ZERO_REFUSED;
        if refused { check::refused(RejectReason::InvalidClOrdId) } else { Ok(()) }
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
