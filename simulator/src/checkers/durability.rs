//! Checks the members' votes and acknowledgements against what each would recover from its disk after a crash.

use crate::environment::member_disk::DiskImage;
use crate::report::{Count, RunReport};
use journal::record::HardState;
use raft::eraftpb::{Message, MessageType};
use sequencer::limits::BLOCK_HEADER_BYTES;

/// A block's header. It holds the block's checksum and the previous header's hash, so it identifies the whole prefix.
type Header = [u8; BLOCK_HEADER_BYTES];

/// The log and the hard state that a disk holds.
#[derive(Clone, Default)]
struct DurableLog {
    state: HardState,
    checkpointed: u64,
    /// The header and the offset of each block after the checkpoint.
    blocks: Vec<(Header, u32)>,
}

impl DurableLog {
    fn get(&self, index: u64) -> Option<&(Header, u32)> {
        self.blocks.get(index.checked_sub(self.checkpointed + 1)? as usize)
    }

    fn last_index(&self) -> u64 {
        self.checkpointed + self.blocks.len() as u64
    }
}

/// The durable logs of all members.
pub struct DurabilityChecker {
    members: Vec<DurableLog>,
}

impl DurabilityChecker {
    /// Creates a checker for empty disks.
    pub fn new(members: usize) -> Self {
        Self { members: vec![DurableLog::default(); members] }
    }

    /// Recovers a disk that has changed, and checks that its hard state has not gone back.
    pub fn on_disk(&mut self, member: usize, image: &DiskImage, report: &mut RunReport) -> Result<(), String> {
        let id = member + 1;
        let wal = image.recover().map_err(|damage| format!("member {id}'s intact log is refused: {damage}"))?;
        let header = |location| *image.read(location).first_chunk().expect("a block has a header");
        let blocks = wal.blocks.iter().map(|location| (header(*location), location.offset)).collect();
        let new = DurableLog { state: wal.state, checkpointed: image.checkpointed, blocks };
        let old = &self.members[member];
        let mut overlapping =
            (new.checkpointed + 1..).zip(&new.blocks).filter_map(|(index, new)| Some((old.get(index)?, new)));
        if let Some((old, new)) = overlapping.find(|(old, new)| old != new) {
            report.count(if old.0 == new.0 { Count::RingRewrites } else { Count::Truncations });
        }
        let (before, after) = (old.state, new.state);
        let has_other_vote = after.term == before.term && before.vote != 0 && after.vote != before.vote;
        let is_forgotten = |id| after.membership.contains(id) && !after.participants.contains(id);
        let has_older_membership = after.membership.version < before.membership.version;
        if after.term < before.term
            || has_other_vote
            || has_older_membership
            || before.participants.iter().any(is_forgotten)
        {
            return Err(format!("member {id}'s disk has {after:?} after {before:?}"));
        }
        self.members[member] = new;
        Ok(())
    }

    /// Checks that a vote or an acknowledgement is durable when it is sent. A later term on the disk voids it.
    pub fn on_sent(&self, member: usize, message: &Message) -> Result<(), String> {
        let (id, durable) = (member as u64 + 1, &self.members[member]);
        let (what, is_durable) = match message.msg_type {
            _ if message.reject || durable.state.term > message.term => return Ok(()),
            MessageType::MsgRequestVote => ("asked for votes", durable.state.vote == id),
            MessageType::MsgRequestVoteResponse => ("voted", durable.state.vote == message.to),
            MessageType::MsgAppendResponse => ("acknowledged a block", durable.last_index() >= message.index),
            _ => return Ok(()),
        };
        if is_durable && durable.state.term == message.term {
            return Ok(());
        }
        Err(format!("member {id} {what} in term {} before that was on its disk", message.term))
    }

    /// Checks that a majority of the disks holds a committed block, and so all blocks before it.
    pub fn check_majority(&self, index: u64, block: &[u8]) -> Result<(), String> {
        let holds = |log: &&DurableLog| {
            index <= log.checkpointed || log.get(index).is_some_and(|(header, _)| block.starts_with(header))
        };
        match self.members.iter().filter(holds).count() {
            count if count > self.members.len() / 2 => Ok(()),
            count => Err(format!("committed block {index} is on only {count} disks")),
        }
    }
}
