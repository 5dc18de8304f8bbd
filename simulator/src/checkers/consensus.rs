//! Checks Raft's safety properties after each duty cycle of a member. It learns the committed log from the leader that
//! commits it, verifies that claim against the disks, and passes the blocks to the main checker.

use crate::checkers::durability::DurabilityChecker;
use crate::checkers::log_time::LogTimeChecker;
use crate::checkers::membership::MembershipChecker;
use crate::context::Context;
use crate::environment::member_disk::DiskImage;
use crate::environment::peer_network::{PeerMessage, machine_of};
use crate::report::Count;
use cluster::config::{ClusterId, MemberId};
use cluster::consensus::Consensus;
use cluster::wire::{self, Received};
use journal::membership::{MemberSet, Membership};
use journal::ring::Location;
use messages::member_role::MemberRole;
use raft::eraftpb::{Message, MessageType};
use sequencer::log::end::LogEnd;
use sequencer::log::stored::BlockCodec;
use std::collections::BTreeMap;

/// The id of the simulated cluster.
pub const CLUSTER_ID: ClusterId = *b"simulated venue.";

/// A heartbeat, which shows that its receiver has acknowledged the blocks through `commit`.
#[derive(Clone, Copy, Default)]
pub struct Heartbeat {
    /// The sender's id.
    pub leader: MemberId,
    /// The sender's term.
    pub term: u64,
    /// The commit index for the receiver.
    pub commit: u64,
}

/// The committed log of a cluster, and its leaders.
pub struct ConsensusChecker {
    /// The leader of each term, and its last membership.
    leaders: BTreeMap<u64, (MemberId, Membership)>,
    /// A majority of these voters must hold the committed log.
    holders: MemberSet,
    /// The members with which each term's leader last opened an epoch.
    epoch_members: BTreeMap<u64, MemberSet>,
    /// The members at the time of an upgrade.
    upgraded: MemberSet,
    /// The checker of the membership.
    pub membership: MembershipChecker,
    /// Each committed block as stored, and the end of the log after it.
    stored: Vec<(Vec<u8>, LogEnd)>,
    unpacked: Vec<Vec<u8>>,
    codec: BlockCodec,
    durability: DurabilityChecker,
    /// The checker of the log's time.
    pub time: LogTimeChecker,
    /// The last heartbeat that was sent to each member.
    pub heartbeats: Vec<Heartbeat>,
}

impl ConsensusChecker {
    /// Creates a checker for an empty log.
    pub fn new(members: usize, first: Membership) -> Self {
        Self {
            holders: first.voters,
            epoch_members: BTreeMap::new(),
            upgraded: MemberSet::default(),
            membership: MembershipChecker::new(first),
            leaders: BTreeMap::new(),
            stored: Vec::new(),
            unpacked: Vec::new(),
            codec: BlockCodec::default(),
            durability: DurabilityChecker::new(members),
            time: LogTimeChecker::new(members),
            heartbeats: vec![Heartbeat::default(); members],
        }
    }

    /// Creates a checker for a cluster that begins with these blocks.
    pub fn continuing(members: usize, first: Membership, blocks: &[Vec<u8>]) -> Self {
        let (mut checker, mut end) = (Self::new(members, first), LogEnd::START);
        for block in blocks {
            assert!(end.advance(block), "the blocks form a log");
            checker.stored.push((checker.codec.pack(block).to_vec(), end));
        }
        Self { unpacked: blocks.to_vec(), ..checker }
    }

    /// Returns true if a member belonged to the cluster when its logic version was raised, and so must support the new
    /// version.
    pub fn was_upgraded_with(&self, id: MemberId) -> bool {
        self.upgraded.contains(id)
    }

    /// Records that a leader opens an epoch. The members are noted now, because the leader may add a learner before the
    /// epoch is committed.
    pub fn on_promoted(&mut self, consensus: &Consensus) {
        self.epoch_members.insert(consensus.term(), consensus.membership().members().collect());
    }

    /// Records that a machine has an empty disk for a new member.
    pub fn provisioned(&mut self, member: usize, id: MemberId) {
        self.durability.provisioned(member, id);
        self.heartbeats[member] = Heartbeat::default();
    }

    /// See [`DurabilityChecker::on_corrupted`].
    pub fn on_corrupted(&mut self, member: usize) {
        self.durability.on_corrupted(member);
    }

    /// See [`DurabilityChecker::is_corrupted`].
    pub fn is_corrupted(&self, member: usize) -> bool {
        self.durability.is_corrupted(member)
    }

    /// Returns the term and the index of the last block on a machine's disk.
    pub fn durable_end(&self, member: usize) -> (u64, u64) {
        let (checkpointed, last_block) = self.durability.end(member);
        last_block.unwrap_or_default().max((self.end_at(checkpointed).term, checkpointed))
    }

    /// Returns the committed blocks, unpacked; the first has index 1.
    pub fn log(&self) -> &[Vec<u8>] {
        &self.unpacked
    }

    /// Returns the end of the committed log.
    pub fn end(&self) -> LogEnd {
        self.end_at(self.stored.len() as u64)
    }

    /// Returns the end of the log after a committed block.
    pub fn end_at(&self, index: u64) -> LogEnd {
        index.checked_sub(1).map_or(LogEnd::START, |slot| self.stored[slot as usize].1)
    }

    /// Checks a member's Raft state after a duty cycle that it began in `term_before`.
    pub fn check(&mut self, consensus: &Consensus, term_before: u64, context: &mut Context) -> Result<(), String> {
        let (id, commit) = (consensus.config().id, consensus.commit());
        // The leader's membership may have changed in this cycle, after the commit.
        let earlier = self.leaders.get(&term_before).filter(|(leader, _)| *leader == id).map(|(_, it)| it.voters);
        if consensus.role() == MemberRole::Leader {
            let settled = self.membership.committed();
            self.check_leader(consensus, context)?;
            if consensus.is_membership_committed() {
                self.membership.on_committed(*consensus.membership(), &self.durability)?;
            }
            if self.membership.committed() != settled && consensus.term() >= self.end().term {
                self.set_holders(self.membership.committed().voters)?;
            }
        }
        let known = commit.min(self.end().index);
        if consensus.end_at(known) != Some(self.end_at(known)) {
            return Err(format!("member {id} disagrees with the others on committed block {known}"));
        }
        if commit > known {
            // A block of an earlier term can still be replaced although a majority has it: figure 8 of the Raft paper.
            let term = consensus.end_at(commit).map_or(0, |end| end.term);
            if self.leaders.get(&term).is_none_or(|(leader, _)| *leader != id) || term < term_before {
                return Err(format!("member {id} in term {term_before} committed block {commit} of term {term}"));
            }
            (known + 1..=commit).try_for_each(|index| self.commit(consensus, index, context))?;
            self.set_holders(consensus.membership().voters).or_else(|error| self.set_holders(earlier.ok_or(error)?))?;
        }
        Ok(())
    }

    /// Checks that a majority of `voters` holds the committed log, as it must from now on.
    fn set_holders(&mut self, voters: MemberSet) -> Result<(), String> {
        self.holders = voters;
        self.stored.last().map_or(Ok(()), |(block, end)| self.durability.check_majority(voters, end.index, block))
    }

    fn check_leader(&mut self, consensus: &Consensus, context: &mut Context) -> Result<(), String> {
        let (id, term, committed) = (consensus.config().id, consensus.term(), self.end());
        let membership = *consensus.membership();
        match self.leaders.insert(term, (id, membership)) {
            Some((other, _)) if other != id => Err(format!("members {other} and {id} both lead term {term}")),
            Some((_, old)) if old == membership => Ok(()),
            Some((_, old)) => self.membership.changed((old, membership), &self.durability, &mut context.report),
            None if term > committed.term && consensus.end_at(committed.index) != Some(committed) => {
                Err(format!("member {id} leads term {term} without committed block {}", committed.index))
            }
            None => {
                context.report.count(Count::Elections);
                self.membership.elected(id, term, membership)
            }
        }
    }

    fn commit(&mut self, consensus: &Consensus, index: u64, context: &mut Context) -> Result<(), String> {
        let missing = || format!("committed block {index} is not in its leader's memory");
        let (stored, end) = consensus.block(index).zip(consensus.end_at(index)).ok_or_else(missing)?;
        let block = self.codec.unpack(stored).map_err(|error| format!("block {index} is invalid: {error:?}"))?;
        context.report.add(Count::PackedBlocks, u64::from(stored.len() < block.len()));
        let logic_version = context.checker.follower().logic_version();
        context.checker.committed(block, &mut context.report);
        let is_upgraded = logic_version != 0 && context.checker.follower().logic_version() > logic_version;
        if is_upgraded {
            context.report.count(Count::Upgrades);
            self.upgraded = self.epoch_members.get(&end.term).copied().unwrap_or_default();
        }
        self.unpacked.push(block.to_vec());
        let is_empty = end.next_seq == self.end().next_seq;
        self.stored.push((stored.to_vec(), end));
        if is_empty { Ok(()) } else { self.time.check(end.time_ns, context.now_ns) }
    }

    /// Checks a disk that has changed: the committed log must still be on a majority.
    pub fn on_disk(&mut self, member: usize, image: &DiskImage, context: &mut Context) {
        context.checker.record(self.durability.on_disk(member, image, &mut context.report));
        context.checker.record(self.set_holders(self.holders));
    }

    /// Checks a block that a reader or a checkpoint finds at a published location.
    pub fn check_published(&self, member: usize, image: &DiskImage, location: Location) -> Result<(), String> {
        let (id, index) = (member + 1, location.index);
        match self.stored.get(index as usize - 1) {
            Some((block, _)) if block == image.read(location) => Ok(()),
            Some(_) => Err(format!("member {id} published a block {index} that differs from the committed one")),
            None => Err(format!("member {id} published block {index}, which is not committed")),
        }
    }

    /// Records a message that a member has read.
    pub fn on_received(&mut self, member: usize, received: &PeerMessage) {
        if let Ok(Received::Raft { message, membership, .. }) = wire::decode(&CLUSTER_ID, &received.bytes)
            && matches!(message.msg_type, MessageType::MsgRequestVote | MessageType::MsgRequestPreVote)
            && membership >= self.durability.membership_version(member)
        {
            self.membership.allow_vote(received.to, received.from, message.term);
        }
    }

    /// Checks a message that a member has sent. `last_stamp_ns` is the log's last timestamp before this duty cycle,
    /// if the sender serves clients as the leader.
    pub fn on_sent(&mut self, sent: &PeerMessage, last_stamp_ns: Option<i64>, context: &mut Context) {
        let Some((message, time_ns)) = decode(sent) else { return };
        let (receiver, checker) = (machine_of(sent.to, self.heartbeats.len()), &mut context.checker);
        checker.record(self.durability.on_sent(&message));
        if let Some(time_ns) = time_ns {
            checker.record(self.time.check(time_ns, context.now_ns));
            checker.require(Some(time_ns) >= last_stamp_ns, || format!("leader {}'s timestamps are frozen", sent.from));
        }
        let is_vote =
            matches!(message.msg_type, MessageType::MsgRequestVoteResponse | MessageType::MsgRequestPreVoteResponse);
        if is_vote && !message.reject {
            checker.record(self.membership.check_vote(sent.from, sent.to, message.term));
        }
        match message.msg_type {
            MessageType::MsgHeartbeat => {
                let heartbeat = Heartbeat { leader: sent.from, term: message.term, commit: message.commit };
                self.heartbeats[receiver] = heartbeat;
            }
            MessageType::MsgRequestVoteResponse if !message.reject => context.report.count(Count::Votes),
            _ => {}
        }
    }
}

/// Decodes a Raft message, and the log's time in it.
pub fn decode(peer_message: &PeerMessage) -> Option<(Message, Option<i64>)> {
    let Ok(Received::Raft { message, time_ns, .. }) = wire::decode(&CLUSTER_ID, &peer_message.bytes) else {
        return None;
    };
    Some((Message { from: peer_message.from, to: peer_message.to, ..message }, time_ns))
}
