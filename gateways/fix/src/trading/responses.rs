//! Responses that do not involve the engine: the gateway's own rejects, order status, and instrument data. They go
//! through the log too.

mod securities;
mod session_status;

use crate::session::OutboundMessage;
use crate::session::business_reject::{self, Reason, write_unsupported};
use crate::trading::client_id::ID_BYTES_MAX;
use crate::trading::commands::encode_message;
use crate::trading::echo::{self, Echo};
use crate::trading::execution::{OrderlessReport, Version};
use crate::trading::order_fields::{RequestError, echoable};
use crate::trading::order_tags::*;
use crate::trading::rejected_request::RejectedRequest;
use crate::trading::{field_rules, reasons};
use crate::wire::message::Message;
use crate::wire::route::Route;
use crate::wire::tags::{BUSINESS_REJECT, TEXT, Tag};
use crate::wire::write::Body;
use engine::event::RejectReason;
use gateways::decimal::Decimal;

/// `Text` (58) of the reject of a status request, if the status in the instrument table may be outdated.
const NO_RECORDER: &str = "no recorder responds; try again";

/// Encodes responses as commands. Reuses its buffers, so it does not allocate in steady state.
pub struct Responder {
    version: Version,
    /// Encoded routing fields of the responses; see [`Route`].
    route: Vec<u8>,
    /// The current request's [`Echo`].
    echo: Vec<u8>,
    status_subscription: Option<session_status::Subscription>,
    fields: Vec<u8>,
    /// `Text` (58) of a reject. A security list reuses the buffer for its instrument entries.
    text: Vec<u8>,
    rejected: RejectedRequest,
    command: Vec<u8>,
}

impl Responder {
    /// Creates a responder for a client of this FIX version.
    pub fn new(version: Version) -> Self {
        Self {
            version,
            route: Vec::new(),
            echo: Vec::new(),
            status_subscription: None,
            fields: Vec::new(),
            text: Vec::new(),
            rejected: RejectedRequest::default(),
            command: Vec::new(),
        }
    }

    /// Starts responding to `message`, and derives the routing fields from it.
    pub fn begin(&mut self, message: &Message) {
        self.route.clear();
        let mut body = Body::new(&mut self.route);
        Route::reply_to(message, ID_BYTES_MAX).fields().iter().for_each(|(tag, value)| body.field(*tag, value));
    }

    /// Addresses the responses to `message`, which names no firm, to `firm`.
    pub fn deliver_to(&mut self, message: &Message, firm: &[u8]) {
        let route = Route::reply_to(message, ID_BYTES_MAX);
        let (before, after) =
            route.fields().split_at(route.fields().partition_point(|(tag, _)| *tag < DELIVER_TO_COMP_ID));
        self.route.clear();
        let mut body = Body::new(&mut self.route);
        before
            .iter()
            .chain(&[(DELIVER_TO_COMP_ID, firm)])
            .chain(after)
            .for_each(|(tag, value)| body.field(*tag, value));
    }

    /// Collects the fields of `message` that its reports echo.
    pub fn read_echo(&mut self, message: &Message) {
        echo::encode(message, self.version, &mut self.echo);
    }

    /// Returns the current request's encoded echo.
    pub fn echo(&self) -> &[u8] {
        &self.echo
    }

    /// Returns the encoded routing fields.
    pub fn route(&self) -> &[u8] {
        &self.route
    }

    /// Encodes a status request. Its report shows the order as of that position in the log, so it is consistent with
    /// the reports before it.
    pub fn status_request(&mut self, fields: &[(Tag, Option<&[u8]>)], next_in: u64) -> &[u8] {
        self.fields.clear();
        let mut body = Body::new(&mut self.fields);
        fields
            .iter()
            .filter_map(|(tag, value)| Some((*tag, (*value)?)))
            .for_each(|(tag, value)| body.field(tag, value));
        self.encode_message(STATUS_REQUEST, next_in)
    }

    /// Encodes the reject that FIX prescribes for the message's type.
    pub fn reject_request(&mut self, message: &Message, error: &RequestError, next_in: u64) -> &[u8] {
        self.text.clear();
        let reason = match *error {
            RequestError::Missing(tag) => {
                self.describe_field(tag, " is required");
                self.rejected.record(message, RejectReason::Malformed);
                return self.reject(message, Reason::MissingField, next_in);
            }
            RequestError::TooLong(tag) => {
                self.describe_field(tag, " must not exceed 64 bytes");
                self.rejected.record(message, RejectReason::Malformed);
                return self.reject(message, Reason::Other, next_in);
            }
            RequestError::NotMultiple(tag, size) => {
                self.describe_field(tag, " is out of range or not a multiple of ");
                Decimal::of(1, size).append_to(&mut self.text);
                let is_price = [PRICE, STOP_PX].contains(&tag);
                if is_price { RejectReason::InvalidPrice } else { RejectReason::InvalidQuantity }
            }
            RequestError::Invalid(reason, text) => {
                self.text.extend_from_slice(text.as_bytes());
                reason
            }
            RequestError::SymbolUnverified => {
                self.text.extend(b"the gateway does not know this Symbol (55), and no recorder responds; try again");
                RejectReason::UnknownInstrument
            }
            RequestError::Unsupported(field) => {
                field.describe(&mut self.text);
                RejectReason::InvalidInstructions
            }
        };
        self.rejected.record(message, reason);
        self.encode_reject(message, error, reason, next_in)
    }

    /// Encodes the reject of a well-formed request, whose `Text` (58) is in `self.text`.
    fn encode_reject(&mut self, message: &Message, error: &RequestError, reason: RejectReason, next_in: u64) -> &[u8] {
        // FIX's codes for an unknown symbol would tell the client to give up, so it gets the generic ones.
        let reason = if *error == RequestError::SymbolUnverified { RejectReason::NullVal } else { reason };
        let is_off_tick =
            self.version == Version::Fix50 && matches!(error, RequestError::NotMultiple(PRICE | STOP_PX, _));
        let code = |code| if is_off_tick { reasons::INVALID_PRICE_INCREMENT } else { code };
        let kind = match message.kind() {
            NEW_ORDER => {
                let fields = [CL_ORD_ID, ORDER_QTY, SIDE, SYMBOL].map(|tag| (tag, echoable(message, tag)));
                let (reason, text) = (code(reasons::ord_rej_reason(reason, self.version)), &self.text[..]);
                let rejected = OrderlessReport { exec_id: None, fields, reason, text, extra_fields: &[] };
                self.fields.clear();
                let body = &mut Body::new(&mut self.fields);
                echoable(message, ACCOUNT).into_iter().for_each(|account| body.field(ACCOUNT, account));
                rejected.write(self.version, body);
                Echo::of(&self.echo).write(self.version, body);
                EXECUTION_REPORT
            }
            MASS_CANCEL_REQUEST => {
                self.write_mass_cancel_reject(message, reasons::mass_cancel_reject_reason(reason, self.version));
                MASS_CANCEL_REPORT
            }
            kind @ (CANCEL_REQUEST | REPLACE_REQUEST) => {
                self.fields.clear();
                let mut body = Body::new(&mut self.fields);
                body.field(CL_ORD_ID, message.get(CL_ORD_ID).unwrap_or_default());
                for tag in [ORDER_ID, ORIG_CL_ORD_ID] {
                    echoable(message, tag).into_iter().for_each(|id| body.field(tag, id));
                }
                body.field(TEXT, &self.text);
                body.number(CXL_REJ_REASON, code(reasons::cxl_rej_reason(reason, self.version)).into());
                body.field(CXL_REJ_RESPONSE_TO, if kind == REPLACE_REQUEST { b"2" } else { b"1" });
                body.fields(&self.echo);
                CANCEL_REJECT // the order's status is added when the reject is sent
            }
            _ => return self.reject(message, Reason::Other, next_in),
        };
        self.encode_message(kind, next_in)
    }

    /// Encodes a business reject for an unsupported message type.
    pub fn unsupported(&mut self, message: &Message, next_in: u64) -> &[u8] {
        self.fields.clear();
        write_unsupported(message, id_of(message), &mut Body::new(&mut self.fields));
        self.encode_message(BUSINESS_REJECT, next_in)
    }

    /// Encodes a business reject with the reason Other.
    pub fn business_reject(&mut self, message: &Message, reason_text: &str, next_in: u64) -> &[u8] {
        self.decline_for(Reason::Other, message, reason_text, next_in)
    }

    /// Encodes a business reject whose text names the port that accepts this message type.
    pub fn redirect(&mut self, message: &Message, destination: &str, next_in: u64) -> &[u8] {
        self.decline_for(Reason::UnsupportedMessage, message, destination, next_in)
    }

    fn decline_for(&mut self, reason: Reason, message: &Message, reason_text: &str, next_in: u64) -> &[u8] {
        self.text.clear();
        self.text.extend_from_slice(reason_text.as_bytes());
        self.reject(message, reason, next_in)
    }

    fn describe_field(&mut self, tag: Tag, problem: &str) {
        field_rules::append_name(tag, &mut self.text);
        self.text.extend_from_slice(problem.as_bytes());
    }

    fn reject(&mut self, message: &Message, reason: Reason, next_in: u64) -> &[u8] {
        self.fields.clear();
        let (id, body) = (id_of(message), &mut Body::new(&mut self.fields));
        if [CANCEL_REQUEST, REPLACE_REQUEST].contains(&message.kind()) {
            // For the log only, so that a request chained to this one finds the order. The report leaves them out.
            for tag in [ORDER_ID, ORIG_CL_ORD_ID] {
                echoable(message, tag).into_iter().for_each(|id| body.field(tag, id));
            }
        }
        business_reject::write(message, id, reason, &self.text, body);
        self.encode_message(BUSINESS_REJECT, next_in)
    }

    /// Encodes the report for a copy of a mass cancel that was executed.
    pub fn repeated_mass_cancel(&mut self, message: &Message, next_in: u64) -> &[u8] {
        let kind = message.get(MASS_CANCEL_REQUEST_TYPE).unwrap_or_default();
        self.fields.clear();
        let mut body = Body::new(&mut self.fields);
        body.field(CL_ORD_ID, message.get(CL_ORD_ID).unwrap_or_default());
        body.field(ORDER_ID, b"NONE");
        body.field(TEXT, b"this request was already executed; no further order is cancelled");
        Echo::of(&self.echo).write_secondary_id(self.version, &mut body);
        body.field(MASS_CANCEL_REQUEST_TYPE, kind);
        body.field(MASS_CANCEL_RESPONSE, kind);
        self.encode_message(MASS_CANCEL_REPORT, next_in)
    }

    fn write_mass_cancel_reject(&mut self, message: &Message, reason: u8) {
        self.fields.clear();
        let mut body = Body::new(&mut self.fields);
        body.field(CL_ORD_ID, message.get(CL_ORD_ID).unwrap_or_default());
        body.field(ORDER_ID, b"NONE");
        body.field(TEXT, &self.text);
        body.field(MASS_CANCEL_REQUEST_TYPE, message.get(MASS_CANCEL_REQUEST_TYPE).unwrap_or_default());
        body.field(MASS_CANCEL_RESPONSE, b"0");
        body.number(MASS_CANCEL_REJECT_REASON, reason.into());
        Echo::of(&self.echo).write_secondary_id(self.version, &mut body);
    }

    fn encode_message(&mut self, kind: &[u8], next_in: u64) -> &[u8] {
        let (route, _) = Route::parse(&self.route);
        encode_message(
            &OutboundMessage { kind, route: route.fields(), fields: &self.fields, resets_sequence: false },
            next_in,
            &mut self.command,
        );
        self.rejected.move_to(&mut self.command);
        &self.command
    }
}

/// Returns the business-level id of a request of any type.
fn id_of<'a>(message: &Message<'a>) -> Option<&'a [u8]> {
    let ids = [CL_ORD_ID, MASS_STATUS_REQ_ID, SECURITY_REQ_ID, SECURITY_STATUS_REQ_ID, TRAD_SES_REQ_ID];
    ids.iter().find_map(|tag| echoable(message, *tag))
}
