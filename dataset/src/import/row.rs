//! The rows that pass between the readers, the importer and its report. `dataset/importing/rows.py` has their NumPy
//! types.

/// Sentinel for a missing price or quantity.
pub const ABSENT: i64 = i64::MIN;
/// The instrument id of a message about the whole exchange.
pub const EVERY_INSTRUMENT: u32 = 0;

/// The effect of a market data message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Action {
    /// A new order; without a price, a market order.
    Add = 1,
    /// A new order that takes no liquidity: it is post-only, or the exchange cancelled it at once without a fill.
    AddUntraded,
    /// Reduces an order by the quantity.
    Reduce,
    /// Removes an order.
    Delete,
    /// Sets an order's price and open quantity. A new price or a larger quantity loses priority.
    Modify,
    /// Replaces an order by `new_order`, which joins the end of the queue.
    Replace,
    /// A resting order traded, and is reduced by the traded quantity.
    Execute,
    /// A resting order traded. A later `Reduce` or `Modify` deducts the quantity.
    Fill,
    /// The aggressor's side of the `Fill`s that follow.
    Trade,
    /// A trade without a visible order. Its side is that of the resting order.
    HiddenTrade,
    /// The total of an auction.
    CrossTrade,
    /// A resting order traded this quantity in an auction.
    CrossExecution,
    /// The exchange voided a trade.
    BrokenTrade,
    /// Removes all orders of the instrument.
    Clear,
    /// Matching stops.
    Halt,
    /// Matching continues.
    Resume,
    /// Lists the instrument.
    List,
    /// The exchange rejected an order that the file has shown as new.
    Reject,
    /// Removes the rest of an order after the execution that the same message reports.
    DeleteRest,
    /// An order's time in force has ended, without a message.
    Expire,
    /// The exchange collects orders without matching them.
    PreOpen,
    /// Trading hours begin. It ends the instrument's halt; for [`EVERY_INSTRUMENT`], it ends none.
    Open,
    /// Trading hours end, for the instrument or for [`EVERY_INSTRUMENT`].
    Close,
    /// The file of a day has ended, and with it all orders and ids. It has no message.
    Night,
}

impl Action {
    const ALL: [Self; 24] = {
        use Action::*;
        [
            Add,
            AddUntraded,
            Reduce,
            Delete,
            Modify,
            Replace,
            Execute,
            Fill,
            Trade,
            HiddenTrade,
            CrossTrade,
            CrossExecution,
            BrokenTrade,
            Clear,
            Halt,
            Resume,
            List,
            Reject,
            DeleteRest,
            Expire,
            PreOpen,
            Open,
            Close,
            Night,
        ]
    };

    /// Returns the action with this code.
    pub fn of(code: u8) -> Option<Self> {
        Self::ALL.get(usize::from(code).checked_sub(1)?).copied()
    }

    /// Returns true for a message about an order that the exchange has.
    pub fn changes_order(self) -> bool {
        use Action::*;
        matches!(self, Reduce | Delete | Modify | Replace | Execute | Fill | CrossExecution | Reject)
    }
}

/// A market data message in a form that is common to all formats.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(C)]
pub struct MarketRow {
    /// Number of the message or line in its file, from 1. The upper bits identify the file.
    pub message: u64,
    /// The exchange's timestamp.
    pub time_ns: i64,
    /// The exchange's order id, which is unique within the instrument.
    pub order: u64,
    /// The order id after an [`Action::Replace`].
    pub new_order: u64,
    /// Price in ticks, or [`ABSENT`].
    pub price: i64,
    /// Quantity in lots, or [`ABSENT`].
    pub quantity: i64,
    /// The id with which the instrument was declared.
    pub instrument: u32,
    /// An [`Action`].
    pub action: u8,
    /// 1 buy, 2 sell, 0 unknown.
    pub side: u8,
    /// A [`Finding`], in the rows that the importer returns. A reader sets [`Finding::RoundedQuantity`].
    pub finding: u8,
    /// TimeInForce (59) of a new order: 3 is immediate or cancel, 4 is fill or kill, and any other order rests.
    pub time_in_force: u8,
    /// A trade's exact price minus `price`, in hundredths of a tick from -50 to 50.
    pub price_offset: i64,
    /// The number by which an [`Action::BrokenTrade`] names a trade, or 0.
    pub match_number: u64,
}

impl MarketRow {
    /// Returns true if the message has exactly this price.
    pub fn is_at(&self, price: i64) -> bool {
        (self.price, self.price_offset) == (price, 0)
    }
}

/// The outcome of importing an execution, or a message that needed special handling. `dataset/importing/rows.py`
/// describes each for the report.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
#[allow(missing_docs)]
pub enum Finding {
    Reproduced = 1,
    OtherOrderFirst,
    OtherPrice,
    AboveOpenQuantity,
    BetterPriceOpen,
    WhileNotMatching,
    ExecutionOfUnknownOrder,
    CrossedBook,
    StaleOrder,
    ReusedId,
    UnknownOrder,
    HiddenTrade,
    CrossTrade,
    BrokenTrade,
    OutOfRange,
    CancelledOnEntry,
    Rejected,
    AuctionExecution,
    RestoredOrder,
    UnconfirmedTrade,
    RoundedQuantity,
    TradeNotReproduced,
    TradeNotInFile,
    EstimatedPrice,
    UnseenOrder,
    Busted,
    NoChange,
    OtherFill,
}
