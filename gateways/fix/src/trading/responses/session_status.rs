//! `TradingSessionStatus` (h): the state of the whole venue, on request and whenever it changes.

use super::{NO_RECORDER, Responder, Version};
use crate::trading::field_rules;
use crate::trading::order_fields::{RequestError, echoable, required_id};
use crate::trading::order_tags::*;
use crate::wire::message::Message;
use crate::wire::write::Body;
use gateways::instruments::Instruments;
use messages::trading_phase::TradingPhase;

/// `TradingSessionID` (336) of the venue's only trading session.
const DAY: &[u8] = b"1";
/// `TradSesStatus` (340), from FIX 4.4 on.
const REQUEST_REJECTED: u8 = 6;
/// `TradSesStatusRejReason` (567).
const UNKNOWN_SESSION: &[u8] = b"1";

/// A connection's subscription to the status.
#[derive(Default)]
pub(super) struct Subscription {
    /// `TradSesReqID` (335); empty if the subscription comes from the client's settings.
    id: Vec<u8>,
    /// Encoded routing fields of the updates.
    route: Vec<u8>,
    last_sent: Option<u8>,
}

impl Responder {
    /// Responds to a `TradingSessionStatusRequest` (g). A subscription replaces the previous one.
    pub fn session_status(&mut self, message: &Message, next_in: u64, instruments: &Instruments) -> &[u8] {
        let id = match required_id(message, TRAD_SES_REQ_ID) {
            Ok(id) => id,
            Err(error) => return self.reject_request(message, &error, next_in),
        };
        let unknown = echoable(message, TRADING_SESSION_ID).filter(|session| *session != DAY);
        if let Some(session) = unknown.filter(|_| self.version != Version::Fix42) {
            write(id, session, REQUEST_REJECTED, false, &mut self.fields);
            Body::new(&mut self.fields).field(TRAD_SES_STATUS_REJ_REASON, UNKNOWN_SESSION);
            return self.encode_message(TRADING_SESSION_STATUS, next_in);
        }
        if let Err(field) = field_rules::check(message) {
            return self.reject_request(message, &RequestError::Unsupported(field), next_in);
        }
        let status = status_of(instruments);
        match message.get(SUBSCRIPTION_REQUEST_TYPE) {
            // A subscription is accepted, because an update corrects its status once a recorder responds.
            Some(b"0") if instruments.is_unverified => return self.business_reject(message, NO_RECORDER, next_in),
            Some(b"0") => {}
            Some(b"1") => {
                self.status_subscription =
                    Some(Subscription { id: id.into(), route: self.route.clone(), last_sent: Some(status) });
            }
            Some(b"2") if self.status_subscription.as_ref().is_some_and(|active| active.id == id) => {
                self.status_subscription = None;
            }
            Some(b"2") => return self.business_reject(message, "no subscription has this TradSesReqID (335)", next_in),
            _ => return self.business_reject(message, "SubscriptionRequestType (263) must be 0, 1 or 2", next_in),
        }
        write(id, DAY, status, false, &mut self.fields);
        self.encode_message(TRADING_SESSION_STATUS, next_in)
    }

    /// Subscribes the client without a request, unless it has a subscription. The next update is sent even if the
    /// status is unchanged.
    pub fn subscribe_to_session_status(&mut self) {
        self.status_subscription.get_or_insert_default().last_sent = None;
    }

    /// Returns true if the client gets updates of the status.
    pub fn has_status_subscription(&self) -> bool {
        self.status_subscription.is_some()
    }

    /// Encodes an unsolicited status, if the client is subscribed and the status has changed.
    pub fn session_status_update(&mut self, next_in: u64, instruments: &Instruments) -> Option<&[u8]> {
        let (subscription, status) = (self.status_subscription.as_mut()?, status_of(instruments));
        if subscription.last_sent.replace(status) == Some(status) {
            return None;
        }
        self.route.clone_from(&subscription.route);
        write(&subscription.id, DAY, status, true, &mut self.fields);
        Some(self.encode_message(TRADING_SESSION_STATUS, next_in))
    }
}

/// Returns `TradSesStatus` (340).
fn status_of(instruments: &Instruments) -> u8 {
    match instruments.venue_phase() {
        TradingPhase::Halt => 1,
        TradingPhase::Continuous => 2,
        TradingPhase::Closed | TradingPhase::NullVal => 3,
        TradingPhase::PreOpen | TradingPhase::OpeningAuction => 4,
        TradingPhase::ClosingAuction => 5,
    }
}

fn write(id: &[u8], session: &[u8], status: u8, is_update: bool, fields: &mut Vec<u8>) {
    fields.clear();
    let mut body = Body::new(fields);
    body.field(UNSOLICITED_INDICATOR, if is_update { b"Y" } else { b"N" });
    if !id.is_empty() {
        body.field(TRAD_SES_REQ_ID, id);
    }
    body.field(TRADING_SESSION_ID, session);
    body.number(TRAD_SES_STATUS, status.into());
}
