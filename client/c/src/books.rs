//! Market data: the queries of a receiver's books.

use crate::error::{SeriatimStatus, fail};
use crate::pointers::{many_mut, one, one_mut};
use crate::receiver::{SeriatimReceiver, counted, with};
use seriatim_client::marketdata::{InstrumentState, Level, Receiver, ReceiverError, RestingOrder, Statistics};
use seriatim_client::{NO_PRICE, Side};
use std::ffi::{CStr, c_char};

/// One price level.
#[repr(C)]
pub struct SeriatimLevel {
    /// Price in ticks.
    pub price: i64,
    /// Total displayed quantity in lots.
    pub quantity: i64,
    /// Number of orders.
    pub orders: u32,
}

/// The public view of a resting order.
#[repr(C)]
pub struct SeriatimRestingOrder {
    /// Order id.
    pub order_id: u64,
    /// Price in ticks.
    pub price: i64,
    /// Displayed quantity in lots.
    pub shown: i64,
}

/// An instrument's terms, its phase, and its statistics for the day. An absent price is `SERIATIM_NO_PRICE`.
#[repr(C)]
pub struct SeriatimInstrumentState {
    /// The price of one tick is this times ten to the power of `tick_exponent`.
    pub tick_mantissa: i64,
    /// The quantity of one lot is this times ten to the power of `lot_exponent`.
    pub lot_mantissa: i64,
    /// The first price of the day.
    pub open: i64,
    /// The highest price of the day.
    pub high: i64,
    /// The lowest price of the day.
    pub low: i64,
    /// The last price, possibly of an earlier day.
    pub last: i64,
    /// Traded volume in lots.
    pub volume: i64,
    /// Number of trades.
    pub trades: u64,
    /// The price at which an auction would end now.
    pub indicative_price: i64,
    /// The quantity that would trade at that price.
    pub indicative_volume: i64,
    /// The quantity that would be left: positive to buy, negative to sell.
    pub indicative_surplus: i64,
    /// Instrument id.
    pub instrument: u32,
    /// See `tick_mantissa`.
    pub tick_exponent: i8,
    /// See `lot_mantissa`.
    pub lot_exponent: i8,
    /// A `SeriatimTradingPhase`.
    pub phase: u8,
    /// True if the instrument was delisted, or continues under another id.
    pub is_retired: bool,
    /// ASCII. It ends with NUL.
    pub symbol: [c_char; 17],
}

impl From<&InstrumentState> for SeriatimInstrumentState {
    fn from(listing: &InstrumentState) -> Self {
        let (terms, indication) = (listing.terms, listing.indication);
        let Statistics { open, high, low, last, volume, trades } = listing.statistics;
        let [open, high, low, last] = [open, high, low, last].map(|price| price.unwrap_or(NO_PRICE));
        Self {
            tick_mantissa: terms.tick_size.mantissa,
            lot_mantissa: terms.lot_size.mantissa,
            open,
            high,
            low,
            last,
            volume,
            trades,
            indicative_price: indication.map_or(NO_PRICE, |it| it.price),
            indicative_volume: indication.map_or(0, |it| it.volume),
            indicative_surplus: indication.map_or(0, |it| it.surplus),
            instrument: listing.instrument,
            tick_exponent: terms.tick_size.exponent,
            lot_exponent: terms.lot_size.exponent,
            phase: listing.phase as u8,
            is_retired: listing.is_retired,
            symbol: std::array::from_fn(|index| terms.symbol.get(index).map_or(0, |byte| *byte as c_char)),
        }
    }
}

/// Writes up to `capacity` instruments in listing order, including retired ones, and sets `*count`. If that equals
/// `capacity`, there may be more.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_receiver_instruments(
    receiver: *const SeriatimReceiver,
    listings: *mut SeriatimInstrumentState,
    capacity: usize,
    count: *mut usize,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type, and `listings` for `capacity` rows.
    unsafe {
        counted(receiver, count, |receiver| {
            Ok(fill(many_mut(listings, capacity, "listings")?, receiver.instruments().iter().map(Into::into)))
        })
    }
}

/// Sets `*listing` to the instrument with this id, or returns `SERIATIM_STATUS_NOT_LISTED`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_receiver_instrument(
    receiver: *const SeriatimReceiver,
    instrument: u32,
    listing: *mut SeriatimInstrumentState,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type.
    unsafe { look_up(receiver, listing, |receiver| Ok(receiver.instrument(instrument))) }
}

/// Sets `*listing` to the instrument that has this symbol now, or returns `SERIATIM_STATUS_NOT_LISTED`. Amending an
/// instrument changes its id.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_receiver_find(
    receiver: *const SeriatimReceiver,
    symbol: *const c_char,
    listing: *mut SeriatimInstrumentState,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type, and the symbol ends with NUL.
    unsafe {
        look_up(receiver, listing, |receiver| {
            one(symbol, "symbol")?;
            Ok(CStr::from_ptr(symbol).to_str().ok().and_then(|symbol| receiver.find(symbol)))
        })
    }
}

/// Writes up to `capacity` levels of one `SeriatimSide`, best first, and sets `*count`. An instrument that is not
/// listed has none.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_receiver_levels(
    receiver: *const SeriatimReceiver,
    instrument: u32,
    side: u8,
    levels: *mut SeriatimLevel,
    capacity: usize,
    count: *mut usize,
) -> SeriatimStatus {
    let row = |Level { price, quantity, orders }| SeriatimLevel { price, quantity, orders };
    // SAFETY: each pointer is null or valid for its type, and `levels` for `capacity` rows.
    unsafe {
        counted(receiver, count, |receiver| {
            Ok(fill(many_mut(levels, capacity, "levels")?, receiver.levels(instrument, book_side(side)?).map(row)))
        })
    }
}

/// Like `seriatim_receiver_levels`, for the orders in priority order. If `*count` equals `capacity`, there may be more.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_receiver_orders(
    receiver: *const SeriatimReceiver,
    instrument: u32,
    side: u8,
    orders: *mut SeriatimRestingOrder,
    capacity: usize,
    count: *mut usize,
) -> SeriatimStatus {
    let row = |RestingOrder { order_id, price, shown, .. }| SeriatimRestingOrder { order_id, price, shown };
    // SAFETY: each pointer is null or valid for its type, and `orders` for `capacity` rows.
    unsafe {
        counted(receiver, count, |receiver| {
            Ok(fill(many_mut(orders, capacity, "orders")?, receiver.orders(instrument, book_side(side)?).map(row)))
        })
    }
}

/// Writes the listing that `find` returns. Both pointers must be null or valid.
unsafe fn look_up(
    receiver: *const SeriatimReceiver,
    listing: *mut SeriatimInstrumentState,
    find: impl FnOnce(&Receiver) -> Result<Option<&InstrumentState>, ReceiverError>,
) -> SeriatimStatus {
    let mut is_listed = true;
    // SAFETY: each pointer is null or valid for its type.
    let status = unsafe {
        with(receiver, |receiver| {
            let out = one_mut(listing, "listing")?;
            is_listed = find(receiver)?.map(|found| *out = found.into()).is_some();
            Ok(())
        })
    };
    let text = "the receiver knows no such instrument; check its id or symbol, and that the books are current";
    if is_listed { status } else { fail(SeriatimStatus::NotListed, text.into()) }
}

fn fill<T>(rows: &mut [T], values: impl Iterator<Item = T>) -> usize {
    let mut count = 0;
    for (row, value) in rows.iter_mut().zip(values) {
        (*row, count) = (value, count + 1);
    }
    count
}

fn book_side(side: u8) -> Result<Side, ReceiverError> {
    match Side::from(side) {
        side @ (Side::Buy | Side::Sell) => Ok(side),
        _ => {
            Err(ReceiverError::InvalidArgument(format!("side is {side}; use SERIATIM_SIDE_BUY or SERIATIM_SIDE_SELL")))
        }
    }
}
