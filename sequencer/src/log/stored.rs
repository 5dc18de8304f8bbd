//! The form in which a block is stored and replicated: its header, followed by its frames, packed if that saves space.

use super::block::{BlockError, header_fields};
use super::packing::{pack, unpack};
use crate::limits::{BLOCK_BODY_BYTES_MAX, BLOCK_HEADER_BYTES};

/// Blocks up to this size are stored unpacked, because packing would not shorten the write.
pub const UNPACKED_BYTES_MAX: usize = 4096;

/// Converts between a block and its stored form. The buffer grows to the largest block and is kept.
#[derive(Default)]
pub struct BlockCodec {
    buffer: Vec<u8>,
}

impl BlockCodec {
    /// Returns the stored form of a sealed block.
    pub fn pack<'a>(&'a mut self, block: &'a [u8]) -> &'a [u8] {
        if block.len() <= UNPACKED_BYTES_MAX {
            return block;
        }
        // The limit is one byte less than the block, because `unpack` recognises the packed form by its shorter length.
        match pack(&block[BLOCK_HEADER_BYTES..], self.body_after(block, block.len() - 1)) {
            Some(length) => &self.buffer[..BLOCK_HEADER_BYTES + length],
            None => block,
        }
    }

    /// Returns the block for a stored form. Its checksum is not verified.
    pub fn unpack<'a>(&'a mut self, stored: &'a [u8]) -> Result<&'a [u8], BlockError> {
        let packed = stored.get(BLOCK_HEADER_BYTES..).ok_or(BlockError::NotABlock)?;
        let body_bytes = header_fields(stored).body_length() as usize;
        if packed.len() >= body_bytes {
            return Ok(stored);
        }
        let length = BLOCK_HEADER_BYTES + body_bytes;
        let is_valid =
            body_bytes <= BLOCK_BODY_BYTES_MAX && unpack(packed, self.body_after(stored, length)) == Some(packed.len());
        if is_valid { Ok(&self.buffer[..length]) } else { Err(BlockError::Length) }
    }

    /// Copies a block's header to the buffer, and returns the space after it up to `end`.
    fn body_after(&mut self, block: &[u8], end: usize) -> &mut [u8] {
        if self.buffer.len() < end {
            self.buffer.resize(end, 0);
        }
        self.buffer[..BLOCK_HEADER_BYTES].copy_from_slice(&block[..BLOCK_HEADER_BYTES]);
        &mut self.buffer[BLOCK_HEADER_BYTES..end]
    }
}
