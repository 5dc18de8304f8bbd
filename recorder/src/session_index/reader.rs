//! Finds a session's runs in the window of an anchor, and reads only the bytes that they name.

use super::chunk::{self, Chunk};
use super::run::{Positions, ROW_BYTES, Run, add_to_checksum};
use super::{COMMANDS, Entry, RECORDS, Result, SESSION_CHUNKS};
use messages::{event_record_codec, message_header_codec};
use std::ops::Range;

/// The offset of the rows in a record, after its header.
pub const ROWS_OFFSET: usize = message_header_codec::ENCODED_LENGTH + event_record_codec::SBE_BLOCK_LENGTH as usize;
/// The offset of the commands in their value, after its checksum.
const COMMANDS_OFFSET: usize = size_of::<u32>();

/// The storage of one segment.
pub trait Segment {
    /// Returns the first entry from `first` to `last` inclusive.
    fn first(&self, first: &[u8], last: &[u8]) -> Result<Option<Entry>>;

    /// Returns the last entry of that range.
    fn last(&self, first: &[u8], last: &[u8]) -> Result<Option<Entry>>;

    /// Appends ascending parts of a value to `out`, without verifying them. They count from `offset`.
    fn read_parts(&self, key: &[u8], offset: usize, parts: &[Range<usize>], out: &mut Vec<u8>) -> Result<()>;
}

/// The verified content of a session's consecutive runs of one epoch.
#[derive(Default)]
pub struct SessionRows {
    /// The numbers of the events.
    pub events: Range<u64>,
    /// Their epoch.
    pub epoch: u32,
    /// The bytes of the rows, in which a trade still names both parties.
    pub rows: Vec<u8>,
    /// The index of a row, and the number of the session's command that caused it without being named in it.
    pub indirect: Vec<(usize, u64)>,
    /// The session's stored commands.
    pub commands: Vec<u8>,
}

impl SessionRows {
    fn append(&mut self, segment: &impl Segment, run: &Run, positions: &Positions) -> Result<()> {
        let first_row = self.rows.len() / ROW_BYTES;
        self.indirect.extend(positions.indirect.iter().map(|(row, number)| (first_row + row, *number)));
        self.events.end = run.next_event;
        read_positions(segment, run.record_seq, positions, &mut self.rows, &mut self.commands)
    }
}

/// Appends and verifies the rows and commands at these positions of a record.
pub(super) fn read_positions(
    segment: &impl Segment,
    record_seq: u64,
    positions: &Positions,
    rows: &mut Vec<u8>,
    commands: &mut Vec<u8>,
) -> Result<()> {
    let mut checksum = 0;
    let mut read = |kind, offset, parts: &[Range<usize>], out: &mut Vec<u8>| {
        let mut start = out.len();
        segment.read_parts(&[&[kind][..], &record_seq.to_be_bytes()].concat(), offset, parts, out)?;
        for part in parts {
            checksum = add_to_checksum(checksum, &out[start..][..part.len()]);
            start += part.len();
        }
        Result::Ok(())
    };
    read(RECORDS, ROWS_OFFSET, &positions.rows, rows)?;
    if !positions.commands.is_empty() {
        read(COMMANDS, COMMANDS_OFFSET, &positions.commands, commands)?;
    }
    let damage = || format!("the record of seq {record_seq} does not match its checksum");
    (checksum == positions.checksum).then_some(()).ok_or_else(damage)
}

/// A session's window of commits.
pub struct Anchor {
    /// The kind of the chunks that it leads to.
    pub(super) kind: u8,
    session: u32,
    pub(super) first_seq: u64,
    commits: u8,
}

impl Anchor {
    /// Decodes the value of an anchor's entry.
    pub fn new(session: u32, [seq @ .., commits]: [u8; 9]) -> Self {
        Self { kind: SESSION_CHUNKS, session, first_seq: u64::from_be_bytes(seq), commits }
    }

    /// Reads the run with this event, and later ones up to `bytes_max`. Returns `None` if the window lacks the event.
    pub fn read(&self, segment: &impl Segment, event: u64, bytes_max: usize) -> Result<Option<SessionRows>> {
        let (mut found, mut positions) = (None::<SessionRows>, Positions::default());
        self.visit(segment, event, |run| {
            positions.decode(run.body).ok_or_else(chunk::damaged)?;
            let run_bytes = positions.rows.iter().chain(&positions.commands).map(Range::len).sum::<usize>();
            let is_wanted = found.as_ref().map_or(run.first_event <= event, |found| {
                (run.first_event, run.epoch) == (found.events.end, found.epoch)
                    && found.rows.len() + found.commands.len() + run_bytes <= bytes_max
            });
            if !is_wanted {
                return Ok(false);
            }
            let (events, epoch) = (run.first_event..run.next_event, run.epoch);
            let found = found.get_or_insert_with(|| SessionRows { events, epoch, ..SessionRows::default() });
            found.append(segment, run, &positions)?;
            Ok(found.rows.len() < bytes_max)
        })?;
        Ok(found)
    }

    /// Returns the first seq of the last record in which the session's commands begin at or before `number`.
    pub fn record_of_command(&self, segment: &impl Segment, number: u64) -> Result<u64> {
        let mut record_seq = None;
        self.visit(segment, 0, |run| {
            if (1..=number).contains(&run.first_number) {
                record_seq = Some(run.record_seq);
            }
            Ok(run.first_number < number)
        })?;
        record_seq.ok_or_else(chunk::damaged)
    }

    /// Passes the session's runs that reach `event` to `on_run`, for as long as that returns true. Returns the
    /// number of commits that it has searched to their end.
    pub(super) fn visit(
        &self,
        segment: &impl Segment,
        mut event: u64,
        mut on_run: impl FnMut(&Run) -> Result<bool>,
    ) -> Result<u8> {
        let (mut seq, mut commits_left) = (self.first_seq, self.commits);
        while commits_left > 0 {
            let last_key = chunk::key(self.kind, seq, chunk::END);
            let Some((key, value)) = segment.first(&chunk::key(self.kind, seq, (self.session, event)), &last_key)?
            else {
                return if seq == self.first_seq { Err(chunk::damaged()) } else { Ok(self.commits - commits_left) };
            };
            let (mut chunk, mut may_continue) = (Chunk::decode(&value)?, false);
            for run in &mut chunk {
                let run = run?;
                may_continue = run.session == self.session && run.next_event > event;
                if may_continue {
                    event = run.next_event;
                    if !on_run(&run)? {
                        return Ok(self.commits - commits_left);
                    }
                } else if run.session > self.session {
                    break;
                }
            }
            if !may_continue || key == last_key {
                (seq, commits_left) = (chunk.seqs.end, commits_left - 1);
            }
        }
        Ok(self.commits)
    }
}
