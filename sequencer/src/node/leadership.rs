//! The `Leadership` message, with which every member of a cluster announces the leader to its clients.

use super::responses::ResponseStreams;
use super::streams::IngressStreams;
use crate::log::frame::{MESSAGE_HEADER_BYTES, MessageHeader};
use engine::message;
use messages::boolean::Boolean;
use messages::{ReadBuf, leadership_codec};

const LEADERSHIP_BYTES: usize = MESSAGE_HEADER_BYTES + leadership_codec::SBE_BLOCK_LENGTH as usize;
/// Length before schema version 7, which added `rollCall`.
const LEADERSHIP_BYTES_MIN: usize = LEADERSHIP_BYTES - 1;

/// A member's view of the leadership.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Leadership {
    /// The sender's id.
    pub member: u64,
    /// The sender's Raft term.
    pub term: u64,
    /// The leader of that term, or 0 if the sender knows none.
    pub leader: u64,
    /// Seq of the sender's last executed frame. A leader sends the events up to this seq before this message.
    pub seq: u64,
    /// True if the leader asks each client for a presence logon.
    pub is_roll_call: bool,
}

impl Leadership {
    /// Decodes the frame at the start of `bytes`, if it is a `Leadership` message.
    #[inline]
    pub fn read(bytes: &[u8]) -> Option<Self> {
        let header =
            MessageHeader::read(bytes).filter(|header| header.template == leadership_codec::SBE_TEMPLATE_ID)?;
        let has_flag = header.block_length >= leadership_codec::SBE_BLOCK_LENGTH;
        let buffer = ReadBuf::new(bytes.get(..if has_flag { LEADERSHIP_BYTES } else { LEADERSHIP_BYTES_MIN })?);
        let fields =
            leadership_codec::LeadershipDecoder::default().wrap(buffer, MESSAGE_HEADER_BYTES, 0, header.version);
        let is_roll_call = has_flag && fields.roll_call() == Boolean::True;
        Some(Self {
            member: fields.member(),
            term: fields.term(),
            leader: fields.leader(),
            seq: fields.seq(),
            is_roll_call,
        })
    }

    /// Encodes the message, and returns its length.
    pub fn write(&self, buffer: &mut [u8]) -> usize {
        message!(leadership_codec::LeadershipEncoder, buffer, |fields| {
            fields.member(self.member).term(self.term).leader(self.leader).seq(self.seq);
            fields.roll_call(if self.is_roll_call { Boolean::True } else { Boolean::False })
        })
    }

    /// Queues the frame for every client, at the start of a message: clients look for it only there.
    pub(super) fn push_to_all(&self, streams: &IngressStreams, connections: &mut impl ResponseStreams) {
        streams.connections().for_each(|connection| connections.end_message(connection));
        connections.push_to_all(LEADERSHIP_BYTES, |buffer| self.write(buffer));
    }
}
