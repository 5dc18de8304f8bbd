//! Short frames: a command or an event that shares the `Command` or `Event` header of an earlier frame in its message.
//! It is only the body, whose SBE header is rewritten to hold the differences. See docs/reference/protocol.md.

pub mod commands;
pub mod events;

use crate::log::frame::MESSAGE_HEADER_BYTES;

/// The trailer of a `Connect` with which a client requests short events.
pub const CONNECT_TRAILER: &[u8] = b"shortevt";
/// The first schema version whose nodes read short commands.
pub const SCHEMA_VERSION_MIN: u16 = 7;

type Header = [u8; MESSAGE_HEADER_BYTES];

/// Set in byte 3 of a short frame. In an SBE header that is the highest bit of the template id, which is never set.
const MARKER: u8 = 0x80;

/// Returns the header and the remaining body of the short frame at the start of `bytes`, if there is a complete one.
#[inline(always)]
pub fn split(bytes: &[u8]) -> Option<(&Header, &[u8])> {
    let (header, rest) = bytes.split_first_chunk::<MESSAGE_HEADER_BYTES>()?;
    if header[3] & MARKER == 0 {
        return None;
    }
    Some((header, rest.get(..usize::from(u16::from_le_bytes([header[0], header[1]])))?))
}
