//! The table `quotes`.

use crate::tables::Table;
use crate::writer::{Priced, Writer};
use engine::Engine;
use engine::command::{Side, TradingPhase};
use engine::event::Event;
use sequencer::log::frame::SequencedFrame;
use sequencer::replica::Replica;
use std::collections::BTreeMap;

/// Price in ticks, quantity in lots, and number of orders.
type Level = (i64, i64, u32);

#[derive(Clone, Copy, PartialEq, Eq)]
struct Quote {
    bid: Option<Level>,
    ask: Option<Level>,
    phase: TradingPhase,
}

impl Quote {
    #[inline]
    fn of(engine: &Engine, instrument: u32) -> Self {
        let best = |side| engine.levels(instrument, side, 1).next();
        Self { bid: best(Side::Buy), ask: best(Side::Sell), phase: engine.phase(instrument).unwrap_or_default() }
    }
}

pub struct Row {
    seq: u64,
    time_ns: i64,
    instrument: u32,
    quote: Quote,
}

impl Priced for Row {
    fn instrument(&self) -> Option<u32> {
        Some(self.instrument)
    }
}

/// The current quote of each instrument.
pub struct Quotes(BTreeMap<u32, Quote>);

impl Quotes {
    pub fn new(replica: &Replica) -> Self {
        let engine = replica.engine();
        Self(engine.instruments().map(|instrument| (instrument.id, Quote::of(engine, instrument.id))).collect())
    }
}

impl Table for Quotes {
    type Row = Row;

    fn apply(&mut self, frame: &SequencedFrame, replica: &Replica, rows: &mut Vec<Row>) {
        let mut previous = None;
        for instrument in replica.events().iter().filter_map(instrument_of) {
            if previous.replace(instrument) != Some(instrument) {
                let quote = Quote::of(replica.engine(), instrument);
                if self.0.insert(instrument, quote) != Some(quote) {
                    rows.push(Row { seq: frame.seq, time_ns: frame.time_ns, instrument, quote });
                }
            }
        }
    }

    fn write(out: &mut Writer<Row>) {
        out.u64("seq", |row| row.seq);
        out.time("time", |row| row.time_ns);
        out.instrument(|_| None);
        out.price("bid_price", |row| Some(row.quote.bid?.0));
        out.quantity("bid_quantity", |row| Some(row.quote.bid?.1));
        out.count("bid_orders", |row| Some(row.quote.bid?.2.into()));
        out.price("ask_price", |row| Some(row.quote.ask?.0));
        out.quantity("ask_quantity", |row| Some(row.quote.ask?.1));
        out.count("ask_orders", |row| Some(row.quote.ask?.2.into()));
        out.name("phase", |row| row.quote.phase);
    }
}

/// Returns the instrument whose quote an event may have changed.
#[inline]
fn instrument_of(event: &Event) -> Option<u32> {
    Some(match event {
        Event::Accepted(e) => e.instrument,
        Event::AcceptedExtended(e) => e.instrument,
        Event::Filled(e) => e.instrument,
        Event::Reduced(e) => e.instrument,
        Event::Cancelled(e) => e.instrument,
        Event::Replaced(e) => e.instrument,
        Event::Triggered(e) => e.instrument,
        Event::Refreshed(e) => e.instrument,
        Event::PhaseChanged(e) => e.instrument,
        Event::Uncrossed(e) => e.instrument,
        Event::InstrumentDefined(e) => e.instrument.id,
        Event::Rejected(_) | Event::MassCancelled(_) | Event::Administered(_) | Event::TradeBusted(_) => return None,
    })
}
