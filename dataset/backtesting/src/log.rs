//! The log of a backtest, in two forms with the same frames. The program reads the node's own blocks, none of which
//! spans two instants. The resulting journal has large blocks, which are far cheaper to store and to query.

use crate::chunk::Chunk;
use crate::feed::Feed;
use dataset::log_writer::{FRAME_BYTES_MAX, LogWriter};
use sequencer::limits::BLOCK_HEADER_BYTES;
use sequencer::log::block::{Stamp, split};
use sequencer::log::frame::{SequencedFrame, aligned};
use sequencer::node::Journal;
use sequencer::sequencer::{FrameSink, Sequencer};
use std::collections::VecDeque;
use std::io::{self, Read, Seek, SeekFrom, Write};

/// Size from which the newest blocks move to the spool.
const CHUNK_BYTES: usize = 256 << 10;

/// Storage for old blocks, which a reader that starts late needs.
pub trait Spool: Read + Write + Seek {}

impl<T: Read + Write + Seek> Spool for T {}

pub struct Log {
    pub result: LogWriter,
    pub feed: Feed,
    /// The times of the newest blocks, which the program cannot see yet.
    pub unpublished: VecDeque<i64>,
    /// The failure of a write to the spool, until the caller takes it.
    pub error: Option<io::Error>,
    /// The number of blocks that the node has executed. The others are in `newest`.
    executed: usize,
    newest: Chunk,
    /// The spooled chunk that was used last.
    cached: Chunk,
    spool: Box<dyn Spool>,
    /// The first index, the offset and the length of each spooled chunk.
    spooled: Vec<(usize, u64, usize)>,
}

impl Log {
    pub fn new(result: LogWriter, spool: Box<dyn Spool>) -> Self {
        let (feed, unpublished, error, executed, newest, cached, spooled) = Default::default();
        Self { result, feed, unpublished, error, executed, newest, cached, spool, spooled }
    }

    pub fn count(&self) -> usize {
        self.newest.end()
    }

    /// Has the node execute the blocks that it has written. That one execution serves the result and the feed too.
    pub fn execute(&mut self, sequencer: &mut Sequencer, egress: &mut impl FrameSink) {
        while let Some(block) = self.newest.get(self.executed) {
            // `SealedBlock::read` would compute the checksum and the hash a second time.
            let mut frames = &block[BLOCK_HEADER_BYTES..];
            while !frames.is_empty() {
                let frame = SequencedFrame::read(frames).expect("the node has written the frame");
                self.result.reserve(frame.length + FRAME_BYTES_MAX, sequencer.replica());
                sequencer.execute(1, egress).expect("the node has stamped the frame");
                let replica = sequencer.replica();
                assert_eq!(replica.position().seq, frame.seq, "the node executes no frame by itself");
                let stamp = Stamp { seq: frame.seq, time_ns: frame.time_ns, epoch: frame.epoch };
                self.result.append(|block| block.append(stamp, frame.command.bytes), |_| replica.events());
                self.feed.on_frame(&frame, replica);
                frames = &frames[aligned(frame.length)..];
            }
            self.feed.on_block_end(sequencer.replica());
            self.unpublished.push_back(sequencer.replica().position().time_ns);
            self.executed += 1;
        }
        if self.newest.bytes().len() >= CHUNK_BYTES && self.error.is_none() {
            self.error = self.spill().err();
        }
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
        self.cached.restart(first);
        split(&bytes).for_each(|block| self.cached.push(block));
        Ok(())
    }

    fn spill(&mut self) -> io::Result<()> {
        let offset = self.spool.seek(SeekFrom::End(0))?;
        self.spool.write_all(self.newest.bytes())?;
        self.spooled.push((self.newest.first, offset, self.newest.bytes().len()));
        std::mem::swap(&mut self.cached, &mut self.newest);
        self.newest.restart(self.cached.end());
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
        self.newest.push(bytes);
    }

    fn is_stopped(&self) -> bool {
        false
    }
}
