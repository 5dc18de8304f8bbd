//! Extended cancels and replaces. The order is looked up by either id and checked against the request here, then
//! changed as by the plain commands.

use super::CommandResult;
use crate::book::ladder::side_of;
use crate::book::special::SpecialOrderState;
use crate::collections::NONE;
use crate::engine::Engine;
use crate::protocol::command::{
    Attributes, ExtendedReplace, FixedTerms, OptionalSide, OrdType, OrderRef, ReplaceOrder, TimeInForce, matches,
};
use crate::protocol::event::{CancelReason, Event, RejectReason};

impl Engine {
    pub(crate) fn cancel_extended(&mut self, session: u32, order: &OrderRef, events: &mut Vec<Event>) -> CommandResult {
        let slot = self.resolve(session, order)?;
        self.cancel_live(slot, CancelReason::Requested, events);
        Ok(())
    }

    pub(crate) fn replace_extended(
        &mut self,
        session: u32,
        replace: &ExtendedReplace,
        events: &mut Vec<Event>,
    ) -> CommandResult {
        let slot = self.resolve(session, &replace.order)?;
        let order = &self.books.orders[slot];
        let special = order.is_special().then(|| &self.books.specials[order.special()]);
        if special.is_some() && self.books.is_expired(slot, self.time_ns) {
            return Err(RejectReason::UnknownOrder);
        }
        if replace.expected.first_mismatch(&fixed_terms(order.account, special)).is_some() {
            return Err(RejectReason::TermsMismatch);
        }
        let (price, stop_price) = (replace.price.get(), replace.stop_price.get());
        // Only an untriggered stop order has no price level.
        let price = match special.filter(|_| order.level == NONE) {
            Some(stop) if stop.ord_type == OrdType::Stop => match (price, stop_price) {
                (Some(_), Some(_)) => return Err(RejectReason::InvalidPrice),
                _ => price.or(stop_price).unwrap_or(stop.stop_price),
            },
            untriggered if !matches(stop_price, untriggered.map_or(0, |stop| stop.stop_price)) => {
                return Err(RejectReason::TermsMismatch);
            }
            Some(stop_limit) => price.unwrap_or(stop_limit.price),
            None => price.unwrap_or_else(|| self.books.ladders.price(order.level)),
        };
        let resolved = ReplaceOrder {
            cl_ord_id: if replace.cl_ord_id == 0 { order.cl_ord_id } else { replace.cl_ord_id },
            orig_cl_ord_id: order.cl_ord_id,
            price,
            quantity: replace.quantity.get().unwrap_or(order.filled() + order.leaves),
        };
        self.replace_at(session, slot, &resolved, events)
    }

    /// Returns the slot of the session's live order that matches every field of `target`.
    pub(super) fn resolve(&mut self, session: u32, target: &OrderRef) -> Result<u32, RejectReason> {
        let slot = match target.order_id {
            0 => self.books.order(session, target.orig_cl_ord_id),
            order_id => self.books.order_by_id(session, order_id),
        };
        let slot = slot.ok_or(RejectReason::UnknownOrder)?;
        if target.orig_cl_ord_id != 0 && target.orig_cl_ord_id != self.books.orders[slot].cl_ord_id {
            return Err(RejectReason::ClOrdIdMismatch);
        }
        if !matches(target.instrument, self.books.instrument(slot)) {
            return Err(RejectReason::InstrumentMismatch);
        }
        if target.side != OptionalSide::Both && u8::from(target.side) != u8::from(side_of(self.books.ladder(slot))) {
            return Err(RejectReason::SideMismatch);
        }
        Ok(slot)
    }
}

/// Returns the fixed terms of a live order. An order without a `SpecialOrderState` record is a plain limit order.
fn fixed_terms(account: u32, special: Option<&SpecialOrderState>) -> FixedTerms {
    let attributes = special.map_or(Attributes::NONE, SpecialOrderState::attributes);
    FixedTerms {
        ord_type: special.map_or(OrdType::Limit, |special| special.ord_type),
        time_in_force: special.map_or(TimeInForce::GoodTillCancel, |special| special.time_in_force),
        account,
        display_quantity: attributes.display_quantity,
        expire_time_ns: attributes.expire_time_ns,
        instructions: attributes.instructions,
        self_trade_group: attributes.self_trade_group,
        self_trade_prevention: attributes.self_trade_prevention,
    }
}
