//! Indexes acknowledged messages by *stream*: a hash of the topic, or of a reply's recipient. Streams share their
//! anchors in *buckets*, so that a commit inserts few keys however many topics there are. A reader filters what it
//! reads, so a collision only costs it time.

use super::chunk::{self, Chunk};
use super::reader::{Anchor, Segment, read_positions};
use super::run::{Delivery, Positions, ROW_BYTES, Run, Runs, by_session};
use super::{BY_BUCKET, MESSAGE_CHUNKS, Result, SESSION_CHUNKS, session_key};
use crate::ledger::Record;
use sequencer::event_log::selection::Selection;
use sequencer::event_log::session_commands::bus_commands;
use std::collections::BTreeSet;
use std::ops::Range;

/// The streams of recipients have this bit. Thousands of callers thus fill no bucket of a topic.
const RECIPIENT_BIT: u32 = 1 << 31;
/// Topics and recipients have 4,096 buckets each.
const BUCKET_BITS: u32 = 13;
/// A plan ends once it has searched this many commits for one stream, which takes about a millisecond.
const PLAN_COMMITS: usize = 128;

fn stream_of_topic(topic: &str) -> u32 {
    (crc::of_body(topic.as_bytes()) >> 1).max(1) // no run has the session 0
}

/// Consecutive sessions get different buckets.
fn stream_of_recipient(session: u32) -> u32 {
    RECIPIENT_BIT | session.reverse_bits() >> 1
}

pub(super) fn bucket_of(stream: u32) -> u32 {
    stream >> (u32::BITS - BUCKET_BITS)
}

/// Returns the runs of a record's messages, and the seqs of the requests that it has replies to.
pub(super) fn index(empty: Run<'static>, record: Record, row_bytes: &[u8]) -> (Runs, Vec<u64>) {
    let (mut all, mut requests, mut runs) = (Vec::new(), Vec::new(), Runs::default());
    for command in bus_commands(record.commands, record.rows) {
        let Some(message) = command.acknowledged_message().filter(|message| !message.is_probe()) else { continue };
        let session = match message.recipient {
            0 => stream_of_topic(message.topic),
            recipient => stream_of_recipient(recipient),
        };
        requests.extend(Some(message.reply_to).filter(|request| (1..command.row.seq).contains(request)));
        let row = (std::ptr::from_ref(command.row).addr() - record.rows.as_ptr().addr()) / ROW_BYTES;
        let start = command.record.as_ptr().addr() - record.commands.as_ptr().addr();
        all.push(Delivery { session, row, command: start..start + command.record.len(), ..Delivery::default() });
    }
    for group in by_session(&all, |it| it.session).chunk_by(|it, next| it.session == next.session) {
        let [first, last] = [0, group.len() - 1].map(|at| record.rows[group[at].row].seq);
        let run = Run { session: group[0].session, first_event: first, next_event: last + 1, ..empty };
        runs.encode(run, group, row_bytes, record.commands);
    }
    (runs, requests)
}

/// Verified messages of one epoch, in log order.
#[derive(Default)]
pub struct PlannedRows {
    /// Their epoch.
    pub epoch: u32,
    /// The first seq of each record that they are from.
    pub records: Vec<u64>,
    /// The bytes of their acks.
    pub rows: Vec<u8>,
    /// Their stored commands.
    pub commands: Vec<u8>,
}

/// The positions of all messages that a selection may want, in a range of one segment.
pub struct MessagePlan {
    /// The end of that range.
    pub end_seq: u64,
    /// The unread runs, with the last record first.
    unread: Runs,
}

impl MessagePlan {
    /// Plans to read from the start of `seqs`, which must be indexed, and at most to their end. Returns `None` if the
    /// segment ends before them, or if every message is selected.
    pub fn new(segment: &impl Segment, selection: &Selection, seqs: Range<u64>) -> Result<Option<Self>> {
        let Some(topics) = &selection.topics else { return Ok(None) };
        let Some((_, last)) = segment.last(&[SESSION_CHUNKS], &[SESSION_CHUNKS + 1])? else { return Ok(None) };
        let mut plan = Self { end_seq: Chunk::decode(&last)?.seqs.end.min(seqs.end), unread: Runs::default() };
        if plan.end_seq <= seqs.start {
            return Ok(None);
        }
        let mut streams = BTreeSet::from_iter(topics.iter().map(|topic| stream_of_topic(topic)));
        streams.extend((selection.recipient != 0).then(|| stream_of_recipient(selection.recipient)));
        for stream in streams {
            plan.add_stream(segment, stream, seqs.start)?;
        }
        plan.unread.runs.retain(|(run, _)| run.record_seq < plan.end_seq);
        plan.unread.runs.sort_unstable_by_key(|(run, _)| std::cmp::Reverse(run.record_seq));
        Ok(Some(plan))
    }

    fn add_stream(&mut self, segment: &impl Segment, stream: u32, mut seq: u64) -> Result<()> {
        let key = |seq| session_key(BY_BUCKET, bucket_of(stream), seq);
        let after = |seq: u64| segment.first(&key(seq + 1), &key(u64::MAX));
        let (mut found, mut commits) =
            (segment.last(&key(0), &key(seq))?.map_or_else(|| after(seq), |it| Ok(Some(it)))?, 0);
        while let Some((_, value)) = found {
            let mut anchor = Anchor::new(stream, value.try_into().map_err(|_| chunk::damaged())?);
            anchor.kind = MESSAGE_CHUNKS;
            if anchor.first_seq >= self.end_seq || commits >= PLAN_COMMITS {
                self.end_seq = self.end_seq.min(anchor.first_seq);
                break;
            }
            let Runs { runs, bodies } = &mut self.unread;
            commits += usize::from(anchor.visit(segment, seq, |run| {
                runs.push((
                    Run { record_seq: run.record_seq, epoch: run.epoch, ..Run::default() },
                    bodies.len()..bodies.len() + run.body.len(),
                ));
                bodies.extend_from_slice(run.body);
                seq = run.next_event; // windows overlap after a restart of the writer
                Ok(true)
            })?);
            found = after(anchor.first_seq)?;
        }
        Ok(())
    }

    /// Reads the messages of the next records, until they have `bytes_max`. Those of the first may precede the plan's
    /// range. Returns `None` if all were read.
    pub fn read(&mut self, segment: &impl Segment, bytes_max: usize) -> Result<Option<PlannedRows>> {
        let Runs { runs, bodies } = &mut self.unread;
        let Some((first, _)) = runs.last() else { return Ok(None) };
        let mut found = PlannedRows { epoch: first.epoch, ..PlannedRows::default() };
        while let Some(&(Run { record_seq, .. }, _)) = runs.last().filter(|(run, _)| run.epoch == found.epoch) {
            let mut positions = Positions::default();
            while let Some((_, body)) = runs.pop_if(|(run, _)| run.record_seq == record_seq) {
                positions.add(&bodies[body]).ok_or_else(chunk::damaged)?;
            }
            positions.rows.sort_unstable_by_key(|part| part.start);
            positions.commands.sort_unstable_by_key(|part| part.start);
            read_positions(segment, record_seq, &positions, &mut found.rows, &mut found.commands)?;
            found.records.push(record_seq);
            if found.rows.len() + found.commands.len() >= bytes_max {
                break;
            }
        }
        Ok(Some(found))
    }
}
