//! Report generation. Each session event becomes one FIX message, built from the event, the command that caused it, and
//! the session's orders. The same events give the same bytes whenever they are replayed from the log.

mod gateway_messages;
mod rejects;
mod tracking;

pub use tracking::apply_without_report;

use crate::session::resend::SentMessage;
use crate::trading::client_id::ClientOrderId;
use crate::trading::commands;
use crate::trading::echo::Echo;
use crate::trading::execution::{ExecKind, ExecutionReport, Fee, Restated, Version};
use crate::trading::order_tags::*;
use crate::trading::orders::{Order, Orders, trade_id};
use crate::trading::reasons;
use crate::trading::report_format::ReportFormat;
use crate::wire::fields::{field, first_field};
use crate::wire::route::{Route, route_of};
use crate::wire::tags::{self, TEXT, Tag};
use crate::wire::write::Body;
use engine::command::Instrument;
use engine::event::{CancelReason, MassCancelResponse, RejectReason};
use engine::rows::EventRow;
use gateways::instruments::Instruments;
use messages::side::Side;
use messages::{
    accepted_codec, accepted_extended_codec, administered_codec, cancel_order_codec, cancel_order_extended_codec,
    cancelled_codec, filled_codec, mass_cancelled_codec, reduced_codec, refreshed_codec, rejected_codec,
    replace_order_codec, replace_order_extended_codec, replaced_codec, set_numbers_codec, trade_busted_codec,
    triggered_codec,
};
use sequencer::replica::generation::RESTORED_GENERATION_MIN;

/// Events that are about one order, each of which is reported.
const ORDER_EVENTS: [u16; 9] = [
    accepted_codec::SBE_TEMPLATE_ID,
    accepted_extended_codec::SBE_TEMPLATE_ID,
    filled_codec::SBE_TEMPLATE_ID,
    reduced_codec::SBE_TEMPLATE_ID,
    cancelled_codec::SBE_TEMPLATE_ID,
    replaced_codec::SBE_TEMPLATE_ID,
    triggered_codec::SBE_TEMPLATE_ID,
    refreshed_codec::SBE_TEMPLATE_ID,
    trade_busted_codec::SBE_TEMPLATE_ID,
];

/// Templates of the commands that cancel one order.
const CANCELS: [u16; 2] = [cancel_order_codec::SBE_TEMPLATE_ID, cancel_order_extended_codec::SBE_TEMPLATE_ID];
/// Templates of the commands that replace an order.
const REPLACES: [u16; 2] = [replace_order_codec::SBE_TEMPLATE_ID, replace_order_extended_codec::SBE_TEMPLATE_ID];

/// A message without its sequence number and sending time, which come from the event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Report<'a> {
    /// `MsgType` (35).
    pub kind: &'a [u8],
    /// Routing fields.
    route: Route<'a>,
    /// Encoded body fields.
    pub fields: &'a [u8],
}

/// The missing data that prevented a report. No state has changed: load the data and retry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MissingData {
    /// The definition or the quote asset of this instrument.
    Instrument(u32),
    /// The event that accepted the order with this id.
    Order(u64),
}

/// Generates reports. Does not allocate once its buffers have grown.
pub struct ReportGenerator {
    version: Version,
    /// The epoch of the log in which the next event was emitted.
    pub epoch: u32,
    /// Overrides the session's format, for a drop copy.
    pub fixed_format: Option<ReportFormat>,
    /// The format of the current report.
    format: ReportFormat,
    /// The echo of the current report, if it responds to a cancel.
    echo: Vec<u8>,
    /// Encoded routing fields of the current report.
    route: Vec<u8>,
    body: Vec<u8>,
    exec_id: Vec<u8>,
    /// `ExecID` of the trade that is busted.
    busted_exec_id: Vec<u8>,
}

impl<'a> Report<'a> {
    /// Returns the routing fields.
    pub fn route(&self) -> &[(Tag, &'a [u8])] {
        self.route.fields()
    }

    /// Parses a stored message, from the log or from [`Report::append_to`]: `MsgType` (35), routing fields, then the
    /// body. Returns None if `MsgType` does not come first.
    pub fn parse(fix_fields: &'a [u8]) -> Option<Self> {
        let (tags::MSG_TYPE, kind, rest) = first_field(fix_fields)? else { return None };
        let (route, fields) = Route::parse(rest);
        let fields = if kind == tags::LOGON { ReportFormat::split_logon(fields).0 } else { fields };
        Some(Self { kind, route, fields })
    }

    /// Appends the message in the format of [`Report::parse`].
    pub fn append_to(&self, fix_fields: &mut Vec<u8>) {
        let mut body = Body::new(fix_fields);
        body.field(tags::MSG_TYPE, self.kind);
        self.route().iter().for_each(|(tag, value)| body.field(*tag, value));
        body.fields(self.fields);
    }

    /// Adds the sequence number and the sending time.
    pub fn sent(&self, number: u64, time_ns: i64) -> SentMessage<'_> {
        SentMessage { number, time_ns, kind: self.kind, route: self.route(), fields: self.fields }
    }
}

impl ReportGenerator {
    /// Creates a generator for a client of this FIX version.
    pub fn new(version: Version) -> Self {
        Self {
            version,
            epoch: 0,
            fixed_format: None,
            format: ReportFormat::default(),
            echo: Vec::new(),
            route: Vec::new(),
            body: Vec::new(),
            exec_id: Vec::new(),
            busted_exec_id: Vec::new(),
        }
    }

    /// Applies an event and returns its message. `command` is the session's own command that caused it, or empty. An
    /// event without a FIX equivalent becomes a heartbeat, so that its sequence number is used.
    pub fn report<'a>(
        &'a mut self,
        event: &EventRow,
        command: &'a [u8],
        orders: &mut Orders,
        instruments: &Instruments,
    ) -> Result<Report<'a>, MissingData> {
        self.body.clear();
        self.format = self.fixed_format.unwrap_or(orders.format);
        self.set_exec_id(event);
        let fix_fields = commands::fix_fields(command);
        // A command that another client of the session sent has no FIX fields. Its reject is not reported over FIX.
        let is_from_gateway = !fix_fields.is_empty();
        self.route.clear();
        self.route.extend_from_slice(route_of(fix_fields));
        let kind = match u16::from(event.kind) {
            administered_codec::SBE_TEMPLATE_ID if event.template == set_numbers_codec::SBE_TEMPLATE_ID => {
                tracking::track(event, command, orders);
                return self.gateway_message(event, command, orders, instruments);
            }
            rejected_codec::SBE_TEMPLATE_ID if is_from_gateway => {
                self.rejected(event, command, fix_fields, orders, instruments)?
            }
            mass_cancelled_codec::SBE_TEMPLATE_ID if is_from_gateway => {
                self.mass_cancelled(event, fix_fields);
                MASS_CANCEL_REPORT
            }
            kind if ORDER_EVENTS.contains(&kind) => {
                let instrument = instruments.get(event.instrument).ok_or(MissingData::Instrument(event.instrument))?;
                let fee = self.fee_of(event, instruments)?;
                self.order_report(event, commands::template(command), fix_fields, orders, instrument, fee)?;
                EXECUTION_REPORT
            }
            _ => tags::HEARTBEAT,
        };
        tracking::track(event, command, orders);
        Ok(Report { kind, route: Route::parse(&self.route).0, fields: &self.body })
    }

    /// Sets a permanently unique `ExecID` (17), from the trade id and side or else from the event's position in the
    /// log. A restored log repeats seqs, so after a restore the position includes the epoch.
    fn set_exec_id(&mut self, event: &EventRow) {
        let side: &[u8] = if event.side == Side::Buy as u8 { b"B" } else { b"S" };
        self.exec_id.clear();
        self.busted_exec_id.clear();
        match u16::from(event.kind) {
            filled_codec::SBE_TEMPLATE_ID => write_id(b"T", trade_id(event), side, &mut self.exec_id),
            trade_busted_codec::SBE_TEMPLATE_ID => {
                write_id(b"T", trade_id(event), side, &mut self.busted_exec_id);
                write_id(b"X", trade_id(event), side, &mut self.exec_id);
            }
            _ => {
                self.exec_id.push(b'E');
                if self.epoch >= RESTORED_GENERATION_MIN {
                    write_id(b"", self.epoch.into(), b"-", &mut self.exec_id);
                }
                write_id(b"", event.seq, b"-", &mut self.exec_id);
                write_id(b"", event.index.into(), b"", &mut self.exec_id);
            }
        }
    }

    /// Returns the fee of a funded fill or bust.
    fn fee_of<'a>(&self, event: &EventRow, instruments: &'a Instruments) -> Result<Option<Fee<'a>>, MissingData> {
        let Some(amount) = event.is_two_sided().then(|| event.fee()).flatten() else { return Ok(None) };
        let quote_asset = || instruments.quote_asset(event.instrument).ok_or(MissingData::Instrument(event.instrument));
        Ok(Some(Fee { amount, currency: self.format.has_fee_currency().then(quote_asset).transpose()? }))
    }

    /// Writes the execution report for an order event.
    fn order_report(
        &mut self,
        event: &EventRow,
        template: u16,
        fix_fields: &[u8],
        orders: &mut Orders,
        instrument: &Instrument,
        fee: Option<Fee>,
    ) -> Result<(), MissingData> {
        let kind = u16::from(event.kind);
        let is_replaced = kind == replaced_codec::SBE_TEMPLATE_ID;
        let (previous_id, order, stored) = apply(event, fix_fields, orders)?;
        let reason = CancelReason::from(event.reason);
        let (cause, text) = match kind {
            filled_codec::SBE_TEMPLATE_ID => {
                let (quantity, price, liquidity) = (event.quantity, event.price, event.liquidity);
                (ExecKind::Trade { quantity, price, liquidity, fee }, "")
            }
            reduced_codec::SBE_TEMPLATE_ID => {
                (ExecKind::Restated(Restated::PartialDecline), reasons::cancel_text(reason))
            }
            cancelled_codec::SBE_TEMPLATE_ID => (ExecKind::Ended(is_unsolicited(reason)), reasons::cancel_text(reason)),
            replaced_codec::SBE_TEMPLATE_ID => (ExecKind::Replaced, ""),
            triggered_codec::SBE_TEMPLATE_ID => (ExecKind::Triggered, "stop order triggered"),
            refreshed_codec::SBE_TEMPLATE_ID => (ExecKind::Restated(Restated::Other), "display quantity replenished"),
            trade_busted_codec::SBE_TEMPLATE_ID => (ExecKind::TradeCancel(&self.busted_exec_id, fee), "trade busted"),
            _ => (ExecKind::New, ""),
        };
        let is_requested = kind == cancelled_codec::SBE_TEMPLATE_ID && CANCELS.contains(&template);
        // A response to a request is routed like that request. Any other report uses the route stored with the order.
        if previous_id.is_some() && (fix_fields.is_empty() || !(is_replaced || is_requested)) {
            self.route.clear();
            self.route.extend_from_slice(route_of(stored));
        }
        let request =
            || Some((field(fix_fields, CL_ORD_ID)?, field(fix_fields, ORIG_CL_ORD_ID).unwrap_or(order.id.text())));
        let (id, original_id) = match is_requested.then(request).flatten() {
            Some((id, original)) => (id, Some(original)),
            _ => (order.id.text(), previous_id.as_ref().filter(|_| is_replaced).map(ClientOrderId::text)),
        };
        let mut echo = Echo::of(stored);
        if is_requested {
            self.echo.clear();
            echo.append_updated(Echo::of(fix_fields), false, &mut self.echo);
            echo = Echo::of(&self.echo);
        }
        let mut digits = itoa::Buffer::new();
        let trade = self.trade_id_tag(cause).map(|tag| (tag, digits.format(trade_id(event)).as_bytes()));
        let (exec_id, time_ns, format, extra_fields) =
            (&self.exec_id[..], event.time_ns, self.format, trade.as_slice());
        let report = ExecutionReport { cause, exec_id, id, original_id, time_ns, format, echo, text, extra_fields };
        report.write(order, instrument, self.version, &mut Body::new(&mut self.body));
        Ok(())
    }

    /// Returns the field for the id that both sides of a trade share. An execution report has `TrdMatchID` (880) only
    /// from FIX 5.0 on.
    fn trade_id_tag(&self, cause: ExecKind) -> Option<Tag> {
        let is_trade = matches!(cause, ExecKind::Trade { .. } | ExecKind::TradeCancel(..));
        match self.version {
            _ if !is_trade || self.format == ReportFormat::BeforeSchema6 => None,
            Version::Fix42 => None,
            Version::Fix44 => Some(SECONDARY_EXEC_ID),
            Version::Fix50 => Some(TRD_MATCH_ID),
        }
    }

    /// Writes the report of a mass cancel, accepted or rejected. Each cancelled order has its own execution report.
    fn mass_cancelled(&mut self, event: &EventRow, fix_fields: &[u8]) {
        let kind = field(fix_fields, MASS_CANCEL_REQUEST_TYPE).unwrap_or_default();
        let rejected =
            (u16::from(event.kind) == rejected_codec::SBE_TEMPLATE_ID).then(|| RejectReason::from(event.reason));
        let is_completed = rejected.is_none() && event.reason == MassCancelResponse::Completed as u8;
        let mut body = Body::new(&mut self.body);
        body.field(CL_ORD_ID, field(fix_fields, CL_ORD_ID).unwrap_or_default());
        body.field(ORDER_ID, &self.exec_id);
        if let Some(reason) = rejected {
            body.field(TEXT, reasons::reject_text(reason).as_bytes());
        }
        self.format.write_transact_time(event.time_ns, &mut body);
        Echo::of(fix_fields).write_secondary_id(self.version, &mut body);
        body.field(MASS_CANCEL_REQUEST_TYPE, kind);
        body.field(MASS_CANCEL_RESPONSE, if rejected.is_some() { b"0" } else { kind });
        if let Some(reason) = rejected {
            body.number(MASS_CANCEL_REJECT_REASON, reasons::mass_cancel_reject_reason(reason, self.version).into());
        }
        if is_completed {
            body.number(TOTAL_AFFECTED_ORDERS, event.quantity as u64);
        }
        if self.version == Version::Fix50 {
            body.field(MASS_ACTION_REPORT_ID, &self.exec_id);
        }
    }
}

fn write_id(prefix: &[u8], number: u64, suffix: &[u8], id: &mut Vec<u8>) {
    id.extend_from_slice(prefix);
    id.extend_from_slice(itoa::Buffer::new().format(number).as_bytes());
    id.extend_from_slice(suffix);
}

/// Applies an order event. Returns the order's previous ClOrdID (None for a new order), the updated order, and its
/// routing fields and echo.
fn apply<'a>(
    event: &EventRow,
    fix_fields: &[u8],
    orders: &'a mut Orders,
) -> Result<(Option<ClientOrderId>, &'a Order, &'a [u8]), MissingData> {
    let (kind, missing) = (u16::from(event.kind), MissingData::Order(event.order_id));
    let is_new = [accepted_codec::SBE_TEMPLATE_ID, accepted_extended_codec::SBE_TEMPLATE_ID].contains(&kind);
    if kind == trade_busted_codec::SBE_TEMPLATE_ID {
        orders.add_from_bust(event);
    }
    let previous_id = orders.get(event.order_id).map(|order| order.id);
    if !is_new && previous_id.is_none() {
        return Err(missing);
    }
    let assigns_id = is_new || kind == replaced_codec::SBE_TEMPLATE_ID;
    let id = if assigns_id { field(fix_fields, CL_ORD_ID).and_then(ClientOrderId::new) } else { None };
    let (order, stored) = orders.apply(event, id, fix_fields).ok_or(missing)?;
    Ok((previous_id, order, stored))
}

/// Returns true if neither the client nor the order's terms caused the cancel.
fn is_unsolicited(reason: CancelReason) -> bool {
    use CancelReason::{Disconnected, InsufficientFunds, KillSwitch, LoggedOff, SelfTrade};
    [SelfTrade, Disconnected, LoggedOff, KillSwitch, InsufficientFunds].contains(&reason)
}
