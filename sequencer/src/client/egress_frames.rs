//! Splits the node's egress messages into frames, and finds the session that each is for.

use super::Logon;
use super::reply::Reply;
use crate::egress::envelope::EVENT_HEADER_BYTES;
use crate::log::frame::{MESSAGE_HEADER_BYTES, MessageHeader, aligned};
use crate::session::gateway_numbers::GatewayNumbers;
use crate::short_frames;
use messages::boolean::Boolean;
use messages::durability::Durability;
use messages::refusal_reason::RefusalReason;
use messages::{
    ReadBuf, SBE_SCHEMA_VERSION, challenge_codec, copy_to_codec, event_codec, refused_codec, reply_codec, resend_codec,
    session_opened_codec, throttle_codec,
};

const SCHEMA_5_SESSION_OPENED_BLOCK_BYTES: u16 = 53;

/// Response to a successful logon.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Opened {
    /// Parameters of the logon.
    pub logon: Logon,
    /// The last frame of the log that had been executed at the time of the logon.
    pub seq: u64,
    /// True if the session subscribes to drop copies.
    pub takes_copies: bool,
    /// Correlation id of the logon request. `None` from a node of an earlier release, which also does not name the
    /// recipient of a drop copy.
    pub correlation_id: Option<u64>,
}

/// Kind of an egress frame, with the fields needed to route it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EgressFrame {
    /// An event for this session.
    Session(u32),
    /// The next frame is a drop copy for this session, whichever session its header names.
    CopyTo(u32),
    /// Response to a successful logon. Decode it with [`Opened::read`]: carrying its fields in this enum would slow
    /// down all other frames.
    Opened,
    /// A command or a logon was refused.
    Refused {
        /// The command's number, or the logon's correlation id.
        number: u64,
        /// Session id.
        session: u32,
        /// Reason for the refusal.
        reason: RefusalReason,
        /// See [`crate::egress::refusal::Refusal::expected`].
        expected: u64,
    },
    /// Start of a resend of the events that a session has missed. Decode it with [`read_resend`].
    Resend,
    /// A session's new throttle. Decode it with [`Throttle::read`](crate::throttle::message::Throttle::read).
    Throttle,
    /// A reply to a session's request. Decode it with [`Reply::read`].
    Reply,
    /// A new challenge: the node has no state for this connection.
    Challenge,
    /// A frame that concerns no session.
    Other,
}

impl EgressFrame {
    /// Returns the kind and length of the full frame at the start of `bytes`, or `None` if it is incomplete.
    #[inline(always)]
    pub fn read(bytes: &[u8]) -> Option<(Self, usize)> {
        let header = MessageHeader::read(bytes)?;
        let root_end = MESSAGE_HEADER_BYTES + usize::from(header.block_length);
        let frame = bytes.get(..root_end)?;
        let buffer = ReadBuf::new(frame);
        let kind = match header.template {
            event_codec::SBE_TEMPLATE_ID => return read_event(bytes),
            copy_to_codec::SBE_TEMPLATE_ID => {
                let fields = copy_to_codec::CopyToDecoder::default().wrap(buffer, MESSAGE_HEADER_BYTES, 0, 0);
                Self::CopyTo(fields.session())
            }
            refused_codec::SBE_TEMPLATE_ID => {
                let fields = refused_codec::RefusedDecoder::default().wrap(buffer, MESSAGE_HEADER_BYTES, 0, 0);
                let (number, expected) = (fields.number(), fields.expected());
                Self::Refused { number, session: fields.session(), reason: fields.reason(), expected }
            }
            reply_codec::SBE_TEMPLATE_ID => return Reply::frame_bytes(bytes).map(|length| (Self::Reply, length)),
            challenge_codec::SBE_TEMPLATE_ID => Self::Challenge,
            resend_codec::SBE_TEMPLATE_ID => Self::Resend,
            throttle_codec::SBE_TEMPLATE_ID => Self::Throttle,
            _ => Self::Other,
        };
        Some((kind, root_end))
    }
}

#[inline(always)]
fn read_event(bytes: &[u8]) -> Option<(EgressFrame, usize)> {
    let header = bytes.get(..EVENT_HEADER_BYTES)?;
    let fields = event_codec::EventDecoder::default().wrap(ReadBuf::new(header), MESSAGE_HEADER_BYTES, 0, 0);
    let length = EVENT_HEADER_BYTES + fields.body_length() as usize;
    let body = bytes.get(EVENT_HEADER_BYTES..length)?;
    let is_logon = MessageHeader::read(body)?.template == session_opened_codec::SBE_TEMPLATE_ID;
    Some((if is_logon { EgressFrame::Opened } else { EgressFrame::Session(fields.session()) }, length))
}

impl Opened {
    /// Decodes a frame of the kind [`EgressFrame::Opened`]. Returns `None` if it is malformed.
    #[cold]
    pub fn read(frame: &[u8]) -> Option<Self> {
        let (header, body) = frame.split_at_checked(EVENT_HEADER_BYTES)?;
        let fields = event_codec::EventDecoder::default().wrap(ReadBuf::new(header), MESSAGE_HEADER_BYTES, 0, 0);
        let relaxed_epoch = if fields.durability() == Durability::Relaxed { fields.epoch() } else { 0 };
        read_opened(body, &MessageHeader::read(body)?, fields.seq(), fields.epoch(), relaxed_epoch)
    }
}

/// Decodes a frame of the kind [`EgressFrame::Resend`]: the correlation id of the logon, and whether the drop copies
/// that follow are complete.
#[cold]
pub fn read_resend(frame: &[u8]) -> Option<(u64, bool)> {
    let buffer = ReadBuf::new(frame.get(..MESSAGE_HEADER_BYTES + usize::from(resend_codec::SBE_BLOCK_LENGTH))?);
    let fields = resend_codec::ResendDecoder::default().wrap(buffer, MESSAGE_HEADER_BYTES, 0, 0);
    Some((fields.correlation_id(), fields.copies() == Boolean::True))
}

fn read_opened(body: &[u8], header: &MessageHeader, seq: u64, log_epoch: u32, relaxed_epoch: u32) -> Option<Opened> {
    let body = body.get(..MESSAGE_HEADER_BYTES + usize::from(header.block_length))?;
    let version = header.version.min(SBE_SCHEMA_VERSION);
    let fields = session_opened_codec::SessionOpenedDecoder::default();
    let fields = fields.wrap(ReadBuf::new(body), MESSAGE_HEADER_BYTES, header.block_length, version);
    let has_schema_5_fields = header.block_length >= SCHEMA_5_SESSION_OPENED_BLOCK_BYTES;
    let has_schema_6_fields = header.block_length >= session_opened_codec::SBE_BLOCK_LENGTH;
    let is_stale = has_schema_6_fields && fields.numbers_stale() == Boolean::True;
    let numbers = || GatewayNumbers { next_in: fields.next_in(), counts_from: fields.counts_from(), is_stale };
    Some(Opened {
        logon: Logon {
            session: fields.session(),
            epoch: fields.session_epoch(),
            next_number: fields.next_number(),
            window: u64::from(fields.window()),
            next_event: if has_schema_5_fields { fields.next_event() } else { 0 },
            numbers: if has_schema_5_fields { numbers() } else { GatewayNumbers::default() },
            log_epoch,
            relaxed_epoch,
            logic_version: if has_schema_6_fields { fields.logic_version() } else { 0 },
            generation: if has_schema_6_fields { fields.generation() } else { 0 },
        },
        seq,
        takes_copies: has_schema_5_fields && fields.takes_copies() == Boolean::True,
        correlation_id: has_schema_5_fields.then(|| fields.correlation_id()),
    })
}

/// Iterates over the frames of an egress message. An event's frame includes its body. A short event is for the session
/// of the event before it.
#[inline(always)]
pub fn frames(message: &[u8]) -> impl Iterator<Item = (EgressFrame, &[u8])> {
    let (mut rest, mut session) = (message, 0);
    std::iter::from_fn(
        #[inline(always)]
        move || {
            let (kind, length) = match short_frames::split(rest) {
                Some((_, block)) => (EgressFrame::Session(session), MESSAGE_HEADER_BYTES + block.len()),
                None => EgressFrame::read(rest)?,
            };
            if let EgressFrame::Session(recipient) = kind {
                session = recipient;
            }
            let bytes = &rest[..length];
            rest = rest.get(aligned(length)..).unwrap_or_default();
            Some((kind, bytes))
        },
    )
}
