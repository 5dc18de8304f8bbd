//! Echo: the order fields that reports return to the client although the engine does not keep them. They are appended
//! to the order's logged command and stored with the order, so every gateway returns the same values.

mod defined;

pub use defined::write_defined;

use crate::trading::order_fields::is_account_text;
use crate::trading::order_tags::*;
use crate::trading::version::Version;
use crate::wire::fields::{all_fields, field, first_field};
use crate::wire::message::{Message, read_number};
use crate::wire::tags::Tag;
use crate::wire::write::Body;

/// A private field that precedes the echoed ones. Its value is the request's [`Version`]. Journals store the tag, so it
/// never changes.
const START: Tag = 20_011;

/// Maximum encoded length per request, which is enough for dozens of parties and bounds the memory per order.
const BYTES_MAX: usize = 2_048;
/// Maximum length of a value in an abridged echo.
const ABRIDGED_VALUE_BYTES_MAX: usize = 64;
/// Maximum fields in an abridged echo. A request exceeds it only if a custom dictionary lets it repeat a field.
const ABRIDGED_FIELDS_MAX: usize = 16;

/// Encoded fields from [`START`] on; usually empty.
#[derive(Clone, Copy, Debug, Default)]
pub struct Echo<'a>(&'a [u8]);

/// Returns the tag that stands for a field's component, which is replaced or omitted as a whole. None if the field is
/// not echoed.
#[inline]
fn component_of(tag: Tag) -> Option<Tag> {
    match tag {
        SECURITY_ID | SECURITY_ID_SOURCE => Some(SECURITY_ID),
        NO_PARTY_IDS | PARTY_ID | PARTY_ID_SOURCE | PARTY_ROLE => Some(NO_PARTY_IDS),
        NO_PARTY_SUB_IDS | PARTY_SUB_ID | PARTY_SUB_ID_TYPE => Some(NO_PARTY_IDS),
        ACCOUNT | SIDE | RULE_80A | EXEC_BROKER | CLIENT_ID | SECONDARY_CL_ORD_ID => Some(tag),
        ORDER_CAPACITY | ORDER_RESTRICTIONS | CUST_ORDER_CAPACITY => Some(tag),
        _ => None,
    }
}

/// Replaces the content of `out` with a request's echo. An echo above `BYTES_MAX` is abridged: it has no parties
/// and no long values. The request stays valid, because these fields do not affect its execution.
pub fn encode(message: &Message, version: Version, out: &mut Vec<u8>) {
    out.clear();
    let kind = message.kind();
    let has_terms = matches!(kind, NEW_ORDER | REPLACE_REQUEST);
    let is_echoed = |&(tag, value): &(Tag, &[u8])| match tag {
        SECONDARY_CL_ORD_ID => true,
        ACCOUNT => kind == NEW_ORDER && is_account_text(value),
        SIDE => has_terms && matches!(value, b"5" | b"6"), // short sales
        _ => has_terms && component_of(tag).is_some(),
    };
    let echoed = || message.fields().filter(is_echoed);
    let length: usize = echoed().map(|(tag, value)| tag.ilog10() as usize + 3 + value.len()).sum();
    if length == 0 {
        return;
    }
    let mut body = Body::new(out);
    body.number(START, version as u64);
    if length > BYTES_MAX {
        if has_terms && message.get(NO_PARTY_IDS).is_some() {
            body.number(NO_PARTY_IDS, 0); // otherwise a replace would keep the order's previous parties
        }
        echoed()
            .filter(|(tag, value)| component_of(*tag) != Some(NO_PARTY_IDS) && value.len() <= ABRIDGED_VALUE_BYTES_MAX)
            .take(ABRIDGED_FIELDS_MAX)
            .for_each(|(tag, value)| body.field(tag, value));
        return;
    }
    for (tag, value) in echoed() {
        if tag == NO_PARTY_IDS {
            body.field(tag, value);
            write_parties(message, &mut body);
        } else if component_of(tag) != Some(NO_PARTY_IDS) {
            body.field(tag, value);
        }
    }
}

/// Writes each party's fields in the standard's order. FIX engines require that order; the gateway accepts any.
fn write_parties(message: &Message, body: &mut Body) {
    for (index, (_, id)) in message.fields().enumerate().filter(|(_, (tag, _))| *tag == PARTY_ID) {
        body.field(PARTY_ID, id);
        for tags in [&[PARTY_ID_SOURCE][..], &[PARTY_ROLE], &[NO_PARTY_SUB_IDS, PARTY_SUB_ID, PARTY_SUB_ID_TYPE]] {
            message.entry(index).filter(|(tag, _)| tags.contains(tag)).for_each(|(tag, value)| body.field(tag, value));
        }
    }
}

impl<'a> Echo<'a> {
    /// Returns the echo at the end of logged or stored fields.
    pub fn of(mut fix_fields: &'a [u8]) -> Self {
        while let Some((tag, _, rest)) = first_field(fix_fields) {
            if tag == START {
                return Self(fix_fields);
            }
            fix_fields = rest;
        }
        Self::default()
    }

    /// Returns the encoded form.
    pub fn bytes(self) -> &'a [u8] {
        self.0
    }

    /// Returns the value of a field.
    pub fn get(self, tag: Tag) -> Option<&'a [u8]> {
        field(self.0, tag)
    }

    /// Appends this echo as updated by a cancel or replace, whose components override the order's. `Side` (54) is
    /// echoed only for a short sale, so `states_side` drops the order's `Side` even if `request` has none.
    pub fn append_updated(self, request: Echo, states_side: bool, out: &mut Vec<u8>) {
        out.extend_from_slice(request.0);
        let is_stated = |tag| (tag == SIDE && states_side) || request.get(component_of(tag).unwrap_or(tag)).is_some();
        let mut body = Body::new(out);
        for (tag, value) in all_fields(self.0).filter(|(tag, _)| !is_stated(*tag) && request.get(*tag).is_none()) {
            body.field(tag, value);
        }
    }

    /// Writes the fields that an execution report has in this version, except `Account` (1) and `Side` (54).
    pub fn write(self, version: Version, body: &mut Body) {
        for (tag, value) in all_fields(self.0) {
            let is_defined = match tag {
                START | ACCOUNT | SIDE => false,
                NO_PARTY_IDS | NO_PARTY_SUB_IDS if read_number(value) == Some(0) => false,
                SECURITY_ID | SECURITY_ID_SOURCE => true,
                RULE_80A | EXEC_BROKER | CLIENT_ID => version == Version::Fix42,
                _ => version != Version::Fix42,
            };
            if is_defined {
                body.field(tag, value);
            }
        }
    }

    /// Writes `SecondaryClOrdID` (526), which is all that a cancel reject or a mass cancel report returns.
    pub fn write_secondary_id(self, version: Version, body: &mut Body) {
        if let Some(id) = self.get(SECONDARY_CL_ORD_ID).filter(|_| version != Version::Fix42) {
            body.field(SECONDARY_CL_ORD_ID, id);
        }
    }
}
