//! Reads a write-ahead log after a stop or a crash.
//!
//! Only the newest record can be torn, and it was not acknowledged, so it is ignored. Corruption of the newest record
//! looks the same. Any other needed record that is invalid is reported as damage. A cluster member first applies
//! [`crate::rebuild`], which handles both.

use crate::record::{
    HEADER_BYTES, HardState, PAGE_BYTES, RecordHeader, has_valid_checksum, read_file_header, read_salt,
};
use crate::ring::{LiveRecord, Location, Ring, SIZE_BYTES_MIN};
use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::ops::Range;

/// The contents of a write-ahead log.
#[derive(Debug)]
pub struct Recovered {
    /// The writer's state, from which to continue. The file must be flushed before the next record is written: after a
    /// process crash the newest record may be only in the page cache.
    pub ring: Ring,
    /// The hard state of the newest record.
    pub state: HardState,
    /// The blocks after the checkpoint, in order.
    pub blocks: Vec<Location>,
}

/// The loss of data that had been durable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Damage {
    /// The first page is invalid.
    FileHeader,
    /// The file does not have the size that its header states.
    Size,
    /// The newest durable record, with the term and the vote, is invalid.
    HardState,
    /// The record that holds the block with this index is invalid.
    Block(u64),
}

impl fmt::Display for Damage {
    fn fmt(&self, formatter: &mut fmt::Formatter) -> fmt::Result {
        match self {
            Self::FileHeader => write!(formatter, "its header is corrupt"),
            Self::Size => write!(formatter, "it was truncated or extended"),
            Self::HardState => write!(formatter, "its newest complete record is corrupt"),
            Self::Block(index) => write!(formatter, "block {index} is corrupt or missing"),
        }
    }
}

/// A record with a valid header and body.
struct ValidRecord {
    offset: usize,
    header: RecordHeader,
    blocks: Vec<Range<usize>>,
}

/// The valid record headers of a file with their offsets, ordered by sequence number.
pub(crate) struct Headers(Vec<(RecordHeader, usize)>);

impl Headers {
    pub fn scan(file: &[u8], salt: u64) -> Self {
        let offsets = (PAGE_BYTES..file.len().saturating_sub(HEADER_BYTES - 1)).step_by(PAGE_BYTES);
        let mut headers: Vec<_> =
            offsets.filter_map(|offset| Some((RecordHeader::read(salt, &file[offset..])?, offset))).collect();
        headers.sort_by_key(|(header, _)| header.sequence);
        Self(headers)
    }

    /// Returns the valid record with this sequence number. The header of a torn attempt may have the same number.
    fn record(&self, file: &[u8], sequence: u64) -> Option<ValidRecord> {
        let first = self.0.partition_point(|(header, _)| header.sequence < sequence);
        let mut attempts = self.0[first..].iter().take_while(|(header, _)| header.sequence == sequence);
        attempts
            .find_map(|&(header, offset)| Some(ValidRecord { offset, header, blocks: header.blocks(file, offset)? }))
    }

    /// Adds the headers that have one flipped bit, and the copies of lost ones that are newer than all others. Returns
    /// their number.
    pub fn add_repaired(&mut self, file: &[u8], salt: u64) -> usize {
        let (valid, pages) = (self.0.len(), (PAGE_BYTES..file.len()).step_by(PAGE_BYTES));
        self.0.extend(pages.clone().filter_map(|page| Some((RecordHeader::read_repaired(salt, &file[page..])?, page))));
        let highest = self.0.iter().map(|(header, _)| header.sequence).max();
        self.0.extend(pages.map(|page| page + PAGE_BYTES).filter_map(|end| {
            let copy =
                RecordHeader::read(salt, &file[end - HEADER_BYTES..]).filter(|it| Some(it.sequence) > highest)?;
            // Its body never counts as intact. The first sector may still hold an older block of the same length, and
            // a block's own checksum can make the body's the same for both.
            let body_crc = if copy.count == 0 { copy.body_crc } else { !copy.body_crc };
            Some((RecordHeader { body_crc, ..copy }, end.checked_sub(copy.padded_bytes())?))
        }));
        self.0.sort_by_key(|(header, _)| header.sequence);
        self.0.len() - valid
    }

    /// Returns the newest header and its offset. Of several attempts it takes a complete one, or the most advanced.
    pub fn newest(&self, file: &[u8]) -> Option<(RecordHeader, usize)> {
        let highest = self.0.last()?.0.sequence;
        let attempts = self.0.iter().rev().take_while(|(header, _)| header.sequence == highest).copied();
        attempts.max_by_key(|(it, offset)| {
            (it.blocks(file, *offset).is_some(), it.state.term, it.state.vote, it.last_index())
        })
    }

    /// Iterates over the headers with lower sequence numbers and their offsets, newest first.
    pub fn before(&self, sequence: u64) -> impl Iterator<Item = &(RecordHeader, usize)> {
        self.0[..self.0.partition_point(|(header, _)| header.sequence < sequence)].iter().rev()
    }

    /// Returns the log as it was after a record, or the damage and the sequence number of the record that is unusable.
    pub fn log_at(&self, file: &[u8], salt: u64, sequence: u64, checkpointed: u64) -> Result<Recovered, (Damage, u64)> {
        let mut record = self.record(file, sequence).ok_or((Damage::HardState, sequence))?;
        let newest = record.header;
        // Walks back from the newest record: each one supplies the blocks before those of its successors.
        let capacity = (file.len() - PAGE_BYTES) as u64;
        let mut position = capacity + (record.offset - PAGE_BYTES) as u64;
        let mut end = position + newest.padded_bytes() as u64;
        // If a torn record lies at the start of the ring, the next record must overwrite it. Otherwise a later torn
        // write of the same blocks could complete its body, and it would be mistaken for that next record.
        if self.0.iter().any(|(header, offset)| header.sequence > newest.sequence && *offset == PAGE_BYTES) {
            end = end.next_multiple_of(capacity);
        }
        let mut live = VecDeque::with_capacity(file.len() / PAGE_BYTES);
        let (mut blocks, mut needed) = (Vec::new(), newest.last_index());
        loop {
            let RecordHeader { first_index, sequence, .. } = record.header;
            if needed > record.header.last_index() {
                return Err((Damage::Block(needed), sequence + 1));
            }
            live.push_front(LiveRecord { position, needed_through: if first_index <= needed { needed } else { 0 } });
            for index in (first_index.max(checkpointed + 1)..=needed).rev() {
                let block = &record.blocks[(index - first_index) as usize];
                blocks.push(Location::of(index, block.start, &file[block.clone()]));
            }
            needed = needed.min(first_index - 1);
            if needed <= checkpointed {
                break;
            }
            let lost = (Damage::Block(needed), sequence.saturating_sub(1));
            let older = self.record(file, sequence.saturating_sub(1)).ok_or(lost)?;
            let distance = (record.offset as u64 + capacity - older.offset as u64) % capacity;
            position = position.checked_sub(distance).filter(|_| distance > 0).ok_or(lost)?;
            record = older;
        }
        blocks.reverse();
        let (sequence, last_index) = (newest.sequence, newest.last_index());
        let ring = Ring { salt, capacity, live, end, sequence, last_index, checkpointed };
        Ok(Recovered { ring, state: newest.state, blocks })
    }
}

/// Checks a file's first page and its size, and returns its salt.
pub(crate) fn check_file(file: &[u8]) -> Result<u64, Damage> {
    let (size_bytes, salt) = read_file_header(file).ok_or(Damage::FileHeader)?;
    if size_bytes != file.len() as u64 || !has_possible_size(file) {
        return Err(Damage::Size);
    }
    Ok(salt)
}

/// Like [`check_file`], but takes the salt from the first record if the first page is corrupt.
pub(crate) fn check_damaged_file(file: &[u8]) -> Result<u64, Damage> {
    check_file(file).or_else(|damage| {
        let salt = read_salt(file).filter(|_| has_possible_size(file) && !has_valid_checksum(file));
        salt.filter(|salt| RecordHeader::read(*salt, &file[PAGE_BYTES..]).is_some()).ok_or(damage)
    })
}

fn has_possible_size(file: &[u8]) -> bool {
    file.len() >= SIZE_BYTES_MIN && file.len().is_multiple_of(PAGE_BYTES)
}

/// Reads the whole `file`. All blocks through `checkpointed` are durable in segments.
pub fn recover(file: &[u8], checkpointed: u64) -> Result<Recovered, Damage> {
    let salt = check_file(file)?;
    let headers = Headers::scan(file, salt);
    let highest_valid = headers.0.last().ok_or(Damage::HardState)?.0.sequence;
    // A corrupt header still shows that the records before it were complete.
    let repaired = file.chunks(PAGE_BYTES).skip(1).filter_map(|page| RecordHeader::read_repaired(salt, page));
    let highest = repaired.map(|header| header.sequence).fold(highest_valid, u64::max);
    let log = match headers.log_at(file, salt, highest, checkpointed) {
        Err((Damage::HardState, _)) => headers.log_at(file, salt, highest.saturating_sub(1), checkpointed),
        log => log,
    };
    log.map_err(|(damage, _)| damage)
}

/// Returns the blocks that [`committed_in_records`] finds after `checkpointed`, up to the first missing one.
pub fn salvage(file: &[u8], checkpointed: u64) -> Vec<Location> {
    let mut committed = committed_in_records(file);
    let consecutive = (checkpointed + 1..).map_while(|index| Some((index, committed.remove(&index)?)));
    consecutive.map(|(index, block)| Location::of(index, block.start, &file[block])).collect()
}

/// Returns the position of each block that a damaged `file` still holds, by index. A block counts only if its record
/// is valid, and has a commit index that covers it.
pub fn committed_in_records(file: &[u8]) -> BTreeMap<u64, Range<usize>> {
    let mut committed = BTreeMap::new();
    let Some(salt) = read_salt(file) else { return committed };
    for (header, offset) in Headers::scan(file, salt).0 {
        committed
            .extend((header.first_index..=header.state.commit).zip(header.blocks(file, offset).unwrap_or_default()));
    }
    committed
}

/// Returns the offset of the first block and the commit index of each valid record with blocks in a damaged `file`.
pub fn record_commits(file: &[u8]) -> Vec<(usize, u64)> {
    let headers = read_salt(file).map(|salt| Headers::scan(file, salt).0).unwrap_or_default();
    let first_block = |header: &RecordHeader, offset| Some(header.blocks(file, offset)?.first()?.start);
    headers.iter().filter_map(|(header, offset)| Some((first_block(header, *offset)?, header.state.commit))).collect()
}
