//! The `Reply` frame, in which a node forwards a reply to its requester, and a recorder returns one that was missed.

use crate::log::frame::{MESSAGE_HEADER_BYTES, MessageHeader};
use engine::{UserName, message};
use messages::boolean::Boolean;
use messages::{ReadBuf, reply_codec};

/// The first schema version whose nodes forward replies, and whose recorders look them up.
pub const REPLY_SCHEMA_VERSION: u16 = 8;
/// Length of the frame without its body.
pub const REPLY_HEADER_BYTES: usize = MESSAGE_HEADER_BYTES + reply_codec::SBE_BLOCK_LENGTH as usize;
/// Maximum number of requests in a `RepliesRequest`, which must fit into a datagram.
pub const LOOKUPS_MAX: usize = 64;

/// The fields of a `Reply` frame.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Reply<'a> {
    /// The reply's seq; 0 without a body.
    pub seq: u64,
    /// The reply's timestamp.
    pub time_ns: i64,
    /// The seq of the request; 0 if the node has stopped forwarding.
    pub reply_to: u64,
    /// The session that sent the request.
    pub recipient: u32,
    /// The session that sent the reply.
    pub sender: u32,
    /// The owner of that session.
    pub user: UserName,
    /// True if the venue has reservations, so that this answers only a request on its own topic.
    pub needs_same_topic: bool,
    /// The `Publish` as it is logged. Empty if forwarding has stopped, or a recorder no longer has the request.
    pub body: &'a [u8],
}

impl<'a> Reply<'a> {
    /// Returns the length of the encoding.
    pub fn encoded_bytes(&self) -> usize {
        REPLY_HEADER_BYTES + self.body.len()
    }

    /// Encodes the frame at the start of `buffer`, and returns its length.
    pub fn write(&self, buffer: &mut [u8]) -> usize {
        message!(reply_codec::ReplyEncoder, buffer, |fields| {
            fields.seq(self.seq).time(self.time_ns).reply_to(self.reply_to).recipient(self.recipient);
            fields.session(self.sender).user(&self.user).body_length(self.body.len() as _);
            fields.needs_same_topic(if self.needs_same_topic { Boolean::True } else { Boolean::False })
        });
        buffer[REPLY_HEADER_BYTES..self.encoded_bytes()].copy_from_slice(self.body);
        self.encoded_bytes()
    }

    /// Decodes the frame of this template at the start of `bytes`. Returns `None` if it is truncated.
    pub fn read(bytes: &'a [u8]) -> Option<Self> {
        let (fields, body) = Self::split(bytes)?;
        let (seq, time_ns, reply_to, recipient) = (fields.seq(), fields.time(), fields.reply_to(), fields.recipient());
        Some(Self {
            seq,
            time_ns,
            reply_to,
            recipient,
            sender: fields.session(),
            user: fields.user(),
            needs_same_topic: fields.needs_same_topic() == Boolean::True,
            body: &bytes[body],
        })
    }

    /// Returns the length of the frame of this template at the start of `bytes`, unless it is truncated.
    #[cold]
    pub fn frame_bytes(bytes: &'a [u8]) -> Option<usize> {
        Self::split(bytes).map(|(_, body)| body.end)
    }

    fn split(bytes: &'a [u8]) -> Option<(reply_codec::ReplyDecoder<'a>, std::ops::Range<usize>)> {
        let start = MESSAGE_HEADER_BYTES + usize::from(MessageHeader::read(bytes)?.block_length);
        let root = ReadBuf::new(bytes.get(..start)?.get(..REPLY_HEADER_BYTES)?);
        let fields = reply_codec::ReplyDecoder::default().wrap(root, MESSAGE_HEADER_BYTES, 0, REPLY_SCHEMA_VERSION);
        let end = start + fields.body_length() as usize;
        (end <= bytes.len()).then_some((fields, start..end))
    }
}
