//! `ExecutionReport` (8), in each supported FIX version.

use crate::trading::echo::Echo;
use crate::trading::order_fields::LIMIT_ON_CLOSE;
use crate::trading::order_tags::*;
use crate::trading::orders::{Order, State};
use crate::trading::report_format::ReportFormat;
use crate::trading::symbols::NO_SYMBOL;
use crate::wire::tags::{TEXT, Tag};
use crate::wire::time::write_time;
use crate::wire::write::Body;
use engine::command::{Instrument, TimeInForce};
use engine::fees::Amount;
use gateways::decimal::Decimal;
use gateways::instruments::symbol;
use messages::liquidity::Liquidity;

pub use crate::trading::version::Version;

/// `CommType` (13) of an amount of money.
const ABSOLUTE: &[u8] = b"3";

/// The fee of a trade.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fee<'a> {
    /// Negative for a rebate.
    pub amount: Amount,
    /// The quote asset, if the session's [`ReportFormat`] has it.
    pub currency: Option<&'a [u8]>,
}

/// The cause of an execution report, from which `ExecType` (150) is derived.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExecKind<'a> {
    /// The order is accepted.
    New,
    /// The order was rejected with this `OrdRejReason` (103).
    Rejected(u8),
    /// The order has traded.
    Trade {
        /// `LastQty` (32), in lots.
        quantity: i64,
        /// `LastPx` (31), in ticks.
        price: i64,
        /// The schema's `Liquidity` value.
        liquidity: u8,
        /// The fee, if the trade is funded.
        fee: Option<Fee<'a>>,
    },
    /// The trade with this `ExecID` (17) and this fee was busted.
    TradeCancel(&'a [u8], Option<Fee<'a>>),
    /// The order was replaced at the client's request.
    Replaced,
    /// The stop order was triggered.
    Triggered,
    /// The order changed without a request.
    Restated(Restated),
    /// The order was cancelled or expired, as its state shows. `true` means unsolicited: caused neither by the client
    /// nor by the order's terms.
    Ended(bool),
    /// A response to a status request.
    Status,
}

/// The reason for a restatement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Restated {
    /// The quantity was reduced: FIX's "partial decline of OrderQty".
    PartialDecline,
    /// Anything else.
    Other,
}

/// An execution report for a known order.
#[derive(Clone, Copy, Debug)]
pub struct ExecutionReport<'a> {
    /// The cause of the report.
    pub cause: ExecKind<'a>,
    /// `ExecID` (17).
    pub exec_id: &'a [u8],
    /// `ClOrdID` (11) of the order, or of the request that caused the report.
    pub id: &'a [u8],
    /// `OrigClOrdID` (41), if the report responds to a request that names an order.
    pub original_id: Option<&'a [u8]>,
    /// `TransactTime` (60).
    pub time_ns: i64,
    /// The form of the session's reports.
    pub format: ReportFormat,
    /// The client's fields to return.
    pub echo: Echo<'a>,
    /// `Text` (58); omitted if empty.
    pub text: &'a str,
    /// Additional fields to append.
    pub extra_fields: &'a [(Tag, &'a [u8])],
}

/// An execution report without an order: the gateway's reject of a new order, or the status of an unknown one.
#[derive(Clone, Copy, Debug)]
pub struct OrderlessReport<'a> {
    /// `ExecID` (17). None for a reject, which gets it from its position in the log.
    pub exec_id: Option<&'a [u8]>,
    /// `ClOrdID` (11), `OrderQty` (38), `Side` (54) and `Symbol` (55), as the client sent them. The last two are
    /// required, so FIX's placeholders are used if they are absent, as for an empty mass status.
    pub fields: [(Tag, Option<&'a [u8]>); 4],
    /// `OrdRejReason` (103).
    pub reason: u8,
    /// `Text` (58).
    pub text: &'a [u8],
    /// Additional fields to append.
    pub extra_fields: &'a [(Tag, &'a [u8])],
}

/// Returns `OrdStatus` (39), with FIX's precedence if several apply.
pub fn status(order: &Order, version: Version) -> &'static [u8] {
    match order.state {
        State::Live if order.traded > 0 => b"1",
        State::Live if order.is_replaced && version == Version::Fix42 => b"5",
        State::Live => b"0",
        State::Filled => b"2",
        State::DoneForDay => b"3",
        State::Cancelled => b"4",
        State::Expired => b"C",
        State::Rejected => b"8",
    }
}

impl ExecutionReport<'_> {
    /// Writes the body, by ascending tag, and then the echo.
    pub fn write(&self, order: &Order, instrument: &Instrument, version: Version, body: &mut Body) {
        let lots = |count| Decimal::of(count, instrument.lot_size);
        let price = |ticks| Decimal::of(ticks, instrument.tick_size);
        let is_limit_on_close = version == Version::Fix42 && order.time_in_force == TimeInForce::AtTheClose as u8;
        if let Some(account) = self.echo.get(ACCOUNT) {
            body.field(ACCOUNT, account);
        } else if order.account != 0 {
            body.number(ACCOUNT, order.account.into());
        }
        body.decimal(AVG_PX, Decimal::average(order.value, order.traded, instrument.tick_size));
        body.field(CL_ORD_ID, self.id);
        if let Some(commission) = self.cause.commission() {
            body.decimal(COMMISSION, commission);
            body.field(COMM_TYPE, ABSOLUTE);
        }
        body.decimal(CUM_QTY, lots(order.traded));
        body.field(EXEC_ID, self.exec_id);
        if let ExecKind::TradeCancel(trade, _) = self.cause {
            body.field(EXEC_REF_ID, trade);
        }
        if version == Version::Fix42 {
            body.field(EXEC_TRANS_TYPE, self.cause.exec_trans_type());
        }
        match self.cause {
            ExecKind::Trade { price: ticks, quantity, .. } => {
                body.decimal(LAST_PX, price(ticks));
                body.decimal(LAST_QTY, lots(quantity));
            }
            ExecKind::TradeCancel(..) => [LAST_PX, LAST_QTY].iter().for_each(|tag| body.number(*tag, 0)),
            _ => {}
        }
        if order.order_id == 0 {
            body.field(ORDER_ID, b"NONE");
        } else {
            body.number(ORDER_ID, order.order_id);
        }
        body.decimal(ORDER_QTY, lots(order.quantity));
        body.field(ORD_STATUS, status(order, version));
        if is_limit_on_close {
            body.field(ORD_TYPE, LIMIT_ON_CLOSE);
        } else {
            body.number(ORD_TYPE, order.ord_type.into());
        }
        if let Some(original_id) = self.original_id {
            body.field(ORIG_CL_ORD_ID, original_id);
        }
        if let Some(ticks) = order.price.get() {
            body.decimal(PRICE, price(ticks));
        }
        match self.echo.get(SIDE) {
            Some(side) => body.field(SIDE, side),
            None => body.number(SIDE, order.side.into()),
        }
        body.field(SYMBOL, symbol(instrument));
        if !self.text.is_empty() {
            body.field(TEXT, self.text.as_bytes());
        }
        body.number(TIME_IN_FORCE, if is_limit_on_close { 0 } else { order.time_in_force.into() });
        self.format.write_transact_time(self.time_ns, body);
        if let Some(ticks) = order.stop_price.get() {
            body.decimal(STOP_PX, price(ticks));
        }
        self.write_from_tag_100(order, instrument, version, body);
        self.echo.write(version, body);
    }

    /// Writes the fields from tag 100 on.
    fn write_from_tag_100(&self, order: &Order, instrument: &Instrument, version: Version, body: &mut Body) {
        if let ExecKind::Rejected(reason) = self.cause {
            body.number(ORD_REJ_REASON, reason.into());
        }
        let display_quantity = order.display_quantity.get().map(|lots| Decimal::of(lots, instrument.lot_size));
        if let Some(display_quantity) = display_quantity.filter(|_| version != Version::Fix50) {
            body.decimal(MAX_FLOOR, display_quantity);
        }
        // FIX 4.2 has no CommCurrency (479), and its Currency (15) would be read as that of a pair's quantity.
        if let Some(currency) = self.cause.fee_currency().filter(|_| version == Version::Fix42) {
            body.field(SETTL_CURRENCY, currency);
        }
        if let Some(expire_ns) = order.expire_ns.get() {
            body.field(EXPIRE_TIME, &write_time(expire_ns));
        }
        body.field(EXEC_TYPE, self.cause.exec_type(order, version));
        body.decimal(LEAVES_QTY, Decimal::of(order.leaves, instrument.lot_size));
        if let Some(reason) = self.cause.restatement_reason(version) {
            body.field(EXEC_RESTATEMENT_REASON, reason);
        }
        if version != Version::Fix42 {
            if let Some(currency) = self.cause.fee_currency() {
                body.field(COMM_CURRENCY, currency);
            }
            if !order.stop_price.is_none() && order.state == State::Live {
                body.field(WORKING_INDICATOR, if order.is_untriggered { b"N" } else { b"Y" });
            }
            if let ExecKind::Trade { liquidity, .. } = self.cause
                && (liquidity != Liquidity::Auction as u8 || version == Version::Fix50)
            {
                body.number(LAST_LIQUIDITY_IND, liquidity.into());
            }
        }
        self.extra_fields.iter().for_each(|(tag, value)| body.field(*tag, value));
        if let Some(display_quantity) = display_quantity.filter(|_| version == Version::Fix50) {
            body.decimal(DISPLAY_QTY, display_quantity);
        }
    }
}

impl ExecKind<'_> {
    /// Returns `Commission` (12). A bust negates that of its trade, so that the reports add up to the fees paid.
    fn commission(&self) -> Option<Decimal> {
        let (fee, sign) = match *self {
            Self::Trade { fee, .. } => (fee?.amount, 1),
            Self::TradeCancel(_, fee) => (fee?.amount, -1),
            _ => return None,
        };
        Some(Decimal { mantissa: sign * fee.units, exponent: -i32::from(fee.decimals) })
    }

    fn fee_currency(&self) -> Option<&[u8]> {
        match *self {
            Self::Trade { fee, .. } | Self::TradeCancel(_, fee) => fee?.currency,
            _ => None,
        }
    }

    /// Returns `ExecTransType` (20), which exists only up to FIX 4.2.
    fn exec_trans_type(&self) -> &'static [u8] {
        match self {
            Self::TradeCancel(..) => b"1",
            Self::Status => b"3",
            _ => b"0",
        }
    }

    /// Returns `ExecType` (150).
    fn exec_type(&self, order: &Order, version: Version) -> &'static [u8] {
        match (self, version) {
            (Self::New, _) => b"0",
            (Self::Rejected(_), _) => b"8",
            (Self::Trade { .. }, Version::Fix42) if order.leaves == 0 => b"2",
            (Self::Trade { .. } | Self::TradeCancel(..), Version::Fix42) => b"1",
            (Self::Trade { .. }, _) => b"F",
            (Self::TradeCancel(..), _) => b"H",
            (Self::Replaced, _) => b"5",
            (Self::Triggered, Version::Fix50) => b"L",
            (Self::Restated(_) | Self::Triggered, _) => b"D",
            (Self::Ended(_), _) | (Self::Status, Version::Fix42) => status(order, version),
            (Self::Status, _) => b"I",
        }
    }

    /// Returns `ExecRestatementReason` (378). FIX 4.2 has neither Market Option (8) nor Other (99).
    fn restatement_reason(&self, version: Version) -> Option<&'static [u8]> {
        match (self, version) {
            (Self::Restated(Restated::PartialDecline), _) => Some(b"5"),
            (Self::Triggered, Version::Fix50) => None,
            (Self::Restated(Restated::Other) | Self::Triggered | Self::Ended(true), Version::Fix42) => Some(b"4"),
            (Self::Restated(Restated::Other) | Self::Triggered, _) => Some(b"99"),
            (Self::Ended(true), _) => Some(b"8"),
            _ => None,
        }
    }
}

impl OrderlessReport<'_> {
    /// Writes the body, by ascending tag.
    pub fn write(&self, version: Version, body: &mut Body) {
        let [id, quantity, side, symbol] = self.fields;
        let write_optional = |body: &mut Body, (tag, value): (Tag, Option<&[u8]>)| {
            if let Some(value) = value {
                body.field(tag, value);
            }
        };
        let is_status = self.exec_id.is_some();
        body.number(AVG_PX, 0);
        write_optional(body, id);
        body.number(CUM_QTY, 0);
        write_optional(body, (EXEC_ID, self.exec_id));
        if version == Version::Fix42 {
            body.field(EXEC_TRANS_TYPE, if is_status { b"3" } else { b"0" });
        }
        body.field(ORDER_ID, b"NONE");
        write_optional(body, quantity);
        body.field(ORD_STATUS, b"8");
        body.field(SIDE, side.1.unwrap_or(b"7"));
        body.field(SYMBOL, symbol.1.unwrap_or(NO_SYMBOL));
        body.field(TEXT, self.text);
        body.number(ORD_REJ_REASON, self.reason.into());
        body.field(EXEC_TYPE, if is_status && version != Version::Fix42 { b"I" } else { b"8" });
        body.number(LEAVES_QTY, 0);
        self.extra_fields.iter().for_each(|(tag, value)| body.field(*tag, value));
    }
}
