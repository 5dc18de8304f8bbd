//! The state of an order as its owner sees it, derived from events alone. Gateways, recorder, sinks and tables all use
//! this one model, so they agree.

use crate::live_orders::LiveOrder;
use crate::protocol::command::{ExecInst, ExtendedOrder, FixedTerms, NewOrder, Optional, OrdType, SelfTradePrevention};
use crate::protocol::rows::{EventRow, NO_PRICE};
use messages::{
    cancel_reason::CancelReason, cancelled_codec, filled_codec, reduced_codec, replaced_codec, trade_busted_codec,
    triggered_codec,
};

/// Status of an order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// In the book, or waiting for its stop price.
    Live,
    /// Completely filled.
    Filled,
    /// A Day order whose instrument has closed.
    DoneForDay,
    /// The remainder was cancelled.
    Cancelled,
    /// The expire time has passed.
    Expired,
    /// Never accepted.
    Rejected,
}

/// State of an order. `Id` is the client's own identifier, for protocols where that is not a number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Order<Id = ()> {
    /// The client's identifier; after a replace, the new one.
    pub id: Id,
    /// Numeric client order id, as the engine knows it.
    pub cl_ord_id: u64,
    /// Order id, assigned by the engine.
    pub order_id: u64,
    /// Instrument id.
    pub instrument: u32,
    /// Account given by the client; 0 for none.
    pub account: u32,
    /// Side (54).
    pub side: u8,
    /// OrdType (40).
    pub ord_type: u8,
    /// TimeInForce (59).
    pub time_in_force: u8,
    /// Current status.
    pub state: State,
    /// Reason for cancelling the remainder.
    pub reason: CancelReason,
    /// True if the order has been replaced at least once.
    pub is_replaced: bool,
    /// True for an untriggered stop order.
    pub is_untriggered: bool,
    /// Limit price in ticks.
    pub price: Optional,
    /// Stop price in ticks.
    pub stop_price: Optional,
    /// Iceberg slice size in lots.
    pub display_quantity: Optional,
    /// MinQty (110) in lots, which applies on arrival.
    pub minimum_quantity: Optional,
    /// Self-trade group; 0 for none.
    pub self_trade_group: u32,
    /// Post-only or not.
    pub instructions: ExecInst,
    /// The self-trade prevention mode.
    pub self_trade_prevention: SelfTradePrevention,
    /// Expire time in nanoseconds since 1970.
    pub expire_ns: Optional,
    /// Total quantity in lots. While the order is live, `traded` plus `leaves`.
    pub quantity: i64,
    /// Open quantity in lots.
    pub leaves: i64,
    /// Filled quantity in lots, excluding busted trades.
    pub traded: i64,
    /// Value of the fills in ticks × lots.
    pub value: i128,
    /// Lots busted while the order was live. The engine still counts them as filled when a replace sets a new total.
    pub busted: i64,
}

/// Returns the trade id of a fill or a bust.
pub fn trade_id(event: &EventRow) -> u64 {
    event.orig_cl_ord_id
}

/// The state as far as the engine knows it: fills include the busted ones, and are valued at the limit price.
impl From<&LiveOrder> for Order {
    fn from(live: &LiveOrder) -> Self {
        let LiveOrder { cl_ord_id, instrument, account, side, ord_type, time_in_force, price, quantity, .. } = *live;
        let order = NewOrder { cl_ord_id, instrument, account, side, ord_type, time_in_force, price, quantity };
        Self {
            order_id: live.order_id,
            state: State::Live,
            is_untriggered: live.stop_price.is_some(),
            leaves: quantity - live.filled,
            traded: live.filled,
            value: i128::from(price.unwrap_or_default()) * i128::from(live.filled),
            ..Self::rejected(&ExtendedOrder { order, attributes: live.attributes }, ())
        }
    }
}

impl<Id> Order<Id> {
    /// Creates an order from its `Accepted` event.
    pub fn accepted(event: &EventRow, id: Id) -> Self {
        Self {
            id,
            cl_ord_id: event.cl_ord_id,
            order_id: event.order_id,
            instrument: event.instrument,
            account: event.account,
            side: event.side,
            ord_type: event.ord_type,
            time_in_force: event.time_in_force,
            state: State::Live,
            reason: CancelReason::NullVal,
            is_replaced: false,
            is_untriggered: false,
            price: (event.price != NO_PRICE).then_some(event.price).into(),
            stop_price: Optional::NONE,
            display_quantity: Optional::NONE,
            minimum_quantity: Optional::NONE,
            self_trade_group: 0,
            instructions: ExecInst(0),
            self_trade_prevention: SelfTradePrevention::None,
            expire_ns: Optional::NONE,
            quantity: event.quantity,
            leaves: event.leaves,
            traded: 0,
            value: 0,
            busted: 0,
        }
    }

    /// Returns the terms that a replace cannot change, as the engine has them: a triggered stop-limit order is a limit
    /// order.
    pub fn fixed_terms(&self) -> FixedTerms {
        FixedTerms {
            ord_type: if self.is_untriggered { self.ord_type.into() } else { OrdType::Limit },
            time_in_force: self.time_in_force.into(),
            account: self.account,
            display_quantity: self.display_quantity,
            expire_time_ns: self.expire_ns,
            instructions: self.instructions,
            self_trade_group: self.self_trade_group,
            self_trade_prevention: self.self_trade_prevention,
        }
    }

    /// Creates an order from its `AcceptedExtended` event, whose attributes are in reused columns of the row.
    pub fn accepted_extended(event: &EventRow, id: Id) -> Self {
        let non_zero = |value: i64| Optional::from((value != 0).then_some(value));
        let stop_price = non_zero(event.contra_order_id as i64);
        Self {
            stop_price,
            is_untriggered: !stop_price.is_none(),
            display_quantity: non_zero(event.contra_leaves),
            minimum_quantity: non_zero(event.contra_cl_ord_id as i64),
            self_trade_group: event.contra_session,
            instructions: ExecInst(event.template as u8),
            self_trade_prevention: event.reason.into(),
            expire_ns: non_zero(event.orig_cl_ord_id as i64),
            ..Self::accepted(event, id)
        }
    }

    /// Creates the state of a rejected order.
    pub fn rejected(order: &ExtendedOrder, id: Id) -> Self {
        let ExtendedOrder { order, attributes } = order;
        Self {
            id,
            cl_ord_id: order.cl_ord_id,
            order_id: 0,
            instrument: order.instrument,
            account: order.account,
            side: order.side as u8,
            ord_type: order.ord_type as u8,
            time_in_force: order.time_in_force as u8,
            state: State::Rejected,
            reason: CancelReason::NullVal,
            is_replaced: false,
            is_untriggered: false,
            price: order.price.into(),
            stop_price: attributes.stop_price,
            display_quantity: attributes.display_quantity,
            minimum_quantity: attributes.minimum_quantity,
            self_trade_group: attributes.self_trade_group,
            instructions: attributes.instructions,
            self_trade_prevention: attributes.self_trade_prevention,
            expire_ns: attributes.expire_time_ns,
            quantity: order.quantity,
            leaves: 0,
            traded: 0,
            value: 0,
            busted: 0,
        }
    }

    /// Returns the same order with `id` as its client-side identifier.
    pub fn with_id<Other>(self, id: Other) -> Order<Other> {
        macro_rules! copy {
            ($($field:ident)+) => { Order { id, $($field: self.$field),+ } };
        }
        copy! {
            cl_ord_id order_id instrument account side ord_type time_in_force state reason is_replaced is_untriggered
            price stop_price display_quantity minimum_quantity self_trade_group instructions self_trade_prevention
            expire_ns quantity leaves traded value busted
        }
    }

    /// Applies a later event of this order. The caller updates `id`.
    #[inline]
    pub fn apply(&mut self, event: &EventRow) {
        match u16::from(event.kind) {
            filled_codec::SBE_TEMPLATE_ID => {
                self.leaves = event.leaves;
                self.traded += event.quantity;
                self.value += i128::from(event.price) * i128::from(event.quantity);
                self.state = if self.leaves == 0 { State::Filled } else { self.state };
            }
            reduced_codec::SBE_TEMPLATE_ID => {
                self.leaves = event.leaves;
                self.quantity = self.traded + self.leaves;
            }
            triggered_codec::SBE_TEMPLATE_ID => self.is_untriggered = false,
            replaced_codec::SBE_TEMPLATE_ID => {
                let is_stop = self.is_untriggered && self.price.is_none();
                *if is_stop { &mut self.stop_price } else { &mut self.price } = Some(event.price).into();
                (self.is_replaced, self.cl_ord_id, self.leaves) = (true, event.cl_ord_id, event.leaves);
                self.quantity = self.traded + self.leaves;
            }
            cancelled_codec::SBE_TEMPLATE_ID => {
                (self.leaves, self.reason) = (0, event.reason.into());
                self.state = match self.reason {
                    CancelReason::Expired => State::Expired,
                    CancelReason::DayEnded => State::DoneForDay,
                    _ => State::Cancelled,
                };
            }
            trade_busted_codec::SBE_TEMPLATE_ID => self.bust(event),
            _ => {}
        }
    }

    /// Applies a bust. Busted quantity does not become open again: a live order shrinks, and a filled one becomes
    /// cancelled.
    fn bust(&mut self, event: &EventRow) {
        self.traded -= event.quantity;
        self.value -= i128::from(event.price) * i128::from(event.quantity);
        match self.state {
            State::Live => {
                self.busted += event.quantity;
                self.quantity = self.traded + self.leaves;
            }
            State::Filled => self.state = State::Cancelled,
            _ => {}
        }
    }
}
