//! The committed log as its readers must see it: the oracle for streams and replies.

use client::reader::Position;
use engine::event::Event;
use messages::publish_codec;
use sequencer::event_log::selection::Selection;
use sequencer::log::frame::SequencedFrame;
use sequencer::log::publish::Publish;
use sequencer::replica::Replica;
use std::ops::Range;

/// A message that the venue has acknowledged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoggedMessage {
    /// Its seq.
    pub seq: u64,
    /// The session that has published it.
    pub session: u32,
    /// Its topic.
    pub topic: String,
    /// Its payload.
    pub payload: Vec<u8>,
    /// The seq of its request, or 0.
    pub reply_to: u64,
    /// The session that has sent that request, or 0.
    pub recipient: u32,
}

impl LoggedMessage {
    /// Returns true if a subscriber must receive it.
    pub fn is_in(&self, selection: &Selection) -> bool {
        selection.topics.as_ref().is_none_or(|topics| match self.recipient {
            0 => topics.contains(&self.topic),
            recipient => recipient == selection.recipient,
        })
    }
}

/// The epoch, the timestamp and the number of events of a command.
#[derive(Clone, Copy)]
struct Stamp {
    epoch: u32,
    time_ns: i64,
    events: u32,
}

/// The committed blocks, and the stamps and messages of their commands.
#[derive(Default)]
pub struct CommittedLog {
    /// Each block, after the last seq that the log has with it.
    blocks: Vec<(u64, Vec<u8>)>,
    stamps: Vec<Stamp>,
    messages: Vec<LoggedMessage>,
    /// The last command that has caused an event.
    pub last_event_seq: u64,
    has_reservations: bool,
}

impl CommittedLog {
    /// Adds a frame of the next block, which `replica` has just executed.
    pub fn add_frame(&mut self, frame: &SequencedFrame, replica: &Replica) {
        let events = replica.events();
        self.has_reservations = replica.services().has_reservations();
        self.stamps.push(Stamp { epoch: frame.epoch, time_ns: frame.time_ns, events: events.len() as u32 });
        if !events.is_empty() {
            self.last_event_seq = frame.seq;
        }
        if let [Event::Administered(ack), ..] = events
            && ack.template == publish_codec::SBE_TEMPLATE_ID
            && let Some(message) = Publish::read(frame.command.body).filter(|message| !message.is_probe())
        {
            let (Publish { reply_to, recipient, .. }, seq, session) = (message, frame.seq, frame.command.session);
            let (topic, payload) = (message.topic.into(), message.payload.into());
            self.messages.push(LoggedMessage { seq, session, topic, payload, reply_to, recipient });
        }
    }

    /// Adds a block, after its frames.
    pub fn add_block(&mut self, bytes: &[u8]) {
        self.blocks.push((self.last_seq(), bytes.into()));
    }

    /// Returns the number of blocks.
    pub fn block_count(&self) -> usize {
        self.blocks.len()
    }

    /// Returns a block, counted from 0.
    pub fn block(&self, index: usize) -> &[u8] {
        &self.blocks[index].1
    }

    /// Returns the index of the block with this seq, or the number of blocks.
    pub fn block_of(&self, seq: u64) -> usize {
        self.blocks.partition_point(|(last_seq, _)| *last_seq < seq)
    }

    /// Returns the last seq of the first `count` blocks.
    pub fn end_of(&self, count: usize) -> u64 {
        count.checked_sub(1).map_or(0, |index| self.blocks[index].0)
    }

    /// Returns the last seq.
    pub fn last_seq(&self) -> u64 {
        self.stamps.len() as u64
    }

    /// Returns the position after a command, or `None` if that is not committed.
    pub fn position_after(&self, seq: u64) -> Option<Position> {
        let Stamp { epoch, time_ns, .. } = *self.stamps.get(seq.checked_sub(1)? as usize)?;
        Some(Position { next_seq: seq + 1, epoch, time_ns: Some(time_ns), ..Position::default() })
    }

    /// Returns the first seq of a later epoch than this one, or the next seq.
    pub fn first_after_epoch(&self, epoch: u32) -> u64 {
        self.stamps.partition_point(|stamp| stamp.epoch <= epoch) as u64 + 1
    }

    /// Returns the seq of the first command at or after a time, or the next seq.
    pub fn first_at(&self, time_ns: i64) -> u64 {
        self.stamps.partition_point(|stamp| stamp.time_ns < time_ns) as u64 + 1
    }

    /// Iterates over the seq and the index of each event of these commands, which must be committed.
    pub fn events(&self, seqs: Range<u64>) -> impl Iterator<Item = (u64, u32)> {
        seqs.flat_map(|seq| (0..self.stamps[seq as usize - 1].events).map(move |index| (seq, index)))
    }

    /// Returns the messages from a seq on.
    pub fn messages_from(&self, seq: u64) -> &[LoggedMessage] {
        &self.messages[self.messages.partition_point(|message| message.seq < seq)..]
    }

    /// Returns the message with this seq.
    pub fn message(&self, seq: u64) -> Option<&LoggedMessage> {
        self.messages_from(seq).first().filter(|message| message.seq == seq)
    }

    /// Returns the first reply to a session's request. While there are reservations, it has the request's topic.
    pub fn first_reply(&self, session: u32, seq: u64) -> Option<&LoggedMessage> {
        let fits = |topic: &str| !self.has_reservations || self.message(seq).is_some_and(|it| it.topic == topic);
        self.messages_from(seq).iter().find(|it| (it.recipient, it.reply_to) == (session, seq) && fits(&it.topic))
    }
}
