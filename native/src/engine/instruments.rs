//! The row of an instrument.

use engine::command::{Decimal, Instrument, TradingPhase};

/// The terms of an instrument.
#[derive(Clone, Copy)]
#[repr(C)]
pub struct InstrumentRow {
    tick_mantissa: i64,
    lot_mantissa: i64,
    id: u32,
    tick_exponent: i8,
    lot_exponent: i8,
    symbol: [u8; 16],
    /// A [`TradingPhase`], or 0 where it is not reported.
    pub(crate) phase: u8,
    reserved: u8,
}

impl InstrumentRow {
    /// The terms of an instrument that is in this phase.
    pub(crate) fn in_phase(terms: &Instrument, phase: TradingPhase) -> Self {
        Self { phase: phase as u8, ..terms.into() }
    }
}

impl From<&Instrument> for InstrumentRow {
    fn from(terms: &Instrument) -> Self {
        Self {
            tick_mantissa: terms.tick_size.mantissa,
            lot_mantissa: terms.lot_size.mantissa,
            id: terms.id,
            tick_exponent: terms.tick_size.exponent,
            lot_exponent: terms.lot_size.exponent,
            symbol: terms.symbol,
            phase: 0,
            reserved: 0,
        }
    }
}

impl From<&InstrumentRow> for Instrument {
    fn from(row: &InstrumentRow) -> Self {
        Self {
            id: row.id,
            symbol: row.symbol,
            tick_size: Decimal { mantissa: row.tick_mantissa, exponent: row.tick_exponent },
            lot_size: Decimal { mantissa: row.lot_mantissa, exponent: row.lot_exponent },
        }
    }
}
