//! The uncross that ends an auction: all executable volume trades at one price.

use crate::book::auction::{self, Uncross};
use crate::book::books::Books;
use crate::book::ladder::{book_of, convert_price_key, ladder_of, opposite};
use crate::book::reporter::Reporter;
use crate::collections::NONE;
use crate::engine::Engine;
use crate::protocol::command::Side;
use crate::protocol::event::{Event, Uncrossed};

impl Engine {
    /// Returns the indicative auction result, or `None` if the book is not crossed or the instrument is unknown. Scans
    /// the crossing levels, and also their orders if that side has special orders.
    pub fn indicative(&self, instrument: u32) -> Option<Uncross> {
        self.uncross_of(self.books.find(instrument)?)
    }

    fn uncross_of(&self, book: u32) -> Option<Uncross> {
        let [bids, asks] = [Side::Buy, Side::Sell].map(|side| self.books.crossing(ladder_of(book, side), self.time_ns));
        auction::uncross(&bids, &asks, self.price_reference(book))
    }

    /// Uncrosses a book if it is crossed. `session` is 0 for a scheduled phase change.
    pub(super) fn uncross(&mut self, session: u32, book: u32, events: &mut Vec<Event>) {
        if !self.books.is_crossed(book) {
            return;
        }
        self.cancel_expired(book, events);
        if let Some(Uncross { price, volume, .. }) = self.uncross_of(book) {
            self.trade_auction(session, book, price, volume, events);
        }
    }

    /// Trades up to `volume_max` lots of a crossed book at a given price.
    pub(super) fn uncross_at(&mut self, session: u32, book: u32, price: i64, volume_max: i64, events: &mut Vec<Event>) {
        if !self.books.is_crossed(book) {
            return;
        }
        self.cancel_expired(book, events);
        let [bids, asks] = [Side::Buy, Side::Sell].map(|side| self.books.crossing(ladder_of(book, side), self.time_ns));
        let demand: i64 = bids.iter().filter(|bid| bid.0 >= price).map(|bid| bid.1).sum();
        let supply: i64 = asks.iter().filter(|ask| ask.0 <= price).map(|ask| ask.1).sum();
        if let volume @ 1.. = volume_max.min(demand).min(supply) {
            self.trade_auction(session, book, price, volume, events);
        }
    }

    fn trade_auction(&mut self, session: u32, book: u32, price: i64, volume: i64, events: &mut Vec<Event>) {
        let instrument = self.books.terms(book).id;
        self.sink(events).emit(Event::Uncrossed(Uncrossed { instrument, price, volume, session }));
        let (books, mut reporter) = self.books_and_reporter(events);
        books.trade_at(book, price, volume, &mut reporter);
        self.trades.set_last_price(book, price);
    }
}

impl Books {
    /// Returns true if the best bid is at or above the best ask.
    pub(crate) fn is_crossed(&self, book: u32) -> bool {
        let [bid, ask] = [Side::Buy, Side::Sell].map(|side| self.ladders.best(ladder_of(book, side)));
        bid != NONE && ask != NONE && self.ladders.price(bid) >= self.ladders.price(ask)
    }

    /// Returns the levels of one side of a crossed book that cross the other side, best first.
    fn crossing_levels(&self, ladder: u32) -> impl Iterator<Item = u32> {
        let ladders = &self.ladders;
        let limit = convert_price_key(ladder, ladders.price(ladders.best(opposite(ladder))) as u64);
        let levels = std::iter::successors(non_null(ladders.best(ladder)), |&level| non_null(ladders.next(level)));
        levels.take_while(move |&level| ladders[level].key() <= limit)
    }

    /// Returns a level's orders in priority order.
    fn orders_at(&self, level: u32) -> impl Iterator<Item = u32> {
        std::iter::successors(non_null(self.ladders[level].head), |&slot| non_null(self.orders[slot].next))
    }

    /// Returns a crossed book's expired orders at crossing prices.
    pub(super) fn expired_crossing(&self, book: u32, now_ns: i64) -> Vec<u32> {
        let ladders = [Side::Buy, Side::Sell].map(|side| ladder_of(book, side));
        let with_specials = ladders.into_iter().filter(|&ladder| self.specials.has_resting(ladder));
        let orders =
            with_specials.flat_map(|ladder| self.crossing_levels(ladder)).flat_map(|level| self.orders_at(level));
        orders.filter(|&slot| self.is_expired(slot, now_ns)).collect()
    }

    /// Returns one side's crossing `(price, quantity)` levels, best first, with iceberg reserves and without expired
    /// orders.
    fn crossing(&self, ladder: u32, now_ns: i64) -> Vec<(i64, i64)> {
        if !self.is_crossed(book_of(ladder)) {
            return Vec::new();
        }
        let all_plain = !self.specials.has_resting(ladder);
        let quantity = |level: u32| {
            if all_plain {
                return self.ladders[level].quantity;
            }
            let unexpired = self.orders_at(level).filter(|&slot| !self.is_expired(slot, now_ns));
            unexpired.map(|slot| self.orders[slot].leaves).sum()
        };
        self.crossing_levels(ladder)
            .map(|level| (self.ladders.price(level), quantity(level)))
            .filter(|&(_, quantity)| quantity > 0)
            .collect()
    }

    /// Executes `volume` at `price`, pairing buys and sells in priority order. Icebergs trade with their full leaves.
    fn trade_at(&mut self, book: u32, price: i64, mut volume: i64, reporter: &mut Reporter) {
        let [buys, sells] = [Side::Buy, Side::Sell].map(|side| ladder_of(book, side));
        while volume > 0 {
            let [buy, sell] = [buys, sells].map(|ladder| self.ladders[self.ladders.best(ladder)].head);
            let quantity = self.orders[buy].leaves.min(self.orders[sell].leaves).min(volume);
            let instrument = self.ladders.instrument(buys);
            let mut taker = self.taker_for(buy, buys, reporter.funds.is_funded(book));
            let mut fill = taker.fill(&mut self.orders[sell], price, quantity, instrument);
            fill.auction = true;
            if taker.is_funded {
                reporter.funds.make_taker(buy, buys, taker.leaves);
            }
            reporter.filled(fill, &taker, sell);
            let order = &mut self.orders[buy];
            order.leaves -= quantity;
            order.fill(quantity);
            volume -= quantity;
            for slot in [buy, sell] {
                self.update_filled(slot, quantity, volume == 0, reporter);
            }
        }
    }

    /// Updates the book after an auction fill: removes a filled order, and after the last fill refreshes the displayed
    /// quantity of a partly filled one.
    fn update_filled(&mut self, slot: u32, quantity: i64, is_last: bool, reporter: &mut Reporter) {
        let order = &self.orders[slot];
        let (level, leaves, special) = (order.level, order.leaves, order.special());
        if special == 0 {
            self.ladders[level].quantity -= quantity;
        }
        if leaves == 0 {
            self.remove(slot);
        } else if is_last && special != 0 {
            let record = &mut self.specials[special];
            let previous_shown = std::mem::replace(&mut record.shown, record.display_quantity.min(leaves));
            let (shown, is_iceberg) = (record.shown, record.is_iceberg());
            self.ladders[level].quantity += shown - previous_shown;
            if is_iceberg && shown != previous_shown {
                reporter.refreshed(&self.orders[slot], shown, self.instrument(slot));
            }
        }
    }
}

fn non_null(slot: u32) -> Option<u32> {
    (slot != NONE).then_some(slot)
}
