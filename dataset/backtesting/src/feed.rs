//! The public packets of the newest blocks, built from the node's own events. A receiver that needs older ones, or a
//! snapshot, gets them from a replay of the log.

use crate::chunk::Chunk;
use marketdata::packet::Packet;
use marketdata::{Builder, Indication, Packetizer};
use sequencer::log::frame::SequencedFrame;
use sequencer::replica::Replica;
use std::ops::Range;

/// The id of a backtest's feed.
pub const FEED: u64 = 1;
/// The packets that are kept at least: those of about 5,000 commands.
const KEPT_BYTES: usize = 1 << 20;
/// The same for blocks, which need not have packets.
const KEPT_BLOCKS: usize = 1 << 16;

pub struct Feed {
    pub builder: Builder,
    packets: Packetizer,
    older: Chunk,
    newer: Chunk,
    /// True once an event has contradicted the public books. The replay then reports it.
    has_failed: bool,
}

impl Default for Feed {
    fn default() -> Self {
        let (builder, older, newer, has_failed) = Default::default();
        Self { builder, packets: Packetizer::new(FEED), older, newer, has_failed }
    }
}

impl Feed {
    /// Adds the messages of the frame that the replica has just executed.
    pub fn on_frame(&mut self, frame: &SequencedFrame, replica: &Replica) {
        if !self.has_failed {
            match self.builder.on_frame(frame.seq, frame.time_ns, replica.events()) {
                Ok(messages) => messages.iter().for_each(|(position, message)| self.packets.push(position, message)),
                Err(_) => self.has_failed = true,
            }
        }
    }

    /// Completes the packets of the block that the replica has just executed.
    pub fn on_block_end(&mut self, replica: &Replica) {
        if self.has_failed {
            return;
        }
        for (position, message) in self.builder.on_block_end(|id| Indication::of(replica.engine(), id)) {
            self.packets.push(position, message);
        }
        if self.newer.bytes().len() >= KEPT_BYTES || self.newer.end() - self.newer.first >= KEPT_BLOCKS {
            std::mem::swap(&mut self.older, &mut self.newer);
            self.newer.restart(self.older.end());
        }
        self.newer.push(self.packets.close().bytes());
        self.packets.clear();
    }

    /// Returns the packets of some blocks, unless they are no longer kept.
    pub fn packets(&self, blocks: Range<usize>) -> Option<impl Iterator<Item = &[u8]>> {
        let is_kept = self.older.first <= blocks.start && blocks.end <= self.newer.end();
        let records = is_kept.then_some(blocks)?.filter_map(|block| self.newer.get(block).or(self.older.get(block)));
        Some(records.flat_map(|bytes| Packet::split(bytes).map(|(it, _)| &bytes[it.offset..][..it.length])))
    }
}
