//! Filters the echoed fields of a drop copy. The gateway returns any value to the client that sent it, but another
//! recipient's FIX engine rejects a report with a value that its dictionary lacks.

use super::component_of;
use crate::session::dictionary::Dictionary;
use crate::trading::order_tags::*;
use crate::trading::version::Version;
use crate::wire::fields::{all_fields, field, first_field};
use crate::wire::message::read_number;
use crate::wire::tags::Tag;
use crate::wire::write::Body;

/// Writes a report's `fields`, without each echoed field or party that has a value which neither the stock
/// dictionaries of `version` nor the recipient's own `dictionary` list.
pub fn write_defined(fields: &[u8], version: Version, dictionary: &Dictionary, body: &mut Body) {
    let is_listed = |tag, value: &[u8]| {
        is_stock_value(version, tag, value)
            || dictionary.field(tag).is_some_and(|field| field.values.iter().any(|listed| **listed == *value))
    };
    let is_defined = |(tag, value): (Tag, &[u8])| match tag {
        ORDER_RESTRICTIONS => value.split(|byte| *byte == b' ').all(|code| is_listed(tag, code)),
        _ => is_listed(tag, value),
    };
    let mut rest = fields;
    while let Some((tag, value, after)) = first_field(rest) {
        rest = after;
        match tag {
            NO_PARTY_IDS => {
                let kept = || parties(after).filter(|party| all_fields(party).all(is_defined));
                if let count @ 1.. = kept().count() {
                    body.number(tag, count as u64);
                    kept().for_each(|party| body.fields(party));
                }
            }
            SECURITY_ID if field(fields, SECURITY_ID_SOURCE).is_some_and(|id| !is_listed(SECURITY_ID_SOURCE, id)) => {}
            _ if component_of(tag) != Some(NO_PARTY_IDS) && is_defined((tag, value)) => body.field(tag, value),
            _ => {}
        }
    }
}

/// Returns the encoded entries of the `Parties` group at the start of `fields`.
fn parties(mut fields: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let (PARTY_ID, _, mut rest) = first_field(fields)? else { return None };
        while let Some((tag, _, after)) = first_field(rest)
            && tag != PARTY_ID
            && component_of(tag) == Some(NO_PARTY_IDS)
        {
            rest = after;
        }
        let length = fields.len() - rest.len();
        fields.split_off(..length)
    })
}

/// Returns true if the dictionaries of QuickFIX/J and quickfixgo allow the value. They have no extension packs, and
/// compare numbers as text.
fn is_stock_value(version: Version, tag: Tag, value: &[u8]) -> bool {
    let number = || read_number(value).filter(|_| value[0] != b'0');
    match (tag, version) {
        (SECURITY_ID_SOURCE, Version::Fix42) => matches!(value, [b'1'..=b'9']),
        (SECURITY_ID_SOURCE, Version::Fix44) => matches!(value, [b'1'..=b'9' | b'A'..=b'J']),
        (SECURITY_ID_SOURCE, Version::Fix50) => matches!(value, [b'1'..=b'9' | b'A'..=b'M']),
        (RULE_80A, _) => matches!(value, [b'A'..=b'F' | b'H'..=b'P' | b'R'..=b'U' | b'W'..=b'Z']),
        (PARTY_ID_SOURCE, _) => matches!(value, [b'1'..=b'9' | b'A'..=b'I']),
        (PARTY_ROLE, Version::Fix50) => matches!(number(), Some(1..=22 | 24..=85)),
        (PARTY_ROLE, _) => matches!(number(), Some(1..=22 | 24..=38)),
        (PARTY_SUB_ID_TYPE, Version::Fix50) => matches!(number(), Some(1..=33)),
        (PARTY_SUB_ID_TYPE, _) => matches!(number(), Some(1..=26)),
        (ORDER_CAPACITY, _) => matches!(value, b"A" | b"G" | b"I" | b"P" | b"R" | b"W"),
        (ORDER_RESTRICTIONS, Version::Fix50) => matches!(value, [b'1'..=b'9' | b'A'..=b'F']),
        (ORDER_RESTRICTIONS, _) => matches!(value, [b'1'..=b'9' | b'A']),
        (CUST_ORDER_CAPACITY, _) => matches!(value, [b'1'..=b'4']),
        _ => true,
    }
}
