//! The bytes after a command's message: an `Origin`, then extensions, then a gateway's own fields. Each is
//! optional, and the engine reads only the extensions.

use messages::{
    ReadBuf, SBE_SCHEMA_ID, account_name_codec, known_busts_codec, message_header_codec::ENCODED_LENGTH, origin_codec,
    publish_codec,
};

/// Returns a gateway's own fields, or the topic and payload of a message. Empty if anything before them is truncated.
#[inline]
pub fn trailer(body: &[u8]) -> &[u8] {
    let mut rest = after_origin(body);
    while starts_with_extension(rest) && template(body) != Some(publish_codec::SBE_TEMPLATE_ID) {
        rest = after_message(rest);
    }
    rest
}

/// Returns the bytes after a command's message and its optional `Origin`. Empty if either is truncated.
#[inline]
pub fn after_origin(body: &[u8]) -> &[u8] {
    let rest = after_message(body);
    if template(rest) == Some(origin_codec::SBE_TEMPLATE_ID) { after_message(rest) } else { rest }
}

#[inline]
pub(crate) fn starts_with_extension(bytes: &[u8]) -> bool {
    matches!(template(bytes), Some(account_name_codec::SBE_TEMPLATE_ID..=known_busts_codec::SBE_TEMPLATE_ID))
}

/// Returns the template id of the message at the start of `bytes`.
#[inline]
fn template(bytes: &[u8]) -> Option<u16> {
    let header = ReadBuf::new(bytes.get(..ENCODED_LENGTH)?);
    (header.get_u16_at(4) == SBE_SCHEMA_ID).then(|| header.get_u16_at(2))
}

/// Returns the bytes after the fixed block of the message at the start of `bytes`.
#[inline]
fn after_message(bytes: &[u8]) -> &[u8] {
    let length = || ENCODED_LENGTH + usize::from(ReadBuf::new(bytes).get_u16_at(0));
    template(bytes).and_then(|_| bytes.get(length()..)).unwrap_or_default()
}
