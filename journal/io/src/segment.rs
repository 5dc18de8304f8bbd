//! Reads a segment's blocks through its tree.

use crate::pages::Tree;
use sequencer::limits::BLOCK_HEADER_BYTES;
use sequencer::log::stored::BlockCodec;
use std::io;
use std::ops::{ControlFlow, Range};

/// Offset of `bodyLength` in a block's header.
const BODY_LENGTH_OFFSET: usize = 76;

/// Passes consecutive stored blocks from the start of `indexes` to `on_block`, until it returns false. The segment
/// begins with block `first_index`. Damage after the first block only ends the walk, so that the next call reports it.
pub fn stored_blocks(
    tree: &Tree<'_>,
    first_index: u64,
    indexes: Range<u64>,
    mut on_block: impl FnMut(Vec<u8>) -> bool,
) -> io::Result<()> {
    let mut next = indexes.start;
    let result = tree.walk(&first_index.to_be_bytes(), &next.to_be_bytes(), &mut |key, value| {
        if next >= indexes.end || key != next.to_be_bytes() {
            return Ok(ControlFlow::Break(()));
        }
        let wants_more = on_block(tree.copy(value)?);
        next += 1;
        Ok(if wants_more { ControlFlow::Continue(()) } else { ControlFlow::Break(()) })
    });
    if next > indexes.start || indexes.is_empty() {
        return Ok(());
    }
    result?;
    match next.checked_sub(first_index) {
        Some(slot) if slot < tree.entries => Err(io::Error::other(format!("none of them leads to block {next}"))),
        _ => Ok(()),
    }
}

/// Consecutive blocks in one buffer. Their checksums are not verified.
#[derive(Default)]
pub struct RunBuffer {
    /// The blocks, unpacked and concatenated.
    pub bytes: Vec<u8>,
    /// True if `bytes` is instead one block in its stored form, because it is large or invalid.
    pub is_stored: bool,
    codec: BlockCodec,
}

impl RunBuffer {
    /// Adds a stored block if it is the first, or fits into `bytes_max`. Returns true if another may follow.
    pub fn push(&mut self, stored: Vec<u8>, bytes_max: usize) -> bool {
        let length = block_bytes(&stored).filter(|length| self.bytes.len() + length <= bytes_max);
        let block = length.and_then(|length| self.codec.unpack(&stored).ok().filter(|block| block.len() == length));
        if let Some(block) = block {
            self.bytes.extend_from_slice(block);
            return true;
        }
        if self.bytes.is_empty() {
            (self.bytes, self.is_stored) = (stored, true);
        }
        false
    }
}

/// Returns the unpacked length of the block that begins `bytes`, according to its header.
pub(crate) fn block_bytes(bytes: &[u8]) -> Option<usize> {
    let body_length = bytes.get(BODY_LENGTH_OFFSET..BLOCK_HEADER_BYTES)?.first_chunk()?;
    Some(BLOCK_HEADER_BYTES + u32::from_le_bytes(*body_length) as usize)
}
