//! Instrument rules: price bands, collars and maximum order sizes. They apply to new and replaced orders, not to those
//! already resting.

use super::controls::OrderEntry;
use super::{CommandResult, check};
use crate::engine::Engine;
use crate::limits::PRICE_MAX_TICKS;
use crate::logic::MARKET_VALUE;
use crate::protocol::command::{NewOrder, OrdType, SetInstrumentRules, Side};
use crate::protocol::event::{Event, RejectReason};
use messages::set_instrument_rules_codec;

impl Engine {
    pub(crate) fn set_instrument_rules(
        &mut self,
        session: u32,
        rules: &SetInstrumentRules,
        events: &mut Vec<Event>,
    ) -> CommandResult {
        let book = self.listed_book(rules.instrument)?;
        if !check::are_rules_valid(rules) {
            return Err(RejectReason::InvalidRules);
        }
        self.instrument_rules.set(book, rules);
        self.administered(session, set_instrument_rules_codec::SBE_TEMPLATE_ID, rules.instrument, events);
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
        if rules.order_quantity_max.get().is_some_and(|max| entry.quantity > max) {
            return Err(RejectReason::QuantityAboveMaximum);
        }
        if rules.order_value_max.get().is_some_and(|max| self.exceeds_value(entry, max)) {
            return Err(RejectReason::ValueAboveMaximum);
        }
        Ok(())
    }

    /// Returns true if an order's value at its limit or stop price exceeds `max` ticks × lots. A market order is valued
    /// at the last (or reference) price or by its simulated execution, whichever is greater.
    pub(super) fn exceeds_value(&self, entry: &OrderEntry, max: i64) -> bool {
        let own_price = entry.price.or(entry.attributes.stop_price.get());
        let price = own_price.or_else(|| self.price_reference(entry.book));
        let value = price.map_or(0, |price| i128::from(price) * i128::from(entry.quantity));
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
