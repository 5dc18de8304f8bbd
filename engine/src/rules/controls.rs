//! Pre-trade controls for new orders and replaces, in order: user status, listing status, trading phase, instrument
//! rules, risk limits. The first failure is the reject reason.

use super::CommandResult;
use crate::book::books::Books;
use crate::book::ladder::{book_of, side_of};
use crate::book::special::SpecialOrderState;
use crate::book::taker::Taker;
use crate::engine::Engine;
use crate::logic::VENUE_CONTROLS;
use crate::protocol::command::{Attributes, NewOrder, OrdType, ReplaceOrder, Side, TimeInForce};

/// A new or replacing order as the pre-trade controls see it.
pub(super) struct OrderEntry {
    pub session: u32,
    /// The session's user.
    pub user: u32,
    pub account: u32,
    pub book: u32,
    pub side: Side,
    pub ord_type: OrdType,
    pub time_in_force: TimeInForce,
    /// Limit price in ticks; `None` for a market or stop order.
    pub price: Option<i64>,
    /// Quantity in lots; for a replace, the new total including fills.
    pub quantity: i64,
    pub attributes: Attributes,
    /// The slot of the live order that it replaces.
    pub replaced: Option<u32>,
}

impl OrderEntry {
    #[inline]
    pub fn of_new(session: u32, user: u32, book: u32, order: &NewOrder, attributes: &Attributes) -> Self {
        Self {
            session,
            user,
            account: order.account,
            book,
            side: order.side,
            ord_type: order.ord_type,
            time_in_force: order.time_in_force,
            price: order.price,
            quantity: order.quantity,
            attributes: *attributes,
            replaced: None,
        }
    }

    /// Describes a live order with its new terms.
    #[inline]
    pub fn of_replace(books: &Books, slot: u32, replace: &ReplaceOrder) -> Self {
        let order = &books.orders[slot];
        let ladder = books.ladder(slot);
        let mut entry = Self {
            session: order.session,
            user: books.owners.user(order.owner),
            account: order.account,
            book: book_of(ladder),
            side: side_of(ladder),
            ord_type: OrdType::Limit,
            time_in_force: TimeInForce::GoodTillCancel,
            price: Some(replace.price),
            quantity: replace.quantity,
            attributes: Attributes::NONE,
            replaced: Some(slot),
        };
        if order.is_special() {
            entry.copy_attributes(&books.specials[order.special()]);
        }
        entry
    }

    fn copy_attributes(&mut self, special: &SpecialOrderState) {
        self.ord_type = special.ord_type;
        self.time_in_force = special.time_in_force;
        self.attributes = special.attributes();
        if self.ord_type == OrdType::Stop {
            // A stop order has no limit price, so the replace sets its stop price.
            self.attributes.stop_price = std::mem::take(&mut self.price).into();
        }
    }
}

impl Engine {
    /// Returns true if any control applies to orders in this book; `is_continuous` is true in continuous trading.
    /// Usually no control applies, so no [`OrderEntry`] has to be built.
    #[inline]
    pub(super) fn has_controls(&self, book: u32, is_continuous: bool) -> bool {
        self.logic_version >= VENUE_CONTROLS
            && (!is_continuous
                || self.instrument_rules.may_have_rules(book)
                || self.risk.is_active()
                || self.customers.has_restricted()
                || self.statuses.restricted_count() != 0)
    }

    #[cold]
    pub(super) fn check_controls(&mut self, entry: &OrderEntry) -> CommandResult {
        self.check_user_status(entry.user)?;
        self.check_listed(entry.book)?;
        self.check_phase(entry)?;
        self.check_instrument_rules(entry)?;
        self.check_risk(entry)
    }

    /// Updates the risk counters and the holds after the taker has become live in `slot`.
    #[inline(always)]
    pub(super) fn on_order_added(&mut self, slot: u32, taker: &Taker) {
        if self.risk.is_active() {
            self.count_added(slot);
        }
        if taker.is_funded {
            self.funds.on_added(slot, taker.ladder, taker.leaves);
        }
    }

    #[cold]
    fn count_added(&mut self, slot: u32) {
        self.risk.on_added(self.books.exposure(slot));
    }

    /// Updates the risk counters and the holds before the order in `slot` stops being live to become the taker.
    #[inline(always)]
    pub(super) fn on_order_removed(&mut self, slot: u32, ladder: u32) {
        if self.risk.is_active() {
            self.risk.on_removed(self.books.exposure(slot));
        }
        if self.funds.is_funded(book_of(ladder)) {
            self.funds.make_taker(slot, ladder, 0);
        }
    }

    /// Updates the risk counters and the holds before the leaves of the order in `slot` change.
    #[inline(always)]
    pub(super) fn on_order_changed(&mut self, slot: u32, ladder: u32, leaves: i64) {
        if self.risk.is_active() {
            self.risk.on_changed(self.books.exposure(slot), leaves);
        }
        if self.funds.is_funded(book_of(ladder)) {
            self.funds.on_changed(slot, ladder, leaves);
        }
    }
}
