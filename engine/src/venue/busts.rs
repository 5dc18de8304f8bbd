//! The most recent trades, kept so that they can be busted.

use crate::limits::TRADES_KEPT;
use crate::protocol::command::{Side, TradeKind};
use crate::protocol::event::{BustedParty, Fill, Party};
use prefetch::prefetch;
use std::collections::TryReserveError;

/// The details needed to bust a trade. Its id is implied by its index.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Trade {
    pub taker: TradeSide,
    pub maker: TradeSide,
    /// Price in ticks.
    pub price: i64,
    /// Quantity in lots.
    pub quantity: i64,
    pub instrument: u32,
    pub taker_side: Side,
    pub busted: bool,
    pub kind: TradeKind,
    /// In hundredths of a tick.
    pub price_offset: i8,
}

impl Trade {
    pub(crate) fn is_reported(&self) -> bool {
        self.kind != TradeKind::Matched
    }
}

/// One side of a trade.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TradeSide {
    pub order_id: u64,
    /// Client order id at the time of the trade.
    pub cl_ord_id: u64,
    pub session: u32,
    pub account: u32,
}

const _: () = assert!(size_of::<Trade>() == 72, "every trade is written here on the hot path");

/// Prefetch distance in trades. By the time the ring wraps around, an entry has left the cache.
const PREFETCH_DISTANCE: u64 = 8;

/// Either side of a reported trade.
pub(crate) const NO_SIDE: TradeSide = TradeSide { order_id: 0, cl_ord_id: 0, session: 0, account: 0 };

const NO_TRADE: Trade = Trade {
    taker: NO_SIDE,
    maker: NO_SIDE,
    price: 0,
    quantity: 0,
    instrument: 0,
    taker_side: Side::NullVal,
    busted: false,
    kind: TradeKind::Matched,
    price_offset: 0,
};

/// A ring of bustable trades. Trade id n + 1 is at index n, modulo the capacity.
#[derive(Debug)]
pub(crate) struct Busts {
    ring: Vec<Trade>,
}

impl Default for Busts {
    fn default() -> Self {
        // Reserve without touching the memory: no trade waits for a reallocation, and an engine without trades pays
        // nothing.
        Self { ring: Vec::with_capacity(TRADES_KEPT) }
    }
}

impl Busts {
    /// Records a trade. Called for every trade in every logic version.
    #[inline]
    pub(crate) fn record(&mut self, fill: &Fill) {
        let trade = Trade {
            taker: TradeSide::of(&fill.taker),
            maker: TradeSide::of(&fill.maker),
            price: fill.price,
            quantity: fill.quantity,
            instrument: fill.instrument,
            taker_side: fill.taker_side,
            busted: false,
            kind: fill.kind,
            price_offset: fill.price_offset,
        };
        self.ring.get(index_of(fill.trade_id + PREFETCH_DISTANCE)).inspect(|entry| prefetch(*entry));
        match self.ring.get_mut(index_of(fill.trade_id)) {
            Some(entry) => *entry = trade,
            None => self.grow(trade),
        }
    }

    /// Appends while the ring is not yet full.
    #[cold]
    fn grow(&mut self, trade: Trade) {
        self.ring.push(trade);
    }

    /// Touches the ring's memory, so that trades cause no page faults.
    pub(crate) fn preallocate(&mut self) -> Result<(), TryReserveError> {
        let len = self.ring.len();
        self.ring.try_reserve(TRADES_KEPT - len)?;
        self.ring.resize(TRADES_KEPT, NO_TRADE);
        self.ring.truncate(len);
        Ok(())
    }

    /// Returns a trade that is still in the ring. `number` is its id or its ordinal; both map to the same slot.
    pub(crate) fn trade(&self, number: u64) -> &Trade {
        &self.ring[index_of(number)]
    }

    /// Returns the trades in the ring, unordered.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &Trade> {
        self.ring.iter()
    }

    /// Returns the busted trades that are still in the ring.
    pub(crate) fn busted(&self) -> impl Iterator<Item = &Trade> {
        self.ring.iter().filter(|trade| trade.busted)
    }

    /// Returns true if the ring holds a reported trade.
    pub(crate) fn has_reported(&self) -> bool {
        self.ring.iter().any(Trade::is_reported)
    }

    /// Appends a trade from a snapshot, oldest first.
    pub(crate) fn restore(&mut self, trade: Trade) {
        self.ring.push(trade);
    }

    /// Rotates the restored trades to the indexes that their ids imply. `trade_count` counts all trades so far.
    pub(crate) fn finish_restore(&mut self, trade_count: u64) {
        if self.ring.len() == TRADES_KEPT {
            self.ring.rotate_right(index_of(trade_count + 1));
        }
    }

    /// Marks a trade that is still in the ring as busted.
    pub(crate) fn bust(&mut self, trade_id: u64) {
        self.ring[index_of(trade_id)].busted = true;
    }
}

#[inline]
pub(super) fn index_of(trade_id: u64) -> usize {
    trade_id.wrapping_sub(1) as usize % TRADES_KEPT
}

impl TradeSide {
    #[inline]
    fn of(party: &Party) -> Self {
        Self { order_id: party.order_id, cl_ord_id: party.cl_ord_id, session: party.session, account: party.account }
    }

    pub(crate) fn busted_party(&self) -> BustedParty {
        BustedParty { order_id: self.order_id, cl_ord_id: self.cl_ord_id, session: self.session }
    }
}
