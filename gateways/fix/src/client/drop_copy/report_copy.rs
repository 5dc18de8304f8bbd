//! Formats execution reports for a drop copy session.

use super::Source;
use crate::client::copy_batch::STATUS_EXEC_ID;
use crate::session::dictionary::Dictionary;
use crate::trading::echo;
use crate::trading::execution::Version;
use crate::trading::order_tags::*;
use crate::trading::report::Report;
use crate::wire::fields::{field, first_field};
use crate::wire::message::read_number;
use crate::wire::tags::{MSG_TYPE, TEXT, Tag};
use crate::wire::write::Body;

const COPY_MSG_INDICATOR: Tag = 797;
/// `DeliverToCompID`, `DeliverToSubID` and `DeliverToLocationID`, which identify a firm behind a hub.
const DELIVER_TO: [Tag; 3] = [128, 129, 145];
/// The highest `OrdRejReason` (103) that all versions define.
const COMMON_REJECT_REASON_MAX: u64 = 8;

/// Returns true for an execution report, unless it responds to a status request.
pub fn is_copied(report: &Report) -> bool {
    report.kind == EXECUTION_REPORT && field(report.fields, EXEC_ID) != Some(STATUS_EXEC_ID)
}

/// Writes the copy in the format of [`Report::parse`]. `is_stored` is true if the report's fields come from the log,
/// in the source's FIX version. Otherwise the report was generated for `version`.
pub fn write(
    report: &Report,
    is_stored: bool,
    source: &Source,
    version: Version,
    dictionary: &Dictionary,
    copy: &mut Vec<u8>,
) {
    copy.clear();
    let mut body = Body::new(copy);
    body.field(MSG_TYPE, report.kind);
    source.route.iter().for_each(|(tag, value)| body.field(*tag, value));
    report.route().iter().filter(|(tag, _)| DELIVER_TO.contains(tag)).for_each(|(tag, value)| body.field(*tag, value));
    if is_stored && source.version != version {
        convert_reject(report.fields, version, &mut body);
    } else {
        echo::write_defined(report.fields, version, dictionary, &mut body);
    }
    if version != Version::Fix42 {
        body.field(COPY_MSG_INDICATOR, b"Y");
    }
}

/// Converts a gateway-generated reject to `version`, keeping only fields and values that all versions define.
fn convert_reject(mut fields: &[u8], version: Version, body: &mut Body) {
    while let Some((tag, value, rest)) = first_field(fields) {
        match tag {
            SIDE if !matches!(value, [b'1'..=b'9']) => body.field(tag, b"7"), // Undisclosed
            ORD_REJ_REASON if read_number(value) > Some(COMMON_REJECT_REASON_MAX) => body.number(tag, 0),
            ACCOUNT | AVG_PX | CL_ORD_ID | CUM_QTY | EXEC_ID | ORDER_ID | ORDER_QTY | ORD_STATUS | PRICE | SIDE
            | SYMBOL | TEXT | TRANSACT_TIME | ORD_REJ_REASON | EXEC_TYPE | LEAVES_QTY => body.field(tag, value),
            _ => {}
        }
        fields = rest;
    }
    if version == Version::Fix42 {
        body.field(EXEC_TRANS_TYPE, b"0");
    }
}
