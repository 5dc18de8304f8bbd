//! The end of a log, which the next block must continue.

use super::block::{HeaderHash, SealedBlock, header_fields, header_hash, write_checksum};
use super::frame::MessageHeader;
use crate::limits::BLOCK_HEADER_BYTES;
use crate::replica::LogPosition;
use engine::message;
use messages::{block_header_codec, entry_type::EntryType};

/// The position of a log after a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogEnd {
    /// Index of the last block.
    pub index: u64,
    /// The seq of the next frame.
    pub next_seq: u64,
    /// Term of the last block.
    pub term: u64,
    /// Timestamp of the last frame.
    pub time_ns: i64,
    /// Hash of the last block's header.
    pub hash: HeaderHash,
}

impl LogEnd {
    /// The end of an empty log.
    pub const START: Self = Self { index: 0, next_seq: 1, term: 0, time_ns: 0, hash: [0; 32] };

    /// Returns the end after `block`, if its header continues this log. Only the header is read, so `block` may be
    /// packed.
    pub fn after(&self, block: &[u8]) -> Option<Self> {
        let (index, term) = index_and_term(block)?;
        let fields = header_fields(block);
        let follows = index == self.index + 1 && fields.previous_hash() == self.hash;
        (follows && fields.first_seq() == self.next_seq && term >= self.term).then(|| Self {
            index,
            next_seq: self.next_seq + u64::from(fields.count()),
            term,
            time_ns: fields.time(),
            hash: header_hash(block),
        })
    }

    /// Advances past the unpacked `block` if it is valid and the next in the chain. Returns false otherwise.
    pub fn advance(&mut self, block: &[u8]) -> bool {
        SealedBlock::read(block).ok().and_then(|_| self.after(block)).map(|end| *self = end).is_some()
    }

    /// Returns the empty block with which the leader of `term` continues this log.
    pub fn empty_block(&self, term: u64) -> [u8; BLOCK_HEADER_BYTES] {
        let mut block = [0; BLOCK_HEADER_BYTES];
        message!(block_header_codec::BlockHeaderEncoder, block, |header| {
            header.index(self.index + 1).term(term).first_seq(self.next_seq).time(self.time_ns);
            header.previous_hash(&self.hash).entry_type(EntryType::Empty)
        });
        write_checksum(&mut block);
        block
    }

    /// Returns the index and hash of the last block.
    pub fn position(&self) -> LogPosition {
        LogPosition { index: self.index, hash: self.hash }
    }
}

/// Returns the index and the term in a block's header, or `None` if `block` does not start with one.
pub fn index_and_term(block: &[u8]) -> Option<(u64, u64)> {
    let is_block = MessageHeader::read(block)?.template == block_header_codec::SBE_TEMPLATE_ID;
    let fields = (is_block && block.len() >= BLOCK_HEADER_BYTES).then(|| header_fields(block))?;
    Some((fields.index(), fields.term()))
}
