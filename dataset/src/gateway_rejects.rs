//! Decodes the requests that the FIX gateway has rejected itself, from the commands that log its rejects.

use crate::client_ids::ClientId;
use crate::fix_fields::FixFields;
use crate::gateway_ids::{decode_text, fix_text};
use crate::order_columns::OrderColumns;
use crate::requests::{Action, Request};
use engine::Engine;
use engine::command::Side;
use engine::event::{Event, RejectReason};
use engine::rows::EventRow;
use fix::client::annotation::{Annotation, gateway_message};
use fix::trading::account::Account;
use fix::trading::client_id::{firm_id, firm_in};
use fix::trading::order_fields::{ord_type_of, side_of, time_in_force_of, unscaled_attributes_of};
use fix::trading::order_tags::*;
use fix::trading::rejected_request::RejectedRequest;
use fix::trading::symbols::symbol_of;
use fix::wire::fields::field;
use fix::wire::message::{Message, Parser};
use fix::wire::tags::{BUSINESS_REJECT, BUSINESS_REJECT_REF_ID, MSG_TYPE, REF_MSG_TYPE, REJECT, TEXT, Tag};
use gateways::decimal::Decimal;
use sequencer::log::frame::CommandFrame;

/// The parts of a rejected request that have no counterpart in a command.
pub struct GatewayReject {
    /// The symbol, which need not exist.
    pub symbol: Option<String>,
    /// `Text` (58).
    pub text: Option<String>,
    /// `None` if the gateway logged no [`RejectedRequest`], as older ones do not.
    pub reason: Option<RejectReason>,
    /// The fields of the request; without a `reason`, those of the reject.
    pub fields: Option<FixFields>,
}

impl GatewayReject {
    /// Decodes the request that the FIX gateway has rejected with this command and its event, if any.
    pub fn decode(command: &CommandFrame, event: &Event, engine: &Engine) -> Option<(Request, Self)> {
        let (annotation, reject) = gateway_message(&EventRow::from_event(event, 0, 0), command.body)?;
        if matches!(annotation, Some(Annotation::CopyOf(_) | Annotation::DropCopy { .. })) {
            return None;
        }
        let (action, (reason, recorded)) = (action_of(reject)?, RejectedRequest::read(command.body).unzip());
        let mut parser = Parser::default();
        let stated = parser.read(recorded.unwrap_or(reject))?;
        let (id, orig_id) = (stated.get(CL_ORD_ID).or(stated.get(BUSINESS_REJECT_REF_ID)), stated.get(ORIG_CL_ORD_ID));
        let own_id = if action == Action::New { id } else { orig_id };
        let firm = recorded.and(firm_in(reject)); // the numeric ids of older gateways do not depend on the firm
        let mut terms = OrderColumns::unknown(command.session, own_id.map_or(0, |id| firm_id(firm, id)));
        terms.side = side_of(&stated).unwrap_or(Side::NullVal);
        if action == Action::New && recorded.is_some() {
            terms = with_terms(terms, &stated, engine);
        }
        let [id, orig_id] = [id, orig_id].map(|id| ClientId::of_text(id.map(decode_text)));
        let order_id = stated.number(ORDER_ID).filter(|order_id| *order_id != 0);
        let symbol = symbol_of(&stated).map(|symbol| decode_text(symbol).into());
        let has_terms = recorded.is_some() || stated.kind() == EXECUTION_REPORT;
        let fields = FixFields::new(stated.bytes()).filter(|_| has_terms);
        let text = fix_text(reject, TEXT).map(String::from);
        Some((Request { action, id, orig_id, order_id, terms }, Self { symbol, text, reason, fields }))
    }

    /// Returns the price or quantity in the first of these tags that is present.
    pub fn amount(&self, tags: &[Tag]) -> Option<Decimal> {
        Decimal::read(self.fields.as_ref()?.text(tags)?.as_bytes())
    }

    /// Returns the recorded fields, with `|` for SOH.
    pub fn request_text(&self) -> Option<String> {
        self.reason.and(self.fields.as_ref()).map(|fields| decode_text(fields.bytes()).replace('\x01', "|"))
    }
}

/// Returns the kind of request that a logged message rejects.
fn action_of(fields: &[u8]) -> Option<Action> {
    let kind = match field(fields, MSG_TYPE)? {
        EXECUTION_REPORT if field(fields, EXEC_TYPE)? == b"8" => NEW_ORDER,
        CANCEL_REJECT if field(fields, CXL_REJ_RESPONSE_TO)? == b"1" => CANCEL_REQUEST,
        CANCEL_REJECT => REPLACE_REQUEST,
        BUSINESS_REJECT | REJECT => field(fields, REF_MSG_TYPE)?,
        _ => return None,
    };
    match kind {
        NEW_ORDER => Some(Action::New),
        CANCEL_REQUEST => Some(Action::Cancel),
        REPLACE_REQUEST => Some(Action::Replace),
        _ => None,
    }
}

/// Adds the valid terms of a new order, except prices and quantities, which need not be whole ticks and lots.
fn with_terms(order: OrderColumns, stated: &Message, engine: &Engine) -> OrderColumns {
    let number = |account: Account| match account.name {
        Some(name) => engine.account_number(&engine.owner_of(order.session), &name),
        None => Some(account.number),
    };
    OrderColumns {
        account: Account::of(stated).ok().and_then(|account| account.map_or(Some(0), number)),
        ord_type: ord_type_of(stated).unwrap_or_default(),
        time_in_force: time_in_force_of(stated).unwrap_or_default(),
        filled: Some(0).into(),
        leaves: Some(0).into(),
        attributes: unscaled_attributes_of(stated).ok(),
        ..order
    }
}
