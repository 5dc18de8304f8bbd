//! The symbol and the scales of each instrument.

use crate::names::Label;
use crate::scale::Scale;
use engine::Engine;
use engine::command::Instrument;

/// An instrument as tables show it.
pub struct Listing {
    /// The symbol.
    pub symbol: Label,
    /// Converts ticks to decimal prices.
    pub tick: Scale,
    /// Converts lots to decimal quantities.
    pub lot: Scale,
    /// The quote asset, if the instrument is funded.
    pub quote: Option<Label>,
}

/// The instruments, by id.
pub struct Listings {
    /// The number of decimal places of all columns.
    pub decimals: u8,
    by_id: Vec<Option<Box<Listing>>>,
}

impl Listings {
    /// Creates an empty table.
    pub fn new(decimals: u8) -> Self {
        Self { decimals, by_id: Vec::new() }
    }

    /// Adds an instrument that the engine has accepted.
    pub fn add(&mut self, instrument: &Instrument, engine: &Engine) {
        let index = instrument.id as usize;
        self.by_id.resize_with(self.by_id.len().max(index + 1), || None);
        let [tick, lot] = [instrument.tick_size, instrument.lot_size].map(|size| Scale::new(size, self.decimals));
        let quote = engine.funding(instrument.id).and_then(|funding| Label::from_padded(&funding.quote.name));
        self.by_id[index] =
            Label::from_padded(&instrument.symbol).map(|symbol| Box::new(Listing { symbol, tick, lot, quote }));
    }

    /// Returns an instrument.
    #[inline]
    pub fn get(&self, id: u32) -> Option<&Listing> {
        self.by_id.get(id as usize)?.as_deref()
    }
}
