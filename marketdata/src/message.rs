//! Decoded public messages. None reveals the owner of an order.

pub use engine::command::Decimal;
pub use messages::{optional_side::OptionalSide, side::Side, trading_phase::TradingPhase};

/// [`EventPosition::flags`]: the command's last public message; books are consistent after it.
pub const END_OF_EVENT: u8 = 1;
/// [`EventPosition::flags`]: traded in an auction.
pub const AUCTION: u8 = 2;
/// [`EventPosition::flags`] of a `MarketPhase`: the instrument was delisted, or continues under another id.
pub const RETIRED: u8 = 4;

/// The fields that every public message starts with.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct EventPosition {
    /// The seq of the command that caused it.
    pub seq: u64,
    /// Timestamp of that command.
    pub time_ns: i64,
    /// Index of the event within the command, from 0. Messages about the whole command use that of its last event.
    pub index: u32,
    /// Instrument id.
    pub instrument: u32,
    /// Any of [`END_OF_EVENT`], [`AUCTION`] and [`RETIRED`].
    pub flags: u8,
}

/// One public message. Prices are in ticks and quantities in lots; `shown` is an order's displayed quantity.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Message {
    /// An instrument was listed, with an empty book.
    InstrumentListed {
        /// ASCII, padded with zeros.
        symbol: [u8; 16],
        /// The price of one tick.
        tick_size: Decimal,
        /// The quantity of one lot.
        lot_size: Decimal,
    },
    /// An order joined the back of the queue at its price.
    OrderAdded {
        /// Order id.
        order_id: u64,
        /// Limit price.
        price: i64,
        /// Displayed quantity.
        shown: i64,
        /// Buy or sell.
        side: Side,
    },
    /// A resting order has traded.
    OrderExecuted {
        /// Order id.
        order_id: u64,
        /// Trade id. Trades are numbered from 1.
        trade_id: u64,
        /// Executed quantity.
        quantity: i64,
        /// Remaining displayed quantity. At 0 the order leaves the book.
        shown: i64,
    },
    /// An order's displayed quantity was reduced. It keeps its priority.
    OrderReduced {
        /// Order id.
        order_id: u64,
        /// New displayed quantity.
        shown: i64,
    },
    /// An order's price or quantity was replaced.
    OrderReplaced {
        /// Order id.
        order_id: u64,
        /// New price.
        price: i64,
        /// New displayed quantity.
        shown: i64,
        /// If false, the order moves to the back of the queue at its price.
        priority_kept: bool,
    },
    /// An iceberg displays its next slice.
    OrderRefreshed {
        /// Order id.
        order_id: u64,
        /// Limit price, unchanged.
        price: i64,
        /// New displayed quantity.
        shown: i64,
        /// Side, unchanged.
        side: Side,
        /// True after an auction. Otherwise the order had left the book and rejoins at the back of the queue.
        priority_kept: bool,
    },
    /// An order left the book.
    OrderDeleted {
        /// Order id.
        order_id: u64,
    },
    /// The state of a price level after the command.
    LevelChanged {
        /// Price of the level.
        price: i64,
        /// Total displayed quantity.
        quantity: i64,
        /// Number of orders; 0 if the level is gone.
        orders: u32,
        /// Buy or sell.
        side: Side,
    },
    /// Two orders have traded.
    Traded {
        /// Trade id. Trades are numbered from 1.
        trade_id: u64,
        /// Trade price.
        price: i64,
        /// Trade quantity.
        quantity: i64,
        /// The taker's side; `Both` in an auction.
        aggressor: OptionalSide,
    },
    /// A trade was busted. The books are unchanged.
    TradeBroken {
        /// Id of the busted trade.
        trade_id: u64,
        /// Trade price.
        price: i64,
        /// Trade quantity.
        quantity: i64,
    },
    /// The instrument's trading phase was set.
    MarketPhase {
        /// The new phase.
        phase: TradingPhase,
    },
    /// A crossed book was uncrossed; the trades follow.
    AuctionResult {
        /// Auction price.
        price: i64,
        /// Executed volume.
        volume: i64,
    },
    /// The indicative auction result; `None` if the book is not crossed.
    Indicative(Option<Indication>),
    /// Statistics of the day so far.
    Statistics(Statistics),
}

/// The indicative result of an auction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Indication {
    /// Indicative price in ticks.
    pub price: i64,
    /// Executable volume in lots.
    pub volume: i64,
    /// Imbalance at that price in lots: positive for buys, negative for sells.
    pub surplus: i64,
}

impl Indication {
    /// Asks the engine, which alone knows the hidden quantities and the orders that are due.
    pub fn of(engine: &engine::Engine, instrument: u32) -> Option<Self> {
        let found = engine.indicative(instrument)?;
        Some(Self { price: found.price, volume: found.volume, surplus: found.surplus })
    }
}

/// An instrument's statistics for the day so far.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Statistics {
    /// The first price of the day.
    pub open: Option<i64>,
    /// The highest price of the day.
    pub high: Option<i64>,
    /// The lowest price of the day.
    pub low: Option<i64>,
    /// The last price, possibly from an earlier day.
    pub last: Option<i64>,
    /// Traded volume in lots.
    pub volume: i64,
    /// Number of trades.
    pub trades: u64,
}
