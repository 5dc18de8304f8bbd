//! The `Throttle` message, and the commands that it holds back.

use crate::log::frame::MESSAGE_HEADER_BYTES;
use engine::message;
use messages::{
    ReadBuf, new_order_codec, new_order_extended_codec, publish_codec, replace_order_codec,
    replace_order_extended_codec, throttle_codec,
};

/// Length of the encoded message.
pub const THROTTLE_BYTES: usize = MESSAGE_HEADER_BYTES + throttle_codec::SBE_BLOCK_LENGTH as usize;
/// The first schema version whose clients know the message.
pub const THROTTLE_SCHEMA_VERSION: u16 = 8;
/// The limit that lifts a throttle.
pub const UNLIMITED: u64 = u64::MAX;

/// Fields of a `Throttle` message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Throttle {
    /// Session id.
    pub session: u32,
    /// The last number that the session may use for a command of [`Priority::Normal`], or [`UNLIMITED`].
    pub limit: u64,
    /// The same for a command of [`Priority::High`].
    pub reserve_limit: u64,
}

impl Throttle {
    /// Encodes the message at the start of `buffer` and returns its length.
    pub fn write(&self, buffer: &mut [u8]) -> usize {
        message!(throttle_codec::ThrottleEncoder, buffer, |throttle| {
            throttle.order_limit(self.limit).reserve_limit(self.reserve_limit).session(self.session)
        })
    }

    /// Decodes a frame of this template. Returns `None` if it is truncated.
    pub fn read(frame: &[u8]) -> Option<Self> {
        let buffer = ReadBuf::new(frame.get(..THROTTLE_BYTES)?);
        let fields = throttle_codec::ThrottleDecoder::default().wrap(buffer, MESSAGE_HEADER_BYTES, 0, 0);
        Some(Self { session: fields.session(), limit: fields.order_limit(), reserve_limit: fields.reserve_limit() })
    }
}

/// The effect of a throttle on a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Priority {
    /// A new order, a replace or a message. It stops at the throttle's limit.
    Normal,
    /// Any other command. It may use the reserved numbers after that limit.
    High,
}

impl Priority {
    /// Returns the priority of a command's template.
    #[inline]
    pub fn of(template: u16) -> Self {
        match template {
            new_order_codec::SBE_TEMPLATE_ID
            | new_order_extended_codec::SBE_TEMPLATE_ID
            | replace_order_codec::SBE_TEMPLATE_ID
            | replace_order_extended_codec::SBE_TEMPLATE_ID
            | publish_codec::SBE_TEMPLATE_ID => Self::Normal,
            _ => Self::High,
        }
    }

    /// Returns the priority of an encoded command.
    #[inline]
    pub fn of_body(body: &[u8]) -> Self {
        crate::log::frame::MessageHeader::read(body).map_or(Self::Normal, |header| Self::of(header.template))
    }
}
