//! Parsing of `MarketDataRequest` (V).

use crate::market::statistics::TYPES;
use crate::market::tags::*;
use crate::trading::client_id::ID_BYTES_MAX;
use crate::trading::field_rules;
use crate::trading::order_tags::{
    MARKET_DATA_REQUEST, SECURITY_LIST_REQUEST, SECURITY_LIST_REQUEST_TYPE, SECURITY_STATUS_REQUEST,
    SUBSCRIPTION_REQUEST_TYPE, SYMBOL,
};
use crate::wire::message::Message;
use crate::wire::route::Route;
use crate::wire::write::Body;
use std::borrow::Cow;

/// Maximum levels per side. A snapshot of that depth is about a megabyte.
const DEPTH_MAX: usize = 10_000;

/// The requested values of `MDEntryType` (269).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct EntryTypes {
    /// Bids and offers.
    pub sides: [bool; 2],
    /// Trades.
    pub trades: bool,
    /// Statistics, indexed like [`TYPES`].
    pub statistics: [bool; TYPES.len()],
}

/// A parsed request, shared by all of its symbols.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// `MDReqID` (262).
    pub id: Box<[u8]>,
    /// Encoded routing fields of the responses; see [`Route`].
    pub route: Box<[u8]>,
    /// Levels on each side.
    pub depth: usize,
    /// Each update is a full refresh, not an incremental one.
    pub is_full_refresh: bool,
    /// The request is for one snapshot, without updates.
    pub is_snapshot_only: bool,
    /// The requested entry types.
    pub entry_types: EntryTypes,
}

/// `SubscriptionRequestType` (263).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// A single snapshot.
    Snapshot,
    /// A snapshot and updates.
    Subscribe,
    /// Ends a subscription.
    Unsubscribe,
}

/// Content of a `MarketDataRequestReject` (Y).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestReject {
    /// `MDReqRejReason` (281), if FIX defines one.
    pub reason: Option<Reason>,
    /// `Text` (58).
    pub text: Cow<'static, str>,
}

/// The values of `MDReqRejReason` (281) that the gateway uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
#[allow(missing_docs, reason = "each has the name that FIX gives it")]
pub enum Reason {
    UnknownSymbol = b'0',
    DuplicateId = b'1',
    InsufficientBandwidth = b'2',
    UnsupportedSubscription = b'4',
    UnsupportedDepth = b'5',
    UnsupportedUpdateType = b'6',
    UnsupportedAggregation = b'7',
    UnsupportedEntryType = b'8',
}

impl Reason {
    /// Returns a reject with this reason.
    pub fn with_text(self, text: impl Into<Cow<'static, str>>) -> RequestReject {
        RequestReject { reason: Some(self), text: text.into() }
    }
}

/// Parses `SubscriptionRequestType` (263).
pub fn action_of(message: &Message) -> Result<Action, RequestReject> {
    match message.get(SUBSCRIPTION_REQUEST_TYPE) {
        Some(b"0") => Ok(Action::Snapshot),
        Some(b"1") => Ok(Action::Subscribe),
        Some(b"2") => Ok(Action::Unsubscribe),
        _ => Err(Reason::UnsupportedSubscription.with_text("SubscriptionRequestType (263) must be 0, 1 or 2")),
    }
}

/// Returns the text of the reject, if a request to this port has a field that would not be honoured. An unsubscribe
/// needs only its id, and is not rejected for the fields that it repeats.
pub fn unsupported_field(message: &Message) -> Option<String> {
    let is_request = [MARKET_DATA_REQUEST, SECURITY_LIST_REQUEST, SECURITY_STATUS_REQUEST].contains(&message.kind());
    // A list request by product or security type is rejected separately, with SecurityRequestResult (560).
    let is_unsupported_list_type =
        message.get(SECURITY_LIST_REQUEST_TYPE).is_some_and(|kind| !matches!(kind, b"0" | b"4"));
    if !is_request || is_unsupported_list_type || action_of(message) == Ok(Action::Unsubscribe) {
        return None;
    }
    let mut text = Vec::new();
    field_rules::check(message).err()?.describe(&mut text);
    Some(String::from_utf8_lossy(&text).into_owned())
}

/// Returns the encoded routing fields for a response to `message`.
pub fn route_of(message: &Message) -> Box<[u8]> {
    let mut fix_fields = Vec::new();
    let mut body = Body::new(&mut fix_fields);
    Route::reply_to(message, ID_BYTES_MAX).fields().iter().for_each(|(tag, value)| body.field(*tag, value));
    fix_fields.into()
}

impl Request {
    /// Parses a snapshot or subscribe request.
    pub fn read(message: &Message, action: Action) -> Result<Self, RequestReject> {
        let id = message.get(MD_REQ_ID).unwrap_or_default();
        if id.len() > ID_BYTES_MAX {
            return Err(RequestReject { reason: None, text: "MDReqID (262) must not exceed 64 bytes".into() });
        }
        let depth = message.number(MARKET_DEPTH).map(|depth| if depth == 0 { DEPTH_MAX } else { depth as usize });
        let depth = depth.filter(|depth| *depth <= DEPTH_MAX);
        let depth = depth.ok_or(Reason::UnsupportedDepth.with_text("MarketDepth (264) must be between 0 and 10000"))?;
        if message.get(AGGREGATED_BOOK) == Some(b"N") {
            let text = "AggregatedBook (266) must be Y: only price levels are published";
            return Err(Reason::UnsupportedAggregation.with_text(text));
        }
        if message.get(SYMBOL).is_none() {
            return Err(Reason::UnknownSymbol.with_text("at least one Symbol (55) is required"));
        }
        let is_full_refresh = match (action, message.get(MD_UPDATE_TYPE)) {
            (Action::Snapshot, _) | (_, Some(b"0")) => true,
            (_, Some(b"1")) => false,
            _ => return Err(Reason::UnsupportedUpdateType.with_text("MDUpdateType (265) must be 0 or 1 to subscribe")),
        };
        Ok(Self {
            id: id.into(),
            route: route_of(message),
            depth,
            is_full_refresh,
            is_snapshot_only: action == Action::Snapshot,
            entry_types: entry_types(message)?,
        })
    }
}

fn entry_types(message: &Message) -> Result<EntryTypes, RequestReject> {
    let mut entry_types = EntryTypes::default();
    for (_, kind) in message.fields().filter(|(tag, _)| *tag == MD_ENTRY_TYPE) {
        match kind {
            b"0" => entry_types.sides[0] = true,
            b"1" => entry_types.sides[1] = true,
            b"2" => entry_types.trades = true,
            _ => match TYPES.iter().position(|known| *kind == [*known]) {
                Some(index) => entry_types.statistics[index] = true,
                None => {
                    let text = "MDEntryType (269) must be 0, 1, 2, 4, 7, 8, A, B or Q";
                    return Err(Reason::UnsupportedEntryType.with_text(text));
                }
            },
        }
    }
    if entry_types == EntryTypes::default() {
        return Err(Reason::UnsupportedEntryType.with_text("at least one MDEntryType (269) is required"));
    }
    Ok(entry_types)
}
