//! Reports of commands that the engine has rejected.

use super::tracking::rejected_order;
use super::{CANCELS, MissingData, REPLACES, ReportGenerator};
use crate::trading::account::decode_for;
use crate::trading::cancel_reject::{CancelReject, Target};
use crate::trading::commands::predates_schema_6;
use crate::trading::echo::Echo;
use crate::trading::execution::{ExecKind, ExecutionReport};
use crate::trading::order_tags::*;
use crate::trading::orders::{Order, Orders};
use crate::trading::{mismatch, reasons};
use crate::wire::fields::field;
use crate::wire::tags::HEARTBEAT;
use crate::wire::write::Body;
use engine::event::RejectReason;
use engine::rows::EventRow;
use gateways::instruments::Instruments;
use messages::{mass_cancel_codec, new_order_codec, new_order_extended_codec};

impl ReportGenerator {
    /// Writes the report and returns its message type, or `HEARTBEAT` if there is nothing to report.
    pub(super) fn rejected(
        &mut self,
        event: &EventRow,
        command: &[u8],
        fix_fields: &[u8],
        orders: &Orders,
        instruments: &Instruments,
    ) -> Result<&'static [u8], MissingData> {
        match event.template {
            new_order_codec::SBE_TEMPLATE_ID | new_order_extended_codec::SBE_TEMPLATE_ID => {
                let Some(order) = rejected_order(event, command) else { return Ok(HEARTBEAT) };
                let reason = RejectReason::from(event.reason);
                // A duplicate is reported with the live order that has its ClOrdID (11), if any. From schema 6 on,
                // this is done whatever the engine's reject reason.
                let is_duplicate = reason == RejectReason::DuplicateClOrdId || !predates_schema_6(command);
                match orders.live_by_cl_ord_id(order.cl_ord_id).filter(|_| is_duplicate) {
                    Some(live) => {
                        self.duplicate_reject(event, &Order { id: order.id, ..*live }, orders, instruments)?
                    }
                    None => self.order_reject(event, &order, Echo::of(fix_fields), reason, instruments)?,
                }
                Ok(EXECUTION_REPORT)
            }
            template if CANCELS.contains(&template) || REPLACES.contains(&template) => {
                self.cancel_or_replace_reject(event, command, fix_fields, orders);
                Ok(CANCEL_REJECT)
            }
            mass_cancel_codec::SBE_TEMPLATE_ID => {
                self.mass_cancelled(event, fix_fields);
                Ok(MASS_CANCEL_REPORT)
            }
            _ => Ok(HEARTBEAT),
        }
    }

    /// Rejects a new order that has the ClOrdID of a live one. FIX gives that reject the status of the live order.
    /// This reason takes precedence: any other is sent with OrdStatus (39) Rejected, which the client would apply to
    /// the live order.
    pub(super) fn duplicate_reject(
        &mut self,
        event: &EventRow,
        live: &Order,
        orders: &Orders,
        instruments: &Instruments,
    ) -> Result<(), MissingData> {
        self.order_reject(event, live, orders.echo_of(live), RejectReason::DuplicateClOrdId, instruments)
    }

    fn order_reject(
        &mut self,
        event: &EventRow,
        order: &Order,
        echo: Echo,
        reason: RejectReason,
        instruments: &Instruments,
    ) -> Result<(), MissingData> {
        let instrument = instruments.get(order.instrument).ok_or(MissingData::Instrument(order.instrument))?;
        let execution = ExecutionReport {
            cause: ExecKind::Rejected(reasons::ord_rej_reason(reason, self.version)),
            exec_id: &self.exec_id,
            id: order.id.text(),
            original_id: None,
            time_ns: event.time_ns,
            format: self.format,
            echo,
            text: reasons::reject_text(reason),
            extra_fields: &[],
        };
        execution.write(order, instrument, self.version, &mut Body::new(&mut self.body));
        Ok(())
    }

    fn cancel_or_replace_reject(&mut self, event: &EventRow, command: &[u8], fix_fields: &[u8], orders: &Orders) {
        let reason = RejectReason::from(event.reason);
        let (target, (reason, text)) = if predates_schema_6(command) {
            let original_id = field(fix_fields, ORIG_CL_ORD_ID).unwrap_or_default();
            (
                Target { original_id, order: orders.accepted_by_cl_ord_id(event.cl_ord_id) },
                (reason, reasons::reject_text(reason)),
            )
        } else {
            let target = Target::of(fix_fields, orders);
            let command = decode_for(command, target.order, orders);
            (target, mismatch::explain(reason, command.as_ref(), target.order))
        };
        let reject = CancelReject {
            id: field(fix_fields, CL_ORD_ID).unwrap_or_default(),
            target,
            reason: reasons::cxl_rej_reason(reason, self.version),
            text,
            is_replace: REPLACES.contains(&event.template),
            format: self.format,
            echo: Echo::of(fix_fields),
            time_ns: event.time_ns,
        };
        reject.write(self.version, &mut Body::new(&mut self.body));
    }
}
