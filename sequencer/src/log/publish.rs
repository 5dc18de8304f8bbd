//! The `Publish` command: a user's message under a topic.
//!
//! An `Origin` may precede the topic, but no message can imitate one: the low byte of its template id would be the
//! topic's first character, and that is a control character.

use crate::limits::{PAYLOAD_BYTES_MAX, TOPIC_BYTES_MAX};
use crate::log::frame::{MESSAGE_HEADER_BYTES, MessageHeader};
use engine::event::RejectReason;
use engine::message;
use messages::{ReadBuf, SBE_SCHEMA_VERSION, origin_codec, publish_codec};
use std::fmt;

const ROOT_BYTES: usize = MESSAGE_HEADER_BYTES + publish_codec::SBE_BLOCK_LENGTH as usize;
const LENGTH_BYTES: usize = size_of::<u16>();
const _: () = assert!((origin_codec::SBE_TEMPLATE_ID as u8).is_ascii_control());

/// The reasons for which an operator's limits reject a valid message or order. Such a message leaves its key free.
pub const LIMIT_REASONS: [RejectReason; 4] =
    [RejectReason::RateExceeded, RejectReason::Killed, RejectReason::UserDisabled, RejectReason::CustomerFrozen];

/// The reasons for which a message lacks a right. From logic version 9 it leaves its key free too.
pub const RIGHT_REASONS: [RejectReason; 2] = [RejectReason::NotAllowed, RejectReason::TopicReserved];

/// The reasons for which a service sends a message again. It does not under a kill switch: the orders that would wait
/// behind the message must be rejected, and not go live on the release.
pub const RESEND_REASONS: [RejectReason; 3] =
    [RejectReason::RateExceeded, RejectReason::UserDisabled, RejectReason::OutputNotAllowed];

/// The fields of a `Publish`. One without a topic is a *probe*: nobody receives it, and its ack shows the log's seq and
/// time. Its payload is empty, or a [service record](crate::log::service_record).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Publish<'a> {
    /// Text without control characters.
    pub topic: &'a str,
    /// Any bytes.
    pub payload: &'a [u8],
    /// The seq of the request; 0 unless this is a reply.
    pub reply_to: u64,
    /// The session that sent the request; 0 unless this is a reply.
    pub recipient: u32,
}

/// Error for a message that no node accepts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InvalidMessage {
    /// The topic is empty, is too long, or has a control character.
    Topic,
    /// The payload has this many bytes, which is above the limit.
    Payload(usize),
    /// Only one of `reply_to` and `recipient` is set.
    Reply,
}

impl fmt::Display for InvalidMessage {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Topic => {
                write!(out, "a topic must be 1 to {TOPIC_BYTES_MAX} bytes of text without control characters")
            }
            Self::Payload(length) => write!(
                out,
                "the payload has {length} bytes, and the limit is {PAYLOAD_BYTES_MAX}: split it, or publish a reference"
            ),
            Self::Reply => write!(out, "a reply needs both the seq and the session of its request"),
        }
    }
}

/// Checks that a message may have this topic.
#[inline]
pub fn check_topic(topic: &str) -> Result<(), InvalidMessage> {
    let is_valid = (1..=TOPIC_BYTES_MAX).contains(&topic.len()) && !topic.chars().any(char::is_control);
    if is_valid { Ok(()) } else { Err(InvalidMessage::Topic) }
}

impl<'a> Publish<'a> {
    /// Decodes a command's body, if it is a valid message or a probe.
    #[inline]
    pub fn read(body: &'a [u8]) -> Option<Self> {
        let header = MessageHeader::read(body)?;
        if header.template != publish_codec::SBE_TEMPLATE_ID || header.block_length < publish_codec::SBE_BLOCK_LENGTH {
            return None;
        }
        let (topic, rest) = split_data(engine::trailer(body))?;
        let (payload, []) = split_data(rest)? else { return None };
        let (reply_to, recipient) = Self::address(body)?;
        let message = Self { topic: str::from_utf8(topic).ok()?, payload, reply_to, recipient };
        (message.check().is_ok() || message.is_probe()).then_some(message)
    }

    /// Returns `reply_to` and `recipient` of a body that is known to be a `Publish`.
    #[inline]
    pub fn address(body: &[u8]) -> Option<(u64, u32)> {
        let fields = publish_codec::PublishDecoder::default();
        let fields = fields.wrap(ReadBuf::new(body.get(..ROOT_BYTES)?), MESSAGE_HEADER_BYTES, 0, SBE_SCHEMA_VERSION);
        Some((fields.reply_to(), fields.recipient()))
    }

    /// Returns true for a probe.
    #[inline]
    pub fn is_probe(&self) -> bool {
        self.topic.is_empty() && (self.reply_to, self.recipient) == (0, 0) && self.payload.len() <= PAYLOAD_BYTES_MAX
    }

    /// Checks that this is a valid message, and not a probe.
    #[inline]
    pub fn check(&self) -> Result<(), InvalidMessage> {
        if self.payload.len() > PAYLOAD_BYTES_MAX {
            return Err(InvalidMessage::Payload(self.payload.len()));
        }
        if (self.reply_to == 0) != (self.recipient == 0) { Err(InvalidMessage::Reply) } else { check_topic(self.topic) }
    }

    /// Returns the length of the encoding.
    #[inline]
    pub fn encoded_bytes(&self) -> usize {
        ROOT_BYTES + 2 * LENGTH_BYTES + self.topic.len() + self.payload.len()
    }

    /// Encodes a checked message without an `Origin`, and returns its length.
    #[inline]
    pub fn write(&self, body: &mut [u8]) -> usize {
        message!(publish_codec::PublishEncoder, body, |fields| {
            fields.reply_to(self.reply_to).recipient(self.recipient)
        });
        [self.topic.as_bytes(), self.payload].iter().fold(ROOT_BYTES, |start, data| {
            let (length, rest) = body[start..].split_at_mut(LENGTH_BYTES);
            length.copy_from_slice(&(data.len() as u16).to_le_bytes());
            rest[..data.len()].copy_from_slice(data);
            start + LENGTH_BYTES + data.len()
        })
    }
}

/// Splits a variable-length field from the bytes after it. The generated decoder would panic on a wrong length.
#[inline]
fn split_data(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (length, rest) = bytes.split_first_chunk()?;
    rest.split_at_checked(u16::from_le_bytes(*length).into())
}
