//! Decoded commands. Their values are well-typed but not yet validated.

pub use crate::protocol::addressing::*;
pub use crate::protocol::administration::*;
pub use crate::protocol::calendars::*;
pub use crate::protocol::customers::*;
pub use crate::protocol::extensions::AccountName;
pub use crate::protocol::funds::*;
pub use crate::protocol::optional::Optional;
use messages::{
    amend_instrument_codec, bust_trade_codec, cancel_order_codec, cancel_order_extended_codec, clear_schedule_codec,
    configure_session_codec, define_instrument_codec, delist_instrument_codec, drop_copy_codec, mass_cancel_codec,
    new_order_codec, new_order_extended_codec, reduce_order_codec, replace_order_codec, replace_order_extended_codec,
    report_execution_codec, report_trade_codec, schedule_phase_codec, set_halt_codec, set_instrument_rules_codec,
    set_instrument_rules_extended_codec, set_kill_switch_codec, set_last_price_codec, set_limits_codec,
    set_phase_codec, set_position_codec, set_user_status_codec,
};
pub use messages::{
    exec_inst::ExecInst, optional_side::OptionalSide, ord_type::OrdType, self_trade_prevention::SelfTradePrevention,
    side::Side, time_in_force::TimeInForce,
};

/// One command of a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Command {
    /// A new order.
    New(NewOrder),
    /// Cancels a live order.
    Cancel(CancelOrder),
    /// Reduces a live order, which keeps its priority.
    Reduce(ReduceOrder),
    /// Changes the price and quantity of a live order.
    Replace(ReplaceOrder),
    /// Cancels the session's orders that match a filter.
    MassCancel(MassCancel),
    /// Opens a book.
    DefineInstrument(Instrument),
    /// Relists an instrument with new terms under a new id.
    AmendInstrument(AmendInstrument),
    /// Closes an instrument permanently.
    DelistInstrument(DelistInstrument),
    /// A new order with attributes.
    NewExtended(ExtendedOrder),
    /// A cancel that addresses its order by either id, and may check its instrument and side.
    CancelExtended(OrderRef),
    /// A replace that addresses its order like `CancelExtended`, and may check its other terms.
    ReplaceExtended(ExtendedReplace),
    /// Sets when the session's orders are cancelled automatically.
    ConfigureSession(ConfigureSession),
    /// Subscribes to another session's events.
    DropCopy(DropCopy),
    /// Sets an instrument's price bands, collar and size limits.
    SetInstrumentRules(SetInstrumentRules),
    /// The same with minimums, which the plain command removes.
    SetInstrumentRulesExtended(SetInstrumentRules, OrderMinimums),
    /// Changes the trading phase.
    SetPhase(SetPhase),
    /// Halts trading, or lifts a halt.
    SetHalt(SetHalt),
    /// Schedules a phase change.
    SchedulePhase(SchedulePhase),
    /// Removes an instrument's scheduled phase changes.
    ClearSchedule(ClearSchedule),
    /// Drafts, sets or assigns a trading calendar.
    Calendar(CalendarCommand),
    /// Voids a trade.
    BustTrade(BustTrade),
    /// Records a trade that was matched elsewhere.
    ReportTrade(ReportTrade),
    /// Reduces a live order by its part in a reported trade.
    ReportExecution(ReduceOrder),
    /// Sets the last price.
    SetLastPrice(SetLastPrice),
    /// Enters an order whose trades trigger no stop.
    ReportAggressor(ReportAggressor),
    /// Sets the risk limits of a session or an account.
    SetLimits(SetLimits),
    /// Sets the position of a session or an account.
    SetPosition(SetPosition),
    /// Gives this owner's account name its permanent number.
    NameAccount([u8; 16], AccountName),
    /// Engages or releases a kill switch.
    SetKillSwitch(SetKillSwitch),
    /// Disables, enables, kills or releases a user.
    SetUserStatus(SetUserStatus),
    /// Changes a customer or its keys, or lists a gateway's client.
    Customer(CustomerCommand),
    /// Defines an asset or a funded instrument, sets fees, or transfers funds.
    Funds(FundsCommand),
}

const _: () = assert!(size_of::<Command>() <= 112, "a command is passed by value");

impl Command {
    /// Returns the prefetch hint for this command sent by `session`, if it addresses an order.
    #[inline]
    pub fn prefetch_hint(&self, session: u32) -> Option<PrefetchHint> {
        let hint_for = |cl_ord_id| PrefetchHint { session, cl_ord_id, terms: None, account: 0 };
        match self {
            Self::New(order) => {
                let terms = Some((order.instrument, order.side, order.price.unwrap_or(0)));
                Some(PrefetchHint { terms, account: order.account, ..hint_for(order.cl_ord_id) })
            }
            Self::ReportAggressor(order) => Some(hint_for(order.cl_ord_id)),
            Self::Cancel(cancel) => Some(hint_for(cancel.orig_cl_ord_id)),
            Self::Reduce(reduce) | Self::ReportExecution(reduce) => Some(hint_for(reduce.orig_cl_ord_id)),
            Self::Replace(replace) => Some(hint_for(replace.orig_cl_ord_id)),
            Self::CancelExtended(order) | Self::ReplaceExtended(ExtendedReplace { order, .. }) => {
                Some(hint_for(order.orig_cl_ord_id))
            }
            Self::NewExtended(extended) => Self::New(extended.order).prefetch_hint(session),
            _ => None,
        }
    }

    /// Returns the command's SBE template id.
    pub fn template(&self) -> u16 {
        match self {
            Self::New(_) => new_order_codec::SBE_TEMPLATE_ID,
            Self::Cancel(_) => cancel_order_codec::SBE_TEMPLATE_ID,
            Self::Reduce(_) => reduce_order_codec::SBE_TEMPLATE_ID,
            Self::Replace(_) => replace_order_codec::SBE_TEMPLATE_ID,
            Self::MassCancel(_) => mass_cancel_codec::SBE_TEMPLATE_ID,
            Self::DefineInstrument(_) => define_instrument_codec::SBE_TEMPLATE_ID,
            Self::AmendInstrument(_) => amend_instrument_codec::SBE_TEMPLATE_ID,
            Self::DelistInstrument(_) => delist_instrument_codec::SBE_TEMPLATE_ID,
            Self::NewExtended(_) => new_order_extended_codec::SBE_TEMPLATE_ID,
            Self::CancelExtended(_) => cancel_order_extended_codec::SBE_TEMPLATE_ID,
            Self::ReplaceExtended(_) => replace_order_extended_codec::SBE_TEMPLATE_ID,
            Self::ConfigureSession(_) => configure_session_codec::SBE_TEMPLATE_ID,
            Self::DropCopy(_) => drop_copy_codec::SBE_TEMPLATE_ID,
            Self::SetInstrumentRules(_) => set_instrument_rules_codec::SBE_TEMPLATE_ID,
            Self::SetInstrumentRulesExtended(..) => set_instrument_rules_extended_codec::SBE_TEMPLATE_ID,
            Self::SetPhase(_) => set_phase_codec::SBE_TEMPLATE_ID,
            Self::SetHalt(_) => set_halt_codec::SBE_TEMPLATE_ID,
            Self::SchedulePhase(_) => schedule_phase_codec::SBE_TEMPLATE_ID,
            Self::ClearSchedule(_) => clear_schedule_codec::SBE_TEMPLATE_ID,
            Self::Customer(command) => command.template(),
            Self::Calendar(command) => command.template(),
            Self::Funds(command) => command.template(),
            Self::BustTrade(_) => bust_trade_codec::SBE_TEMPLATE_ID,
            Self::ReportTrade(_) => report_trade_codec::SBE_TEMPLATE_ID,
            Self::ReportExecution(_) => report_execution_codec::SBE_TEMPLATE_ID,
            Self::SetLastPrice(_) => set_last_price_codec::SBE_TEMPLATE_ID,
            Self::ReportAggressor(_) => messages::report_aggressor_codec::SBE_TEMPLATE_ID,
            Self::SetLimits(_) => set_limits_codec::SBE_TEMPLATE_ID,
            Self::NameAccount(..) => messages::name_account_codec::SBE_TEMPLATE_ID,
            Self::SetPosition(_) => set_position_codec::SBE_TEMPLATE_ID,
            Self::SetKillSwitch(_) => set_kill_switch_codec::SBE_TEMPLATE_ID,
            Self::SetUserStatus(_) => set_user_status_codec::SBE_TEMPLATE_ID,
        }
    }

    /// Returns true for an administrative or treasury command.
    pub fn is_administration(&self) -> bool {
        let admin_templates = define_instrument_codec::SBE_TEMPLATE_ID..=set_halt_codec::SBE_TEMPLATE_ID;
        admin_templates.contains(&self.template())
            || matches!(
                self,
                Self::SetUserStatus(_)
                    | Self::SetInstrumentRulesExtended(..)
                    | Self::AmendInstrument(_)
                    | Self::DelistInstrument(_)
                    | Self::Customer(_)
                    | Self::NameAccount(..)
                    | Self::Calendar(_)
                    | Self::Funds(_)
                    | Self::ReportTrade(_)
                    | Self::ReportExecution(_)
                    | Self::SetLastPrice(_)
                    | Self::ReportAggressor(_)
            )
    }
}

/// A new order, like FIX NewOrderSingle (D).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NewOrder {
    /// Client order id, unique among the session's live orders.
    pub cl_ord_id: u64,
    /// Limit price in ticks; `None` for a market order.
    pub price: Option<i64>,
    /// Quantity in lots.
    pub quantity: i64,
    /// Instrument id.
    pub instrument: u32,
    /// Account given by the client, echoed in events.
    pub account: u32,
    /// Buy or sell.
    pub side: Side,
    /// Market, limit, stop or stop-limit.
    pub ord_type: OrdType,
    /// Time in force.
    pub time_in_force: TimeInForce,
}

/// A new order with attributes that `NewOrder` has no fields for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExtendedOrder {
    /// The basic fields.
    pub order: NewOrder,
    /// The optional attributes.
    pub attributes: Attributes,
}

/// An immediate-or-cancel limit order that repeats a part of another market's aggressor. The stops that its trades
/// reach wait for a [`SetLastPrice`], or for the next trade.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReportAggressor {
    /// Client order id.
    pub cl_ord_id: u64,
    /// Limit price in ticks.
    pub price: i64,
    /// Quantity in lots.
    pub quantity: i64,
    /// Instrument id.
    pub instrument: u32,
    /// Side.
    pub side: Side,
    /// The action at an order of the same session.
    pub self_trade_prevention: SelfTradePrevention,
}

impl From<ReportAggressor> for ExtendedOrder {
    fn from(aggressor: ReportAggressor) -> Self {
        let ReportAggressor { cl_ord_id, price, quantity, instrument, side, self_trade_prevention } = aggressor;
        let (price, ord_type, time_in_force) = (Some(price), OrdType::Limit, TimeInForce::ImmediateOrCancel);
        let order = NewOrder { cl_ord_id, price, quantity, instrument, account: 0, side, ord_type, time_in_force };
        Self { order, attributes: Attributes { self_trade_prevention, ..Attributes::NONE } }
    }
}

impl From<NewOrder> for ExtendedOrder {
    fn from(order: NewOrder) -> Self {
        Self { order, attributes: Attributes::NONE }
    }
}

impl From<ExtendedOrder> for Command {
    /// Uses the short message whenever possible, so that an order always has the same encoding.
    fn from(extended: ExtendedOrder) -> Self {
        if extended.attributes == Attributes::NONE { Self::New(extended.order) } else { Self::NewExtended(extended) }
    }
}

/// Optional order attributes, fixed at acceptance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Attributes {
    /// Stop price in ticks.
    pub stop_price: Optional,
    /// Iceberg slice size in lots.
    pub display_quantity: Optional,
    /// Lots that must trade on arrival.
    pub minimum_quantity: Optional,
    /// Expire time, compared with frame timestamps.
    pub expire_time_ns: Optional,
    /// Group within which self-trade prevention applies; 0 for none.
    pub self_trade_group: u32,
    /// Execution instructions. Unknown bits are preserved, so that validation can reject them.
    pub instructions: ExecInst,
    /// Self-trade prevention mode.
    pub self_trade_prevention: SelfTradePrevention,
}

impl Attributes {
    /// No attributes, as for a plain `NewOrder`.
    pub const NONE: Self = Self {
        stop_price: Optional::NONE,
        display_quantity: Optional::NONE,
        minimum_quantity: Optional::NONE,
        expire_time_ns: Optional::NONE,
        self_trade_group: 0,
        instructions: ExecInst(0),
        self_trade_prevention: SelfTradePrevention::None,
    };
}

/// A cancel, like FIX OrderCancelRequest (F).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CancelOrder {
    /// Client order id of the live order.
    pub orig_cl_ord_id: u64,
}

/// Reduces the open quantity of a live order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReduceOrder {
    /// Client order id of the live order.
    pub orig_cl_ord_id: u64,
    /// Size of the reduction in lots.
    pub quantity: i64,
}

/// A replace, like FIX OrderCancelReplaceRequest (G). Keeps priority only at the same price and if the quantity does
/// not rise.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplaceOrder {
    /// New client order id; may equal the old one.
    pub cl_ord_id: u64,
    /// Client order id of the live order.
    pub orig_cl_ord_id: u64,
    /// New price in ticks.
    pub price: i64,
    /// New total in lots, including fills.
    pub quantity: i64,
}

/// Cancels the session's own orders, like FIX OrderMassCancelRequest (q).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MassCancel {
    /// Instrument filter; `None` for all.
    pub instrument: Option<u32>,
    /// Side filter.
    pub side: OptionalSide,
    /// Account filter, from logic version 3 on; `None` for all.
    pub account: Option<u32>,
}

/// The definition of an instrument.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Instrument {
    /// Instrument id, chosen by the sender.
    pub id: u32,
    /// ASCII, padded with zeros.
    pub symbol: [u8; 16],
    /// The price of one tick.
    pub tick_size: Decimal,
    /// The quantity of one lot.
    pub lot_size: Decimal,
}

/// Changes an instrument's symbol, tick size or lot size.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AmendInstrument {
    /// The id to retire.
    pub instrument: u32,
    /// The new terms, with an unused id above the old one.
    pub successor: Instrument,
}

/// Closes an instrument permanently, cancels its orders and frees its symbol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DelistInstrument {
    /// Instrument id.
    pub instrument: u32,
}

/// The number mantissa × 10^exponent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Decimal {
    /// Digits.
    pub mantissa: i64,
    /// Power of ten.
    pub exponent: i8,
}

impl Decimal {
    /// Strips trailing zeros from a non-zero mantissa.
    pub fn normalized(mut self) -> Self {
        while self.mantissa != 0 && self.mantissa % 10 == 0 {
            self.mantissa /= 10;
            self.exponent += 1;
        }
        self
    }
}

/// The lookups that an upcoming command will make.
#[derive(Clone, Copy, Debug)]
pub struct PrefetchHint {
    /// The sending session.
    pub session: u32,
    /// The client order id to look up.
    pub cl_ord_id: u64,
    /// Instrument, side and price of a new order.
    pub terms: Option<(u32, Side, i64)>,
    /// Account of a new order.
    pub account: u32,
}

/// Returns the other side.
#[inline]
pub fn opposite(side: Side) -> Side {
    if side == Side::Buy { Side::Sell } else { Side::Buy }
}
