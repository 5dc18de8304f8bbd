//! Permanent damage to a minority: bit rot, a rolled-back or wiped disk, and a state that diverges.

use super::{Cluster, Condition, Host, Process};
use crate::actors::outbound::Outbound;
use crate::checkers::consensus::decode;
use crate::context::Context;
use crate::environment::member_disk::{DiskImage, SECTOR_BYTES, WriteOutcome};
use crate::environment::peer_network::PeerPort;
use crate::report::Count;
use cluster::member::Member;
use journal::membership::MemberSet;
use journal::record::{HEADER_BYTES, PAGE_BYTES};
use journal::recovery::Recovered;
use sequencer::log::block::SealedBlock;
use sequencer::log::frame::SequencedFrame;
use sequencer::replica::{LogPosition, Replica};
use sequencer::sequencer::{Sequencer, SequencerConfig};

/// Election timeouts within which a heartbeat must expose a rolled-back member.
const ROLLBACK_TIMEOUTS: i64 = 3;

impl Cluster {
    /// Returns true if a majority would stay intact without this member. All machines must be voters, without a change
    /// under way. A change that only a stopped member's disk holds may still prevail.
    fn may_damage(&self, index: usize) -> bool {
        let (committed, newest) = (self.checker.membership.committed(), self.checker.membership.newest());
        let mut running = self.hosts.iter().filter_map(Host::member);
        let mut stored =
            self.hosts.iter().filter_map(|host| Some(host.disk.image.recover().ok()?.state.membership.version));
        if committed.voters.count() < self.hosts.len()
            || newest.version.number != committed.version.number
            || running.any(|member| member.consensus.membership().version.number != committed.version.number)
            || stored.any(|version| version > committed.version && version.number != committed.version.number)
        {
            return false;
        }
        let is_intact = |index: &usize| {
            matches!(self.hosts[*index].condition, Condition::Intact) && !self.checker.is_corrupted(*index)
        };
        is_intact(&index) && (0..self.hosts.len()).filter(is_intact).count() - 1 > self.hosts.len() / 2
    }

    /// Ends a disk's write in progress. A torn log is rebuilt at once, because nothing reads it before the next start.
    pub(super) fn crash_disk(&mut self, index: usize, outcome: WriteOutcome, context: &mut Context) {
        let disk = &mut self.hosts[index].disk;
        let is_torn = outcome == WriteOutcome::Torn && disk.is_writing();
        disk.crash(if is_torn && !self.profile.keeps_torn_headers { WriteOutcome::TornWithoutHeader } else { outcome });
        if is_torn && let Err(damage) = disk.image.rebuild(self.checker.end_at(disk.image.checkpointed).term) {
            context.checker.report_violation(|| format!("a torn write counts as damage: {damage}"));
        }
    }

    /// Crashes a member, and flips a bit of its write-ahead log.
    pub(super) fn inject_bit_rot(&mut self, index: usize, until_ns: i64, context: &mut Context) {
        if !self.may_damage(index) {
            return;
        }
        self.crash(index, until_ns, context);
        let (image, random) = (&self.hosts[index].disk.image, &mut context.random);
        let Ok(wal) = image.recover() else { return };
        let offset = match random.pick(&wal.blocks) {
            Some(block) if random.one_in(3) => (block.offset + random.below(block.length.into()) as u32) as usize,
            _ if random.one_in(3) => wal.ring.newest_record().start + random.below(HEADER_BYTES as u64) as usize,
            _ if random.one_in(8) => 0,
            _ => random.below(image.file.len() as u64) as usize / PAGE_BYTES * PAGE_BYTES + random.below(256) as usize,
        };
        // The first record can stand in for the file's header, so only the loss of both stops the member.
        let length = if offset == 0 && !random.one_in(4) { PAGE_BYTES + 1 } else { 1 };
        self.flip_bits(index, offset, length, context);
    }

    /// Crashes all members, and flips a bit in the header or the first block of one member's newest record, or garbles
    /// its first sector. Sometimes it also flips a bit in an older record of each other member.
    pub(super) fn corrupt_last_record(&mut self, index: usize, until_ns: i64, context: &mut Context) {
        if !self.may_damage(index) {
            return;
        }
        self.cut_power(until_ns, context);
        if let Ok(wal) = self.hosts[index].disk.image.recover() {
            let skipped = if context.random.one_in(8) { 0 } else { HEADER_BYTES };
            let (start, record) =
                (wal.ring.newest_record().start, &self.hosts[index].disk.image.file[wal.ring.newest_record()]);
            let (offset, length) = match record.ends_with(&record[..HEADER_BYTES]) && context.random.one_in(4) {
                true => (start, SECTOR_BYTES),
                false => (start + skipped + context.random.below(HEADER_BYTES as u64) as usize, 1),
            };
            self.flip_bits(index, offset, length, context);
        }
        for other in (0..if context.random.one_in(3) { self.hosts.len() } else { 0 }).filter(|other| *other != index) {
            let host = &self.hosts[other];
            let is_intact = matches!(host.condition, Condition::Intact) && !self.checker.is_corrupted(other);
            if let Some(wal) = host.disk.image.recover().ok().filter(|_| is_intact)
                && let Some(block) = context.random.pick(&wal.blocks)
                && !wal.ring.newest_record().contains(&(block.offset as usize))
            {
                self.flip_bits(other, (block.offset + block.length - 1) as usize, 1, context);
            }
        }
    }

    /// Flips a bit in each of these bytes of a stopped member's log. That may cost it blocks, but not its vote.
    fn flip_bits(&mut self, index: usize, offset: usize, length: usize, context: &mut Context) {
        let host = &mut self.hosts[index];
        let mut image = host.disk.image.clone();
        image.file[offset..][..length].iter_mut().for_each(|byte| *byte ^= 1 << context.random.below(8));
        if image.rebuild(self.checker.end_at(image.checkpointed).term).is_err() {
            host.condition = Condition::Failed;
            return context.report.count(Count::BitRotFound);
        }
        let blocks = |image: &DiskImage| -> Vec<_> {
            image.recover().into_iter().flat_map(|wal| wal.blocks).map(|block| image.read(block).to_vec()).collect()
        };
        let is_harmless = blocks(&image) == blocks(&host.disk.image);
        context.report.count(if is_harmless { Count::BitRotHarmless } else { Count::BlocksCorrupted });
        host.disk.image = image;
        if !is_harmless {
            self.checker.on_corrupted(index);
        }
        self.check_disk(index, context);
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

    /// Returns true if a rolled-back member's old disk has reported lost blocks, and the leader has refilled it.
    pub(super) fn is_rollback_taken_for_corruption(&self, index: usize) -> bool {
        let host = &self.hosts[index];
        let Condition::RolledBack { heartbeat, .. } = host.condition else { return false };
        host.disk.image.lost.index > 0 && host.member().is_some_and(|it| it.consensus.end().index >= heartbeat.commit)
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
