//! Short commands. A node expands them on arrival, so it checks and logs the same bytes in both forms.

use super::{Header, MARKER, split};
use crate::limits::{FRAME_ALIGNMENT, INGRESS_MESSAGE_BYTES_MAX};
use crate::log::frame::{
    COMMAND, COMMAND_HEADER_BYTES, CommandFields, CommandFrame, MESSAGE_HEADER_BYTES, NEW_ORDER_BODY_BYTES, aligned,
};
use engine::message;
use messages::{ReadBuf, WriteBuf, command_codec};

/// The bits of an SBE header that a short command carries: seven of the block length, and eight of the template id.
const CARRIED_BITS: u64 = 0x00ff_007f;
/// The bits of an SBE header that hold the schema's id and version.
const SCHEMA_BITS: u64 = u64::MAX << 32;

/// Returns the fields of a short command that follows one with these. None follows a query.
#[inline(always)]
pub(crate) fn successor(fields: &CommandFields) -> Option<CommandFields> {
    Some(CommandFields { number: fields.number.checked_add(1).filter(|next| *next > 1)?, ..*fields })
}

/// Returns true if a short command can carry this body's SBE header.
#[inline(always)]
pub(crate) fn fits(body: &[u8]) -> bool {
    let schema = u64::from_le_bytes(message::header(0, 0));
    body.first_chunk().is_some_and(|header| u64::from_le_bytes(*header) & !CARRIED_BITS == schema)
}

/// Writes a body that [`fits`] as a short command, and returns its length.
#[inline(always)]
pub(crate) fn write(frame: &mut [u8], body: &[u8]) -> usize {
    frame[..body.len()].copy_from_slice(body);
    frame[..2].copy_from_slice(&((body.len() - MESSAGE_HEADER_BYTES) as u16).to_le_bytes());
    frame[3] = MARKER | body[0];
    frame[4..MESSAGE_HEADER_BYTES].copy_from_slice(&crc::of_body(body).to_le_bytes());
    body.len()
}

/// Returns true if the message consists of full commands in the current layout. This is much cheaper than [`expand`].
#[inline(always)]
pub(crate) fn are_all_full(mut rest: &[u8]) -> bool {
    while let Some((header, after)) = rest.split_at_checked(COMMAND_HEADER_BYTES)
        && message::has_header(header, COMMAND)
    {
        let fields = command_codec::CommandDecoder::default().wrap(ReadBuf::new(header), MESSAGE_HEADER_BYTES, 0, 0);
        let Some(next) = after.get(aligned(fields.body_length() as usize)..) else { return true };
        rest = next;
    }
    rest.is_empty()
}

/// Returns the message with each short command in its full form, using `buffer` if it has any.
///
/// Expansion stops at an invalid frame, and at a short command that lacks a predecessor or would take the message
/// beyond [`INGRESS_MESSAGE_BYTES_MAX`]. The rest is unchanged, so its reader finds a bad frame there.
pub fn expand<'a>(message: &'a [u8], buffer: &'a mut Vec<u8>) -> &'a [u8] {
    let mut spare_bytes = INGRESS_MESSAGE_BYTES_MAX.saturating_sub(message.len());
    let (mut rest, mut uncopied, mut length) = (message, message, 0);
    while let Ok(first) = CommandFrame::read(rest) {
        rest = rest.get(aligned(first.bytes.len())..).unwrap_or_default();
        if split(rest).is_none() || spare_bytes == 0 {
            continue;
        }
        buffer.resize(INGRESS_MESSAGE_BYTES_MAX + FRAME_ALIGNMENT, 0);
        let full_frames = &uncopied[..uncopied.len() - rest.len()];
        buffer[length..][..full_frames.len()].copy_from_slice(full_frames);
        length += full_frames.len();
        let (count, after) = expand_run(&first, rest, spare_bytes / COMMAND_HEADER_BYTES, &mut buffer[length..]);
        length += rest.len() - after.len() + count * COMMAND_HEADER_BYTES;
        spare_bytes -= count * COMMAND_HEADER_BYTES;
        (rest, uncopied) = (after, after);
    }
    if length == 0 {
        return message;
    }
    buffer[length..][..uncopied.len()].copy_from_slice(uncopied);
    &buffer[..length + uncopied.len()]
}

/// Expands up to `count_max` short commands that follow `first`. Returns their count, and the bytes after them.
#[inline(never)]
fn expand_run<'a>(first: &CommandFrame, mut rest: &'a [u8], count_max: usize, mut out: &mut [u8]) -> (usize, &'a [u8]) {
    let shared = <[u8; COMMAND_HEADER_BYTES]>::try_from(&first.bytes[..first.bytes.len() - first.body.len()]);
    let (Ok(shared), 1..) = (shared, first.number) else { return (0, rest) };
    let (mut number, last) = (first.number, first.number.saturating_add(count_max as u64));
    while number < last
        && let Some((header, fields)) = split(rest)
    {
        number += 1;
        // Inlined twice: with a constant length, the copy needs no call.
        match <&[u8; NEW_ORDER_BODY_BYTES - MESSAGE_HEADER_BYTES]>::try_from(fields) {
            Ok(fixed) => expand_one(&shared, number, header, fixed, &mut rest, &mut out),
            Err(_) => expand_one(&shared, number, header, fields, &mut rest, &mut out),
        }
    }
    ((number - first.number) as usize, rest)
}

/// Writes one full command, except for its padding, and advances `rest` and `out`.
#[inline(always)]
fn expand_one(
    shared: &[u8; COMMAND_HEADER_BYTES],
    number: u64,
    short: &Header,
    fields: &[u8],
    rest: &mut &[u8],
    out: &mut &mut [u8],
) {
    let body_length = MESSAGE_HEADER_BYTES + fields.len();
    let (frame, after) = std::mem::take(out).split_at_mut(COMMAND_HEADER_BYTES + aligned(body_length));
    let (header, body) = frame.split_at_mut(COMMAND_HEADER_BYTES);
    let [_, _, template, block_length, crc @ ..] = *short;
    header.copy_from_slice(shared);
    let mut encoder = command_codec::CommandEncoder::default().wrap(WriteBuf::new(header), MESSAGE_HEADER_BYTES);
    encoder.number(number).crc(u32::from_le_bytes(crc)).body_length(body_length as u32);
    let schema = u64::from_le_bytes(shared.as_chunks().0[0]) & SCHEMA_BITS;
    let body_header = schema | u64::from(template) << 16 | u64::from(block_length & !MARKER);
    body[..MESSAGE_HEADER_BYTES].copy_from_slice(&body_header.to_le_bytes());
    body[MESSAGE_HEADER_BYTES..body_length].copy_from_slice(fields);
    (*rest, *out) = (rest.get(aligned(body_length)..).unwrap_or_default(), after);
}
