//! Runs: the positions of one session's rows and commands in one record, with a checksum of their bytes.

use super::{BY_COMMAND, BY_EVENT, Entry, session_key};
use crate::encoding::{Decoder, Encoder};
use crate::ledger::Record;
use engine::rows::EventRow;
use sequencer::event_log::session_commands::spans;
use std::ops::Range;

pub const ROW_BYTES: usize = size_of::<EventRow>();
/// Flags of a row in a run's body.
const HAS_COMMAND: usize = 1;
const IS_INDIRECT: usize = 2;
const FLAG_BITS: u32 = 2;

#[derive(Clone, Copy, Default)]
pub struct Run<'a> {
    pub session: u32,
    pub epoch: u32,
    pub first_event: u64,
    pub next_event: u64,
    /// The number of the session's first command that has events here; 0 if there is none.
    pub first_number: u64,
    /// The first seq of the record.
    pub record_seq: u64,
    pub body: &'a [u8],
}

/// A run's decoded body. The buffers are reused.
#[derive(Default)]
pub struct Positions {
    /// Byte ranges in the record's rows, and in its commands.
    pub rows: Vec<Range<usize>>,
    pub commands: Vec<Range<usize>>,
    /// An index in `rows`, and the number of the session's command that caused this row without being named in it.
    pub indirect: Vec<(usize, u64)>,
    pub checksum: u32,
}

impl Positions {
    pub fn decode(&mut self, body: &[u8]) -> Option<()> {
        let (fields, checksum) = body.split_last_chunk()?;
        let (input, mut end) = (&mut Decoder(fields), 0);
        self.checksum = u32::from_le_bytes(*checksum);
        self.rows.clear();
        self.commands.clear();
        self.indirect.clear();
        while !input.0.is_empty() {
            let field = input.unsigned::<u32>()? as usize;
            if field & HAS_COMMAND != 0 {
                let start = input.unsigned::<u32>()? as usize;
                self.commands.push(start..start + input.unsigned::<u32>()? as usize);
            }
            if field & IS_INDIRECT != 0 {
                self.indirect.push((self.rows.len(), input.unsigned()?));
            }
            end += ((field >> FLAG_BITS) + 1) * ROW_BYTES;
            self.rows.push(end - ROW_BYTES..end);
        }
        Some(())
    }
}

/// Adds a row or a command to a run's checksum.
#[inline]
pub fn add_to_checksum(checksum: u32, bytes: &[u8]) -> u32 {
    checksum.wrapping_add(crc::of_body(bytes))
}

/// A row that a session receives.
struct Delivery {
    session: u32,
    row: usize,
    /// 2 for both sides of a trade.
    events: u64,
    /// Set in the first row that the sender of a command receives.
    number: u64,
    is_indirect: bool,
    command: Range<usize>,
}

/// Returns the deliveries of a record, in the order of its rows.
fn deliveries(record: Record) -> Vec<Delivery> {
    let (mut eventless, mut commands) = (record.eventless.iter().peekable(), spans(record.commands).peekable());
    let (mut all, mut next_row) = (Vec::with_capacity(2 * record.rows.len()), 0);
    let delivery =
        |session, row, events| Delivery { session, row, events, number: 0, is_indirect: false, command: 0..0 };
    for rows in record.rows.chunk_by(|previous, next| previous.seq == next.seq) {
        let (seq, start) = (rows[0].seq, all.len());
        for row in rows {
            let maker = row.is_two_sided().then_some(row.contra_session);
            all.extend(maker.filter(|maker| *maker != row.session).map(|maker| delivery(maker, next_row, 1)));
            all.push(delivery(row.session, next_row, 1 + u64::from(maker == Some(row.session))));
            next_row += 1;
        }
        let command = commands.next_if(|(at, _)| *at == seq).map_or(0..0, |(_, span)| span);
        let indirect = eventless.next_if(|(at, ..)| *at == seq).map(|&(_, session, number)| (session, number));
        let own = || rows.iter().find(|row| row.number != 0).map(|row| (row.session, row.number));
        let Some((sender, number)) = indirect.or_else(own) else { continue };
        let first = (start..all.len()).find(|&at| all[at].session == sender).unwrap_or(all.len());
        if first == all.len() {
            all.push(delivery(sender, next_row - 1, 1)); // it gets the last event as its response
        }
        all[first] = Delivery { number, is_indirect: indirect.is_some(), command, ..all[first] };
    }
    all
}

/// The runs of one record, by session.
pub struct RecordIndex {
    pub(super) seqs: Range<u64>,
    /// Each run, and the position of its body in `bodies`.
    runs: Vec<(Run<'static>, Range<usize>)>,
    bodies: Vec<u8>,
}

impl RecordIndex {
    /// Indexes the record of `seqs`, whose rows are stored as `row_bytes`. `first_events` has each session with
    /// numbered events in it, and its first event number.
    pub fn new(seqs: Range<u64>, record: Record, row_bytes: &[u8], mut first_events: Vec<(u32, u64)>) -> Self {
        let all = deliveries(record);
        let mut order = Vec::from_iter(all.iter().zip(0..).map(|(it, at)| u64::from(it.session) << u32::BITS | at));
        order.sort_unstable();
        first_events.sort_unstable_by_key(|(session, _)| *session);
        let mut sorted = order.iter().map(|key| &all[*key as u32 as usize]).peekable();
        let (mut runs, mut bodies) = (Vec::with_capacity(first_events.len()), Vec::with_capacity(8 * all.len()));
        let empty = Run { epoch: record.epoch, record_seq: seqs.start, ..Run::default() };
        for (session, first_event) in first_events {
            let mut run = Run { session, first_event, next_event: first_event, ..empty };
            let (start, out, mut checksum, mut next_row) = (bodies.len(), &mut Encoder(&mut bodies), 0, 0);
            while sorted.next_if(|it| it.session < session).is_some() {}
            while let Some(it) = sorted.next_if(|it| it.session == session) {
                let flags =
                    usize::from(!it.command.is_empty()) * HAS_COMMAND + usize::from(it.is_indirect) * IS_INDIRECT;
                out.count((it.row - next_row) << FLAG_BITS | flags);
                checksum = add_to_checksum(checksum, &row_bytes[it.row * ROW_BYTES..][..ROW_BYTES]);
                if !it.command.is_empty() {
                    out.count(it.command.start);
                    out.count(it.command.len());
                    checksum = add_to_checksum(checksum, &record.commands[it.command.clone()]);
                }
                if it.is_indirect {
                    out.unsigned(it.number);
                }
                if run.first_number == 0 {
                    run.first_number = it.number;
                }
                (next_row, run.next_event) = (it.row + 1, run.next_event + it.events);
            }
            bodies.extend_from_slice(&checksum.to_le_bytes());
            runs.push((run, start..bodies.len()));
        }
        Self { seqs, runs, bodies }
    }

    pub(super) fn runs(&self) -> impl Iterator<Item = Run<'_>> {
        self.runs.iter().map(|(run, body)| Run { body: &self.bodies[body.clone()], ..*run })
    }

    /// Returns its size in memory, which exceeds the stored one.
    pub fn size_bytes(&self) -> usize {
        size_of_val(self.runs.as_slice()) + self.bodies.len()
    }

    /// Returns the entry of format 1 that has the kind and the session of `key`, for a record that is not committed.
    pub fn record_entry(&self, key: &[u8]) -> Option<Entry> {
        let (&kind, rest) = key.split_first()?;
        let session = u32::from_be_bytes(*rest.first_chunk()?);
        let (run, _) = &self.runs[self.runs.binary_search_by_key(&session, |(run, _)| run.session).ok()?];
        let number = match kind {
            BY_COMMAND if run.first_number > 0 => run.first_number,
            BY_EVENT => run.first_event,
            _ => return None,
        };
        Some((session_key(kind, session, number), self.seqs.start.to_be_bytes().into()))
    }
}
