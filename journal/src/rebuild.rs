//! Rebuilds a member's write-ahead log that has an unreadable record.
//!
//! A member cannot tell a torn write, which it has not acknowledged, from corruption of a record that it has. The
//! record's header still holds its vote, and bounds the blocks that it has lost. The member keeps that bound, and its
//! peers decide the rest (Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage", 2018).

use crate::record::{HEADER_BYTES, HardState, PAGE_BYTES, RecordHeader};
use crate::recovery::{Damage, Headers, Recovered, check_damaged_file, check_file};
use crate::ring::{Record, Ring};

/// The blocks that a member may have acknowledged, but cannot read. All fields are 0 for none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LostBlocks {
    /// The highest term that the last of them can have.
    pub term: u64,
    /// Index of the last of them.
    pub index: u64,
    /// Index of the last one that is known to have been durable; 0 if a torn write explains the loss.
    pub durable_index: u64,
}

impl LostBlocks {
    /// Returns true if a log that ends with this term and index holds or supersedes the blocks.
    pub fn are_within(&self, term: u64, index: u64) -> bool {
        (term, index) >= (self.term, self.index)
    }

    /// Returns a bound that covers both losses.
    pub fn merge(self, other: Self) -> Self {
        let (term, index) = (self.term, self.index).max((other.term, other.index));
        Self { term, index, durable_index: self.durable_index.max(other.durable_index) }
    }
}

/// The replacement for a damaged file.
#[derive(Debug)]
pub struct Rebuilt {
    /// The first bytes of the new file, which the caller pads with zeros to the old one's size.
    pub start: Vec<u8>,
    /// The loss. It must be durable before the file is replaced.
    pub lost: LostBlocks,
}

/// Returns a log with the newest hard state in `file`, and the blocks before its first unreadable record; `None` if it
/// has no such record. The blocks through `checkpointed` are in segments, and those through `published` were shown to
/// readers. Fails if the newest vote is unknown.
pub fn rebuild(file: &[u8], checkpointed: u64, published: u64) -> Result<Option<Rebuilt>, Damage> {
    let salt = check_damaged_file(file)?;
    let mut headers = Headers::scan(file, salt);
    let repaired = headers.add_repaired(file, salt);
    let (newest, offset) = headers.newest(file).ok_or(Damage::HardState)?;
    let is_garbled = |offset: usize| file.get(offset..).is_some_and(|page| RecordHeader::is_garbled(salt, page));
    let may_wrap = offset + newest.padded_bytes() + file.len() / 8 > file.len();
    let has_lost_header = is_garbled(offset + newest.padded_bytes()) || may_wrap && is_garbled(PAGE_BYTES);
    if has_lost_header || published > newest.last_index().max(checkpointed) {
        return Err(Damage::HardState);
    }
    let intact = newest_intact(file, salt, &headers, newest.sequence, checkpointed);
    let intact_sequence = intact.as_ref().map_or(0, |log| log.ring.sequence);
    if intact_sequence == newest.sequence && repaired == 0 && check_file(file).is_ok() {
        return Ok(None);
    }
    let (commit, blocks) = intact.map_or((checkpointed, Vec::new()), |log| (log.state.commit, log.blocks));
    let blocks: Vec<_> = blocks.iter().map(|at| &file[at.offset as usize..][..at.length as usize]).collect();
    let start = encode(file.len(), salt, HardState { commit, ..newest.state }, checkpointed, &blocks)?;
    let lost = lost_term(&headers, &newest, intact_sequence).map_or_else(LostBlocks::default, |term| {
        let before_newest = if intact_sequence + 1 < newest.sequence { newest.first_index - 1 } else { 0 };
        let durable_index = if newest.blocks(file, offset).is_some() { newest.last_index() } else { before_newest };
        let published = if published > checkpointed + blocks.len() as u64 { published } else { 0 };
        LostBlocks { term, index: newest.last_index(), durable_index: durable_index.max(published) }
    });
    Ok(Some(Rebuilt { start, lost }))
}

/// Returns the newest version of each block after `checkpointed` in a damaged `file`, without checking any of them.
pub fn salvageable_blocks(file: &[u8], checkpointed: u64) -> Vec<Vec<u8>> {
    let Ok(salt) = check_damaged_file(file) else { return Vec::new() };
    let (mut headers, mut blocks, mut superseded_from) = (Headers::scan(file, salt), Vec::new(), u64::MAX);
    headers.add_repaired(file, salt);
    for (header, offset) in headers.before(u64::MAX) {
        let wanted = header.first_index.max(checkpointed + 1)..superseded_from.min(header.last_index() + 1);
        if !wanted.is_empty() {
            let body = file[offset + HEADER_BYTES..].get(..header.body_bytes as usize).unwrap_or_default();
            let indexed = (header.first_index..).zip(split_body(body, header.count as usize));
            blocks.extend(indexed.filter(|(index, _)| wanted.contains(index)).map(|(_, block)| block.to_vec()));
        }
        superseded_from = superseded_from.min(header.first_index);
    }
    blocks
}

/// Splits a record's body into its `count` blocks, or as many as it can. One flipped bit in a length is corrected.
fn split_body(body: &[u8], count: usize) -> Vec<&[u8]> {
    let split = |flipped: usize, mask: u32| {
        let mut rest = body;
        let blocks = (0..count).map_while(|number| {
            let (length, after) = rest.split_first_chunk()?;
            let length = u32::from_le_bytes(*length) ^ if number == flipped { mask } else { 0 };
            let block;
            (block, rest) = after.split_at_checked(length as usize)?;
            Some(block)
        });
        let blocks: Vec<_> = blocks.collect();
        if blocks.len() == count && rest.is_empty() { Ok(blocks) } else { Err(blocks) }
    };
    split(0, 0).unwrap_or_else(|blocks| {
        let mut flips = (0..=blocks.len()).flat_map(|number| (0..u32::BITS).map(move |bit| (number, 1 << bit)));
        flips.find_map(|(number, mask)| split(number, mask).ok()).unwrap_or(blocks)
    })
}

/// Returns the log as of the newest record, up to `sequence`, that depends on no unreadable one.
fn newest_intact(file: &[u8], salt: u64, headers: &Headers, mut sequence: u64, checkpointed: u64) -> Option<Recovered> {
    loop {
        match headers.log_at(file, salt, sequence, checkpointed) {
            Ok(log) => return Some(log),
            Err((_, unreadable)) => sequence = headers.before(unreadable).next()?.0.sequence,
        }
    }
}

/// Returns the highest term of a record after `intact_sequence` that may hold blocks, if there is such a record.
fn lost_term(headers: &Headers, newest: &RecordHeader, intact_sequence: u64) -> Option<u64> {
    let mut header = newest;
    while header.sequence > intact_sequence {
        let mut attempts =
            headers.before(header.sequence).take_while(|(older, _)| older.sequence + 1 == header.sequence);
        match (header.count, attempts.next(), attempts.next()) {
            (0, Some((older, _)), None) => header = older,
            _ => return Some(header.state.term),
        }
    }
    None
}

fn encode(
    size_bytes: usize,
    salt: u64,
    state: HardState,
    checkpointed: u64,
    blocks: &[&[u8]],
) -> Result<Vec<u8>, Damage> {
    let (mut ring, mut start) = Ring::create(size_bytes, salt, state, checkpointed);
    let (mut record, mut written) = (Record::default(), 0);
    while written < blocks.len() {
        let index = checkpointed + 1 + written as u64;
        ring.checkpointed(checkpointed);
        if !ring.append(state, index, blocks[written..].iter().copied(), &mut record) {
            return Err(Damage::Block(index));
        }
        start.extend(&record.bytes);
        written += record.locations.len();
    }
    Ok(start)
}
