//! The writer's side of the write-ahead log: encodes records and decides where they go.

use crate::record::{HEADER_BYTES, HardState, PAGE_BYTES, PREFIX_BYTES, RecordHeader, file_header, padded_bytes};
use std::collections::VecDeque;
use std::ops::Range;

/// Minimum size of a file: the header page and a ring of eight pages, because a record takes at most an eighth.
pub const SIZE_BYTES_MIN: usize = 9 * PAGE_BYTES;

/// Maximum blocks that are published to readers and not yet checkpointed: the number of slots in the index file.
pub const PUBLISHED_BLOCKS_MAX: u64 = 1 << 14;

/// The position of a block in the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Location {
    /// The block's index in the log.
    pub index: u64,
    /// Offset of its first byte.
    pub offset: u32,
    /// Its length as stored.
    pub length: u32,
    /// CRC-32C of those bytes.
    pub crc: u32,
}

impl Location {
    /// Returns the location of a stored block at this offset.
    pub fn of(index: u64, offset: usize, stored: &[u8]) -> Self {
        Self { index, offset: offset as u32, length: stored.len() as u32, crc: crc32c::crc32c(stored) }
    }

    /// Returns true if the bytes read from this location are still the block's.
    pub fn holds(&self, stored: &[u8]) -> bool {
        crc32c::crc32c(stored) == self.crc
    }
}

/// An encoded record. It must be durable before the next is encoded; a failed write may be repeated.
#[derive(Debug, Default)]
pub struct Record {
    /// Offset in the file.
    pub offset: usize,
    /// The bytes to write, a whole number of pages.
    pub bytes: Vec<u8>,
    /// The positions of its blocks.
    pub locations: Vec<Location>,
}

/// A record that may not be overwritten yet.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LiveRecord {
    /// Start of the record, counting all laps of the ring.
    pub position: u64,
    /// The record is needed until the block with this index is checkpointed.
    pub needed_through: u64,
}

/// The state of a write-ahead log between two records.
#[derive(Clone, Debug)]
pub struct Ring {
    pub(crate) salt: u64,
    /// Size of the file without its first page.
    pub(crate) capacity: u64,
    /// Oldest first. The newest record always stays, because it holds the hard state.
    pub(crate) live: VecDeque<LiveRecord>,
    /// End of the newest record, counting all laps.
    pub(crate) end: u64,
    pub(crate) sequence: u64,
    pub(crate) last_index: u64,
    pub(crate) checkpointed: u64,
}

impl Ring {
    /// Creates a log that continues after block `last_index`. Returns the ring and the first bytes of its file, which
    /// the caller pads with zeros to `size_bytes`. That size must be a multiple of [`PAGE_BYTES`] from
    /// [`SIZE_BYTES_MIN`] to below 4 GiB. `salt` must be random and secret.
    pub fn create(size_bytes: usize, salt: u64, state: HardState, last_index: u64) -> (Self, Vec<u8>) {
        assert!(size_bytes >= SIZE_BYTES_MIN && size_bytes.is_multiple_of(PAGE_BYTES));
        assert!(u32::try_from(size_bytes).is_ok());
        let capacity = (size_bytes - PAGE_BYTES) as u64;
        let live = VecDeque::with_capacity(size_bytes / PAGE_BYTES);
        let mut ring = Self { salt, capacity, live, end: 0, sequence: 0, last_index, checkpointed: last_index };
        let mut record = Record::default();
        ring.encode(state, last_index + 1, [].into_iter(), &mut record);
        (ring, [file_header(size_bytes, salt), record.bytes].concat())
    }

    /// Returns the maximum size of one record's blocks, each with its prefix. A record takes at most an eighth of the
    /// ring, so that it fits into any free quarter, even one that the end of the file splits.
    pub fn body_bytes_max(&self) -> usize {
        self.capacity as usize / 8 / PAGE_BYTES * PAGE_BYTES - HEADER_BYTES
    }

    /// Returns the percentage of the ring that may not be overwritten.
    pub fn used_percent(&self) -> u64 {
        100 * (self.end - self.start()) / self.capacity
    }

    /// Returns the position of the newest record in the file.
    pub fn newest_record(&self) -> Range<usize> {
        let position = self.live.back().map_or(self.end, |record| record.position);
        let offset = PAGE_BYTES + (position % self.capacity) as usize;
        offset..offset + (self.end - position) as usize
    }

    /// Frees the records whose blocks are all durable in segments. The newest record must be durable.
    pub fn checkpointed(&mut self, index: u64) {
        self.checkpointed = self.checkpointed.max(index);
        while self.live.len() > 1 && self.live[0].needed_through <= self.checkpointed {
            self.live.pop_front();
        }
    }

    /// Encodes a record with as many of `blocks` as it can hold; the first has `first_index`. Returns false if there is
    /// no space until the next checkpoint, or if the first block is too large for any record.
    pub fn append<'a>(
        &mut self,
        state: HardState,
        first_index: u64,
        blocks: impl Iterator<Item = &'a [u8]> + Clone,
        record: &mut Record,
    ) -> bool {
        let (count, body_bytes) = self.fitting(blocks.clone());
        let size_bytes = padded_bytes(body_bytes) as u64;
        let leaves_reserve = self.next_position(size_bytes) + size_bytes - self.start() <= self.capacity / 4 * 3;
        let fits = leaves_reserve && (count > 0 || blocks.clone().next().is_none());
        if fits {
            self.encode(state, first_index, blocks.take(count), record);
        }
        fits
    }

    /// Like [`Ring::append`] for the blocks after the checkpoint, but may use the reserved last quarter of the ring.
    /// This frees all older records. A member needs it when an uncommitted block, which no checkpoint can free, pins
    /// the oldest record of a full ring. Returns false unless the record holds all blocks through `needed_through`.
    pub fn rewrite<'a>(
        &mut self,
        state: HardState,
        blocks: impl Iterator<Item = &'a [u8]> + Clone,
        needed_through: u64,
        record: &mut Record,
    ) -> bool {
        let (count, body_bytes) = self.fitting(blocks.clone());
        let size_bytes = padded_bytes(body_bytes) as u64;
        let is_free = self.next_position(size_bytes) + size_bytes - self.start() <= self.capacity;
        let fits = is_free && self.checkpointed + count as u64 >= needed_through;
        if fits {
            self.encode(state, self.checkpointed + 1, blocks.take(count), record);
        }
        fits
    }

    /// Returns the number of blocks that fit into one record, and their size with prefixes.
    fn fitting<'a>(&self, blocks: impl Iterator<Item = &'a [u8]>) -> (usize, usize) {
        let totals = blocks.scan(0, |total, block| {
            *total += PREFIX_BYTES + block.len();
            Some(*total)
        });
        totals.take_while(|total| *total <= self.body_bytes_max()).fold((0, 0), |(count, _), total| (count + 1, total))
    }

    fn start(&self) -> u64 {
        self.live.front().map_or(self.end, |record| record.position)
    }

    /// Returns the position of a record of this size. A record that would cross the end of the file starts a new lap.
    fn next_position(&self, size_bytes: u64) -> u64 {
        let wraps = self.end % self.capacity + size_bytes > self.capacity;
        if wraps { self.end.next_multiple_of(self.capacity) } else { self.end }
    }

    fn encode<'a>(
        &mut self,
        state: HardState,
        first_index: u64,
        blocks: impl Iterator<Item = &'a [u8]>,
        record: &mut Record,
    ) {
        assert!(self.checkpointed < first_index && first_index <= self.last_index.max(self.checkpointed) + 1);
        let Record { offset, bytes, locations } = record;
        bytes.clear();
        bytes.resize(HEADER_BYTES, 0);
        locations.clear();
        for (index, block) in (first_index..).zip(blocks) {
            bytes.extend((block.len() as u32).to_le_bytes());
            locations.push(Location::of(index, bytes.len(), block));
            bytes.extend_from_slice(block);
        }
        let (count, body) = (locations.len() as u32, &bytes[HEADER_BYTES..]);
        let (body_bytes, body_crc) = (body.len() as u32, crc32c::crc32c(body));
        let state = HardState { commit: state.commit.min(first_index + u64::from(count) - 1), ..state };
        self.sequence += 1;
        let header = RecordHeader { sequence: self.sequence, state, first_index, count, body_bytes, body_crc };
        header.write(self.salt, bytes);
        let (unpadded_bytes, copy_offset) = (bytes.len(), header.padded_bytes() - HEADER_BYTES);
        bytes.resize(header.padded_bytes(), 0);
        if unpadded_bytes <= copy_offset {
            bytes.copy_within(..HEADER_BYTES, copy_offset); // in case the first sector is lost
        }

        let position = self.next_position(bytes.len() as u64);
        *offset = PAGE_BYTES + (position % self.capacity) as usize;
        locations.iter_mut().for_each(|location| location.offset += *offset as u32);
        if first_index <= self.last_index {
            self.live.iter_mut().for_each(|older| older.needed_through = older.needed_through.min(first_index - 1));
        }
        (self.end, self.last_index) = (position + bytes.len() as u64, header.last_index());
        self.live.push_back(LiveRecord { position, needed_through: if count == 0 { 0 } else { self.last_index } });
    }
}
