//! Events in canonical form: without time, seq or encoding, which are added when they are sent or recorded.
//!
//! Each variant starts with its session, and `repr(C)` keeps it there, so that the session can be read without a
//! branch.

use crate::protocol::command::{Attributes, Instrument, OrdType, Side, TimeInForce, TradeKind, TradingPhase};
use crate::protocol::fees::FillFees;
use crate::protocol::optional::Optional;
pub use messages::{
    cancel_reason::CancelReason, mass_cancel_response::MassCancelResponse, reject_reason::RejectReason,
};

/// An effect of a command, a tick or the end of a logon.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(C, u8)] // a niche-encoded tag would cost five more instructions per match
pub enum Event {
    /// An order was accepted. Its fills follow, if any.
    Accepted(Accepted),
    /// A command was rejected and changed nothing.
    Rejected(Rejected),
    /// Two orders traded, or a trade was reported.
    Filled(Fill),
    /// An order was reduced and kept its priority.
    Reduced(Reduced),
    /// An order was cancelled.
    Cancelled(Cancelled),
    /// An order was replaced.
    Replaced(Replaced),
    /// A mass cancel has completed or is still in progress. It follows the cancels that it counts.
    MassCancelled(MassCancelled),
    /// An instrument was defined.
    InstrumentDefined(InstrumentDefined),
    /// An order with attributes was accepted.
    AcceptedExtended(AcceptedExtended),
    /// A stop order was triggered and trades next.
    Triggered(Triggered),
    /// An iceberg displays its next slice, at the back of its queue.
    Refreshed(Refreshed),
    /// An instrument's trading phase was set.
    PhaseChanged(PhaseChanged),
    /// An auction has ended at one price; its fills follow.
    Uncrossed(Uncrossed),
    /// An administrative command or a session setting was executed.
    Administered(Administered),
    /// A trade was voided.
    TradeBusted(TradeBusted),
}

const _: () = assert!(size_of::<Event>() <= 112, "an event is written on the hot path");

/// See [`Event::Accepted`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(C)]
pub struct Accepted {
    /// Owning session.
    pub session: u32,
    /// Instrument id.
    pub instrument: u32,
    /// Order id. Accepted orders are numbered from 1.
    pub order_id: u64,
    /// Client order id.
    pub cl_ord_id: u64,
    /// Limit price in ticks; `None` for a market order.
    pub price: Option<i64>,
    /// Quantity in lots.
    pub quantity: i64,
    /// Account given by the client.
    pub account: u32,
    /// Buy or sell.
    pub side: Side,
    /// Market or limit.
    pub ord_type: OrdType,
    /// Time in force.
    pub time_in_force: TimeInForce,
}

/// See [`Event::Rejected`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(C)]
pub struct Rejected {
    /// Session that sent the command.
    pub session: u32,
    /// Client order id that the command addressed; 0 if none.
    pub cl_ord_id: u64,
    /// The command's template id.
    pub template: u16,
    /// Reject reason.
    pub reason: RejectReason,
}

/// A trade. Each party receives its own side of this one event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(C)]
pub struct Fill {
    /// The aggressing order.
    pub taker: Party,
    /// The resting order.
    pub maker: Party,
    /// Trade id. Trades are numbered from 1.
    pub trade_id: u64,
    /// Price in ticks: the maker's, or the auction price.
    pub price: i64,
    /// Quantity in lots.
    pub quantity: i64,
    /// Instrument id.
    pub instrument: u32,
    /// Side of the taker.
    pub taker_side: Side,
    /// True for an auction trade, or a reported one without an aggressor. The buyer then counts as the taker.
    pub auction: bool,
    /// Origin of the trade. It is neither encoded nor hashed.
    pub kind: TradeKind,
    /// The exact price of a reported trade minus `price`, in hundredths of a tick. It is neither encoded nor hashed.
    pub price_offset: i8,
    /// Terms of both fees. They are not hashed.
    pub fees: FillFees,
}

impl Fill {
    /// Returns true for a trade that was matched elsewhere. All fields of its parties are 0.
    #[inline]
    pub fn is_reported(&self) -> bool {
        self.kind != TradeKind::Matched
    }
}

/// One side of a trade.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(C)]
pub struct Party {
    /// Owning session.
    pub session: u32,
    /// The order's account. It is neither encoded nor hashed.
    pub account: u32,
    /// Order id.
    pub order_id: u64,
    /// Client order id.
    pub cl_ord_id: u64,
    /// Open lots after this trade.
    pub leaves: i64,
}

/// See [`Event::Reduced`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(C)]
pub struct Reduced {
    /// Owning session.
    pub session: u32,
    /// Instrument id.
    pub instrument: u32,
    /// Order id.
    pub order_id: u64,
    /// Client order id.
    pub cl_ord_id: u64,
    /// Size of the reduction in lots.
    pub quantity: i64,
    /// Lots left.
    pub leaves: i64,
    /// Reason for the reduction.
    pub reason: CancelReason,
}

/// See [`Event::Cancelled`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(C)]
pub struct Cancelled {
    /// Owning session.
    pub session: u32,
    /// Instrument id.
    pub instrument: u32,
    /// Order id.
    pub order_id: u64,
    /// Client order id.
    pub cl_ord_id: u64,
    /// Lots cancelled.
    pub quantity: i64,
    /// Cancel reason.
    pub reason: CancelReason,
}

/// See [`Event::Replaced`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(C)]
pub struct Replaced {
    /// Owning session.
    pub session: u32,
    /// Instrument id.
    pub instrument: u32,
    /// Order id, unchanged.
    pub order_id: u64,
    /// New client order id.
    pub cl_ord_id: u64,
    /// Previous client order id.
    pub orig_cl_ord_id: u64,
    /// New price in ticks.
    pub price: i64,
    /// The new total in lots.
    pub quantity: i64,
    /// Open lots, before any trade at the new price.
    pub leaves: i64,
    /// True if the order kept its queue position.
    pub priority_kept: bool,
}

/// See [`Event::MassCancelled`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(C)]
pub struct MassCancelled {
    /// Session that sent the command.
    pub session: u32,
    /// Number of orders cancelled so far.
    pub affected: u32,
    /// Completed, or still in progress.
    pub response: MassCancelResponse,
}

/// See [`Event::InstrumentDefined`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(C)]
pub struct InstrumentDefined {
    /// Session that sent the command.
    pub session: u32,
    /// The definition.
    pub instrument: Instrument,
}

/// See [`Event::AcceptedExtended`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(C)]
pub struct AcceptedExtended {
    /// Owning session.
    pub session: u32,
    /// Instrument id.
    pub instrument: u32,
    /// Order id. Accepted orders are numbered from 1.
    pub order_id: u64,
    /// Client order id.
    pub cl_ord_id: u64,
    /// Limit price in ticks; absent for a market or stop order.
    pub price: Optional,
    /// Quantity in lots.
    pub quantity: i64,
    /// Attributes from the command.
    pub attributes: Attributes,
    /// Account given by the client.
    pub account: u32,
    /// Buy or sell.
    pub side: Side,
    /// Market, limit, stop or stop-limit.
    pub ord_type: OrdType,
    /// Time in force.
    pub time_in_force: TimeInForce,
}

/// See [`Event::Triggered`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(C)]
pub struct Triggered {
    /// Owning session.
    pub session: u32,
    /// Instrument id.
    pub instrument: u32,
    /// Order id.
    pub order_id: u64,
    /// Client order id.
    pub cl_ord_id: u64,
}

/// See [`Event::Refreshed`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(C)]
pub struct Refreshed {
    /// Owning session.
    pub session: u32,
    /// Instrument id.
    pub instrument: u32,
    /// Order id.
    pub order_id: u64,
    /// Client order id.
    pub cl_ord_id: u64,
    /// Lots displayed.
    pub shown: i64,
    /// Open lots, including those displayed.
    pub leaves: i64,
}

/// See [`Event::PhaseChanged`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(C)]
pub struct PhaseChanged {
    /// Session that set the phase; 0 if it was scheduled.
    pub session: u32,
    /// Instrument id.
    pub instrument: u32,
    /// The new phase.
    pub phase: TradingPhase,
}

/// See [`Event::Uncrossed`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(C)]
pub struct Uncrossed {
    /// Session that ended the auction; 0 if it was scheduled.
    pub session: u32,
    /// Instrument id.
    pub instrument: u32,
    /// Auction price in ticks.
    pub price: i64,
    /// Executed volume in lots.
    pub volume: i64,
}

/// See [`Event::Administered`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(C)]
pub struct Administered {
    /// Session that sent the command.
    pub session: u32,
    /// The command's template id.
    pub template: u16,
    /// The instrument, session or account that the command addressed; for `SetUserStatus`, the user's session count.
    pub id: u32,
}

/// See [`Event::TradeBusted`]. Each party receives its own side of this one event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(C)]
pub struct TradeBusted {
    /// The fill's taker.
    pub first: BustedParty,
    /// The fill's maker.
    pub second: BustedParty,
    /// Trade id from the fill.
    pub trade_id: u64,
    /// Price in ticks.
    pub price: i64,
    /// Quantity in lots.
    pub quantity: i64,
    /// Instrument id.
    pub instrument: u32,
    /// The side of the first party's order.
    pub first_side: Side,
    /// Terms of the fill's fees, which are returned. They are not hashed.
    pub fees: FillFees,
}

impl TradeBusted {
    /// Returns true if the trade was a reported one. All fields of its parties are 0.
    pub fn is_reported(&self) -> bool {
        self.first.order_id == 0
    }
}

/// One side of a busted trade.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(C)]
pub struct BustedParty {
    /// Owning session.
    pub session: u32,
    /// Order id.
    pub order_id: u64,
    /// Client order id.
    pub cl_ord_id: u64,
}
