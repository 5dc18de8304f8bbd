//! Extended cancels and replaces, which carry the expected ids and terms of their order. A sender's view of its orders
//! is stale while a response is in flight, so the engine checks these fields on execution.

use crate::protocol::optional::Optional;
use messages::{
    exec_inst::ExecInst, optional_side::OptionalSide, ord_type::OrdType, self_trade_prevention::SelfTradePrevention,
    time_in_force::TimeInForce,
};

/// A reference to one of the session's live orders. The order must match every field that is given.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OrderRef {
    /// The engine's id of the order; 0 to look it up by `orig_cl_ord_id`.
    pub order_id: u64,
    /// The order's current client order id; 0 if `order_id` alone identifies it.
    pub orig_cl_ord_id: u64,
    /// The expected instrument.
    pub instrument: Option<u32>,
    /// The expected side.
    pub side: OptionalSide,
}

impl OrderRef {
    /// Creates a reference by order id alone.
    pub const fn by_order_id(order_id: u64) -> Self {
        Self { order_id, orig_cl_ord_id: 0, instrument: None, side: OptionalSide::Both }
    }

    /// Creates a reference by client order id alone.
    pub const fn by_cl_ord_id(orig_cl_ord_id: u64) -> Self {
        Self { orig_cl_ord_id, ..Self::by_order_id(0) }
    }
}

/// A replace (FIX G) that also verifies the order's identity and terms. An omitted price, stop price or quantity is
/// left unchanged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExtendedReplace {
    /// The order to replace.
    pub order: OrderRef,
    /// The new client order id; 0 keeps the current id.
    pub cl_ord_id: u64,
    /// The new price in ticks. For a `Stop` order, which has no limit price, it is the new stop price.
    pub price: Optional,
    /// Stop price in ticks. For a `Stop` order, the new value (instead of `price`); otherwise the expected value.
    pub stop_price: Optional,
    /// The new total in lots, including fills.
    pub quantity: Optional,
    /// The terms that the sender expects the order to have.
    pub expected: ExpectedTerms,
}

impl ExtendedReplace {
    /// Creates a replace with no changes and no expected terms.
    pub const fn of(order: OrderRef) -> Self {
        let none = Optional::NONE;
        Self { order, cl_ord_id: 0, price: none, stop_price: none, quantity: none, expected: ExpectedTerms::ANY }
    }
}

/// Terms that a replace cannot change. Each given value must match the order; 0 expects the attribute to be absent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExpectedTerms {
    /// Iceberg slice size in lots.
    pub display_quantity: Optional,
    /// Expire time in nanoseconds since 1970.
    pub expire_time_ns: Optional,
    /// The account number.
    pub account: Optional,
    /// The self-trade group.
    pub self_trade_group: Optional,
    /// The order type. A triggered `StopLimit` order counts as `Limit`.
    pub ord_type: Option<OrdType>,
    /// The time in force.
    pub time_in_force: Option<TimeInForce>,
    /// The execution instructions: post-only or not.
    pub instructions: Option<ExecInst>,
    /// The self-trade prevention mode.
    pub self_trade_prevention: Option<SelfTradePrevention>,
}

impl ExpectedTerms {
    /// Matches any order.
    pub const ANY: Self = Self {
        display_quantity: Optional::NONE,
        expire_time_ns: Optional::NONE,
        account: Optional::NONE,
        self_trade_group: Optional::NONE,
        ord_type: None,
        time_in_force: None,
        instructions: None,
        self_trade_prevention: None,
    };

    /// Returns the first expected term that differs from the order's.
    pub fn first_mismatch(&self, actual: &FixedTerms) -> Option<Term> {
        let terms = [
            (Term::OrdType, matches(self.ord_type, actual.ord_type)),
            (Term::TimeInForce, matches(self.time_in_force, actual.time_in_force)),
            (Term::Account, matches(self.account.get(), actual.account.into())),
            (Term::DisplayQuantity, matches(self.display_quantity.get(), actual.display_quantity.get().unwrap_or(0))),
            (Term::ExpireTime, matches(self.expire_time_ns.get(), actual.expire_time_ns.get().unwrap_or(0))),
            (Term::Instructions, matches(self.instructions, actual.instructions)),
            (Term::SelfTradeGroup, matches(self.self_trade_group.get(), actual.self_trade_group.into())),
            (Term::SelfTradePrevention, matches(self.self_trade_prevention, actual.self_trade_prevention)),
        ];
        terms.into_iter().find_map(|(term, is_match)| (!is_match).then_some(term))
    }
}

/// Returns true if `expected` is `None` or equals `actual`.
pub fn matches<T: PartialEq>(expected: Option<T>, actual: T) -> bool {
    expected.is_none_or(|expected| expected == actual)
}

/// The terms of a live order that a replace cannot change. [`ExpectedTerms`] describes the fields.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs)]
pub struct FixedTerms {
    pub ord_type: OrdType,
    pub time_in_force: TimeInForce,
    pub account: u32,
    pub display_quantity: Optional,
    pub expire_time_ns: Optional,
    pub instructions: ExecInst,
    pub self_trade_group: u32,
    pub self_trade_prevention: SelfTradePrevention,
}

/// Identifies a field of [`FixedTerms`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs)]
pub enum Term {
    OrdType,
    TimeInForce,
    Account,
    DisplayQuantity,
    ExpireTime,
    Instructions,
    SelfTradeGroup,
    SelfTradePrevention,
}
