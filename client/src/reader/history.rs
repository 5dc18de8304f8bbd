//! A range of a session's events, which continues on each connection where it has stopped.

use super::fetch::{Exchange, Heartbeat, Received, split_root};
use super::request::{Challenge, Request};
use super::{Output, ReadError};
use engine::message;
use engine::rows::EventRow;
use messages::boolean::Boolean;
use messages::follow_end::FollowEnd;
use messages::{ReadBuf, session_events_codec};
use sequencer::client::missed::Missed;
use sequencer::log::frame::MESSAGE_HEADER_BYTES;
use std::collections::VecDeque;

const ROW_BYTES: usize = size_of::<EventRow>();
/// The length of the header before schema version 6, which added the epoch.
const BLOCK_BYTES_MIN: u16 = 32;
/// Batches that are read ahead of the program. Each has up to 512 KiB.
const BATCHES_MAX: usize = 16;

/// Consecutive events of a session.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SessionBatch {
    /// The log's epoch; 0 if the recorder is too old to report it.
    pub epoch: u32,
    /// The events, as the bytes of [`EventRow`]s.
    pub rows: Vec<u8>,
    /// The commands that have caused them, if those carry a gateway's fields.
    pub commands: Vec<u8>,
}

/// A `SessionEvents` message.
pub(crate) struct Chunk<'a> {
    pub rows: &'a [[u8; ROW_BYTES]],
    epoch: u32,
    commands: &'a [u8],
}

/// Returns an `EventsRequest`.
pub(crate) fn request(session: u32, range: Missed, with_commands: Boolean, challenge: &Challenge) -> Vec<u8> {
    let request = Request::encode(|buffer, proof| {
        message!(events_request_codec::EventsRequestEncoder, buffer, |request| {
            request.session(session).user(&challenge.config.user).proof(proof);
            request.from_event(range.first).to_event(range.last).epoch(range.epoch).commands(with_commands)
        })
    });
    request.signed(challenge)
}

impl<'a> Chunk<'a> {
    /// Decodes a message, which must begin with the event `first` of `session`.
    pub fn read(message: &'a [u8], session: u32, first: u64) -> Result<Self, Received> {
        let (header, root, payload) = split_root(message).ok_or(Received::Invalid("is truncated"))?;
        if header.template != session_events_codec::SBE_TEMPLATE_ID || header.block_length < BLOCK_BYTES_MIN {
            return Err(Received::Nothing);
        }
        let fields = session_events_codec::SessionEventsDecoder::default();
        let fields = fields.wrap(ReadBuf::new(root), MESSAGE_HEADER_BYTES, header.block_length, header.version);
        if fields.row_bytes() as usize != ROW_BYTES {
            return Err(Received::Ended(FollowEnd::UnsupportedVersion, 0));
        }
        if (fields.session(), fields.first_event()) != (session, first) {
            return Err(Received::Invalid("skips events"));
        }
        let parts = payload.split_at_checked(fields.rows() as usize * ROW_BYTES);
        let parts = parts.filter(|_| crc32c::crc32c(payload) == fields.crc());
        let (rows, commands) = parts.ok_or(Received::Invalid("has an invalid checksum"))?;
        let epoch = if header.block_length >= session_events_codec::SBE_BLOCK_LENGTH { fields.epoch() } else { 0 };
        Ok(Self { rows: rows.as_chunks().0, epoch, commands })
    }
}

pub(crate) struct History {
    session: u32,
    remaining: Missed,
    batches: VecDeque<SessionBatch>,
    is_complete: bool,
}

impl History {
    pub fn new(session: u32, first: u64, last: u64) -> Self {
        Self { session, remaining: Missed { first, last, epoch: 0 }, batches: VecDeque::new(), is_complete: false }
    }

    /// Takes the end of the response. Returns false if events are missing.
    pub fn complete(&mut self) -> bool {
        self.is_complete = self.remaining.first > self.remaining.last;
        self.is_complete
    }

    pub fn gone_error(&self, oldest: u64) -> ReadError {
        let (event, session) = (self.remaining.first, self.session);
        ReadError::Gone {
            oldest,
            message: format!("event {event} of session {session} is gone; the oldest is {oldest}"),
        }
    }

    pub fn has_output(&self) -> bool {
        self.is_complete || !self.batches.is_empty()
    }

    pub fn take_output(&mut self) -> Option<Output> {
        let batch = self.batches.pop_front().map(Output::SessionEvents);
        batch.or_else(|| std::mem::take(&mut self.is_complete).then_some(Output::Complete))
    }
}

impl Exchange for History {
    fn request(&mut self, challenge: &Challenge) -> Option<Vec<u8>> {
        Some(request(self.session, self.remaining, Boolean::True, challenge))
    }

    fn on_heartbeat(&mut self, _: Heartbeat) -> Received {
        Received::Progress
    }

    fn on_message(&mut self, message: &[u8]) -> Received {
        match Chunk::read(message, self.session, self.remaining.first) {
            Ok(Chunk { rows, epoch, commands }) => {
                self.remaining.first += rows.len() as u64;
                let (rows, commands) = (rows.as_flattened().into(), commands.into());
                self.batches.push_back(SessionBatch { epoch, rows, commands });
                Received::Data
            }
            Err(received) => received,
        }
    }

    fn is_full(&self) -> bool {
        self.batches.len() >= BATCHES_MAX
    }
}
