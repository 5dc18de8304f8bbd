//! Incremental packing of a block for the journal. The agent packs the open block while it waits for the disk and the
//! frames are in its cache; the journal thread packs the remainder. So packing is seldom on the commit's critical path.

use sequencer::limits::{BLOCK_BODY_BYTES_MAX, BLOCK_HEADER_BYTES};
use sequencer::log::packing::Packer;

/// Bytes that the agent packs per step. A step can delay a command by about two microseconds.
const STEP_BYTES: usize = 16 * 1024;

/// A partly or fully packed block.
pub struct PackedBlock {
    /// The block's index in the log.
    pub index: u64,
    packer: Packer,
    /// False once the packed frames have overflowed the buffer.
    fits: bool,
    bytes: Box<[u8]>,
}

impl Default for PackedBlock {
    fn default() -> Self {
        let bytes = vec![0; BLOCK_HEADER_BYTES + BLOCK_BODY_BYTES_MAX].into_boxed_slice();
        Self { index: 0, packer: Packer::default(), fits: true, bytes }
    }
}

impl PackedBlock {
    /// Packs one more step of a block that may still grow. Returns false if less than a step is left.
    #[inline]
    pub fn step(&mut self, index: u64, block: &[u8]) -> bool {
        let consumed_bytes = if index == self.index { self.packer.consumed_bytes() } else { 0 };
        block.len() >= BLOCK_HEADER_BYTES + consumed_bytes + STEP_BYTES && self.pack(index, block, STEP_BYTES).is_some()
    }

    /// Packs the rest of a sealed block and returns it with its header, or `block` itself if packing does not shrink
    /// it.
    pub fn finish<'a>(&'a mut self, index: u64, block: &'a [u8]) -> &'a [u8] {
        let Some(length) = self.pack(index, block, usize::MAX).filter(|length| *length < block.len()) else {
            return block;
        };
        self.bytes[..BLOCK_HEADER_BYTES].copy_from_slice(&block[..BLOCK_HEADER_BYTES]);
        &self.bytes[..length]
    }

    fn pack(&mut self, index: u64, block: &[u8], step_bytes: usize) -> Option<usize> {
        if index != self.index {
            (self.index, self.fits) = (index, true);
            self.packer.clear();
        }
        let (frames, packed) = (&block[BLOCK_HEADER_BYTES..], &mut self.bytes[BLOCK_HEADER_BYTES..]);
        let length = if self.fits { self.packer.pack_more(frames, step_bytes, packed) } else { None };
        self.fits = length.is_some();
        Some(BLOCK_HEADER_BYTES + length?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use engine::hash::chain;
    use sequencer::log::block::{Block, Stamp};
    use sequencer::log::packing::pack;

    /// Fills a block with commands while `packed` takes steps. Returns the block and the number of steps.
    fn filled(packed: &mut PackedBlock, index: u64, command: impl Fn(u64) -> Vec<u8>) -> (Block, usize) {
        let (mut block, mut steps) = (Block::default(), 0);
        block.clear();
        for seq in 1.. {
            if block.remaining() < 10_000 {
                break;
            }
            block.append(Stamp { seq, time_ns: 7, epoch: 1 }, &command(seq));
            steps += usize::from(packed.step(index, block.bytes()));
        }
        block.seal(index, 1, &[0; 32]);
        (block, steps)
    }

    #[test]
    fn incremental_packing_equals_packing_at_once_even_after_an_incompressible_block() {
        let mut packed = PackedBlock::default();
        let (noise, _) = filled(&mut packed, 1, |seq| {
            (0..1_000).flat_map(|word| chain(chain(1, seq), word).to_le_bytes()).collect()
        });
        assert!(!packed.fits);
        assert_eq!(packed.finish(1, noise.bytes()), noise.bytes());

        let (block, steps) = filled(&mut packed, 2, |seq| [&seq.to_le_bytes(), &[3; 99][seq as usize % 60..]].concat());
        let (block, mut at_once) = (block.bytes(), block.bytes().to_vec());
        let length = pack(&block[BLOCK_HEADER_BYTES..], &mut at_once[BLOCK_HEADER_BYTES..]).expect("it shrinks");
        assert!(steps > 50);
        assert_eq!(packed.finish(2, block), &at_once[..BLOCK_HEADER_BYTES + length]);
    }
}
