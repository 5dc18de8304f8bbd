//! The log of a backtest, in two forms with the same frames. The program reads the node's own blocks, none of which
//! spans two instants. The resulting journal has large blocks, which are far cheaper to store and to query.

use dataset::import::log_builder::LogBuilder;
use sequencer::limits::BLOCK_HEADER_BYTES;
use sequencer::log::block::split;
use sequencer::log::frame::{SequencedFrame, aligned};
use sequencer::node::Journal;
use std::collections::VecDeque;
use std::io::{self, Read, Seek, SeekFrom, Write};

/// Size from which the newest blocks move to the spool.
const CHUNK_BYTES: usize = 256 << 10;

/// Storage for old blocks, which a reader that starts late needs.
pub trait Spool: Read + Write + Seek {}

impl<T: Read + Write + Seek> Spool for T {}

/// Consecutive blocks.
#[derive(Default)]
struct Chunk {
    first: usize,
    bytes: Vec<u8>,
    ends: Vec<usize>,
}

impl Chunk {
    fn push(&mut self, block: &[u8]) {
        self.bytes.extend_from_slice(block);
        self.ends.push(self.bytes.len());
    }

    fn get(&self, index: usize) -> Option<&[u8]> {
        let position = index.checked_sub(self.first)?;
        let end = *self.ends.get(position)?;
        Some(&self.bytes[position.checked_sub(1).map_or(0, |previous| self.ends[previous])..end])
    }
}

pub struct Log {
    pub result: LogBuilder,
    /// The times of the newest blocks, which the program cannot see yet.
    pub unpublished: VecDeque<i64>,
    /// The failure of a write to the spool, until the caller takes it.
    pub error: Option<io::Error>,
    newest: Chunk,
    /// The spooled chunk that was used last.
    cached: Chunk,
    spool: Box<dyn Spool>,
    /// The first index, the offset and the length of each spooled chunk.
    spooled: Vec<(usize, u64, usize)>,
}

impl Log {
    pub fn new(result: LogBuilder, spool: Box<dyn Spool>) -> Self {
        let (unpublished, error, newest, cached, spooled) = Default::default();
        Self { result, unpublished, error, newest, cached, spool, spooled }
    }

    pub fn count(&self) -> usize {
        self.newest.first + self.newest.ends.len()
    }

    /// Returns one of the node's blocks, counted from 0.
    pub fn block(&mut self, index: usize) -> &[u8] {
        if index < self.newest.first && self.cached.get(index).is_none() {
            self.load(index).expect("the backtest's temporary file is readable");
        }
        self.newest.get(index).or(self.cached.get(index)).expect("the block exists")
    }

    fn load(&mut self, index: usize) -> io::Result<()> {
        let (first, offset, length) = self.spooled[self.spooled.partition_point(|(first, ..)| *first <= index) - 1];
        let mut bytes = vec![0; length];
        self.spool.seek(SeekFrom::Start(offset))?;
        self.spool.read_exact(&mut bytes)?;
        self.cached = Chunk { first, ..Chunk::default() };
        split(&bytes).for_each(|block| self.cached.push(block));
        Ok(())
    }

    fn spill(&mut self) -> io::Result<()> {
        let offset = self.spool.seek(SeekFrom::End(0))?;
        self.spool.write_all(&self.newest.bytes)?;
        self.spooled.push((self.newest.first, offset, self.newest.bytes.len()));
        let next = Chunk { first: self.count(), ..Chunk::default() };
        self.cached = std::mem::replace(&mut self.newest, next);
        Ok(())
    }
}

impl Journal for Log {
    fn persisted(&mut self) -> u64 {
        self.count() as u64
    }

    fn is_free(&self) -> bool {
        true
    }

    fn write(&mut self, _: u64, bytes: &[u8]) {
        // `SealedBlock::read` would compute the checksum and the hash a second time.
        let mut frames = &bytes[BLOCK_HEADER_BYTES..];
        while !frames.is_empty() {
            let frame = SequencedFrame::read(frames).expect("the node has written the frame");
            self.result.append_frame(&frame);
            frames = &frames[aligned(frame.length)..];
        }
        self.unpublished.push_back(self.result.replica().position().time_ns);
        self.newest.push(bytes);
        if self.newest.bytes.len() >= CHUNK_BYTES && self.error.is_none() {
            self.error = self.spill().err();
        }
    }

    fn is_stopped(&self) -> bool {
        false
    }
}
