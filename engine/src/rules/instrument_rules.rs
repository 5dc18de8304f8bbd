//! Instrument rules: price bands, collars and order sizes. They apply to new and replaced orders, not to those already
//! resting.

use super::controls::OrderEntry;
use super::{CommandResult, check};
use crate::book::ladder::book_of;
use crate::collections::NONE;
use crate::engine::Engine;
use crate::limits::PRICE_MAX_TICKS;
use crate::logic::MARKET_VALUE;
use crate::protocol::command::{NewOrder, OrdType, OrderMinimums, ReplaceOrder, SetInstrumentRules, Side};
use crate::protocol::event::{Event, RejectReason};
use messages::{set_instrument_rules_codec, set_instrument_rules_extended_codec};

impl Engine {
    /// Returns the minimums of an instrument; none if it is unknown.
    pub fn order_minimums(&self, instrument: u32) -> OrderMinimums {
        self.books.find(instrument).map_or(OrderMinimums::NONE, |book| self.instrument_rules.minimums(book))
    }

    /// Executes `SetInstrumentRules` or, with `minimums`, its extended form.
    pub(crate) fn set_instrument_rules(
        &mut self,
        session: u32,
        rules: &SetInstrumentRules,
        minimums: Option<OrderMinimums>,
        events: &mut Vec<Event>,
    ) -> CommandResult {
        let book = self.listed_book(rules.instrument)?;
        let (template, minimums) = match minimums {
            Some(minimums) => (set_instrument_rules_extended_codec::SBE_TEMPLATE_ID, minimums),
            None => (set_instrument_rules_codec::SBE_TEMPLATE_ID, OrderMinimums::NONE),
        };
        if !check::are_rules_valid(rules, minimums) {
            return Err(RejectReason::InvalidRules);
        }
        self.instrument_rules.set(book, rules, minimums);
        self.administered(session, template, rules.instrument, events);
        Ok(())
    }

    #[inline]
    pub(super) fn check_instrument_rules(&mut self, entry: &OrderEntry) -> CommandResult {
        self.instrument_rules.of(entry.book).map_or(Ok(()), |rules| self.check_against(rules, entry))
    }

    fn check_against(&self, rules: &SetInstrumentRules, entry: &OrderEntry) -> CommandResult {
        let (low, high) = (rules.band_low.raw(), rules.band_high.get().unwrap_or(i64::MAX));
        let stop_price = entry.attributes.stop_price.get();
        if !entry.price.into_iter().chain(stop_price).all(|price| (low..=high).contains(&price)) {
            return Err(RejectReason::OutsidePriceBand);
        }
        if let (OrdType::Limit, Some(price)) = (entry.ord_type, entry.price)
            && self.is_continuous(entry.book)
            && !self.within_collar(entry.book, entry.side, price)
        {
            return Err(RejectReason::OutsideCollar);
        }
        if rules.order_quantity_max.get().is_some_and(|max| self.size_of(entry) > max) {
            return Err(RejectReason::QuantityAboveMaximum);
        }
        if rules.order_value_max.get().is_some_and(|max| self.exceeds_value(entry, max)) {
            return Err(RejectReason::ValueAboveMaximum);
        }
        self.check_minimums(entry)
    }

    /// Checks an order's total quantity or, since each of its slices trades apart, an iceberg's display quantity.
    fn check_minimums(&self, entry: &OrderEntry) -> CommandResult {
        let minimums = self.instrument_rules.minimums(entry.book);
        let quantity = self.size_of(entry).min(entry.attributes.display_quantity.get().unwrap_or(i64::MAX));
        if minimums.quantity.get().is_some_and(|min| quantity < min) {
            return Err(RejectReason::QuantityBelowMinimum);
        }
        // A market order without any price to go by has the value 0, and trades nothing.
        let exceeds = |value| self.exceeds_value(&OrderEntry { quantity, replaced: None, ..*entry }, value);
        if minimums.value.get().is_some_and(|min| !exceeds(min - 1) && exceeds(0)) {
            return Err(RejectReason::ValueBelowMinimum);
        }
        Ok(())
    }

    /// Checks that a live order still meets the minimums after a reduction by `lots`.
    pub(super) fn check_reduction(&self, slot: u32, lots: i64) -> CommandResult {
        if self.instrument_rules.minimums(book_of(self.books.ladder(slot))) == OrderMinimums::NONE {
            return Ok(());
        }
        let order = &self.books.orders[slot];
        let price = if order.level == NONE {
            let stop = &self.books.specials[order.special()];
            if stop.ord_type == OrdType::Stop { stop.stop_price } else { stop.price }
        } else {
            self.books.ladders.price(order.level)
        };
        let (cl_ord_id, quantity) = (order.cl_ord_id, order.filled() + order.leaves - lots);
        let replace = ReplaceOrder { cl_ord_id, orig_cl_ord_id: cl_ord_id, price, quantity };
        self.check_minimums(&OrderEntry::of_replace(&self.books, slot, &replace))
    }

    /// Returns the lots to which minimums and maximums apply: the total without busted fills.
    pub(super) fn size_of(&self, entry: &OrderEntry) -> i64 {
        entry.quantity - entry.replaced.map_or(0, |slot| self.busted_lots.of(&self.books, slot))
    }

    /// Returns true if an order's value at its limit or stop price exceeds `max` ticks × lots. A market order is valued
    /// at the last (or reference) price or by its simulated execution, whichever is greater.
    pub(super) fn exceeds_value(&self, entry: &OrderEntry, max: i64) -> bool {
        let own_price = entry.price.or(entry.attributes.stop_price.get());
        let price = own_price.or_else(|| self.price_reference(entry.book));
        let value = price.map_or(0, |price| i128::from(price) * i128::from(self.size_of(entry)));
        value > max.into() || own_price.is_none() && self.would_cost_more(entry, max)
    }

    #[cold]
    fn would_cost_more(&self, entry: &OrderEntry, max: i64) -> bool {
        let order = NewOrder {
            cl_ord_id: 0,
            price: None,
            quantity: entry.quantity,
            instrument: 0,
            account: entry.account,
            side: entry.side,
            ord_type: entry.ord_type,
            time_in_force: entry.time_in_force,
        };
        let taker = self.taker(entry.session, entry.user, entry.book, &order, &entry.attributes);
        self.logic_version >= MARKET_VALUE && self.books.would_cost_more(&taker, max, self.time_ns)
    }

    /// Returns the last price of a book or, before its first trade, its reference price.
    pub(super) fn price_reference(&self, book: u32) -> Option<i64> {
        self.trades.last_price(book).or_else(|| self.instrument_rules.of(book)?.reference_price.get())
    }

    /// Returns the worst price, in ticks, at which a market or triggered stop order may trade. `None` without a collar
    /// or a reference.
    #[inline]
    pub(super) fn collar_limit(&self, book: u32, side: Side) -> Option<i64> {
        let collar = self.instrument_rules.of(book)?.collar.get()?;
        let reference = self.price_reference(book)?;
        let worst = if side == Side::Buy { reference + collar } else { reference - collar };
        Some(worst.clamp(1, PRICE_MAX_TICKS))
    }

    /// Returns true if a limit price, in ticks, is not more aggressive than the collar.
    pub(super) fn within_collar(&self, book: u32, side: Side, price: i64) -> bool {
        let limit = self.collar_limit(book, side);
        limit.is_none_or(|limit| if side == Side::Buy { price <= limit } else { price >= limit })
    }
}
