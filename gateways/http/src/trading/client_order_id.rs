//! The client order id in the log: it is stored in the command's trailer (`engine::trailer`), which a recorder returns
//! with the session's events.

use std::ops::Range;

/// Byte range of `cl_ord_id`, the first field of both order messages.
pub(super) const CL_ORD_ID_RANGE: Range<usize> = 8..16;
/// The prefix of the trailer. It cannot be mistaken for an `Origin` header or for FIX fields.
const CLIENT_ORDER_ID: &[u8] = b"oid=";

/// Appends a client order id to a command.
pub fn append_client_order_id(command: &mut Vec<u8>, id: &str) {
    command.extend_from_slice(CLIENT_ORDER_ID);
    command.extend_from_slice(id.as_bytes());
}

/// Returns the client order id of a command, if it has one.
pub fn client_order_id(command: &[u8]) -> Option<&str> {
    from_trailer(engine::trailer(command))
}

/// Returns the client order id in a command's trailer, if there is one.
pub fn from_trailer(trailer: &[u8]) -> Option<&str> {
    str::from_utf8(trailer.strip_prefix(CLIENT_ORDER_ID)?).ok()
}

/// Returns the `cl_ord_id` of an encoded new order.
pub(super) fn cl_ord_id_of(command: &[u8]) -> u64 {
    command.get(CL_ORD_ID_RANGE).and_then(|bytes| bytes.try_into().ok()).map_or(0, u64::from_le_bytes)
}
