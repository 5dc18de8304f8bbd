//! The two frame formats: a session's command, and the same command prefixed with its stamp. Decoding checks every
//! length first.

use crate::limits::{COMMAND_BODY_BYTES_MAX, FRAME_ALIGNMENT};
use engine::message;
use messages::{
    ReadBuf, SBE_SCHEMA_ID, command_codec, logoff_codec, message_header_codec, new_order_codec, query_outcome_codec,
    replace_order_codec, sequenced_codec,
};
use std::ops::RangeInclusive;

/// Bytes of the SBE header in front of every message.
pub const MESSAGE_HEADER_BYTES: usize = message_header_codec::ENCODED_LENGTH;
/// Length of the header before a command's body.
pub const COMMAND_HEADER_BYTES: usize = MESSAGE_HEADER_BYTES + command_codec::SBE_BLOCK_LENGTH as usize;
/// Length of the stamp before a sequenced command.
pub const SEQUENCED_HEADER_BYTES: usize = MESSAGE_HEADER_BYTES + sequenced_codec::SBE_BLOCK_LENGTH as usize;

/// Body length of a new order, the most frequent command.
pub(crate) const NEW_ORDER_BODY_BYTES: usize = MESSAGE_HEADER_BYTES + new_order_codec::SBE_BLOCK_LENGTH as usize;
/// The templates of new orders, cancels, reduces and replaces.
pub(crate) const ORDER_TEMPLATES: RangeInclusive<u16> =
    new_order_codec::SBE_TEMPLATE_ID..=replace_order_codec::SBE_TEMPLATE_ID;

/// Message headers of the two frames in this schema version.
pub(crate) const COMMAND: [u8; MESSAGE_HEADER_BYTES] =
    message::header(command_codec::SBE_BLOCK_LENGTH, command_codec::SBE_TEMPLATE_ID);
const STAMP: [u8; MESSAGE_HEADER_BYTES] =
    message::header(sequenced_codec::SBE_BLOCK_LENGTH, sequenced_codec::SBE_TEMPLATE_ID);

/// Error in decoding a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(usize)] // a u8 would overlap a frame field in a `Result`, which would split the stores of that field
pub enum FrameError {
    /// The frame is truncated.
    Short,
    /// The template or schema id is wrong.
    NotAFrame,
    /// The body is longer than a command may be.
    TooLong,
}

/// The header of an SBE message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MessageHeader {
    /// Length of the root block.
    pub block_length: u16,
    /// Template id.
    pub template: u16,
    /// The sender's schema version.
    pub version: u16,
}

impl MessageHeader {
    /// Decodes the header at the start of `bytes`. Returns `None` if it is truncated or of another schema.
    #[inline(always)]
    pub fn read(bytes: &[u8]) -> Option<Self> {
        let header: &[u8; MESSAGE_HEADER_BYTES] = bytes.first_chunk()?;
        let field = |offset: usize| u16::from_le_bytes([header[offset], header[offset + 1]]);
        (field(4) == SBE_SCHEMA_ID).then(|| Self { block_length: field(0), template: field(2), version: field(6) })
    }
}

/// A session's command, as received.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CommandFrame<'a> {
    /// Command number within the session.
    pub number: u64,
    /// The client has all responses up to this number, so their outcomes may be dropped.
    pub acked_through: u64,
    /// Session id.
    pub session: u32,
    /// Session epoch of the logon.
    pub session_epoch: u32,
    /// The checksum of the body.
    pub crc: u32,
    /// The enclosed SBE message.
    pub body: &'a [u8],
    /// Header and body.
    pub bytes: &'a [u8],
}

impl<'a> CommandFrame<'a> {
    /// Decodes the frame at the start of `bytes`.
    #[inline(always)]
    pub fn read(bytes: &'a [u8]) -> Result<Self, FrameError> {
        let (payload_offset, length) = command_body(bytes)?;
        let body = bytes.get(payload_offset..payload_offset + length).ok_or(FrameError::Short)?;
        Ok(Self::of(&bytes[..payload_offset + length], body))
    }

    /// Returns the session field of the frame at the start of `bytes`, without validating the frame.
    #[inline(always)]
    pub fn session_of(bytes: &[u8]) -> Option<u32> {
        Some(command_fields(bytes.get(..COMMAND_HEADER_BYTES)?).session())
    }

    /// Like `read`, for *plain* frames only: an order command without trailing data, whose frame header has the current
    /// layout. Nearly all frames are plain, and their field offsets are compile-time constants.
    #[inline(always)]
    pub fn read_plain(bytes: &'a [u8]) -> Option<Self> {
        let message = MessageHeader::read(bytes.get(COMMAND_HEADER_BYTES..)?)?;
        Self::read_fixed(bytes, message.block_length).filter(|_| ORDER_TEMPLATES.contains(&message.template))
    }

    /// Like `read`, for bodies with the length of a new order only, so that the length is a constant too.
    #[inline(always)]
    pub fn read_new_order_sized(bytes: &'a [u8]) -> Option<Self> {
        Self::read_fixed(bytes, new_order_codec::SBE_BLOCK_LENGTH)
    }

    #[inline(always)]
    fn read_fixed(bytes: &'a [u8], block_length: u16) -> Option<Self> {
        let length = MESSAGE_HEADER_BYTES + usize::from(block_length);
        let bytes = bytes.get(..COMMAND_HEADER_BYTES + length)?;
        if !message::has_header(bytes, COMMAND)
            || command_fields(bytes).body_length() as usize != length
            || length > COMMAND_BODY_BYTES_MAX
        {
            return None;
        }
        Some(Self::of(bytes, &bytes[COMMAND_HEADER_BYTES..]))
    }

    #[inline(always)]
    fn of(bytes: &'a [u8], body: &'a [u8]) -> Self {
        let fields = command_fields(bytes);
        Self {
            number: fields.number(),
            acked_through: fields.acked_through(),
            session: fields.session(),
            session_epoch: fields.session_epoch(),
            crc: fields.crc(),
            body,
            bytes,
        }
    }

    /// Returns the command number that this frame queries, if it is a query. A query's own number is 0.
    pub fn queried(&self) -> Option<u64> {
        let is_query = self.number == 0 && self.template() == query_outcome_codec::SBE_TEMPLATE_ID;
        let length = MESSAGE_HEADER_BYTES + query_outcome_codec::SBE_BLOCK_LENGTH as usize;
        let body = self.body.get(..length).filter(|_| is_query)?;
        let fields = query_outcome_codec::QueryOutcomeDecoder::default();
        Some(fields.wrap(ReadBuf::new(body), MESSAGE_HEADER_BYTES, 0, 0).number()).filter(|number| *number > 0)
    }

    /// Returns the session that receives the frame's events as its response; 0 for a query, a logoff or a node command.
    #[inline]
    pub fn sender(&self) -> u32 {
        let has_response = self.number != 0 && self.template() != logoff_codec::SBE_TEMPLATE_ID;
        if has_response { self.session } else { 0 }
    }

    /// Returns true if data follows the body's root block.
    #[inline(always)]
    pub fn has_trailer(&self) -> bool {
        let root_end = |header: MessageHeader| MESSAGE_HEADER_BYTES + usize::from(header.block_length);
        MessageHeader::read(self.body).is_some_and(|header| self.body.len() > root_end(header))
    }

    /// Returns the body's template id, or 0 if it has no valid header.
    #[inline(always)]
    pub fn template(&self) -> u16 {
        MessageHeader::read(self.body).map_or(0, |header| header.template)
    }
}

/// Writes the header for the body that `buffer` already holds at [`COMMAND_HEADER_BYTES`]. Returns the length of both.
#[inline]
pub fn write_command_header(buffer: &mut [u8], fields: &CommandFields, body_length: usize) -> usize {
    let crc = crc::of_body(&buffer[COMMAND_HEADER_BYTES..COMMAND_HEADER_BYTES + body_length]);
    write_header(buffer, fields, crc, body_length)
}

/// Writes a command with a copy of this body and returns its length.
#[inline(always)]
pub fn write_command(buffer: &mut [u8], fields: &CommandFields, body: &[u8]) -> usize {
    buffer[COMMAND_HEADER_BYTES..][..body.len()].copy_from_slice(body);
    write_header(buffer, fields, crc::of_body(body), body.len())
}

#[inline(always)]
fn write_header(buffer: &mut [u8], fields: &CommandFields, crc: u32, body_length: usize) -> usize {
    message!(command_codec::CommandEncoder, buffer, |command| {
        command.number(fields.number).acked_through(fields.acked_through).session(fields.session);
        command.session_epoch(fields.session_epoch).crc(crc).body_length(body_length as u32)
    }) + body_length
}

/// Header fields that a client sets on a command.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CommandFields {
    /// Command number within the session.
    pub number: u64,
    /// The client has all responses up to this number, so their outcomes may be dropped.
    pub acked_through: u64,
    /// Session id.
    pub session: u32,
    /// Session epoch of the logon.
    pub session_epoch: u32,
}

/// A command with its stamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SequencedFrame<'a> {
    /// Sequence number.
    pub seq: u64,
    /// Timestamp in nanoseconds since the Unix epoch.
    pub time_ns: i64,
    /// The epoch of the log.
    pub epoch: u32,
    /// The command.
    pub command: CommandFrame<'a>,
    /// Length of the frame without padding.
    pub length: usize,
}

impl<'a> SequencedFrame<'a> {
    /// Decodes the frame at the start of `bytes`.
    #[inline(always)]
    pub fn read(bytes: &'a [u8]) -> Result<Self, FrameError> {
        let (payload_offset, fields) = stamp_fields(bytes)?;
        let length = fields.body_length() as usize;
        let inner = payload_offset
            .checked_add(length)
            .and_then(|end| bytes.get(payload_offset..end))
            .ok_or(FrameError::Short)?;
        let command = CommandFrame::read(inner)?;
        Ok(Self {
            seq: fields.seq(),
            time_ns: fields.time(),
            epoch: fields.epoch(),
            command,
            length: payload_offset + length,
        })
    }

    /// Like `read`, for [plain](CommandFrame::read_plain) frames only.
    #[inline(always)]
    pub fn read_plain(bytes: &'a [u8]) -> Option<Self> {
        let (stamp, rest) = bytes.split_at_checked(SEQUENCED_HEADER_BYTES)?;
        let command = CommandFrame::read_plain(rest)?;
        let fields = sequenced_codec::SequencedDecoder::default().wrap(ReadBuf::new(stamp), MESSAGE_HEADER_BYTES, 0, 0);
        if !message::has_header(stamp, STAMP) || fields.body_length() as usize != command.bytes.len() {
            return None;
        }
        let length = SEQUENCED_HEADER_BYTES + command.bytes.len();
        Some(Self { seq: fields.seq(), time_ns: fields.time(), epoch: fields.epoch(), command, length })
    }
}

/// Returns the declared length of the sequenced frame at the start of `bytes`, without decoding its command.
#[inline(always)]
pub fn sequenced_length(bytes: &[u8]) -> Result<usize, FrameError> {
    let (payload_offset, fields) = stamp_fields(bytes)?;
    Ok(payload_offset + fields.body_length() as usize)
}

/// Returns the command's offset and a decoder for the stamp at the start of `bytes`.
#[inline(always)]
fn stamp_fields(bytes: &[u8]) -> Result<(usize, sequenced_codec::SequencedDecoder<'_>), FrameError> {
    let payload_offset = body_offset(bytes, sequenced_codec::SBE_TEMPLATE_ID, sequenced_codec::SBE_BLOCK_LENGTH)?;
    Ok((
        payload_offset,
        sequenced_codec::SequencedDecoder::default().wrap(ReadBuf::new(bytes), MESSAGE_HEADER_BYTES, 0, 0),
    ))
}

/// Writes the stamp of a command frame of `length` bytes.
#[inline]
pub fn write_stamp(buffer: &mut [u8], seq: u64, time_ns: i64, epoch: u32, length: usize) {
    message!(sequenced_codec::SequencedEncoder, buffer, |stamp| {
        stamp.seq(seq).time(time_ns).epoch(epoch).body_length(length as u32)
    });
}

/// Rounds `length` up to the frame alignment.
#[inline]
pub const fn aligned(length: usize) -> usize {
    length.wrapping_add(FRAME_ALIGNMENT - 1) & !(FRAME_ALIGNMENT - 1)
}

#[inline]
fn command_fields(bytes: &[u8]) -> command_codec::CommandDecoder<'_> {
    command_codec::CommandDecoder::default().wrap(ReadBuf::new(bytes), MESSAGE_HEADER_BYTES, 0, 0)
}

/// Returns the offset and declared length of a command's body. The length is checked against the limit only.
#[inline(always)]
fn command_body(bytes: &[u8]) -> Result<(usize, usize), FrameError> {
    let payload_offset = body_offset(bytes, command_codec::SBE_TEMPLATE_ID, command_codec::SBE_BLOCK_LENGTH)?;
    let length = command_fields(bytes).body_length() as usize;
    if length > COMMAND_BODY_BYTES_MAX { Err(FrameError::TooLong) } else { Ok((payload_offset, length)) }
}

/// Returns the offset of the data after the root block at the start of `bytes`. A newer schema's longer block is
/// skipped.
#[inline(always)]
fn body_offset(bytes: &[u8], template: u16, block_length_min: u16) -> Result<usize, FrameError> {
    let header = MessageHeader::read(bytes).ok_or(if bytes.len() < MESSAGE_HEADER_BYTES {
        FrameError::Short
    } else {
        FrameError::NotAFrame
    })?;
    if header.template != template || header.block_length < block_length_min {
        return Err(FrameError::NotAFrame);
    }
    let offset = MESSAGE_HEADER_BYTES + header.block_length as usize;
    if bytes.len() < offset { Err(FrameError::Short) } else { Ok(offset) }
}
