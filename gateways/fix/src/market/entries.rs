//! The entries of market data messages.

use crate::market::tags::*;
use crate::trading::order_tags::SYMBOL;
use crate::wire::time::write_time;
use crate::wire::write::Body;
use engine::command::Instrument;
use gateways::decimal::{Decimal, Size};
use gateways::instruments::symbol;

/// Offset of the time of day in a `UTCTimestamp`.
const TIME_OF_DAY_OFFSET: usize = 9;

/// `MDUpdateAction` (279).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum UpdateAction {
    /// The entry is new.
    New = b'0',
    /// The entry has changed.
    Change = b'1',
    /// The entry is removed.
    Delete = b'2',
}

/// A market data entry. Fields that are None are omitted.
#[derive(Clone, Copy, Debug, Default)]
pub struct Entry {
    /// `MDEntryType` (269).
    pub kind: u8,
    /// `MDUpdateAction` (279); None in a snapshot.
    pub action: Option<UpdateAction>,
    /// Trade id, sent as `MDEntryID` (278).
    pub trade: Option<u64>,
    /// Price in ticks.
    pub price: Option<i64>,
    /// Quantity in lots.
    pub quantity: Option<i64>,
    /// The tick size of `price`, by default the instrument's. It differs for a price from before an amendment.
    pub tick: Option<Size>,
    /// The lot size of `quantity`, likewise.
    pub lot: Option<Size>,
    /// `MDEntryTime` (273).
    pub time_ns: Option<i64>,
    /// `TradeCondition` (277).
    pub condition: Option<&'static [u8]>,
    /// `NumberOfOrders` (346).
    pub orders: Option<u32>,
}

/// A reusable buffer of encoded entries for one instrument.
#[derive(Debug)]
pub struct Entries {
    /// The encoded `Symbol` (55) field.
    symbol: Vec<u8>,
    tick: Size,
    lot: Size,
    bytes: Vec<u8>,
    count: u64,
}

impl Default for Entries {
    fn default() -> Self {
        let unit = Size { mantissa: 1, exponent: 0 };
        Self { symbol: Vec::new(), tick: unit, lot: unit, bytes: Vec::new(), count: 0 }
    }
}

impl Entries {
    /// Clears the buffer and selects an instrument.
    pub fn begin(&mut self, instrument: &Instrument) {
        self.symbol.clear();
        Body::new(&mut self.symbol).field(SYMBOL, symbol(instrument));
        (self.tick, self.lot) = (instrument.tick_size, instrument.lot_size);
        self.bytes.clear();
        self.count = 0;
    }

    /// Returns true if there are no entries.
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// Adds an entry. Its fields follow the order of the standard dictionaries, because some engines reject any other
    /// order within a group.
    pub fn add(&mut self, entry: &Entry) {
        let Entry { kind, action, trade, price, quantity, tick, lot, time_ns, condition, orders } = *entry;
        self.count += 1;
        let mut body = Body::new(&mut self.bytes);
        if let Some(action) = action {
            body.field(MD_UPDATE_ACTION, &[action as u8]);
        }
        body.field(MD_ENTRY_TYPE, &[kind]);
        // Snapshot entries have no id before 5.0, and in 5.0 SP2 the stock dictionaries disagree on its position.
        if let Some(trade) = trade.filter(|_| action.is_some()) {
            body.number(MD_ENTRY_ID, trade);
        }
        if action.is_some() {
            body.fields(&self.symbol);
        }
        if let Some(price) = price {
            body.decimal(MD_ENTRY_PX, Decimal::of(price, tick.unwrap_or(self.tick)));
        }
        if let Some(quantity) = quantity {
            body.decimal(MD_ENTRY_SIZE, Decimal::of(quantity, lot.unwrap_or(self.lot)));
        }
        if let Some(time_ns) = time_ns {
            body.field(MD_ENTRY_TIME, &write_time(time_ns)[TIME_OF_DAY_OFFSET..]);
        }
        if let Some(condition) = condition {
            body.field(TRADE_CONDITION, condition);
        }
        if let Some(orders) = orders {
            body.number(NUMBER_OF_ORDERS, orders.into());
        }
    }

    /// Writes the body of a snapshot or an incremental refresh. Only a snapshot has `updated_ns`, its LastUpdateTime
    /// (779).
    pub fn write(&self, kind: &[u8], id: &[u8], updated_ns: Option<i64>, body: &mut Body) {
        if kind == SNAPSHOT {
            body.fields(&self.symbol);
            if let Some(updated_ns) = updated_ns {
                body.field(LAST_UPDATE_TIME, &write_time(updated_ns));
            }
        }
        body.field(MD_REQ_ID, id);
        body.number(NO_MD_ENTRIES, self.count);
        body.fields(&self.bytes);
    }
}
