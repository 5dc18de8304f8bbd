//! Permanent damage to a minority: bit rot, a rolled-back or wiped disk, and a state that diverges.

use super::{Cluster, Condition, Host, Process};
use crate::actors::outbound::Outbound;
use crate::checkers::consensus::decode;
use crate::context::Context;
use crate::environment::member_disk::{DiskImage, WriteOutcome};
use crate::environment::peer_network::PeerPort;
use crate::report::Count;
use cluster::member::Member;
use journal::membership::MemberSet;
use journal::record::{HEADER_BYTES, HardState, PAGE_BYTES};
use journal::recovery::Recovered;
use sequencer::log::block::SealedBlock;
use sequencer::log::frame::SequencedFrame;
use sequencer::replica::{LogPosition, Replica};
use sequencer::sequencer::{Sequencer, SequencerConfig};

/// Election timeouts within which a heartbeat must expose a rolled-back member.
const ROLLBACK_TIMEOUTS: i64 = 3;

impl Cluster {
    /// Returns true if a majority would stay intact without this member. All machines must be voters, without a change
    /// under way.
    fn may_damage(&self, index: usize) -> bool {
        let (committed, newest) = (self.checker.membership.committed(), self.checker.membership.newest());
        let mut running = self.hosts.iter().filter_map(Host::member);
        if committed.voters.count() < self.hosts.len()
            || newest.version.number != committed.version.number
            || running.any(|member| member.consensus.membership().version.number != committed.version.number)
        {
            return false;
        }
        let is_intact = |index: &usize| matches!(self.hosts[*index].condition, Condition::Intact);
        is_intact(&index) && (0..self.hosts.len()).filter(is_intact).count() - 1 > self.hosts.len() / 2
    }

    /// Crashes a member and flips a bit of its write-ahead log. Recovery must either report the damage or be unaffected
    /// by it.
    pub(super) fn inject_bit_rot(&mut self, index: usize, until_ns: i64, context: &mut Context) {
        if !self.may_damage(index) {
            return;
        }
        self.crash(index, until_ns, context);
        let host = &mut self.hosts[index];
        let mut image = host.disk.image.clone();
        let Ok(before) = image.recover() else { return };
        let random = &mut context.random;
        let offset = match random.pick(&before.blocks) {
            Some(block) if random.one_in(3) => (block.offset + random.below(block.length.into()) as u32) as usize,
            _ if random.one_in(3) => before.ring.newest_record().start + random.below(HEADER_BYTES as u64) as usize,
            _ => random.below(image.file.len() as u64) as usize / PAGE_BYTES * PAGE_BYTES + random.below(256) as usize,
        };
        image.file[offset] ^= 1 << random.below(8);
        let durable_state = |wal: &Recovered| (HardState { commit: 0, ..wal.state }, wal.blocks.clone());
        match image.recover() {
            Err(_) => {
                host.condition = Condition::Failed;
                context.report.count(Count::BitRotFound);
            }
            Ok(after) if durable_state(&after) == durable_state(&before) => {
                context.report.count(Count::BitRotHarmless);
                let mut pairs = after.blocks.iter().map(|block| (image.read(*block), host.disk.image.read(*block)));
                context.checker.require(pairs.all(|(new, old)| new == old), || "a corrupt block was recovered".into());
                host.disk.image = image;
            }
            // A documented limit: corruption of the newest record is indistinguishable from a torn write. This flip is
            // therefore not applied.
            Ok(_) if before.ring.newest_record().contains(&offset) => {}
            Ok(_) => {
                context.checker.report_violation(|| format!("bit rot in byte {offset} lost data without an error"))
            }
        }
    }

    /// Copies a member's disk, for its next rollback.
    pub fn back_up(&mut self, index: usize) {
        self.hosts[index].backup = Some(self.hosts[index].disk.image.clone());
    }

    /// Restarts a follower from an old disk image: its backup, or else an empty log. The restart is skipped unless the
    /// image lacks blocks that the follower has acknowledged. Also makes a new backup for the next rollback.
    pub(super) fn roll_back(&mut self, index: usize, context: &mut Context) {
        if !self.may_damage(index) {
            return;
        }
        let (heartbeat, host) = (self.checker.heartbeats[index], &mut self.hosts[index]);
        let empty =
            DiskImage::empty(self.profile.wal_bytes, context.random.next_u64(), MemberSet::default().with(host.id));
        let old = host.backup.take().unwrap_or(empty);
        self.back_up(index);
        // With an older membership the follower could form a majority that no longer exists.
        let number = self.checker.membership.committed().version.number;
        let is_current = |wal: &Recovered| wal.state.membership.version.number.max(1) == number;
        let lacks_blocks = |wal: &Recovered| old.checkpointed + (wal.blocks.len() as u64) < heartbeat.commit;
        if !old.recover().is_ok_and(|wal| is_current(&wal) && lacks_blocks(&wal)) {
            return;
        }
        self.crash(index, context.now_ns, context);
        self.network.discard(index, i64::MAX);
        let host = &mut self.hosts[index];
        let intact = std::mem::replace(&mut host.disk.image, old);
        let until_ns = context.now_ns + ROLLBACK_TIMEOUTS * self.profile.election_timeout_ns;
        host.condition = Condition::RolledBack { intact, heartbeat, until_ns };
    }

    pub(super) fn end_rollback_if_due(&mut self, index: usize, context: &mut Context) {
        if matches!(self.hosts[index].condition, Condition::RolledBack { until_ns, .. } if context.now_ns >= until_ns) {
            self.end_rollback(index, context);
        }
    }

    /// Gives a rolled-back member its own disk back.
    pub(super) fn end_rollback(&mut self, index: usize, context: &mut Context) {
        let host = &mut self.hosts[index];
        if let Condition::RolledBack { intact, .. } = std::mem::replace(&mut host.condition, Condition::Intact) {
            host.disk.crash(WriteOutcome::Lost);
            (host.disk.image, host.process) = (intact, Process::Down { until_ns: context.now_ns });
        }
    }

    /// Restarts a member from an empty disk. Skipped where the wipe could go undetected: if an intact member has not
    /// recorded this member as a participant, or if this member was the sole first voter, which waits for no peer.
    pub(super) fn wipe(&mut self, index: usize, until_ns: i64, context: &mut Context) {
        let id = self.hosts[index].id;
        let remembers = |host: &Host| host.disk.image.recover().is_ok_and(|wal| wal.state.participants.contains(id));
        let mut intact = self.hosts.iter().filter(|host| matches!(host.condition, Condition::Intact));
        let began_alone = self.hosts[index].first_membership.voters == MemberSet::default().with(id);
        if !self.may_damage(index) || began_alone || !intact.all(remembers) {
            return;
        }
        self.crash(index, until_ns, context);
        self.network.discard(index, i64::MAX);
        let host = &mut self.hosts[index];
        host.disk.image = DiskImage::empty(self.profile.wal_bytes, context.random.next_u64(), MemberSet::default());
        host.condition = Condition::Wiped;
    }

    /// Restarts a member with a state hash that is wrong from some frame of its segments on. The frame is a node
    /// command, whose checksum affects nothing but the hash, so the member still serves clients correctly.
    pub(super) fn diverge(&mut self, index: usize, until_ns: i64, context: &mut Context) {
        let segments = &self.checker.log()[..self.hosts[index].disk.image.checkpointed as usize];
        let seqs: Vec<_> = frames(segments).filter(|frame| frame.command.session == 0).map(|frame| frame.seq).collect();
        if let Some(seq) = context.random.pick(&seqs).filter(|_| self.may_damage(index)) {
            self.crash(index, until_ns, context);
            self.hosts[index].condition = Condition::Diverged(seq);
        }
    }
}

/// Drops the messages to a rolled-back member, except those from the leader whose heartbeat reveals the rollback.
/// Checks that this leader does not refill the member's log, which would hide that the member has lost its vote.
pub(super) fn isolate_rolled_back(
    condition: &Condition,
    member: &Member<Outbound>,
    port: &mut PeerPort,
    context: &mut Context,
) {
    let Condition::RolledBack { heartbeat, .. } = condition else { return };
    let sender = Some((heartbeat.leader, heartbeat.term));
    port.received.retain(|received| decode(received).map(|(message, _)| (message.from, message.term)) == sender);
    let is_refilled = member.consensus.end().index >= heartbeat.commit;
    context.checker.require(!is_refilled, || "a rolled-back member has rejoined unnoticed".into());
}

/// Replays blocks with a wrong checksum in the frame with this seq.
pub(super) fn replay_diverging(blocks: &[Vec<u8>], seq: u64, config: SequencerConfig) -> Replica {
    let mut replica = Replica::default();
    for mut frame in frames(blocks) {
        frame.command.crc ^= u32::from(frame.seq == seq);
        replica.apply(&frame).expect("the checker has executed the frame");
    }
    let last = SealedBlock::read(&blocks[blocks.len() - 1]).expect("the checker has read the block");
    // A sequencer is the only way to set the log position of a replica that has applied single frames.
    Sequencer::new(config, replica, 0).into_replica(LogPosition { index: last.index, hash: last.hash })
}

fn frames(blocks: &[Vec<u8>]) -> impl Iterator<Item = SequencedFrame<'_>> {
    blocks.iter().flat_map(|block| SealedBlock::read(block)).flat_map(|block| block.frames()).flatten()
}
