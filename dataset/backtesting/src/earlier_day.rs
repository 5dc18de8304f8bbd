//! The part of the trading day that precedes the start of a backtest.

use dataset::import::log_builder::OPENING_FRAMES;
use dataset::play::TradingDay;
use engine::ListingStatus;
use engine::command::TradingPhase;
use engine::event::Event;
use marketdata::Builder;
use marketdata::message::Statistics;
use sequencer::log::frame::SequencedFrame;
use sequencer::replica::{Position, Replica};
use std::collections::{BTreeMap, BTreeSet};

/// Follows a recording, for the statistics that its feed had.
pub struct EarlierDay {
    builder: Builder,
    /// `None` if the journal states its hours.
    pub day: Option<TradingDay>,
    /// The instruments whose day began before the first frame, and whether each has closed since.
    incomplete: BTreeMap<u32, bool>,
}

impl EarlierDay {
    /// Begins after the last frame of `replica`.
    pub fn new(replica: &Replica, instruments: &BTreeSet<u32>) -> Self {
        let (engine, Position { seq, time_ns, .. }) = (replica.engine(), replica.position());
        let builder = Builder::from_engine(engine, seq, time_ns).expect("an engine's books can be published");
        let listed = instruments.iter().filter(|id| engine.listing_status(**id) == Some(ListingStatus::Listed));
        let incomplete = listed.map(|&id| (id, engine.phase(id) == Some(TradingPhase::Closed))).collect();
        Self { builder, day: TradingDay::of(replica), incomplete }
    }

    /// Notes the frame that `replica` has just executed.
    pub fn observe(&mut self, frame: &SequencedFrame, replica: &Replica) {
        if frame.seq <= OPENING_FRAMES {
            self.day = TradingDay::of(replica);
        }
        if let Some(end) = self.day.as_mut().and_then(|day| day.observe(frame.time_ns, replica.events())) {
            self.builder.begin_days();
            // A day of 24 hours is counted from the last night, which may be earlier.
            self.incomplete.retain(|_, is_closed| *is_closed || !end.is_night);
        }
        for event in replica.events() {
            let Event::PhaseChanged(change) = event else { continue };
            match self.incomplete.get_mut(&change.instrument) {
                Some(is_closed) if change.phase == TradingPhase::Closed => *is_closed = true,
                Some(true) => _ = self.incomplete.remove(&change.instrument),
                _ => {}
            }
        }
        self.builder.set_logic_version(replica.logic_version());
        self.builder.on_frame(frame.seq, frame.time_ns, replica.events()).expect("an engine's events agree");
    }

    /// Returns true if the frames so far include the beginning of each instrument's day.
    pub fn is_complete(&self) -> bool {
        self.incomplete.is_empty()
    }

    /// Returns the statistics of the instruments that have traded.
    pub fn statistics(&self) -> Vec<(u32, Statistics)> {
        let listings = self.builder.book().listings().iter().filter(|listing| listing.statistics.last.is_some());
        listings.map(|listing| (listing.instrument, listing.statistics)).collect()
    }
}
