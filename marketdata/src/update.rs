//! The messages that a receiver has applied, as fixed-size rows for arrays shared with Python. The numpy dtype `UPDATE`
//! has the same layout.

use crate::message::{EventPosition, Message, OptionalSide, Side};
pub use engine::rows::NO_PRICE;
use messages::*;

/// The kind of an update: the template id of its message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
#[non_exhaustive]
pub enum UpdateKind {
    /// The row holds no update.
    Unknown = 0,
    /// A snapshot has replaced the instrument's book, and earlier updates were missed. Discard any earlier state of it.
    Snapshot = 81,
    /// An instrument was listed, with an empty book.
    InstrumentListed = 90,
    /// An order has joined the back of the queue at its price.
    OrderAdded = 91,
    /// A resting order has traded.
    OrderExecuted = 92,
    /// An order displays less, and keeps its priority.
    OrderReduced = 93,
    /// An order has another price or quantity.
    OrderReplaced = 94,
    /// An iceberg shows its next slice.
    OrderRefreshed = 95,
    /// An order has left the book.
    OrderDeleted = 96,
    /// A level has other totals.
    LevelChanged = 97,
    /// A trade has happened.
    Traded = 98,
    /// A trade was voided.
    TradeBroken = 99,
    /// The trading phase has changed.
    MarketPhase = 100,
    /// An auction has ended.
    AuctionResult = 101,
    /// The indicative result of an auction has changed.
    Indicative = 102,
    /// The day's statistics have changed.
    Statistics = 103,
}

/// One public message as a row. Fields that do not apply to its kind are 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(C)]
pub struct Update {
    /// Message number; for a snapshot, the first one that it does not reflect.
    pub number: u64,
    /// The seq of the command that caused it.
    pub seq: u64,
    /// Timestamp of that command.
    pub time_ns: i64,
    /// Order id.
    pub order_id: u64,
    /// Trade id.
    pub trade_id: u64,
    /// Price in ticks, or `NO_PRICE`.
    pub price: i64,
    /// Traded, displayed or level quantity in lots; for statistics, the volume.
    pub quantity: i64,
    /// Remaining displayed quantity of an executed order; for an indication, the surplus.
    pub left: i64,
    /// Index of the event within its command.
    pub index: u32,
    /// Instrument id.
    pub instrument: u32,
    /// Number of orders on a level.
    pub orders: u32,
    /// An `UpdateKind`.
    pub kind: u8,
    /// 1 buy, 2 sell; for a trade, the aggressor's side.
    pub side: u8,
    /// `MarketFlags`.
    pub flags: u8,
    /// `TradingPhase`; for a replaced or refreshed order, 1 if it kept its priority.
    pub state: u8,
}

const _: () = assert!(size_of::<Update>() == 80);

impl Update {
    /// Returns the update's kind.
    #[inline]
    pub fn kind(&self) -> UpdateKind {
        use UpdateKind::*;
        const KINDS: [UpdateKind; 15] = [
            Snapshot,
            InstrumentListed,
            OrderAdded,
            OrderExecuted,
            OrderReduced,
            OrderReplaced,
            OrderRefreshed,
            OrderDeleted,
            LevelChanged,
            Traded,
            TradeBroken,
            MarketPhase,
            AuctionResult,
            Indicative,
            Statistics,
        ];
        KINDS.into_iter().find(|kind| *kind as u8 == self.kind).unwrap_or(Unknown)
    }

    /// Creates the row for a loaded snapshot.
    pub(crate) fn of_snapshot(number: u64, position: &EventPosition) -> Self {
        Self { kind: snapshot_packet_codec::SBE_TEMPLATE_ID as u8, ..Self::at(number, position) }
    }

    fn at(number: u64, position: &EventPosition) -> Self {
        let EventPosition { seq, time_ns, index, instrument, flags } = *position;
        Self { number, seq, time_ns, index, instrument, flags, ..Self::default() }
    }

    /// Creates the row for a message.
    #[inline]
    pub(crate) fn of(number: u64, position: &EventPosition, message: &Message) -> Self {
        let row = Self::at(number, position);
        match *message {
            Message::OrderAdded { order_id, price, shown, side } => {
                let kind = order_added_codec::SBE_TEMPLATE_ID as u8;
                Self { kind, order_id, price, quantity: shown, side: side as u8, ..row }
            }
            Message::OrderExecuted { order_id, trade_id, quantity, shown } => {
                let kind = order_executed_codec::SBE_TEMPLATE_ID as u8;
                Self { kind, order_id, trade_id, quantity, left: shown, ..row }
            }
            Message::OrderReduced { order_id, shown } => {
                Self { kind: order_reduced_codec::SBE_TEMPLATE_ID as u8, order_id, quantity: shown, ..row }
            }
            Message::OrderReplaced { order_id, price, shown, priority_kept } => {
                let (kind, state) = (order_replaced_codec::SBE_TEMPLATE_ID as u8, u8::from(priority_kept));
                Self { kind, order_id, price, quantity: shown, state, ..row }
            }
            Message::OrderRefreshed { order_id, price, shown, side, priority_kept } => {
                let (kind, state) = (order_refreshed_codec::SBE_TEMPLATE_ID as u8, u8::from(priority_kept));
                Self { kind, order_id, price, quantity: shown, side: side as u8, state, ..row }
            }
            Message::OrderDeleted { order_id } => {
                Self { kind: order_deleted_codec::SBE_TEMPLATE_ID as u8, order_id, ..row }
            }
            Message::LevelChanged { price, quantity, orders, side } => {
                let (kind, side) = (level_changed_codec::SBE_TEMPLATE_ID as u8, side as u8);
                Self { kind, price, quantity, orders, side, ..row }
            }
            _ => row.of_instrument(message),
        }
    }

    /// Fills in the row for a message about the instrument and not about an order.
    fn of_instrument(self, message: &Message) -> Self {
        match *message {
            Message::Traded { trade_id, price, quantity, aggressor } => {
                let kind = traded_codec::SBE_TEMPLATE_ID as u8;
                Self { kind, trade_id, price, quantity, side: side_of(aggressor), ..self }
            }
            Message::TradeBroken { trade_id, price, quantity } => {
                Self { kind: trade_broken_codec::SBE_TEMPLATE_ID as u8, trade_id, price, quantity, ..self }
            }
            Message::MarketPhase { phase } => {
                Self { kind: market_phase_codec::SBE_TEMPLATE_ID as u8, state: phase as u8, ..self }
            }
            Message::AuctionResult { price, volume } => {
                Self { kind: auction_result_codec::SBE_TEMPLATE_ID as u8, price, quantity: volume, ..self }
            }
            Message::Indicative(Some(indication)) => {
                let (kind, left) = (indicative_codec::SBE_TEMPLATE_ID as u8, indication.surplus);
                Self { kind, price: indication.price, quantity: indication.volume, left, ..self }
            }
            Message::Indicative(None) => {
                Self { kind: indicative_codec::SBE_TEMPLATE_ID as u8, price: NO_PRICE, ..self }
            }
            Message::Statistics(day) => {
                let (kind, price) = (statistics_codec::SBE_TEMPLATE_ID as u8, day.last.unwrap_or(NO_PRICE));
                Self { kind, price, quantity: day.volume, ..self }
            }
            _ => Self { kind: instrument_listed_codec::SBE_TEMPLATE_ID as u8, ..self },
        }
    }
}

fn side_of(aggressor: OptionalSide) -> u8 {
    match aggressor {
        OptionalSide::Buy => Side::Buy as u8,
        OptionalSide::Sell => Side::Sell as u8,
        _ => 0,
    }
}
