//! `wal-index`: the index of the last published block, followed by a ring of slots with the blocks' locations.
//!
//! It is never flushed, so after a power cut any part of it may be stale. A slot carries its block's checksum, which
//! reveals a location that has been overwritten since.

use journal::record::PAGE_BYTES;
use journal::ring::{Location, PUBLISHED_BLOCKS_MAX};
use std::fs::File;
use std::io;
use std::ops::RangeInclusive;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::{Duration, Instant};

const NAME: &str = "wal-index";
const HEADER_BYTES: u64 = 16;
const SLOT_BYTES: usize = 16;
/// Maximum slots per system call.
const BATCH_SLOTS: usize = 256;
/// Maximum number of attempts to read the header; a read that overlaps a write of it is torn.
const HEADER_READS_MAX: usize = 4;
const HEADER_TIMEOUT: Duration = Duration::from_secs(1);

pub struct IndexFile(File);

impl IndexFile {
    pub fn open(folder: &Path, is_writable: bool) -> io::Result<Self> {
        File::options().read(true).write(is_writable).open(folder.join(NAME)).map(Self)
    }

    /// Publishes consecutive blocks: first their slots, then the header that refers to them.
    pub fn publish(&self, locations: &[Location]) -> io::Result<()> {
        let mut rest = locations;
        while let Some(first) = rest.first() {
            let (batch, after) = rest.split_at(batch_slots(first.index).min(rest.len()));
            let mut slots = [[0; SLOT_BYTES]; BATCH_SLOTS];
            for (slot, block) in slots.iter_mut().zip(batch) {
                let fields = [block.index as u32, block.offset, block.length, block.crc];
                slot.copy_from_slice(fields.map(u32::to_le_bytes).as_flattened());
            }
            self.0.write_all_at(slots[..batch.len()].as_flattened(), slot_offset(first.index))?;
            rest = after;
        }
        locations.last().map_or(Ok(()), |last| self.set_last(last.index))
    }

    pub fn set_last(&self, index: u64) -> io::Result<()> {
        self.0.write_all_at([index, !index].map(u64::to_le_bytes).as_flattened(), 0)
    }

    /// Returns the index of the last published block, or `None` if the header is invalid.
    pub fn last(&self) -> io::Result<Option<u64>> {
        for _ in 0..HEADER_READS_MAX {
            let mut header = [[0; 8]; 2];
            self.0.read_at(header.as_flattened_mut(), 0)?;
            let [index, complement] = header.map(u64::from_le_bytes);
            if index == !complement {
                return Ok(Some(index));
            }
        }
        Ok(None)
    }

    /// Like [`IndexFile::last`], but retries for a while, in case the writer was descheduled while writing the header.
    pub fn await_last(&self) -> io::Result<Option<u64>> {
        let deadline = Instant::now() + HEADER_TIMEOUT;
        loop {
            match self.last()? {
                None if Instant::now() < deadline => std::thread::sleep(HEADER_TIMEOUT / 1_000),
                last => return Ok(last),
            }
        }
    }

    /// Returns the last block after `checkpointed` that has a slot, or 0. Only published blocks have slots, so the
    /// result can stand in for an invalid header.
    pub fn last_in_slots(&self, checkpointed: u64) -> io::Result<u64> {
        let mut slots = vec![[[0; 4]; 4]; PUBLISHED_BLOCKS_MAX as usize];
        self.0.read_at(slots.as_flattened_mut().as_flattened_mut(), HEADER_BYTES)?;
        let has_slot = |&index: &u64| {
            let location = read_slot(index, slots[(index % PUBLISHED_BLOCKS_MAX) as usize]);
            location.is_some_and(|location| location.offset as usize > PAGE_BYTES)
        };
        Ok((checkpointed + 1..=checkpointed + PUBLISHED_BLOCKS_MAX).rfind(has_slot).unwrap_or(0))
    }

    /// Returns the locations of a prefix of `indexes`, which must be published. Empty if the first has no slot.
    pub fn locations(&self, indexes: RangeInclusive<u64>) -> io::Result<Vec<Location>> {
        let first = *indexes.start();
        let count = indexes.clone().take(batch_slots(first)).count();
        let mut slots = vec![[[0; 4]; 4]; count];
        self.0.read_at(slots.as_flattened_mut().as_flattened_mut(), slot_offset(first))?;
        Ok(indexes.zip(slots).map_while(|(index, slot)| read_slot(index, slot)).collect())
    }
}

/// Decodes a slot, unless it is empty or belongs to another block.
fn read_slot(index: u64, slot: [[u8; 4]; 4]) -> Option<Location> {
    let [low_bits, offset, length, crc] = slot.map(u32::from_le_bytes);
    (low_bits == index as u32 && length > 0).then_some(Location { index, offset, length, crc })
}

fn slot_offset(index: u64) -> u64 {
    HEADER_BYTES + index % PUBLISHED_BLOCKS_MAX * SLOT_BYTES as u64
}

/// Returns the number of slots that one system call covers, starting at this block's.
fn batch_slots(index: u64) -> usize {
    BATCH_SLOTS.min((PUBLISHED_BLOCKS_MAX - index % PUBLISHED_BLOCKS_MAX) as usize)
}
