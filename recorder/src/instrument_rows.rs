//! An instrument's reference data as a row, which recorders send and NumPy reads.

use engine::command::{Decimal, Instrument, OrderMinimums};
use engine::{Engine, ListingStatus};
use std::collections::{BTreeMap, BTreeSet};

const LISTED: u8 = 0;
const DELISTED: u8 = 1;
const AMENDED: u8 = 2;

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
    /// A `TradingPhase`, or 0 where it is not reported.
    pub phase: u8,
    /// `LISTED`, `DELISTED` or `AMENDED`.
    status: u8,
}

impl InstrumentRow {
    /// The terms of an instrument, with its status in `engine`.
    pub fn with_status(terms: &Instrument, engine: &Engine) -> Self {
        let status = match engine.listing_status(terms.id) {
            Some(ListingStatus::Delisted) => DELISTED,
            Some(ListingStatus::Amended { .. }) => AMENDED,
            _ => LISTED,
        };
        Self { status, ..terms.into() }
    }

    /// Returns the row as a recorder sends it.
    pub fn to_le_bytes(&self) -> Vec<u8> {
        let small = [self.tick_exponent as u8, self.lot_exponent as u8];
        let (tick, lot, id) =
            (self.tick_mantissa.to_le_bytes(), self.lot_mantissa.to_le_bytes(), self.id.to_le_bytes());
        [&tick[..], &lot, &id, &small, &self.symbol, &[self.phase, self.status]].concat()
    }
}

/// The terms of an instrument id, and its successor.
#[derive(Clone, Copy)]
#[repr(C)]
pub struct LinkedRow {
    /// The terms.
    pub terms: InstrumentRow,
    /// 0 for none.
    successor: u32,
    reserved: u32,
}

impl LinkedRow {
    /// All instruments with their phases, by ascending original id, each followed by its successors.
    pub fn all(engine: &Engine) -> Vec<Self> {
        let successor = |id| match engine.listing_status(id)? {
            ListingStatus::Amended { successor } => engine.instrument(successor),
            _ => None,
        };
        let later: BTreeSet<u32> = engine.instruments().filter_map(|terms| Some(successor(terms.id)?.id)).collect();
        let first = engine.instruments().filter(|terms| !later.contains(&terms.id));
        let all = first.flat_map(|terms| std::iter::successors(Some(terms), move |terms| successor(terms.id)));
        all.map(|terms| {
            let phase = engine.phase(terms.id).unwrap_or_default() as u8;
            let terms = InstrumentRow { phase, ..InstrumentRow::with_status(terms, engine) };
            Self { terms, successor: successor(terms.id).map_or(0, |next| next.id), reserved: 0 }
        })
        .collect()
    }

    /// The id, if it was amended.
    pub fn amended(&self) -> Option<u32> {
        (self.terms.status == AMENDED).then_some(self.terms.id)
    }

    /// The id and its successor, if the id is retired.
    pub fn retirement(&self) -> Option<(u32, Option<u32>)> {
        (self.terms.status != LISTED).then_some((self.terms.id, Some(self.successor).filter(|id| *id != 0)))
    }
}

/// A [`LinkedRow`] with the instrument's order minimums.
#[derive(Clone, Copy)]
#[repr(C)]
pub struct RowWithMinimums {
    /// The terms and the successor.
    pub linked: LinkedRow,
    /// Quantity and value; 0 for none.
    minimums: [i64; 2],
}

impl RowWithMinimums {
    /// All instruments, in the order of [`LinkedRow::all`].
    pub fn all(engine: &Engine) -> Vec<Self> {
        Vec::from_iter(LinkedRow::all(engine).into_iter().map(|linked| {
            let OrderMinimums { quantity, value } = engine.order_minimums(linked.terms.id);
            Self { linked, minimums: [quantity, value].map(|minimum| minimum.get().unwrap_or(0)) }
        }))
    }

    /// Returns the row as a recorder sends it.
    pub fn to_le_bytes(&self) -> Vec<u8> {
        let (LinkedRow { terms, successor, reserved }, minimums) = (self.linked, self.minimums.map(i64::to_le_bytes));
        [&terms.to_le_bytes()[..], &successor.to_le_bytes(), &reserved.to_le_bytes(), minimums.as_flattened()].concat()
    }

    /// The minimums of those `rows` that have any, by id.
    pub fn minimums(rows: &[Self]) -> BTreeMap<u32, OrderMinimums> {
        BTreeMap::from_iter(rows.iter().filter(|row| row.minimums != [0; 2]).map(|row| {
            let [quantity, value] = row.minimums.map(|minimum| (minimum != 0).then_some(minimum).into());
            (row.linked.terms.id, OrderMinimums { quantity, value })
        }))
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
            status: LISTED,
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
