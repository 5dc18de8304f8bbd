//! Checks the members' votes and acknowledgements against what each would recover from its disk after a crash.

use crate::environment::member_disk::DiskImage;
use crate::environment::peer_network::machine_of;
use crate::report::{Count, RunReport};
use cluster::config::MemberId;
use journal::membership::{MemberSet, Membership, MembershipVersion};
use journal::record::HardState;
use raft::eraftpb::{Message, MessageType};
use sequencer::limits::BLOCK_HEADER_BYTES;
use sequencer::log::end::index_and_term;

/// A block's header. It holds the block's checksum and the previous header's hash, so it identifies the whole prefix.
type Header = [u8; BLOCK_HEADER_BYTES];

/// The log and the hard state that a disk holds.
#[derive(Clone, Default)]
struct DurableLog {
    /// The member that owns the disk.
    id: MemberId,
    state: HardState,
    checkpointed: u64,
    /// The header and the offset of each block after the checkpoint.
    blocks: Vec<(Header, u32)>,
    /// The log before a corruption, until this one has made up for it.
    uncorrupted: Option<Box<DurableLog>>,
}

impl DurableLog {
    fn get(&self, index: u64) -> Option<&(Header, u32)> {
        self.blocks.get(index.checked_sub(self.checkpointed + 1)? as usize)
    }

    fn holds(&self, index: u64, block: &[u8]) -> bool {
        index <= self.checkpointed || self.get(index).is_some_and(|(header, _)| block.starts_with(header))
    }

    /// Returns the term and the index of the last block after the checkpoint.
    fn last_block(&self) -> Option<(u64, u64)> {
        index_and_term(&self.blocks.last()?.0).map(|(index, term)| (term, index))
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
        Self { members: (1..=members as u64).map(|id| DurableLog { id, ..DurableLog::default() }).collect() }
    }

    /// Records that a machine has an empty disk for a new member.
    pub fn provisioned(&mut self, member: usize, id: MemberId) {
        self.members[member] = DurableLog { id, ..DurableLog::default() };
    }

    /// Records that a disk is about to lose blocks. It still counts as holding them.
    pub fn on_corrupted(&mut self, member: usize) {
        self.members[member].uncorrupted = Some(self.members[member].clone().into());
    }

    /// Returns true if a disk has not made up for a corruption yet.
    pub fn is_corrupted(&self, member: usize) -> bool {
        self.members[member].uncorrupted.is_some()
    }

    /// Returns a disk's last block in segments, and the term and the index of its last block after that.
    pub fn end(&self, member: usize) -> (u64, Option<(u64, u64)>) {
        (self.members[member].checkpointed, self.members[member].last_block())
    }

    /// Returns the version of the membership on a machine's disk.
    pub fn membership_version(&self, member: usize) -> MembershipVersion {
        self.members[member].state.membership.version
    }

    /// Returns true if the disks of a majority of `voters` meet a condition.
    fn is_majority(&self, voters: MemberSet, holds: impl Fn(&DurableLog) -> bool) -> bool {
        self.members.iter().filter(|log| voters.contains(log.id) && holds(log)).count() > voters.count() / 2
    }

    /// Checks that a majority of a membership's voters has stored it, or a newer one.
    pub fn check_membership(&self, membership: &Membership) -> Result<(), String> {
        let is_stored = self.is_majority(membership.voters, |log| log.state.membership.version >= membership.version);
        is_stored
            .then_some(())
            .ok_or_else(|| format!("{membership:?} counts as committed, but no majority has stored it"))
    }

    /// Recovers a disk that has changed, and checks that its hard state has not gone back.
    pub fn on_disk(&mut self, member: usize, image: &DiskImage, report: &mut RunReport) -> Result<(), String> {
        let id = self.members[member].id;
        let wal = image.recover().map_err(|damage| format!("member {id}'s intact log is refused: {damage}"))?;
        let header = |location| *image.read(location).first_chunk().expect("a block has a header");
        let blocks = wal.blocks.iter().map(|location| (header(*location), location.offset)).collect();
        let mut new = DurableLog { id, state: wal.state, checkpointed: image.checkpointed, blocks, uncorrupted: None };
        let is_ahead = |log: &DurableLog| log.last_block() > new.last_block() && log.last_index() > new.checkpointed;
        new.uncorrupted = self.members[member].uncorrupted.take().filter(|log| is_ahead(log));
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

    /// Checks that a vote, an acknowledgement or a leader's term is durable when it is sent. A message from an earlier
    /// term than the disk's is exempt.
    pub fn on_sent(&self, message: &Message) -> Result<(), String> {
        let (id, durable) = (message.from, &self.members[machine_of(message.from, self.members.len())]);
        let (what, is_durable) = match message.msg_type {
            _ if message.reject || durable.state.term > message.term => return Ok(()),
            MessageType::MsgRequestVote => ("asked for votes", durable.state.vote == id),
            MessageType::MsgRequestVoteResponse => ("voted", durable.state.vote == message.to),
            MessageType::MsgAppend | MessageType::MsgHeartbeat => ("led", durable.state.vote == id),
            MessageType::MsgAppendResponse => ("acknowledged a block", durable.last_index() >= message.index),
            _ => return Ok(()),
        };
        if is_durable && durable.state.term == message.term {
            return Ok(());
        }
        Err(format!("member {id} {what} in term {} before that was on its disk", message.term))
    }

    /// Checks that a majority of the `voters` holds a committed block, and so all blocks before it.
    pub fn check_majority(&self, voters: MemberSet, index: u64, block: &[u8]) -> Result<(), String> {
        let holds = |log: &DurableLog| {
            log.holds(index, block) || log.uncorrupted.as_ref().is_some_and(|log| log.holds(index, block))
        };
        let missing = || format!("committed block {index} is not on a majority of the disks of {voters:?}");
        self.is_majority(voters, holds).then_some(()).ok_or_else(missing)
    }
}
