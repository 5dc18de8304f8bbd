//! Finds the blocks of a damaged segment or write-ahead log in the file's raw bytes.
//!
//! A valid checksum does not make a block part of the log. A file may also hold blocks that were never committed, and a
//! client's command may contain bytes that look like a block. So a block is selected only if the file's structure
//! *confirms* it, or if the hash chain links it to a selected one.

use crate::files;
use crate::index::IndexFile;
use crate::pages::{NODE_HEADER_BYTES, PAGE_HEADER_BYTES, has_number, node_offsets};
use crate::read::if_exists;
use crate::segment::block_bytes;
use journal::record::PAGE_BYTES;
use journal::recovery::{committed_in_records, record_commits};
use journal::ring::Location;
use sequencer::limits::BLOCK_HEADER_BYTES;
use sequencer::log::block::{HeaderHash, SealedBlock};
use sequencer::log::packing::unpack;
use sequencer::log::stored::UNPACKED_BYTES_MAX;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::Path;

/// The start of every block: blockLength 80, templateId 4, schemaId 5301.
const SIGNATURE: &[u8] = &[80, 0, 4, 0, 0xB5, 0x14];
/// Upper bound of the ratio of a block's unpacked to its packed size.
const GROWTH_MAX: usize = 64;
const KEY_BYTES: usize = size_of::<u64>();

/// A block with a valid checksum.
#[derive(Clone)]
pub struct FoundBlock {
    /// The block's index.
    pub index: u64,
    /// The position of its stored form in the file.
    pub span: Range<usize>,
    hash: HeaderHash,
    previous: HeaderHash,
    is_confirmed: bool,
}

/// The hashes with which the neighbouring segments link to a segment, as far as they are known.
#[derive(Clone, Copy, Default)]
pub struct NeighbourHashes {
    /// The hash of the block before the segment's first.
    pub previous: Option<HeaderHash>,
    /// The hash of its last block.
    pub last: Option<HeaderHash>,
}

/// Returns a segment's blocks among `indexes`, ascending. A block is confirmed if it is stored as an LMDB value. Only
/// the last may be uncommitted, because no block follows a commit that has failed.
pub fn scan_segment(
    file: &File,
    page_bytes: usize,
    indexes: Range<u64>,
    links: NeighbourHashes,
) -> io::Result<Vec<FoundBlock>> {
    let bytes = readable_bytes(file)?;
    let mut found = find_blocks(&bytes, &(1..indexes.end));
    // A page with a block of an earlier segment was misdirected here, and so was whatever else it holds.
    let page = |block: &FoundBlock| block.span.start / page_bytes;
    let foreign: BTreeSet<_> = found.iter().take_while(|block| block.index < indexes.start).map(page).collect();
    found.retain(|block| !foreign.contains(&page(block)));
    for block in &mut found {
        block.is_confirmed = is_value(&bytes, page_bytes, block);
    }
    let mut selected = select(&found, links.last.map(|hash| (indexes.end - 1, hash)));
    let mut previous = links.previous.map(|hash| (indexes.start, hash));
    for (candidates, choice) in found.chunk_by(|a, b| a.index == b.index).zip(&mut selected) {
        let follows = |block: &&FoundBlock| previous == Some((block.index, block.previous));
        *choice = choice.or_else(|| unique(candidates.iter().filter(follows)));
        previous = choice.map(|block| (block.index + 1, block.hash));
    }
    Ok(selected.into_iter().flatten().cloned().collect())
}

/// Returns the committed blocks that a write-ahead log still holds, ascending and in their stored form. A block is
/// confirmed if a record or the index file shows it to be committed.
pub fn scan_wal(folder: &Path) -> io::Result<Vec<Vec<u8>>> {
    let Some(file) = if_exists(File::open(folder.join(files::NAME)))? else { return Ok(Vec::new()) };
    let (bytes, index_file) = (readable_bytes(&file)?, if_exists(IndexFile::open(folder, false))?);
    let published = index_file.as_ref().and_then(|file| file.last().ok()?).unwrap_or(0);
    let (in_records, mut found) = (committed_in_records(&bytes), find_blocks(&bytes, &(1..u64::MAX)));
    let by_later_records = committed_by_later_records(&bytes, &found);
    for block in &mut found {
        let is_published = |file: &IndexFile| {
            let location = Location::of(block.index, block.span.start, &bytes[block.span.clone()]);
            block.index <= published && file.locations(block.index..=block.index).is_ok_and(|slots| slots == [location])
        };
        block.is_confirmed = in_records.get(&block.index) == Some(&block.span)
            || by_later_records.contains(&block.hash)
            || index_file.as_ref().is_some_and(is_published);
    }
    Ok(select(&found, None).into_iter().flatten().map(|block| bytes[block.span.clone()].to_vec()).collect())
}

/// Returns the block at each record's commit index, found along the hash chain from the record's first block. A member
/// writes a block before it is committed, so only a later record shows the commit.
fn committed_by_later_records(bytes: &[u8], found: &[FoundBlock]) -> BTreeSet<HeaderHash> {
    let by_start: BTreeMap<_, _> = found.iter().map(|block| (block.span.start, block)).collect();
    let by_hash: BTreeMap<_, _> = found.iter().map(|block| (block.hash, block)).collect();
    let committed = |(start, commit): (usize, u64)| {
        let mut chain = std::iter::successors(by_start.get(&start), |block| by_hash.get(&block.previous));
        chain.find(|block| block.index <= commit).map(|block| block.hash)
    };
    record_commits(bytes).into_iter().filter_map(committed).collect()
}

/// Chooses at most one block for each index in `found`: the one whose hash its successor records, or else the only
/// confirmed one. `expected` is the index and hash of the last block, if the next segment records them.
fn select(found: &[FoundBlock], mut expected: Option<(u64, HeaderHash)>) -> Vec<Option<&FoundBlock>> {
    let choices = found.chunk_by(|a, b| a.index == b.index).rev().map(|candidates| {
        let linked = candidates.iter().find(|block| expected == Some((block.index, block.hash)));
        let choice = linked.or_else(|| unique(candidates.iter().filter(|block| block.is_confirmed)));
        expected = choice.map(|block| (block.index - 1, block.previous));
        choice
    });
    let mut selected: Vec<_> = choices.collect();
    selected.reverse();
    selected
}

/// Returns the first block, unless another differs from it. LMDB leaves copies of a block in the pages that it frees.
fn unique<'a>(mut blocks: impl Iterator<Item = &'a FoundBlock>) -> Option<&'a FoundBlock> {
    blocks.next().filter(|first| blocks.all(|block| block.hash == first.hash))
}

/// Returns the valid blocks among `indexes`, ordered by index. Block images nested in their bodies are skipped.
fn find_blocks(bytes: &[u8], indexes: &Range<u64>) -> Vec<FoundBlock> {
    let (mut found, mut start) = (Vec::new(), 0);
    while let Some(distance) = bytes[start..].windows(SIGNATURE.len()).position(|at| at[0] == 80 && at == SIGNATURE) {
        let block = block_at(bytes, start + distance);
        start = block.as_ref().map_or(start + distance + 1, |block| block.span.end);
        found.extend(block.filter(|block| indexes.contains(&block.index)));
    }
    found.sort_by_key(|block| block.index);
    found
}

fn block_at(bytes: &[u8], start: usize) -> Option<FoundBlock> {
    let rest = &bytes[start..];
    let length = block_bytes(rest)?;
    let found = |block: &[u8], stored_bytes: usize| {
        let SealedBlock { index, hash, previous, .. } = SealedBlock::read(block).ok()?;
        Some(FoundBlock { index, span: start..start + stored_bytes, hash, previous, is_confirmed: false })
    };
    let packed = || {
        let (header, frames) = rest.split_at(BLOCK_HEADER_BYTES);
        let mut block = vec![0; length];
        block[..BLOCK_HEADER_BYTES].copy_from_slice(header);
        let packed_bytes = unpack(frames, &mut block[BLOCK_HEADER_BYTES..])?;
        found(&block, BLOCK_HEADER_BYTES + packed_bytes)
    };
    let may_be_packed = length > UNPACKED_BYTES_MAX && length <= GROWTH_MAX * rest.len();
    may_be_packed.then(packed).flatten().or_else(|| found(rest.get(..length)?, length))
}

/// Returns true if the block begins an overflow page, or is the value of a node that its page lists.
fn is_value(bytes: &[u8], page_bytes: usize, block: &FoundBlock) -> bool {
    let (number, offset) = (block.span.start / page_bytes, block.span.start % page_bytes);
    let page = &bytes[number * page_bytes..];
    if offset == PAGE_HEADER_BYTES {
        return has_number(page, number as u64);
    }
    let is_listed = |node| node + NODE_HEADER_BYTES + KEY_BYTES == offset;
    node_offsets(&page[..page_bytes.min(page.len())], number as u64).is_some_and(|mut nodes| nodes.any(is_listed))
}

/// Reads a whole file. Pages that the disk cannot read are left as zeros.
fn readable_bytes(file: &File) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; file.metadata()?.len() as usize];
    if file.read_exact_at(&mut bytes, 0).is_err() {
        for (number, page) in bytes.chunks_mut(PAGE_BYTES).enumerate() {
            if file.read_exact_at(page, (number * PAGE_BYTES) as u64).is_err() {
                page.fill(0);
            }
        }
    }
    Ok(bytes)
}
