//! Reports for what the gateway itself has logged: outbound messages and order status requests.

use super::{MissingData, Report, ReportGenerator};
use crate::trading::cancel_reject::{CancelReject, Target};
use crate::trading::client_id::{firm_in, numeric_id};
use crate::trading::commands;
use crate::trading::echo::Echo;
use crate::trading::execution::{ExecKind, ExecutionReport, OrderlessReport, Version};
use crate::trading::order_tags::*;
use crate::trading::orders::Orders;
use crate::wire::fields::{field, first_field};
use crate::wire::message::read_number;
use crate::wire::route::Route;
use crate::wire::tags::{self, TEXT, Tag};
use crate::wire::write::Body;
use engine::rows::EventRow;
use gateways::instruments::Instruments;

/// `ExecID` (17) of a status report.
const NO_EXECUTION: &[u8] = b"0";
/// `OrdRejReason` (103).
const UNKNOWN_ORDER: u8 = 5;

impl ReportGenerator {
    /// Builds the message for a logged gateway message or status request.
    pub(super) fn gateway_message<'a>(
        &'a mut self,
        event: &EventRow,
        command: &'a [u8],
        orders: &Orders,
        instruments: &Instruments,
    ) -> Result<Report<'a>, MissingData> {
        let fix_fields = commands::fix_fields(command);
        let Some(mut report) = Report::parse(fix_fields) else {
            return Ok(Report { kind: tags::HEARTBEAT, route: Route::default(), fields: &[] });
        };
        let (kind, rest) = (report.kind, report.fields);
        let predates_schema_6 = commands::predates_schema_6(command);
        if kind == STATUS_REQUEST {
            self.status(event, fix_fields, predates_schema_6, orders, instruments)?;
            return Ok(Report { kind: EXECUTION_REPORT, route: report.route, fields: &self.body });
        }
        match kind {
            CANCEL_REJECT => self.cancel_reject(event, fix_fields, predates_schema_6, orders),
            EXECUTION_REPORT => {
                let cl_ord_id = field(rest, CL_ORD_ID).map(|id| orders.engine_id(firm_in(fix_fields), id));
                let live = cl_ord_id.and_then(|cl_ord_id| orders.live_by_cl_ord_id(cl_ord_id));
                match live.filter(|_| !predates_schema_6 && field(rest, EXEC_ID).is_none()) {
                    Some(live) => self.duplicate_reject(event, live, orders, instruments)?,
                    None => self.copy_with_generated_fields(event, rest, &[EXEC_ID, TRANSACT_TIME]),
                }
            }
            SECURITY_LIST => self.copy_with_generated_fields(event, rest, &[SECURITY_RESPONSE_ID]),
            MASS_CANCEL_REPORT if self.version == Version::Fix50 => {
                self.copy_with_generated_fields(event, rest, &[MASS_ACTION_REPORT_ID]);
            }
            tags::BUSINESS_REJECT => {
                // Leading order ids are logged only for tracking the rejected request; the client does not get them.
                while let Some((ORDER_ID | ORIG_CL_ORD_ID, _, rest)) = first_field(report.fields) {
                    report.fields = rest;
                }
                return Ok(report);
            }
            _ => return Ok(report),
        }
        report.fields = &self.body;
        Ok(report)
    }

    /// Writes the order's current status.
    fn status(
        &mut self,
        event: &EventRow,
        request: &[u8],
        predates_schema_6: bool,
        orders: &Orders,
        instruments: &Instruments,
    ) -> Result<(), MissingData> {
        let (requested_id, order_id) = (field(request, CL_ORD_ID), field(request, ORDER_ID).and_then(read_number));
        let order = match requested_id {
            Some(id) if predates_schema_6 => orders.by_any_cl_ord_id(numeric_id(id)),
            _ => orders.find(firm_in(request), order_id, requested_id),
        };
        let mut extra_fields = [(0, &[][..]); 3];
        let tags = [MASS_STATUS_REQ_ID, ORD_STATUS_REQ_ID, TOT_NUM_REPORTS, LAST_RPT_REQUESTED];
        let echoed = tags.iter().filter_map(|tag| Some((*tag, field(request, *tag)?)));
        let count = extra_fields.iter_mut().zip(echoed).map(|(slot, field)| *slot = field).count();
        let (extra_fields, exec_id, body) = (&extra_fields[..count], NO_EXECUTION, &mut Body::new(&mut self.body));
        let Some(order) = order else {
            let fields = [CL_ORD_ID, ORDER_QTY, SIDE, SYMBOL].map(|tag| (tag, field(request, tag)));
            let text = b"no such order is live";
            OrderlessReport { exec_id: Some(exec_id), fields, reason: UNKNOWN_ORDER, text, extra_fields }
                .write(self.version, body);
            return Ok(());
        };
        let instrument = instruments.get(order.instrument).ok_or(MissingData::Instrument(order.instrument))?;
        let (cause, id, time_ns) = (ExecKind::Status, order.id.text(), event.time_ns);
        // If the request used an earlier ClOrdID of the order, the report echoes it in OrigClOrdID (41).
        let original_id =
            requested_id.filter(|request| !predates_schema_6 && *request != id && orders.had_cl_ord_id(order, request));
        let (format, echo) = (self.format, orders.echo_of(order));
        let execution =
            ExecutionReport { cause, exec_id, id, original_id, time_ns, format, echo, text: "", extra_fields };
        execution.write(order, instrument, self.version, body);
        Ok(())
    }

    /// Copies `fields`, and inserts the fields of `generated_tags`, whose values depend on the position in the log: ids
    /// and `TransactTime` (60).
    fn copy_with_generated_fields(&mut self, event: &EventRow, mut fields: &[u8], generated_tags: &[Tag]) {
        let write = |tag, body: &mut Body| match tag {
            TRANSACT_TIME => self.format.write_transact_time(event.time_ns, body),
            _ => body.field(tag, &self.exec_id),
        };
        let mut generated_tags = generated_tags.iter().copied().peekable();
        let mut body = Body::new(&mut self.body);
        while let Some((tag, logged_value, rest)) = first_field(fields) {
            while let Some(generated) = generated_tags.next_if(|generated| *generated < tag) {
                write(generated, &mut body);
            }
            body.field(tag, logged_value);
            fields = rest;
        }
        generated_tags.for_each(|generated| write(generated, &mut body));
    }

    /// Adds the order's status to the gateway's own reject of a cancel or replace.
    fn cancel_reject(&mut self, event: &EventRow, fields: &[u8], predates_schema_6: bool, orders: &Orders) {
        let mut target = Target::of(fields, orders);
        if predates_schema_6 {
            let original_id = field(fields, ORIG_CL_ORD_ID).unwrap_or_default();
            target = Target { original_id, order: orders.accepted_by_cl_ord_id(numeric_id(original_id)) };
        }
        let reject = CancelReject {
            id: field(fields, CL_ORD_ID).unwrap_or_default(),
            target,
            reason: field(fields, CXL_REJ_REASON).and_then(read_number).unwrap_or_default() as u8,
            text: field(fields, TEXT).and_then(|text| std::str::from_utf8(text).ok()).unwrap_or_default(),
            is_replace: field(fields, CXL_REJ_RESPONSE_TO) == Some(b"2"),
            time_ns: event.time_ns,
            format: self.format,
            echo: Echo::of(fields),
        };
        reject.write(self.version, &mut Body::new(&mut self.body));
    }
}
