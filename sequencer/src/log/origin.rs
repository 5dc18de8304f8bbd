//! The optional `Origin` message after a command's root block: data that the log keeps for the sending gateway.

use crate::log::frame::{MESSAGE_HEADER_BYTES, MessageHeader};
use engine::logic::{COMPACT_KEYS, KEY_LIFE_NS, KEYS_ACROSS_SCHEMAS, SCHEMA_VERSION_OF_KEYS};
use messages::{ReadBuf, WriteBuf, origin_codec};
use std::borrow::Cow;

/// Idempotency key: either random or the hash of a caller-supplied key.
pub type CommandKey = [u8; 16];

/// Gateway data attached to a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Origin {
    /// Inbound sequence number that the gateway expects next from its client.
    pub next_in: Option<u64>,
    /// The command's idempotency key.
    pub key: Option<IdempotencyKey>,
}

/// An idempotency key with its lifetime and the checksum of its command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IdempotencyKey {
    /// The key.
    pub key: CommandKey,
    /// Time for which the key is retained; `None` for the venue's default.
    pub life_ns: Option<i64>,
    /// Checksum of the body without its origin, to detect a different command under the same key.
    pub crc: u32,
}

/// Error for an invalid origin. Ignoring the origin could execute a duplicate command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Malformed;

impl Origin {
    /// Decodes the origin of a command, if it has one, with the checksum that this logic version defines.
    pub fn of(body: &[u8], logic_version: u32) -> Result<Option<Self>, Malformed> {
        let Some(command) = MessageHeader::read(body) else { return Ok(None) };
        let root_end = MESSAGE_HEADER_BYTES + usize::from(command.block_length);
        let Some((command, trailer)) = body.split_at_checked(root_end) else { return Ok(None) };
        let Some(header) =
            MessageHeader::read(trailer).filter(|header| header.template == origin_codec::SBE_TEMPLATE_ID)
        else {
            return Ok(None);
        };
        let length = MESSAGE_HEADER_BYTES + usize::from(header.block_length);
        let (origin, rest) = trailer.split_at_checked(length).ok_or(Malformed)?;
        if header.block_length < origin_codec::SBE_BLOCK_LENGTH {
            return Err(Malformed);
        }
        let fields = origin_codec::OriginDecoder::default().wrap(ReadBuf::new(origin), MESSAGE_HEADER_BYTES, 0, 0);
        let (next_in, key, life_ns) = (fields.next_in(), fields.key(), fields.key_life());
        let has_key = key != CommandKey::default();
        let life_ns = (life_ns != 0 || logic_version < COMPACT_KEYS).then_some(life_ns);
        if next_in == Some(0) || has_key && life_ns.is_some_and(|life_ns| life_ns <= 0) {
            return Err(Malformed);
        }
        let crc = || crc32c::crc32c_append(checksum(command, logic_version), rest);
        Ok(Some(Self { next_in, key: has_key.then(|| IdempotencyKey { key, life_ns, crc: crc() }) }))
    }
}

/// Returns a command as this logic version needs it. Before [`COMPACT_KEYS`], every key must state its lifetime.
#[inline]
pub fn with_stated_key_life(body: &[u8], logic_version: u32) -> Cow<'_, [u8]> {
    let lacks_life = |origin: Origin| origin.key.is_some_and(|key| key.life_ns.is_none());
    if logic_version >= COMPACT_KEYS || !Origin::of(body, COMPACT_KEYS).is_ok_and(|it| it.is_some_and(lacks_life)) {
        return body.into();
    }
    let mut body = body.to_vec();
    let root_bytes = usize::from(MessageHeader::read(&body).expect("it has an origin").block_length);
    let origin = WriteBuf::new(&mut body[MESSAGE_HEADER_BYTES + root_bytes..]);
    origin_codec::OriginEncoder::default().wrap(origin, MESSAGE_HEADER_BYTES).key_life(KEY_LIFE_NS);
    body.into()
}

/// Returns the checksum of a message. A client may be upgraded between two attempts under one key, so the header's
/// schema version is replaced with the one that introduced keys.
fn checksum(message: &[u8], logic_version: u32) -> u32 {
    if logic_version < KEYS_ACROSS_SCHEMAS {
        return crc32c::crc32c(message);
    }
    let mut header = [0; MESSAGE_HEADER_BYTES];
    header.copy_from_slice(&message[..MESSAGE_HEADER_BYTES]);
    header[6..].copy_from_slice(&SCHEMA_VERSION_OF_KEYS.to_le_bytes());
    crc32c::crc32c_append(crc32c::crc32c(&header), &message[MESSAGE_HEADER_BYTES..])
}
