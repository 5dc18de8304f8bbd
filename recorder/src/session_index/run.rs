//! Runs: the positions of one session's rows and commands in one record, with a checksum of their bytes.

use crate::encoding::{Decoder, Encoder};
use engine::rows::EventRow;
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
        self.checksum = 0;
        self.rows.clear();
        self.commands.clear();
        self.indirect.clear();
        self.add(body)
    }

    /// Appends the positions of another run of the same record.
    pub fn add(&mut self, body: &[u8]) -> Option<()> {
        let (fields, checksum) = body.split_last_chunk()?;
        let (input, mut end) = (&mut Decoder(fields), 0);
        self.checksum = self.checksum.wrapping_add(u32::from_le_bytes(*checksum));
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
#[derive(Default)]
pub struct Delivery {
    pub session: u32,
    pub row: usize,
    /// 2 for both sides of a trade.
    pub events: u64,
    /// Set in the first row that the sender of a command receives.
    pub number: u64,
    pub is_indirect: bool,
    pub command: Range<usize>,
}

/// Sorts deliveries or runs by session, and otherwise keeps their order.
pub fn by_session<T>(all: &[T], session_of: impl Fn(&T) -> u32) -> Vec<&T> {
    let mut order = Vec::from_iter(all.iter().zip(0..).map(|(it, at)| u64::from(session_of(it)) << u32::BITS | at));
    order.sort_unstable();
    order.into_iter().map(|key| &all[key as u32 as usize]).collect()
}

/// Runs that own their bodies.
#[derive(Default)]
pub struct Runs {
    /// Each run, and the position of its body in `bodies`.
    pub runs: Vec<(Run<'static>, Range<usize>)>,
    pub bodies: Vec<u8>,
}

impl Runs {
    /// Extends `run` by the deliveries of a record, and adds it.
    pub fn encode(&mut self, mut run: Run<'static>, deliveries: &[&Delivery], row_bytes: &[u8], commands: &[u8]) {
        let (start, out, mut checksum, mut next_row) = (self.bodies.len(), &mut Encoder(&mut self.bodies), 0, 0);
        for it in deliveries {
            let flags = usize::from(!it.command.is_empty()) * HAS_COMMAND + usize::from(it.is_indirect) * IS_INDIRECT;
            out.count((it.row - next_row) << FLAG_BITS | flags);
            checksum = add_to_checksum(checksum, &row_bytes[it.row * ROW_BYTES..][..ROW_BYTES]);
            if !it.command.is_empty() {
                out.count(it.command.start);
                out.count(it.command.len());
                checksum = add_to_checksum(checksum, &commands[it.command.clone()]);
            }
            if it.is_indirect {
                out.unsigned(it.number);
            }
            if run.first_number == 0 {
                run.first_number = it.number;
            }
            (next_row, run.next_event) = (it.row + 1, run.next_event + it.events);
        }
        self.bodies.extend_from_slice(&checksum.to_le_bytes());
        self.runs.push((run, start..self.bodies.len()));
    }

    pub fn iter(&self) -> impl Iterator<Item = Run<'_>> {
        self.runs.iter().map(|(run, body)| Run { body: &self.bodies[body.clone()], ..*run })
    }

    pub fn size_bytes(&self) -> usize {
        size_of_val(self.runs.as_slice()) + self.bodies.len()
    }
}
