//! The parts of a stream, their positions, and the messages in them.

use crate::error::Error;
use engine::rows::EventRow;
use recorder::attribution::session_owners;
use sequencer::event_log::selection::Selection;
use sequencer::event_log::session_commands::bus_commands;
use std::borrow::Cow;
use std::ops::Range;

/// A position in the log. After a restore, or a crash of a `relaxed` node, the same seqs belong to other commands,
/// which have a later epoch or time. A recorder thus notices a position that is not on its history.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Position {
    /// The journal's id; zeros if it is unknown.
    pub journal: [u8; 16],
    /// The next seq to read.
    pub next_seq: u64,
    /// The index of the next event to read among those of that seq.
    pub next_index: u32,
    /// The epoch of the last command that was read; 0 if it is unknown.
    pub epoch: u32,
    /// That command's timestamp, if it is known.
    pub time_ns: Option<i64>,
}

/// Consecutive commands of a stream, or the events of consecutive commands of one epoch.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Batch {
    /// For commands, the seq at which `blocks` begin, which may precede the start of the stream.
    pub first_seq: u64,
    /// For commands, their blocks.
    pub blocks: Vec<u8>,
    /// For events, the bytes of their [`EventRow`]s. There may be none.
    pub rows: Vec<u8>,
    /// The rows of the instruments that those events define.
    pub terms: Vec<u8>,
    /// The users and client order ids of the events, if they were requested.
    pub attribution: Vec<u8>,
    /// For a subscriber, the messages and the outputs of services, as the event log stores them.
    pub commands: Vec<u8>,
    /// The position after the batch.
    pub end: Position,
}

impl Batch {
    pub(super) fn size_bytes(&self) -> usize {
        self.blocks.len() + self.rows.len() + self.attribution.len() + self.commands.len()
    }
}

/// A published message with its position in the log.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Message<'a> {
    /// Its position among all commands and messages.
    pub seq: u64,
    /// Its timestamp in the log.
    pub time_ns: i64,
    /// Its topic.
    pub topic: Cow<'a, str>,
    /// Its payload.
    pub payload: Cow<'a, [u8]>,
    /// The session that published it.
    pub session: u32,
    /// The owner of that session, as the venue has authenticated it, or `operator`.
    pub user: Cow<'a, str>,
    /// The seq of the request; 0 unless this is a reply.
    pub reply_to: u64,
}

impl Message<'_> {
    /// Returns a message that borrows nothing.
    pub fn into_owned(self) -> Message<'static> {
        let Self { seq, time_ns, topic, payload, session, user, reply_to } = self;
        let (topic, payload, user) = (topic.into_owned(), payload.into_owned(), user.into_owned());
        Message { seq, time_ns, topic: topic.into(), payload: payload.into(), session, user: user.into(), reply_to }
    }
}

/// The selected messages of a subscriber's batch.
#[derive(Default)]
pub struct Messages {
    batch: Batch,
    entries: Vec<Entry>,
}

/// A message, with the ranges of its fields in the batch.
struct Entry {
    seq: u64,
    time_ns: i64,
    session: u32,
    reply_to: u64,
    topic: Range<usize>,
    payload: Range<usize>,
    user: Range<usize>,
}

impl Messages {
    /// Finds the messages. Fails if the batch lacks a sender.
    pub fn select(batch: Batch, selection: &Selection) -> Result<Self, Error> {
        let no_sender = || Error::System("the event log lacks the sender of a message; record it again".into());
        let range = |part: &[u8], whole: &[u8]| {
            let start = part.as_ptr().addr() - whole.as_ptr().addr();
            start..start + part.len()
        };
        let rows = Vec::from_iter(batch.rows.as_chunks().0.iter().map(EventRow::from_le_bytes));
        let (owners, mut entries) = (session_owners(&batch.attribution).ok_or_else(no_sender)?, Vec::new());
        for command in bus_commands(&batch.commands, &rows) {
            let Some(message) = selection.select(&command) else { continue };
            entries.push(Entry {
                seq: command.row.seq,
                time_ns: command.row.time_ns,
                session: command.sender,
                reply_to: message.reply_to,
                topic: range(message.topic.as_bytes(), &batch.commands),
                payload: range(message.payload, &batch.commands),
                user: range(owners.get(&command.sender).ok_or_else(no_sender)?.0.as_bytes(), &batch.attribution),
            });
        }
        Ok(Self { batch, entries })
    }

    /// Returns a message by its index.
    #[inline]
    pub fn get(&self, index: usize) -> Option<Message<'_>> {
        let &Entry { seq, time_ns, session, reply_to, ref topic, ref payload, ref user } = self.entries.get(index)?;
        let Batch { commands, attribution, .. } = &self.batch;
        let topic = String::from_utf8_lossy(&commands[topic.clone()]);
        let (payload, user) = (commands[payload.clone()].into(), String::from_utf8_lossy(&attribution[user.clone()]));
        Some(Message { seq, time_ns, topic, payload, session, user, reply_to })
    }

    /// Returns the number of messages.
    #[inline]
    pub fn count(&self) -> usize {
        self.entries.len()
    }

    /// Returns the position after the first `count` messages; `None` for the start of the batch.
    pub fn position_after(&self, count: usize) -> Option<Position> {
        if count >= self.entries.len() {
            return Some(self.batch.end).filter(|end| end.next_seq != 0);
        }
        let last = &self.entries[count.checked_sub(1)?];
        Some(Position { next_seq: last.seq + 1, time_ns: Some(last.time_ns), ..self.batch.end })
    }
}
