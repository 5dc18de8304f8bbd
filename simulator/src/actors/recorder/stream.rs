//! A simulated recorder's stream of commands, events or messages.

use super::replay::event_bytes;
use super::state::{JOURNAL_ID, Journal};
use crate::checkers::committed_log::CommittedLog;
use crate::context::Context;
use client::reader::Position;
use client::reader::SUBSCRIBER_MARK;
use messages::follow_content::FollowContent;
use messages::follow_end::FollowEnd;
use messages::{ReadBuf, SBE_SCHEMA_VERSION, follow_request_codec};
use recorder::excerpt::Excerpt;
use recorder::pieces::{ATTRIBUTION_MARK, COMMANDS_MARK, Pieces};
use recorder::span::Span;
use sequencer::event_log::selection::Selection;
use sequencer::log::frame::MESSAGE_HEADER_BYTES;
use std::collections::VecDeque;

#[derive(Default)]
pub struct Stream {
    pub next_seq: u64,
    pub is_subscriber: bool,
    /// The requested start, until the journal has confirmed it.
    unverified: Option<Position>,
    from_time_ns: i64,
    wants_blocks: bool,
    is_attributed: bool,
    selection: Option<Selection>,
    /// True for only the selected messages; false for the events too.
    is_selective: bool,
    /// The records since the last that was sent, which have nothing for the reader. The next one covers them.
    skipped: Option<Span>,
    has_caught_up: bool,
}

impl Stream {
    pub fn new(request: &[u8]) -> Self {
        let (fields, length) =
            (follow_request_codec::FollowRequestDecoder::default(), follow_request_codec::SBE_BLOCK_LENGTH);
        let fields = fields.wrap(ReadBuf::new(request), MESSAGE_HEADER_BYTES, length, SBE_SCHEMA_VERSION);
        let (next_seq, next_index, trailer) =
            (fields.from_seq(), fields.from_index(), &request[MESSAGE_HEADER_BYTES + usize::from(length)..]);
        let (journal, epoch, time_ns) = (fields.cluster(), fields.epoch(), fields.time());
        let mut stream = Self {
            next_seq,
            unverified: Some(Position { journal, next_seq, next_index, epoch, time_ns }),
            wants_blocks: fields.content() == FollowContent::Order,
            is_attributed: !trailer.is_empty(),
            ..Self::default()
        };
        if let Some((wanted, topics)) = trailer.strip_prefix(SUBSCRIBER_MARK).and_then(<[u8]>::split_first_chunk::<13>)
        {
            let (wanted, topics) = (ReadBuf::new(wanted), String::from_utf8_lossy(topics));
            let (recipient, is_selective) = (wanted.get_u32_at(8), wanted.get_u8_at(12) != 0);
            let topics = (!topics.is_empty() || recipient != 0)
                .then(|| topics.split_terminator('\0').map(String::from).collect());
            (stream.is_subscriber, stream.from_time_ns) = (true, wanted.get_i64_at(0));
            let selection = Selection { topics, recipient };
            stream.selection = (is_selective || selection.topics.is_some()).then_some(selection);
            stream.is_selective = is_selective;
        }
        stream
    }

    /// Checks the start against the journal, once that is long enough; see `recorder/event_log/position.py`.
    pub fn verify(&mut self, journal: Journal, log: &CommittedLog) -> Result<(), (FollowEnd, u64)> {
        let Some(start) = self.unverified else { return Ok(()) };
        if ![[0; 16], JOURNAL_ID].contains(&start.journal) {
            return Err((FollowEnd::OtherJournal, 0));
        }
        let is_within_command = start.time_ns.is_some() && start.next_index > 0;
        let (seq, end_seq) = (start.next_seq.saturating_sub((!is_within_command).into()), log.end_of(journal.blocks));
        if start.epoch != 0 && seq != 0 {
            let later_seq = log.first_after_epoch(start.epoch);
            if later_seq <= seq.min(end_seq) {
                return Err((FollowEnd::Rewound, later_seq));
            }
            let Some(logged) = log.position_after(seq).filter(|_| seq <= end_seq) else { return Ok(()) };
            if start.time_ns.is_some() && (logged.epoch, logged.time_ns) != (start.epoch, start.time_ns) {
                return Err((FollowEnd::Rewound, seq));
            }
        }
        if self.from_time_ns != 0 {
            self.next_seq = log.first_at(self.from_time_ns).min(log.end_of(journal.executed)).max(1);
        }
        self.unverified = None;
        Ok(())
    }

    /// Queues the next records, until `out` has `count` messages.
    pub fn send(&mut self, journal: Journal, count: usize, out: &mut VecDeque<Vec<u8>>, context: &mut Context) {
        let (log, recorders) = (context.checker.committed_log(), &mut context.recorders);
        if self.unverified.is_some() || self.next_seq > log.end_of(journal.executed) {
            return;
        }
        let (mut pieces, mut excerpt) = (Pieces::new(recorders.piece_bytes), Excerpt::default());
        while out.len() < count && self.next_seq <= log.end_of(journal.executed) {
            let index = log.block_of(self.next_seq);
            self.next_seq = log.end_of(index + 1) + 1;
            if self.wants_blocks {
                out.push_back(log.block(index).into());
                continue;
            }
            let record = recorders.record(index, log).expect("the block has a command");
            let span = record.span.excerpt_from(self.skipped.take().unwrap_or(record.span).first_seq);
            let commands = if self.is_subscriber { &record.commands[..] } else { &[] };
            match &self.selection {
                Some(selection) if !self.is_selective => excerpt.fill_with_events(selection, &record.rows, commands),
                selection => excerpt.fill(selection.as_ref(), &record.rows, commands, &record.attribution),
            }
            let rows = if self.selection.is_some() { &excerpt.rows } else { &record.rows };
            let (terms, attribution): (&[_], &[_]) = match self.is_selective {
                true => (&[], &excerpt.attribution),
                false => (&record.terms, if self.is_attributed { &record.attribution } else { &[] }),
            };
            if rows.is_empty() {
                self.skipped = Some(span);
                continue;
            }
            let mut write = |message: &[u8]| out.push_back(message.into());
            pieces.split_marked(ATTRIBUTION_MARK, attribution, &mut write);
            pieces.split_marked(COMMANDS_MARK, &excerpt.commands, &mut write);
            pieces.split_record(span, &event_bytes(rows), terms, &mut write);
        }
        // A real subscriber that has caught up gets its position with the heartbeats. A user's test need not wait.
        if !self.has_caught_up || !self.is_selective || recorders.responses.is_none() {
            self.send_skipped(out);
        }
        self.has_caught_up |= self.next_seq > log.end_of(journal.executed);
    }

    /// Advances the reader to `next_seq`, with an empty record.
    pub fn send_skipped(&mut self, out: &mut VecDeque<Vec<u8>>) {
        if let Some(span) = self.skipped.take() {
            Pieces::default().split_record(span, &[], &[], |message| out.push_back(message.into()));
        }
    }
}
