//! A log as it would have been without one command.
//!
//! That command is skipped, so all seqs are unchanged. Order and trade ids shift, so later commands that carry such an
//! id are rewritten to name the same order or trade as before. Both histories are executed to map the ids.
//!
//! A skipped transfer would leave a gap in its source's numbers. So one of its fields is set to 0 instead, for which
//! the engine refuses it and consumes its number.

use engine::event::{Event, Fill, RejectReason};
use messages::{
    ReadBuf, WriteBuf, block_header_codec, bust_trade_codec, cancel_order_extended_codec, command_codec,
    replace_order_extended_codec,
};
use sequencer::limits::BLOCK_HEADER_BYTES;
use sequencer::log::block::{BlockError, HeaderHash, SealedBlock};
use sequencer::log::frame::{CommandFrame, MESSAGE_HEADER_BYTES, SequencedFrame, aligned};
use sequencer::replica::Replica;
use std::ops::Range;

/// Placeholder id for an order or trade that the altered history lacks. No engine issues it.
const NEVER_ISSUED: u64 = i64::MAX as u64;
/// Position of `orderId` or `tradeId` in the three commands that have one: it is their first field.
const ID: Range<usize> = MESSAGE_HEADER_BYTES..MESSAGE_HEADER_BYTES + size_of::<u64>();

/// Maps original ids to altered ones. Both count up, so it stores only where their difference changes.
#[derive(Default)]
struct IdMap {
    /// The first original id of each range, and what to add to it; `None` if the altered history lacks the range.
    shifts: Vec<(u64, Option<u64>)>,
}

impl IdMap {
    fn insert(&mut self, original: u64, altered: Option<u64>) {
        let shift = altered.map(|altered| altered.wrapping_sub(original));
        if self.shifts.last().map_or(Some(0), |last| last.1) != shift {
            self.shifts.push((original, shift));
        }
    }

    /// Returns the altered id. `last` has the last id that each history has issued.
    fn get(&self, id: u64, [last_original, last_altered]: [u64; 2]) -> u64 {
        if id > last_original {
            return if id > last_altered { id } else { NEVER_ISSUED };
        }
        let earlier = &self.shifts[..self.shifts.partition_point(|(first, _)| *first <= id)];
        earlier.last().map_or(Some(0), |last| last.1).map_or(NEVER_ISSUED, |shift| id.wrapping_add(shift))
    }
}

/// The seq of an omitted transfer, and the bytes of its body to set to 0.
pub type Refusal = (u64, Range<usize>);

/// Rewrites the blocks of a log for a replica that skips a command.
pub struct Omission {
    original: Box<Replica>,
    altered: Box<Replica>,
    refusal: Option<Refusal>,
    orders: IdMap,
    trades: IdMap,
    /// The hash of the last block, once any has been changed.
    new_hash: Option<HeaderHash>,
}

impl Omission {
    /// Takes two replicas at the same block, of which `altered` will skip a command unless there is a `refusal`.
    pub fn new(original: Box<Replica>, altered: Box<Replica>, refusal: Option<Refusal>) -> Self {
        Self { original, altered, refusal, orders: IdMap::default(), trades: IdMap::default(), new_hash: None }
    }

    /// Returns the replica of the original history.
    pub fn original(&self) -> &Replica {
        &self.original
    }

    /// Rewrites the next block in place, and returns its hash. Blocks before the replicas' position stay as they are.
    pub fn rewrite(&mut self, block: &mut [u8]) -> Result<HeaderHash, BlockError> {
        let SealedBlock { index, hash, previous, .. } = SealedBlock::read(block)?;
        if index <= self.original.log_position().index {
            return Ok(hash);
        }
        let (mut offset, mut is_changed) = (BLOCK_HEADER_BYTES, self.new_hash.is_some());
        while offset < block.len() {
            let frame = read_frame(&block[offset..])?;
            self.original.apply(&frame)?;
            let (length, command_bytes) = (frame.length, frame.command.bytes.len());
            if let Some((field, value)) = self.changed_field(&frame) {
                let body_bytes = frame.command.body.len();
                set_field(&mut block[offset..offset + length][length - command_bytes..], body_bytes, field, value);
                is_changed = true;
            }
            self.altered.apply(&read_frame(&block[offset..])?)?;
            self.map_new_ids();
            offset += aligned(length);
        }
        if is_changed {
            reseal(block, &self.new_hash.unwrap_or(previous));
            self.new_hash = Some(SealedBlock::read(block)?.hash);
        }
        Ok(self.new_hash.unwrap_or(hash))
    }

    /// Returns the field that differs in the altered history, and its value. The original replica must have just
    /// executed the command.
    fn changed_field(&self, frame: &SequencedFrame) -> Option<(Range<usize>, u64)> {
        // A skipped command must not change, because its override identifies it by its checksum.
        if matches!(self.original.events(), [Event::Rejected(event)] if event.reason == RejectReason::Skipped) {
            return None;
        }
        match &self.refusal {
            Some((seq, field)) if *seq == frame.seq => {
                frame.command.body.get(field.clone()).map(|_| (field.clone(), 0))
            }
            _ => self.changed_id(&frame.command).map(|id| (ID, id)),
        }
    }

    /// Returns the command's order or trade id in the altered history, or `None` if it is unchanged.
    fn changed_id(&self, command: &CommandFrame) -> Option<u64> {
        let engines = [self.original.engine(), self.altered.engine()];
        let (map, last) = match command.template() {
            cancel_order_extended_codec::SBE_TEMPLATE_ID | replace_order_extended_codec::SBE_TEMPLATE_ID => {
                (&self.orders, engines.map(|engine| engine.last_order_id()))
            }
            bust_trade_codec::SBE_TEMPLATE_ID => (&self.trades, engines.map(|engine| engine.last_trade_id())),
            _ => return None,
        };
        let id = ReadBuf::new(command.body.get(ID)?).get_u64_at(0);
        Some(map.get(id, last)).filter(|new| *new != id)
    }

    /// Pairs the orders and trades that the last command has created in the two histories.
    fn map_new_ids(&mut self) {
        let (original, altered) = (self.original.events(), self.altered.events());
        if let Some(id) = original.iter().find_map(accepted_id) {
            self.orders.insert(id, altered.iter().find_map(accepted_id));
        }
        let last = [self.original.engine().last_order_id(), self.altered.engine().last_order_id()];
        let mut unpaired = altered;
        for fill in original.iter().filter_map(as_fill) {
            let parties = [fill.taker, fill.maker].map(|party| self.orders.get(party.order_id, last));
            let has_parties = |other: &Fill| [other.taker.order_id, other.maker.order_id] == parties;
            let found = unpaired.iter().position(|event| as_fill(event).is_some_and(has_parties));
            self.trades.insert(fill.trade_id, found.and_then(|at| as_fill(&unpaired[at])).map(|other| other.trade_id));
            unpaired = &unpaired[found.map_or(0, |at| at + 1)..];
        }
    }
}

fn read_frame(bytes: &[u8]) -> Result<SequencedFrame<'_>, BlockError> {
    SequencedFrame::read(bytes).map_err(|_| BlockError::Frame)
}

fn accepted_id(event: &Event) -> Option<u64> {
    match event {
        Event::Accepted(order) => Some(order.order_id),
        Event::AcceptedExtended(order) => Some(order.order_id),
        _ => None,
    }
}

fn as_fill(event: &Event) -> Option<&Fill> {
    if let Event::Filled(fill) = event { Some(fill) } else { None }
}

/// Replaces a field of at least 8 bytes in a command frame that ends with a body of `body_bytes`.
fn set_field(command: &mut [u8], body_bytes: usize, field: Range<usize>, value: u64) {
    let (header, body) = command.split_at_mut(command.len() - body_bytes);
    body[field.clone()].fill(0);
    body[field][..size_of::<u64>()].copy_from_slice(&value.to_le_bytes());
    let mut header = command_codec::CommandEncoder::default().wrap(WriteBuf::new(header), MESSAGE_HEADER_BYTES);
    header.crc(crc32c::crc32c(body));
}

/// Chains a block to a new predecessor, and renews its checksum.
fn reseal(block: &mut [u8], previous: &HeaderHash) {
    let (header, frames) = block.split_at_mut(BLOCK_HEADER_BYTES);
    let (fields, crc) = header.split_at_mut(BLOCK_HEADER_BYTES - size_of::<u32>());
    let encoder = block_header_codec::BlockHeaderEncoder::default();
    encoder.wrap(WriteBuf::new(fields), MESSAGE_HEADER_BYTES).previous_hash(previous);
    crc.copy_from_slice(&crc32c::crc32c_append(crc32c::crc32c(fields), frames).to_le_bytes());
}
