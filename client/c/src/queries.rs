//! Queries a recorder for orders, instruments and balances.

use crate::error::{SeriatimStatus, guarded_read};
use crate::pointers::{c_text, many_mut, one, one_mut};
use crate::{SeriatimClient, SeriatimFee};
use seriatim_client::{Client, Listing, LiveOrderRow, ReadError, WalletBalance};
use std::ffi::c_char;

/// An exact amount of an asset.
pub type SeriatimAmount = SeriatimFee;

/// An instrument, and its state.
#[repr(C)]
pub struct SeriatimListing {
    /// The unit of prices is this times ten to the power of `tick_exponent`.
    pub tick_mantissa: i64,
    /// The unit of quantities is this times ten to the power of `lot_exponent`.
    pub lot_mantissa: i64,
    /// The least quantity of an order in lots, or 0.
    pub quantity_min: i64,
    /// The least value of an order in ticks times lots, or 0.
    pub value_min: i64,
    /// The id that orders name.
    pub id: u32,
    /// The id that has replaced this one, or 0.
    pub successor: u32,
    /// See `tick_mantissa`.
    pub tick_exponent: i8,
    /// See `lot_mantissa`.
    pub lot_exponent: i8,
    /// A `SeriatimTradingPhase`.
    pub phase: u8,
    /// False once the instrument is delisted, or amended and so replaced by its successor.
    pub is_listed: bool,
    /// The symbol, which ends with NUL.
    pub symbol: [c_char; 17],
}

/// The balance of one wallet.
#[repr(C)]
pub struct SeriatimBalance {
    /// The total.
    pub total: SeriatimAmount,
    /// The part of the total that is reserved for live orders and pending withdrawals.
    pub held: SeriatimAmount,
    /// The account, as given in orders.
    pub account: u32,
    /// The asset's name, which ends with NUL.
    pub asset: [c_char; 17],
}

/// Queries the session's live orders, as of this client's last event or a later one, and sets `*last_event` to the
/// number of that event. It writes the oldest `capacity` of them, and sets `*count` to the number of all.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_orders(
    client: *const SeriatimClient,
    orders: *mut LiveOrderRow,
    capacity: usize,
    count: *mut usize,
    last_event: *mut u64,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type, and `orders` for `capacity` elements.
    unsafe {
        list(client, (orders, capacity, "orders"), count, |client| {
            let (last_event, found) = (one_mut(last_event, "last_event")?, client.orders()?);
            *last_event = found.last_event;
            Ok(found.orders)
        })
    }
}

/// Queries the instruments. It writes the first `capacity` of them, and sets `*count` to the number of all.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_instruments(
    client: *const SeriatimClient,
    instruments: *mut SeriatimListing,
    capacity: usize,
    count: *mut usize,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type, and `instruments` for `capacity` elements.
    unsafe { list(client, (instruments, capacity, "instruments"), count, Client::instruments) }
}

/// Queries the wallets of the session's owner, after all that the venue has acknowledged. It writes the first
/// `capacity` of them, and sets `*count` to the number of all.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seriatim_balances(
    client: *const SeriatimClient,
    balances: *mut SeriatimBalance,
    capacity: usize,
    count: *mut usize,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type, and `balances` for `capacity` elements.
    unsafe { list(client, (balances, capacity, "balances"), count, Client::balances) }
}

/// Writes the result of `query` to an array with its capacity and its name. Each pointer must be null or valid.
unsafe fn list<T, Row: Into<T>>(
    client: *const SeriatimClient,
    (array, capacity, name): (*mut T, usize, &str),
    count: *mut usize,
    query: impl FnOnce(&Client) -> Result<Vec<Row>, ReadError>,
) -> SeriatimStatus {
    // SAFETY: each pointer is null or valid for its type, and `array` for `capacity` elements.
    guarded_read(|| unsafe {
        let count = one_mut(count, "count")?;
        *count = 0;
        let array = if capacity == 0 { &mut [] } else { many_mut(array, capacity, name)? };
        let rows = query(&one(client, "client")?.0)?;
        *count = rows.len();
        array.iter_mut().zip(rows).for_each(|(slot, row)| *slot = row.into());
        Ok(())
    })
}

impl From<Listing> for SeriatimListing {
    fn from(listing: Listing) -> Self {
        let Listing { id, symbol, tick_size, lot_size, phase, is_listed, successor, quantity_min, value_min, .. } =
            listing;
        Self {
            tick_mantissa: tick_size.mantissa,
            lot_mantissa: lot_size.mantissa,
            quantity_min,
            value_min,
            id,
            successor,
            tick_exponent: tick_size.exponent,
            lot_exponent: lot_size.exponent,
            phase: phase.into(),
            is_listed,
            symbol: c_text(&symbol),
        }
    }
}

impl From<WalletBalance> for SeriatimBalance {
    fn from(WalletBalance { account, asset, total, held, .. }: WalletBalance) -> Self {
        Self { total: total.into(), held: held.into(), account, asset: c_text(&asset) }
    }
}
