//! Chunks: the stored form of a commit's runs.

use super::run::Run;
use super::{Entry, Result};
use crate::encoding::{Decoder, Encoder};
use std::ops::Range;

/// Fills one overflow page of 4 KiB. A larger run gets a chunk of its own.
const CHUNK_BYTES: usize = 4_080;
const CRC: Range<usize> = 8..12;

/// A session and an event number.
type Bound = (u32, u64);
/// The bound of a commit's last chunk, which ensures that every search finds a chunk.
pub const END: Bound = (u32::MAX, u64::MAX);

/// Returns the key of the chunk that ends with this event, in the commit that begins at `seq`.
pub fn key(kind: u8, seq: u64, (session, event): Bound) -> Vec<u8> {
    [&[kind][..], &seq.to_be_bytes(), &session.to_be_bytes(), &event.to_be_bytes()].concat()
}

/// Appends the chunks of the commit of `seqs`. Its `runs` are sorted by session and record.
pub fn encode(kind: u8, seqs: &Range<u64>, runs: &[&Run], entries: &mut Vec<Entry>) {
    let mut runs = runs.iter().peekable();
    loop {
        let (mut value, mut previous) = (Vec::with_capacity(2 * CHUNK_BYTES), Run::default());
        value.extend_from_slice(&seqs.start.to_be_bytes());
        value.resize(CRC.end, 0);
        Encoder(&mut value).unsigned(seqs.end);
        while let Some(&&run) = runs.peek() {
            let start = value.len();
            encode_run(run, &previous, seqs.start, &mut Encoder(&mut value));
            if value.len() > CHUNK_BYTES && previous.session != 0 {
                value.truncate(start);
                break;
            }
            previous = *run;
            runs.next();
        }
        let crc = crc::of_body(&value[CRC.end..]);
        value[CRC].copy_from_slice(&crc.to_le_bytes());
        if runs.peek().is_none() {
            return entries.push((key(kind, seqs.start, END), value));
        }
        entries.push((key(kind, seqs.start, (previous.session, previous.next_event - 1)), value));
    }
}

#[inline]
fn encode_run(run: &Run, previous: &Run, first_seq: u64, out: &mut Encoder) {
    out.unsigned(run.session - previous.session);
    out.signed(i64::from(run.epoch) - i64::from(previous.epoch));
    out.signed(run.first_event.wrapping_sub(previous.next_event) as i64);
    out.unsigned(run.next_event - run.first_event);
    out.unsigned(run.first_number);
    out.unsigned(run.record_seq - first_seq);
    out.bytes(run.body);
}

#[inline]
fn decode_run<'a>(input: &mut Decoder<'a>, previous: &Run, first_seq: u64) -> Option<Run<'a>> {
    let session = previous.session.checked_add(input.unsigned()?)?;
    let epoch = i64::from(previous.epoch).checked_add(input.signed()?)?.try_into().ok()?;
    let first_event = previous.next_event.wrapping_add_signed(input.signed()?);
    let (next_event, first_number) = (first_event.checked_add(input.unsigned()?)?, input.unsigned()?);
    let (record_seq, body) = (first_seq.checked_add(input.unsigned()?)?, input.bytes()?);
    Some(Run { session, epoch, first_event, next_event, first_number, record_seq, body })
}

/// Iterates over the runs of a chunk.
pub struct Chunk<'a> {
    /// The seqs of its commit.
    pub seqs: Range<u64>,
    input: Decoder<'a>,
    previous: Run<'a>,
}

impl<'a> Chunk<'a> {
    pub fn decode(value: &'a [u8]) -> Result<Self> {
        let decode = || {
            let (seq, rest) = value.split_first_chunk()?;
            let (crc, payload) = rest.split_first_chunk()?;
            let mut input = (crc::of_body(payload) == u32::from_le_bytes(*crc)).then_some(Decoder(payload))?;
            Some(Self { seqs: u64::from_be_bytes(*seq)..input.unsigned()?, input, previous: Run::default() })
        };
        decode().ok_or_else(damaged)
    }
}

impl<'a> Iterator for Chunk<'a> {
    type Item = Result<Run<'a>>;

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        (!self.input.0.is_empty()).then(|| {
            self.previous = decode_run(&mut self.input, &self.previous, self.seqs.start).ok_or_else(damaged)?;
            Ok(self.previous)
        })
    }
}

pub fn damaged() -> String {
    String::from("a chunk of the index is missing, or does not match its checksum")
}
