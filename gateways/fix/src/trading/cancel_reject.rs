//! `OrderCancelReject` (9), for a cancel or replace that was not carried out.

use crate::trading::client_id::firm_in;
use crate::trading::echo::Echo;
use crate::trading::execution::{Version, status};
use crate::trading::order_tags::*;
use crate::trading::orders::{Order, Orders, State};
use crate::trading::report_format::ReportFormat;
use crate::wire::fields::field;
use crate::wire::message::read_number;
use crate::wire::tags::TEXT;
use crate::wire::write::Body;

/// The order that a cancel or a replace is about.
#[derive(Clone, Copy, Debug)]
pub struct Target<'a> {
    /// OrigClOrdID (41) of the reject; empty for none.
    pub original_id: &'a [u8],
    /// None if the order is unknown.
    pub order: Option<&'a Order>,
}

impl<'a> Target<'a> {
    /// Resolves the ids in a request's logged fields. FIX requires the order's last accepted ClOrdID in the reject,
    /// whichever id the request used.
    pub fn of(fields: &'a [u8], orders: &'a Orders) -> Self {
        let (order_id, id) = (field(fields, ORDER_ID).and_then(read_number), field(fields, ORIG_CL_ORD_ID));
        let order = orders.find(firm_in(fields), order_id, id).filter(|order| order.state != State::Rejected);
        Self { original_id: order.map(|order| order.id.text()).or(id).unwrap_or_default(), order }
    }
}

/// An `OrderCancelReject`.
#[derive(Clone, Copy, Debug)]
pub struct CancelReject<'a> {
    /// `ClOrdID` (11) of the request.
    pub id: &'a [u8],
    /// The order that the request was about.
    pub target: Target<'a>,
    /// `CxlRejReason` (102), used if the order is known.
    pub reason: u8,
    /// `Text` (58).
    pub text: &'a str,
    /// True if the request was a replace.
    pub is_replace: bool,
    /// `TransactTime` (60).
    pub time_ns: i64,
    /// The form of the session's reports.
    pub format: ReportFormat,
    /// The request's fields that the reject echoes.
    pub echo: Echo<'a>,
}

/// `CxlRejReason` (102) for an unknown order.
const UNKNOWN_ORDER: u8 = 1;

impl CancelReject<'_> {
    /// Writes the body, by ascending tag.
    pub fn write(&self, version: Version, body: &mut Body) {
        body.field(CL_ORD_ID, self.id);
        match self.target.order {
            Some(order) => body.number(ORDER_ID, order.order_id),
            None => body.field(ORDER_ID, b"NONE"),
        }
        body.field(ORD_STATUS, self.target.order.map_or(b"8", |order| status(order, version)));
        if !self.target.original_id.is_empty() {
            body.field(ORIG_CL_ORD_ID, self.target.original_id);
        }
        body.field(TEXT, self.text.as_bytes());
        self.format.write_transact_time(self.time_ns, body);
        body.number(CXL_REJ_REASON, self.target.order.map_or(UNKNOWN_ORDER, |_| self.reason).into());
        body.field(CXL_REJ_RESPONSE_TO, if self.is_replace { b"2" } else { b"1" });
        self.echo.write_secondary_id(version, body);
    }
}
