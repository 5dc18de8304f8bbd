//! Every standard field of a request is honoured, informational or rejected; none is silently ignored.

mod conditions;
mod table;

pub use table::FIELDS;

use crate::trading::order_tags as tags;
use crate::trading::symbols::symbol_of;
use crate::wire::message::Message;
use crate::wire::tags::Tag;
use gateways::decimal::Decimal;

/// Sets of request types, one bit each.
mod messages {
    pub const NEW: u16 = 1;
    pub const CANCEL: u16 = 1 << 1;
    pub const REPLACE: u16 = 1 << 2;
    pub const STATUS: u16 = 1 << 3;
    pub const MASS_CANCEL: u16 = 1 << 4;
    pub const MASS_STATUS: u16 = 1 << 5;
    pub const SECURITY_LIST: u16 = 1 << 6;
    pub const SECURITY_STATUS: u16 = 1 << 7;
    pub const MARKET_DATA: u16 = 1 << 8;
    pub const SESSION_STATUS: u16 = 1 << 9;
    /// Requests about one order.
    pub const ORDER: u16 = NEW | CANCEL | REPLACE | STATUS;
    /// Requests in which a field selects among orders or instruments.
    pub const SELECTING: u16 = MASS_CANCEL | MASS_STATUS | SECURITY_LIST;
    pub const ALL: u16 = u16::MAX;
}

/// A standard field and its classification.
#[derive(Clone, Copy, Debug)]
pub struct Field {
    /// The field's number.
    pub tag: Tag,
    /// The field's name in the standard.
    pub name: &'static str,
    /// The gateway's treatment of the field.
    pub rule: Rule,
}

/// The gateway's treatment of a field.
#[derive(Clone, Copy, Debug)]
pub enum Rule {
    /// Accepted in this set of request types, and rejected in the others. A cancel or status request may repeat terms
    /// unchecked.
    Honoured(u16),
    /// Accepted: it cannot change what trades, when, how much or for whom.
    Informational,
    /// A description of the instrument, accepted with one of these values, or with any if none is listed. A request
    /// that selects orders or instruments must also have a symbol, or this field would act as a filter.
    DescribesInstrument(&'static [&'static str]),
    /// Accepted with one of these values.
    Only(&'static [&'static str]),
    /// Accepted if a condition holds.
    When(Condition),
    /// Never accepted.
    Rejected,
}

/// A condition on a field that depends on the rest of the message.
#[derive(Clone, Copy, Debug)]
pub struct Condition {
    /// The predicate, which takes the message and the field's value.
    holds: fn(&Message, &[u8]) -> bool,
    /// The reject's text after the field's name.
    requirement: &'static str,
}

/// A field for which a request is rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Unsupported {
    tag: Tag,
    /// The value is acceptable, but only next to a symbol.
    needs_symbol: bool,
}

/// The highest tag in [`FIELDS`], plus 1.
const TAGS: usize = 2_965;

/// The index in [`FIELDS`] of each tag; out of range if it is not listed.
static INDEXES: [u16; TAGS] = {
    let (mut indexes, mut index) = ([u16::MAX; TAGS], 0);
    while index < FIELDS.len() {
        assert!(indexes[FIELDS[index].tag as usize] == u16::MAX, "a tag is listed twice");
        indexes[FIELDS[index].tag as usize] = index as u16;
        index += 1;
    }
    indexes
};

/// Returns the classification of a tag, if it is listed.
#[inline]
pub fn field(tag: Tag) -> Option<&'static Field> {
    FIELDS.get(usize::from(*INDEXES.get(tag as usize)?))
}

/// Returns true for a tag outside the ranges that FIX assigns. The session layer admits such a tag only if the firm's
/// dictionary has it.
fn is_user_defined(tag: Tag) -> bool {
    matches!(tag, 5_000..40_000 | 50_000..)
}

/// Returns the bit of a request type; None for a message that neither port accepts.
#[inline]
fn request_type(message: &Message) -> Option<u16> {
    Some(match message.kind() {
        tags::NEW_ORDER => messages::NEW,
        tags::CANCEL_REQUEST => messages::CANCEL,
        tags::REPLACE_REQUEST => messages::REPLACE,
        tags::STATUS_REQUEST => messages::STATUS,
        tags::MASS_CANCEL_REQUEST => messages::MASS_CANCEL,
        tags::MASS_STATUS_REQUEST => messages::MASS_STATUS,
        tags::SECURITY_LIST_REQUEST => messages::SECURITY_LIST,
        tags::SECURITY_STATUS_REQUEST => messages::SECURITY_STATUS,
        tags::MARKET_DATA_REQUEST => messages::MARKET_DATA,
        tags::TRADING_SESSION_STATUS_REQUEST => messages::SESSION_STATUS,
        _ => return None,
    })
}

fn is_selecting(message: &Message) -> bool {
    request_type(message).is_some_and(|request| request & messages::SELECTING != 0)
}

/// Returns true if a description of an instrument would act as a filter in this request.
fn selects_without_symbol(message: &Message) -> bool {
    is_selecting(message) && symbol_of(message).is_none()
}

/// Finds the first field of a request that the venue would not honour, in one pass and without allocating.
pub fn check(message: &Message) -> Result<(), Unsupported> {
    let Some(request) = request_type(message) else { return Ok(()) };
    for (tag, value) in message.fields() {
        let is_among = |values: &[&str]| values.iter().any(|allowed| allowed.as_bytes() == value);
        let is_accepted = match field(tag).map(|field| &field.rule) {
            Some(Rule::Honoured(requests)) => requests & request != 0,
            Some(Rule::Informational) => true,
            Some(Rule::DescribesInstrument(_)) if selects_without_symbol(message) => {
                return Err(Unsupported { tag, needs_symbol: true });
            }
            Some(Rule::DescribesInstrument(values)) => values.is_empty() || is_among(values),
            Some(Rule::Only(values)) => is_among(values),
            Some(Rule::When(condition)) => (condition.holds)(message, value),
            Some(Rule::Rejected) => false,
            None => is_user_defined(tag),
        };
        if !is_accepted {
            return Err(Unsupported { tag, needs_symbol: false });
        }
    }
    Ok(())
}

/// Appends a field's name and tag, such as `ClOrdID (11)`.
pub fn append_name(tag: Tag, text: &mut Vec<u8>) {
    text.extend_from_slice(field(tag).map_or("field", |field| field.name).as_bytes());
    text.extend_from_slice(b" (");
    Decimal { mantissa: tag.into(), exponent: 0 }.append_to(text);
    text.push(b')');
}

impl Unsupported {
    /// Appends the Text (58) of the reject.
    pub fn describe(self, text: &mut Vec<u8>) {
        let rule = field(self.tag).map_or(Rule::Rejected, |field| field.rule);
        append_name(self.tag, text);
        text.push(b' ');
        let (requirement, values): (&str, &[&str]) = match rule {
            _ if self.needs_symbol => ("is not supported as a filter; select by Symbol (55)", &[]),
            Rule::DescribesInstrument(values) | Rule::Only(values) => ("is supported only with the value ", values),
            Rule::When(condition) => (condition.requirement, &[]),
            Rule::Honoured(_) => ("is not supported in this message", &[]),
            Rule::Informational | Rule::Rejected => ("is not supported", &[]),
        };
        text.extend_from_slice(requirement.as_bytes());
        for (index, value) in values.iter().enumerate() {
            text.extend_from_slice(if index == 0 { b"" } else { b" or " });
            text.extend_from_slice(value.as_bytes());
        }
    }
}
