//! Builds public messages from the engine's events. Once started, it never reads the engine's books, so the two can be
//! checked against each other.
//!
//! Order changes are published one by one; level and statistics changes once per command. An incoming order is
//! published only after it has finished trading, which `Builder::publish_remainder` infers from the events that follow.

use crate::book::lookahead::{GROUP, Hint};
use crate::book::{Book, BookError, Level, RestingOrder};
use crate::days::TradingDays;
use crate::hidden::{HiddenState, Stop};
use crate::history::PriceHistory;
use crate::incoming::IncomingOrder;
use crate::limits::{INDICATION_INTERVAL_MAX_NS, INDICATION_NS_PER_ORDER};
use crate::listing::Listing;
use crate::message::{
    AUCTION, END_OF_EVENT, EventPosition, Indication, Message, OptionalSide, Side, Statistics, TradingPhase,
};
use engine::RecentTrade;
use engine::command::{OrdType, TradeKind};
use engine::event::{Accepted, AcceptedExtended, Event, Fill, InstrumentDefined, Replaced, TradeBusted, Uncrossed};
use messages::{
    amend_instrument_codec, delist_instrument_codec, set_instrument_rules_codec, set_instrument_rules_extended_codec,
};
use std::collections::BTreeMap;

/// The commands that retire an instrument id.
const RETIREMENTS: [u16; 2] = [amend_instrument_codec::SBE_TEMPLATE_ID, delist_instrument_codec::SBE_TEMPLATE_ID];
const RULE_CHANGES: [u16; 2] =
    [set_instrument_rules_codec::SBE_TEMPLATE_ID, set_instrument_rules_extended_codec::SBE_TEMPLATE_ID];

/// The first logic version under which a bust also corrects the day's prices. Older logs replay unchanged.
pub(crate) const BUSTS_CORRECT_PRICES: u32 = 7;

/// An event that contradicts earlier ones, which means a bug in the engine or in the builder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InconsistentEvent {
    /// The seq of the command.
    pub seq: u64,
    /// The index of the event.
    pub index: u32,
    /// The inconsistency.
    pub error: BookError,
}

/// Throttling state of an auction's indication.
#[derive(Debug)]
pub(crate) struct Auction {
    /// True if the indication may have changed since it was last computed.
    pub(crate) changed: bool,
    /// Earliest time at which to compute it again.
    pub(crate) due_ns: i64,
}

/// Builds public messages from the engine's events.
#[derive(Debug, Default)]
pub struct Builder {
    pub(crate) book: Book,
    pub(crate) hidden: HiddenState,
    incoming: Option<IncomingOrder>,
    /// An iceberg whose slice was fully traded, until its refresh is published.
    pub(crate) refreshing: Option<RestingOrder>,
    /// Instruments whose statistics the command has changed.
    changed_statistics: Vec<u32>,
    pub(crate) days: TradingDays,
    /// Bars and bustable trades. The bars' message numbers are 0, because only the packetizer knows them.
    pub(crate) history: PriceHistory,
    /// True below the logic version [`BUSTS_CORRECT_PRICES`].
    keeps_busted_prices: bool,
    pub(crate) last_trade_id: u64,
    /// Instruments in a phase other than `Continuous` or `Closed`.
    pub(crate) auctions: BTreeMap<u32, Auction>,
    /// Timestamp of the last frame.
    pub(crate) now_ns: i64,
    pub(crate) position: EventPosition,
    messages: Vec<(EventPosition, Message)>,
}

impl Builder {
    /// The number of events for one call of [`Builder::prefetch`].
    pub const PREFETCH_EVENTS: usize = GROUP;

    /// Prefetches for the events of the next frames.
    pub fn prefetch(&self, events: &[Event]) {
        self.book.prefetch(events.iter().filter_map(Hint::of_event));
    }

    /// Returns the public books.
    pub fn book(&self) -> &Book {
        &self.book
    }

    /// Returns the bars and the bustable trades.
    pub fn history(&self) -> &PriceHistory {
        &self.history
    }

    /// Sets the logic version of the next frames, by default the latest.
    #[inline]
    pub fn set_logic_version(&mut self, version: u32) {
        self.keeps_busted_prices = version < BUSTS_CORRECT_PRICES;
    }

    /// Lets instruments that are listed later start with these statistics, as in a log that begins during the day.
    pub fn carry_over(&mut self, statistics: &[(u32, Statistics)]) {
        self.days.settled.extend(statistics.iter().copied());
    }

    /// Begins a new trading day for every instrument that is not closed, as if it had closed and opened again.
    pub fn begin_days(&mut self) {
        for instrument in Vec::from_iter(self.book.listings().iter().map(|listing| listing.instrument)) {
            if self.days.closed.insert(instrument) {
                self.begin_day(instrument);
            }
        }
    }

    /// Returns the position of the last event processed.
    pub fn position(&self) -> EventPosition {
        self.position
    }

    /// Returns false if the instrument is in an auction whose published indication may be stale.
    pub fn is_indication_current(&self, instrument: u32) -> bool {
        self.auctions.get(&instrument).is_none_or(|auction| !auction.changed)
    }

    /// Returns the public messages for the events of frame `seq`.
    pub fn on_frame(
        &mut self,
        seq: u64,
        time_ns: i64,
        events: &[Event],
    ) -> Result<&[(EventPosition, Message)], InconsistentEvent> {
        self.messages.clear();
        self.now_ns = time_ns;
        for (index, event) in (0..).zip(events) {
            self.position = EventPosition { seq, time_ns, index, instrument: 0, flags: 0 };
            self.on_event(event).map_err(|error| InconsistentEvent { seq, index, error })?;
        }
        if !events.is_empty() {
            self.publish_remainder().map_err(|error| InconsistentEvent { seq, index: self.position.index, error })?;
            self.finish_command();
        }
        Ok(&self.messages)
    }

    /// Returns updated auction indications at the end of a journal block. `indication` computes one for an instrument.
    /// That scans orders, so it is throttled in proportion to the book size, and changes in between are conflated.
    pub fn on_block_end(&mut self, indication: impl Fn(u32) -> Option<Indication>) -> &[(EventPosition, Message)] {
        self.messages.clear();
        let now_ns = self.now_ns;
        let pause_ns = (self.book.orders_shown() as i64 * INDICATION_NS_PER_ORDER).min(INDICATION_INTERVAL_MAX_NS);
        let is_due = |auction: &Auction| auction.changed && auction.due_ns <= now_ns;
        for (&instrument, auction) in self.auctions.iter_mut().filter(|(_, auction)| is_due(auction)) {
            *auction = Auction { changed: false, due_ns: now_ns.saturating_add(pause_ns) };
            let result = indication(instrument);
            let listing = self.book.listing_mut(instrument).expect("an auction's instrument is listed");
            if std::mem::replace(&mut listing.indication, result) != result {
                let position = EventPosition { instrument, flags: END_OF_EVENT, ..self.position };
                self.messages.push((position, Message::Indicative(result)));
            }
        }
        &self.messages
    }

    #[inline]
    fn on_event(&mut self, event: &Event) -> Result<(), BookError> {
        match event {
            Event::Accepted(order) => self.on_accepted(order),
            Event::AcceptedExtended(order) => self.on_accepted_extended(order),
            Event::Filled(fill) => self.on_filled(fill),
            Event::Reduced(order) => self.on_reduced(order.order_id, order.leaves),
            Event::Cancelled(order) => self.on_cancelled(order.order_id),
            Event::Replaced(order) => self.on_replaced(order),
            Event::InstrumentDefined(defined) => self.on_instrument_defined(defined),
            Event::Triggered(order) => self.on_triggered(order.order_id),
            Event::Refreshed(order) => self.on_refreshed(order.order_id, order.shown),
            Event::PhaseChanged(change) => self.on_phase_changed(change.instrument, change.phase),
            Event::Uncrossed(result) => self.on_uncrossed(result),
            Event::TradeBusted(trade) => self.on_trade_busted(trade),
            Event::Administered(ack) if RETIREMENTS.contains(&ack.template) => self.book.retire(ack.id),
            Event::Administered(ack) => {
                // An auction's price may depend on the reference price, which is one of the rules.
                if RULE_CHANGES.contains(&ack.template) {
                    self.invalidate_indication(ack.id);
                }
                Ok(())
            }
            Event::Rejected(_) | Event::MassCancelled(_) => Ok(()),
        }
    }

    fn on_accepted(&mut self, order: &Accepted) -> Result<(), BookError> {
        self.publish_remainder()?;
        self.incoming = Some(IncomingOrder {
            order_id: order.order_id,
            instrument: order.instrument,
            side: order.side,
            price: order.price,
            leaves: order.quantity,
            display: None,
            is_shown: false,
        });
        Ok(())
    }

    fn on_accepted_extended(&mut self, order: &AcceptedExtended) -> Result<(), BookError> {
        self.publish_remainder()?;
        let (price, display) = (order.price.get(), order.attributes.display_quantity.get());
        let AcceptedExtended { order_id, instrument, side, quantity: leaves, .. } = *order;
        if matches!(order.ord_type, OrdType::Stop | OrdType::StopLimit) {
            self.hidden.stops.insert(order_id, Stop { instrument, side, price, leaves, display });
        } else {
            self.incoming = Some(IncomingOrder { order_id, instrument, side, price, leaves, display, is_shown: false });
        }
        Ok(())
    }

    fn on_triggered(&mut self, order_id: u64) -> Result<(), BookError> {
        self.publish_remainder()?;
        let Stop { instrument, side, price, leaves, display } =
            self.hidden.stops.remove(&order_id).ok_or(BookError::Order)?;
        self.incoming = Some(IncomingOrder { order_id, instrument, side, price, leaves, display, is_shown: false });
        Ok(())
    }

    fn on_filled(&mut self, fill: &Fill) -> Result<(), BookError> {
        let Fill { trade_id, price, quantity, auction: is_auction, .. } = *fill;
        self.last_trade_id = trade_id;
        let aggressor = match (is_auction, fill.taker_side) {
            (true, _) => OptionalSide::Both,
            (false, Side::Sell) => OptionalSide::Sell,
            (false, _) => OptionalSide::Buy,
        };
        if !is_auction && !fill.is_reported() {
            let order = self.incoming.as_mut().filter(|order| order.order_id == fill.taker.order_id);
            let order = order.ok_or(BookError::Order)?;
            order.leaves = fill.taker.leaves;
            // A replaced order is still in the public book at its old price. It is removed before it trades.
            if std::mem::take(&mut order.is_shown) {
                let (instrument, order_id) = (order.instrument, order.order_id);
                self.publish(instrument, Message::OrderDeleted { order_id })?;
            }
        }
        let has_auction_flag = if fill.is_reported() { fill.kind == TradeKind::Auction } else { is_auction };
        self.position.flags = if has_auction_flag { AUCTION } else { 0 };
        self.publish(fill.instrument, Message::Traded { trade_id, price, quantity, aggressor })?;
        for party in [&fill.taker, &fill.maker] {
            if !fill.is_reported() && (is_auction || party.order_id == fill.maker.order_id) {
                self.publish_execution(party.order_id, trade_id, quantity, party.leaves, is_auction)?;
            }
        }
        self.position.flags = 0;
        self.change_statistics(fill.instrument, |day| day.count(price, quantity));
        let trade = RecentTrade { id: trade_id, price, quantity, instrument: fill.instrument, is_busted: false };
        if let Some(settled) = self.history.add(0, self.now_ns, trade) {
            self.days.settle(&settled);
        }
        Ok(())
    }

    /// Publishes the execution of a resting order. In an auction an iceberg trades with its reserve and keeps its
    /// position, and is refreshed after the last fill.
    fn publish_execution(
        &mut self,
        id: u64,
        trade_id: u64,
        quantity: i64,
        leaves: i64,
        is_auction: bool,
    ) -> Result<(), BookError> {
        let resting = self.book.order(id).ok_or(BookError::Order)?;
        let shown = match (self.hidden.is_iceberg(id), is_auction) {
            (false, _) => leaves,
            (true, true) => resting.shown.min(leaves),
            (true, false) => resting.shown - quantity,
        };
        self.publish(resting.instrument, Message::OrderExecuted { order_id: id, trade_id, quantity, shown })?;
        if leaves == 0 {
            self.hidden.forget(id);
        } else if shown == 0 {
            self.refreshing = Some(resting);
        }
        Ok(())
    }

    fn on_refreshed(&mut self, order_id: u64, shown: i64) -> Result<(), BookError> {
        if let Some(RestingOrder { instrument, price, side, .. }) =
            self.refreshing.take_if(|order| order.order_id == order_id)
        {
            return self
                .publish(instrument, Message::OrderRefreshed { order_id, price, shown, side, priority_kept: false });
        }
        let resting = self.book.order(order_id).ok_or(BookError::Order)?;
        let RestingOrder { instrument, price, side, .. } = resting;
        if shown != resting.shown {
            self.publish(instrument, Message::OrderRefreshed { order_id, price, shown, side, priority_kept: true })?;
        }
        Ok(())
    }

    fn on_phase_changed(&mut self, instrument: u32, phase: TradingPhase) -> Result<(), BookError> {
        self.publish_remainder()?;
        if phase == TradingPhase::Closed {
            self.days.closed.insert(instrument);
        } else {
            self.begin_day(instrument);
        }
        if matches!(phase, TradingPhase::Continuous | TradingPhase::Closed) {
            self.auctions.remove(&instrument);
        } else {
            self.auctions.entry(instrument).or_insert(Auction { changed: true, due_ns: self.now_ns });
        }
        self.position.flags = self.book.listing(instrument).map_or(0, Listing::flags);
        self.publish(instrument, Message::MarketPhase { phase })?;
        self.position.flags = 0;
        Ok(())
    }

    /// Starts a new trading day if the instrument was closed.
    fn begin_day(&mut self, instrument: u32) {
        if self.days.begin(instrument, self.last_trade_id) {
            self.change_statistics(instrument, Statistics::begin_day);
        }
    }

    fn on_uncrossed(&mut self, result: &Uncrossed) -> Result<(), BookError> {
        self.publish_remainder()?;
        let Uncrossed { instrument, price, volume, .. } = *result;
        self.begin_day(instrument);
        self.publish(instrument, Message::AuctionResult { price, volume })
    }

    fn on_trade_busted(&mut self, trade: &TradeBusted) -> Result<(), BookError> {
        let TradeBusted { trade_id, instrument, price, quantity, .. } = *trade;
        self.publish(instrument, Message::TradeBroken { trade_id, price, quantity })?;
        let is_in_history = self.history.bust(0, trade_id);
        if is_in_history && !self.keeps_busted_prices {
            let corrected = self.days.statistics(instrument, self.history.trades(instrument));
            if self.book.listing(instrument).is_some_and(|listing| listing.statistics != corrected) {
                self.change_statistics(instrument, |day| *day = corrected);
            }
        } else if self.days.is_today(instrument, trade_id) {
            if !is_in_history {
                // The trade precedes a snapshot of format 1, all of whose trades count as settled.
                self.days.settled.entry(instrument).or_default().break_trade(quantity);
            }
            self.change_statistics(instrument, |day| day.break_trade(quantity));
        }
        Ok(())
    }

    fn on_reduced(&mut self, order_id: u64, leaves: i64) -> Result<(), BookError> {
        if let Some(order) = self.incoming.as_mut().filter(|order| order.order_id == order_id) {
            order.leaves = leaves;
        } else if let Some(stop) = self.hidden.stops.get_mut(&order_id) {
            stop.leaves = leaves;
        } else {
            let resting = self.book.order(order_id).ok_or(BookError::Order)?;
            let shown = self.hidden.shown_after_reduce(order_id, resting.shown, leaves);
            self.invalidate_indication(resting.instrument);
            if shown != resting.shown {
                self.publish(resting.instrument, Message::OrderReduced { order_id, shown })?;
            }
        }
        Ok(())
    }

    fn on_cancelled(&mut self, order_id: u64) -> Result<(), BookError> {
        if self.hidden.stops.remove(&order_id).is_some() {
            return Ok(());
        }
        self.hidden.forget(order_id);
        if let Some(order) = self.incoming.take_if(|order| order.order_id == order_id)
            && !order.is_shown
        {
            return Ok(());
        }
        if self.refreshing.take_if(|order| order.order_id == order_id).is_some() {
            return Ok(());
        }
        let resting = self.book.order(order_id).ok_or(BookError::Order)?;
        self.publish(resting.instrument, Message::OrderDeleted { order_id })
    }

    fn on_replaced(&mut self, order: &Replaced) -> Result<(), BookError> {
        self.publish_remainder()?;
        let Replaced { order_id, price, leaves, .. } = *order;
        if let Some(stop) = self.hidden.stops.get_mut(&order_id) {
            stop.price = stop.price.map(|_| price);
            stop.leaves = leaves;
            return Ok(());
        }
        let resting = self.book.order(order_id).ok_or(BookError::Order)?;
        let RestingOrder { instrument, side, .. } = resting;
        if order.priority_kept {
            let shown = self.hidden.shown_after_reduce(order_id, resting.shown, leaves);
            self.invalidate_indication(instrument);
            if shown != resting.shown {
                self.publish(instrument, Message::OrderReplaced { order_id, price, shown, priority_kept: true })?;
            }
            return Ok(());
        }
        let display = self.hidden.icebergs.get(&order_id).copied();
        let price = Some(price);
        self.incoming = Some(IncomingOrder { order_id, instrument, side, price, leaves, display, is_shown: true });
        Ok(())
    }

    fn on_instrument_defined(&mut self, defined: &InstrumentDefined) -> Result<(), BookError> {
        let terms = defined.instrument;
        if self.book.listing(terms.id).is_some() {
            return Ok(()); // an identical redefinition
        }
        let (symbol, tick_size, lot_size) = (terms.symbol, terms.tick_size, terms.lot_size);
        self.publish(terms.id, Message::InstrumentListed { symbol, tick_size, lot_size })?;
        if let Some(&carried) = self.days.settled.get(&terms.id) {
            self.change_statistics(terms.id, |day| *day = carried);
        }
        match &self.messages[..] {
            [.., (previous, _), (listed, _)] => self.book.link_amended(previous, listed),
            _ => Ok(()),
        }
    }

    /// Publishes the remainder of the incoming order, if it can rest, once it has finished trading.
    fn publish_remainder(&mut self) -> Result<(), BookError> {
        let Some(IncomingOrder { order_id, instrument, side, price, leaves, display, is_shown }) = self.incoming.take()
        else {
            return Ok(());
        };
        let Some(price) = price.filter(|_| leaves > 0) else {
            self.hidden.forget(order_id);
            return Ok(());
        };
        let shown = HiddenState::shown_on_join(display, leaves);
        if let Some(display) = display {
            self.hidden.icebergs.insert(order_id, display);
        }
        let message = if is_shown {
            Message::OrderReplaced { order_id, price, shown, priority_kept: false }
        } else {
            Message::OrderAdded { order_id, price, shown, side }
        };
        self.publish(instrument, message)
    }

    fn change_statistics(&mut self, instrument: u32, change: impl FnOnce(&mut Statistics)) {
        if let Some(listing) = self.book.listing_mut(instrument) {
            change(&mut listing.statistics);
            if !self.changed_statistics.contains(&instrument) {
                self.changed_statistics.push(instrument);
            }
        }
    }

    #[inline]
    fn publish(&mut self, instrument: u32, message: Message) -> Result<(), BookError> {
        let position = EventPosition { instrument, ..self.position };
        self.book.apply(&position, &message)?;
        self.messages.push((position, message));
        self.invalidate_indication(instrument);
        Ok(())
    }

    /// Marks an auction's indication as stale. Hidden quantity can change it too.
    #[inline]
    fn invalidate_indication(&mut self, instrument: u32) {
        if let Some(auction) = self.auctions.get_mut(&instrument) {
            auction.changed = true;
        }
    }

    /// Publishes the changed levels and statistics at the end of a command.
    fn finish_command(&mut self) {
        let (messages, position) = (&mut self.messages, self.position);
        self.book.flush_levels(|instrument, side, Level { price, quantity, orders }| {
            messages.push((
                EventPosition { instrument, ..position },
                Message::LevelChanged { price, quantity, orders, side },
            ));
        });
        for instrument in self.changed_statistics.drain(..) {
            let statistics = self.book.listing(instrument).map(|listing| listing.statistics).unwrap_or_default();
            messages.push((EventPosition { instrument, ..position }, Message::Statistics(statistics)));
        }
        if let Some((position, _)) = messages.last_mut() {
            position.flags |= END_OF_EVENT;
        }
    }
}
