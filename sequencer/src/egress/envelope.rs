//! The `Event` header that precedes each event sent to a client.

use crate::log::frame::{MESSAGE_HEADER_BYTES, SequencedFrame, aligned};
use crate::session::outcome::Outcome;
use engine::Recipient;
use engine::event::Event;
use engine::limits::EVENT_BODY_BYTES_MAX;
use engine::message;
use messages::durability::Durability;
use messages::event_flags::EventFlags;
use messages::{ReadBuf, copy_to_codec, event_codec};

/// Message header and block of an `Event`.
pub(crate) const EVENT_HEADER_BYTES: usize = MESSAGE_HEADER_BYTES + event_codec::SBE_BLOCK_LENGTH as usize;

/// Maximum length of an event with its header.
pub const EVENT_BYTES_MAX: usize = EVENT_HEADER_BYTES + EVENT_BODY_BYTES_MAX;

/// Length of the `CopyTo` prefix, which names the recipient of a drop copy.
const COPY_TO_BYTES: usize = aligned(MESSAGE_HEADER_BYTES + copy_to_codec::SBE_BLOCK_LENGTH as usize);

/// Maximum length of a drop copy, including its event.
pub(crate) const COPY_BYTES_MAX: usize = COPY_TO_BYTES + EVENT_BYTES_MAX;

/// Fields of the `Event` header.
#[derive(Clone, Copy, Debug, Default)]
pub struct Envelope {
    /// Seq of the frame that caused the event.
    pub seq: u64,
    /// Timestamp of that frame.
    pub time_ns: i64,
    /// The recipient's command number; 0 for an unsolicited event.
    pub number: u64,
    /// The recipient.
    pub session: u32,
    /// The epoch of the log.
    pub epoch: u32,
    /// Position among the events of its frame.
    pub index: u32,
    /// True if the event ends a response.
    pub last: bool,
    /// True in the response to a resent command.
    pub repeated: bool,
}

impl Envelope {
    /// Decodes the event at the start of `bytes` into its envelope and body. Returns `None` if it is incomplete.
    #[inline(always)]
    pub fn read(bytes: &[u8]) -> Option<(Self, &[u8])> {
        let (header, rest) = bytes.split_at_checked(EVENT_HEADER_BYTES)?;
        let fields = event_codec::EventDecoder::default().wrap(ReadBuf::new(header), MESSAGE_HEADER_BYTES, 0, 0);
        let (seq, time_ns, number) = (fields.seq(), fields.time(), fields.number());
        let (session, epoch, index) = (fields.session(), fields.epoch(), fields.index());
        let (last, repeated) = (fields.flags().get_last(), fields.flags().get_repeated());
        let body = rest.get(..usize::from(fields.body_length()))?;
        Some((Self { seq, time_ns, number, session, epoch, index, last, repeated }, body))
    }

    #[inline(always)]
    pub(crate) fn flags(&self) -> EventFlags {
        *EventFlags::default().set_last(self.last).set_repeated(self.repeated)
    }

    /// Returns the fields that all events of a frame share.
    #[inline(always)]
    pub fn of_frame(frame: &SequencedFrame) -> Self {
        let SequencedFrame { seq, time_ns, epoch, command, .. } = *frame;
        Self { seq, time_ns, number: command.number, session: command.session, epoch, ..Self::default() }
    }

    pub(crate) fn of_outcome(number: u64, outcome: &Outcome) -> Self {
        let Outcome { seq, time_ns, .. } = *outcome;
        Self { seq, time_ns, number, last: true, repeated: true, ..Self::default() }
    }

    /// Addresses the frame's envelope to `session`. Only the command's sender sees the command number.
    #[inline(always)]
    pub fn to(self, session: u32) -> Self {
        let is_own = session == self.session && self.number != 0;
        Self { session, number: if is_own { self.number } else { 0 }, last: is_own && self.last, ..self }
    }

    /// Addresses the envelope to one party of the event. In a self-trade the command number goes on the taker's side.
    #[inline(always)]
    pub fn to_party(self, event: &Event, recipient: Recipient) -> Self {
        match (recipient, event.maker_session()) {
            (Recipient::Maker, Some(maker)) if event.session() == self.session => Self { number: 0, ..self }.to(maker),
            (Recipient::Maker, Some(maker)) => self.to(maker),
            _ => self.to(event.session()),
        }
    }

    /// Returns the envelope for the last of `events` events, used as the response although the event is not the
    /// sender's.
    pub fn response(self, events: usize) -> Self {
        Self { index: events as u32 - 1, last: true, ..self }
    }

    /// Like `write`, for a drop copy. The prefix names `subscriber`, because many sessions may share a connection.
    pub fn write_copy(
        &self,
        subscriber: u32,
        durability: Durability,
        frame: &mut [u8],
        write: impl FnOnce(&mut [u8]) -> usize,
    ) -> usize {
        let (copy_to, frame) = frame.split_at_mut(COPY_TO_BYTES);
        copy_to.fill(0);
        message!(copy_to_codec::CopyToEncoder, copy_to, |copy| copy.session(subscriber));
        COPY_TO_BYTES + Self { number: 0, last: false, ..*self }.write(durability, frame, write)
    }

    /// Writes an event frame to the start of `frame` and returns its length. `write` writes the body.
    #[inline(always)]
    pub fn write(&self, durability: Durability, frame: &mut [u8], write: impl FnOnce(&mut [u8]) -> usize) -> usize {
        let length = write(&mut frame[EVENT_HEADER_BYTES..]);
        message!(event_codec::EventEncoder, frame, |header| {
            header.seq(self.seq).time(self.time_ns).number(self.number).session(self.session);
            header.epoch(self.epoch).index(self.index).body_length(length as u16).durability(durability);
            header.flags(self.flags())
        });
        EVENT_HEADER_BYTES + length
    }
}
