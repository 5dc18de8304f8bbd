//! Amending and delisting instruments.
//!
//! The terms of an id never change, because every stored price and every order in flight is expressed in its ticks and
//! lots. An amendment therefore retires the id and continues under a new one. A retired book is closed permanently.

use super::{CommandResult, check};
use crate::book::ladder::ladder_of;
use crate::collections::NONE;
use crate::engine::Engine;
use crate::limits::{PRICE_MAX_TICKS, QUANTITY_MAX_LOTS};
use crate::protocol::command::{
    AmendInstrument, DelistInstrument, Instrument, Optional, OrderMinimums, SchedulePhase, SetInstrumentRules, Side,
};
use crate::protocol::event::{CancelReason, Event, InstrumentDefined, PhaseChanged, RejectReason};
use crate::venue::instrument_rules::NO_RULES;
use crate::venue::life_cycles::{ListingStatus, Revision, convert_maximum};
use crate::venue::phases::PhaseState;
use crate::venue::tasks::Task;
use messages::{amend_instrument_codec, delist_instrument_codec};

impl Engine {
    /// Returns the status of an instrument id.
    pub fn listing_status(&self, instrument: u32) -> Option<ListingStatus> {
        self.books.find(instrument).map(|book| self.life_cycles.status(book))
    }

    /// Returns the last price that an amended instrument passed on to its successor, in the successor's ticks.
    pub fn carried_price(&self, instrument: u32) -> Option<i64> {
        let book = self.books.find(instrument)?;
        let ListingStatus::Amended { successor } = self.life_cycles.status(book) else { return None };
        let books = [book, self.books.find(successor)?].map(|book| (book, self.books.terms(book)));
        let revisions = Revision::of_books(&books)?;
        Some(nearest_price(self.trades.last_price(book)?, &revisions[0], &revisions[1]))
    }

    /// Returns the book of an instrument, unless its id is unknown or retired.
    pub(crate) fn listed_book(&self, instrument: u32) -> Result<u32, RejectReason> {
        let book = self.books.find(instrument).ok_or(RejectReason::UnknownInstrument)?;
        self.check_listed(book).map(|()| book)
    }

    pub(crate) fn check_listed(&self, book: u32) -> CommandResult {
        match self.life_cycles.status(book) {
            ListingStatus::Listed => Ok(()),
            ListingStatus::Delisted => Err(RejectReason::InstrumentDelisted),
            ListingStatus::Amended { .. } => Err(RejectReason::InstrumentAmended),
        }
    }

    /// Returns the lowest listed instrument id that is at least `id`.
    pub(super) fn next_listed(&self, id: u32) -> Option<u32> {
        std::iter::successors(self.books.next_instrument(id), |id| self.books.next_instrument(id + 1))
            .find(|id| self.listed_book(*id).is_ok())
    }

    pub(crate) fn delist_instrument(
        &mut self,
        session: u32,
        delist: &DelistInstrument,
        events: &mut Vec<Event>,
    ) -> CommandResult {
        let book = self.listed_book(delist.instrument)?;
        self.administered(session, delist_instrument_codec::SBE_TEMPLATE_ID, delist.instrument, events);
        self.retire(session, book, None, events);
        Ok(())
    }

    pub(crate) fn amend_instrument(
        &mut self,
        session: u32,
        amend: &AmendInstrument,
        events: &mut Vec<Event>,
    ) -> CommandResult {
        let (book, terms) = (self.listed_book(amend.instrument)?, amend.successor);
        check::instrument(&terms)?;
        if self.books.find(terms.id).is_some() {
            return Err(RejectReason::InstrumentExists);
        }
        if self.books.with_symbol(terms.symbol).any(|other| other != amend.instrument) {
            return Err(RejectReason::DuplicateSymbol);
        }
        let new_book = self.books.count() as u32;
        let revisions = self.revisions_with(book, new_book, &terms).ok_or(RejectReason::InvalidAmendment)?;
        let (old, new) = (revisions[revisions.len() - 2], revisions[revisions.len() - 1]);
        let rules = convert_rules(self.instrument_rules.of(book).unwrap_or(&NO_RULES), &old, &new);
        let minimums = convert_minimums(self.instrument_rules.minimums(book), &old, &new);
        if !check::are_rules_valid(&rules, minimums) {
            return Err(RejectReason::InvalidRules);
        }
        let funded = self.funds.markets.get(book).map(|market| market.definition(terms));
        let market = funded.map(|funded| self.funds.new_market(&funded)).transpose()?;

        self.books.open(terms);
        if let Some(market) = market {
            self.funds.set_market(new_book, market);
        }
        self.life_cycles.set_revisions(new_book, revisions);
        if rules != NO_RULES || minimums != OrderMinimums::NONE {
            self.instrument_rules.set(new_book, &SetInstrumentRules { instrument: terms.id, ..rules }, minimums);
        }
        if let Some(price) = self.trades.last_price(book) {
            self.trades.set_last_price(new_book, nearest_price(price, &old, &new));
        }
        self.phases.set(new_book, self.phases.state(book));
        for timer in Vec::from(self.schedule.of(amend.instrument)) {
            let (time_ns, interval_ns, phase) = (timer.time_ns, timer.interval_ns, timer.phase);
            self.schedule.add(&SchedulePhase { instrument: terms.id, time_ns, interval_ns, phase });
        }
        self.administered(session, amend_instrument_codec::SBE_TEMPLATE_ID, amend.instrument, events);
        self.retire(session, book, Some(terms.id), events);
        self.announce(session, new_book, events);
        Ok(())
    }

    /// Returns an instrument's revisions with `new_book` appended, or `None` if that amendment is invalid.
    pub(crate) fn revisions_with(&self, book: u32, new_book: u32, terms: &Instrument) -> Option<Vec<Revision>> {
        let earlier =
            self.life_cycles.revisions(book).iter().map(|revision| revision.book).filter(|each| *each != book);
        let books = earlier.chain([book]).map(|book| (book, self.books.terms(book))).chain([(new_book, terms)]);
        Revision::of_books(&Vec::from_iter(books)).filter(|_| terms.id > self.books.terms(book).id)
    }

    /// Closes a book without an uncross, and starts cancelling its orders.
    fn retire(&mut self, session: u32, book: u32, successor: Option<u32>, events: &mut Vec<Event>) {
        let instrument = self.books.terms(book).id;
        self.mark_retired(book, successor);
        self.phases.set(book, PhaseState::RETIRED);
        self.schedule.clear(instrument);
        self.calendars.replace_instrument(instrument, successor);
        self.funds.replace_instrument(instrument, successor);
        self.tasks.replace_instrument(instrument, successor);
        self.announce(session, book, events);
        if self.first_order(book).is_some() {
            self.tasks.begin(Task::ClearBook { book });
        }
    }

    pub(crate) fn mark_retired(&mut self, book: u32, successor: Option<u32>) {
        let status = successor.map_or(ListingStatus::Delisted, |successor| ListingStatus::Amended { successor });
        self.life_cycles.retire(book, status);
        self.books.release_symbol(book);
    }

    /// Emits a book's definition and phase. The event log stores the status with each definition.
    fn announce(&mut self, session: u32, book: u32, events: &mut Vec<Event>) {
        let (instrument, phase) = (*self.books.terms(book), self.phases.of(book));
        self.sink(events).emit(Event::InstrumentDefined(InstrumentDefined { instrument, session }));
        self.sink(events).emit(Event::PhaseChanged(PhaseChanged { instrument: instrument.id, phase, session }));
    }

    /// Cancels a retired book's orders within the frame's step budget. Returns true if none is left.
    pub(super) fn clear_book(&mut self, book: u32, events: &mut Vec<Event>) -> bool {
        let is_delisted = self.life_cycles.status(book) == ListingStatus::Delisted;
        let reason = if is_delisted { CancelReason::InstrumentDelisted } else { CancelReason::InstrumentAmended };
        while let Some(slot) = self.first_order(book) {
            if self.tasks.is_budget_spent() {
                return false;
            }
            self.tasks.step();
            self.cancel_live(slot, reason, events);
        }
        true
    }

    /// Returns the slot of the next order to cancel: bids, then offers, buy stops and sell stops, each by priority.
    pub(super) fn first_order(&self, book: u32) -> Option<u32> {
        let ladders = [Side::Buy, Side::Sell].map(|side| ladder_of(book, side));
        let level = ladders.into_iter().map(|ladder| self.books.ladders.best(ladder)).find(|level| *level != NONE);
        let first_stop = || ladders.into_iter().find_map(|ladder| self.books.specials.first_stop(ladder));
        level.map(|level| self.books.ladders[level].head).or_else(first_stop)
    }
}

/// Converts rules to new tick and lot sizes. Bounds are rounded inwards, so the result may be invalid.
fn convert_rules(rules: &SetInstrumentRules, old: &Revision, new: &Revision) -> SetInstrumentRules {
    SetInstrumentRules {
        band_low: convert_minimum(rules.band_low, old.tick, new.tick),
        band_high: convert_maximum(rules.band_high, old.tick, new.tick, PRICE_MAX_TICKS),
        collar: convert_maximum(rules.collar, old.tick, new.tick, PRICE_MAX_TICKS),
        reference_price: rules.reference_price.get().map(|ticks| nearest_price(ticks, old, new)).into(),
        order_quantity_max: convert_maximum(rules.order_quantity_max, old.lot, new.lot, QUANTITY_MAX_LOTS),
        order_value_max: convert_maximum(rules.order_value_max, old.value(), new.value(), i64::MAX),
        ..NO_RULES
    }
}

fn convert_minimums(minimums: OrderMinimums, old: &Revision, new: &Revision) -> OrderMinimums {
    OrderMinimums {
        quantity: convert_minimum(minimums.quantity, old.lot, new.lot),
        value: convert_minimum(minimums.value, old.value(), new.value()),
    }
}

/// Converts a lower bound from units of size `old` to those of size `new`, rounding up.
fn convert_minimum(minimum: Optional, old: i128, new: i128) -> Optional {
    minimum.get().map(|count| ((i128::from(count) * old + new - 1) / new).try_into().unwrap_or(i64::MAX)).into()
}

/// Converts a price to the nearest valid one in the new ticks, rounding half up.
fn nearest_price(ticks: i64, old: &Revision, new: &Revision) -> i64 {
    ((2 * i128::from(ticks) * old.tick + new.tick) / (2 * new.tick)).clamp(1, PRICE_MAX_TICKS.into()) as i64
}
