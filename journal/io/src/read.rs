//! Reads committed blocks from a write-ahead log: for readers, for checkpoints and for recovery.

use crate::files::{self, WalFiles};
use crate::index::IndexFile;
use crate::retained::RetainedBlocks;
use journal::rebuild::{Rebuilt, rebuild};
use journal::recovery::{Damage, Recovered, recover, salvage};
use journal::ring::Location;
use sequencer::log::end::LogEnd;
use sequencer::log::stored::BlockCodec;
use std::io;
use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::Arc;

/// The result of [`published_blocks`].
#[derive(Debug, Default)]
pub struct PublishedBlocks {
    /// Index of the last published block; `None` without a valid index file.
    pub last_index: Option<u64>,
    /// The blocks, unpacked and concatenated.
    pub blocks: Vec<u8>,
    /// True if the next block is unreadable: either it was overwritten after its move to a segment, or it is corrupt.
    pub is_overwritten: bool,
}

/// Reads the published blocks from the start of `indexes`: as many as fit into `bytes_max`, but at least one.
pub fn published_blocks(folder: &Path, indexes: RangeInclusive<u64>, bytes_max: usize) -> io::Result<PublishedBlocks> {
    let mut published = PublishedBlocks { last_index: last_published(folder)?, ..PublishedBlocks::default() };
    let indexes = *indexes.start()..=published.last_index.unwrap_or(0).min(*indexes.end());
    if indexes.is_empty() {
        return Ok(published);
    }
    let Some(files) = if_exists(WalFiles::open_as(folder, false))? else { return Ok(published) };
    let (mut stored, mut codec) = (Vec::new(), BlockCodec::default());
    for location in files.index.locations(indexes)? {
        let block = files.read_block(&location, &mut stored)?.then(|| codec.unpack(&stored).ok()).flatten();
        published.is_overwritten = block.is_none();
        let is_wanted =
            |block: &&[u8]| published.blocks.is_empty() || published.blocks.len() + block.len() <= bytes_max;
        let Some(block) = block.filter(is_wanted) else { break };
        published.blocks.extend_from_slice(block);
    }
    Ok(published)
}

/// Passes the published blocks after `end` to `on_block` in their stored form: as many as fit into `bytes_max`, but at
/// least one. Returns the index of the last published block. Only the checkpoint calls this, so no block can be
/// overwritten during the read. The file supplies those that are not `retained`.
pub fn checkpoint_batch(
    files: &WalFiles,
    retained: &RetainedBlocks,
    mut end: LogEnd,
    bytes_max: usize,
    mut on_block: impl FnMut(Arc<[u8]>),
) -> io::Result<u64> {
    let changed = |name| io::Error::other(format!("the file {name} has changed since it was written"));
    let last_index = files.index.await_last()?.ok_or_else(|| changed("wal-index"))?;
    let mut total_bytes = 0;
    while end.index < last_index {
        let locations = files.index.locations(end.index + 1..=last_index)?;
        if locations.is_empty() {
            return Err(changed("wal-index"));
        }
        for location in locations {
            if total_bytes > 0 && total_bytes + location.length as usize > bytes_max {
                return Ok(last_index);
            }
            let block = match retained.take(location.index).filter(|block| location.holds(block)) {
                Some(block) => block,
                None => files.read_shared_block(&location)?.ok_or_else(|| changed("wal"))?,
            };
            end = end.after(&block).ok_or_else(|| changed("wal"))?;
            total_bytes += block.len();
            on_block(block);
        }
    }
    Ok(last_index)
}

/// Reads a log that has no writer, and passes its committed blocks after `end` to `on_block` in their stored form. If
/// the log is damaged, it passes the blocks before the damage, and returns the damage.
pub fn committed_blocks(folder: &Path, mut end: LogEnd, mut on_block: impl FnMut(&[u8])) -> io::Result<Option<Damage>> {
    let published = published_after(folder, end.index)?;
    let Some(file) = if_exists(std::fs::read(folder.join(files::NAME)))? else {
        return Ok(published.lost_after(end.index));
    };
    let (locations, damage) = match recover(&file, end.index) {
        Ok(recovered) => published.committed(recovered, end.index),
        Err(damage) => (salvage(&file, end.index), Some(damage)),
    };
    for location in locations {
        let stored = &file[location.offset as usize..][..location.length as usize];
        let Some(next) = end.after(stored) else { return Ok(Some(Damage::Block(location.index))) };
        end = next;
        on_block(stored);
    }
    // Recovery walks backwards, so it names the last of several lost blocks.
    Ok(damage.map(|damage| if matches!(damage, Damage::Block(_)) { Damage::Block(end.index + 1) } else { damage }))
}

/// Reads a member's log, and passes all of its blocks that continue `end` to `on_block` in their stored form, including
/// uncommitted ones. Passes none if the log is damaged, and returns the damage.
pub fn logged_blocks(folder: &Path, mut end: LogEnd, mut on_block: impl FnMut(&[u8])) -> io::Result<Option<Damage>> {
    let file = std::fs::read(folder.join(files::NAME))?;
    let locations = match recover(&file, end.index) {
        Ok(recovered) => recovered.blocks,
        Err(damage) => return Ok(Some(damage)),
    };
    for location in locations {
        let stored = &file[location.offset as usize..][..location.length as usize];
        // A block that does not continue the segments was replaced while the member copied segments from a peer.
        let Some(next) = end.after(stored) else { break };
        end = next;
        on_block(stored);
    }
    Ok(None)
}

/// Reads a member's log, and returns its replacement if it needs one; see [`rebuild`].
pub fn rebuilt_log(folder: &Path, checkpointed: u64) -> io::Result<Result<Option<Rebuilt>, Damage>> {
    let published = published_after(folder, checkpointed)?.last_index;
    Ok(rebuild(&std::fs::read(folder.join(files::NAME))?, checkpointed, published))
}

/// The contents of an index file, as far as they have survived a crash.
#[derive(Default)]
struct IndexContents {
    last_index: u64,
    /// The locations of consecutive blocks, starting after the checkpoint.
    locations: Vec<Location>,
}

impl IndexContents {
    /// Returns the damage if a block after `index` was published.
    fn lost_after(&self, index: u64) -> Option<Damage> {
        (self.last_index > index).then_some(Damage::Block(index + 1))
    }

    /// Returns the blocks through the commit index or the last published one. If the newest record was corrupted after
    /// its blocks were published, the log lacks them or has the ones that they superseded.
    fn committed(&self, recovered: Recovered, checkpointed: u64) -> (Vec<Location>, Option<Damage>) {
        let Recovered { mut blocks, state, .. } = recovered;
        let matching = blocks.iter().zip(&self.locations).take_while(|(block, slot)| block.crc == slot.crc).count();
        let committed = matching.max(state.commit.saturating_sub(checkpointed) as usize);
        let intact = if committed < self.locations.len() { committed } else { blocks.len() };
        blocks.truncate(committed);
        (blocks, self.lost_after(checkpointed + intact as u64))
    }
}

fn published_after(folder: &Path, checkpointed: u64) -> io::Result<IndexContents> {
    let Some(index) = if_exists(IndexFile::open(folder, false))? else { return Ok(IndexContents::default()) };
    let last_index = index.last()?.map_or_else(|| index.last_in_slots(checkpointed), Ok)?;
    let mut locations = Vec::new();
    loop {
        let batch = index.locations(checkpointed + locations.len() as u64 + 1..=last_index)?;
        if batch.is_empty() {
            return Ok(IndexContents { last_index, locations });
        }
        locations.extend(batch);
    }
}

fn last_published(folder: &Path) -> io::Result<Option<u64>> {
    if_exists(IndexFile::open(folder, false))?.map_or(Ok(None), |index| index.last())
}

pub(crate) fn if_exists<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}
