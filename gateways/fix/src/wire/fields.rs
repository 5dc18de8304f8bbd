//! Access to encoded fields without header or trailer, as they are appended to a command in the log.

use crate::wire::frames::{find_soh, number};
use crate::wire::tags::Tag;

/// Returns the tag and value of the first field, and the remaining bytes.
pub fn first_field(fix_fields: &[u8]) -> Option<(Tag, &[u8], &[u8])> {
    let value_start = fix_fields.iter().position(|byte| *byte == b'=')? + 1;
    let end = value_start + find_soh(&fix_fields[value_start..])?;
    let tag = number(&fix_fields[..value_start - 1])? as Tag;
    Some((tag, &fix_fields[value_start..end], &fix_fields[end + 1..]))
}

/// Returns the value of the first field with this tag.
pub fn field(mut fix_fields: &[u8], tag: Tag) -> Option<&[u8]> {
    while let Some((field_tag, value, rest)) = first_field(fix_fields) {
        if field_tag == tag {
            return Some(value);
        }
        fix_fields = rest;
    }
    None
}

/// Returns all fields.
pub fn all_fields(mut fix_fields: &[u8]) -> impl Iterator<Item = (Tag, &[u8])> {
    std::iter::from_fn(move || {
        let (tag, value, rest) = first_field(fix_fields)?;
        fix_fields = rest;
        Some((tag, value))
    })
}
