//! Reads a damaged segment from the positions at which a [`scan`](crate::scan) has found its blocks.

use crate::scan::{FoundBlock, NeighbourHashes, scan_segment};
use crate::segment::RunBuffer;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;

/// A segment's file, and the blocks that a scan has selected.
pub struct ScannedSegment {
    file: File,
    /// The index of each block, and its position in the file.
    blocks: Vec<(u64, Range<usize>)>,
}

impl ScannedSegment {
    /// Scans the file for the blocks with these indexes.
    pub fn new(file: File, page_bytes: usize, indexes: Range<u64>, links: NeighbourHashes) -> io::Result<Self> {
        let found = scan_segment(&file, page_bytes, indexes, links)?;
        Ok(Self { file, blocks: found.into_iter().map(|FoundBlock { index, span, .. }| (index, span)).collect() })
    }

    /// Iterates over the ranges of consecutive indexes that were found.
    pub fn ranges(&self) -> impl Iterator<Item = Range<u64>> {
        self.blocks.chunk_by(|block, next| block.0 + 1 == next.0).map(|run| run[0].0..run[0].0 + run.len() as u64)
    }

    /// Reads the blocks with these indexes, until one is missing or the run is full.
    pub fn run(&self, indexes: Range<u64>, bytes_max: usize) -> io::Result<RunBuffer> {
        let (mut run, first) = (RunBuffer::default(), self.blocks.partition_point(|block| block.0 < indexes.start));
        for ((_, span), _) in self.blocks[first..].iter().zip(indexes).take_while(|(block, index)| block.0 == *index) {
            let mut stored = vec![0; span.len()];
            self.file.read_exact_at(&mut stored, span.start as u64)?;
            if !run.push(stored, bytes_max) {
                break;
            }
        }
        Ok(run)
    }
}
