//! Administrative commands and session settings.

use crate::protocol::optional::Optional;
use messages::optional_side::OptionalSide;
pub use messages::trade_kind::TradeKind;
pub use messages::user_action::UserAction;
pub use messages::{cancel_on::CancelOn, risk_scope::RiskScope, session_end::SessionEnd, trading_phase::TradingPhase};

/// Sets when the sending session's orders are cancelled automatically.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConfigureSession {
    /// When to cancel the orders: on disconnect, on logoff, or both. Unknown bits are kept, so validation can reject
    /// them.
    pub cancel_on: CancelOn,
    /// Time for which orders survive a disconnect without a new logon.
    pub grace_ns: Optional,
}

/// Subscribes to a copy of another session's events. The sequencer executes it; an engine without a sequencer rejects
/// it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DropCopy {
    /// The session to copy.
    pub session: u32,
    /// True to subscribe, false to unsubscribe.
    pub on: bool,
}

/// Replaces all rules of an instrument. An absent value disables that rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SetInstrumentRules {
    /// Instrument id.
    pub instrument: u32,
    /// Lowest price of an order, in ticks.
    pub band_low: Optional,
    /// Highest price of an order, in ticks.
    pub band_high: Optional,
    /// Maximum distance of a trade from the last price, in ticks.
    pub collar: Optional,
    /// Price in ticks that stands in for the last price until the first trade.
    pub reference_price: Optional,
    /// Maximum order quantity in lots.
    pub order_quantity_max: Optional,
    /// Maximum order value in ticks × lots.
    pub order_value_max: Optional,
}

/// The smallest order in an instrument. An absent value disables that rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OrderMinimums {
    /// In lots.
    pub quantity: Optional,
    /// In ticks × lots.
    pub value: Optional,
}

impl OrderMinimums {
    /// No minimums.
    pub const NONE: Self = Self { quantity: Optional::NONE, value: Optional::NONE };
}

/// Changes a trading phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SetPhase {
    /// Instrument id; `None` for all.
    pub instrument: Option<u32>,
    /// The new phase.
    pub phase: TradingPhase,
}

/// Halts trading, or lifts a halt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SetHalt {
    /// Instrument id; `None` for all.
    pub instrument: Option<u32>,
    /// True to halt; `None` if the encoded boolean is invalid.
    pub on: Option<bool>,
}

/// Schedules a phase change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SchedulePhase {
    /// Instrument id.
    pub instrument: u32,
    /// Time of the first change.
    pub time_ns: i64,
    /// Repeat interval; 0 for once.
    pub interval_ns: i64,
    /// The new phase.
    pub phase: TradingPhase,
}

/// Removes all entries from an instrument's schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClearSchedule {
    /// Instrument id.
    pub instrument: u32,
}

/// Voids a trade.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BustTrade {
    /// Trade id from the fill.
    pub trade_id: u64,
}

/// Records a trade that was matched elsewhere.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReportTrade {
    /// Instrument id.
    pub instrument: u32,
    /// Price, to the nearest tick.
    pub price: i64,
    /// Quantity in lots.
    pub quantity: i64,
    /// Side of the incoming order; `Both` if there is none, or it is unknown.
    pub aggressor: OptionalSide,
    /// Any kind but `Matched`.
    pub kind: TradeKind,
    /// The exact price minus `price`, in hundredths of a tick from -50 to 50.
    pub price_offset: i8,
}

/// Sets the last price of an instrument that follows another market, and triggers its stops.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SetLastPrice {
    /// Instrument id.
    pub instrument: u32,
    /// Price in ticks; 0 keeps the last price.
    pub price: i64,
    /// Up to this many lots of a crossed book first trade at `price`, as in an auction.
    pub uncross_quantity: i64,
}

/// Replaces all risk limits of a session or an account. An absent value disables that limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SetLimits {
    /// Kind of `id`.
    pub scope: RiskScope,
    /// The id of the session or the account.
    pub id: u32,
    /// Maximum order quantity in lots.
    pub order_quantity_max: Optional,
    /// Maximum order value in ticks × lots.
    pub order_value_max: Optional,
    /// Maximum position in lots, long or short.
    pub position_max: Optional,
    /// Window of the rate limit; 0 for no rate limit.
    pub rate_interval_ns: i64,
    /// Maximum messages per window.
    pub messages_max: Option<u32>,
    /// Maximum live orders.
    pub open_orders_max: Option<u32>,
    /// When to cancel the orders: on disconnect, on logoff, or both. Unknown bits are kept, so validation can reject
    /// them.
    pub cancel_on: CancelOn,
}

/// Sets the position of a session or an account.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SetPosition {
    /// Kind of `id`.
    pub scope: RiskScope,
    /// The id of the session or the account.
    pub id: u32,
    /// Instrument id.
    pub instrument: u32,
    /// Lots bought minus lots sold.
    pub position: i64,
}

/// Engages or releases the kill switch of a session or an account.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SetKillSwitch {
    /// Kind of `id`.
    pub scope: RiskScope,
    /// The id of the session or the account.
    pub id: u32,
    /// True to engage; `None` if the encoded boolean is invalid.
    pub engaged: Option<bool>,
}

/// Disables, enables, kills or releases a user.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SetUserStatus {
    /// The user's name, padded with zeros; all zeros if `session` is given.
    pub user: [u8; 16],
    /// If not 0, the command applies to this session's tenant instead of `user`.
    pub session: u32,
    /// The status change.
    pub action: UserAction,
}
