//! Starts a builder in the middle of a log, from the engine's state instead of its events.

use crate::book::BookError;
use crate::builder::{Auction, BUSTS_CORRECT_PRICES, Builder};
use crate::hidden::Stop;
use crate::history::PriceHistory;
use crate::listing::Predecessor;
use crate::message::{EventPosition, Message, Side, Statistics, TradingPhase};
use engine::command::Instrument;
use engine::{Engine, ListingStatus};
use std::collections::{BTreeMap, BTreeSet};

/// Returns the new ids of amended instruments whose last price is still the one carried over from the old id. That
/// price is not public. An instrument whose last trade was at exactly the carried price also counts as untraded.
fn untraded_successors(engine: &Engine) -> BTreeSet<u32> {
    let untraded = |terms: &Instrument| match engine.listing_status(terms.id)? {
        ListingStatus::Amended { successor } => {
            (engine.carried_price(terms.id) == engine.last_price(successor)).then_some(successor)
        }
        _ => None,
    };
    engine.instruments().filter_map(untraded).collect()
}

impl Builder {
    /// Creates a builder that continues after frame `seq`, with the books and phases of `engine`. The engine knows
    /// neither the times of its trades nor their days, so bars and statistics start empty, except for the last price.
    pub fn from_engine(engine: &Engine, seq: u64, time_ns: i64) -> Result<Self, BookError> {
        let mut builder = Self::default();
        builder.position = EventPosition { seq, time_ns, ..EventPosition::default() };
        (builder.now_ns, builder.last_trade_id) = (time_ns, engine.last_trade_id());
        let trades = engine.recent_trades();
        let mut last_prices = BTreeMap::new();
        for trade in &trades {
            let last = last_prices.entry(trade.instrument).or_insert(None);
            if !trade.is_busted || engine.logic_version() < BUSTS_CORRECT_PRICES {
                *last = Some(trade.price);
            }
        }
        builder.history = PriceHistory::without_bars(trades);
        let untraded = untraded_successors(engine);
        for terms in engine.instruments() {
            let earlier = engine.last_price(terms.id).filter(|_| !untraded.contains(&terms.id));
            let last = last_prices.get(&terms.id).copied().unwrap_or(earlier);
            let statistics = Statistics { last, ..Statistics::default() };
            if !last_prices.contains_key(&terms.id) {
                builder.days.settled.insert(terms.id, statistics);
            }
            builder.copy_instrument(engine, terms, statistics)?;
        }
        builder.book.flush_levels(|_, _, _| {});
        builder.copy_hidden(engine);
        builder.link_amendments(engine)?;
        Ok(builder)
    }

    /// Links the ids of each amended instrument. A publisher's snapshot has these links only in its engine.
    pub fn link_amendments(&mut self, engine: &Engine) -> Result<(), BookError> {
        for &Instrument { id: instrument, .. } in engine.instruments() {
            if let Some(ListingStatus::Amended { successor }) = engine.listing_status(instrument) {
                let is_same_day = !self.days.boundaries.contains_key(&successor);
                self.book.link(successor, Predecessor { instrument, is_same_day })?;
            }
        }
        Ok(())
    }

    fn copy_instrument(
        &mut self,
        engine: &Engine,
        terms: &Instrument,
        statistics: Statistics,
    ) -> Result<(), BookError> {
        let Instrument { id: instrument, symbol, tick_size, lot_size } = *terms;
        let phase = engine.phase(instrument).ok_or(BookError::Instrument)?;
        self.days.boundaries.insert(instrument, self.last_trade_id);
        if phase == TradingPhase::Closed {
            self.days.closed.insert(instrument);
        } else if phase != TradingPhase::Continuous {
            self.auctions.insert(instrument, Auction { changed: true, due_ns: self.now_ns });
        }
        let position = EventPosition { instrument, ..self.position };
        self.book.apply(&position, &Message::InstrumentListed { symbol, tick_size, lot_size })?;
        self.book.apply(&position, &Message::MarketPhase { phase })?;
        if engine.listing_status(instrument) != Some(ListingStatus::Listed) {
            self.book.retire(instrument)?;
        }
        self.book.apply(&position, &Message::Statistics(statistics))?;
        for side in [Side::Buy, Side::Sell] {
            for (price, ..) in engine.levels(instrument, side, usize::MAX) {
                for order in engine.queue(instrument, side, price) {
                    let added = Message::OrderAdded { order_id: order.order_id, price, shown: order.leaves, side };
                    self.book.apply(&position, &added)?;
                }
            }
        }
        Ok(())
    }

    fn copy_hidden(&mut self, engine: &Engine) {
        for (order, display) in engine.hidden_orders() {
            let (instrument, side, price) = (order.instrument, order.side, order.price);
            if order.stop_price.is_some() {
                let leaves = order.quantity - order.filled;
                self.hidden.stops.insert(order.order_id, Stop { instrument, side, price, leaves, display });
            } else {
                self.hidden.icebergs.extend(display.map(|display| (order.order_id, display)));
            }
        }
    }
}
