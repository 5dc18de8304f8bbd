//! The ids that a gateway's client gave to its request, from the trailer of the command.

use fix::trading::commands::fix_fields;
use fix::trading::order_tags::{CL_ORD_ID, ORIG_CL_ORD_ID};
use fix::wire::fields::field;
use fix::wire::tags::Tag;
use std::borrow::Cow;
use web::trading::client_order_id::from_trailer;

/// Returns the `ClOrdID` (11) of a FIX request, or the `client_order_id` of an HTTP order.
pub fn client_order_id(body: &[u8]) -> Option<Cow<'_, str>> {
    id_in_trailer(engine::trailer(body))
}

/// Returns the `OrigClOrdID` (41) of a FIX cancel or replace.
pub fn orig_client_order_id(body: &[u8]) -> Option<Cow<'_, str>> {
    fix_text(fix_fields(body), ORIG_CL_ORD_ID)
}

/// Like [`client_order_id`], for the trailer alone.
pub(crate) fn id_in_trailer(trailer: &[u8]) -> Option<Cow<'_, str>> {
    if trailer.first()?.is_ascii_digit() { fix_text(trailer, CL_ORD_ID) } else { from_trailer(trailer).map(Cow::from) }
}

/// Returns the value of a FIX field as text.
pub(crate) fn fix_text(fields: &[u8], tag: Tag) -> Option<Cow<'_, str>> {
    field(fields, tag).map(decode_text)
}

/// Decodes UTF-8, or else Latin-1, which is FIX's default.
pub(crate) fn decode_text(bytes: &[u8]) -> Cow<'_, str> {
    str::from_utf8(bytes).map_or_else(|_| bytes.iter().copied().map(char::from).collect(), Cow::from)
}
